//! The traits for replicated state machines.

pub(crate) mod encoding;

use std::io::{self, Read, Write};
use std::ops::RangeInclusive;
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::context::Context;
use crate::digest::{Digest, DigestRules};
use crate::named::Schema;
use encoding::{Readers, StateType};

/// A state machine whose state fits in memory.
///
/// Every node applies the same commands in the same order and must reach the same state. So
/// [`apply`](StateMachine::apply) must be deterministic: it may depend only on the state and the
/// command, not on the time, random numbers, files, or the iteration order of a `HashMap`. The
/// members compare their states, and report a [divergence](crate::divergence).
///
/// The state, the commands and the outputs are stored through `serde`. Set
/// [`VERSION`](StateMachine::VERSION) to 2, so that you can
/// [change these types](crate::upgrades) later.
///
/// The node decodes each snapshot before it stores it, which briefly takes the memory of another
/// copy of the state, and of up to two encodings. If that fails, it
/// [keeps its log instead](crate::upgrades#types). To find out in a test, call
/// [`SteppedCluster::snapshot`](crate::testing::SteppedCluster::snapshot).
///
/// ```
/// use serde::{Deserialize, Serialize};
///
/// #[derive(Default, Serialize, Deserialize)]
/// struct Counter { total: i64 }
///
/// impl raft_node::StateMachine for Counter {
///     type Command = i64;
///     type Output = i64;
///     const VERSION: u32 = 2;
///
///     fn apply(&mut self, add: i64) -> i64 {
///         self.total = self.total.saturating_add(add);
///         self.total
///     }
/// }
/// ```
///
/// # If `apply` panics
///
/// The node stops, and [the reason](crate::Node::stopped) names the entry. Since the command is in
/// the log, every node stops there, and does so again after a restart. Nothing is lost: keep the
/// directories, and start a repaired program on all of them. It applies the log again, so it must
/// give the earlier commands the same effect as before.
///
/// # If `apply` hangs
///
/// A node does not notice that `apply`, or a closure that reads the state, never returns. Its own
/// commands and reads time out, but it keeps voting and storing entries. That can stall the whole
/// cluster in two ways:
///
/// - **A leader does not step down.** The other nodes' commands succeed until 64 MiB of them wait
///   to be applied on the leader. From then on, it accepts no more.
/// - **A follower does not campaign** while a change of the members waits to be applied. If the
///   leader is then lost, that follower still refuses its vote to any node with fewer entries. If
///   the others need that vote, the cluster has no leader until the follower recovers.
///
/// So watch each node's [`Status`](crate::Status), and restart the process if `applied` stands
/// still below `commit` for longer than your slowest command or restore takes. Do not wait for
/// [`stop`](crate::Node::stop), which itself waits for `apply`. A [quick](Machine::is_quick)
/// command that hangs can block `status` too, so give that call a timeout.
pub trait StateMachine: Default + Serialize + DeserializeOwned + Send + 'static {
    /// A command that clients propose.
    type Command: Serialize + DeserializeOwned + Send + 'static;
    /// The result of a command, which the client receives.
    type Output: Serialize + DeserializeOwned + Clone + Send + 'static;

    /// Whether every command takes only a few microseconds, and never blocks. The node can then
    /// answer sooner: see [`Machine::is_quick`].
    const IS_QUICK: bool = false;

    /// Whether members also [compare](crate::divergence) the order of the elements in each list. Set
    /// this only if the state has no `HashSet`, no `BinaryHeap` and no list that is written from a
    /// `HashMap`, because serde shows them all as lists. It catches the classic mistake of an
    /// `apply` that runs `queue = map.keys().collect()` on a `HashMap`.
    const IS_ORDERED: bool = false;

    /// Whether to read stored data even if these types drop, round or misread some of it. See
    /// [Opening refused data](crate::upgrades#opening-refused-data) before you set this.
    const IS_LENIENT: bool = false;

    /// The newest cluster version that this program understands. A cluster rises to a version once
    /// all members are connected and understand it, and it never falls.
    ///
    /// New programs should start at 2. From that version on, fields and variants are stored by
    /// name, so you can add them without changing the version, and commands have a
    /// [time](Context::time). Version 1 stores them by position.
    ///
    /// Raise the version when a command gets another effect, or when data has to
    /// [move](StateMachine::migrate).
    const VERSION: u32 = 1;

    /// The oldest cluster version that this program understands. Raise it when you delete the rules
    /// or the fields of old versions.
    const OLDEST_VERSION: u32 = 1;

    /// Applies the next committed command.
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Called before each [`apply`](StateMachine::apply), with the command's index and time and the
    /// cluster's version. It may change the state: for example, it can keep the time for `apply`,
    /// and remove what has expired.
    fn before_apply(&mut self, context: &Context) {
        let _ = context;
    }

    /// Converts the state when the cluster rises to `version`. Every node gets the call at the same
    /// place in the log, once for each version, also in a new cluster.
    fn migrate(&mut self, version: u32) {
        let _ = version;
    }
}

/// A closure that writes the state as it was when the image was created.
pub type Image = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// A state machine that serializes its own state, for states that are too large to copy in memory.
/// Every [`StateMachine`] is also a `Machine`.
///
/// # Large states
///
/// A `StateMachine` is copied in memory for each snapshot. For a larger state, implement `Machine`
/// instead, in one of two ways:
///
/// - **The state is in memory.** `image` and `restore` write and read it as a stream. The node
///   writes a snapshot periodically, and restores it after a restart.
/// - **The state is in its own files**, such as an embedded database, and may not fit in memory.
///   Implement `open` and `save` too. The node calls `save` periodically, and passes a *note* that
///   records how far the log has been applied. The state machine must store the note and its state
///   in one transaction. After a restart, the node continues from the last save, and replays the
///   later commands from the log. So a restart must discard whatever the state machine has written
///   since that save. The node takes a snapshot only when another node needs one. It writes the snapshot to
///   a file and removes it afterwards or, if disk space is short, streams it without a file.
///   `raft-kv-store` is such a state machine.
///
/// In both cases, a node that is too far behind receives a snapshot from the leader. `restore_over`
/// replaces the old state with it.
///
/// | method | when it is called |
/// |---|---|
/// | `open(directory)` | on every startup; returns the state and the note of the last `save`. To pass settings, replace it with `Builder::open_machine` |
/// | `apply(command)` | for each committed command |
/// | `is_quick(command)` | before `apply`; if it returns `true`, the node may apply the command in an async task. `apply` and `end_batch` must then not call Tokio's blocking functions, such as `block_on` |
/// | `end_batch()` | after each batch of commands, before clients get their outputs and before the next read |
/// | `save(note)` | after 20 000 entries or 16 MiB of entries (`Builder::saves`), after `restore_over`, and on a clean shutdown |
/// | `wants_save()` | after each batch of commands; if it returns `true`, the node calls `save` now |
/// | `image()` | when a snapshot is needed; another thread writes the snapshot while further commands are applied |
/// | `restore_over(snapshot)` | when a snapshot replaces the state |
///
/// If one of these methods fails, the node stops and reports the error, except on [a full
/// disk](crate::store#a-full-disk). To test a state machine that has its own files, use
/// `SteppedCluster::with_files`.
///
/// A `Machine` declares its versions in `CLUSTER_VERSIONS`, and learns the current one through
/// `set_cluster_version`. With `NAMED_SINCE`, its commands and outputs are stored by name and have
/// a time. The format of its state is up to you, and the node does not call `restore` to check a
/// snapshot. `SteppedCluster::snapshot` does that in a test.
///
/// Without `NAMED_SINCE`, a command can have a header, such as its sender: see
/// `Machine::header_length`. For state that only the leader keeps in memory, `Node::call` sends a
/// request to another member's program, and `Node::confirm_leader` asks a majority. Neither waits
/// for a disk.
pub trait Machine: Send + 'static {
    /// A command that clients propose.
    type Command: Serialize + DeserializeOwned + Send + 'static;
    /// The result of a command, which the client receives.
    type Output: Serialize + DeserializeOwned + Clone + Send + 'static;

    /// The *cluster versions* that this program understands. A cluster starts at version 1, and
    /// rises to the newest version that all members support as soon as all are connected. It never
    /// falls. A node whose program does not support the cluster's version is refused.
    ///
    /// Add a version whenever commands, outputs or snapshots change in a way that the previous
    /// program cannot follow, and make the change depend on
    /// [`set_cluster_version`](Machine::set_cluster_version).
    const CLUSTER_VERSIONS: RangeInclusive<u32> = 1..=1;

    /// The cluster version, 2 or later, from which commands and outputs are stored by name, and
    /// commands have a [time](Context::time). See [`StateMachine::VERSION`]. The format of the state
    /// remains up to the machine.
    const NAMED_SINCE: Option<u32> = None;

    /// Applies [`StateMachine::IS_LENIENT`] to the commands that are stored by name.
    const IS_LENIENT: bool = false;

    /// Whether the machine implements `state_digest`.
    #[doc(hidden)]
    const HAS_DIGEST: bool = false;

    /// Summarizes the state, if this crate serializes it.
    #[doc(hidden)]
    fn state_digest(&self, _: DigestRules) -> Option<Digest> {
        None
    }

    /// Whether `apply` would only answer this command from memory, because its key is known.
    #[doc(hidden)]
    fn is_known_retry(&self, _: &Self::Command) -> bool {
        false
    }

    /// The state before the first command.
    fn new() -> Self;

    /// Applies the next committed command.
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Called before each [`apply`](Machine::apply). See [`StateMachine::before_apply`].
    fn before_apply(&mut self, context: &Context) {
        let _ = context;
    }

    /// The length of the header at the start of `entry`, or 0 if the command comes first. A header
    /// says something about a command, such as who sent it, without changing the command's type.
    /// It comes from [`Node::propose_with_header`](crate::Node::propose_with_header), and arrives
    /// as [`Context::header`]. A machine with [`NAMED_SINCE`](Machine::NAMED_SINCE) has no headers.
    #[doc(hidden)]
    fn header_length(entry: &[u8]) -> usize {
        let _ = entry;
        0
    }

    /// Converts the state when the cluster rises to `version`. See [`StateMachine::migrate`].
    fn migrate(&mut self, version: u32) {
        let _ = version;
    }

    /// Whether applying this command takes only a few microseconds. The node may apply such a
    /// command in an async task if the batch is small and the state machine thread is idle. This
    /// saves two thread switches. In an async task, [`apply`](Machine::apply) and
    /// [`end_batch`](Machine::end_batch) must not call Tokio's blocking functions, such as
    /// `block_on`, because those functions panic in a task.
    ///
    /// Return `false` for a command that takes longer: while an async task applies it, the node is
    /// unresponsive and may lose its leadership.
    fn is_quick(&self, command: &Self::Command) -> bool {
        let _ = command;
        false
    }

    /// Returns an image of the current state, which another thread then writes. Later commands must
    /// not affect the image. This method should be quick, because no commands are applied
    /// meanwhile.
    ///
    /// If this method or the image fails, the node discards the snapshot and tries again later. For
    /// a machine that [keeps its own state](Machine::save), the node takes two images of the same
    /// state, and uses one to measure it. They must have the same length.
    fn image(&self) -> io::Result<Image>;

    /// Restores a state from the output of an [`image`](Machine::image).
    fn restore(from: &mut dyn Read) -> io::Result<Self>
    where
        Self: Sized;

    /// Opens the state that this machine keeps in its own files in `directory`. Returns the machine
    /// and the `note`: the metadata that the node passed to the last [`save`](Machine::save). The
    /// state must not contain the effect of any command after that save, because the node applies
    /// those later commands again. If there is no note, the state must be that of
    /// [`new`](Machine::new).
    ///
    /// What this returns must be durable, because the node may delete the entries that it covers.
    /// If the last run ended during a `save`, that save may exist only in the page cache. Write it
    /// again and sync it, unless your database does that when it recovers.
    ///
    /// By default, a machine keeps no files. The node then writes snapshots, and restores the
    /// newest one.
    fn open(directory: &Path) -> io::Result<(Self, Option<Vec<u8>>)>
    where
        Self: Sized,
    {
        let _ = directory;
        Ok((Self::new(), None))
    }

    /// Called with the cluster's version before the first command, before and after a restore, and
    /// whenever the version rises. Every node gets the call at the same place in the log, so the
    /// machine may apply later commands by the rules of that version.
    fn set_cluster_version(&mut self, version: u32) {
        let _ = version;
    }

    /// Called after each batch of commands, before clients get their outputs and before the next
    /// read.
    fn end_batch(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Atomically makes the state durable together with `note`, the metadata that the node needs to
    /// resume. Returns whether this machine keeps its state in files of its own; the result must be
    /// the same on every call. No commands are applied during a save.
    ///
    /// An error stops the node, unless its kind is [`StorageFull`](io::ErrorKind::StorageFull) or
    /// [`QuotaExceeded`](io::ErrorKind::QuotaExceeded). The machine must then still work: the node
    /// applies up to 256 MiB of commands since the last save, and keeps trying to save.
    fn save(&mut self, note: &[u8]) -> io::Result<bool> {
        let _ = note;
        Ok(false)
    }

    /// Whether to [`save`](Machine::save) the state now, even if only a few commands have been
    /// applied since the last save. Called after each batch, if this machine keeps its own state.
    fn wants_save(&self) -> bool {
        false
    }

    /// Replaces the state with that of a snapshot. Existing handles for reading the old state may
    /// stop working. Any handle that still works must see the new state.
    ///
    /// After this call, the node saves the new state. If the node crashes before that save,
    /// [`open`](Machine::open) must still return the old state with its note, or the initial state
    /// without a note.
    fn restore_over(self, from: &mut dyn Read) -> io::Result<Self>
    where
        Self: Sized,
    {
        // There may not be enough memory for both states at once.
        drop(self);
        Self::restore(from)
    }

    /// For a machine that [keeps its own state](Machine::save): returns the most disk space that
    /// restoring `image` takes, in bytes. The leader calls it on a background thread, and a follower
    /// refuses the snapshot until it has that space. `None` stands for twice the image's length.
    ///
    /// This function must run `image` to its end, because the node measures its length meanwhile.
    fn space_to_restore(image: Image) -> io::Result<Option<u64>>
    where
        Self: Sized,
    {
        image(&mut io::sink()).map(|()| None)
    }

    /// The type of the state, if this crate serializes it.
    #[doc(hidden)]
    fn state_type() -> Option<StateType> {
        None
    }

    /// Returns an image that the other members' programs can read.
    #[doc(hidden)]
    fn image_for(&self, readers: &Readers) -> io::Result<Image> {
        let _ = readers;
        self.image()
    }
}

impl<S: StateMachine> Machine for S {
    type Command = S::Command;
    type Output = S::Output;

    const CLUSTER_VERSIONS: RangeInclusive<u32> = {
        assert!(
            1 <= S::OLDEST_VERSION && S::OLDEST_VERSION <= S::VERSION,
            "versions start at 1, and OLDEST_VERSION must not exceed VERSION"
        );
        S::OLDEST_VERSION..=S::VERSION
    };
    const NAMED_SINCE: Option<u32> = if S::VERSION > 1 { Some(2) } else { None };
    const IS_LENIENT: bool = <S as StateMachine>::IS_LENIENT;
    const HAS_DIGEST: bool = true;

    fn new() -> Self {
        S::default()
    }

    fn state_digest(&self, rules: DigestRules) -> Option<Digest> {
        let is_ordered = rules.is_ordered || S::IS_ORDERED;
        Digest::of(
            self,
            DigestRules {
                is_ordered,
                ..rules
            },
        )
    }

    fn apply(&mut self, command: S::Command) -> S::Output {
        StateMachine::apply(self, command)
    }

    fn is_quick(&self, _: &S::Command) -> bool {
        S::IS_QUICK
    }

    fn before_apply(&mut self, context: &Context) {
        StateMachine::before_apply(self, context);
    }

    fn migrate(&mut self, version: u32) {
        StateMachine::migrate(self, version);
    }

    fn image(&self) -> io::Result<Image> {
        self.image_for(&Readers::own::<S>(S::VERSION))
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        encoding::restore(from)
    }

    fn state_type() -> Option<StateType> {
        Some(StateType {
            schema: Schema::of::<S>,
            layout: Schema::layout_of::<S>,
        })
    }

    fn image_for(&self, readers: &Readers) -> io::Result<Image> {
        encoding::image(self, readers)
    }
}
