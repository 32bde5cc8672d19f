//! How far the reader's program has come, judged by the commands that its help lists.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use toolkit::process::{self, Patience};

use crate::cli::GET_OURS;
use crate::stop::{Result, Stop};

/// The commands that no game can do without. The last one comes on page 11b.
const REQUIRED: [&str; 5] = ["bootstrap", "join", "propose", "status", "restart"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// After page 11b or 11c: no node can leave.
    WithoutRemove,
    /// After page 11d.
    Complete,
}

impl Stage {
    /// Refuses a program from before page 11b, which would fail in a less obvious way.
    pub(crate) fn detect(executable: &Path, limit: Duration) -> Result<Self> {
        let patience = Patience {
            limit: Some(limit),
            remark: None,
        };
        let ended = process::run(Command::new(executable).arg("--help"), patience)?;
        let problem = match REQUIRED.iter().find(|it| !ended.stdout.contains(**it)) {
            _ if ended.status.is_none() => "does not finish".to_owned(),
            Some(command) => format!("does not list the command `{command}`"),
            None if ended.stdout.contains("remove") => return Ok(Stage::Complete),
            None => return Ok(Stage::WithoutRemove),
        };
        let stderr: String = ended.stderr.split_inclusive('\n').take(6).collect();
        Err(Stop::error(format!(
            "your program's `--help` {problem}.\n{stderr}{GET_OURS}"
        )))
    }

    /// Names the checks that a correct program passes at this stage.
    pub(crate) fn checks(self) -> &'static str {
        match self {
            Stage::WithoutRemove => "`cargo exercise test 11b` (or `11c`, after that page)",
            Stage::Complete => "`cargo exercise test 11`",
        }
    }
}
