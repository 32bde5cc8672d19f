//! Starts a node: it bootstraps a cluster, joins one, or resumes.

use std::collections::hash_map::RandomState;
use std::fmt;
use std::hash::{BuildHasher, Hasher};
use std::sync::Arc;

use raft_kernel::Error as EngineError;

use super::Node;
use super::builder::Builder;
use super::join::answer_joining_nodes;
use super::run::Opened;
use super::stores::{OpenStores, Stores};
use crate::core::{Core, Settings};
use crate::disk::{Lock, RealDirectory};
use crate::machine::Machine;
use crate::replica::Member;
use crate::store::{PeerStore, Stable, StableStore};
use crate::transport::{Local, LocalVersions, NO_ADDRESS, Transport};
use crate::work::{Applying, Recovered, recover};

/// Why a node failed to start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartError(pub(super) String);

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for StartError {}

pub(super) fn failed(why: impl fmt::Display) -> StartError {
    StartError(why.to_string())
}

impl<M: Machine, T: Transport, S: Stores> Builder<M, T, S> {
    /// Starts the node. For a new node, this returns once the cluster has accepted it. The node may
    /// still be receiving the log at that point. Commands and linearizable reads wait until the
    /// node has caught up.
    ///
    /// # Errors
    /// Fails if the directory, the address or the stored data cannot be used, or if the cluster
    /// refuses the node.
    pub async fn start(self) -> Result<Node<M>, StartError> {
        // Creates missing parent directories too, and makes them durable.
        RealDirectory::open(&self.directory)
            .map_err(|error| failed(format!("cannot use {}: {error}", self.directory.display())))?;
        let lock = Lock::take(&self.directory).map_err(StartError)?;
        let mut stores = self.stores.open(&self.directory).map_err(failed)?;
        let known = stores.stable.load().map_err(failed)?;

        let mut contacts = stores.peers.load().map_err(failed)?;
        let earlier = known.and_then(|saved| contacts.get(&saved.identity.node));
        let (mut listener, address) = self.listen_again(earlier).await?;
        let listening = Arc::from(address.as_str());
        if !self.member(&address, 0).has_address() {
            let address = self.advertise.as_ref().unwrap_or(&address);
            return Err(StartError(format!(
                "`{}`: {NO_ADDRESS}",
                address.escape_debug()
            )));
        }
        let saved = match known {
            Some(saved) if saved.identity.cluster != 0 => saved,
            // The node was joining a cluster, and must not bootstrap a second one.
            Some(begun) if begun.identity.node == 0 && self.join.is_empty() => {
                return Err(failed(format!(
                    "the node in {} was joining a cluster: name a member to join, or delete the \
                     directory",
                    self.directory.display()
                )));
            }
            begun => {
                let incarnation = begun.map_or_else(random, |begun| begun.identity.incarnation);
                let member = self.member(&address, incarnation);
                tokio::select! {
                    begun = self.begin(&mut stores.stable, &mut contacts, &member) => begun?,
                    never = answer_joining_nodes(&self.transport, &mut listener, &member, self.versions) => {
                        match never {}
                    }
                }
            }
        };
        if let Some(id) = self.id
            && id != saved.identity.node
        {
            return Err(StartError(format!(
                "{} holds node {}, not node {id}; each node needs its own directory",
                self.directory.display(),
                saved.identity.node
            )));
        }
        stores.peers.save(&contacts).map_err(failed)?;
        let member = self.member(&address, saved.identity.incarnation);
        let local = Arc::new(Local {
            cluster: saved.identity.cluster,
            id: saved.identity.node,
            member,
            versions: LocalVersions::new(self.versions),
        });
        let opened = self.open_core(stores, saved, &local)?;
        self.run((opened, lock), (local, listener, listening), contacts)
    }

    /// Starts listening. If the configured port is 0 (any free port), tries the port of the
    /// previous run first, so that the other nodes find this one.
    async fn listen_again(
        &self,
        earlier: Option<&String>,
    ) -> Result<(T::Listener, String), StartError> {
        let host = self.listen.strip_suffix(":0");
        let earlier = earlier.filter(|earlier| {
            let earlier = earlier.rsplit_once(':').map(|(host, _)| host);
            self.advertise.is_none() && host.is_some() && earlier == host
        });
        if let Some(earlier) = earlier
            && let Ok(listening) = self.transport.listen(earlier).await
        {
            return Ok(listening);
        }
        let listening = self.transport.listen(&self.listen).await;
        listening.map_err(|error| failed(format!("cannot listen at {}: {error}", self.listen)))
    }

    fn member(&self, address: &str, incarnation: u64) -> Member {
        Member {
            address: self.advertise.clone().unwrap_or_else(|| address.to_owned()),
            incarnation,
        }
    }

    /// Recovers the state from the stores, and creates the core and the state machine from it.
    fn open_core(
        &self,
        stores: OpenStores<S>,
        saved: Stable,
        local: &Local,
    ) -> Result<Opened<M, S>, StartError> {
        let OpenStores {
            log,
            stable,
            snapshots,
            peers,
        } = stores;
        let recovered = recover(
            (log, stable, snapshots.clone()),
            saved,
            Some(&self.directory),
        );
        let Recovered {
            storing,
            replica,
            start,
        } = recovered.map_err(failed)?;
        local.versions.set_current(replica.version());
        let applying = Applying::new(replica, saved.identity, start.keeps_state, self.saves);
        let settings = Settings {
            seed: random(),
            kept_entries: self.kept_entries,
        };
        let tell = |event| tracing::debug!(target: "raft", "{event}");
        let mut core = Core::new(start, settings, tell).map_err(failed)?;
        if saved.identity.cluster == saved.identity.incarnation {
            match core.bootstrap(local.member.context().into()) {
                // The node that founded the cluster tries to bootstrap at each start, because a
                // crash may have interrupted the write of the first entry.
                Ok(()) | Err(EngineError::AlreadyBootstrapped) => {}
                Err(error) => return Err(failed(error)),
            }
        }
        core.lead_if_alone(&applying.members().conf_state)
            .map_err(failed)?;
        Ok(Opened {
            core,
            storing,
            snapshots,
            peers,
            applying,
        })
    }
}

fn random() -> u64 {
    // Id 0 is reserved to mean "no id".
    RandomState::new().build_hasher().finish().max(1)
}
