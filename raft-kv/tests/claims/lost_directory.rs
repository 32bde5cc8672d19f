//! A member stops if its directory is gone, and leaves any other directory alone.

use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;

use crate::directory::shell;
use crate::support::{Sandbox, put, until};

#[tokio::test]
async fn an_idle_member_fails_once_its_files_are_deleted() {
    for files in ["a.etcd", "a.etcd/member/*", "a.etcd/member/snap"] {
        let sandbox = Sandbox::new();
        let mut member = sandbox.plain("a", "");
        member.start().await;
        member.logged("ready to serve client requests").await;
        shell(&sandbox, &format!("rm -r {files}"));
        assert_eq!(member.exited().await.code(), Some(1), "{files}");
        member.logged("deleted, moved or replaced").await;
        shell(&sandbox, &format!("! ls {files}"));
    }
}

#[tokio::test]
async fn a_signal_does_not_hide_that_the_directory_is_gone() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.logged("ready to serve client requests").await;
    shell(&sandbox, &format!("mv a.etcd aside; kill {}", member.pid()));
    assert_eq!(member.exited().await.code(), Some(1));
}

#[tokio::test]
async fn replacing_the_directory_of_a_busy_member_spoils_neither() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--snapshot-count 2");
    member.start().await;
    // The member would delete this reserve or resize it, and would finish this restore.
    let list = "find . -type f -exec cksum {} + | sort";
    let script = format!(
        "mkdir -p new/member/snap new/restore.tmp; cp a.etcd/member/vote new/member; cd new
         touch member/snap/db.reserve restore.tmp/created-by-raft-kv; {list} > ../before; cd ..
         mv a.etcd aside; mv new a.etcd"
    );
    shell(&sandbox, &script);
    let (mut client, mut acknowledged) = (KvClient::new(member.channel()), 0);
    until("a failed write", async || {
        let request = put(&acknowledged.to_string(), &"v".repeat(100_000));
        client.put(request).await.map(|_| acknowledged += 1).err()
    })
    .await;
    assert!(!member.exited().await.success());
    shell(&sandbox, &format!("cd a.etcd; {list} | diff - ../before"));
    member.add_options("--data-dir aside");
    member.start().await;
    // An empty store has revision 1.
    assert!(member.put("last", "").await > acknowledged + 1);
}

#[tokio::test]
async fn the_directory_of_another_service_is_refused() {
    let sandbox = Sandbox::new();
    shell(&sandbox, "mkdir a.etcd; touch a.etcd/vote a.etcd/types");
    let mut member = sandbox.plain("a", "");
    member.spawn();
    assert!(!member.exited().await.success());
    member.logged("holds the data of another service").await;
    let names = crate::directory::names(&sandbox.path("a.etcd"));
    assert_eq!(names, ["types", "vote"]);
}
