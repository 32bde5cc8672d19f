# [source] This file runs as stage 6. To read a stage, run `raft-grader solution raft.N`.
# [source] tools/exercise/src/course/solutions.rs explains the markers in square brackets.
# [1] """The solution to stage 1: elections and heartbeats."""
# [2] """The solution to stage 2: elections and log replication."""
# [3] """The solution to stage 3: replication, the election restriction and the commit rule."""
# [4] """The solution to stage 4: all of figure 2 of the Raft paper."""
# [5] """The solution to stage 5: figure 2 of the Raft paper, and snapshots."""
# [from 6]
"""The solution to stage 6: figure 2 of the Raft paper, snapshots and clients' sessions."""
# [from 1]

# [from 6]
# The set of nodes is fixed, peers are trusted, and sessions never expire.
# [from 1]
# Labels such as E3 name the rules on the book's page "Raft on one page".

from enum import Enum, auto

# [1-5] from course import (  # noqa: F401
# [from 6]
from course import (
    # [from 1]
    AppendEntries,
    AppendEntriesResponse,
    Command,
    Disk,
    Entry,
    InstallSnapshot,
    InstallSnapshotResponse,
    Io,
    Message,
    NotLeader,
    RequestVote,
    RequestVoteResponse,
    Session,
    Snapshot,
    Value,
    serve,
)

# How long a node waits for a leader, in milliseconds. A random choice makes split votes rare.
ELECTION_TIMEOUT = range(150, 300)
# Short enough that one lost heartbeat does not cause an election.
HEARTBEAT_INTERVAL = 50
# [from 2]
# The most entries in one message.
MAX_ENTRIES = 64
# [from 1]


class Role(Enum):
    FOLLOWER = auto()
    CANDIDATE = auto()
    LEADER = auto()


class Raft:
    """One node of the cluster. `peers` are the other nodes."""

    def __init__(self, io: Io, node_id: int, peers: list[int], disk: Disk) -> None:
        self.io = io
        self.id = node_id
        self.peers = peers

        # [1-3] self.current_term = 0
        # [1-3] self.voted_for: int | None = None
        # [2-3] self.log: list[Entry] = []
        # [4] # Saved whenever it changes (P1).
        # [from 5]
        # Saved whenever it changes (P1). The log holds the entries after the snapshot.
        # [from 4]
        self.current_term = disk.current_term
        self.voted_for = disk.voted_for
        # [from 5]
        self.snapshot = disk.snapshot
        # [from 4]
        self.log = disk.log
        # [from 1]

        self.role = Role.FOLLOWER
        # [from 2]
        # The leader of the current term, if it is known. Clients are sent there.
        self.leader: int | None = None
        # [from 1]
        self.election_deadline = io.now() + io.random(ELECTION_TIMEOUT)
        # [2-4] self.commit_index = self.last_applied = 0
        # [from 5]
        self.commit_index = self.last_applied = disk.snapshot.last_index
        # [from 6]
        # Part of the replicated state: it changes only when an entry or a snapshot is applied.
        self.sessions = dict(disk.snapshot.sessions)
        # [from 5]
        io.restore(disk.snapshot)
        # [from 1]

        # A candidate's votes in the current term, including its own.
        self.votes: set[int] = set()
        self.heartbeat_deadline = 0
        # [from 2]
        # A leader's guess at the first entry that each follower lacks.
        self.next_index: dict[int, int] = {}
        # The last entry that each follower has acknowledged to this leader.
        self.match_index: dict[int, int] = {}
        # [from 1]

    def tick(self) -> None:
        if self.role is Role.LEADER:
            if self.io.now() >= self.heartbeat_deadline:
                self.broadcast()
        elif self.io.now() >= self.election_deadline:
            self.start_election()

    def receive(self, sender: int, message: Message) -> None:
        # After this, no handler sees a term that is newer than its own.
        if message.term > self.current_term:
            self.adopt_term(message.term)
        match message:
            case RequestVote():
                self.on_request_vote(sender, message)
            case RequestVoteResponse():
                self.on_vote_response(sender, message)
            case AppendEntries():
                self.on_append_entries(sender, message)
            # [from 2]
            case AppendEntriesResponse():
                self.on_append_response(sender, message)
            # [from 5]
            case InstallSnapshot():
                self.on_install_snapshot(sender, message)
            case InstallSnapshotResponse():
                self.on_snapshot_response(sender, message)
                # [from 1]

    def request(self, command: Command) -> None:
        # [1] pass
        # [from 2]
        if self.role is not Role.LEADER:
            self.io.reply(command, NotLeader(self.leader))
            return
        # [from 6]
        # A read takes the same path as a write: committing it proves that this node still
        # leads (K2).
        # [from 2]
        self.propose(command)
        # [from 1]

    def compact(self) -> None:
        # [1-4] pass
        # [from 5]
        """S1."""
        index = self.last_applied
        if index > self.snapshot.last_index:
            # [5] self.keep_snapshot(Snapshot(index, self.term_at(index), self.io.values()))
            # [from 6]
            sessions = dict(self.sessions)
            self.keep_snapshot(Snapshot(index, self.term_at(index), self.io.values(), sessions))
            # [from 1]

    # Terms and elections (sections 5.1 and 5.2).

    def majority(self) -> int:
        """How many nodes are more than half of the cluster."""
        return (len(self.peers) + 1) // 2 + 1

    def restart_election_timer(self) -> None:
        self.election_deadline = self.io.now() + self.io.random(ELECTION_TIMEOUT)

    def adopt_term(self, term: int) -> None:
        """T1. A newer term alone does not restart a running timer (E2)."""
        if self.role is Role.LEADER:
            self.restart_election_timer()
        self.role = Role.FOLLOWER
        # [from 2]
        self.leader = None
        # [from 1]
        self.current_term = term
        self.voted_for = None
        # [from 4]
        self.io.save_term_and_vote(self.current_term, self.voted_for)
        # [from 1]

    def start_election(self) -> None:
        """E1."""
        self.role = Role.CANDIDATE
        # [from 2]
        self.leader = None
        # [from 1]
        self.current_term += 1
        self.voted_for = self.id
        # [from 4]
        self.io.save_term_and_vote(self.current_term, self.voted_for)
        # [from 1]
        self.votes = {self.id}
        self.restart_election_timer()
        for peer in self.peers:
            # [1-2] self.io.send(peer, RequestVote(self.current_term))
            # [from 3]
            self.io.send(peer, RequestVote(self.current_term, self.last_index(), self.last_term()))
            # [from 1]

    def on_request_vote(self, sender: int, request: RequestVote) -> None:
        # [1-2] """T2 and E3."""
        # [1-2] is_free = self.voted_for in (None, sender)
        # [1-2] vote_granted = request.term == self.current_term and is_free
        # [from 3]
        """T2, E3 and E4."""
        candidate_log = (request.last_log_term, request.last_log_index)
        vote_granted = (
            request.term == self.current_term
            and self.voted_for in (None, sender)
            and candidate_log >= (self.last_term(), self.last_index())
        )
        # [from 1]
        if vote_granted:
            self.voted_for = sender
            # [from 4]
            self.io.save_term_and_vote(self.current_term, self.voted_for)
            # [from 1]
            self.restart_election_timer()
        self.io.send(sender, RequestVoteResponse(self.current_term, vote_granted))

    def on_vote_response(self, sender: int, response: RequestVoteResponse) -> None:
        """E5. The votes are a set, because a response can arrive twice."""
        if self.role is not Role.CANDIDATE or response.term != self.current_term:
            return
        if response.vote_granted:
            self.votes.add(sender)
        if len(self.votes) >= self.majority():
            self.become_leader()

    def become_leader(self) -> None:
        self.role = Role.LEADER
        # [from 2]
        # What this node learned in an earlier term as the leader may no longer be true.
        self.next_index = dict.fromkeys(self.peers, self.last_index() + 1)
        self.match_index = dict.fromkeys(self.peers, 0)
        # [1-2] self.broadcast()
        # [from 3]
        # With a no-op, entries of earlier terms do not have to wait for the next command (C2).
        self.propose(None)
        # [from 1]

    # [1] def follow(self) -> None:
    # [from 2]
    def follow(self, leader: int) -> None:
        # [from 1]
        """The leader of the current term has been heard from (E2, E5)."""
        self.role = Role.FOLLOWER
        # [from 2]
        self.leader = leader
        # [from 1]
        self.restart_election_timer()

    # [1] # Heartbeats (section 5.2).
    # [1]
    # [from 2]
    # Replication: the leader's side (section 5.3).

    def propose(self, command: Command | None) -> None:
        """R1."""
        self.write_log(self.last_index() + 1, [Entry(self.current_term, command)])
        self.broadcast()

    # [from 1]
    def broadcast(self) -> None:
        # [1] """E6."""
        # [from 2]
        """E6. A heartbeat also repeats whatever has not been acknowledged."""
        # [from 1]
        self.heartbeat_deadline = self.io.now() + HEARTBEAT_INTERVAL
        for peer in self.peers:
            self.replicate_to(peer)

    def replicate_to(self, peer: int) -> None:
        # [1] self.io.send(peer, AppendEntries(self.current_term))
        # [1]
        # [2-4] """R2."""
        # [from 5]
        """R2 and S2."""
        # [from 2]
        next_index = self.next_index[peer]
        # [from 5]
        if next_index <= self.snapshot.last_index:
            self.io.send(peer, InstallSnapshot(self.current_term, self.snapshot))
            return
        # [from 2]
        start = self.position(next_index)
        request = AppendEntries(
            term=self.current_term,
            prev_log_index=next_index - 1,
            prev_log_term=self.term_at(next_index - 1),
            entries=self.log[start : start + MAX_ENTRIES],
            leader_commit=self.commit_index,
        )
        self.io.send(peer, request)

    def on_append_response(self, sender: int, response: AppendEntriesResponse) -> None:
        """R5. A response can be late or a duplicate, so only one with news has any effect."""
        if self.role is not Role.LEADER or response.term != self.current_term:
            return
        if response.success:
            self.record_match(sender, response.match_index)
            return
        # In a refusal, `match_index` is the last index at which the logs could match.
        next_index = max(response.match_index, self.match_index[sender]) + 1
        if next_index < self.next_index[sender]:
            self.next_index[sender] = next_index
            self.replicate_to(sender)

    def record_match(self, peer: int, index: int) -> None:
        """`peer` has the leader's entries up to `index`."""
        if index <= self.match_index[peer]:
            return
        self.match_index[peer] = index
        self.next_index[peer] = index + 1
        self.advance_commit_index()
        if index < self.last_index():
            self.replicate_to(peer)

    def advance_commit_index(self) -> None:
        # [2] """C1."""
        # [from 3]
        """C1 and C2."""
        # [from 2]
        index = sorted([*self.match_index.values(), self.last_index()])[-self.majority()]
        # [2] if index > self.commit_index:
        # [from 3]
        # An entry of an earlier term can be overwritten even if a majority has it (figure 8).
        if index > self.commit_index and self.term_at(index) == self.current_term:
            # [from 2]
            self.commit(index)

    # Replication: the follower's side (section 5.3).

    # [from 1]
    def on_append_entries(self, sender: int, request: AppendEntries) -> None:
        term = self.current_term
        # The response tells a leader of an older term about the newer one (T2).
        if request.term < term:
            self.io.send(sender, AppendEntriesResponse(term, success=False))
            return
        # [1] self.follow()
        # [1] self.io.send(sender, AppendEntriesResponse(term, success=True))
        # [from 2]
        self.follow(sender)

        # R3.
        if not self.contains(request.prev_log_index, request.prev_log_term):
            hint = min(request.prev_log_index - 1, self.last_index())
            self.io.send(sender, AppendEntriesResponse(term, success=False, match_index=hint))
            return
        self.merge(request.prev_log_index + 1, request.entries)

        # C3. Entries beyond this request may be left over from another leader.
        covered = request.prev_log_index + len(request.entries)
        self.commit(min(request.leader_commit, covered))
        self.io.send(sender, AppendEntriesResponse(term, success=True, match_index=covered))

    def merge(self, first: int, entries: list[Entry]) -> None:
        """R4. A late request must not remove newer entries, so only a conflict cuts the log."""
        for offset, entry in enumerate(entries):
            if not self.contains(first + offset, entry.term):
                self.write_log(first + offset, entries[offset:])
                return

    # [2-5] # Applying entries (section 5.3).
    # [from 6]
    # Applying entries, and answering clients (sections 5.3 and 8).
    # [from 2]

    def commit(self, index: int) -> None:
        """C4. The entries up to `index` are committed."""
        self.commit_index = max(self.commit_index, index)
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.apply(self.last_applied)

    def apply(self, index: int) -> None:
        # [2-5] """Every node replies, but only the one at which the client waits is heard."""
        # [from 6]
        """K1. Every node replies, but only the one at which the client waits is heard."""
        # [from 2]
        entry = self.log[self.position(index)]
        command = entry.command
        if command is None:
            return
        # [2-5] self.io.reply(command, Value(self.io.apply(index, entry)))
        # [from 6]
        # A retry puts a command into the log again. All nodes skip the same copies.
        session = self.sessions.get(command.client)
        if session is None or command.sequence > session.sequence:
            session = Session(command.sequence, self.io.apply(index, entry))
            self.sessions[command.client] = session
        # A client that has begun a later command no longer waits for this one.
        if command.sequence == session.sequence:
            self.io.reply(command, Value(session.result))
            # [from 2]

    # [from 5]
    # Snapshots (section 7).

    def on_install_snapshot(self, sender: int, request: InstallSnapshot) -> None:
        """S3."""
        if request.term < self.current_term:
            self.io.send(sender, InstallSnapshotResponse(self.current_term))
            return
        self.follow(sender)

        snapshot = request.snapshot
        # A late snapshot would take the state machine back in time.
        if snapshot.last_index > self.commit_index:
            self.commit_index = self.last_applied = snapshot.last_index
            # [from 6]
            self.sessions = dict(snapshot.sessions)
            # [from 5]
            self.keep_snapshot(snapshot)
            self.io.restore(snapshot)
        self.io.send(sender, InstallSnapshotResponse(self.current_term, snapshot.last_index))

    def on_snapshot_response(self, sender: int, response: InstallSnapshotResponse) -> None:
        # The index comes from the response, because this node may have a newer snapshot by now.
        if self.role is Role.LEADER and response.term == self.current_term:
            self.record_match(sender, response.match_index)

    def keep_snapshot(self, snapshot: Snapshot) -> None:
        """Replaces the snapshot with a newer one, and discards the entries that it covers."""
        if self.contains(snapshot.last_index, snapshot.last_term):
            # The later entries must stay: a leader may have counted them.
            del self.log[: self.position(snapshot.last_index) + 1]
        else:
            self.log.clear()
        self.snapshot = snapshot
        self.io.save_snapshot(snapshot, self.log)

    # [from 2]
    # The log.

    def position(self, index: int) -> int:
        """Where the entry at `index` belongs in `log`."""
        # A negative position would silently count from the end of the list.
        # [2-4] assert index > 0, f"index {index} is out of range"
        # [2-4] return index - 1
        # [from 5]
        assert index > self.snapshot.last_index, f"index {index} is out of range"
        return index - self.snapshot.last_index - 1
        # [from 2]

    def last_index(self) -> int:
        # [2-4] return len(self.log)
        # [from 5]
        return self.snapshot.last_index + len(self.log)
        # [from 2]

    # [from 3]
    def last_term(self) -> int:
        return self.term_at(self.last_index())

    # [from 2]
    def term_at(self, index: int) -> int:
        # [2-4] """The term of the entry at `index`, which is in the log or is 0."""
        # [2-4] if index == 0:
        # [2-4]     return 0
        # [from 5]
        """The term of the entry at `index`, which is in the log or is the snapshot's last."""
        if index == self.snapshot.last_index:
            return self.snapshot.last_term
        # [from 2]
        return self.log[self.position(index)].term

    def contains(self, index: int, term: int) -> bool:
        """Whether this node has the leader's entry with this index and term."""
        # [from 5]
        # A snapshot covers only committed entries, and every later leader has those.
        if index < self.snapshot.last_index:
            return True
        # [from 2]
        return index <= self.last_index() and self.term_at(index) == term

    def write_log(self, first: int, entries: list[Entry]) -> None:
        """Replaces the entries from index `first` on."""
        self.log[self.position(first) :] = entries
        # [from 4]
        self.io.save_entries(first, entries)
        # [from 1]


if __name__ == "__main__":
    serve(Raft)
