//! The three calls that every service needs. Rustdoc lists methods in the order in which their
//! modules are declared, so this one must stay the first.

use super::driver::Request;
use super::reading::Read;
use super::{Builder, Node};
use crate::codec;
use crate::core::Error;
use crate::machine::Machine;

impl<M: Machine> Node<M> {
    /// Configures a node that stores its data in `directory`. Start it with [`Builder::start`].
    ///
    /// # Example
    /// Two nodes of the [front page's](crate) `Sum`. The first founds a cluster, and the second joins.
    /// A directory that already holds a node restarts that node.
    ///
    /// ```
    /// # #[derive(Default, serde::Serialize, serde::Deserialize)] struct Sum { total: i64 }
    /// # impl raft_node::StateMachine for Sum {
    /// #     type Command = i64; type Output = i64; const VERSION: u32 = 2;
    /// #     fn apply(&mut self, add: i64) -> i64 { self.total += add; self.total }
    /// # }
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let temporary = tempfile::tempdir()?; let data = temporary.path();
    /// use raft_node::Node;
    ///
    /// let first = Node::<Sum>::open(data.join("1")).start().await?;
    /// let second = Node::<Sum>::open(data.join("2")).join(first.address());
    /// let second = second.start().await?;
    /// second.joined().await?;
    /// assert_eq!(second.cluster(), first.cluster());
    /// # second.stop().await; first.stop().await; Ok(()) }
    /// ```
    pub fn open(directory: impl Into<std::path::PathBuf>) -> Builder<M> {
        Builder::new(directory.into())
    }

    /// Proposes a command, and returns the output of the state machine. If this succeeds, the
    /// command was applied exactly once, even if leaders have changed or connections have failed.
    ///
    /// # Errors
    /// [`Error::NotDone`] if the command was not applied and never will be; [`Error::Unknown`] if
    /// the outcome is unknown.
    ///
    /// # Example
    /// Any node takes commands. To make every retry safe, use [`Once`](crate::once::Once).
    ///
    /// ```
    /// # #[derive(Default, serde::Serialize, serde::Deserialize)] struct Sum { total: i64 }
    /// # impl raft_node::StateMachine for Sum {
    /// #     type Command = i64; type Output = i64; const VERSION: u32 = 2;
    /// #     fn apply(&mut self, add: i64) -> i64 { self.total += add; self.total }
    /// # }
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let temporary = tempfile::tempdir()?; let data = temporary.path();
    /// # let node = raft_node::Node::<Sum>::open(data).start().await?;
    /// use raft_node::Error;
    ///
    /// assert_eq!(node.propose(5).await?, 5);
    /// match node.propose(2).await {
    ///     Ok(total) => assert_eq!(total, 7),
    ///     Err(Error::NotDone(why)) => eprintln!("safe to retry: {why}"),
    ///     Err(Error::Unknown(why)) => eprintln!("a retry may add twice: {why}"),
    /// }
    /// # node.stop().await; Ok(()) }
    /// ```
    pub async fn propose(&self, command: M::Command) -> Result<M::Output, Error> {
        self.propose_within::<{ codec::MAX_VALUE }>(&[], command)
            .await
    }

    /// Reads the state. The read is linearizable: it sees every command that any node acknowledged
    /// before the read began. The closure should be quick, because no commands are applied
    /// meanwhile.
    ///
    /// # Errors
    /// [`Error::NotDone`] if, for example, no majority confirms the read in time, or if this node's
    /// state is [outvoted](crate::divergence). It is safe to retry.
    ///
    /// # Panics
    /// If the closure panics, the panic continues in the caller, and the node keeps running. This
    /// also holds for the closures of the other methods that read the state.
    ///
    /// # Example
    /// A read on one node sees what another has acknowledged.
    ///
    /// ```
    /// # #[derive(Default, serde::Serialize, serde::Deserialize)] struct Sum { total: i64 }
    /// # impl raft_node::StateMachine for Sum {
    /// #     type Command = i64; type Output = i64; const VERSION: u32 = 2;
    /// #     fn apply(&mut self, add: i64) -> i64 { self.total += add; self.total }
    /// # }
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let temporary = tempfile::tempdir()?; let data = temporary.path();
    /// # let first = raft_node::Node::<Sum>::open(data.join("1")).start().await?;
    /// # let second = raft_node::Node::<Sum>::open(data.join("2")).join(first.address());
    /// # let second = second.start().await?; second.joined().await?;
    /// first.propose(5).await?;
    /// assert_eq!(second.read(|sum| sum.total).await?, 5);
    /// # second.stop().await; first.stop().await; Ok(()) }
    /// ```
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&M) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let reading = self.ask_machine(read, |read| Request::Read(Read::Machine(read)));
        self.confirmed(reading).await
    }
}
