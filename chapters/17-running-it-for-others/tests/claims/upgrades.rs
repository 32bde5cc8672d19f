//! A rolling upgrade and rollback while `etcdctl` writes.
//!
//! `PREVIOUS_RELEASE` is the path of the old binary, which `.ci/previous-release` builds. If it is
//! unset, the current binary is used instead, so the test covers only the restarts.

use std::path::PathBuf;
use std::process::Command;

use tokio::sync::mpsc;

use crate::backups::snapshot;
use crate::support::{PROGRAM, Sandbox, output};

/// Writes numbered keys until the receiver is dropped, and sends each result. Never retries.
fn write(endpoints: String) -> mpsc::UnboundedReceiver<Result<String, String>> {
    let (results, receiver) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        (0_u64..).try_for_each(|number| {
            let key = number.to_string();
            let arguments = [
                "--endpoints",
                &endpoints,
                "--command-timeout=30s",
                "put",
                &key,
                "value",
            ];
            results.send(output(Command::new("etcdctl").args(arguments)).map(|_| key))
        })
    });
    receiver
}

#[tokio::test]
async fn an_upgrade_and_a_rollback_refuse_no_write() {
    if output(Command::new("etcdctl").arg("version")).is_err() {
        return eprintln!("skipped: etcdctl is not installed");
    }
    let old = std::env::var_os("PREVIOUS_RELEASE").map_or(PROGRAM.into(), PathBuf::from);
    let sandbox = Sandbox::new();
    let first = sandbox.plain("a", "");
    let join = format!("--join {}", first.client);
    let mut members = [first, sandbox.plain("b", &join), sandbox.plain("c", &join)];
    for member in &mut members {
        member.program.clone_from(&old);
        member.start().await;
    }
    let mut results = write(members.each_ref().map(|member| &*member.client).join(","));
    let mut written = Vec::new();
    let mut let_clients_write = async || {
        for _ in 0..results.len() + 3 {
            written.push(results.recv().await.unwrap().expect("no write is refused"));
        }
    };
    for program in [PROGRAM.into(), old] {
        for member in &mut members {
            member.stop().await;
            let_clients_write().await;
            member.program.clone_from(&program);
            member.start().await;
            let_clients_write().await;
        }
    }
    drop(results);

    // The new version restores a backup from the old version, then sends a snapshot to a member
    // that runs the old version.
    std::fs::write(sandbox.path("backup"), snapshot(&members[0]).await).unwrap();
    sandbox.run("restore backup --data-dir new.etcd").unwrap();
    let mut restored = sandbox.plain("new", "");
    restored.start().await;
    let mut joined = sandbox.plain("old", &format!("--join {}", restored.client));
    joined.program.clone_from(&members[0].program);
    joined.start().await;

    for member in members.iter().chain([&restored, &joined]) {
        let stored = member.all_at(0).await.unwrap().kvs;
        for key in &written {
            assert!(
                stored.iter().any(|kv| kv.key == key && kv.version == 1),
                "key {key}"
            );
        }
    }
}
