// My Raft engine.
//
// This file is yours: add fields and functions as you like. The messages and the methods of IO are
// documented in course/course.go. Labels such as E3 name the rules on the book's page "Raft on one
// page".
//
// The same calls must lead to the same outputs. So use no goroutines or global variables, take time
// and randomness only from IO, and send in the order of peers, because that of a map is random.
//
// Import "sort" when stage 2 needs it: Go rejects an unused import. With the version in go.mod,
// min and max are not built in.
package main

import "raft/course"

// Times are in milliseconds.
const (
	// How long a node waits for a leader. A random choice makes split votes rare.
	minElectionTimeout, maxElectionTimeout = 150, 300
	// Short enough that one lost heartbeat does not cause an election.
	heartbeatInterval = 50
)

type role int

const (
	follower role = iota
	candidate
	leader
)

func main() {
	course.Serve(start)
}

// Raft is one node of the cluster.
type Raft struct {
	io    *course.IO
	id    course.NodeID
	peers []course.NodeID // the other nodes

	currentTerm int
	votedFor    course.NodeID

	role             role
	electionDeadline int // when a follower or a candidate starts the next election

	votes             map[course.NodeID]bool // a candidate's votes in this term, with its own
	heartbeatDeadline int                    // when a leader sends the next heartbeats
}

func start(io *course.IO, id course.NodeID, peers []course.NodeID, disk course.Disk) *Raft {
	// Stage 4: continue from disk (P2).
	r := &Raft{io: io, id: id, peers: peers, votedFor: course.None, role: follower}
	r.restartElectionTimer()
	return r
}

// Tick checks the timers.
func (r *Raft) Tick() {
	// Stage 1: when its deadline has passed, a leader sends heartbeats (E6), and any other node
	// starts an election (E1).
}

// Receive handles a message from another node.
func (r *Raft) Receive(from course.NodeID, message course.Message) {
	// Stage 1: first of all, adopt message.SenderTerm() if it is newer (T1).

	// Stage 2: AppendEntriesResponse.
	// Stage 5: InstallSnapshot and InstallSnapshotResponse.
	switch m := message.(type) {
	case course.RequestVote:
		r.onRequestVote(from, m)
	case course.RequestVoteResponse:
		r.onVoteResponse(from, m)
	case course.AppendEntries:
		r.onAppendEntries(from, m)
	}
}

// Request handles a client's command.
func (r *Raft) Request(command course.Command) {
	// Stage 2: a leader appends the command to its log (R1).
}

// Compact shortens the log.
func (r *Raft) Compact() {
	// Stage 5: replace the applied entries with a snapshot (S1).
}

// majority returns how many nodes are more than half of the cluster.
func (r *Raft) majority() int {
	return (len(r.peers)+1)/2 + 1
}

func (r *Raft) restartElectionTimer() {
	r.electionDeadline = r.io.Now() + r.io.Random(minElectionTimeout, maxElectionTimeout)
}

func (r *Raft) onRequestVote(from course.NodeID, request course.RequestVote) {
	// Stage 1: decide whether the sender gets this node's vote (T2, E2, E3).
	r.io.Send(from, course.RequestVoteResponse{Term: r.currentTerm, VoteGranted: false})
}

func (r *Raft) onVoteResponse(from course.NodeID, response course.RequestVoteResponse) {
	// Stage 1: count the vote, and become the leader with a majority (T2, E5, E6).
}

func (r *Raft) onAppendEntries(from course.NodeID, request course.AppendEntries) {
	// Stage 1: follow the leader of the current term, and refuse an older one (T2, E2, E5).
	// Stage 2: add the entries to the log (R3, R4, C3).
}
