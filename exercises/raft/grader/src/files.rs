//! Writes the picture and the page of a run, and removes them when they are out of date.

use std::fmt::Write as _;
use std::path::Path;
use std::{fs, io};

use diagram::{Look, Place, Trace};

/// The last line of both files. A file without it is the user's, and is never removed.
const SIGNATURE: &str = "<!-- Written by the Raft course's grader. -->\n";

/// Draws `trace` at `picture`, and puts `html` beside it. Returns the report's lines about them.
pub(crate) fn write(picture: &Path, trace: &str, html: &str) -> String {
    let (mut text, page) = (String::new(), picture.with_extension("html"));
    for (label, path, written) in [
        ("Picture:", picture, draw(trace, picture)),
        ("Page:", &page, write_signed(&page, html)),
    ] {
        // The report matters more than its files.
        let _ = match written {
            Ok(()) => writeln!(text, "{label:8} {}", path.display()),
            Err(error) => writeln!(text, "{label:8} cannot write {}: {error}", path.display()),
        };
    }
    text
}

/// Removes the files that an earlier call of [`write()`] has left.
pub(crate) fn remove(picture: &Path) {
    for path in [picture, &picture.with_extension("html")] {
        let is_file = path.symlink_metadata().is_ok_and(|it| it.is_file());
        if is_file && fs::read_to_string(path).is_ok_and(|it| it.ends_with(SIGNATURE)) {
            // A file that stays must not change the verdict.
            let _ = fs::remove_file(path);
        }
    }
}

fn draw(trace: &str, path: &Path) -> io::Result<()> {
    let trace = Trace::parse(trace).map_err(|error| io::Error::other(error.to_string()))?;
    let look = Look {
        place: Place::File,
        ..Look::default()
    };
    write_signed(path, &diagram::svg(&trace, &look))
}

fn write_signed(path: &Path, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, format!("{text}{SIGNATURE}"))
}
