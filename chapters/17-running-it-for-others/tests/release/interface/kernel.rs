//! The interface of `raft_kernel`.

use bytes::Bytes;
use raft_kernel::{
    AppendAck, AppendMessages, AppendOutcome, AppendWork, ApplyAck, ApplyWork, CampaignRefusal,
    Change, CommitMessages, ConfChange, ConfChangeError, ConfState, Config, Configuration,
    DropReason, Entries, Entry, EntryId, Error, Event, HardState, Index, InflightLimit,
    InitialState, JointConfig, MAX_INDEX, MAX_TERM, MemoryResult, MemoryStorage, Message,
    MessageBody, NodeId, NodeSet, Payload, Progress, ProgressState, Proposed, RawNode, ReadId,
    ReadMode, ReadState, Ready, Role, Snapshot, SnapshotOutcome, SoftState, Status, Storage,
    StorageError, StorageWrites, Term, Transition, VoteOutcome, VoteResult, WriteTimeout,
};
use serde::Serialize;
use std::{collections::BTreeMap, error, fmt::Debug, fmt::Display, hash::Hash, ops::Range, sync::Arc};

use super::{Released, any};

async fn free_items() {
    use raft_kernel::Bytes as _;
    use raft_kernel::MemoryResult as _;
    let _: u64 = any::<NodeId>();
    let _: u64 = any::<Term>();
    let _: u64 = any::<Index>();
    let _: Index = MAX_INDEX;
    let _: Term = MAX_TERM;
}
impl Released for Change { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Eq);
    all_variants!(
        AddVoter { 0: NodeId }, AddLearner { 0: NodeId }, Remove { 0: NodeId },
        Update { 0: NodeId },
    );
    call!(Self::node[Self] -> NodeId);
}}
impl Released for ConfChange { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Default + Eq);
    all_fields!(transition: Transition, changes: Vec<Change>, context: Bytes);
    call!(Self::single[Change] -> Self);
    call!(Self::leave_joint[] -> Self);
    call!(Self::is_leave_joint[&Self] -> bool);
}}
async fn conf_change_with_context<In: Into<Bytes>>() {
    call!(<ConfChange>::with_context[ConfChange, In] -> ConfChange);
}
impl Released for ConfChangeError { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display + error::Error);
    some_variants!(
        NotJoint, AlreadyJoint, NoVotersForJoint, SimpleWhileJoint, MoreThanOneVoter,
        RemovesAllVoters, NodeZero, Contradiction,
    );
}}
impl Released for Transition { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Default + Eq);
    all_variants!(Auto, JointImplicit, JointExplicit);
}}
impl Released for AppendMessages { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Eq);
    all_variants!(PerReady, PerProposal);
}}
impl Released for CommitMessages { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Eq);
    all_variants!(Immediate, Piggybacked);
}}
impl Released for Config { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(
        id: NodeId, seed: u64, election_ticks: u32, heartbeat_ticks: u32, applied: Index,
        storage_writes: StorageWrites, write_timeout: WriteTimeout,
        append_messages: AppendMessages, commit_messages: CommitMessages, max_message_bytes: u64,
        max_applying_bytes: u64, max_uncommitted_bytes: u64, inflight: InflightLimit,
        check_quorum: bool, pre_vote: bool, reads: ReadMode, max_pending_reads: usize,
        forward_proposals: bool, validate_conf_changes: bool, step_down_on_removal: bool,
    );
    call!(Self::new[NodeId] -> Self);
    call!(Self::validate[&Self] -> Result<(), Error>);
}}
impl Released for ReadMode { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Eq);
    all_variants!(Safe, Lease);
}}
impl Released for StorageWrites { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Eq);
    all_variants!(Synchronous, Asynchronous);
}}
impl Released for WriteTimeout { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Default);
    all_variants!(ElectionTimeouts { 0: u32 }, Ticks { 0: u32 }, Never);
}}
impl Released for Entries { async fn uses() {
    implements!(Send + Sync + Clone + Default + Debug + Eq + Serialize);
    call!(Self::len[&Self] -> usize);
    call!(Self::is_empty[&Self] -> bool);
    call!(Self::slice[&Self, Range<usize>] -> Entries);
}}
impl Released for Entry { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Eq);
    all_fields!(term: Term, index: Index, payload: Payload);
    call!(Self::size[&Self] -> u64);
    call!(Self::conf_change[&Self] -> Option<&ConfChange>);
    call!(Self::command[&Self] -> Option<&Bytes>);
}}
impl Released for EntryId { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Default + Eq);
    all_fields!(index: Index, term: Term);
}}
impl Released for Payload { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Eq);
    all_variants!(Empty, Command { 0: Bytes }, ConfChange { 0: Arc<ConfChange> });
    call!(Self::len[&Self] -> u64);
    call!(Self::is_empty[&Self] -> bool);
}}
impl Released for DropReason { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display);
    some_variants!(
        NoLeader, NotAMember, TransferInProgress, TooMuchUncommitted, NotForwarding, TooManyReads,
        Nothing, Exhausted,
    );
}}
impl Released for Error { async fn uses() {
    implements!(Send + Sync + Debug + Display + error::Error);
    some_variants!(
        InvalidConfig { 0: String },
        ProposalDropped { reason: DropReason, payloads: Vec<Payload> },
        RequestDropped { 0: DropReason }, UnknownPeer { 0: NodeId },
        InvalidMessage { why: &'static str, from: NodeId, message: &'static str },
        LostEntries { committed: Index, last_index: Index }, ConfChange { 0: ConfChangeError },
        AlreadyBootstrapped, NotAdvanced, ForeignAcknowledgement { 0: NodeId },
        CannotTransfer { 0: NodeId }, Storage { 0: Box<dyn error::Error + Send + Sync> },
        Invariant { 0: &'static str }, Stopped { 0: String },
    );
    call!(Self::is_fatal[&Self] -> bool);
}}
impl Released for CampaignRefusal { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display);
    some_variants!(
        AlreadyLeader, NotPromotable, UnappliedConfChange, HearsFromLeader, StorageSilent,
        NoMoreTerms,
    );
}}
impl Released for Event { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Display);
    some_variants!(
        BecameRole { role: Role, term: Term }, CampaignRefused { 0: CampaignRefusal },
        Voted { candidate: NodeId, term: Term, pre_vote: bool, granted: bool },
        CountedVotes { granted: usize, refused: usize }, IgnoredCandidate { candidate: NodeId },
        LearnedCommit { from: NodeId, index: Index }, LostQuorum, StorageStalled { ticks: u32 },
        StorageRecovered { ticks: u32 }, RejectedAppend { prev_index: Index },
        FollowerProgress { follower: NodeId, state: ProgressState, next: Index },
        SentSnapshot { follower: NodeId, index: Index },
        RestoredSnapshot { index: Index, term: Term }, IgnoredSnapshot { index: Index },
        SwitchedConfiguration { 0: Configuration },
        RefusedConfChange { index: Index, why: &'static str }, IgnoredStaleAppend { index: Index },
        TransferStarted { transferee: NodeId }, TransferAborted { transferee: NodeId },
        ForgotLeader { leader: NodeId },
    );
}}
impl Released for MemoryStorage { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Storage);
    call!(Self::new[] -> Self);
    call!(Self::from_snapshot[Snapshot] -> Self);
    call!(Self::set_hard_state[&Self, HardState]);
    call!(Self::hard_state[&Self] -> HardState);
    call!(Self::len[&Self] -> usize);
    call!(Self::is_empty[&Self] -> bool);
    call!(Self::append[&Self, &[Entry]] -> MemoryResult<()>);
    call!(Self::apply_snapshot[&Self, Snapshot] -> MemoryResult<()>);
    call!(Self::compact[&Self, Index] -> MemoryResult<()>);
}}
async fn memory_storage_create_snapshot<In: Into<Bytes>>() {
    call!(<MemoryStorage>::create_snapshot[&MemoryStorage, Index, ConfState, In] -> MemoryResult<Snapshot>);
}
impl Released for AppendOutcome { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Eq);
    all_variants!(
        Accepted { match_index: Index },
        Rejected { prev_index: Index, hint_index: Index, hint_term: Term },
    );
}}
impl Released for Message { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Eq);
    all_fields!(from: NodeId, to: NodeId, term: Term, body: MessageBody);
}}
impl Released for MessageBody { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Eq);
    all_variants!(
        RequestVote { last_index: Index, last_term: Term, committed: EntryId, transfer: bool },
        RequestVoteResponse { 0: VoteOutcome },
        RequestPreVote { last_index: Index, last_term: Term, committed: EntryId },
        RequestPreVoteResponse { 0: VoteOutcome },
        AppendEntries { prev_index: Index, prev_term: Term, commit: Index, entries: Entries },
        AppendEntriesResponse { 0: AppendOutcome },
        Heartbeat { commit: Index, read: Option<ReadId> },
        HeartbeatResponse { read: Option<ReadId> }, InstallSnapshot { snapshot: Box<Snapshot> },
        TimeoutNow, Propose { payloads: Vec<Payload> }, TransferLeader { transferee: NodeId },
        ReadIndex { read: ReadId }, ReadIndexResponse { read: ReadId, index: Index },
    );
    call!(Self::name[&Self] -> &'static str);
}}
impl Released for ReadId { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Eq + Ord + Hash);
    all_fields!(0: u64);
}}
impl Released for ReadState { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(index: Index, context: Bytes);
}}
impl Released for VoteOutcome { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Eq);
    all_variants!(Granted, Refused { committed: EntryId });
}}
impl Released for InflightLimit { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_fields!(messages: usize, bytes: u64);
}}
impl Released for Progress { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Serialize + Display);
    some_fields!(
        match_index: Index, next: Index, state: ProgressState, pending_snapshot: Index,
        recently_active: bool, is_learner: bool,
    );
    call!(Self::is_paused[&Self] -> bool);
    call!(Self::inflight[&Self] -> usize);
}}
impl Released for ProgressState { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Default + Eq);
    all_variants!(Probe, Replicate, Snapshot);
}}
impl Released for Proposed { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_variants!(Appended { term: Term, index: Index }, Forwarded { to: NodeId });
}}
impl Released for JointConfig { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Default + Eq);
    all_fields!(incoming: NodeSet, outgoing: NodeSet);
    call!(Self::is_joint[&Self] -> bool);
    call!(Self::contains[&Self, NodeId] -> bool);
    call!(Self::ids[&Self] -> NodeSet);
    call!(Self::is_singleton[&Self, NodeId] -> bool);
}}
async fn joint_config_vote<In: Fn(NodeId) -> Option<bool>>() {
    call!(<JointConfig>::vote[&JointConfig, In] -> VoteResult);
}
async fn joint_config_quorum_index<In: Fn(NodeId) -> Index>() {
    call!(<JointConfig>::quorum_index[&JointConfig, In] -> Index);
}
async fn joint_config_committed_index<In: Fn(NodeId) -> Index>() {
    call!(<JointConfig>::committed_index[&JointConfig, In] -> Index);
}
impl Released for NodeSet { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Default + Eq);
    call!(Self::is_empty[&Self] -> bool);
    call!(Self::len[&Self] -> usize);
    call!(Self::contains[&Self, NodeId] -> bool);
    call!(Self::iter[&Self] -> _);
    call!(Self::as_slice[&Self] -> &[NodeId]);
    call!(Self::majority[&Self] -> usize);
}}
async fn node_set_vote<In: Fn(NodeId) -> Option<bool>>() {
    call!(<NodeSet>::vote[&NodeSet, In] -> VoteResult);
}
async fn node_set_quorum_index<In: Fn(NodeId) -> Index>() {
    call!(<NodeSet>::quorum_index[&NodeSet, In] -> Index);
}
async fn node_set_committed_index<In: Fn(NodeId) -> Index>() {
    call!(<NodeSet>::committed_index[&NodeSet, In] -> Index);
}
impl Released for VoteResult { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_variants!(Won, Lost, Pending);
}}
impl<S: Storage> Released for RawNode<S> { async fn uses() {
    call!(Self::new[&Config, S] -> Result<Self, Error>);
    call!(Self::tick[&mut Self] -> Result<(), Error>);
    call!(Self::step[&mut Self, Message] -> Result<(), Error>);
    call!(Self::campaign[&mut Self] -> Result<(), Error>);
    call!(Self::propose_conf_change[&mut Self, ConfChange] -> Result<Proposed, Error>);
    call!(Self::apply_conf_change[&mut Self, &ConfChange] -> Result<ConfState, Error>);
    call!(Self::transfer_leader[&mut Self, NodeId] -> Result<(), Error>);
    call!(Self::forget_leader[&mut Self] -> Result<(), Error>);
    call!(Self::report_unreachable[&mut Self, NodeId]);
    call!(Self::report_snapshot[&mut Self, NodeId, SnapshotOutcome]);
    call!(Self::has_ready[&Self] -> bool);
    call!(Self::ready[&mut Self] -> Result<Ready, Error>);
    call!(Self::advance[&mut Self, Ready] -> Result<(), Error>);
    call!(Self::appended[&mut Self, AppendAck] -> Result<(), Error>);
    call!(Self::applied[&mut Self, ApplyAck] -> Result<(), Error>);
    call!(Self::id[&Self] -> NodeId);
    call!(Self::role[&Self] -> Role);
    call!(Self::leader[&Self] -> Option<NodeId>);
    call!(Self::storage[&Self] -> &S);
    call!(Self::status[&Self] -> Status);
}}
async fn raw_node_with_events<S: Storage, In: FnMut(Event) + Send + 'static>() {
    call!(<RawNode<S>>::with_events[&Config, S, In] -> Result<RawNode<S>, Error>);
}
async fn raw_node_bootstrap<S: Storage, C: Into<Bytes>, In: IntoIterator<Item = (NodeId, C)>>() {
    call!(<RawNode<S>>::bootstrap::<C>[&mut RawNode<S>, In] -> Result<(), Error>);
}
async fn raw_node_propose<S: Storage, In: Into<Bytes>>() {
    call!(<RawNode<S>>::propose[&mut RawNode<S>, In] -> Result<Proposed, Error>);
}
async fn raw_node_read_index<S: Storage, In: Into<Bytes>>() {
    call!(<RawNode<S>>::read_index[&mut RawNode<S>, In] -> Result<(), Error>);
}
impl Released for SnapshotOutcome { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_variants!(Arrived, Failed);
}}
impl Released for AppendAck { async fn uses() {
    implements!(Send + Sync + Debug);
    call!(Self::into_parts[Self] -> Vec<AppendAck>);
    call!(Self::to_self[&Self] -> &[Message]);
    call!(Self::last_entry[&Self] -> Option<(Index, Term)>);
    call!(Self::snapshot_index[&Self] -> Option<Index>);
    call!(Self::term[&Self] -> Term);
}}
impl Released for AppendWork { async fn uses() {
    implements!(Send + Sync + Debug);
    some_fields!(
        snapshot: Option<Box<Snapshot>>, entries: Entries, hard_state: Option<HardState>,
        must_sync: bool,
    );
    call!(Self::is_empty[&Self] -> bool);
    call!(Self::responses[&Self] -> &[Message]);
    call!(Self::last_entry[&Self] -> Option<(Index, Term)>);
    call!(Self::term[&Self] -> Term);
    call!(Self::messages[&Self] -> _);
    call!(Self::done[Self] -> AppendAck);
}}
impl Released for ApplyAck { async fn uses() {
    implements!(Send + Sync + Debug);
}}
impl Released for ApplyWork { async fn uses() {
    implements!(Send + Sync + Debug);
    some_fields!(entries: Entries);
    call!(Self::is_empty[&Self] -> bool);
    call!(Self::done[Self] -> ApplyAck);
}}
impl Released for Ready { async fn uses() {
    implements!(Send + Sync + Debug);
    all_fields!(
        soft_state: Option<SoftState>, read_states: Vec<ReadState>, messages: Vec<Message>,
        append: AppendWork, apply: ApplyWork,
    );
    call!(Self::take_messages[&mut Self] -> _);
    call!(Self::move_messages[&mut Self, &mut Vec<Message>]);
}}
impl Released for ConfState { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Default + Eq);
    all_fields!(
        voters: Vec<NodeId>, voters_outgoing: Vec<NodeId>, learners: Vec<NodeId>,
        learners_next: Vec<NodeId>, auto_leave: bool,
    );
    call!(Self::contains[&Self, NodeId] -> bool);
    call!(Self::is_empty[&Self] -> bool);
}}
async fn conf_state_of_voters<In: IntoIterator<Item = NodeId>>() {
    call!(<ConfState>::of_voters[In] -> ConfState);
}
impl Released for HardState { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Default + Eq);
    all_fields!(term: Term, vote: Option<NodeId>, commit: Index);
}}
impl Released for Role { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Default + Eq + Hash + Display);
    all_variants!(Follower, PreCandidate, Candidate, Leader);
}}
impl Released for Snapshot { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Default + Eq);
    all_fields!(index: Index, term: Term, conf_state: ConfState, data: Bytes);
    call!(Self::is_empty[&Self] -> bool);
}}
impl Released for SoftState { async fn uses() {
    implements!(Send + Sync + Serialize + Copy + Debug + Default + Eq);
    all_fields!(leader: Option<NodeId>, role: Role);
}}
impl Released for Status { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug);
    all_fields!(
        id: NodeId, hard_state: HardState, soft_state: SoftState, applied: Index,
        config: Configuration, progress: BTreeMap<NodeId, Progress>, transferee: Option<NodeId>,
    );
}}
impl Released for InitialState { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq);
    all_fields!(hard_state: HardState, conf_state: ConfState, conf_index: Index);
}}
struct OwnStorage;
impl Storage for OwnStorage {
    type Error = std::io::Error;
    fn initial_state(&self) -> Result<InitialState, StorageError<Self::Error>> { any() }
    fn entries(&self, _: Range<Index>, _: u64) -> Result<Entries, StorageError<Self::Error>> { any() }
    fn term(&self, _: Index) -> Result<Term, StorageError<Self::Error>> { any() }
    fn first_index(&self) -> Result<Index, StorageError<Self::Error>> { any() }
    fn last_index(&self) -> Result<Index, StorageError<Self::Error>> { any() }
    fn snapshot(&self) -> Result<Snapshot, StorageError<Self::Error>> { any() }
}
async fn storage_methods<T: Storage>() {
    call!(T::initial_state[&T] -> Result<InitialState, StorageError<T::Error>>);
    call!(T::entries[&T, Range<Index>, u64] -> Result<Entries, StorageError<T::Error>>);
    call!(T::term[&T, Index] -> Result<Term, StorageError<T::Error>>);
    call!(T::first_index[&T] -> Result<Index, StorageError<T::Error>>);
    call!(T::last_index[&T] -> Result<Index, StorageError<T::Error>>);
    call!(T::snapshot[&T] -> Result<Snapshot, StorageError<T::Error>>);
}
impl<E> Released for StorageError<E> { async fn uses() {
    some_variants!(
        Compacted, Unavailable, SnapshotOutOfDate, NotInSnapshot, SnapshotTemporarilyUnavailable,
        Gap { expected: Index, found: Index }, NotConsecutive, Backend { 0: E },
    );
}}
impl Released for Configuration { async fn uses() {
    implements!(Send + Sync + Serialize + Clone + Debug + Default + Eq + Display);
    all_fields!(voters: JointConfig, learners: NodeSet, learners_next: NodeSet, auto_leave: bool);
    call!(Self::conf_state[&Self] -> ConfState);
}}
