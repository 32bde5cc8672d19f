//! Draws text, with one `text` element for each line.

use std::fmt::Write;

use anyhow::Result;
use roxmltree::Node;
use simplecss::StyleSheet;

use super::{Mark, Properties, coordinate};
use crate::publish::xml;

/// Words in one style.
struct Run<'a> {
    text: &'a str,
    properties: Properties<'a>,
}

impl Run<'_> {
    fn estimated_width(&self) -> Result<f64> {
        let letter = if self.properties.is_monospaced() {
            0.6
        } else {
            0.5
        };
        let letters = u32::try_from(self.text.chars().count())?;
        Ok(f64::from(letters) * letter * self.properties.number("font-size")?)
    }
}

/// Draws a `text` element, or a `tspan` that begins a line.
pub(super) fn draw<'a>(
    node: Node<'a, '_>,
    properties: &Properties<'a>,
    sheet: &StyleSheet<'a>,
) -> Result<Vec<Mark>> {
    let mut marks = Vec::new();
    let runs = runs(node, properties, sheet);
    if !runs.is_empty() {
        marks.push(line(node, properties, &runs)?);
    }
    for child in node.children().filter(begins_line) {
        marks.extend(draw(child, &properties.of_child(child, sheet), sheet)?);
    }
    Ok(marks)
}

fn begins_line(node: &Node<'_, '_>) -> bool {
    node.has_attribute("x") && node.has_attribute("y")
}

fn runs<'a>(node: Node<'a, '_>, style: &Properties<'a>, sheet: &StyleSheet<'a>) -> Vec<Run<'a>> {
    let mut found = Vec::new();
    for child in node.children() {
        if child.is_text() {
            found.push(Run {
                text: child.text().unwrap_or_default(),
                properties: style.clone(),
            });
        } else if child.has_tag_name("tspan") && !begins_line(&child) {
            found.extend(runs(child, &style.of_child(child, sheet), sheet));
        }
    }
    found
}

fn line(node: Node<'_, '_>, properties: &Properties<'_>, runs: &[Run<'_>]) -> Result<Mark> {
    let (mut x, y) = (coordinate(node, "x")?, coordinate(node, "y")?);
    let mut anchor = properties.get("text-anchor");
    // MuPDF aligns each run by itself, so runs overlap unless the line is aligned at its start.
    // An estimate is good enough to centre a line. One that must end at `x` loses its styles.
    if anchor == "middle" && runs.len() > 1 {
        let width: f64 = runs.iter().map(Run::estimated_width).sum::<Result<_>>()?;
        x -= (width / 2.0).round();
        anchor = "start";
    }
    let would_overlap = anchor == "end" && runs.len() > 1;
    let mut content = String::new();
    for run in runs {
        let text = xml::escape(run.text);
        if would_overlap || run.properties == *properties {
            content.push_str(&text);
        } else {
            write!(content, "<tspan {}>{text}</tspan>", look(&run.properties)?)?;
        }
    }
    let look = look(properties)?;
    let start = format!(r#"<text x="{x}" y="{y}" text-anchor="{anchor}" {look}"#);
    let mut svg = String::new();
    // An outline masks the lines behind the text, and must not cover the text itself.
    if let Some(stroke) = properties.stroke()? {
        write!(
            svg,
            "{start} {stroke} aria-hidden=\"true\">{content}</text>"
        )?;
    }
    write!(svg, "{start}>{content}</text>")?;
    let size = properties.number("font-size")?;
    Ok(Mark {
        svg,
        extent: y - size..y + size / 4.0,
        is_lane_name: node.attribute("class") == Some("name"),
    })
}

fn look(properties: &Properties<'_>) -> Result<String> {
    let fill = properties.fill()?;
    let fill = fill.as_deref().unwrap_or("fill=\"none\"");
    Ok(format!("{} {fill}", properties.font()?))
}
