//! Messages that the operator must see, even if the program has no subscriber for `tracing`.

use std::io::Write;

use tracing::subscriber::NoSubscriber;

/// Logs a message with one of `tracing`'s macros, or else prints it on standard error.
macro_rules! alert {
    ($level:ident, $($format:tt)+) => {{
        let message = format!($($format)+);
        tracing::$level!("{message}");
        $crate::alert::print_if_unlogged(&message);
    }};
}
pub(crate) use alert;

/// Prints a message on standard error if the program has no subscriber.
pub(crate) fn print_if_unlogged(message: &str) {
    if tracing::dispatcher::get_default(tracing::Dispatch::is::<NoSubscriber>) {
        let _ = writeln!(std::io::stderr(), "raft-node: {message}");
    }
}
