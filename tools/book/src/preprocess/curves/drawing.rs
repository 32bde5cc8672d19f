//! The text and grid lines of a plot. They use `currentColor`, so they suit every theme.

use diagram::frame::{Frame, escape};

pub(super) const WIDTH: f64 = 440.0;
const TEXT: f64 = 13.0;

/// The elements inside the `svg` element.
#[derive(Debug, Default)]
pub(super) struct Drawing {
    pub(super) height: f64,
    inside: String,
}

impl Drawing {
    /// Returns the complete picture, with a title and a description for screen readers.
    pub(super) fn to_svg(&self, title: &str, description: &str) -> String {
        let frame = Frame {
            title,
            description,
            width: WIDTH,
            height: self.height,
            class: None,
            properties: None,
            style: None,
        };
        frame.around(&self.inside)
    }

    pub(super) fn add(&mut self, element: &str) {
        self.inside.push_str(element);
        self.inside.push('\n');
    }

    /// Draws a grid line.
    pub(super) fn rule(&mut self, (x1, y1): (f64, f64), (x2, y2): (f64, f64)) {
        self.add(&format!(
            "<line x1=\"{x1:.1}\" y1=\"{y1:.1}\" x2=\"{x2:.1}\" y2=\"{y2:.1}\" \
             style=\"stroke:currentColor;opacity:0.25\"></line>"
        ));
    }

    pub(super) fn text(&mut self, (x, y): (f64, f64), anchor: &str, words: &str) {
        let words = escape(words);
        self.add(&format!(
            "<text x=\"{x:.1}\" y=\"{y:.1}\" font-size=\"{TEXT}\" fill=\"currentColor\" \
             text-anchor=\"{anchor}\">{words}</text>"
        ));
    }
}
