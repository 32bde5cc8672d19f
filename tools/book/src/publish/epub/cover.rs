//! The cover: an image for the reader's library, and a first page that shows it.

use std::fs;

use anyhow::{Context, Result};

use super::package::{self, Item};
use crate::publish::{Book, xml};

/// `npm run pictures` in `tools/browser` makes it from the SVG file beside it.
const SOURCE: &str = "book/cover/cover.png";

const IMAGE: &str = "cover.png";
pub(super) const PAGE: &str = "cover.xhtml";

/// Returns the image and its page, or nothing if the book has no cover.
pub(super) fn items(book: &Book<'_>) -> Result<Vec<Item>> {
    let path = book.root.join(SOURCE);
    if !path.exists() {
        return Ok(Vec::new());
    }
    let image = fs::read(path).with_context(|| format!("cannot read {SOURCE}"))?;
    let page = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!DOCTYPE html>\n\
         <html xmlns=\"http://www.w3.org/1999/xhtml\" lang=\"{0}\" xml:lang=\"{0}\">\n\
         <head><title>{1}</title><link rel=\"stylesheet\" href=\"{2}\"/></head>\n\
         <body style=\"margin: 0; text-align: center\">\
         <img role=\"doc-cover\" src=\"{IMAGE}\" alt=\"{1}\"/></body>\n</html>\n",
        package::language(book),
        xml::escape(book.title()),
        package::STYLE,
    );
    Ok(vec![
        Item::cover(IMAGE, image),
        Item::page(PAGE, false, page),
    ])
}
