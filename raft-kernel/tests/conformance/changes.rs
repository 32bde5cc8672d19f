//! The syntax of configuration changes in scripts. Two test binaries include this file, and import
//! [`Change`] in different ways.

use super::Change;

/// Parses a list such as `v1 l2 r3 u4`: add a voter, add a learner, remove a node, update a node.
pub(crate) fn parse_changes(text: &str) -> Result<Vec<Change>, String> {
    let parse = |token: &str| {
        let unknown = || format!("unknown token {token}");
        let (kind, id) = token.split_at_checked(1).ok_or_else(unknown)?;
        let id = id.parse().map_err(|_| unknown())?;
        match kind {
            "v" => Ok(Change::AddVoter(id)),
            "l" => Ok(Change::AddLearner(id)),
            "r" => Ok(Change::Remove(id)),
            "u" => Ok(Change::Update(id)),
            _ => Err(unknown()),
        }
    };
    text.split_whitespace().map(parse).collect()
}
