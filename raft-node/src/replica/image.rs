//! Writes the replicated state for a snapshot or a backup, and restores it.

use std::any::type_name;
use std::collections::BTreeMap;
use std::io::{self, Read};

use raft_kernel::{ConfState, EntryId, NodeId};

use super::{ClusterState, Member, Replica, sessions};
use crate::codec;
use crate::machine::encoding::{Readers, incompatible};
use crate::machine::{Image, Machine};

impl<M: Machine> Replica<M> {
    /// Returns an image of the current state.
    pub(crate) fn image(&self) -> io::Result<Image> {
        self.image_with(&self.cluster)
    }

    /// Returns an [`image`](Replica::image) in two parts: the length of what precedes the state
    /// machine, and the image of the machine.
    pub(crate) fn image_to_measure(&self) -> io::Result<(u64, Image)> {
        let mut head = Vec::new();
        self.cluster.write(&mut head)?;
        let machine = self.machine_image()?;
        Ok((head.len() as u64, machine))
    }

    /// Returns the last entry, and an image for a new cluster with these members.
    pub(crate) fn export(&self, members: BTreeMap<NodeId, Member>) -> io::Result<(EntryId, Image)> {
        let image = self.image_with(&self.cluster.with_members(members))?;
        Ok((self.applied, image))
    }

    /// Reads the part of an image that precedes the state machine, and returns it with other members.
    pub(crate) fn with_members(
        image: &mut dyn Read,
        members: BTreeMap<NodeId, Member>,
    ) -> io::Result<Vec<u8>> {
        let cluster = ClusterState::<M::Output>::read(image, &M::CLUSTER_VERSIONS)?;
        let mut bytes = Vec::new();
        cluster.with_members(members).write(&mut bytes)?;
        Ok(bytes)
    }

    fn machine_image(&self) -> io::Result<Image> {
        let mut programs = self.cluster.programs.distinct();
        programs.retain(|it| self.label.is_none() || it.label() != self.label);
        self.machine.image_for(&Readers {
            is_named: self.cluster.is_named,
            programs,
            defaults: self.cluster.programs.defaults(),
        })
    }

    fn image_with(&self, cluster: &ClusterState<M::Output>) -> io::Result<Image> {
        let (mut head, mut outputs) = (Vec::new(), Vec::new());
        let has_names =
            cluster.is_named || M::state_type().is_some() && cluster.outputs_need_names();
        if has_names {
            cluster.write_with_names(&mut head)?;
        } else {
            cluster.write(&mut head)?;
            codec::write(&cluster.sessions, &mut outputs)?;
        }
        let machine = self.machine_image()?;
        Ok(Box::new(move |to| {
            if !has_names {
                codec::verify::<sessions::Sessions<M::Output>>(&outputs)?;
            }
            to.write_all(&head)?;
            machine(to)
        }))
    }

    /// Restores the state as of `applied` from the output of an [`image`](Replica::image).
    pub(crate) fn restore(
        applied: EntryId,
        conf_state: ConfState,
        from: &mut dyn Read,
    ) -> io::Result<Self> {
        let cluster = ClusterState::read(from, &M::CLUSTER_VERSIONS)?;
        let machine = M::restore(from)?;
        Self::check_end(from)?;
        Ok(Replica::with(machine, cluster, conf_state, applied))
    }

    /// Fails if the state has not used up its image, because it has fewer fields than the image.
    fn check_end(from: &mut dyn Read) -> io::Result<()> {
        if M::state_type().is_some() && from.read(&mut [0])? > 0 {
            let name = type_name::<M>();
            return Err(incompatible(format!(
                "the stored data has more fields than the type `{name}`. Cluster version 1 stores \
                 fields by position, so start this node with the program that wrote the data"
            )));
        }
        Ok(())
    }

    /// Replaces the current state with the state as of `applied`, from the output of an
    /// [`image`](Replica::image).
    pub(crate) fn restore_over(
        mut self,
        applied: EntryId,
        conf_state: ConfState,
        from: &mut dyn Read,
    ) -> io::Result<Self> {
        let cluster = ClusterState::read(from, &M::CLUSTER_VERSIONS)?;
        if let Some(why) = self.misreads.as_ref().filter(|_| !cluster.is_named) {
            return Err(incompatible(why));
        }
        self.machine.set_cluster_version(cluster.version);
        let machine = self.machine.restore_over(from)?;
        Self::check_end(from)?;
        let mut replica = Replica::with(machine, cluster, conf_state, applied);
        (replica.misreads, replica.observer) = (self.misreads, self.observer);
        replica.label = self.label;
        Ok(replica)
    }
}
