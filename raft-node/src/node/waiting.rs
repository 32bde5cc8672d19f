//! Waiting for the state, for commands and for leadership, without polling.

use std::sync::{Arc, Mutex};

use raft_kernel::Term;
use tokio::sync::watch;

use super::Node;
use crate::context::Context;
use crate::core::{Error, Leadership, Reason};
use crate::machine::{Machine, encoding};
use crate::stop::StopReason;
use crate::work::{Gap, Queue, lock};

/// Yields the state, and then the commands that a node applies. See [`Node::follow`].
pub struct Subscription<M: Machine, T> {
    node: Node<M>,
    view: Arc<dyn Fn(&M) -> T + Send + Sync>,
    changes: watch::Receiver<()>,
    queue: Option<Arc<Mutex<Queue<M::Output>>>>,
}

/// An item of a [`Subscription`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Update<T, C, O> {
    /// The state. It replaces everything that the subscription has yielded before.
    State(T),
    /// The next command after the last `State` or `Command`, and its output.
    Command(Context, C, O),
}

impl<M: Machine, T: Send + 'static> Subscription<M, T> {
    /// Waits for the next update. Nothing is lost if the future is dropped.
    ///
    /// # Errors
    /// Fails only if the node stops.
    pub async fn next(&mut self) -> Result<Update<T, M::Command, M::Output>, Error> {
        while let Some(queue) = &self.queue {
            self.changes.mark_unchanged();
            let next = lock(queue).take();
            match next {
                Ok(Some((context, output))) => {
                    // The node has applied these bytes, so they can be decoded.
                    let command = encoding::decode_command::<M>(&context.command, context.is_named);
                    let command = command.map_err(|_| Error::NotDone(Reason::Unreadable))?;
                    return Ok(Update::Command(context, command, output));
                }
                Ok(None) => self.node.changed(&mut self.changes).await?,
                Err(Gap) => self.queue = None,
            }
        }
        loop {
            let (view, feed) = (Arc::clone(&self.view), Arc::clone(&self.node.feed));
            let read = self.node.read(move |state| (view(state), feed.subscribe()));
            match read.await {
                Ok((state, queue)) => {
                    self.queue = Some(queue);
                    return Ok(Update::State(state));
                }
                Err(error) => self.node.pause_after(error).await?,
            }
        }
    }
}

impl<M: Machine> Node<M> {
    /// Waits until `check` returns a value for the state. It is called now, with every command that
    /// was acknowledged before this call, and again whenever the state may have changed. A state
    /// that lasts only briefly may be missed; [`follow`](Node::follow) sees every command.
    ///
    /// The closure should be quick, because no commands are applied meanwhile. There is no timeout:
    /// without a leader, the call keeps waiting.
    ///
    /// # Errors
    /// Fails only if the node stops.
    pub async fn wait_for<T: Send + 'static>(
        &self,
        check: impl FnMut(&M) -> Option<T> + Send + 'static,
    ) -> Result<T, Error> {
        self.caught_up().await?;
        let (check, mut changes) = (Arc::new(Mutex::new(check)), self.feed.changes());
        loop {
            let check = Arc::clone(&check);
            match self.read_stale(move |state| lock(&check)(state)).await {
                Ok(Some(value)) => return Ok(value),
                Ok(None) => self.changed(&mut changes).await?,
                Err(error) => self.pause_after(error).await?,
            }
        }
    }

    /// Follows the commands that this node applies. The subscription first yields what `view` takes
    /// from the state, and then each later command. To mirror the state, call `before_apply` and
    /// `apply` on your copy for each command. A command that [`Once`](crate::once::Once) does not
    /// apply, because it knows the key, is not yielded.
    ///
    /// Whenever commands cannot describe a change, the subscription skips to the current state, and
    /// yields that again:
    ///
    /// - after the cluster's version has risen, which calls [`migrate`](Machine::migrate)
    /// - after the node has received a snapshot
    /// - after a retry whose [`before_apply`](Machine::before_apply) may have changed the state. The
    ///   node can rule that out only for a [`StateMachine`](crate::StateMachine) of up to 10 000 values
    /// - if more than 16 MiB were waiting, so that a slow subscriber never holds up the node
    pub fn follow<T>(&self, view: impl Fn(&M) -> T + Send + Sync + 'static) -> Subscription<M, T> {
        Subscription {
            node: self.clone(),
            view: Arc::new(view),
            changes: self.feed.changes(),
            queue: None,
        }
    }

    /// Runs a task whenever this node is the leader, and returns once the node has stopped. `task`
    /// gets the term, and is called at most once per term, after the node has applied the commands
    /// of earlier terms. Its future is dropped when the leadership ends.
    ///
    /// The tasks of two nodes can overlap. A leader that is cut off takes up to two election
    /// timeouts to notice, and a paused process can resume its task at any later time. Commands
    /// from such a task still reach the new leader. So act through commands that `apply` ignores if
    /// they are out of date, or pass the term as a fencing token to a system that refuses any term
    /// below the highest that it has seen.
    pub async fn while_leader<F: Future>(&self, mut task: impl FnMut(Term) -> F) -> StopReason {
        let mut leadership = self.leadership();
        let leads = |now: &Leadership| now.leader == Some(self.id());
        while let Ok(current) = leadership.wait_for(leads).await.map(|now| *now) {
            let leading = async {
                if self.caught_up().await.is_ok() {
                    task(current.term).await;
                }
                std::future::pending::<()>().await;
            };
            tokio::select! {
                biased;
                () = async { drop(leadership.wait_for(|now| *now != current).await) } => {}
                () = leading => {}
            }
        }
        self.stopped().await
    }

    async fn caught_up(&self) -> Result<(), Error> {
        while let Err(error) = self.catch_up().await {
            self.pause_after(error).await?;
        }
        Ok(())
    }

    /// Returns when a read that has failed with `error` may be tried again.
    async fn pause_after(&self, error: Error) -> Result<(), Error> {
        match error {
            Error::NotDone(Reason::Stopped(_)) => return Err(error),
            Error::NotDone(Reason::NoLeader | Reason::TooSlow) => {}
            // A refusal for too many pending reads is immediate, so retrying at once would spin.
            _ => tokio::time::sleep(self.patience / 100).await,
        }
        Ok(())
    }

    async fn changed(&self, changes: &mut watch::Receiver<()>) -> Result<(), Error> {
        tokio::select! {
            biased;
            _ = changes.changed() => Ok(()),
            why = self.stopped_because() => Err(Error::NotDone(Reason::Stopped(why))),
        }
    }
}
