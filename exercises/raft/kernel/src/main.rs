//! Runs `raft-kernel` as an engine for the course's grader, with pre-vote, check-quorum, forwarded
//! proposals and reads that bypass the log. All its messages travel as custom messages.

mod storage;

use std::process::ExitCode;

use course_api::host::Write;
use course_api::{
    Answer, Command, CustomMessage, Disk, Index, Io, Message, Node, NodeId, Operation, SenderRole,
    Sessions, Snapshot,
};
use raft_kernel::{Config, Error, MessageBody, RawNode, ReadState, Role, SnapshotOutcome};

use storage::{Storage, decode, encode};

fn main() -> ExitCode {
    course_host::program::serve::<Adapter>()
}

struct Adapter {
    node: RawNode<Storage>,
    applied: Index,
    sessions: Sessions,
    /// Confirmed reads whose index is not applied yet.
    reads: Vec<ReadState>,
}

impl Node for Adapter {
    fn start(io: &mut Io, id: NodeId, peers: Vec<NodeId>, disk: Disk) -> Self {
        io.restore(&disk.snapshot);
        let config = Config {
            seed: io.random(0..u64::MAX),
            election_ticks: 15,
            heartbeat_ticks: 5,
            pre_vote: true,
            // Sessions skip a command that the network has repeated.
            forward_proposals: true,
            // Small enough that a repair takes several messages.
            max_message_bytes: 2048,
            ..Config::new(id)
        };
        let (applied, sessions) = (disk.snapshot.last_index, disk.snapshot.sessions.clone());
        let storage = Storage::new(disk, peers.into_iter().chain([id]));
        Adapter {
            node: RawNode::new(&config, storage).expect("the node starts"),
            applied,
            sessions,
            reads: Vec::new(),
        }
    }

    fn tick(&mut self, io: &mut Io) {
        let result = self.node.tick();
        self.finish(io, result);
    }

    fn receive(&mut self, _: &mut Io, _: NodeId, _: Message) {}

    fn receive_custom(&mut self, io: &mut Io, _: NodeId, message: CustomMessage) {
        let result = self.node.step(decode(message.body.as_bytes()));
        self.finish(io, result);
    }

    fn request(&mut self, io: &mut Io, command: Command) {
        let result = match command.operation {
            Operation::Get { .. } => self.node.read_index(encode(&command)),
            _ => self.node.propose(encode(&command)).map(drop),
        };
        if result.is_err() {
            io.reply(&command, Answer::NotLeader(self.node.leader()));
        }
        self.finish(io, result);
    }

    fn compact(&mut self, io: &mut Io) {
        let (last_term, log) = self.node.storage().split_after(self.applied);
        let snapshot = Snapshot {
            last_index: self.applied,
            last_term,
            values: io.values().clone(),
            sessions: self.sessions.clone(),
        };
        self.node
            .storage()
            .save(io, Write::Snapshot { snapshot, log });
    }
}

impl Adapter {
    /// Runs the Ready loop after an input that had this result.
    fn finish(&mut self, io: &mut Io, result: Result<(), Error>) {
        if let Err(error) = result {
            assert!(!error.is_fatal(), "{error}");
        }
        while self.node.has_ready() {
            let mut ready = self.node.ready().expect("the node runs");
            self.node.storage().append(io, &ready.append);
            if let Some(snapshot) = &ready.append.snapshot {
                let snapshot: Snapshot = decode(&snapshot.data);
                io.restore(&snapshot);
                (self.applied, self.sessions) = (snapshot.last_index, snapshot.sessions);
            }
            let messages: Vec<_> = ready.take_messages().collect();
            for entry in &ready.apply.entries {
                self.apply(io, entry);
            }
            self.reads.append(&mut ready.read_states);
            self.node.advance(ready).expect("the node runs");
            for message in &messages {
                self.send(io, message);
            }
        }
        for read in self.reads.extract_if(.., |read| read.index <= self.applied) {
            let command: Command = decode(&read.context);
            io.reply(&command, Answer::Value(io.get(command.operation.key())));
        }
    }

    fn send(&mut self, io: &mut Io, message: &raft_kernel::Message) {
        // ANCHOR: send
        let role = match self.node.role() {
            Role::Follower => SenderRole::Follower,
            Role::PreCandidate => SenderRole::PreCandidate,
            Role::Candidate => SenderRole::Candidate,
            Role::Leader => SenderRole::Leader,
        };
        let (kind, term) = (message.body.name(), self.node.term());
        io.send_custom(
            message.to,
            CustomMessage::new(kind, term, role, encode(message)),
        );
        // ANCHOR_END: send
        // Nothing tells whether it arrives, and without a report the leader would wait for ever.
        if matches!(message.body, MessageBody::InstallSnapshot { .. }) {
            self.node
                .report_snapshot(message.to, SnapshotOutcome::Failed);
        }
    }

    fn apply(&mut self, io: &mut Io, entry: &raft_kernel::Entry) {
        self.applied = entry.index;
        let entry = storage::course_entry(entry);
        let Some(command) = &entry.command else {
            return;
        };
        let session = self.sessions.entry(command.client).or_default();
        if command.sequence > session.sequence {
            session.sequence = command.sequence;
            session.result = io.apply(self.applied, &entry);
        }
        if command.sequence == session.sequence {
            io.reply(command, Answer::Value(session.result.clone()));
        }
    }
}
