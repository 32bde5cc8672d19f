//! Runs the shell only on request, so that a script or a service manager can start the server.

use raft_node::Node;

use super::shell;
use super::store::Store;

#[derive(clap::Args)]
pub(crate) struct Keyboard {
    /// Also read the commands below from standard input, and stop at its end
    #[arg(long)]
    shell: bool,
}

impl Keyboard {
    /// Runs until the shell's input ends, if there is a shell. Fails as soon as the node stops.
    pub(crate) async fn serve(&self, node: &Node<Store>) -> shell::Result<()> {
        tokio::select! {
            result = shell::serve(node), if self.shell => result,
            reason = node.stopped() => Err(reason.into()),
        }
    }
}
