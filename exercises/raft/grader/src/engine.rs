//! Calls the engine, and turns a panic into a violation.
//!
//! A call that hangs or ends the process cannot be caught here. So calls are numbered: `worker`
//! finds out which one it was, and runs the case again with that number as the fatal call.

use std::cell::{Cell, OnceCell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::atomic::{AtomicU64, Ordering};

use course_api::{Disk, Io, Node, NodeId};

use crate::language::Language;
use crate::rule::{Rule, Verdict, Violation};
use crate::story::printable;

/// An error with several lines shows at most this many from its beginning, and as many from its end.
const TRACE_LINES: usize = 15;

/// The number of the call that is under way, or 0. The watchdog's thread reads it.
pub(crate) static CURRENT_CALL: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// The message and the place of the engine's last panic.
    static PANIC: RefCell<(String, String)> = RefCell::default();
}

/// [`Node::start`] of the engine that is graded.
pub(crate) type Start = Box<dyn Fn(&mut Io, NodeId, Vec<NodeId>, Disk) -> Box<dyn Node>>;

/// What a call unwinds with if an engine in another language reports an exception.
#[cfg_attr(not(feature = "programs"), allow(dead_code))]
pub(crate) struct Exception(pub(crate) String);

/// How a call ended its process. Both texts are single lines.
#[derive(Clone, Debug)]
pub(crate) struct Death {
    /// What the call does, such as "does not return".
    pub(crate) what: String,
    pub(crate) mistake: String,
    pub(crate) kind: DeathKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeathKind {
    Crash,
    /// A program has broken the protocol.
    Protocol,
    /// The call waits. Where the system does not tell why, a busy machine looks the same.
    Wait,
    /// The machine has not let the call run.
    Starvation,
}

impl Death {
    pub(crate) fn new(what: &str, mistake: &str) -> Self {
        let [what, mistake] = [what, mistake].map(|it| it.replace(char::is_control, " "));
        let kind = DeathKind::Crash;
        Death {
            what,
            mistake,
            kind,
        }
    }

    pub(crate) fn of_kind(self, kind: DeathKind) -> Self {
        Death { kind, ..self }
    }

    /// One line, for another process.
    pub(crate) fn encode(&self) -> String {
        format!("{}\t{}\t{}", self.kind as u8, self.what, self.mistake)
    }

    pub(crate) fn decode(line: &str) -> Option<Self> {
        use DeathKind::{Crash, Protocol, Starvation, Wait};
        let [kind, what, mistake] = line.split('\t').collect::<Vec<_>>().try_into().ok()?;
        let mut kinds = [Crash, Protocol, Wait, Starvation].into_iter();
        let kind = kinds.find(|it| kind.parse() == Ok(*it as u8))?;
        Some(Death::new(what, mistake).of_kind(kind))
    }

    pub(crate) fn hang() -> Self {
        Death::new(
            "does not return",
            "An endless loop. Look for a loop whose condition does not change, such \
             as one that applies entries and does not advance last_applied.",
        )
    }

    pub(crate) fn wait() -> Self {
        let mistake = "The engine sleeps, or waits for a lock, a thread or input.";
        Death::new("waits and does not return", mistake).of_kind(DeathKind::Wait)
    }

    pub(crate) fn exit() -> Self {
        Death::new(
            "ends the process",
            "An engine must not call `exit` or `abort`.",
        )
    }

    /// Recognises the last words of the runtimes of Rust and Go.
    pub(crate) fn announced_by(line: &str) -> Option<Self> {
        if line.contains("has overflowed its stack") || line.contains("goroutine stack exceeds") {
            Some(Death::new("overflows the stack", RECURSION))
        } else if line.starts_with("memory allocation of") {
            Some(Death::new(
                "runs out of memory",
                "An endless loop that adds to a collection, or a huge size after a subtraction.",
            ))
        } else {
            None
        }
    }
}

const RECURSION: &str = "Endless recursion. Look for functions that call each other.";

pub(crate) struct Engine {
    pub(crate) start: Start,
    /// The number of a call that is not made, because it is known to end the process.
    pub(crate) fatal: Option<(u64, &'static Death)>,
    /// Is told the number and the node of each call before it is made, once it is set.
    pub(crate) announce: OnceCell<Box<dyn Fn(u64, NodeId)>>,
    calls: Cell<u64>,
}

impl Engine {
    /// Also silences the engine's panics. `on_own_panic` gets those of the grader itself.
    pub(crate) fn new(start: Start, on_own_panic: impl Fn(String) + Send + Sync + 'static) -> Self {
        panic::set_hook(Box::new(move |info| {
            if CURRENT_CALL.load(Ordering::Relaxed) == 0 {
                return on_own_panic(info.to_string());
            }
            let place = info
                .location()
                .map(|at| format!("{}:{}", at.file(), at.line()));
            let payload = info.payload();
            let message = payload.downcast_ref::<String>().map(String::as_str);
            let message = message.or(payload.downcast_ref::<&str>().copied());
            PANIC.set((
                message.unwrap_or("no message").to_owned(),
                place.unwrap_or_default(),
            ));
        }));
        Engine {
            start,
            fatal: None,
            announce: OnceCell::new(),
            calls: Cell::new(0),
        }
    }

    /// How many calls have been made.
    pub(crate) fn calls(&self) -> u64 {
        self.calls.get()
    }

    /// Runs `call`, which calls the method `method` of `node`.
    pub(crate) fn call<T>(
        &self,
        node: NodeId,
        method: &str,
        call: impl FnOnce() -> T,
    ) -> Verdict<T> {
        let number = self.calls.get() + 1;
        self.calls.set(number);
        let subject = || Language::of_engine().respell(&format!("`{method}` of n{node}"));
        if let Some((_, death)) = self.fatal.filter(|(fatal, _)| *fatal == number) {
            let rule = match death.kind {
                DeathKind::Protocol => Rule::Protocol,
                _ => Rule::Returns,
            };
            return rule
                .broken(format!("{} {}", subject(), death.what))
                .mistake(death.mistake.as_str())
                .stop();
        }
        if let Some(announce) = self.announce.get() {
            announce(number, node);
        }
        CURRENT_CALL.store(number, Ordering::Relaxed);
        let result = panic::catch_unwind(AssertUnwindSafe(call));
        CURRENT_CALL.store(0, Ordering::Relaxed);
        result.or_else(|payload| {
            if let Some(Exception(error)) = payload.downcast_ref() {
                return failure(&format!("{} fails", subject()), error).stop();
            }
            let (message, place) = PANIC.take();
            if message.starts_with("not yet implemented") || message.starts_with("not implemented")
            {
                let seen = format!("{} reaches {place}: {message}", subject());
                return Rule::Unfinished.broken(seen).stop();
            }
            failure(&format!("{} panics at {place}", subject()), &message).stop()
        })
    }
}

/// The violation for a panic or an exception. A stack trace keeps its lines.
fn failure(what: &str, error: &str) -> Violation {
    let mut lines: Vec<_> = error.trim_end().lines().map(printable).collect();
    // Python's message comes after its trace.
    let message = if error.starts_with("Traceback") {
        lines.last()
    } else {
        lines.first()
    };
    let seen = format!("{what}: {}", message.map_or("", |it| it.trim()));
    if lines.len() > 2 * TRACE_LINES {
        lines.splice(TRACE_LINES..lines.len() - TRACE_LINES, ["…".to_owned()]);
    } else if lines.len() == 1 {
        lines.clear();
    }
    let rule = match Language::of_engine() {
        Language::Rust | Language::Go => Rule::Panic,
        Language::Python | Language::Unknown => Rule::Exception,
    };
    Violation {
        trace: lines.join("\n"),
        ..rule.broken(seen).mistake(mistake_behind(error))
    }
}

fn mistake_behind(panic: &str) -> Option<&'static str> {
    if panic.contains("outputs in one call") {
        Some("An endless loop that sends, saves or applies something.")
    } else if panic.starts_with("TypeError: `") && panic.contains("not negative, but is -") {
        Some(
            "A negative index or other number. Look for a subtraction that goes below 0, as with \
             an empty log. Use 0 for no entry and None for no node, not -1.",
        )
    } else if panic.starts_with("TypeError: `") {
        Some(
            "Check the order of the arguments, and that each class or method is called with `()`. \
             A wrong field may have been set earlier, where its object was created.",
        )
    } else if panic.contains("RecursionError") {
        Some(RECURSION)
    } else if panic.contains("NameError: name") {
        Some("The name is misspelt, lacks `self.`, or is missing from the imports.")
    } else if panic.contains("'str' object has no attribute 'leader'") {
        // Only an older course.py fails in this way.
        Some("io.reply takes Value(result) or NotLeader(leader), not the bare result.")
    } else if panic.contains("'NoneType' object") {
        Some(
            "A value is None, such as the command of a no-op entry, or the result of a \
             method without `return`.",
        )
    } else if panic.contains("AttributeError") && panic.contains("has no attribute") {
        Some("The name is misspelt, belongs to another class, or is not set in `__init__`.")
    } else if panic.contains("entry in nil map") {
        Some("A map must be created with `make` before anything is stored in it.")
    } else if panic.contains("nil pointer dereference") {
        Some("A pointer is nil, such as the Command of a no-op entry.")
    } else if [
        "out of bounds",
        "out of range",
        "subtract with overflow",
        "slice index",
    ]
    .iter()
    .any(|words| panic.contains(words))
    {
        Some(
            "An index outside the log. Log indexes begin at 1, and a message can name index 0, an \
             index beyond the end of the log or, from stage 5, one inside the snapshot.",
        )
    } else {
        None
    }
}
