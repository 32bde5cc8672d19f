// This file speaks the protocol of the book's page "The engine protocol".

package course

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"
)

const (
	version    = 1
	maxOutputs = 100_000
	// Endless recursion would otherwise take a gigabyte before it is reported.
	maxStackBytes = 16 << 20
)

type object = map[string]any

type call struct {
	Call     string
	Instance int
	Now      int
	Seed     uint64 `json:",string"`
	ID, From NodeID
	Peers    []NodeID
	Disk     Disk
	Message  anyMessage
	Command  Command
}

type response struct {
	Outputs []json.RawMessage `json:"outputs"`
	Error   string            `json:"error,omitempty"`
}

// Serve answers a host's calls until the input ends. start makes a node from its id, the ids of
// the other nodes, and what it saved before it crashed.
func Serve[N Node](start func(io *IO, id NodeID, peers []NodeID, disk Disk) N) {
	if input, err := os.Stdin.Stat(); err == nil && input.Mode()&os.ModeCharDevice != 0 {
		log.Fatal(`Run the engine with: raft-grader check raft.1 --run "go run ."`)
	}
	debug.SetMaxStack(maxStackBytes)
	calls, responses := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	// Keeps fmt.Println out of the protocol. The grader shows the last lines with a failure.
	os.Stdout = os.Stderr

	must(calls.Decode(new(object)))
	must(responses.Encode(object{"protocol": version}))

	ios, nodes := map[int]*IO{}, map[int]N{}
	for calls.More() {
		var c call
		must(calls.Decode(&c))
		if c.Call == "start" {
			ios[c.Instance] = &IO{values: map[string]string{}}
		}
		io := ios[c.Instance]
		io.now, io.seed, io.outputs = c.Now, c.Seed, nil
		failure := catchPanic(func() {
			switch c.Call {
			case "start":
				nodes[c.Instance] = start(io, c.ID, c.Peers, c.Disk)
			case "tick":
				nodes[c.Instance].Tick()
			case "receive":
				nodes[c.Instance].Receive(c.From, c.Message.value())
			case "receive_custom":
				any(nodes[c.Instance]).(CustomReceiver).ReceiveCustom(c.From, c.Message.CustomMessage)
			case "request":
				nodes[c.Instance].Request(c.Command)
			case "compact":
				nodes[c.Instance].Compact()
			}
		})
		must(responses.Encode(response{nonNil(io.outputs), failure}))
	}
}

func must(err error) {
	if err != nil {
		log.Fatal("cannot talk to the host: ", err)
	}
}

// catchPanic returns the message of f's panic and the innermost places in the engine's code, or "".
func catchPanic(f func()) (failure string) {
	defer func() {
		cause := recover()
		if cause == nil {
			return
		}
		var places []string
		for depth := 0; len(places) < 3; depth++ {
			_, file, line, ok := runtime.Caller(depth)
			if !ok {
				break
			}
			if !strings.Contains(file, "/runtime/") && !strings.HasSuffix(file, "course/protocol.go") {
				places = append(places, fmt.Sprintf("%s:%d", path.Base(file), line))
			}
		}
		failure = fmt.Sprintf("panic: %v, at %s", cause, strings.Join(places, ", called from "))
	}()
	f()
	return ""
}

// output encodes at once, because the engine may change the arguments afterwards.
func (io *IO) output(name string, fields object) {
	if len(io.outputs) > maxOutputs {
		panic(fmt.Sprintf("more than %d outputs in one call", maxOutputs))
	}
	encoded, err := json.Marshal(object{name: fields})
	must(err)
	io.outputs = append(io.outputs, encoded)
}

// In an anyMessage, exactly one field is set. A CustomMessage has no tag, so it is embedded.
type anyMessage struct {
	RequestVote             *RequestVote
	RequestVoteResponse     *RequestVoteResponse
	AppendEntries           *AppendEntries
	AppendEntriesResponse   *AppendEntriesResponse
	InstallSnapshot         *InstallSnapshot
	InstallSnapshotResponse *InstallSnapshotResponse
	ConfirmLeader           *ConfirmLeader
	ConfirmLeaderResponse   *ConfirmLeaderResponse
	CustomMessage
}

func (m anyMessage) value() Message {
	fields := reflect.ValueOf(m)
	for i := 0; i < fields.NumField(); i++ {
		if field := fields.Field(i); field.Kind() == reflect.Pointer && !field.IsNil() {
			return field.Elem().Interface().(Message)
		}
	}
	panic("the host sent an unknown message")
}

// encodeMessage also takes a pointer to a message, because that satisfies Message too.
func encodeMessage(message Message) object {
	value := reflect.Indirect(reflect.ValueOf(message))
	switch m := value.Interface().(type) {
	case AppendEntries:
		m.Entries = nonNil(m.Entries)
		message = m
	case InstallSnapshot:
		m.Snapshot = m.Snapshot.nonNil()
		message = m
	}
	return object{value.Type().Name(): message}
}

// nonNil keeps an empty slice from being encoded as null.
func nonNil[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}

func (s Snapshot) nonNil() Snapshot {
	if s.Values == nil {
		s.Values = map[string]string{}
	}
	if s.Sessions == nil {
		s.Sessions = Sessions{}
	}
	return s
}

// MarshalJSON encodes None as null.
func (id NodeID) MarshalJSON() ([]byte, error) {
	if id == None {
		return []byte("null"), nil
	}
	return json.Marshal(int(id))
}

type operands struct {
	Key   string  `json:"key"`
	Value *string `json:"value,omitempty"`
}

// MarshalJSON encodes the operation as an object whose only key is its kind.
func (o Operation) MarshalJSON() ([]byte, error) {
	fields := operands{Key: o.Key}
	if o.Kind != Get {
		fields.Value = &o.Value
	}
	encoded, err := json.Marshal(fields)
	return []byte(`{"` + string(o.Kind) + `":` + string(encoded) + "}"), err
}

// UnmarshalJSON is the reverse of MarshalJSON.
func (o *Operation) UnmarshalJSON(data []byte) error {
	var tagged map[Kind]struct{ Key, Value string }
	err := json.Unmarshal(data, &tagged)
	for kind, fields := range tagged {
		*o = Operation{kind, fields.Key, fields.Value}
	}
	return err
}
