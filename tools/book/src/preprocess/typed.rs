//! Shows the grader's commands as a reader types them.
//!
//! Pages and traces have the command that `cargo book check` runs, which names the grader's package
//! and one of our engines. Readers use the alias, and check their own engine.

use std::sync::LazyLock;

use regex::Regex;

const GRADER: &str = "cargo run -p exercise-tool -- ";
const ALIAS: &str = "cargo exercise ";

/// Returns the page with the reader's commands in its output blocks. No line changes its number.
pub(super) fn page(text: &str) -> String {
    static OUR_ENGINE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?m)^((?:\$|Replay:) +cargo exercise .*) --file exercises/raft/\S+")
            .expect("a constant pattern")
    });
    let text = text.replace(&format!("$ {GRADER}"), &format!("$ {ALIAS}"));
    OUR_ENGINE.replace_all(&text, "$1").into_owned()
}

/// If the grader recorded a trace, returns the command that runs its scenario on the reader's engine.
pub(super) fn scenario(command: &str) -> Option<String> {
    let (scenario, _recording) = command.strip_prefix(GRADER)?.split_once(" --file ")?;
    Some(format!("{ALIAS}{scenario}"))
}
