//! Reads the cluster id that may follow a frame.
//!
//! The id comes last because `wire::decode` ignores bytes that are left over. So nodes that know
//! nothing of cluster ids can share a cluster with nodes that do.

use serde::{Deserialize, Deserializer};

use super::protocol::{ClusterId, Frame};

/// A frame, and the cluster of its sender. A sender that has none may leave it out.
#[derive(Deserialize)]
pub struct Received(
    pub Frame,
    #[serde(deserialize_with = "if_present")] pub Option<ClusterId>,
);

fn if_present<'a, D: Deserializer<'a>>(bytes: D) -> Result<Option<ClusterId>, D::Error> {
    Option::deserialize(bytes).or(Ok(None))
}
