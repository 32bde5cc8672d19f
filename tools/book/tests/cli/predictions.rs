//! Every prediction hides its answer.

use crate::fixture::Book;
use crate::steps::{PAGE, chapter};

fn page(answer: &str) -> Book {
    let question = "> [!TIP]\n> **Predict.** Who wins?\n> And why?";
    chapter(&format!("# Page\n\n{question}\n\n{answer}\n"))
}

fn folded(text: &str) -> String {
    format!("<details class=\"answer\">\n<summary>Answer</summary>\n\n{text}\n\n</details>")
}

#[test]
fn an_answer_must_be_folded() {
    page(&folded("Nobody.")).check().assert_success();
    page("Nobody.").check().finds(
        &format!("{PAGE}:4"),
        "the answer to this prediction is not hidden\n",
    );
}

#[test]
fn an_answer_must_not_hide_a_step() {
    let step = "```toml,append=Cargo.toml\nrand = \"0.10\"\n```";
    page(&folded(step)).check().finds(
        &format!("{PAGE}:4"),
        "the answer to this prediction hides a change to a file\n",
    );
}
