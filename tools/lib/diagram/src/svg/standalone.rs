//! Turns [`STYLE`] into attributes, for a picture in its own file.
//!
//! Viewers other than browsers support little CSS or none, and draw black boxes instead. This
//! module reads only our own stylesheet and our own markup, which has one element per line.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::STYLE;

type Properties = BTreeMap<&'static str, &'static str>;

/// An element's name, followed by its classes.
type Element<'a> = Vec<&'a str>;

struct Stylesheet {
    variables: Properties,
    /// Each selector, without `.sequence`, from the least specific to the most.
    rules: Vec<(&'static str, Properties)>,
}

/// Returns `markup` on an opaque background, with the light theme as SVG 1.1 attributes.
pub(super) fn with_attributes(markup: &str, width: f64, height: f64) -> String {
    let sheet = Stylesheet::read();
    let paper = sheet.resolve("var(--seq-paper)");
    let mut styled =
        format!("<rect width=\"{width}\" height=\"{height}\" fill=\"{paper}\"></rect>\n");
    let mut group = Element::new();
    for line in markup.lines() {
        let element = element(line.trim_start_matches('<'));
        // Few viewers know `paint-order`, so a text with an outline is drawn again without it.
        let has_outline = sheet
            .properties(&group, &element)
            .contains_key("paint-order");
        styled += &sheet.apply(line, &group, &["paint-order"]);
        if has_outline {
            styled += &sheet.apply(line, &group, &["paint-order", "stroke"]);
        }
        if matches!(element[0], "g" | "/g") {
            group = element;
        }
    }
    styled
}

/// Reads the tag at the start of `text`, whose `<` has been removed.
fn element(text: &str) -> Element<'_> {
    let tag = text.split('>').next().unwrap_or_default();
    let classes = tag
        .split("class=\"")
        .nth(1)
        .and_then(|it| it.split('"').next());
    let name = tag.split(' ').take(1);
    name.chain(classes.unwrap_or_default().split_whitespace())
        .collect()
}

/// Whether a selector such as `rect.sign.leader` selects `element`.
fn selects(selector: &str, element: &[&str]) -> bool {
    selector
        .split('.')
        .all(|part| part.is_empty() || element.contains(&part))
}

impl Stylesheet {
    fn read() -> Self {
        let (mut variables, mut rules) = (Properties::new(), Vec::new());
        for (head, body) in STYLE.split('}').filter_map(|rule| rule.split_once('{')) {
            let declarations = body.split(';').filter_map(|it| it.split_once(':'));
            let properties: Properties = declarations
                .map(|(name, value)| (name.trim(), value.trim()))
                .collect();
            let selectors = head.rsplit("*/").next().unwrap_or_default();
            for selector in selectors.split(',').map(str::trim) {
                if selector == ":root" {
                    variables.clone_from(&properties);
                } else if let Some(selector) = selector.strip_prefix(".sequence ") {
                    rules.push((selector, properties.clone()));
                }
            }
        }
        rules.sort_by_key(|(selector, _)| {
            (selector.matches('.').count(), !selector.starts_with('.'))
        });
        Stylesheet { variables, rules }
    }

    fn resolve(&self, value: &'static str) -> &'static str {
        match value
            .strip_prefix("var(")
            .and_then(|it| it.strip_suffix(')'))
        {
            Some(inside) => {
                let (name, fallback) = inside.split_once(", ").unwrap_or((inside, "none"));
                self.resolve(self.variables.get(name).unwrap_or(&fallback))
            }
            None if value == "transparent" => "none",
            None => value.trim_end_matches("px"),
        }
    }

    fn properties(&self, group: &[&str], element: &[&str]) -> Properties {
        let matching = self.rules.iter().filter(|(selector, _)| {
            let (outer, own) = selector.rsplit_once(' ').unwrap_or(("", selector));
            selects(outer, group) && selects(own, element)
        });
        let mut properties = Properties::new();
        matching.for_each(|(_, more)| properties.extend(more));
        properties
    }

    /// Adds to each tag in `line` its properties, except those that are `omitted`.
    fn apply(&self, line: &str, group: &[&str], omitted: &[&str]) -> String {
        let mut styled = String::new();
        for (tag, text) in line.split('<').filter_map(|it| it.split_once('>')) {
            // Writing to a string cannot fail.
            let _ = write!(styled, "<{tag}");
            for (name, value) in self.properties(group, &element(tag)) {
                if !omitted.contains(&name) {
                    let _ = write!(
                        styled,
                        " {name}=\"{}\"",
                        self.resolve(value).replace('"', "")
                    );
                }
            }
            let _ = write!(styled, ">{text}");
        }
        styled + "\n"
    }
}
