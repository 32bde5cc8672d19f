//! Removes what terminals and mail programs add to the lines of a diff.

/// Removes colour codes, and the margin before each line of the diff: spaces, or the `> ` of a
/// quoted mail.
pub(super) fn clean(text: &str) -> Vec<String> {
    let lines = text.lines().map(without_colours);
    let lines: Vec<String> = lines.collect();
    let Some(margin) = margin(&lines) else {
        return lines;
    };
    let lines = lines.into_iter().map(|line| {
        let inside = line.strip_prefix(&margin);
        // On an otherwise empty line, the margin may have lost its trailing spaces.
        let inside = inside.or_else(|| line.strip_prefix(margin.trim_end()));
        inside.map_or_else(|| line.clone(), str::to_owned)
    });
    lines.collect()
}

/// Removes terminal escape sequences, from the escape character to the final letter.
fn without_colours(line: &str) -> String {
    let mut plain = String::with_capacity(line.len());
    let mut rest = line;
    while let Some((before, code)) = rest.split_once("\x1b[") {
        plain.push_str(before);
        let end = code.find(|it: char| it.is_ascii_alphabetic());
        rest = end.map_or("", |end| &code[end + 1..]);
    }
    plain.push_str(rest);
    // Git colours the carriage return of a CRLF, so `str::lines` has not removed it.
    plain.truncate(plain.trim_end_matches('\r').len());
    plain
}

/// Returns the prefix of the hunk headers, if it is the same for all hunks and not empty.
fn margin(lines: &[String]) -> Option<String> {
    let mut margins = lines.iter().filter_map(|line| {
        let (margin, _) = line.split_once("@@ -")?;
        let is_margin = margin.chars().all(|it| it.is_whitespace() || it == '>');
        is_margin.then_some(margin)
    });
    let first = margins.next()?;
    let is_everywhere = !first.is_empty() && margins.all(|margin| margin == first);
    is_everywhere.then(|| first.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_and_margins_are_removed() {
        for text in [
            "@@ -1 +1 @@\n-a\n\n+b",
            "\x1b[36m@@ -1 +1 @@\x1b[m\n\x1b[31m-a\x1b[m\n\n\x1b[32m+\x1b[m\x1b[32mb\x1b[m\x1b[41m\r\x1b[m",
            "  @@ -1 +1 @@\n  -a\n\n  +b",
            "> @@ -1 +1 @@\n> -a\n>\n> +b",
        ] {
            assert_eq!(clean(text), ["@@ -1 +1 @@", "-a", "", "+b"], "{text:?}");
        }
    }

    #[test]
    fn a_diff_that_is_quoted_inside_a_commit_message_is_no_margin() {
        let text = "    @@ -1 +1 @@\n@@ -1 +1 @@\n-a\n+b";
        assert_eq!(clean(text).join("\n"), text);
    }
}
