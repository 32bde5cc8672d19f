//! A node's request to be removed. Another node must make the change, because a removed node may
//! never learn of its removal.

use raft_kernel::NodeId;

use crate::control::Ask;
use crate::error::{Error, NOT_DONE, Reason};
use crate::transport::{Question, Reply};

/// Asks one of the `others` after another to remove node `id`. If all refuse or cannot be reached,
/// returns a member's reason, which says more than the failure to reach another one.
pub(crate) async fn request_removal(
    ask: &Ask,
    id: NodeId,
    others: Vec<(NodeId, String)>,
) -> Result<(), Error> {
    let (mut refusal, mut is_unknown) = (None, false);
    let mut failure = format!("node {id} has no connection to another member");
    for (other, address) in others {
        match ask(other, address.clone(), Question::Remove(id)).await {
            Ok(Reply::Removed(Ok(()))) => return Ok(()),
            Ok(Reply::Removed(Err(ref why))) if let Some(why) = why.strip_prefix(NOT_DONE) => {
                refusal = Some(why.to_owned());
            }
            Ok(reply) => {
                tracing::info!("node {other} has not confirmed this node's removal: {reply:?}");
                is_unknown = true;
            }
            Err(why) => failure = format!("cannot reach node {other} at {address}: {why}"),
        }
    }
    if is_unknown {
        return Err(Error::Unknown(Reason::TooSlow));
    }
    Err(Error::NotDone(Reason::Impossible(
        refusal.unwrap_or(failure),
    )))
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::sync::Arc;

    use super::*;
    use crate::transport::NoConnection;

    #[tokio::test]
    async fn a_member_that_has_just_died_does_not_hide_the_reason_for_a_refusal() {
        let refusal = || Error::NotDone(Reason::Impossible("no majority".to_owned()));
        for dead in [1, 3] {
            let ask: Ask = Arc::new(move |other, _, _| {
                Box::pin(ready(if other == dead {
                    Err(NoConnection::Later("connection refused".to_owned()))
                } else {
                    Ok(Reply::Removed(Err(refusal().to_string())))
                }))
            });
            let others = vec![(1, String::new()), (3, String::new())];
            let result = request_removal(&ask, 2, others).await;
            assert_eq!(result, Err(refusal()));
        }
    }
}
