//! Redraws a page's figures in the small part of SVG that e-readers agree on.
//!
//! `MuPDF`, which is inside many of them, applies no stylesheet to an SVG. It also lacks dashes,
//! `currentColor` and `paint-order`. So a figure becomes a flat list of paths and lines of text,
//! each with all of its attributes.

mod parts;
mod properties;
mod shape;
mod text;

use std::ops::Range;

use anyhow::{Context, Result};
use roxmltree::{Document, Node, ParsingOptions};
use simplecss::StyleSheet;

use properties::Properties;

/// A path or a line of text that needs no stylesheet.
struct Mark {
    svg: String,
    /// From its top to its bottom.
    extent: Range<f64>,
    is_lane_name: bool,
}

/// Replaces each `svg` element of an XHTML document.
pub(super) fn redraw_all(page: &str, sheet: &StyleSheet<'_>) -> Result<String> {
    let options = ParsingOptions {
        allow_dtd: true,
        ..ParsingOptions::default()
    };
    let document = Document::parse_with_options(page, options)?;
    let mut redrawn = String::new();
    let mut copied = 0;
    for svg in document.descendants().filter(|it| it.has_tag_name("svg")) {
        let marks = marks_in(svg, &Properties::initial().of_child(svg, sheet), sheet)?;
        redrawn.push_str(&page[copied..svg.range().start]);
        redrawn.push_str(&parts::write(svg, &marks)?);
        copied = svg.range().end;
    }
    Ok(redrawn + &page[copied..])
}

fn marks_in<'a>(
    group: Node<'a, '_>,
    inherited: &Properties<'a>,
    sheet: &StyleSheet<'a>,
) -> Result<Vec<Mark>> {
    let mut marks = Vec::new();
    let is_drawn = |it: &Node<'_, '_>| it.is_element() && !is_description(it);
    for node in group.children().filter(is_drawn) {
        let properties = inherited.of_child(node, sheet);
        let mut drawn = match node.tag_name().name() {
            "g" => marks_in(node, &properties, sheet)?,
            "text" => text::draw(node, &properties, sheet)?,
            _ => shape::draw(node, &properties)?,
        };
        if let Some(transform) = node.attribute("transform") {
            for mark in &mut drawn {
                mark.svg = format!("<g transform=\"{transform}\">{}</g>", mark.svg);
                // It may be anywhere now, so no part of the figure may leave it out.
                mark.extent = f64::MIN..f64::MAX;
            }
        }
        marks.extend(drawn);
    }
    Ok(marks)
}

fn is_description(node: &Node<'_, '_>) -> bool {
    node.has_tag_name("title") || node.has_tag_name("desc")
}

/// A numeric attribute, which is 0 if it is missing.
fn coordinate(node: Node<'_, '_>, name: &str) -> Result<f64> {
    node.attribute(name).map_or(Ok(0.0), number)
}

fn number(text: &str) -> Result<f64> {
    let parsed = text.trim_end_matches("px").parse();
    parsed.with_context(|| format!("`{text}` is not a plain number"))
}
