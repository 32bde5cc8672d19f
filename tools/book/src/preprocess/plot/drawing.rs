//! Draws a plot: axes, lines with markers, and a legend.
//!
//! All colours are `currentColor` or mdBook variables, so they suit every theme. Each line also has
//! its own dash pattern and markers, because some readers cannot distinguish the colours.

use std::fmt::Write as _;

use diagram::frame::{Frame, escape};

use super::scale::{Scale, powers_of_two, round_numbers};
use super::{Data, in_groups};

pub(super) const WIDTH: f64 = 440.0;
/// The height of the axes.
const HEIGHT: f64 = 250.0;
/// The space to the left of the axes, for numbers and a label.
const LEFT: f64 = 76.0;
const RIGHT: f64 = 16.0;
/// The height of a row in the legend.
const LEGEND: f64 = 22.0;
/// The space below the axes, for numbers and a label.
const BELOW: f64 = 52.0;
const TEXT: f64 = 13.0;

/// The colour and the dash pattern of each line.
const LOOKS: [(&str, &str); super::MAX_SERIES] = [
    ("currentColor", "none"),
    ("var(--links)", "8 4"),
    ("currentColor", "2 4"),
    ("var(--links)", "12 4 2 4"),
];

/// The elements inside the `svg` element.
#[derive(Debug, Default)]
pub(super) struct Drawing {
    pub(super) height: f64,
    inside: String,
}

/// Draws all lines of the data.
pub(super) fn draw(data: &Data) -> Drawing {
    let series: Vec<_> = data.series().collect();
    let legend_lines = f64::from(u32::try_from(series.len()).unwrap_or(u32::MAX));
    let top = 14.0 + legend_lines * LEGEND;
    let bottom = top + HEIGHT;
    let mut drawing = Drawing {
        height: bottom + BELOW,
        inside: String::new(),
    };

    let columns = powers_of_two(data.rows.iter().map(|row| row[0]));
    let levels = round_numbers(data.rows.iter().flat_map(|row| row[1..].iter().copied()));
    let across = Scale::over(&columns, LEFT, WIDTH - RIGHT);
    let upwards = Scale::over(&levels, bottom, top);

    drawing.axes(top, bottom);
    for level in &levels {
        let y = upwards.place(*level);
        drawing.rule((LEFT, y), (WIDTH - RIGHT, y));
        let words = in_groups(level.round());
        drawing.text((LEFT - 8.0, y + TEXT * 0.35), "end", &words);
    }
    for column in &columns {
        let x = across.place(*column);
        drawing.rule((x, bottom), (x, bottom + 5.0));
        drawing.text((x, bottom + 20.0), "middle", &in_groups(*column));
    }
    let middle = LEFT.midpoint(WIDTH - RIGHT);
    drawing.text((middle, bottom + 42.0), "middle", &data.x);
    drawing.upright_text((16.0, top.midpoint(bottom)), &data.y);

    let mut legend = 8.0 + LEGEND / 2.0;
    for (number, (name, points)) in series.iter().enumerate() {
        let place = |(x, y): &(f64, f64)| (across.place(*x), upwards.place(*y));
        let places: Vec<_> = points.iter().map(place).collect();
        drawing.line(number, &places);
        drawing.line(number, &[(LEFT, legend), (LEFT + 48.0, legend)]);
        drawing.text((LEFT + 60.0, legend + TEXT * 0.35), "start", name);
        legend += LEGEND;
    }
    drawing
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

    fn axes(&mut self, top: f64, bottom: f64) {
        let right = WIDTH - RIGHT;
        self.add(&format!(
            "<path d=\"M{LEFT} {top} V{bottom} H{right}\" \
             style=\"fill:none;stroke:currentColor\"></path>"
        ));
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

    /// Draws text that runs upwards, centred at this point.
    fn upright_text(&mut self, (x, y): (f64, f64), words: &str) {
        let words = escape(words);
        self.add(&format!(
            "<text transform=\"translate({x:.1} {y:.1}) rotate(-90)\" font-size=\"{TEXT}\" \
             fill=\"currentColor\" text-anchor=\"middle\">{words}</text>"
        ));
    }

    /// Draws a line through these points, with a marker at each.
    fn line(&mut self, number: usize, places: &[(f64, f64)]) {
        let (colour, dashes) = LOOKS[number % LOOKS.len()];
        let mut path = String::new();
        for (place, (x, y)) in places.iter().enumerate() {
            let command = if place == 0 { 'M' } else { 'L' };
            // Writing to a string cannot fail.
            let _ = write!(path, "{command}{x:.1} {y:.1} ");
        }
        self.add(&format!(
            "<path d=\"{}\" style=\"fill:none;stroke:{colour};stroke-width:2;\
             stroke-dasharray:{dashes}\"></path>",
            path.trim_end()
        ));
        for (x, y) in places {
            self.add(&mark(number, *x, *y, colour));
        }
    }
}

/// Draws a marker: a disc, a square, a ring or an empty square.
fn mark(number: usize, x: f64, y: f64, colour: &str) -> String {
    let fill = if number < 2 { colour } else { "var(--bg)" };
    let style = format!("fill:{fill};stroke:{colour};stroke-width:2");
    if number.is_multiple_of(2) {
        format!("<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"4\" style=\"{style}\"></circle>")
    } else {
        let (left, top) = (x - 4.0, y - 4.0);
        format!(
            "<rect x=\"{left:.1}\" y=\"{top:.1}\" width=\"8\" height=\"8\" \
             style=\"{style}\"></rect>"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn() -> String {
        let lines = "# title: A <b>\n# x: clients\n# y: a second\n# note: n\n# command: c\n\
                     clients,slow,quick\n1,227,398\n2,440,528\n64,13008,15194\n";
        let lines: Vec<String> = lines.lines().map(str::to_owned).collect();
        let data = Data::parse(&lines).expect("the data is valid");
        draw(&data).to_svg(&data.title, &data.in_words())
    }

    #[test]
    fn every_number_has_a_mark_and_every_line_its_own_style() {
        let svg = drawn();
        // The legend adds two markers of each shape.
        assert_eq!(svg.matches("<circle").count(), 3 + 2, "{svg}");
        assert_eq!(svg.matches("<rect").count(), 3 + 2, "{svg}");
        assert!(svg.contains("stroke-dasharray:none") && svg.contains("stroke-dasharray:8 4"));
        for words in [
            "slow",
            "quick",
            "clients",
            "a second",
            "20\u{202f}000",
            ">64<",
        ] {
            assert!(svg.contains(words), "{words} is missing: {svg}");
        }
    }

    #[test]
    fn the_picture_has_a_title_a_description_and_only_theme_colours() {
        let svg = drawn();
        assert!(svg.contains("<title>A &lt;b&gt;</title>"), "{svg}");
        assert!(
            svg.contains("slow: from 227 at 1 to 13\u{202f}008 at 64."),
            "{svg}"
        );
        assert!(!svg.contains("stroke:#") && !svg.contains("id="), "{svg}");
    }

    #[test]
    fn nothing_is_drawn_outside_of_the_picture() {
        let svg = drawn();
        for attribute in ["x", "cx", "x1", "x2"] {
            let start = format!(" {attribute}=\"");
            for found in svg.split(&start).skip(1) {
                let value = found.split('"').next().expect("a closing quote");
                let value: f64 = value.parse().expect("a number");
                assert!((0.0..=WIDTH).contains(&value), "{attribute}={value}");
            }
        }
    }
}
