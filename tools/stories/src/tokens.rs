//! Splits a story into Rust's tokens, and drops its comments.

/// Why a story cannot run.
pub(crate) struct SyntaxError {
    /// Counted from 1.
    pub(crate) line: usize,
    pub(crate) hint: String,
}

pub(crate) struct Token<'a> {
    pub(crate) text: &'a str,
    pub(crate) line: usize,
}

pub(crate) fn split(mut rest: &str) -> Result<Vec<Token<'_>>, SyntaxError> {
    let (mut tokens, mut line) = (Vec::<Token>::new(), 1);
    while let Some(first) = rest.chars().next() {
        let length = length(first, rest).map_err(|hint| SyntaxError { line, hint })?;
        let text;
        (text, rest) = rest.split_at(length);
        // Rust allows a comma after the last item of a list.
        if let ([.., item, comma], ")" | "]") = (&tokens[..], text)
            && comma.text == ","
            && !matches!(item.text, "(" | "[" | ",")
        {
            tokens.pop();
        }
        if !first.is_ascii_whitespace() && !text.starts_with("//") && !text.starts_with("/*") {
            tokens.push(Token { text, line });
        }
        line += text.matches('\n').count();
    }
    Ok(tokens)
}

pub(crate) fn words<'a>(tokens: &[Token<'a>]) -> Vec<&'a str> {
    tokens.iter().map(|it| it.text).collect()
}

/// Returns the length in bytes of the token or comment with which `text` begins.
fn length(first: char, text: &str) -> Result<usize, String> {
    let is_word = |it: char| it.is_ascii_alphanumeric() || it == '_';
    let begins = |starts: &[&str]| starts.iter().any(|it| text.starts_with(it));
    let length = match first {
        '/' if begins(&["///", "//!", "/**", "/*!"]) && !begins(&["////", "/**/", "/***"]) => {
            return Err("Rust takes this for documentation. Begin a comment with `// `.".into());
        }
        '/' if begins(&["//"]) => text.find('\n').unwrap_or(text.len()),
        '/' if begins(&["/*"]) => comment_length(text).ok_or("This comment needs a `*/`.")?,
        ':' if begins(&["::"]) => 2,
        '"' => match text[1..].find(['"', '\\', '\n', '\r']) {
            Some(end) if text[1 + end..].starts_with('"') => end + 2,
            _ => return Err("A string must end with `\"` on its line, and have no `\\`.".into()),
        },
        '\'' | '‘'..='‟' | '«' | '»' | '‹' | '›' | '「'..='』' => {
            return Err("A string needs a straight double quote at each end: `\"`.".into());
        }
        _ if is_word(first) => text.find(|it| !is_word(it)).unwrap_or(text.len()),
        _ if first.is_ascii_graphic() || first.is_ascii_whitespace() => 1,
        _ => return Err(unexpected(first)),
    };
    // Rust refuses these even in comments, because they reorder the text around them.
    let is_bidi = |it: &char| matches!(it, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let bidi = text[..length].chars().find(is_bidi);
    bidi.map_or(Ok(length), |it| Err(unexpected(it)))
}

fn unexpected(character: char) -> String {
    let code = u32::from(character);
    let shown = character.escape_debug();
    format!("The character `{shown}` (U+{code:04X}) does not belong here. Type this line again.")
}

/// Block comments nest.
fn comment_length(text: &str) -> Option<usize> {
    let (mut at, mut depth) = (2, 1);
    while depth > 0 {
        (at, depth) = match text.as_bytes().get(at..at + 2)? {
            b"/*" => (at + 2, depth + 1),
            b"*/" => (at + 2, depth - 1),
            _ => (at + 1, depth),
        };
    }
    Some(at)
}
