//! Copies the programs of chapters 06 to 09, and puts a bug behind a switch in each.

use std::error::Error;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs};

const ADVICE: &str = "Restore that file, or update tools/test/story-bugs/build.rs and the starter";

/// An edit to a chapter's program. The task's starter shows the same edit without the switch.
struct Bug {
    chapter: &'static str,
    file: &'static str,
    old: &'static str,
    new: &'static str,
    probes: &'static [Probe],
}

/// Code that records an event, so that a failure message can say how far a story got.
struct Probe {
    file: &'static str,
    /// The function at whose start the code runs.
    function: &'static str,
    code: &'static str,
}

const COMPACTION: Probe = Probe {
    file: "node.rs",
    function: "compact",
    code: r#"crate::record("A node takes a snapshot.");
             if self.conf_state.voters.is_empty() {
                 crate::record("A snapshot lists no voters.");
             }"#,
};

const COMPARISON: Probe = Probe {
    file: "verbs.rs",
    function: "states_agree",
    code: r#"crate::record("The story calls `states_agree`.");"#,
};

const INSTALLATION: Probe = Probe {
    file: "node.rs",
    function: "install",
    code: r#"crate::record(if self.state.snapshot().is_empty() {
                 "A node with an empty state receives a snapshot."
             } else {
                 "A node that has applied commands receives a snapshot."
             });"#,
};

const RESTORED_SUM: Probe = Probe {
    file: "state.rs",
    function: "restore",
    code: r#"crate::record(if bytes.iter().skip(1).all(|byte| *byte == 0) {
                 "A node restores a snapshot with a sum of at most 255."
             } else {
                 "A node restores a snapshot with a sum above 255."
             });"#,
};

const RESTART: Probe = Probe {
    file: "node.rs",
    function: "restart",
    code: "crate::record_restart(&self.storage.snapshot()?);",
};

const STALL: Probe = Probe {
    file: "script.rs",
    function: "stall_disks",
    code: r#"if !ids.is_empty() { crate::record("A disk stalls."); }"#,
};

const ROLE: Probe = Probe {
    file: "node.rs",
    function: "turn",
    code: "crate::record_role(&self.raft);",
};

const BUGS: [Bug; 4] = [
    Bug {
        chapter: "06-two-node-snapshot",
        file: "node.rs",
        old: "self.state = State::restore(&snapshot.data)?;",
        new: "if crate::has_bug() {
                  for command in snapshot.data.chunks(1) {
                      self.state.add(command)?;
                  }
              } else {
                  self.state = State::restore(&snapshot.data)?;
              }",
        probes: &[COMPACTION, INSTALLATION, COMPARISON],
    },
    Bug {
        chapter: "07-detour-change-state-machine",
        file: "state.rs",
        old: "Ok(State { sum })",
        new: "Ok(State { sum: if crate::has_bug() { u64::from(bytes[0]) } else { sum } })",
        probes: &[COMPACTION, RESTORED_SUM, COMPARISON],
    },
    Bug {
        chapter: "08-running-cluster",
        file: "node.rs",
        old: "conf_state: snapshot.conf_state,",
        new: "conf_state: if crate::has_bug() { ConfState::default() } else { snapshot.conf_state },",
        probes: &[COMPACTION, RESTART, COMPARISON],
    },
    Bug {
        chapter: "09-asynchronous-storage-writes",
        file: "node.rs",
        old: "if !ready.append.is_empty() {",
        new: "for message in ready.append.messages().filter(|_| crate::has_bug()) {
                  if !matches!(message.body, MessageBody::AppendEntriesResponse(_)) {
                      self.send(message.clone());
                  }
              }
              if !ready.append.is_empty() {",
        probes: &[STALL, RESTART, ROLE],
    },
];

fn main() -> Result<(), Box<dyn Error>> {
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut modules = String::new();
    for bug in BUGS {
        copy_with_bug(&bug, &out.join(bug.chapter))?;
        let (chapter, number) = (bug.chapter, &bug.chapter[..2]);
        // Nothing calls the program's `main`.
        writeln!(modules, "#[allow(dead_code)]")?;
        writeln!(
            modules,
            "#[path = \"{chapter}/main.rs\"] pub mod ch{number};"
        )?;
    }
    Ok(fs::write(out.join("chapters.rs"), modules)?)
}

fn copy_with_bug(bug: &Bug, copy: &Path) -> Result<(), Box<dyn Error>> {
    let source = format!("../../../chapters/{}/src", bug.chapter);
    println!("cargo::rerun-if-changed={source}");
    fs::create_dir_all(copy)?;
    for entry in fs::read_dir(&source)? {
        let entry = entry?;
        if entry.path().extension().is_some_and(|it| it == "rs") {
            fs::write(copy.join(entry.file_name()), fs::read(entry.path())?)?;
        }
    }

    for probe in bug.probes {
        let Probe { file, function, .. } = probe;
        let mut text = fs::read_to_string(copy.join(file))?;
        let body = text
            .find(&format!("fn {function}("))
            .and_then(|start| Some(start + text[start..].find('{')? + 1))
            .ok_or_else(|| format!("{source}/{file} must contain `fn {function}`. {ADVICE}"))?;
        text.insert_str(body, probe.code);
        fs::write(copy.join(file), text)?;
    }

    let Bug { file, old, new, .. } = bug;
    let text = fs::read_to_string(copy.join(file))?;
    if text.matches(old).count() != 1 {
        return Err(format!("{source}/{file} must contain `{old}` exactly once. {ADVICE}").into());
    }
    Ok(fs::write(copy.join(file), text.replace(old, new))?)
}
