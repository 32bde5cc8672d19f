//! Observes a node from two sides: as the receiver of its messages, and as its state machine. Both
//! inspect the storage when they are called.

use std::cell::RefCell;
use std::rc::Rc;

use ch01_single_node_cluster::{NODE, Result, config};
use ex04_detour_node_refactor::owner::{Machine, Node};
use raft_kernel::{
    AppendOutcome, Change, ConfChange, Entry, Index, MemoryStorage, Message, MessageBody, Payload,
    Role, Storage as _,
};

/// More turns than any test here needs.
const MAX_TURNS: usize = 100;

/// What a state machine sees when it applies a command.
struct Seen {
    command: u8,
    index: Index,
    /// The commit index in the storage.
    stored: Index,
    /// The highest commit index sent to the other node.
    told: Index,
}

#[derive(Default)]
struct Scene {
    storage: MemoryStorage,
    told: Index,
    seen: Vec<Seen>,
    messages: usize,
}

impl Scene {
    /// Simulates the other node, which accepts and acknowledges every entry.
    fn take(&mut self, message: &Message) -> Option<Message> {
        let MessageBody::AppendEntries {
            prev_index,
            commit,
            entries,
            ..
        } = &message.body
        else {
            return None;
        };
        self.messages += 1;
        self.told = self.told.max(*commit);
        let match_index = prev_index + entries.len() as Index;
        Some(Message {
            from: message.to,
            to: message.from,
            term: message.term,
            body: MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index }),
        })
    }
}

/// A state machine that records what it sees, and refuses 13.
#[derive(Default)]
struct Watcher(Rc<RefCell<Scene>>);

impl Machine for Watcher {
    fn apply(&mut self, command: &[u8]) -> Result<()> {
        if command == [13] {
            return Err("13 is refused".into());
        }
        let mut scene = self.0.borrow_mut();
        let last = scene.storage.last_index()?;
        let stored = scene.storage.hard_state().commit;
        let seen = Seen {
            command: command[0],
            // Commands are proposed one at a time, so this one is the last entry.
            index: last,
            stored,
            told: scene.told,
        };
        scene.seen.push(seen);
        Ok(())
    }
}

/// Runs the loop until no work is left, and lets the other node answer.
fn settle<M: Machine>(node: &mut Node<M>, scene: &RefCell<Scene>) -> Result<()> {
    for _ in 0..MAX_TURNS {
        let mut answers = Vec::new();
        let was_busy = node.turn(&mut |message| {
            answers.extend(scene.borrow_mut().take(&message));
        })?;
        if !was_busy {
            return Ok(());
        }
        for answer in answers {
            node.step(answer)?;
        }
    }
    panic!(
        "turn() was called {MAX_TURNS} times, and always reported that there was work. Call \
         has_ready() first. If it returns false, return Ok(false)."
    )
}

/// Starts a leader that replicates its log to one learner.
fn leader<M: Machine>(machine: M, scene: &RefCell<Scene>) -> Node<M> {
    let mut node = Node::start(1, machine).expect("a new node");
    scene.borrow_mut().storage = node.storage().clone();
    for _ in 0..2 * config(1).election_ticks {
        settle(&mut node, scene).expect("a turn of the loop");
        node.tick().expect("a tick");
    }
    assert!(
        node.status().soft_state.role == Role::Leader,
        "The node is not the leader after {} ticks. A turn must store everything in ready.append, \
         and pass every ConfChange to the engine.",
        2 * config(1).election_ticks
    );
    node.propose_conf_change(ConfChange::single(Change::AddLearner(2)))
        .expect("the leader accepts the change");
    settle(&mut node, scene).expect("a turn of the loop");
    node
}

/// What the state machine of a leader sees when it applies 10, 20 and 30.
fn watched() -> Rc<RefCell<Scene>> {
    let watcher = Watcher::default();
    let scene = Rc::clone(&watcher.0);
    let mut node = leader(watcher, &scene);
    for command in [10, 20, 30] {
        node.propose(&[command]).expect("the proposal is accepted");
        settle(&mut node, &scene).expect("a turn of the loop");
    }
    scene
}

#[test]
fn any_state_machine_gets_the_commands() {
    struct Sum(u32);
    impl Machine for Sum {
        fn apply(&mut self, command: &[u8]) -> Result<()> {
            self.0 += command.iter().copied().map(u32::from).sum::<u32>();
            Ok(())
        }
    }
    let scene = RefCell::default();
    let mut node = leader(Sum(1000), &scene);
    for command in [[1, 2], [3, 4]] {
        node.propose(&command).expect("the proposal is accepted");
    }
    settle(&mut node, &scene).expect("a turn of the loop");
    let sum = node.machine().0;
    assert!(
        sum == 1010,
        "This state machine starts at 1000 and adds up the bytes of its commands, which were [1, \
         2] and [3, 4]. The sum should be 1010, but it is {sum}."
    );
}

#[test]
fn a_message_promises_only_what_is_stored() {
    let scene = RefCell::default();
    let mut node = leader(Watcher::default(), &scene);
    let storage = node.storage().clone();
    assert!(
        scene.borrow().messages > 0,
        "There is another node now, but it got no messages. Pass each message from \
         ready.take_messages() to `send`."
    );
    // Another node has become the leader, and sends an entry.
    let (prev_index, term) = (storage.last_index().expect("an index"), 3);
    let entry = Entry {
        term,
        index: prev_index + 1,
        payload: Payload::Empty,
    };
    let body = MessageBody::AppendEntries {
        prev_index,
        prev_term: 2,
        commit: prev_index,
        entries: vec![entry].into(),
    };
    let (from, to) = (2, NODE);
    let message = Message {
        from,
        to,
        term,
        body,
    };
    node.step(message).expect("the node accepts the new leader");
    let mut promised = 0;
    let mut send = |message: Message| {
        let MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index }) =
            message.body
        else {
            return;
        };
        promised = match_index;
        let stored = storage.last_index().expect("an index");
        assert!(
            match_index <= stored,
            "The node told its leader \"I have stored everything up to entry {match_index}\", but \
             its storage ended at entry {stored}. If the machine crashes now, the leader relies on \
             an entry that is lost. A message is a promise: persist first, then send."
        );
    };
    while node.turn(&mut send).expect("a turn of the loop") {}
    assert!(
        promised == prev_index + 1,
        "A leader sent entry {}, but the node did not acknowledge it.",
        prev_index + 1
    );
}

#[test]
fn the_commit_index_is_stored_before_an_entry_is_applied() {
    for seen in &watched().borrow().seen {
        assert!(
            seen.stored >= seen.index,
            "When the state machine got {}, which is entry {}, the stored hard state said \
             \"committed up to {}\". Persist the entries and the hard state before you apply.",
            seen.command,
            seen.index,
            seen.stored
        );
    }
}

#[test]
fn messages_are_sent_before_entries_are_applied() {
    let scene = watched();
    let scene = scene.borrow();
    let commands: Vec<u8> = scene.seen.iter().map(|seen| seen.command).collect();
    assert!(
        commands == [10, 20, 30],
        "10, 20 and 30 were proposed, but the state machine got {commands:?}."
    );
    for seen in &scene.seen {
        assert!(
            seen.told >= seen.index,
            "When the state machine got {}, which is entry {}, the other node only knew that \
             entries up to {} are committed. While your state machine works, the other nodes wait \
             for your messages. So send first, then apply.",
            seen.command,
            seen.index,
            seen.told
        );
    }
}

#[test]
fn a_failed_command_is_not_reported_as_applied() {
    let watcher = Watcher::default();
    let scene = Rc::clone(&watcher.0);
    let mut node = leader(watcher, &scene);
    node.propose(&[13]).expect("the proposal is accepted");
    let outcome = settle(&mut node, &scene);
    assert!(
        outcome.is_err(),
        "The state machine returned an error for command 13, but turn() did not. A node that could \
         not apply a command must not continue as if it had applied it."
    );
    let (applied, last) = (node.status().applied, node.storage().last_index());
    assert!(
        last.is_ok_and(|last| applied < last),
        "The state machine failed at the last entry, but the engine believes that everything up to \
         {applied} has been applied. advance() does not apply anything. It reports that everything \
         is done, so it comes last, and must not be called after an error."
    );
}
