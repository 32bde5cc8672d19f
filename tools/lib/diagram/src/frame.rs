//! The `svg` element around every picture, with its size, title and description.
//!
//! The rules: every picture has a title and a description for screen readers. A picture on a page
//! contains no empty line, because Markdown would end the HTML block there.

use std::fmt::Write as _;

/// The attributes and the first elements of a picture's `svg` element.
#[derive(Clone, Copy, Debug)]
pub struct Frame<'a> {
    /// What the picture shows, in one line.
    pub title: &'a str,
    /// A description for screen readers.
    pub description: &'a str,
    /// In pixels.
    pub width: f64,
    /// In pixels.
    pub height: f64,
    /// The class of the element, if it has one.
    pub class: Option<&'a str>,
    /// The element's `style` attribute, such as a custom property that the page's stylesheet uses.
    pub properties: Option<&'a str>,
    /// A stylesheet to embed, for a picture in its own file.
    pub style: Option<&'a str>,
}

impl Frame<'_> {
    /// Returns the complete picture. `inside` is the SVG markup to put in the frame, with one
    /// element per line.
    pub fn around(&self, inside: &str) -> String {
        let (width, height) = (self.width, self.height);
        let mut svg = String::from("<svg role=\"img\"");
        for (name, value) in [("class", self.class), ("style", self.properties)] {
            if let Some(value) = value {
                // Writing to a string cannot fail.
                let _ = write!(svg, " {name}=\"{}\"", escape(value));
            }
        }
        let _ = writeln!(
            svg,
            " viewBox=\"0 0 {width} {height}\" width=\"{width}\" height=\"{height}\" \
             xmlns=\"http://www.w3.org/2000/svg\">\n<title>{}</title>\n<desc>{}</desc>",
            escape(self.title),
            escape(self.description)
        );
        if let Some(style) = self.style {
            let _ = writeln!(svg, "<style>\n{}\n</style>", style.trim_end());
        }
        svg.push_str(inside);
        svg.push_str("</svg>\n");
        svg
    }
}

/// Escapes text for use between the tags of SVG and HTML.
pub fn escape_content(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
}

/// Escapes text for SVG and HTML, including attributes, and puts it on one line.
pub fn escape(text: &str) -> String {
    // In Markdown, an empty line would end the block.
    escape_content(text)
        .replace('"', "&quot;")
        .replace('\n', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Frame<'_> = Frame {
        title: "<script>",
        description: "a\n\nb > \"c\"",
        width: 100.0,
        height: 20.5,
        class: None,
        properties: None,
        style: None,
    };

    #[test]
    fn text_is_escaped() {
        assert_eq!(
            PLAIN.around("<path></path>\n"),
            "<svg role=\"img\" viewBox=\"0 0 100 20.5\" width=\"100\" height=\"20.5\" \
             xmlns=\"http://www.w3.org/2000/svg\">\n<title>&lt;script&gt;</title>\n\
             <desc>a  b &gt; &quot;c&quot;</desc>\n<path></path>\n</svg>\n"
        );
    }

    #[test]
    fn a_stylesheet_can_be_embedded() {
        let frame = Frame {
            class: Some("sequence"),
            properties: Some("--width: 3px"),
            style: Some("text { fill: red }\n"),
            ..PLAIN
        };
        let svg = frame.around("");
        let begin = "<svg role=\"img\" class=\"sequence\" style=\"--width: 3px\" viewBox=";
        assert!(svg.starts_with(begin), "{svg}");
        assert!(svg.contains("</desc>\n<style>\ntext { fill: red }\n</style>\n</svg>\n"));
    }
}
