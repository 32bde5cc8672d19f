//! `{{#curves FILE}}` shows measurements over time. Each column gets its own panel with linear
//! axes, and all panels share the time axis.
//!
//! ```text
//! # title: what the picture shows
//! # note: how it was measured
//! # command: what measures it again
//! # periods: 20-40 A, 60-70 B
//! seconds,memory in MiB,open files
//! 2,100,20
//! ```
//!
//! The optional periods are shaded and labelled.

mod drawing;

use std::path::Path;

use self::drawing::{Drawing, WIDTH};
use super::listing::{self, escape};
use super::table::in_groups;
use crate::finding::Problem;
use crate::workspace::Workspace;

/// The horizontal extent of the axes.
const LEFT: f64 = 52.0;
const RIGHT: f64 = WIDTH - 16.0;
/// The height of a panel's axes, and the height of the space above them for the panel's name.
const PANEL: f64 = 64.0;
const NAME: f64 = 34.0;

const HOW_TO_WRITE: &str = "write lines `# title: …`, `# note: …` and `# command: …`, a line \
     of column names, and rows of numbers whose first column increases";

/// Returns the figure for a file.
pub(crate) fn expand(
    argument: &str,
    page_folder: &Path,
    workspace: &Workspace,
) -> Result<String, Problem> {
    let file = listing::read(argument, page_folder, workspace)?;
    render(file.lines())
        .map_err(|what| Problem::new(format!("{}: {what}", file.shown()), HOW_TO_WRITE))
}

fn render(lines: &[String]) -> Result<String, String> {
    let setting = |name: &str| {
        let value = lines
            .iter()
            .find_map(|line| line.strip_prefix(&format!("# {name}: ")));
        value.ok_or(format!("the {name} is missing"))
    };
    let periods = setting("periods")
        .into_iter()
        .flat_map(|list| list.split(','));
    let periods = periods.map(period).collect::<Result<Vec<_>, _>>()?;
    let columns = columns(lines)?;
    let (time, series) = columns.split_first().ok_or("there are no columns")?;
    if time.values.len() < 2 {
        return Err("there are fewer than two rows".to_owned());
    }
    if !time.values.is_sorted_by(|a, b| a < b) {
        return Err("the first column is not increasing".to_owned());
    }
    let ranges: Vec<_> = series.iter().map(|column| column.in_words(time)).collect();
    let svg = draw(time, series, &periods).to_svg(setting("title")?, &ranges.join(" "));
    Ok(figure(&svg, setting("note")?, setting("command")?))
}

/// Returns a picture with a caption that says how the data was measured.
fn figure(svg: &str, note: &str, command: &str) -> String {
    let (note, command) = (escape(note), escape(command));
    // The blank line at the end closes the HTML block, so what follows is parsed as Markdown.
    format!(
        "<figure class=\"diagram\">\n{svg}<figcaption>{note} To measure again: \
         <code>{command}</code></figcaption>\n</figure>\n\n"
    )
}

struct Column<'f> {
    name: &'f str,
    values: Vec<f64>,
}

impl Column<'_> {
    /// Describes the curve for screen readers.
    fn in_words(&self, time: &Column<'_>) -> String {
        let step = self.values.len().div_ceil(18);
        let points = self.values.iter().zip(&time.values).step_by(step);
        let points: Vec<_> = points
            .map(|(value, at)| format!("{value} at {at}"))
            .collect();
        format!("{}: {} {}.", self.name, points.join(", "), time.name)
    }
}

fn columns(lines: &[String]) -> Result<Vec<Column<'_>>, String> {
    let mut rows = lines
        .iter()
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    let names = rows.next().into_iter().flat_map(|names| names.split(','));
    let mut columns: Vec<_> = names
        .map(|name| Column {
            name,
            values: Vec::new(),
        })
        .collect();
    for row in rows {
        if row.split(',').count() != columns.len() {
            return Err(format!("`{row}` does not have {} numbers", columns.len()));
        }
        for (column, cell) in columns.iter_mut().zip(row.split(',')) {
            column.values.push(number(cell)?);
        }
    }
    Ok(columns)
}

/// Parses a period such as `20-40 A`.
fn period(text: &str) -> Result<(f64, f64, &str), String> {
    match text.trim().splitn(3, ['-', ' ']).collect::<Vec<_>>()[..] {
        [from, to, label] => Ok((number(from)?, number(to)?, label)),
        _ => Err(format!("`{text}` is not a period such as `20-40 A`")),
    }
}

fn number(text: &str) -> Result<f64, String> {
    let number = text
        .trim()
        .parse()
        .ok()
        .filter(|number| (0.0..f64::INFINITY).contains(number));
    number.ok_or_else(|| format!("`{text}` is not a non-negative number"))
}

fn draw(time: &Column<'_>, series: &[Column<'_>], periods: &[(f64, f64, &str)]) -> Drawing {
    let peak = |column: &Column<'_>| column.values.iter().copied().fold(1.0, f64::max);
    let end = peak(time);
    let across = |at: f64| LEFT + (RIGHT - LEFT) * at / end;
    let mut drawing = Drawing::default();
    for (from, to, label) in periods {
        drawing.text((across(from.midpoint(*to)), 16.0), "middle", label);
    }
    let mut bottom = if periods.is_empty() { 0.0 } else { 12.0 };
    for column in series {
        let top = bottom + NAME;
        bottom = top + PANEL;
        // Round the end of the axis up to one significant digit.
        let unit = 10_f64.powf(peak(column).log10().floor());
        let limit = (peak(column) / unit).ceil() * unit;
        drawing.text((LEFT, top - 9.0), "start", column.name);
        for (y, level) in [(top, limit), (bottom, 0.0)] {
            drawing.rule((LEFT, y), (RIGHT, y));
            drawing.text((LEFT - 8.0, y + 4.0), "end", &in_groups(level));
        }
        for (from, to, _) in periods {
            let (from, to) = (across(*from), across(*to));
            drawing.add(&format!(
                "<path d=\"M{from:.1} {top} H{to:.1} V{bottom} H{from:.1}\" \
                 style=\"fill:currentColor;opacity:0.1\"></path>"
            ));
        }
        let points = time.values.iter().zip(&column.values);
        let points = points
            .map(|(at, value)| format!("{:.1},{:.1}", across(*at), bottom - PANEL * value / limit));
        drawing.add(&format!(
            "<polyline points=\"{}\" style=\"fill:none;stroke:var(--links);stroke-width:2\"></polyline>",
            points.collect::<Vec<_>>().join(" ")
        ));
    }
    for sixth in 0..=6 {
        let at = (end * f64::from(sixth) / 6.0).round();
        drawing.rule((across(at), bottom), (across(at), bottom + 5.0));
        drawing.text((across(at), bottom + 20.0), "middle", &in_groups(at));
    }
    drawing.text((LEFT.midpoint(RIGHT), bottom + 40.0), "middle", time.name);
    drawing.height = bottom + 50.0;
    drawing
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "# title: t\n# command: c\n# periods: 1-2 A\nseconds,a <b>,files\n0,0,1\n6,150,1\n# note: n";

    fn rendered(text: &str) -> Result<String, String> {
        render(&text.lines().map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn each_column_has_a_panel_with_its_own_scale() {
        let svg = rendered(GOOD).unwrap();
        for part in [
            "52.0,110.0 424.0,62.0",
            "52.0,144.0 424.0,144.0",
            ">200<",
            ">A<",
            "a &lt;b&gt;: 0 at 0, 150 at 6 seconds",
        ] {
            assert!(svg.contains(part), "{part} in {svg}");
        }
    }

    #[test]
    fn mistakes_are_named() {
        for (good, bad, cause) in [
            ("# note: n", "", "note is missing"),
            ("150", "NaN", "not a non-negative number"),
            ("150,", "", "3 numbers"),
            ("6,", "0,", "is not increasing"),
            ("6,150,1\n", "", "fewer than two rows"),
            ("1-2 A", "1", "not a period"),
        ] {
            assert!(
                rendered(&GOOD.replace(good, bad))
                    .unwrap_err()
                    .contains(cause)
            );
        }
    }
}
