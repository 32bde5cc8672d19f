"""What an engine of the course "Write Raft yourself" is written against. Needs Python 3.10.

An engine has no threads, clock, sockets or files. A host calls it, and it acts only through `Io`.
The names are those of figure 2 of the Raft paper. You do not need to change this file.
"""

import json
import sys
import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property, lru_cache, partial
from os.path import basename
from typing import Any, Protocol, get_args, get_origin, get_type_hints


class _Immutable:
    """A value that is encoded only once, however often it is sent."""

    @cached_property
    def _json(self) -> str:
        return _encode_fields(type(self), vars(self))


# Commands. The result of an operation is the key's value afterwards.


@dataclass(frozen=True)
class Get:
    """Reads a value. A key that was never written has the empty value."""

    key: str


@dataclass(frozen=True)
class Put:
    """Replaces a value."""

    key: str
    value: str


@dataclass(frozen=True)
class Append:
    """Adds to the end of a value."""

    key: str
    value: str


@dataclass(frozen=True)
class Command(_Immutable):
    """A client's request. A client numbers its commands from 1; a retry has the same number."""

    client: int
    sequence: int
    operation: Get | Put | Append


@dataclass(frozen=True)
class Value:
    """Tells a client that its command was executed."""

    result: str


@dataclass(frozen=True)
class NotLeader:
    """Tells a client to ask another node: `leader`, if it is known."""

    leader: int | None = None


# The log and the disk. The first entry has index 1.


@dataclass(frozen=True)
class Entry(_Immutable):
    """An entry of the log. A no-op has no command."""

    term: int
    command: Command | None = None


@dataclass(frozen=True)
class Session(_Immutable):
    """The number and the result of the last command that was executed for a client."""

    sequence: int = 0
    result: str = ""


@dataclass(frozen=True)
class Snapshot:
    """The state after the entries up to `last_index`. `sessions` is empty until stage 6."""

    last_index: int = 0
    last_term: int = 0
    values: dict[str, str] = field(default_factory=dict)
    sessions: dict[int, Session] = field(default_factory=dict)


@dataclass
class Disk:
    """What survives a crash. `log[0]` has the index `snapshot.last_index + 1`."""

    current_term: int
    voted_for: int | None
    snapshot: Snapshot
    log: list[Entry]


# Messages. Every `term` is the sender's current term at the moment of sending.


@dataclass
class RequestVote:
    """A candidate asks for a vote, and names its last entry."""

    term: int
    last_log_index: int = 0
    last_log_term: int = 0


@dataclass
class RequestVoteResponse:
    """Says whether the candidate has the sender's vote in this term."""

    term: int
    vote_granted: bool


@dataclass
class AppendEntries:
    """A leader sends the entries after `prev_log_index`. Without entries, it is a heartbeat."""

    term: int
    prev_log_index: int = 0
    prev_log_term: int = 0
    entries: list[Entry] = field(default_factory=list)
    leader_commit: int = 0


@dataclass
class AppendEntriesResponse:
    """On success, the logs are equal up to `match_index`. Otherwise, that field is yours to use."""

    term: int
    success: bool
    match_index: int = 0


@dataclass
class InstallSnapshot:
    """A leader sends its snapshot in place of entries that it has discarded."""

    term: int
    snapshot: Snapshot


@dataclass
class InstallSnapshotResponse:
    """The follower has everything up to `match_index`, which is 0 in a refusal."""

    term: int
    match_index: int = 0


@dataclass
class ConfirmLeader:
    """A leader asks whether it still leads. Only for reads that bypass the log."""

    term: int
    round: int


@dataclass
class ConfirmLeaderResponse:
    """Confirms `round`, which is 0 in a refusal."""

    term: int
    round: int = 0


Message = (
    RequestVote
    | RequestVoteResponse
    | AppendEntries
    | AppendEntriesResponse
    | InstallSnapshot
    | InstallSnapshotResponse
    | ConfirmLeader
    | ConfirmLeaderResponse
)


@dataclass
class CustomMessage:
    """A message of the engine's own kind, such as a pre-vote. The course needs none.

    `term` and `role` are the sender's current ones. The roles are "follower", "pre_candidate",
    "candidate" and "leader". It arrives in the node's method `receive_custom(sender, message)`.
    """

    kind: str
    term: int
    role: str
    body: str = ""


class Io:
    """The clock, the network, the disk, the state machine and the clients of one node.

    Calls take effect in order. Each `save_` call is atomic, and is durable before the next call
    takes effect. A node can crash between any two calls.
    """

    def __init__(self) -> None:
        self._now = 0
        self._seed = 0
        self._outputs: list[str] = []
        self._values: dict[str, str] = {}

    def now(self) -> int:
        """Returns the time on this node's clock, in milliseconds."""
        return self._now

    def random(self, choices: range) -> int:
        """Returns a random number in a range, such as `range(150, 300)`."""
        # SplitMix64, so that a seed means the same run in every language.
        self._seed = mixed = (self._seed + 0x9E3779B97F4A7C15) % 2**64
        mixed = (mixed ^ mixed >> 30) * 0xBF58476D1CE4E5B9 % 2**64
        mixed = (mixed ^ mixed >> 27) * 0x94D049BB133111EB % 2**64
        try:
            return choices[(mixed ^ mixed >> 31) % len(choices)]
        except (TypeError, ZeroDivisionError):
            raise _type_error("random", "choices", "a range that is not empty", choices) from None

    def send(self, to: int, message: Message) -> None:
        """Sends a message to another node."""
        self._output("send", to=to, message=message)

    def send_custom(self, to: int, message: CustomMessage) -> None:
        """Sends a message of the engine's own kind."""
        is_object = hasattr(message, "kind") and hasattr(message, "__dict__")
        self._output("send_custom", to=to, message=vars(message) if is_object else message)

    def note(self, text: str) -> None:
        """Adds a line of your own to the run that the grader shows. It is never judged."""
        self._output("note", text=str(text))

    def apply(self, index: int, entry: Entry) -> str:
        """Executes a committed entry on the state machine, and returns its result (stage 2).

        Apply entries in order. You may leave out no-ops, reads and repeated commands. The state
        machine is empty after a crash.
        """
        self._output("apply", index=index, entry=entry)
        if entry.command is None:
            return ""
        match entry.command.operation:
            case Append(key, value):
                self._values[key] = self.get(key) + value
            case Put(key, value):
                self._values[key] = value
        return self.get(entry.command.operation.key)

    def reply(self, command: Command, answer: Value | NotLeader) -> None:
        """Answers the client that sent `command`, if it waits at this node (stage 2)."""
        self._output("reply", command=command, answer=answer)

    def save_term_and_vote(self, term: int, voted_for: int | None) -> None:
        """Saves the current term and the vote in that term (stage 4)."""
        self._output("save_term_and_vote", term=term, voted_for=voted_for)

    def save_entries(self, first: int, entries: Sequence[Entry]) -> None:
        """Deletes the saved entries from index `first` on, and saves `entries` there (stage 4)."""
        self._output("save_entries", first=first, entries=_as_list(entries))

    def save_snapshot(self, snapshot: Snapshot, log: Sequence[Entry]) -> None:
        """Replaces the saved snapshot, and the saved log with the entries after it (stage 5)."""
        self._output("save_snapshot", snapshot=snapshot, log=_as_list(log))

    def values(self) -> dict[str, str]:
        """Returns a copy of the state machine's contents, for a snapshot (stage 5)."""
        return dict(self._values)

    def restore(self, snapshot: Snapshot) -> None:
        """Replaces the state machine's contents with those of `snapshot` (stage 5)."""
        self._output("restore", snapshot=snapshot)
        self._values = dict(snapshot.values)

    def get(self, key: str) -> str:
        """Returns a value of this node's state machine, which may be out of date (stage 6)."""
        if isinstance(key, (Command, Get, Put, Append)):
            raise _type_error("get", "key", "a str", key)
        return self._values.get(key, "")

    def _output(self, name: str, **fields: object) -> None:
        if len(self._outputs) > _MAX_OUTPUTS:
            raise RuntimeError(f"more than {_MAX_OUTPUTS} outputs in one call")
        # Encoded at once, because the engine may change the arguments afterwards.
        self._outputs.append(f'{{"{name}":{_encode_fields(name, fields)}}}')


class Node(Protocol):
    """One member of a cluster. Many nodes share a process, so keep all state in the object."""

    def tick(self) -> None:
        """Time has passed. Called every 10 ms, or later if the machine is busy."""

    def receive(self, sender: int, message: Message) -> None:
        """A message has arrived. Messages can be lost, delayed, reordered and duplicated."""

    def request(self, command: Command) -> None:
        """A client asks for `command` to be executed (from stage 2)."""

    def compact(self) -> None:
        """The log is long: replace the applied entries with a snapshot (from stage 5)."""


# The rest of this file speaks the protocol of the book's page "The engine protocol".

_MAX_OUTPUTS = 100_000
_MAX_QUOTED = 60
_ROLES = ("follower", "pre_candidate", "candidate", "leader")
_OPERATIONS: dict[str, type[Get | Put | Append]] = {"Get": Get, "Put": Put, "Append": Append}
_MESSAGES: dict[str, type[Message]] = {kind.__name__: kind for kind in get_args(Message)}
_quote = json.encoder.encode_basestring_ascii
_decode = json.JSONDecoder().raw_decode


def serve(start: Callable[[Io, int, list[int], Disk], Node]) -> None:
    """Answers a host's calls. `start` makes a node from its `Io`, id, peers and disk."""
    if sys.stdin.isatty():
        sys.exit(f'Run the engine with: raft-grader check raft.1 --run "python3 {sys.argv[0]}"')
    sys.stdout.flush()
    calls, responses = sys.stdin.buffer, sys.stdout.buffer
    # Keeps `print` out of the protocol. The grader shows the last lines with a failure.
    sys.stdout = sys.stderr

    calls.readline()
    responses.write(b'{"protocol":1}\n')
    responses.flush()

    ios: dict[int, Io] = {}
    nodes: dict[int, Node] = {}
    for line in calls:
        call, _ = _decode(line.decode())
        method, instance = call["call"], call["instance"]
        if method == "start":
            ios[instance] = Io()
        io = ios[instance]
        io._now, io._seed, io._outputs = call["now"], int(call["seed"]), []
        error = ""
        try:
            match method:
                case "tick":
                    nodes[instance].tick()
                case "receive":
                    nodes[instance].receive(call["from"], _message(call["message"]))
                case "receive_custom":
                    receiver: Any = nodes[instance]
                    receiver.receive_custom(call["from"], CustomMessage(**call["message"]))
                case "request":
                    nodes[instance].request(_command(call["command"]))
                case "compact":
                    nodes[instance].compact()
                case "start":
                    nodes[instance] = start(io, call["id"], call["peers"], _disk(call["disk"]))
        except Exception as exception:
            error = f',"error":{_quote(_describe(exception))}'
        responses.write(f'{{"outputs":[{",".join(io._outputs)}]{error}}}\n'.encode())
        responses.flush()


def _describe(exception: Exception) -> str:
    """Returns the message, and the innermost places in the engine's code."""
    places = [
        f"{basename(frame.f_code.co_filename)}:{line}"
        for frame, line in traceback.walk_tb(exception.__traceback__)
        if frame.f_globals["__name__"] not in (__name__, "functools")
    ]
    where = f", at {', called from '.join(reversed(places[-3:]))}" if places else ""
    return f"{type(exception).__name__}: {exception}{where}"


def _as_list(values: Any) -> object:
    """Leaves a value that is not iterable for `_encode_fields` to reject."""
    is_iterable = hasattr(type(values), "__iter__") or hasattr(type(values), "__getitem__")
    return list(values) if is_iterable else values


# Values are encoded by their annotations. The host would reject a wrong type too, but only an
# exception has the engine's line. Whatever the host can read is accepted, such as a tuple or a dict
# in place of an `Entry`. An `owner` is a class, or the name of a method of `Io`.

# Returns JSON, or "" if the value has the wrong type.
_Encoder = Callable[[Any], str]
# A copy, because an engine may wrap these methods to trace its calls.
_IO_METHODS = dict(vars(Io))


def _encode_fields(owner: type | str, fields: dict[str, Any]) -> str:
    text = ""
    for name, expected, encode in _layout(owner):
        value = fields.get(name)
        # Most fields are plain numbers, and this saves a call for each.
        if encode is _encode_number and type(value) is int and 0 <= value < 2**64:
            text += f',"{name}":{value}'
        elif encoded := encode(value):
            text += f',"{name}":{encoded}'
        else:
            raise _type_error(owner, name, expected, value)
    return f"{{{text[1:]}}}"


def _type_error(owner: type | str, name: str, expected: str, value: object) -> TypeError:
    place = f"io.{owner}" if isinstance(owner, str) else owner.__name__
    found = f"the class {value.__name__} itself" if isinstance(value, type) else repr(value)
    if len(found) > _MAX_QUOTED:
        found = f"{found[:_MAX_QUOTED]}..."
    return TypeError(f"`{name}` of {place} must be {expected}, but is {found}")


@cache
def _layout(owner: type | str) -> list[tuple[str, str, _Encoder]]:
    """Returns the name of each field or argument, what it must be, and its encoder."""
    if isinstance(owner, str):
        hints = get_type_hints(_IO_METHODS[owner])
    else:
        # The annotations of an engine's subclass are not part of the protocol.
        base = next((it for it in owner.__mro__ if _Immutable in it.__bases__), owner)
        hints = get_type_hints(base)
    fields = {name: _encoder(hint) for name, hint in hints.items() if name != "return"}
    if owner is CustomMessage:
        fields["role"] = f"one of {_ROLES}", lambda it: _quote(it) if it in _ROLES else ""
    return [(name, *it) for name, it in fields.items()]


def _encoder(hint: Any) -> tuple[str, _Encoder]:
    """Returns the description of a type, and its encoder."""
    parts = get_args(hint)
    if hint is int:
        return "an int that is not negative", _encode_number
    if hint is bool:
        return "a bool", lambda it: "true" if it is True else "false" if it is False else ""
    if hint is str:
        return "a str", lambda it: _quote(it) if isinstance(it, str) else ""
    if not parts:
        return f"an instance of {hint.__name__}", partial(_encode_record, hint)
    if get_origin(hint) in (list, Sequence):
        return "a list of Entry", _encode_entries
    if get_origin(hint) is dict:
        key, item = parts
        expected = f"a dict from {key.__name__} to {item.__name__}"
        return expected, partial(_encode_dict, key, _encoder(item)[1])
    if type(None) in parts:
        expected, encode = _encoder(parts[0])
        return f"None or {expected}", lambda it: "null" if it is None else encode(it)
    if Value in parts:
        return "Value(result) or NotLeader(leader)", _encode_answer
    if hint == Message:
        return "one of the course's messages", _encode
    return "a Get, a Put or an Append", partial(_encode_variant, frozenset(parts))


def _encode_number(value: object) -> str:
    if isinstance(value, int) and not isinstance(value, bool) and 0 <= value < 2**64:
        return str(int(value))
    return ""


def _encode_record(kind: type, value: Any) -> str:
    if isinstance(value, kind):
        return value._json if isinstance(value, _Immutable) else _encode_fields(kind, vars(value))
    names = [name for name, _, _ in _layout(kind)]
    if isinstance(value, (list, tuple)) and len(value) == len(names):
        return _encode_fields(kind, dict(zip(names, value, strict=True)))
    # In an entry, a misspelt "command" would make a no-op.
    if isinstance(value, dict) and (kind is not Entry or value.keys() <= set(names)):
        return _encode_fields(kind, value)
    return ""


def _encode_entries(value: object) -> str:
    if not isinstance(value, (list, tuple)):
        return ""
    items = [it._json if type(it) is Entry else _encode_record(Entry, it) for it in value]
    return f"[{','.join(items)}]" if all(items) else ""


def _encode_dict(key_type: type, encode: _Encoder, value: object) -> str:
    if not isinstance(value, dict):
        return ""
    text = ""
    for key, item in value.items():
        name, encoded = str(key), encode(item)
        if not encoded or (key_type is int and not name.isdigit()):
            return ""
        text += f",{_quote(name)}:{encoded}"
    return f"{{{text[1:]}}}"


def _encode_variant(kinds: frozenset[type], value: Any) -> str:
    if type(value) in kinds:
        return f'{{"{type(value).__name__}":{_encode_fields(type(value), vars(value))}}}'
    for kind in kinds:
        if isinstance(value, dict) and list(value) == [kind.__name__]:
            fields = _encode_record(kind, value[kind.__name__])
            return fields and f'{{"{kind.__name__}":{fields}}}'
    return ""


# The inverse of `_message`. An engine that wraps messages in custom ones may use both.
_encode = partial(_encode_variant, frozenset(get_args(Message)))


def _encode_answer(answer: Any) -> str:
    kind = Value if isinstance(answer, Value) else NotLeader
    if type(answer).__name__ != kind.__name__:
        return ""
    [(name, expected, encode)] = _layout(kind)
    if content := encode(getattr(answer, name)):
        return f'{{"{kind.__name__}":{content}}}'
    raise _type_error(kind, name, expected, getattr(answer, name))


def _command(data: dict[str, Any]) -> Command:
    [(kind, fields)] = data["operation"].items()
    return Command(data["client"], data["sequence"], _OPERATIONS[kind](**fields))


def _entry(data: dict[str, Any]) -> Entry:
    command = data["command"]
    if command is None:
        return Entry(data["term"])
    [(kind, fields)] = command["operation"].items()
    return _shared_entry(data["term"], command["client"], command["sequence"], kind, **fields)


# Most entries and sessions arrive many times. Sharing them saves building and encoding them again.
@lru_cache(maxsize=1024)
def _shared_entry(term: int, client: int, sequence: int, kind: str, **fields: str) -> Entry:
    return Entry(term, Command(client, sequence, _OPERATIONS[kind](**fields)))


_shared_session = lru_cache(maxsize=1024)(Session)


def _snapshot(data: dict[str, Any]) -> Snapshot:
    sessions = {int(client): _shared_session(**it) for client, it in data["sessions"].items()}
    return Snapshot(data["last_index"], data["last_term"], data["values"], sessions)


def _disk(data: dict[str, Any]) -> Disk:
    snapshot = _snapshot(data["snapshot"])
    return Disk(data["current_term"], data["voted_for"], snapshot, list(map(_entry, data["log"])))


def _message(data: dict[str, Any]) -> Message:
    [(kind, fields)] = data.items()
    if kind == "AppendEntries":
        fields["entries"] = list(map(_entry, fields["entries"]))
    elif kind == "InstallSnapshot":
        fields["snapshot"] = _snapshot(fields["snapshot"])
    return _MESSAGES[kind](**fields)
