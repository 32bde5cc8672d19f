//! The interface of `raft_node`.

use raft_kernel::{
    Change, ConfChange, ConfState, Entry, EntryId, Index, Message, NodeId, Payload, Role, Term,
};
use raft_node::{
    Builder, Content, Error, Files, Image, Leadership, MAX_SESSIONS, MAX_UNANSWERED, Machine,
    Member, Node, OpenStores, Reason, Replication, StartError, StateMachine, Status, Stores,
    SyncTimes, disk::DataFile, disk::Directory, disk::RealDirectory, disk::StoppedDirectory,
    import, import::Data, import::State, offline, offline::Reach, once::InvalidKey, once::Key,
    once::KeyError, once::Keyed, once::MAX_BYTES, once::MAX_KEY, once::MAX_KEYS, once::Once,
    store::Identity, store::LogReader, store::LogStore, store::PeerFile, store::PeerStore,
    store::SnapshotFiles, store::SnapshotInfo, store::SnapshotStore, store::Stable,
    store::StableFile, store::StableStore, store::StoreError, store::WriteSnapshot,
    testing::Delivery, testing::Fate, testing::NodeFailed, testing::SimulatedDirectory,
    testing::SimulatedFile, testing::SteppedCluster, testing::simulation,
    testing::simulation::Broken, testing::simulation::Tally, testing::suites,
    timeline::MAX_STEPS, timeline::Step, timeline::Timeline, transport::MemoryTransport,
    transport::Tcp, transport::Transport, wal, wal::Damage, wal::LogError, wal::LogReport,
    wal::SegmentReport, wal::Wal, wal::WalReader, wal::WalSettings,
};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    collections::BTreeMap, collections::BTreeSet, error, fmt::Debug, fmt::Display, hash::Hash,
    io, io::Read, io::Write, ops::Range, ops::RangeInclusive, path::Path, path::PathBuf,
    time::Duration,
};
use tokio::sync::watch;

use super::{Released, any};

async fn free_items() {
    let _: &dyn DataFile = any();
    call!(import::conf_change[ConfChange, Option<&Member>] -> Payload);
    let _: usize = MAX_KEY;
    let _: usize = MAX_KEYS;
    let _: usize = MAX_BYTES;
    let _: &dyn PeerStore = any();
    let _: &dyn WriteSnapshot = any();
    let _: &dyn StableStore = any();
    call!(simulation::run[u64, bool] -> Result<Tally, Broken>);
    let _: usize = MAX_STEPS;
    let _: Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send> = any::<Image>();
    let _: bool = <OwnStateMachine as StateMachine>::IS_QUICK;
    let _: usize = MAX_SESSIONS;
    let _: usize = MAX_UNANSWERED;
}
impl Released for RealDirectory { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Directory);
    call!(Self::open[&Path] -> io::Result<Self>);
    call!(Self::path[&Self] -> &Path);
}}
impl Released for StoppedDirectory { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Directory);
    call!(Self::open[&Path] -> io::Result<Self>);
}}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
struct OwnDirectory;
impl Directory for OwnDirectory {
    type File = std::fs::File;
    fn create(&self, _: &str, _: u64) -> io::Result<Self::File> { any() }
    fn open(&self, _: &str) -> io::Result<Self::File> { any() }
    fn names(&self) -> io::Result<Vec<String>> { any() }
    fn rename(&self, _: &str, _: &str) -> io::Result<()> { any() }
    fn remove(&self, _: &str) -> io::Result<()> { any() }
    fn sync_names(&self) -> io::Result<()> { any() }
    fn describe(&self, _: &str) -> String { any() }
}
async fn directory_methods<T: Directory>() {
    call!(T::create[&T, &str, u64] -> io::Result<T::File>);
    call!(T::open[&T, &str] -> io::Result<T::File>);
    call!(T::names[&T] -> io::Result<Vec<String>>);
    call!(T::rename[&T, &str, &str] -> io::Result<()>);
    call!(T::remove[&T, &str] -> io::Result<()>);
    call!(T::sync_names[&T] -> io::Result<()>);
    call!(T::describe[&T, &str] -> String);
}
struct OwnDataFile;
impl DataFile for OwnDataFile {
    fn length(&self) -> io::Result<u64> { any() }
    fn read_at(&self, _: &mut [u8], _: u64) -> io::Result<usize> { any() }
    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> { any() }
    fn set_length(&self, _: u64) -> io::Result<()> { any() }
    fn sync(&self) -> io::Result<()> { any() }
}
async fn data_file_methods<T: DataFile>() {
    call!(T::length[&T] -> io::Result<u64>);
    call!(T::read_at[&T, &mut [u8], u64] -> io::Result<usize>);
    call!(T::write_at[&T, &[u8], u64] -> io::Result<()>);
    call!(T::prepare[&T, Range<u64>] -> io::Result<()>);
    call!(T::set_length[&T, u64] -> io::Result<()>);
    call!(T::sync[&T] -> io::Result<()>);
}
impl<M> Released for Data<M> { async fn uses() {
    all_fields!(stable: Stable, state: Option<State<M>>, entries: Vec<Entry>, commit: Index);
}}
impl<M> Released for State<M> { async fn uses() {
    all_fields!(
        last: EntryId, conf_state: ConfState, members: BTreeMap<NodeId, Member>,
        highest_id: NodeId, machine: M,
    );
}}
async fn command<C: Serialize>() {
    call!(import::command::<C>[&C] -> Result<Payload, StoreError>);
}
async fn write<D: Directory, M: Machine>() {
    call!(import::write::<D, M>[&D, Data<M>] -> Result<(), StoreError>);
}
async fn remove<D: Directory>() {
    call!(import::remove::<D>[&D] -> Result<(), StoreError>);
}
async fn state<M: Machine, D: Directory>() {
    call!(offline::state::<M, D>[&D, &LogReport, &WalReader<D>] -> Result<(Index, M), StoreError>);
}
impl Released for Reach { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_fields!(last: EntryId, commit: Index);
}}
async fn salvage<M: Machine, T, In: FnOnce(&M, Reach) -> T>() {
    call!(offline::salvage::<M, T>[&Path, In] -> Result<T, StoreError>);
}
impl Released for Key { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Hash + Serialize);
}}
async fn key_new<In: AsRef<[u8]>>() {
    call!(<Key>::new[In] -> Result<Key, InvalidKey>);
}
impl Released for InvalidKey { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display + error::Error);
    all_fields!();
}}
impl<C: Serialize> Released for Keyed<C> { async fn uses() {
    call!(Self::new[C, Option<Key>] -> Self);
}}
impl Released for KeyError { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Serialize + Display + error::Error);
    all_variants!(Reused, OutputLost);
}}
impl<M> Released for Once<M> { async fn uses() {
    call!(Self::machine[&Self] -> &M);
}}
impl Released for StoreError { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Display + error::Error);
}}
async fn store_error_new<In: Into<Box<dyn error::Error + Send + Sync>>>() {
    call!(<StoreError>::new[In] -> StoreError);
}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
struct OwnLogReader;
impl LogReader for OwnLogReader {
    fn before_first(&self) -> EntryId { any() }
    fn last_index(&self) -> Index { any() }
    fn term(&self, _: Index) -> Option<Term> { any() }
    fn entries(&self, _: Range<Index>, _: u64) -> Result<Option<Vec<Entry>>, StoreError> { any() }
}
async fn log_reader_methods<T: LogReader>() {
    call!(T::before_first[&T] -> EntryId);
    call!(T::last_index[&T] -> Index);
    call!(T::term[&T, Index] -> Option<Term>);
    call!(T::entries[&T, Range<Index>, u64] -> Result<Option<Vec<Entry>>, StoreError>);
}
struct OwnLogStore;
impl LogStore for OwnLogStore {
    type Reader = OwnLogReader;
    fn reader(&self) -> Self::Reader { any() }
    fn append(&mut self, _: &[Entry]) -> Result<(), StoreError> { any() }
    fn commit(&self) -> Index { any() }
    fn set_commit(&mut self, _: Index) { any() }
    fn sync(&mut self) -> Result<(), StoreError> { any() }
    fn begin_after(&mut self, _: EntryId) -> Result<(), StoreError> { any() }
    fn compact(&mut self, _: Index) -> Result<(), StoreError> { any() }
}
async fn log_store_methods<T: LogStore>() {
    call!(T::reader[&T] -> T::Reader);
    call!(T::append[&mut T, &[Entry]] -> Result<(), StoreError>);
    call!(T::commit[&T] -> Index);
    call!(T::set_commit[&mut T, Index]);
    call!(T::sync[&mut T] -> Result<(), StoreError>);
    call!(T::begin_after[&mut T, EntryId] -> Result<(), StoreError>);
    call!(T::compact[&mut T, Index] -> Result<(), StoreError>);
}
impl<D: Directory> Released for PeerFile<D> { async fn uses() {
    call!(Self::new[D] -> Self);
}}
struct OwnPeerStore;
impl PeerStore for OwnPeerStore {
    fn load(&self) -> Result<BTreeMap<NodeId, String>, StoreError> { any() }
    fn save(&mut self, _: &BTreeMap<NodeId, String>) -> Result<(), StoreError> { any() }
}
async fn peer_store_methods<T: PeerStore>() {
    call!(T::load[&T] -> Result<BTreeMap<NodeId, String>, StoreError>);
    call!(T::save[&mut T, &BTreeMap<NodeId, String>] -> Result<(), StoreError>);
}
impl<D: Directory> Released for SnapshotFiles<D> { async fn uses() {
    call!(Self::new[D] -> Self);
}}
impl Released for SnapshotInfo { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(id: u64, index: Index, term: Term, conf_state: ConfState, length: u64);
}}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
struct OwnSnapshotStore;
impl SnapshotStore for OwnSnapshotStore {
    type Writer = OwnWriteSnapshot;
    type Reader = std::fs::File;
    type Sent = u8;
    type Received = u8;
    fn newest(&self) -> Result<Option<SnapshotInfo>, StoreError> { any() }
    fn create(&self, _: Index, _: Term, _: &ConfState) -> Result<Self::Writer, StoreError> { any() }
    fn open(&self, _: &SnapshotInfo) -> Result<Self::Reader, StoreError> { any() }
    fn send(&self, _: &SnapshotInfo) -> Result<Self::Sent, StoreError> { any() }
    fn read_sent(&self, _: &Self::Sent, _: &mut [u8], _: u64) -> Result<usize, StoreError> { any() }
    fn receive(&self, _: &SnapshotInfo) -> Result<(Self::Received, u64), StoreError> { any() }
    fn write_received(&self, _: &mut Self::Received, _: &[u8]) -> Result<(), StoreError> { any() }
    fn finish_received(&self, _: Self::Received) -> Result<(), StoreError> { any() }
    fn remove_before(&self, _: Index) -> Result<(), StoreError> { any() }
}
async fn snapshot_store_methods<T: SnapshotStore>() {
    call!(T::newest[&T] -> Result<Option<SnapshotInfo>, StoreError>);
    call!(T::create[&T, Index, Term, &ConfState] -> Result<T::Writer, StoreError>);
    call!(T::open[&T, &SnapshotInfo] -> Result<T::Reader, StoreError>);
    call!(T::send[&T, &SnapshotInfo] -> Result<T::Sent, StoreError>);
    call!(T::read_sent[&T, &T::Sent, &mut [u8], u64] -> Result<usize, StoreError>);
    call!(T::receive[&T, &SnapshotInfo] -> Result<(T::Received, u64), StoreError>);
    call!(T::write_received[&T, &mut T::Received, &[u8]] -> Result<(), StoreError>);
    call!(T::finish_received[&T, T::Received] -> Result<(), StoreError>);
    call!(T::remove_before[&T, Index] -> Result<(), StoreError>);
}
impl std::io::Write for OwnWriteSnapshot {
    fn write(&mut self, _: &[u8]) -> std::io::Result<usize> { any() }
    fn flush(&mut self) -> std::io::Result<()> { any() }
}
struct OwnWriteSnapshot;
impl WriteSnapshot for OwnWriteSnapshot {
    fn finish(self) -> Result<SnapshotInfo, StoreError> { any() }
}
async fn write_snapshot_methods<T: WriteSnapshot>() {
    call!(T::finish[T] -> Result<SnapshotInfo, StoreError>);
}
impl Released for Identity { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_fields!(cluster: u64, node: NodeId, incarnation: u64);
}}
impl Released for Stable { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_fields!(identity: Identity, term: Term, vote: Option<NodeId>);
}}
impl<D: Directory> Released for StableFile<D> { async fn uses() {
    call!(Self::open[D] -> Result<Self, StoreError>);
    call!(Self::inspect[&D] -> Result<Option<Stable>, StoreError>);
}}
struct OwnStableStore;
impl StableStore for OwnStableStore {
    fn load(&self) -> Result<Option<Stable>, StoreError> { any() }
    fn save(&mut self, _: &Stable) -> Result<(), StoreError> { any() }
}
async fn stable_store_methods<T: StableStore>() {
    call!(T::load[&T] -> Result<Option<Stable>, StoreError>);
    call!(T::save[&mut T, &Stable] -> Result<(), StoreError>);
}
impl Released for Broken { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Display + error::Error);
    all_fields!(seed: u64, at: u64, what: String);
}}
impl Released for Tally { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Eq);
    all_fields!(
        steps: u64, acknowledged: u64, unknown: u64, repeated: u64, reads: u64, crashes: u64,
        torn: u64, snapshots: u64, saves: u64, transfers: u64, changes: u64, lost: u64,
    );
    call!(Self::add[&mut Self, &Tally]);
    call!(Self::counts[&Self] -> Vec<(&'static str, u64)>);
}}
async fn log_store_2<L: LogStore, In: FnMut() -> L>() {
    call!(suites::log_store::<L>[In]);
}
async fn stable_store_2<S: StableStore, In: FnMut() -> S>() {
    call!(suites::stable_store::<S>[In]);
}
async fn peer_store_2<P: PeerStore, In: FnMut() -> P>() {
    call!(suites::peer_store::<P>[In]);
}
async fn snapshot_store_2<N: SnapshotStore, In: FnMut() -> N>() {
    call!(suites::snapshot_store::<N>[In, &N]);
}
async fn transport<T: Transport>() {
    call_async!(suites::transport::<T>[T, &str]);
}
impl<'f> Released for Fate<'f> { async fn uses() {
    all_variants!(Kept, Lost, Chosen { 0: &'f mut dyn FnMut() -> bool });
}}
impl Released for SimulatedDirectory { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Directory);
    call!(Self::new[] -> Self);
    call!(Self::after_crash[&Self, Fate<'_>] -> SimulatedDirectory);
    call!(Self::operations[&Self] -> u64);
    call!(Self::fail_after[&Self, u64]);
    call!(Self::read[&Self, &str] -> Option<Vec<u8>>);
    call!(Self::write[&Self, &str, Vec<u8>]);
}}
impl Released for SimulatedFile { async fn uses() {
    implements!(Send + Sync + Debug + DataFile);
}}
impl Released for Delivery { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    all_fields!(message: Message, sent: u64, was_received: bool);
}}
impl Released for NodeFailed { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Display + error::Error);
    all_fields!(node: NodeId, why: String);
}}
impl<M: Machine> Released for SteppedCluster<M> { async fn uses() {
    call!(Self::new[u64] -> Result<Self, NodeFailed>);
    call!(Self::with_files[u64, &Path] -> Result<Self, NodeFailed>);
    call!(Self::step[&Self] -> u64);
    call!(Self::propose[&mut Self, NodeId, &M::Command] -> Result<u64, NodeFailed>);
    call!(Self::propose_together[&mut Self, NodeId, &[M::Command]] -> Result<Vec<u64>, NodeFailed>);
    call!(Self::answer[&Self, u64] -> Option<&Result<M::Output, Error>>);
    call!(Self::tick[&mut Self, NodeId] -> Result<(), NodeFailed>);
    call!(Self::deliver[&mut Self] -> Result<Option<Delivery>, NodeFailed>);
    call!(Self::apply[&mut Self, NodeId] -> Result<(), NodeFailed>);
    call!(Self::has_to_apply[&Self, NodeId] -> bool);
    call!(Self::settle[&mut Self] -> Result<(), NodeFailed>);
    call!(Self::lose[&mut Self]);
    call!(Self::elect[&mut Self] -> Result<NodeId, NodeFailed>);
    call!(Self::hold_disk[&mut Self, NodeId]);
    call!(Self::end_sync[&mut Self, NodeId] -> Result<Vec<Entry>, NodeFailed>);
    call!(Self::kill[&mut Self, NodeId] -> Result<(), NodeFailed>);
    call!(Self::lose_power[&mut Self, NodeId, &mut dyn FnMut() -> bool] -> Result<(), NodeFailed>);
    call!(Self::disk[&Self, NodeId] -> Option<&SimulatedDirectory>);
    call!(Self::restart[&mut Self, NodeId] -> Result<(), NodeFailed>);
    call!(Self::ids[&Self] -> Vec<NodeId>);
    call!(Self::machine[&Self, NodeId] -> Result<&M, NodeFailed>);
    call!(Self::status[&Self, NodeId] -> Result<raft_kernel::Status, NodeFailed>);
    call!(Self::log_range[&Self, NodeId] -> Result<(Index, Index), NodeFailed>);
    call!(Self::command_in[&[u8]] -> Option<M::Command>);
}}
impl Released for Step { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display);
    some_variants!(
        Proposed, Appended { 0: Index }, Synced { 0: Duration }, Committed, Applied, ReadRequested,
        ReadConfirmed,
    );
}}
impl Released for Timeline { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    call!(Self::start[] -> Self);
    call!(Self::elapsed[&Self] -> Duration);
    call!(Self::steps[&Self] -> Vec<(Duration, Step)>);
}}
async fn timeline_follow<F: Future>() {
    call_async!(<Timeline>::follow::<F>[&Timeline, F] -> F::Output);
}
impl Released for MemoryTransport { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Transport);
    call!(Self::new[] -> Self);
}}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
struct OwnTransport;
impl Transport for OwnTransport {
    type Stream = tokio::net::TcpStream;
    type Listener = tokio::net::TcpListener;
    fn listen(&self, _: &str) -> impl Future<Output = io::Result<(Self::Listener, String)>> + Send { async { any() } }
    fn accept(&self, _: &mut Self::Listener) -> impl Future<Output = io::Result<(Self::Stream, String)>> + Send { async { any() } }
    fn connect(&self, _: &str) -> impl Future<Output = io::Result<Self::Stream>> + Send { async { any() } }
}
async fn transport_2_methods<T: Transport>() {
    call_async!(T::listen[&T, &str] -> io::Result<(T::Listener, String)>);
    call_async!(T::accept[&T, &mut T::Listener] -> io::Result<(T::Stream, String)>);
    call_async!(T::connect[&T, &str] -> io::Result<T::Stream>);
}
impl Released for Tcp { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Transport);
    all_fields!();
}}
impl Released for Damage { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display);
    some_variants!(Foreign, OtherVersion { 0: u32 }, Header, Misplaced, Truncated, Frame, Unexpected);
}}
impl Released for LogError { async fn uses() {
    implements!(Send + Sync + Debug + Display + error::Error);
    some_variants!(
        Io { doing: &'static str, file: String, error: io::Error },
        Damaged { file: String, offset: u64, damage: Damage }, Missing { file: String },
        TooLarge { index: Index }, Gap { expected: Index, found: Index },
        Compacted { first: Index, found: Index }, FailedBefore { 0: String },
    );
}}
impl Released for LogReport { async fn uses() {
    implements!(Send + Sync + Debug);
    some_fields!(
        segments: Vec<SegmentReport>, before_first: EntryId, last: EntryId, commit: Index,
        damage: Option<LogError>, after_damage: Vec<RangeInclusive<Index>>,
    );
}}
async fn log_report_visit_after_damage<D: Directory, In: FnMut(Entry)>() {
    call!(<LogReport>::visit_after_damage::<D>[&LogReport, &D, In] -> Result<(), LogError>);
}
impl Released for SegmentReport { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(
        file: String, length: u64, used: u64, frames: u64, entries: u64, first: Option<Index>,
        last: EntryId, is_torn: bool,
    );
}}
async fn inspect<D: Directory>() {
    call!(wal::inspect::<D>[&D] -> Result<LogReport, LogError>);
}
async fn read_stopped<D: Directory>() {
    call!(wal::read_stopped::<D>[&D] -> Result<(LogReport, WalReader<D>), LogError>);
}
impl<D: Directory> Released for WalReader<D> { async fn uses() {
    call!(Self::before_first[&Self] -> EntryId);
    call!(Self::last_index[&Self] -> Index);
    call!(Self::term[&Self, Index] -> Option<Term>);
    call!(Self::entries[&Self, Range<Index>, u64] -> Result<Option<Vec<Entry>>, LogError>);
}}
impl Released for WalSettings { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Default);
    all_fields!(segment_bytes: u64, cache_bytes: u64);
}}
impl<D: Directory> Released for Wal<D> { async fn uses() {
    call!(Self::open[D, WalSettings] -> Result<Self, LogError>);
    call!(Self::exists[&D] -> Result<bool, LogError>);
    call!(Self::reader[&Self] -> WalReader<D>);
    call!(Self::commit[&Self] -> Index);
    call!(Self::set_commit[&mut Self, Index]);
    call!(Self::append[&mut Self, &[Entry]] -> Result<(), LogError>);
    call!(Self::gathered_bytes[&Self] -> usize);
    call!(Self::sync[&mut Self] -> Result<(), LogError>);
    call!(Self::begin_after[&mut Self, EntryId] -> Result<(), LogError>);
    call!(Self::compact[&mut Self, Index] -> Result<(), LogError>);
}}
impl Released for Error { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Display + error::Error);
    all_variants!(NotDone { 0: Reason }, Unknown { 0: Reason });
}}
impl Released for Leadership { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Eq);
    all_fields!(leader: Option<NodeId>, term: Term);
}}
impl Released for Reason { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Display);
    some_variants!(
        NoLeader, TooSlow, TooLarge { 0: usize }, TooMany { 0: usize }, TooMuch { 0: usize },
        SessionEnded, Unreadable, Impossible { 0: String }, Stopped { 0: String },
    );
}}
struct OwnMachine;
impl Machine for OwnMachine {
    type Command = u8;
    type Output = u8;
    fn new() -> Self { any() }
    fn apply(&mut self, _: Self::Command) -> Self::Output { any() }
    fn image(&self) -> io::Result<Image> { any() }
    fn restore(_: &mut dyn Read) -> io::Result<Self> where Self: Sized { any() }
}
async fn machine_methods<T: Machine>() {
    call!(T::new[] -> T);
    call!(T::apply[&mut T, T::Command] -> T::Output);
    call!(T::is_quick[&T, &T::Command] -> bool);
    call!(T::image[&T] -> io::Result<Image>);
    call!(T::restore[&mut dyn Read] -> io::Result<T>);
    call!(T::open[&Path] -> io::Result<(T, Option<Vec<u8>>)>);
    call!(T::end_batch[&mut T] -> io::Result<()>);
    call!(T::save[&mut T, &[u8]] -> io::Result<bool>);
    call!(T::wants_save[&T] -> bool);
    call!(T::restore_over[T, &mut dyn Read] -> io::Result<T>);
}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
struct OwnStateMachine;
impl StateMachine for OwnStateMachine {
    type Command = u8;
    type Output = u8;
    fn apply(&mut self, _: Self::Command) -> Self::Output { any() }
}
async fn state_machine_methods<T: StateMachine>() {
    call!(T::apply[&mut T, T::Command] -> T::Output);
}
impl<M: Machine, T: Transport> Released for Builder<M, T> { async fn uses() {
    call!(Self::log[Self, WalSettings] -> Self);
}}
impl<M: Machine, T: Transport, S: Stores> Released<1> for Builder<M, T, S> { async fn uses() {
    call!(Self::replace[Self, NodeId] -> Self);
    call!(Self::stay_learner[Self] -> Self);
    call!(Self::id[Self, NodeId] -> Self);
    call!(Self::tick[Self, Duration] -> Self);
    call!(Self::patience[Self, Duration] -> Self);
    call!(Self::snapshots[Self, u64, u64, u64] -> Self);
    call!(Self::saves[Self, u64, u64] -> Self);
    call_async!(Self::start[Self] -> Result<Node<M>, StartError>);
}}
async fn builder_transport<M: Machine, T: Transport, S: Stores, U: Transport>() {
    call!(<Builder<M, T, S>>::transport::<U>[Builder<M, T, S>, U] -> Builder<M, U, S>);
}
async fn builder_stores<M: Machine, T: Transport, S: Stores, U: Stores>() {
    call!(<Builder<M, T, S>>::stores::<U>[Builder<M, T, S>, U] -> Builder<M, T, U>);
}
async fn builder_listen<M: Machine, T: Transport, S: Stores, In: Into<String>>() {
    call!(<Builder<M, T, S>>::listen[Builder<M, T, S>, In] -> Builder<M, T, S>);
}
async fn builder_advertise<M: Machine, T: Transport, S: Stores, In: Into<String>>() {
    call!(<Builder<M, T, S>>::advertise[Builder<M, T, S>, In] -> Builder<M, T, S>);
}
async fn builder_join<M: Machine, T: Transport, S: Stores, In: Into<String>>() {
    call!(<Builder<M, T, S>>::join[Builder<M, T, S>, In] -> Builder<M, T, S>);
}
async fn builder_bootstrap_with<M: Machine, T: Transport, S: Stores, In: Into<String>>() {
    call!(<Builder<M, T, S>>::bootstrap_with[Builder<M, T, S>, In] -> Builder<M, T, S>);
}
impl Released for Files { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Stores);
    all_fields!(log: WalSettings);
}}
impl<M: Machine> Released for Node<M> { async fn uses() {
    call_async!(Self::process[&Self, Message] -> Result<(), Error>);
    call_async!(Self::replication[&Self] -> Option<Replication>);
    call_async!(Self::reconfigure[&Self, &Replication, &[Change]] -> Result<(), Error>);
    call_async!(Self::propose[&Self, M::Command] -> Result<M::Output, Error>);
    call_async!(Self::catch_up[&Self] -> Result<(), Error>);
    call_async!(Self::status[&Self] -> Option<Status>);
    call!(Self::leadership[&Self] -> watch::Receiver<Leadership>);
    call!(Self::sync_times[&Self] -> &SyncTimes);
    call!(Self::id[&Self] -> NodeId);
    call!(Self::address[&Self] -> &str);
    call!(Self::listening[&Self] -> &str);
    call!(Self::cluster[&Self] -> u64);
    call_async!(Self::joined[&Self] -> Result<(), Error>);
    call_async!(Self::lead[&Self, NodeId] -> Result<(), Error>);
    call_async!(Self::remove[&Self, NodeId] -> Result<(), Error>);
    call_async!(Self::remove_anyway[&Self, NodeId] -> Result<(), Error>);
    call_async!(Self::leave[&Self] -> Result<(), Error>);
    call_async!(Self::stop[&Self]);
    call_async!(Self::stopped_because[&Self] -> String);
}}
async fn node_open<M: Machine, In: Into<PathBuf>>() {
    call!(<Node<M>>::open[In] -> Builder<M>);
}
async fn node_read<M: Machine, T: Send + 'static, In: FnOnce(&M) -> T + Send + 'static>() {
    call_async!(<Node<M>>::read::<T>[&Node<M>, In] -> Result<T, Error>);
}
async fn node_read_stale<M: Machine, T: Send + 'static, In: FnOnce(&M) -> T + Send + 'static>() {
    call_async!(<Node<M>>::read_stale::<T>[&Node<M>, In] -> Result<T, Error>);
}
async fn node_contact<M: Machine, In: Into<String>>() {
    call!(<Node<M>>::contact[&Node<M>, In]);
}
impl<S: Stores> Released for OpenStores<S> { async fn uses() {
    all_fields!(log: S::Log, stable: S::Stable, snapshots: S::Snapshots, peers: S::Peers);
}}
impl Released for Replication { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq);
    some_fields!(
        term: Term, commit: Index, conf_state: ConfState, stored: BTreeMap<NodeId, Index>,
        answering: BTreeSet<NodeId>,
    );
}}
impl Released for StartError { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Display + error::Error);
}}
impl Released for Status { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(
        id: NodeId, role: Role, term: Term, leader: Option<NodeId>, commit: Index,
        applied: Index, first: Index, last: Index, members: BTreeMap<NodeId, String>,
        voters: Vec<NodeId>, reachable: BTreeSet<NodeId>,
    );
}}
struct OwnStores;
impl Stores for OwnStores {
    type Log = OwnLogStore;
    type Stable = OwnStableStore;
    type Snapshots = OwnSnapshotStore;
    type Peers = OwnPeerStore;
    fn open(&self, _: &Path) -> Result<OpenStores<Self>, StoreError> where Self: Sized { any() }
}
async fn stores_methods<T: Stores>() {
    call!(T::open[&T, &Path] -> Result<OpenStores<T>, StoreError>);
}
impl<C> Released for Content<C> { async fn uses() {
    some_variants!(
        Empty, Session, Command { 0: C }, Members { 0: ConfChange, 1: Option<Member> }, Unreadable,
    );
}}
impl<C: DeserializeOwned> Released<1> for Content<C> { async fn uses() {
    call!(Self::of[&Entry] -> Self);
}}
impl Released for Member { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_fields!(address: String, incarnation: u64);
}}
impl Released for SyncTimes { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default);
    call!(Self::up_to[&Self] -> Vec<(Duration, u64)>);
    call!(Self::count[&Self] -> u64);
    call!(Self::total[&Self] -> Duration);
}}
