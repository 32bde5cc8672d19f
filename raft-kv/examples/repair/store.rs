//! A member that gossips, in this process.

use std::error::Error;

use raft_kv_gossip::{Args, Gossip};
use raft_kv_server::server::{Server, Settings};

/// A running member of the store, and its gossip.
pub(crate) struct Store {
    /// The member.
    pub(crate) server: Server,
    /// Its gossip and repair.
    pub(crate) gossip: Gossip,
}

impl Store {
    /// Starts a member. With `--discover`, `settings` should not list any other members.
    pub(crate) async fn start(args: &Args, settings: Settings) -> Result<Self, Box<dyn Error>> {
        let listeners = settings.listen_for_clients()?;
        let prepared = args.prepare(&settings.directory, &settings.peers).await?;
        let configure = |node| prepared.configure(node);
        let server = Server::start_with(listeners, settings, configure).await?;
        let gossip = prepared.run(server.member().node().clone());
        Ok(Store { server, gossip })
    }

    /// The peer address of this member. Other members connect to it, and you can pass it to
    /// `--discover` or to the command `members`.
    pub(crate) fn peer_address(&self) -> &str {
        self.server.member().node().address()
    }

    /// Stops the gossip and the member.
    pub(crate) async fn stop(self) {
        self.gossip.stop().await;
        self.server.stop().await;
    }
}
