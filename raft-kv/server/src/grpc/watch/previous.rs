//! Revisions whose previous values are too large to be read without a reservation of memory.

use std::collections::HashSet;

use raft_kv_store::api::{Event, Revision};

use super::{Client, End, Options};
use crate::limits::MAX_RANGE;
use crate::member::{Member, blocking};
use crate::watch::WatchId;
use crate::{errors, limit_log};

/// The maximum size of the previous values of one revision, in bytes. Unit tests use less, so that
/// they can exceed it.
const MAX_PREVIOUS: usize = if cfg!(test) { 80 << 20 } else { MAX_RANGE };

impl Options {
    /// The first revision in which the client would miss a previous value that it has asked for, and
    /// that still exists. As in etcd, an event comes without one that has been compacted.
    fn first_incomplete(&self, events: &[Event], member: &Member) -> Option<Revision> {
        if !self.prev_kv || !events.iter().any(Event::lacks_previous) {
            return None;
        }
        let view = member.reader().view().ok();
        let compacted = view.and_then(|view| view.compacted()).unwrap_or(0);
        // A transaction can create a key and change it again. Such a key has no previous value.
        let mut created = HashSet::new();
        events.iter().find_map(|event| {
            let change = (event.kv.mod_revision, &event.kv.key[..]);
            if event.kv.version == 1 {
                created.insert(change);
            }
            let is_missed = self.wants(event) && event.lacks_previous() && change.0 > compacted;
            (is_missed && !created.contains(&change)).then_some(change.0)
        })
    }
}

impl Client {
    /// Sends events, with every previous value that the watch has asked for and that still exists.
    pub(super) async fn send_complete(
        &mut self,
        watch: WatchId,
        mut events: Vec<Event>,
    ) -> Result<(), End> {
        while let Some(options) = self.options.get(&watch)
            && let Some(revision) = options.first_incomplete(&events, &self.member)
        {
            let end = events.partition_point(|event| event.kv.mod_revision <= revision);
            let later = events.split_off(end);
            let start = events.partition_point(|event| event.kv.mod_revision < revision);
            self.send_events(watch, events.drain(..start).collect())
                .await?;
            self.send_large(watch, events).await?;
            events = later;
        }
        self.send_events(watch, events).await
    }

    /// Sends the events of one revision as a large answer.
    async fn send_large(&mut self, watch: WatchId, mut events: Vec<Event>) -> Result<(), End> {
        // A call holds no memory while it waits.
        for event in &mut events {
            event.prev_kv = None;
        }
        let memory = tokio::select! {
            memory = self.account.reserve_on_stream() => memory,
            () = self.answers.closed() => return Err(End::Closed),
        };
        let reader = self.member.reader().clone();
        let read = blocking(move || {
            let view = reader.view()?;
            view.add_previous_within(&mut events, MAX_PREVIOUS)?;
            Ok(events)
        });
        let events = read.await.map_err(End::Failed)?;
        let events = events.map_err(|error| End::Failed(errors::from_io(&error)))?;
        // The wait may have been long.
        self.follow_permissions().await?;
        let Some(options) = self.options.get(&watch) else {
            return Ok(());
        };
        if let Some(revision) = options.first_incomplete(&events, &self.member) {
            drop((events, memory));
            return self.cancel_incomplete(watch, revision).await;
        }
        let wanted = events.iter().filter(|event| options.wants(event));
        let all = wanted.flat_map(|it| it.prev_kv.iter().chain([&it.kv]));
        let bytes = all.map(|kv| kv.key.len() + kv.value.len()).sum();
        memory.send(bytes, self.send_events(watch, events)).await
    }

    /// Ends a watch that cannot get the previous values of `revision`. It ends as compacted,
    /// because that makes clients read the keys again. Go's client hides any other reason, and its
    /// caller would resume at the same revision forever.
    async fn cancel_incomplete(&mut self, watch: WatchId, revision: Revision) -> Result<(), End> {
        self.events.cancel(watch);
        let why = format!(
            "the previous values of revision {revision} are larger than {} MiB. Change fewer keys \
             at a time",
            MAX_PREVIOUS >> 20
        );
        limit_log::reached("answer_bytes", format_args!("cancelled a watch: {why}"));
        self.send_compacted(watch, revision + 1, format!("etcdserver: {why}"))
            .await
    }
}
