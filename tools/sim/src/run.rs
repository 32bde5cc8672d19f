//! Running a plan.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;

use crate::check::{Property, Violation};
use crate::plan::{Event, Mishap, Moment, Plan};
use crate::tally::Tally;
use crate::world::World;

/// Options of a run that are not part of the plan.
#[derive(Clone, Copy, Debug, Default)]
pub struct RunOptions {
    /// Whether to create the story, a readable trace of the run. This slows the run down.
    pub story: bool,
    /// The only property to check. If this is `None`, [`Plan::only`] decides.
    pub only: Option<Property>,
    /// Whether to record [`Outcome::executed`] and [`Outcome::sent`], which takes time.
    pub executed: bool,
}

/// The outcome of a run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The violated property, if there is one.
    pub violation: Option<Violation>,
    /// The time at which the run ended.
    pub at: Moment,
    /// Statistics of the run.
    pub tally: Tally,
    /// The story, if it was requested.
    pub story: Option<String>,
    /// The random faults that occurred. To reproduce a run that had `Plan::fixed` off, turn that
    /// flag on and use this list as `Plan::mishaps`.
    pub happened: Vec<Mishap>,
    /// All external events before the recovery, each with the node that it affected.
    /// `Target::Leader` is replaced with the actual node. The list includes every clock tick, and
    /// the faults that `Action::Ambush` caused. If a tick started an election, the election is
    /// recorded instead. A plan with these events produces almost the same run, provided that its
    /// clocks do not tick on their own.
    pub executed: Vec<Event>,
    /// All messages before the recovery, in the order in which they were sent. Each message is
    /// represented by a `Mishap` with the message's kind, sender, recipient and send time. That
    /// mishap would drop the first message that matches these values.
    pub sent: Vec<Mishap>,
    /// The number of messages that were sent before the recovery. If a run starts without faults or
    /// requests, the story omits that part, so the messages in that part are not counted.
    pub messages: u64,
}

/// Runs a plan. A panic in the engine counts as a failure, in the same way as a node that stops
/// with an error.
pub fn run(plan: &Plan, run_options: RunOptions) -> Outcome {
    let mut world = World::new(Cow::Borrowed(plan), run_options);
    let verdict = guard(|| world.play());
    world.end(verdict)
}

/// Runs a part of a plan, and turns a panic into a violation.
pub(crate) fn guard(play: impl FnOnce() -> Result<(), Violation>) -> Result<(), Violation> {
    capture_panics();
    RUNNING.set(true);
    let result = catch_unwind(AssertUnwindSafe(play));
    RUNNING.set(false);
    result.unwrap_or_else(|_| {
        let message = PANIC_MESSAGE.with_borrow_mut(std::mem::take);
        let what = format!("a node panics: {message}");
        Err(Violation::new(Property::KeepsRunning, what))
    })
}

thread_local! {
    static RUNNING: Cell<bool> = const { Cell::new(false) };
    static PANIC_MESSAGE: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Installs a panic hook. During a run, the hook does not print the panic message, but stores it as
/// a single line for the report.
fn capture_panics() {
    static HUSHED: Once = Once::new();
    HUSHED.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if RUNNING.get() {
                let payload = panic.payload();
                let text = payload.downcast_ref::<String>().map(String::as_str);
                let text = text.or_else(|| payload.downcast_ref::<&str>().copied());
                let file = panic.location().map_or("?", |at| at.file());
                // Omit the line number, which changes with every edit of the engine.
                let text = text.unwrap_or("no message").replace('\n', " ");
                PANIC_MESSAGE.set(format!("{text} ({file})"));
            } else {
                usual(panic);
            }
        }));
    });
}
