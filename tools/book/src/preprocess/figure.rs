//! `{{#figure NAME}}` shows the drawing `book/src/figures/NAME.svg`. Its `<title>` becomes the
//! caption, and its `<desc>` the alt text.
//!
//! The drawing is inlined, so that `book/theme/figure.css` can give it the colours of the reader's
//! theme. It must not define ids, because the print page contains all drawings at once.

use std::fs;

use crate::finding::Problem;
use crate::workspace::Workspace;

const FOLDER: &str = "book/src/figures";

const HOW_TO_WRITE: &str = "start the <svg> element with a <title> for the caption and a <desc> \
     for the alt text, and use no ids";

/// Returns the figure that replaces the directive.
pub(crate) fn expand(name: &str, workspace: &Workspace) -> Result<String, Problem> {
    let path = format!("{FOLDER}/{name}.svg");
    let svg = fs::read_to_string(workspace.root.join(&path)).map_err(|error| {
        Problem::new(
            format!("cannot read the figure {path}: {error}"),
            format!("name a file in {FOLDER}, without `.svg`"),
        )
    })?;
    inline(&svg).map_err(|what| Problem::new(format!("{path} {what}"), HOW_TO_WRITE))
}

fn inline(svg: &str) -> Result<String, String> {
    let (_, svg) = svg.split_once("<svg").ok_or("has no <svg>")?;
    if svg.split_whitespace().any(|word| word.starts_with("id=")) {
        return Err("defines an id".to_string());
    }
    let (caption, svg) = split_off_element(svg, "title")?;
    let (alt, svg) = split_off_element(&svg, "desc")?;
    let alt = alt.replace('"', "&quot;");
    // A blank line ends an HTML block, so the only one comes after the figure.
    let lines: Vec<&str> = svg.lines().filter(|line| !line.trim().is_empty()).collect();
    let svg = lines.join("\n");
    Ok(format!(
        "<figure class=\"drawing\">\n<svg role=\"img\" aria-label=\"{alt}\"{svg}\n\
         <figcaption>{caption}</figcaption>\n</figure>\n\n"
    ))
}

/// Returns the text of the first element called `name` as one line, and `svg` without the element.
fn split_off_element(svg: &str, name: &str) -> Result<(String, String), String> {
    let missing = || format!("has no <{name}>");
    let (before, rest) = svg.split_once(&format!("<{name}>")).ok_or_else(missing)?;
    let (text, after) = rest.split_once(&format!("</{name}>")).ok_or_else(missing)?;
    let words: Vec<&str> = text.split_whitespace().collect();
    if words.is_empty() {
        return Err(missing());
    }
    Ok((words.join(" "), format!("{before}{after}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SVG: &str = r#"<svg viewBox="0 0 9 9">
<title>A log</title>
<desc>Entry "1"
  is stored.</desc>

<path d="M0 0h9"/>
</svg>
"#;

    #[test]
    fn the_title_is_the_caption_and_the_description_is_the_alt_text() {
        let expected = r#"<figure class="drawing">
<svg role="img" aria-label="Entry &quot;1&quot; is stored." viewBox="0 0 9 9">
<path d="M0 0h9"/>
</svg>
<figcaption>A log</figcaption>
</figure>

"#;
        assert_eq!(inline(SVG).as_deref(), Ok(expected));
    }

    #[test]
    fn a_drawing_needs_a_title_and_a_description_and_has_no_ids() {
        for (old, new, problem) in [
            ("A log", " ", "has no <title>"),
            ("desc>", "text>", "has no <desc>"),
            ("<path", "<path id=\"line\"", "defines an id"),
        ] {
            assert_eq!(inline(&SVG.replace(old, new)), Err(problem.to_string()));
        }
    }
}
