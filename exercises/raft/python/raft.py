"""My Raft engine.

This file is yours: add attributes and methods as you like. The messages and the methods of `Io`
are documented in course.py. Labels such as E3 name the rules on the book's page "Raft on one page".

Many nodes share one process, so keep all state in `self`. Take time and randomness only from `io`.
"""

from enum import Enum, auto

from course import (  # noqa: F401 (the stages need all of these)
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

        # Stage 4: continue from `disk` (P2).
        self.current_term = 0
        self.voted_for: int | None = None

        self.role = Role.FOLLOWER
        # When a follower or a candidate starts the next election.
        self.election_deadline = io.now() + io.random(ELECTION_TIMEOUT)

        # A candidate's votes in the current term, including its own.
        self.votes: set[int] = set()
        # When a leader sends the next heartbeats.
        self.heartbeat_deadline = 0

    def tick(self) -> None:
        # Stage 1: when its deadline has passed, a leader sends heartbeats (E6), and any other
        # node starts an election (E1).
        pass

    def receive(self, sender: int, message: Message) -> None:
        # Stage 1: first of all, adopt `message.term` if it is newer (T1).

        match message:
            case RequestVote():
                self.on_request_vote(sender, message)
            case RequestVoteResponse():
                self.on_vote_response(sender, message)
            case AppendEntries():
                self.on_append_entries(sender, message)
            # Stage 2: AppendEntriesResponse.
            # Stage 5: InstallSnapshot and InstallSnapshotResponse.

    def request(self, command: Command) -> None:
        # Stage 2: a leader appends the command to its log (R1).
        pass

    def compact(self) -> None:
        # Stage 5: replace the applied entries with a snapshot (S1).
        pass

    def majority(self) -> int:
        """How many nodes are more than half of the cluster."""
        return (len(self.peers) + 1) // 2 + 1

    def restart_election_timer(self) -> None:
        self.election_deadline = self.io.now() + self.io.random(ELECTION_TIMEOUT)

    def on_request_vote(self, sender: int, request: RequestVote) -> None:
        # Stage 1: decide whether `sender` gets this node's vote (T2, E2, E3).
        self.io.send(sender, RequestVoteResponse(self.current_term, vote_granted=False))

    def on_vote_response(self, sender: int, response: RequestVoteResponse) -> None:
        # Stage 1: count the vote, and become the leader with a majority (T2, E5, E6).
        pass

    def on_append_entries(self, sender: int, request: AppendEntries) -> None:
        # Stage 1: follow the leader of the current term, and refuse an older one (T2, E2, E5).
        # Stage 2: add the entries to the log (R3, R4, C3).
        pass


if __name__ == "__main__":
    serve(Raft)
