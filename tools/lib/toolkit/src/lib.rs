//! Code that the commands of this repository share.
//!
//! | module | what it does |
//! |---|---|
//! | `copy` | makes a separate workspace from the repository's files |
//! | `process` | runs programs that never outlive the command |
//! | `failure` | reasons for a command to fail, and their exit codes |
//! | `root` | finds the repository |
//! | `text` | reads text files in common encodings, with any line endings |
//! | `wasm` | compiles the playground's module |
//! | `words` | wraps text for the terminal |

pub mod copy;
pub mod failure;
pub mod process;
pub mod root;
pub mod text;
pub mod wasm;
pub mod words;

/// Prints a line, and ignores a closed pipe: `cargo exercise list | head` is not an error.
#[macro_export]
macro_rules! say {
    ($($words:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stdout(), $($words)*);
    }};
}
