// [source] This file runs as stage 6. To read a stage, run `raft-grader solution raft.N`.
// [source] tools/exercise/src/course/solutions.rs explains the markers in square brackets.
// [1] // The solution to stage 1: elections and heartbeats.
// [2] // The solution to stage 2: elections and log replication.
// [3] // The solution to stage 3: replication, the election restriction and the commit rule.
// [4] // The solution to stage 4: all of figure 2 of the Raft paper.
// [5] // The solution to stage 5: figure 2 of the Raft paper, and snapshots.
// [from 6]
// The solution to stage 6: figure 2 of the Raft paper, snapshots and clients' sessions.
// [from 1]
//
// [from 6]
// The set of nodes is fixed, peers are trusted, and sessions never expire.
// [from 1]
// Labels such as E3 name the rules on the book's page "Raft on one page".
package main

// [1] import "raft/course"
// [1]
// [from 2]
import (
	"sort"

	"raft/course"
)

// The most entries in one message.
const maxEntries = 64

// [from 1]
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

	// [from 4]
	// Saved whenever it changes (P1).
	// [from 1]
	currentTerm int
	votedFor    course.NodeID
	// [2-4] // The entry with index 1 is log[0].
	// [from 5]
	// Replaces the entries up to its LastIndex.
	snapshot course.Snapshot
	// The entries after the snapshot.
	// [from 2]
	log []course.Entry
	// [from 1]

	// [from 4]
	// Lost in a crash.
	// [from 1]
	role role
	// [from 2]
	// The leader of the current term, if it is known.
	leaderID course.NodeID
	// [from 1]
	// When a follower or a candidate starts the next election.
	electionDeadline int
	// [from 2]
	// How far the log is committed, and how far it is applied.
	commitIndex int
	lastApplied int
	// [from 6]
	// Changes only when an entry or a snapshot is applied.
	sessions course.Sessions
	// [from 1]

	votes             map[course.NodeID]bool // a candidate's votes in this term, with its own
	heartbeatDeadline int                    // when a leader sends the next heartbeats
	// [from 2]

	nextIndex  map[course.NodeID]int // a guess at the first entry that a follower lacks
	matchIndex map[course.NodeID]int // the last entry that a follower has acknowledged
	// [from 1]
}

func start(io *course.IO, id course.NodeID, peers []course.NodeID, disk course.Disk) *Raft {
	// [1-3] r := &Raft{io: io, id: id, peers: peers, votedFor: course.None, role: follower}
	// [4] r := &Raft{io: io, id: id, peers: peers}
	// [4] r.currentTerm, r.votedFor, r.log = disk.CurrentTerm, disk.VotedFor, disk.Log
	// [from 5]
	r := &Raft{
		io:          io,
		id:          id,
		peers:       peers,
		currentTerm: disk.CurrentTerm,
		votedFor:    disk.VotedFor,
		snapshot:    disk.Snapshot,
		log:         disk.Log,
	}
	r.restoreSnapshot()
	// [from 1]
	r.restartElectionTimer()
	return r
}

// Tick checks the timers.
func (r *Raft) Tick() {
	switch {
	case r.role == leader && r.io.Now() >= r.heartbeatDeadline:
		r.broadcast()
	case r.role != leader && r.io.Now() >= r.electionDeadline:
		r.startElection()
	}
}

// Receive handles a message from another node.
func (r *Raft) Receive(from course.NodeID, message course.Message) {
	// After this, no handler sees a term that is newer than its own.
	if message.SenderTerm() > r.currentTerm {
		r.adoptTerm(message.SenderTerm())
	}
	switch m := message.(type) {
	case course.RequestVote:
		r.onRequestVote(from, m)
	case course.RequestVoteResponse:
		r.onVoteResponse(from, m)
	case course.AppendEntries:
		r.onAppendEntries(from, m)
	// [from 2]
	case course.AppendEntriesResponse:
		r.onAppendResponse(from, m)
	// [from 5]
	case course.InstallSnapshot:
		r.onInstallSnapshot(from, m)
	case course.InstallSnapshotResponse:
		r.onSnapshotResponse(from, m)
		// [from 1]
	}
}

// Request handles a client's command.
// [from 6]
// A read takes the same path as a write: committing it proves that this node still leads (K2).
// [from 1]
func (r *Raft) Request(command course.Command) {
	// [from 2]
	if r.role != leader {
		r.io.ReplyNotLeader(command, r.leaderID)
		return
	}
	r.propose(&command)
	// [from 1]
}

// [1-4] // Compact shortens the log.
// [1-4] func (r *Raft) Compact() {
// [1-4] }
// [1-4]
// [from 5]
// Compact replaces the applied entries with a snapshot (S1).
func (r *Raft) Compact() {
	if r.lastApplied == r.snapshot.LastIndex {
		return
	}
	// [5] r.keepSnapshot(course.Snapshot{
	// [5] 	LastIndex: r.lastApplied,
	// [5] 	LastTerm:  r.termAt(r.lastApplied),
	// [5] 	Values:    r.io.Values(),
	// [5] })
	// [from 6]
	r.keepSnapshot(course.Snapshot{
		LastIndex: r.lastApplied,
		LastTerm:  r.termAt(r.lastApplied),
		Values:    r.io.Values(),
		Sessions:  r.sessions.Clone(),
	})
	// [from 5]
}

// [from 1]
// Terms and elections (sections 5.1 and 5.2).

// majority returns how many nodes are more than half of the cluster.
func (r *Raft) majority() int {
	return (len(r.peers)+1)/2 + 1
}

func (r *Raft) restartElectionTimer() {
	r.electionDeadline = r.io.Now() + r.io.Random(minElectionTimeout, maxElectionTimeout)
}

// adoptTerm follows T1. A newer term alone does not restart a running timer (E2).
func (r *Raft) adoptTerm(term int) {
	if r.role == leader {
		r.restartElectionTimer()
	}
	// [1] r.role = follower
	// [from 2]
	r.role, r.leaderID = follower, course.None
	// [from 1]
	r.currentTerm, r.votedFor = term, course.None
	// [from 4]
	r.io.SaveTermAndVote(r.currentTerm, r.votedFor)
	// [from 1]
}

// startElection follows E1.
func (r *Raft) startElection() {
	// [1] r.role = candidate
	// [from 2]
	r.role, r.leaderID = candidate, course.None
	// [from 1]
	r.currentTerm++
	r.votedFor = r.id
	// [from 4]
	r.io.SaveTermAndVote(r.currentTerm, r.votedFor)
	// [from 1]
	r.votes = map[course.NodeID]bool{r.id: true}
	r.restartElectionTimer()
	for _, peer := range r.peers {
		// [1-2] r.io.Send(peer, course.RequestVote{Term: r.currentTerm})
		// [from 3]
		r.io.Send(peer, course.RequestVote{
			Term:         r.currentTerm,
			LastLogIndex: r.lastIndex(),
			LastLogTerm:  r.lastTerm(),
		})
		// [from 1]
	}
}

// [1-2] // onRequestVote follows T2 and E3.
// [from 3]
// onRequestVote follows T2, E3 and E4.
// [from 1]
func (r *Raft) onRequestVote(from course.NodeID, request course.RequestVote) {
	free := r.votedFor == course.None || r.votedFor == from
	// [1-2] granted := request.Term == r.currentTerm && free
	// [from 3]
	upToDate := request.LastLogTerm > r.lastTerm() ||
		request.LastLogTerm == r.lastTerm() && request.LastLogIndex >= r.lastIndex()
	granted := request.Term == r.currentTerm && free && upToDate
	// [from 1]
	if granted {
		r.votedFor = from
		// [from 4]
		r.io.SaveTermAndVote(r.currentTerm, r.votedFor)
		// [from 1]
		r.restartElectionTimer()
	}
	r.io.Send(from, course.RequestVoteResponse{Term: r.currentTerm, VoteGranted: granted})
}

// onVoteResponse follows E5. The votes are a set, because a response can arrive twice.
func (r *Raft) onVoteResponse(from course.NodeID, response course.RequestVoteResponse) {
	if r.role != candidate || response.Term != r.currentTerm || !response.VoteGranted {
		return
	}
	r.votes[from] = true
	if len(r.votes) >= r.majority() {
		r.becomeLeader()
	}
}

func (r *Raft) becomeLeader() {
	r.role = leader
	// [from 2]
	// What this node learned in an earlier term as the leader may no longer be true.
	r.nextIndex, r.matchIndex = map[course.NodeID]int{}, map[course.NodeID]int{}
	for _, peer := range r.peers {
		r.nextIndex[peer] = r.lastIndex() + 1
	}
	// [1-2] r.broadcast()
	// [from 3]
	// With a no-op, entries of earlier terms do not have to wait for the next command (C2).
	r.propose(nil)
	// [from 1]
}

// follow records that the leader of the current term has been heard from (E2, E5).
// [1] func (r *Raft) follow() {
// [1] 	r.role = follower
// [from 2]
func (r *Raft) follow(id course.NodeID) {
	r.role, r.leaderID = follower, id
	// [from 1]
	r.restartElectionTimer()
}

// [1] // Heartbeats (section 5.2).
// [1]
// [1] // broadcast follows E6.
// [from 2]
// Replication: the leader's side (section 5.3).

// propose follows R1.
func (r *Raft) propose(command *course.Command) {
	r.writeLog(r.lastIndex()+1, []course.Entry{{Term: r.currentTerm, Command: command}})
	r.broadcast()
}

// broadcast follows E6. A heartbeat also repeats whatever has not been acknowledged.
// [from 1]
func (r *Raft) broadcast() {
	r.heartbeatDeadline = r.io.Now() + heartbeatInterval
	for _, peer := range r.peers {
		r.replicateTo(peer)
	}
}

// [2-4] // replicateTo follows R2.
// [from 5]
// replicateTo follows R2 and S2.
// [from 1]
func (r *Raft) replicateTo(peer course.NodeID) {
	// [1] r.io.Send(peer, course.AppendEntries{Term: r.currentTerm})
	// [from 2]
	next := r.nextIndex[peer]
	// [from 5]
	if next <= r.snapshot.LastIndex {
		r.io.Send(peer, course.InstallSnapshot{Term: r.currentTerm, Snapshot: r.snapshot})
		return
	}
	// [from 2]
	lacking := r.log[r.position(next):]
	r.io.Send(peer, course.AppendEntries{
		Term:         r.currentTerm,
		PrevLogIndex: next - 1,
		PrevLogTerm:  r.termAt(next - 1),
		Entries:      lacking[:min(len(lacking), maxEntries)],
		LeaderCommit: r.commitIndex,
	})
	// [from 1]
}

// [from 2]
// onAppendResponse follows R5. A response can be late or a duplicate, so only one that brings news
// has any effect.
func (r *Raft) onAppendResponse(from course.NodeID, response course.AppendEntriesResponse) {
	if r.role != leader || response.Term != r.currentTerm {
		return
	}
	if response.Success {
		r.recordMatch(from, response.MatchIndex)
		return
	}
	// In a refusal, MatchIndex is the last index at which the logs could match.
	if next := max(response.MatchIndex, r.matchIndex[from]) + 1; next < r.nextIndex[from] {
		r.nextIndex[from] = next
		r.replicateTo(from)
	}
}

// recordMatch records that peer has the leader's entries up to index.
func (r *Raft) recordMatch(peer course.NodeID, index int) {
	if index <= r.matchIndex[peer] {
		return
	}
	r.matchIndex[peer], r.nextIndex[peer] = index, index+1
	r.advanceCommitIndex()
	if index < r.lastIndex() {
		r.replicateTo(peer)
	}
}

// [2] // advanceCommitIndex follows C1.
// [from 3]
// advanceCommitIndex follows C1 and C2.
// [from 2]
func (r *Raft) advanceCommitIndex() {
	stored := []int{r.lastIndex()}
	for _, peer := range r.peers {
		stored = append(stored, r.matchIndex[peer])
	}
	sort.Ints(stored)
	index := stored[len(stored)-r.majority()]
	// [2] if index > r.commitIndex {
	// [from 3]
	// An entry of an earlier term can be overwritten even if a majority has it (figure 8).
	if index > r.commitIndex && r.termAt(index) == r.currentTerm {
		// [from 2]
		r.commit(index)
	}
}

// Replication: the follower's side (section 5.3).

// [from 1]
func (r *Raft) onAppendEntries(from course.NodeID, request course.AppendEntries) {
	response := course.AppendEntriesResponse{Term: r.currentTerm}
	// The response tells a leader of an older term about the newer one (T2).
	if request.Term < r.currentTerm {
		r.io.Send(from, response)
		return
	}
	// [1] r.follow()
	// [1] response.Success = true
	// [from 2]
	r.follow(from)

	// R3.
	if !r.contains(request.PrevLogIndex, request.PrevLogTerm) {
		response.MatchIndex = min(request.PrevLogIndex-1, r.lastIndex())
		r.io.Send(from, response)
		return
	}
	r.merge(request.PrevLogIndex+1, request.Entries)

	// C3. Entries beyond this request may be left over from another leader.
	covered := request.PrevLogIndex + len(request.Entries)
	r.commit(min(request.LeaderCommit, covered))
	response.Success, response.MatchIndex = true, covered
	// [from 1]
	r.io.Send(from, response)
}

// [from 2]
// merge follows R4. A late request must not remove newer entries, so only a conflict cuts the log.
func (r *Raft) merge(first int, entries []course.Entry) {
	for offset, entry := range entries {
		if !r.contains(first+offset, entry.Term) {
			r.writeLog(first+offset, entries[offset:])
			return
		}
	}
}

// [2-5] // Applying entries (section 5.3).
// [from 6]
// Applying entries, and answering clients (sections 5.3 and 8).
// [from 2]

// commit applies the entries up to index, which are committed (C4).
func (r *Raft) commit(index int) {
	r.commitIndex = max(r.commitIndex, index)
	for r.lastApplied < r.commitIndex {
		r.lastApplied++
		r.apply(r.lastApplied)
	}
}

// [2-5] // apply runs an entry. Every node replies, but only the one at which the client waits is heard.
// [from 6]
// apply follows K1. Every node replies, but only the one at which the client waits is heard.
// [from 2]
func (r *Raft) apply(index int) {
	entry := r.log[r.position(index)]
	if entry.Command == nil {
		return
	}
	command := *entry.Command
	// [2-5] r.io.Reply(command, r.io.Apply(index, entry))
	// [from 6]
	// A retry puts a command into the log again. All nodes skip the same copies.
	session := r.sessions[command.Client]
	if command.Sequence > session.Sequence {
		session = course.Session{Sequence: command.Sequence, Result: r.io.Apply(index, entry)}
		r.sessions[command.Client] = session
	}
	// A client that has begun a later command no longer waits for this one.
	if command.Sequence == session.Sequence {
		r.io.Reply(command, session.Result)
	}
	// [from 2]
}

// [from 5]
// Snapshots (section 7).

// onInstallSnapshot follows S3.
func (r *Raft) onInstallSnapshot(from course.NodeID, request course.InstallSnapshot) {
	response := course.InstallSnapshotResponse{Term: r.currentTerm}
	if request.Term < r.currentTerm {
		r.io.Send(from, response)
		return
	}
	r.follow(from)

	// A late snapshot would take the state machine back in time.
	if request.Snapshot.LastIndex > r.commitIndex {
		r.keepSnapshot(request.Snapshot)
		r.restoreSnapshot()
	}
	response.MatchIndex = request.Snapshot.LastIndex
	r.io.Send(from, response)
}

func (r *Raft) onSnapshotResponse(from course.NodeID, response course.InstallSnapshotResponse) {
	// The index comes from the response, because this node may have a newer snapshot by now.
	if r.role == leader && response.Term == r.currentTerm {
		r.recordMatch(from, response.MatchIndex)
	}
}

// keepSnapshot replaces the snapshot with a newer one, and discards the entries that it covers.
func (r *Raft) keepSnapshot(snapshot course.Snapshot) {
	if r.contains(snapshot.LastIndex, snapshot.LastTerm) {
		// The later entries must stay: a leader may have counted them.
		r.log = r.log[r.position(snapshot.LastIndex)+1:]
	} else {
		r.log = nil
	}
	r.snapshot = snapshot
	r.io.SaveSnapshot(r.snapshot, r.log)
}

// restoreSnapshot sets the replicated state to that of the snapshot.
func (r *Raft) restoreSnapshot() {
	r.commitIndex, r.lastApplied = r.snapshot.LastIndex, r.snapshot.LastIndex
	// [from 6]
	r.sessions = r.snapshot.Sessions.Clone()
	// [from 5]
	r.io.Restore(r.snapshot)
}

// [from 2]
// The log.

// [2-4] // position returns where the entry at index, which is at least 1, belongs in r.log.
// [2-4] func (r *Raft) position(index int) int {
// [2-4] 	return index - 1
// [from 5]
// position returns where the entry at index, which is after the snapshot, belongs in r.log.
func (r *Raft) position(index int) int {
	return index - r.snapshot.LastIndex - 1
	// [from 2]
}

func (r *Raft) lastIndex() int {
	// [2-4] return len(r.log)
	// [from 5]
	return r.snapshot.LastIndex + len(r.log)
	// [from 2]
}

// [from 3]
func (r *Raft) lastTerm() int {
	return r.termAt(r.lastIndex())
}

// [2-4] // termAt returns the term of the entry at index, which is in the log or is 0.
// [2-4] func (r *Raft) termAt(index int) int {
// [2-4] 	if index == 0 {
// [2-4] 		return 0
// [from 5]
// termAt returns the term of the entry at index, which is in the log or is the snapshot's last.
func (r *Raft) termAt(index int) int {
	if index == r.snapshot.LastIndex {
		return r.snapshot.LastTerm
		// [from 2]
	}
	return r.log[r.position(index)].Term
}

// contains reports whether this node has the leader's entry with this index and term.
func (r *Raft) contains(index, term int) bool {
	// [from 5]
	// A snapshot covers only committed entries, and every later leader has those.
	if index < r.snapshot.LastIndex {
		return true
	}
	// [from 2]
	return index <= r.lastIndex() && r.termAt(index) == term
}

// writeLog replaces the entries from index first on.
func (r *Raft) writeLog(first int, entries []course.Entry) {
	r.log = append(r.log[:r.position(first)], entries...)
	// [from 4]
	r.io.SaveEntries(first, entries)
	// [from 2]
}

// Go has min and max built in only from version 1.21.

func min(a, b int) int {
	if a < b {
		return a
	}
	return b
}

func max(a, b int) int {
	if a > b {
		return a
	}
	return b
}
