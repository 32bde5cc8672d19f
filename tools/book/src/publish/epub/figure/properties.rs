//! Computes the style of an element in a figure, and writes it as attributes.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use roxmltree::Node;
use simplecss::{AttributeOperator, DeclarationTokenizer, PseudoClass, StyleSheet};
use svgtypes::Color;

/// The properties that figures may use, with their initial values. All are inherited, even
/// `opacity`, because groups are dissolved.
const INITIAL: [(&str, &str); 15] = [
    ("color", "black"),
    ("fill", "black"),
    ("fill-opacity", "1"),
    ("font-family", "sans-serif"),
    ("font-size", "16"),
    ("font-style", "normal"),
    ("font-weight", "normal"),
    ("opacity", "1"),
    ("stroke", "none"),
    ("stroke-dasharray", "none"),
    ("stroke-linecap", "butt"),
    ("stroke-linejoin", "miter"),
    ("stroke-opacity", "1"),
    ("stroke-width", "1"),
    ("text-anchor", "start"),
];

#[derive(Clone, PartialEq)]
pub(super) struct Properties<'a>(BTreeMap<&'static str, &'a str>);

impl<'a> Properties<'a> {
    pub(super) fn initial() -> Self {
        Self(BTreeMap::from(INITIAL))
    }

    pub(super) fn of_child(&self, node: Node<'a, '_>, sheet: &StyleSheet<'a>) -> Self {
        let attributes = node.attributes().map(|it| (it.name(), it.value()));
        let inline = DeclarationTokenizer::from(node.attribute("style").unwrap_or_default());
        // The rules are sorted by specificity, so the last value wins.
        let declarations = (sheet.rules.iter())
            .filter(|rule| rule.selector.matches(&Element(node)))
            .flat_map(|rule| rule.declarations.iter().copied())
            .chain(inline)
            .map(|it| (it.name, it.value));
        let mut child = self.clone();
        for (name, value) in attributes.chain(declarations) {
            if let Some(known) = child.0.get_mut(name) {
                *known = value;
            }
        }
        child
    }

    pub(super) fn get(&self, name: &str) -> &'a str {
        self.0[name]
    }

    pub(super) fn number(&self, name: &str) -> Result<f64> {
        super::number(self.get(name))
    }

    /// The attributes for the element's inside, or `None` if that is invisible.
    pub(super) fn fill(&self) -> Result<Option<String>> {
        self.paint("fill")
    }

    /// The attributes for the element's outline, or `None` if that is invisible.
    pub(super) fn stroke(&self) -> Result<Option<String>> {
        let Some(paint) = self.paint("stroke")? else {
            return Ok(None);
        };
        Ok(Some(format!(
            r#"{paint} stroke-width="{}" stroke-linecap="{}" stroke-linejoin="{}""#,
            self.number("stroke-width")?,
            self.get("stroke-linecap"),
            self.get("stroke-linejoin"),
        )))
    }

    pub(super) fn is_monospaced(&self) -> bool {
        self.get("font-family").contains("monospace")
    }

    pub(super) fn font(&self) -> Result<String> {
        // A device's own sans-serif may be too wide for the boxes around the text.
        let family = if self.is_monospaced() {
            "monospace"
        } else {
            "Open Sans, Helvetica, Arial, sans-serif"
        };
        Ok(format!(
            r#"font-family="{family}" font-size="{}" font-weight="{}" font-style="{}""#,
            self.number("font-size")?,
            self.get("font-weight"),
            self.get("font-style"),
        ))
    }

    fn paint(&self, name: &str) -> Result<Option<String>> {
        let value = match self.get(name) {
            "none" | "transparent" => return Ok(None),
            "currentColor" => self.get("color"),
            value => value,
        };
        let colour: Color = value
            .parse()
            .with_context(|| format!("`{value}` is not a colour"))?;
        let (red, green, blue) = (colour.red, colour.green, colour.blue);
        let paint = format!("{name}=\"#{red:02x}{green:02x}{blue:02x}\"");
        let alpha = f64::from(colour.alpha) / 255.0;
        let opacity = alpha * self.number("opacity")? * self.number(&format!("{name}-opacity"))?;
        if opacity < 1.0 {
            return Ok(Some(format!("{paint} {name}-opacity=\"{opacity:.2}\"")));
        }
        Ok(Some(paint))
    }
}

/// Lets selectors look at the document.
struct Element<'a, 'input>(Node<'a, 'input>);

impl simplecss::Element for Element<'_, '_> {
    fn parent_element(&self) -> Option<Self> {
        self.0.parent_element().map(Self)
    }

    fn prev_sibling_element(&self) -> Option<Self> {
        self.0.prev_sibling_element().map(Self)
    }

    fn has_local_name(&self, name: &str) -> bool {
        self.0.tag_name().name() == name
    }

    fn attribute_matches(&self, name: &str, operator: AttributeOperator<'_>) -> bool {
        let value = self.0.attribute(name);
        value.is_some_and(|value| operator.matches(value))
    }

    fn pseudo_class_matches(&self, class: PseudoClass<'_>) -> bool {
        class == PseudoClass::FirstChild && self.prev_sibling_element().is_none()
    }
}
