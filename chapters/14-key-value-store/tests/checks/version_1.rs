//! The program opens directories of version 1, whose commands and snapshots are stored by position.
//!
//! Each has three transactions: `put a 1`, `del a` and `put a 2`. They also compare and read `a`.

#[path = "../../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;

use std::process::Command;

fn assert_opens(directory: &str) {
    let data = data::Data::new().unwrap();
    if !harness::unpack("tests/checks/version-1.tar.gz", &data.0) {
        return;
    }
    let answers = |input| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_small-store"));
        command.arg(data.0.join(directory));
        let (code, output, errors) = harness::run(command, input);
        assert_eq!(code, Some(0), "{errors}");
        output.lines().skip(1).map(String::from).collect::<Vec<_>>()
    };
    let last = "a = 2  (revision 4, version 1)";
    assert_eq!(
        answers("history *\ncompact 4\n"),
        [
            "a = 1  (revision 2, version 1)",
            "a deleted  (revision 3)",
            last,
            "ok, revision 4"
        ]
    );
    assert_eq!(
        answers("get *\nget a at 2\n"),
        [last, "error: that revision has been compacted"]
    );
}

#[test]
fn a_log_by_position_opens() {
    assert_opens("log");
}

#[test]
fn a_snapshot_by_position_opens() {
    assert_opens("snapshot");
}
