//! Unpacks directories that an earlier release wrote. The archives must never change.

use std::process::Command;

use crate::data::Data;

/// Unpacks `archive`, whose path is relative to the package. Returns `None` if there is no `tar`.
pub(crate) fn unpack(archive: &str) -> Option<Data> {
    let mut tar = Command::new(harness::needs::program("tar")?);
    let data = Data::new().expect("there is a temporary folder");
    tar.current_dir(env!("CARGO_MANIFEST_DIR"));
    harness::output(tar.args(["-xzof", archive, "-C"]).arg(&data.0)).expect("tar succeeds");
    Some(data)
}
