// Package course is what an engine of the course "Write Raft yourself" is written against.
//
// An engine has no goroutines, locks, clock, sockets or files. A host calls it, and it acts only
// through IO. The names are those of figure 2 of the Raft paper. The first entry of a log has
// index 1. You do not need to change this package.
package course

import "encoding/json"

// A Node is one member of a cluster. The host makes one call at a time. Many nodes share a
// process, so keep all state in the value.
type Node interface {
	// Tick is called every 10 ms, or later if the machine is busy.
	Tick()
	// Receive handles a message. Messages can be lost, delayed, reordered and duplicated.
	Receive(from NodeID, message Message)
	// Request handles a client's command (from stage 2).
	Request(command Command)
	// Compact replaces the applied entries with a snapshot (from stage 5).
	Compact()
}

// A NodeID is the number of a node, from 1.
type NodeID int

// None stands for no node: no vote, or an unknown leader.
const None NodeID = 0

// A ClientID is the number of a client.
type ClientID uint64

// A Kind says what an Operation does.
type Kind string

// The kinds of operation. A key that was never written has the empty value.
const (
	Get    Kind = "Get"
	Put    Kind = "Put"
	Append Kind = "Append"
)

// An Operation reads or writes a key. Its result is the key's value afterwards.
type Operation struct {
	Kind       Kind
	Key, Value string
}

// A Command is a client's request. A client numbers its commands from 1, and a retry has the same
// number.
type Command struct {
	Client    ClientID  `json:"client"`
	Sequence  int       `json:"sequence"`
	Operation Operation `json:"operation"`
}

// An Entry is an element of the log. The Command of a no-op is nil. Compare entries by their
// terms, because == would compare the pointers.
type Entry struct {
	Term    int      `json:"term"`
	Command *Command `json:"command"`
}

// A Session describes the last command that was executed for a client.
type Session struct {
	Sequence int    `json:"sequence"`
	Result   string `json:"result"`
}

// Sessions holds a Session for each client.
type Sessions map[ClientID]Session

// Clone returns a copy, which is never nil. A snapshot must not share a map that changes later.
func (s Sessions) Clone() Sessions { return clone(s) }

// A Snapshot is the state after the entries up to LastIndex. Sessions is empty until stage 6.
type Snapshot struct {
	LastIndex int               `json:"last_index"`
	LastTerm  int               `json:"last_term"`
	Values    map[string]string `json:"values"`
	Sessions  Sessions          `json:"sessions"`
}

// A Disk is what survives a crash. Log[0] has the index Snapshot.LastIndex + 1.
type Disk struct {
	CurrentTerm int      `json:"current_term"`
	VotedFor    NodeID   `json:"voted_for"`
	Snapshot    Snapshot `json:"snapshot"`
	Log         []Entry  `json:"log"`
}

// A Message is a value of one of the eight types below.
type Message interface {
	// SenderTerm returns the field Term: the sender's current term at the moment of sending.
	SenderTerm() int
}

// RequestVote asks for a vote, and names the candidate's last entry.
type RequestVote struct {
	Term         int `json:"term"`
	LastLogIndex int `json:"last_log_index"`
	LastLogTerm  int `json:"last_log_term"`
}

// RequestVoteResponse says whether the candidate has the sender's vote in this term.
type RequestVoteResponse struct {
	Term        int  `json:"term"`
	VoteGranted bool `json:"vote_granted"`
}

// AppendEntries carries the leader's entries after PrevLogIndex. Without any, it is a heartbeat.
type AppendEntries struct {
	Term         int     `json:"term"`
	PrevLogIndex int     `json:"prev_log_index"`
	PrevLogTerm  int     `json:"prev_log_term"`
	Entries      []Entry `json:"entries"`
	LeaderCommit int     `json:"leader_commit"`
}

// AppendEntriesResponse says, on success, that the logs are equal up to MatchIndex. In a refusal,
// MatchIndex is yours to use, but must not be negative.
type AppendEntriesResponse struct {
	Term       int  `json:"term"`
	Success    bool `json:"success"`
	MatchIndex int  `json:"match_index"`
}

// InstallSnapshot carries the leader's snapshot, in place of entries that it has discarded.
type InstallSnapshot struct {
	Term     int      `json:"term"`
	Snapshot Snapshot `json:"snapshot"`
}

// InstallSnapshotResponse says that the follower has everything up to MatchIndex, which is 0 in a
// refusal.
type InstallSnapshotResponse struct {
	Term       int `json:"term"`
	MatchIndex int `json:"match_index"`
}

// ConfirmLeader asks whether the sender still leads. It is only for reads that bypass the log.
type ConfirmLeader struct {
	Term  int `json:"term"`
	Round int `json:"round"`
}

// ConfirmLeaderResponse confirms Round, which is 0 in a refusal.
type ConfirmLeaderResponse struct {
	Term  int `json:"term"`
	Round int `json:"round"`
}

func (m RequestVote) SenderTerm() int             { return m.Term }
func (m RequestVoteResponse) SenderTerm() int     { return m.Term }
func (m AppendEntries) SenderTerm() int           { return m.Term }
func (m AppendEntriesResponse) SenderTerm() int   { return m.Term }
func (m InstallSnapshot) SenderTerm() int         { return m.Term }
func (m InstallSnapshotResponse) SenderTerm() int { return m.Term }
func (m ConfirmLeader) SenderTerm() int           { return m.Term }
func (m ConfirmLeaderResponse) SenderTerm() int   { return m.Term }

// CustomMessage is a message of the engine's own kind, such as a pre-vote. The course needs none.
//
// Term and Role are the sender's current ones. The roles are "follower", "pre_candidate",
// "candidate" and "leader".
type CustomMessage struct {
	Kind string `json:"kind"`
	Term int    `json:"term"`
	Role string `json:"role"`
	Body string `json:"body"`
}

// CustomReceiver is what a node must also implement if it calls SendCustom.
type CustomReceiver interface {
	ReceiveCustom(from NodeID, message CustomMessage)
}

// IO is the clock, the network, the disk, the state machine and the clients of one node.
//
// Calls take effect in order, and keep no reference to their arguments. Each Save call is atomic,
// and is durable before the next call takes effect. A node can crash between any two calls.
type IO struct {
	now     int
	seed    uint64
	outputs []json.RawMessage
	values  map[string]string
}

// Now returns the time on this node's clock, in milliseconds.
func (io *IO) Now() int { return io.now }

// Random returns a number that is at least low and less than high. It panics if there is none.
func (io *IO) Random(low, high int) int {
	if low >= high {
		panic("Random: the range is empty")
	}
	// SplitMix64, so that a seed means the same run in every language.
	io.seed += 0x9e3779b97f4a7c15
	mixed := (io.seed ^ io.seed>>30) * 0xbf58476d1ce4e5b9
	mixed = (mixed ^ mixed>>27) * 0x94d049bb133111eb
	return low + int((mixed^mixed>>31)%uint64(high-low))
}

// Send sends a message to another node.
func (io *IO) Send(to NodeID, message Message) {
	io.output("send", object{"to": int(to), "message": encodeMessage(message)})
}

// SendCustom sends a message of the engine's own kind.
func (io *IO) SendCustom(to NodeID, message CustomMessage) {
	io.output("send_custom", object{"to": int(to), "message": message})
}

// Note adds a line of your own to the run that the grader shows. It is never judged.
func (io *IO) Note(text string) {
	io.output("note", object{"text": text})
}

// Apply executes a committed entry on the state machine, and returns its result (stage 2).
//
// Apply entries in order. You may leave out no-ops, reads and repeated commands. The state machine
// is empty after a crash.
func (io *IO) Apply(index int, entry Entry) string {
	io.output("apply", object{"index": index, "entry": entry})
	if entry.Command == nil {
		return ""
	}
	operation := entry.Command.Operation
	switch operation.Kind {
	case Put:
		io.values[operation.Key] = operation.Value
	case Append:
		io.values[operation.Key] += operation.Value
	}
	return io.values[operation.Key]
}

// Reply gives a command's result to its client, if the client waits at this node (stage 2).
func (io *IO) Reply(command Command, result string) {
	io.output("reply", object{"command": command, "answer": object{"Value": result}})
}

// ReplyNotLeader tells a client to ask another node: leader, unless that is None (stage 2).
func (io *IO) ReplyNotLeader(command Command, leader NodeID) {
	io.output("reply", object{"command": command, "answer": object{"NotLeader": leader}})
}

// SaveTermAndVote saves the current term and the vote in that term (stage 4).
func (io *IO) SaveTermAndVote(term int, votedFor NodeID) {
	io.output("save_term_and_vote", object{"term": term, "voted_for": votedFor})
}

// SaveEntries deletes the saved entries from index first on, and saves entries there (stage 4).
func (io *IO) SaveEntries(first int, entries []Entry) {
	io.output("save_entries", object{"first": first, "entries": nonNil(entries)})
}

// SaveSnapshot replaces the saved snapshot, and the saved log with the entries after it (stage 5).
func (io *IO) SaveSnapshot(snapshot Snapshot, log []Entry) {
	io.output("save_snapshot", object{"snapshot": snapshot.nonNil(), "log": nonNil(log)})
}

// Values returns a copy of the state machine's contents, for a snapshot (stage 5).
func (io *IO) Values() map[string]string { return clone(io.values) }

// Restore replaces the state machine's contents with those of snapshot (stage 5).
func (io *IO) Restore(snapshot Snapshot) {
	io.values = clone(snapshot.Values)
	io.output("restore", object{"snapshot": snapshot.nonNil()})
}

// Get returns a value of this node's state machine, which may be out of date (stage 6).
func (io *IO) Get(key string) string { return io.values[key] }

func clone[K comparable, V any](original map[K]V) map[K]V {
	copied := make(map[K]V, len(original))
	for key, value := range original {
		copied[key] = value
	}
	return copied
}
