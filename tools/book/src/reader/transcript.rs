//! Parses the text of a terminal block: what the reader types, and what appears in response.

/// Something that the reader does in a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Input {
    /// `$ command`. A line that ends with a backslash continues on the next one.
    Command(String),
    /// `> text`, typed into the running program.
    Line(String),
    /// `^C`, `^D` or `^Z`, as the byte that the key sends.
    Key(u8),
    /// The block begins with output: the reader looks at what the running program has printed.
    Look,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Exchange {
    pub(crate) input: Input,
    /// The lines of the page that show the input.
    pub(crate) typed: Vec<String>,
    pub(crate) output: Vec<String>,
}

pub(crate) fn parse(text: &str) -> Vec<Exchange> {
    let mut exchanges: Vec<Exchange> = Vec::new();
    for line in text.lines().map(str::trim_end) {
        match (exchanges.last_mut(), input_of(line)) {
            (
                Some(Exchange {
                    input: Input::Command(command),
                    typed,
                    ..
                }),
                _,
            ) if command.ends_with('\\') => {
                command.extend(["\n", line]);
                typed.push(line.to_owned());
            }
            (_, Some(input)) => exchanges.push(Exchange {
                input,
                typed: vec![line.to_owned()],
                output: Vec::new(),
            }),
            (Some(last), None) => last.output.push(line.to_owned()),
            (None, None) => exchanges.push(Exchange {
                input: Input::Look,
                typed: Vec::new(),
                output: vec![line.to_owned()],
            }),
        }
    }
    exchanges
}

/// Returns `None` for a line of output.
pub(crate) fn input_of(line: &str) -> Option<Input> {
    match (line, line.split_once(' ')) {
        ("^C" | "^D" | "^Z", _) => Some(Input::Key(line.as_bytes()[1] - b'@')),
        (_, Some(("$", command))) => Some(Input::Command(command.to_owned())),
        (_, Some((">", text))) => Some(Input::Line(text.to_owned())),
        _ => None,
    }
}
