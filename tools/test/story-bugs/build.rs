//! Copies the programs of chapters 06 to 09, and puts a bug behind a switch in each.

use std::error::Error;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// An edit to a chapter's program. The task's starter shows the same edit without the switch.
struct Bug {
    chapter: &'static str,
    file: &'static str,
    old: &'static str,
    new: &'static str,
}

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
    },
    Bug {
        chapter: "07-detour-change-state-machine",
        file: "state.rs",
        old: "Ok(State { sum })",
        new: "Ok(State { sum: if crate::has_bug() { u64::from(bytes[0]) } else { sum } })",
    },
    Bug {
        chapter: "08-running-cluster",
        file: "node.rs",
        old: "conf_state: snapshot.conf_state,",
        new: "conf_state: if crate::has_bug() { ConfState::default() } else { snapshot.conf_state },",
    },
    Bug {
        chapter: "09-asynchronous-storage-writes",
        file: "node.rs",
        old: "if !ready.append.is_empty() {",
        new: "crate::record_leader(&self.raft);
              for message in ready.append.messages().filter(|_| crate::has_bug()) {
                  if !matches!(message.body, MessageBody::AppendEntriesResponse(_)) {
                      self.send(message.clone());
                  }
              }
              if !ready.append.is_empty() {",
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

    let Bug { file, old, new, .. } = bug;
    let text = fs::read_to_string(copy.join(file))?;
    if text.matches(old).count() != 1 {
        let advice = "Restore that file, or update tools/test/story-bugs/build.rs and the starter";
        return Err(format!("{source}/{file} must contain `{old}` exactly once. {advice}").into());
    }
    Ok(fs::write(copy.join(file), text.replace(old, new))?)
}
