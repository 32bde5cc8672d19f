//! The file with the checksum of the [cluster token](crate::Builder::cluster_token).

use super::StoreError;
use super::value_file::ValueFile;
use crate::disk::Directory;

pub(super) const FILE: ValueFile = ValueFile {
    name: "cluster-token",
    unfinished: "cluster-token.tmp",
    magic: *b"RSRTOKN1",
    remedy: "Start this node once with the cluster's token, or delete the file",
};

/// Stores `token`, or removes the file if there is none.
pub(crate) fn replace(directory: &impl Directory, token: Option<u32>) -> Result<(), StoreError> {
    match token {
        Some(token) => FILE.save(directory, &token),
        None => FILE.remove(directory),
    }
}

/// Stores and returns the `configured` token, or else returns the stored one.
///
/// A member can serve without a token, so a full disk or a damaged file only causes a warning.
pub(crate) fn resolve(directory: &impl Directory, configured: Option<u32>) -> Option<u32> {
    let result = match (FILE.load(directory), configured) {
        (Ok(stored), Some(_)) if stored == configured => Ok(stored),
        (_, Some(token)) => FILE.save(directory, &token).map(|()| configured),
        (stored, None) => stored,
    };
    result.unwrap_or_else(|error| {
        tracing::warn!("{error}");
        configured
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Fate, SimulatedDirectory};

    #[test]
    fn the_last_configured_token_survives_a_power_failure() {
        let directory = SimulatedDirectory::new();
        assert_eq!(resolve(&directory, None), None);
        assert_eq!(resolve(&directory, Some(1)), Some(1));
        assert_eq!(resolve(&directory, Some(2)), Some(2));
        assert_eq!(resolve(&directory.after_crash(Fate::Lost), None), Some(2));
    }

    #[test]
    fn a_damaged_file_is_ignored_until_a_configured_token_replaces_it() {
        let directory = SimulatedDirectory::new();
        directory.write(FILE.name, b"RSRTOKN1 damaged".to_vec());
        assert_eq!(resolve(&directory, None), None);
        assert_eq!(resolve(&directory, Some(1)), Some(1));
        assert_eq!(resolve(&directory, None), Some(1));
    }
}
