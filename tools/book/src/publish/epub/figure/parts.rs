//! Writes a figure's `svg` elements.
//!
//! An e-reader shrinks a picture until it fits the page. So a long sequence diagram is cut between
//! its events, and each part repeats the names of the lanes.

use std::fmt::Write;
use std::ops::Range;

use anyhow::{Context, Result};
use roxmltree::Node;
use svgtypes::ViewBox;

use super::{Mark, is_description};
use crate::publish::xml;

/// The height that parts aim to stay below. Two such parts fit on an A5 page.
const PART_HEIGHT: f64 = 230.0;

/// The greatest height of a diagram that stays whole, and of a last part.
const WHOLE_HEIGHT: f64 = 340.0;

/// The height of the row with the lanes' names, at the top of a sequence diagram.
const NAMES_HEIGHT: f64 = 22.0;

pub(super) fn write(svg: Node<'_, '_>, marks: &[Mark]) -> Result<String> {
    let view = svg.attribute("viewBox").context("it has no viewBox")?;
    let view: ViewBox = view.parse()?;
    let parts = cut(svg, view.y..view.y + view.h, marks);
    let is_heading = |mark: &&Mark| mark.is_lane_name && mark.extent.end < NAMES_HEIGHT;
    let mut text = String::new();
    for (index, part) in parts.iter().enumerate() {
        let top = if index == 0 { 0.0 } else { NAMES_HEIGHT };
        let (width, height) = (view.w, top + part.end - part.start);
        write!(
            text,
            "<svg role=\"img\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" \
             height=\"{height}\" xmlns=\"http://www.w3.org/2000/svg\""
        )?;
        match index {
            0 => text.push_str(&text_alternative(svg)),
            _ => write!(text, " aria-label=\"Part {} of the diagram\">", index + 1)?,
        }
        text.push_str(&paper(width, height));
        let (right, down) = (0.0 - view.x, top - part.start);
        write!(text, "<g transform=\"translate({right} {down})\">")?;
        let visible = marks
            .iter()
            .filter(|mark| mark.extent.start < part.end && part.start < mark.extent.end)
            .filter(|mark| !mark.is_lane_name || is_heading(mark));
        text.extend(visible.map(|mark| &*mark.svg));
        text.push_str("</g>");
        if index > 0 {
            text.push_str(&paper(width, top));
            text.extend(marks.iter().filter(is_heading).map(|mark| &*mark.svg));
        }
        text.push_str("</svg>");
    }
    Ok(text)
}

/// The vertical extent of each part. A figure without events has one part.
fn cut(svg: Node<'_, '_>, mut rest: Range<f64>, marks: &[Mark]) -> Vec<Range<f64>> {
    // The next event's outline reaches one unit above an event's bottom.
    let gaps: Vec<f64> = svg
        .children()
        .filter_map(|event| event.attribute("data-bottom")?.parse().ok())
        .map(|bottom: f64| bottom - 1.0)
        .collect();
    let marks_across = |y: &&f64| marks.iter().filter(|it| it.extent.contains(*y)).count();
    let mut parts = Vec::new();
    while rest.end - rest.start > WHOLE_HEIGHT {
        let wanted = rest.start + PART_HEIGHT * 0.7..=rest.start + PART_HEIGHT;
        let near = gaps.iter().rev().filter(|y| wanted.contains(*y));
        let further = || gaps.iter().find(|y| *y > wanted.end());
        let Some(&y) = near.min_by_key(marks_across).or_else(further) else {
            break;
        };
        parts.push(rest.start..y);
        rest.start = y;
    }
    parts.push(rest);
    parts
}

/// The figure's label, the end of its start tag, and its title and description.
fn text_alternative(svg: Node<'_, '_>) -> String {
    let mut text = match svg.attribute("aria-label") {
        Some(label) => format!(" aria-label=\"{}\">", xml::escape(label)),
        None => ">".to_string(),
    };
    let source = svg.document().input_text();
    let descriptions = svg.children().filter(is_description);
    text.extend(descriptions.map(|node| &source[node.range()]));
    text
}

/// A white background, because the reader's page may be dark.
fn paper(width: f64, height: f64) -> String {
    format!("<rect width=\"{width}\" height=\"{height}\" fill=\"#ffffff\"/>")
}
