//! Names the version of an interpreter or a compiler, and recognizes errors that it may cause.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use super::{engines, errors};
use crate::process::Patience;
use crate::timed::{self, UNBOUNDED};

/// Other programs are not asked for their version, because they may be the engine itself.
const TOOLS: [&str; 13] = [
    "bun", "cc", "deno", "g++", "gcc", "go", "java", "node", "py", "pypy", "python", "ruby",
    "rustc",
];
/// What interpreters and compilers say about syntax and names that they do not know.
const UNKNOWN: [&str; 12] = [
    "SyntaxError",
    "NameError",
    "AttributeError",
    "TypeError",
    "ReferenceError",
    "VersionError",
    "version_info",
    "bad option",
    ".go:",
    "go.mod:",
    ": error: ",
    "error[E0658]",
];
/// Mistakes that no version accepts.
const MISTAKES: [&str; 5] = [
    "was never closed",
    "module 'course'",
    "not used",
    "unexpected EOF",
    "Unexpected end of input",
];

/// The versions of the tools that these shell commands start in `folder`, if they can be known.
pub(super) fn version(commands: &str, folder: &Path) -> Option<String> {
    let mut tools = BTreeSet::new();
    let lines = commands.lines().filter(|it| !it.trim().starts_with('#'));
    for command in lines.flat_map(|it| it.split([';', '&', '|'])) {
        let is_prefix =
            |it: &&str| it.contains('=') || ["exec", "env", "then", "else"].contains(it);
        let first = engines::words(command)
            .find(|it| !is_prefix(it))
            .unwrap_or_default();
        // After such a command, a name may stand for another program than it does here.
        let is_choice = |it: &str| it.starts_with("PATH=") || it.contains("_VERSION=");
        if [".", "source"].contains(&first) || engines::words(command).any(is_choice) {
            return None;
        }
        let name = Path::new(first).file_stem().unwrap_or_default().to_str()?;
        let name = name.trim_end_matches(char::is_numeric);
        tools.extend(TOOLS.contains(&name).then_some((first, name)));
    }
    let versions = tools.into_iter().filter_map(|(program, name)| {
        let mut command = Command::new(program);
        command.arg(if name == "go" { "version" } else { "--version" });
        let patience = Patience {
            limit: Some(Duration::from_secs(10)),
            remark: None,
        };
        let ended = timed::run(command.current_dir(folder), patience, UNBOUNDED)
            .ok()?
            .ended;
        let line = errors::quote(ended.stdout.lines().next()?);
        let is_named = line.to_lowercase().contains(name);
        ended.status?.success().then(|| {
            if is_named {
                line
            } else {
                format!("{name} {line}")
            }
        })
    });
    versions.reduce(|all, it| format!("{all} and {it}"))
}

/// Whether a newer version might start the engine that printed `errors`. An old one reports new
/// syntax as it does a typo.
pub(super) fn may_start_with_newer(errors: &str) -> bool {
    let line = errors::quote(errors);
    // Before Python 3.12, a quote inside an f-string ends it, and any error can follow.
    let has_f_string = errors.contains("f\"") || errors.contains("(f'");
    UNKNOWN.iter().any(|it| errors.contains(it))
        && (has_f_string || !MISTAKES.iter().any(|it| line.contains(it)))
}

/// Names the function that a running engine lacks, if a newer standard library may have it.
pub(super) fn missing_function(why: &str) -> Option<String> {
    // The grader wraps its paragraphs.
    let text = why.split_whitespace().collect::<Vec<_>>().join(" ");
    let of_python = || {
        let rest = text.split_once("AttributeError: module '")?.1;
        let [module, _, name, ..] = rest.split('\'').collect::<Vec<_>>()[..] else {
            return None;
        };
        (module != "course").then(|| format!("{module}.{name}"))
    };
    let of_node = || {
        let name = text
            .split_once(" is not a function")?
            .0
            .rsplit(' ')
            .next()?;
        (!["this", "this.io", "io"].contains(&name.rsplit_once('.')?.0)).then(|| name.to_owned())
    };
    let name = of_python().or_else(of_node)?;
    Some(format!("{name} does not exist"))
}

/// Tells the teacher why `errors` leave a mark open.
pub(super) fn doubt(version: Option<&str>, errors: &str) -> String {
    format!(
        "the code may need a newer version than {}: {}. Grade again with a newer one, or \
         enter the mark yourself if the mistake is the student's",
        version.unwrap_or("this machine has"),
        errors::quote(errors)
    )
}
