//! The loop of each node: take a `Ready`, write, send, apply, and acknowledge.
//!
//! The checks observe these steps in the order in which a real caller would perform them.

use raft_kernel::{AppendWork, Entry, Error, Message, MessageBody, NodeId, Ready};

use super::inputs::stopped;
use super::network::Arrival;
use super::queue::Happening;
use super::{Verdict, World};
use crate::check::{Property, Violation, place};
use crate::plan::{LATENCY, Moment};

/// After this many consecutive iterations, the loop is considered infinite. No plan creates enough
/// entries to need this many iterations.
const MAX_TURNS: u32 = 10_000;

impl World<'_> {
    /// Processes `Ready`s until there are none left or the node has to wait for its disk.
    pub(super) fn turn(&mut self, id: NodeId) -> Verdict {
        for _ in 0..MAX_TURNS {
            let server = self.server(id);
            let is_busy = server.is_busy();
            let Some(node) = server
                .node
                .as_mut()
                .filter(|node| !is_busy && node.has_ready())
            else {
                let (rests, applied) = (server.rests(), server.machine.applied);
                return if rests {
                    self.checks.rests(id, applied)
                } else {
                    Ok(())
                };
            };
            let ready = node
                .ready()
                .map_err(|error| stopped(id, "continue", &error))?;
            self.checks.ready(id, &ready)?;
            self.answer_reads(id, &ready)?;
            if self.servers[place(id)].settings.asynchronous {
                self.hand_out(id, ready)?;
                continue;
            }
            let takes = self.write_time(id, &ready.append);
            let server = &mut self.servers[place(id)];
            let waits = ready.append.must_sync && server.disk.hangs(self.now);
            if takes == 0 && !waits {
                self.finish(id, ready)?;
                continue;
            }
            let written = Happening::Written(id, server.start);
            self.queue.at(self.now + takes, written);
            server.writing = Some(ready);
        }
        let what = format!("n{id} never runs out of work");
        self.checks
            .judge(Err(Violation::new(Property::Liveness, what)))
    }

    /// Returns the duration of a write. It is 0 if the write does not have to be synced.
    fn write_time(&mut self, id: NodeId, work: &AppendWork) -> Moment {
        /// If the node is due to crash during a write, the write lasts at least this long, so that
        /// the crash happens before the write ends.
        const NOTICEABLE: Moment = 2;
        if !work.must_sync {
            return 0;
        }
        let server = &mut self.servers[place(id)];
        let (usual, start) = (server.settings.write, server.start);
        let Some(event) = server.crashes_in_write.take() else {
            return self.fates.write(self.now, id, usual, 0);
        };
        let takes = self.fates.write(self.now, id, usual, NOTICEABLE);
        let crashes = Happening::CrashesInWrite {
            place: event,
            id,
            start,
        };
        self.queue.at(self.now + takes / 2, crashes);
        takes
    }

    /// Completes a `Ready` of a synchronous node.
    fn finish(&mut self, id: NodeId, mut ready: Ready) -> Verdict {
        self.write(id, &ready.append)?;
        for message in ready.take_messages() {
            self.send(message)?;
        }
        self.apply(id, &ready.apply.entries)?;
        if let Some(node) = &mut self.server(id).node {
            node.advance(ready)
                .map_err(|error| stopped(id, "continue", &error))?;
        }
        self.handle_events(id)
    }

    /// Handles a `Ready` of an asynchronous node: sends the messages that need not wait for the
    /// disk, and schedules the remaining work.
    fn hand_out(&mut self, id: NodeId, mut ready: Ready) -> Verdict {
        for message in std::mem::take(&mut ready.messages) {
            self.send(message)?;
        }
        let (now, server) = (self.now, &mut self.servers[place(id)]);
        if !ready.apply.is_empty() {
            let applied = Happening::Applied(id, server.start);
            self.queue.at(now + server.settings.apply, applied);
            server.applies.push_back(ready.apply);
        }
        if !ready.append.is_empty() {
            server.appends.push_back(ready.append);
            if server.appends.len() == 1 {
                self.begin_write(id);
            }
        }
        Ok(())
    }

    fn begin_write(&mut self, id: NodeId) {
        let Some(work) = self.servers[place(id)].appends.pop_front() else {
            return;
        };
        let takes = self.write_time(id, &work);
        let server = &mut self.servers[place(id)];
        server.appends.push_front(work);
        let written = Happening::Written(id, server.start);
        self.queue.at(self.now + takes, written);
    }

    /// Completes a write.
    pub(super) fn written(&mut self, id: NodeId, start: u32) -> Verdict {
        let (now, server) = (self.now, self.server(id));
        if !server.runs(start) {
            return Ok(());
        }
        if server.under_way().is_some_and(|work| work.must_sync) && server.disk.hangs(now) {
            server.waits_for_disk = true;
            return Ok(());
        }
        if let Some(ready) = server.writing.take() {
            self.finish(id, ready)?;
            while let Some(input) = self.server(id).inbox.pop_front() {
                self.take(id, input)?;
            }
            return self.after_input(id);
        }
        let Some(work) = server.appends.pop_front() else {
            return Ok(());
        };
        self.write(id, &work)?;
        for message in work.messages() {
            self.send(message.clone())?;
        }
        let (now, server) = (self.now, &mut self.servers[place(id)]);
        server.acks.push_back(work.done());
        let acknowledged = Happening::Acknowledged(id, start);
        self.queue.at(now + server.settings.apply, acknowledged);
        self.begin_write(id);
        Ok(())
    }

    /// Acknowledges the oldest write of an asynchronous node.
    pub(super) fn acknowledge_write(&mut self, id: NodeId, start: u32) -> Verdict {
        let server = self.server(id);
        if !server.runs(start) {
            return Ok(());
        }
        if let (Some(node), Some(ack)) = (&mut server.node, server.acks.pop_front()) {
            node.appended(ack)
                .map_err(|error| stopped(id, "continue", &error))?;
        }
        self.handle_events(id)?;
        self.after_input(id)
    }

    /// Applies the oldest batch of pending entries on an asynchronous node, and acknowledges the
    /// batch.
    pub(super) fn applied(&mut self, id: NodeId, start: u32) -> Verdict {
        let server = self.server(id);
        if !server.runs(start) {
            return Ok(());
        }
        let Some(work) = server.applies.pop_front() else {
            return Ok(());
        };
        self.apply(id, &work.entries)?;
        if let Some(node) = &mut self.server(id).node {
            node.applied(work.done())
                .map_err(|error| stopped(id, "continue", &error))?;
        }
        self.handle_events(id)?;
        self.after_input(id)
    }

    fn write(&mut self, id: NodeId, work: &AppendWork) -> Verdict {
        let server = &mut self.servers[place(id)];
        if work.must_sync {
            for entries in server.disk.unsynced_entries() {
                self.checks.stored(id, None, entries);
            }
        }
        server
            .disk
            .write(work)
            .map_err(|what| Violation::new(Property::KeepsRunning, format!("n{id}: {what}")))?;
        if work.must_sync {
            self.checks
                .stored(id, work.snapshot.as_deref(), &work.entries);
        }
        self.tell_write(id, work);
        if let Some(watch) = &mut self.watch {
            watch.has_news |= work.snapshot.is_some() || !work.entries.is_empty();
        }
        let Some(snapshot) = &work.snapshot else {
            return Ok(());
        };
        self.tally.snapshots += 1;
        let server = &mut self.servers[place(id)];
        server.machine = super::Machine::restored(snapshot);
        let (applied, chain) = (server.machine.applied, server.machine.chain);
        self.checks.applied(id, applied, chain)?;
        self.abandon_writes(id, applied);
        self.complete_reads(id);
        Ok(())
    }

    /// Adds a write to the story (the trace of the run), unless the node is synchronous and the
    /// write takes no time. In that case, the write is already evident from the new state of the
    /// node's log.
    fn tell_write(&mut self, id: NodeId, work: &AppendWork) {
        let settings = &self.servers[place(id)].settings;
        if settings.asynchronous || settings.write > 0 {
            self.story.written(self.now, id, work);
        }
    }

    /// Sends a message.
    fn send(&mut self, message: Message) -> Verdict {
        let (from, to) = (message.from, message.to);
        let server = &self.servers[place(from)];
        let (usual, promises) = (server.settings.latency, server.disk.promises());
        self.checks.sent(from, &message, promises)?;
        self.recorder.sends(self.now, &message);
        self.tally.messages += 1;
        let now = self.now;
        let mut later = |message, after: Moment| {
            let sent = now;
            self.on_their_way += 1;
            self.queue
                .at(now + after, Happening::Arrives { message, sent });
        };
        let arrival = self.fates.message(now, &message, usual);
        if let Some(watch) = &mut self.watch {
            let cut = self.fates.is_cut(from, to);
            watch.sends(now, &message, &arrival, (now + LATENCY + usual, cut));
        }
        match arrival {
            Arrival::Once(after) => later(message, after),
            Arrival::Often(after) => {
                for after in after {
                    later(message.clone(), after);
                }
            }
            Arrival::Never => {
                self.tally.lost += 1;
                self.is_beginning = false;
                self.story.lost(now, &message);
                if let MessageBody::InstallSnapshot { .. } = message.body {
                    self.report(from, to, false);
                }
            }
        }
        Ok(())
    }

    fn apply(&mut self, id: NodeId, entries: &[Entry]) -> Verdict {
        for entry in entries {
            // Skip the entry if a snapshot that was written in the meantime already includes it.
            if entry.index > self.servers[place(id)].machine.applied {
                self.apply_one(id, entry)?;
            }
        }
        if !entries.is_empty() {
            self.complete_reads(id);
        }
        Ok(())
    }

    fn apply_one(&mut self, id: NodeId, entry: &Entry) -> Verdict {
        self.checks.applies(id, entry)?;
        let server = &mut self.servers[place(id)];
        let done = server.machine.apply(entry);
        let (chain, start) = (server.machine.chain, server.start);
        self.checks.applied(id, entry.index, chain)?;
        if server.settings.asynchronous {
            // The story shows this step only for an asynchronous node. A synchronous node applies
            // an entry as soon as it is committed, so showing the commit index is enough.
            self.story.applies(self.now, id, entry);
        }
        if let (Some(change), Some(node)) = (entry.conf_change(), &mut server.node) {
            match node.apply_conf_change(change) {
                Ok(state) => server.machine.conf_state = state,
                // All nodes ignore an invalid change.
                Err(Error::ConfChange(_)) => {}
                Err(error) => return Err(stopped(id, "apply a change", &error)),
            }
            self.handle_events(id)?;
            let state = &self.servers[place(id)].machine.conf_state;
            self.checks.configured(id, entry.index, state)?;
        }
        self.complete_writes((id, start), entry, done);
        Ok(())
    }
}
