//! Makes a crate build outside `mine/`, where the pages expect it.

use std::path::{Component, Path, PathBuf, Prefix};

use start::{MINE, Sources};

/// The path from a crate in `mine/` to the repository, as the pages spell it.
const UP: &str = "../../";

/// Adapts the crate to `folder`. Returns the path that now stands for `../../`, if it differs.
/// Both paths must be canonical.
pub(crate) fn relocate(sources: &mut Sources, folder: &Path, repository: &Path) -> Option<String> {
    if folder.parent() == Some(&repository.join(MINE)) {
        return None;
    }
    let up = match folder.strip_prefix(repository) {
        Ok(inside) => "../".repeat(inside.components().count()),
        Err(_) => format!("{}/", for_toml(repository)),
    };
    let manifest = sources.files.get_mut("Cargo.toml")?;
    *manifest = manifest.replace(&format!("\"{UP}"), &format!("\"{up}"));
    if !manifest.lines().any(|line| line.starts_with("[workspace]")) {
        // The table comes first, because the pages add dependencies at the end of the file.
        let table = "# This crate is not a member of any workspace around it.\n[workspace]\n\n";
        manifest.insert_str(0, table);
    }
    // Outside a class's offline copy, cargo does not see the setting that names its dependencies.
    if repository.join("vendor").is_dir() && !folder.starts_with(repository) {
        let config = format!(
            "[source.crates-io]\nreplace-with = \"vendored-sources\"\n\n\
             [source.vendored-sources]\ndirectory = \"{up}vendor\"\n"
        );
        sources.files.insert(".cargo/config.toml".into(), config);
    }
    (up != UP).then_some(up)
}

/// Spells a path for a TOML string, without the `\\?\` of a canonical path on Windows.
fn for_toml(path: &Path) -> String {
    let plain = path.components().map(|part| match part {
        Component::Prefix(prefix) => match prefix.kind() {
            Prefix::VerbatimDisk(drive) => format!("{}:", char::from(drive)).into(),
            _ => prefix.as_os_str().to_owned(),
        },
        _ => part.as_os_str().to_owned(),
    });
    let plain: PathBuf = plain.collect();
    let text = plain.to_string_lossy();
    text.replace('\\', "\\\\").replace('"', "\\\"")
}
