//! The demo's options and exit codes. The tests of its server are those of `raft-kv-server`.

use std::process::Command;

harness::the_demo_names_the_pages_program!();

#[test]
fn a_wrong_flag_is_named_and_exits_with_2() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ch15-etcd-clients"));
    command.arg("--wrong");
    let (code, _, errors) = harness::run(command, "");
    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("'--wrong'"), "{errors}");
}
