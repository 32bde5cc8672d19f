//! Sets a listing's caption: its file or terminal first, and then the place and the instruction.

use diagram::frame::escape_content as escape;
use start::listing::Action;

use crate::reader::instruction::SEPARATOR;

/// The captions of one page.
#[derive(Default)]
pub(super) struct Captions {
    has_explained_diffs: bool,
}

impl Captions {
    /// Returns the HTML of the next caption. `place` is the item that the listing changes.
    pub(super) fn next(&mut self, caption: &str, place: Option<&str>) -> String {
        let (subject, mut instruction) = match caption.split_once(SEPARATOR) {
            Some((subject, instruction)) => (subject, Some(instruction)),
            None => (caption, None),
        };
        if instruction == Some(&Action::Edit.caption()) {
            instruction = instruction.filter(|_| !self.has_explained_diffs);
            self.has_explained_diffs = true;
        }
        let mut parts = vec![format!("<b>{}</b>", escape(subject))];
        parts.extend(place.into_iter().chain(instruction).map(escape));
        format!("<figcaption>{}</figcaption>\n", parts.join(SEPARATOR))
    }
}
