//! Sitting 15a: deletions, compactions, transactions, refusals and the shell.

use lesson::processes::until;
use lesson::{Result, ensure};
use raft_node::Node;
use tonic::{Code, Status};

use crate::client::{Server, async_claim, code, put, range};
use crate::program::proto::compare::{Operator, Target};
use crate::program::proto::{self, request_op::Kind, response_op::Answer};
use crate::program::store::Store;
use crate::service::same;

impl Server {
    async fn delete(&self, request: proto::DeleteRangeRequest) -> Result<i64, Status> {
        let response: proto::DeleteRangeResponse = self.call("DeleteRange", request).await?;
        Ok(response.deleted)
    }

    pub(crate) async fn compact(&self, revision: i64) -> Result<proto::CompactionResponse, Status> {
        self.call("Compact", proto::CompactionRequest { revision })
            .await
    }

    /// Returns the verdict and the answers as text, such as `true, put, deleted 1`.
    pub(crate) async fn txn(&self, request: proto::TxnRequest) -> Result<String, Status> {
        let response: proto::TxnResponse = self.call("Txn", request).await?;
        let mut parts = vec![response.succeeded.to_string()];
        for answer in response.responses.into_iter().filter_map(|it| it.answer) {
            match answer {
                Answer::Put(_) => parts.push("put".into()),
                Answer::Delete(it) => parts.push(format!("deleted {}", it.deleted)),
                Answer::Range(it) => {
                    parts.extend(it.kvs.iter().map(|kv| kv.value.escape_ascii().to_string()));
                }
            }
        }
        Ok(parts.join(", "))
    }
}

fn with<T>(mut request: T, change: impl FnOnce(&mut T)) -> T {
    change(&mut request);
    request
}

fn delete(key: &'static str, range_end: &'static str) -> proto::DeleteRangeRequest {
    proto::DeleteRangeRequest {
        key: key.into(),
        range_end: range_end.into(),
        prev_kv: false,
    }
}

fn get() -> Kind {
    Kind::Range(range("a", "", 0))
}

/// Runs `success` if the key `a` has this revision, and otherwise reads the key.
fn if_at(mod_revision: i64, success: Vec<Kind>) -> proto::TxnRequest {
    let operation = |kind| proto::RequestOp { kind: Some(kind) };
    proto::TxnRequest {
        compare: vec![proto::Compare {
            key: "a".into(),
            target: Target::Mod.into(),
            mod_revision,
            ..proto::Compare::default()
        }],
        success: success.into_iter().map(operation).collect(),
        failure: vec![operation(get())],
    }
}

pub(crate) fn take(name: &'static str) -> proto::TxnRequest {
    if_at(0, vec![Kind::Put(put("a", name)), get()])
}

pub(crate) fn release(revision: i64) -> proto::TxnRequest {
    if_at(revision, vec![Kind::Delete(delete("a", ""))])
}

fn take_if(change: impl FnOnce(&mut proto::Compare)) -> proto::TxnRequest {
    with(take("bob"), |it| change(&mut it.compare[0]))
}

#[test]
fn a_deletion_counts_its_keys_and_a_compaction_forgets_them() {
    async_claim("15a Deleting and compacting", async |data| {
        let server = Server::start(data, 1, None)?;
        for key in ["a", "b", "c"] {
            server.put(put(key, "1")).await?;
        }
        for expected in [2, 0] {
            let deleted = server.delete(delete("a", "c")).await?;
            same("The number of deleted keys", deleted, expected)?;
        }
        let header = server.compact(4).await?.header.unwrap_or_default();
        same("The revision after a compaction", header.revision, 5)?;
        let left = server.range(range("a", "\0", 4)).await?.count;
        same("The number of keys at the compacted revision", left, 3)?;
        for (what, status) in [
            ("a read at 3", code(server.range(range("a", "", 3)).await)),
            ("`compact 3`", code(server.compact(3).await)),
            ("`compact 6`", code(server.compact(6).await)),
        ] {
            let what = format!("At revision 5, after `compact 4`, the status of {what}");
            same(&what, status, Code::OutOfRange)?;
        }
        Ok(())
    });
}

#[test]
fn a_read_can_ask_for_less() {
    async_claim("15a Reading", async |data| {
        let server = Server::start(data, 1, None)?;
        for key in ["a", "b"] {
            server.put(put(key, "1")).await?;
        }
        let all = || range("a", "c", 0);
        for (request, pairs, more) in [
            (with(all(), |it| it.limit = 1), "a1", true),
            (with(all(), |it| it.limit = 2), "a1b1", false),
            (with(all(), |it| it.limit = -1), "a1b1", false),
            (with(all(), |it| it.sort_order = 1), "a1b1", false),
            (with(all(), |it| it.keys_only = true), "ab", false),
            (with(all(), |it| it.count_only = true), "", false),
        ] {
            let what = format!("For {request:?}, the keys and values, `more` and `count`");
            let response = server.range(request).await?;
            let parts = response.kvs.into_iter().flat_map(|it| [it.key, it.value]);
            let found = String::from_utf8(parts.flatten().collect())?;
            let answer = (found.as_str(), response.more, response.count);
            same(&what, answer, (pairs, more, 2))?;
        }
        Ok(())
    });
}

#[test]
fn an_unsupported_option_or_an_empty_key_is_refused() {
    async_claim("15a Refuse what you cannot do", async |data| {
        let server = Server::start(data, 1, None)?;
        let write = with(put("a", "1"), |it| it.prev_kv = true);
        let read = with(range("a", "", 0), |it| it.min_mod_revision = 9);
        let deletion = with(delete("a", ""), |it| it.prev_kv = true);
        for (call, status) in [
            ("Put", code(server.put(write).await)),
            ("Range", code(server.range(read).await)),
            ("DeleteRange", code(server.delete(deletion).await)),
        ] {
            let what = format!("The status of {call} with an unsupported option");
            same(&what, status, Code::Unimplemented)?;
        }
        for (call, status) in [
            ("Range", code(server.range(range("", "", 0)).await)),
            ("DeleteRange", code(server.delete(delete("", "\0")).await)),
            ("Txn", code(server.txn(take_if(|it| it.key.clear())).await)),
        ] {
            let what = format!("The status of {call} with an empty key");
            same(&what, status, Code::InvalidArgument)?;
        }
        Ok(())
    });
}

#[test]
fn a_transaction_answers_the_requests_of_the_branch_that_ran() {
    async_claim("15a Transactions", async |data| {
        let server = Server::start(data, 1, None)?;
        let if_zero = |target| take_if(|it| it.set_target(target));
        for (request, expected) in [
            (take("alice"), "true, put, alice"),
            (take("bob"), "false, alice"),
            (if_zero(Target::Version), "false, alice"),
            (release(2), "true, deleted 1"),
            (if_zero(Target::Create), "true, put, bob"),
            (release(2), "false, bob"),
        ] {
            let what = format!("The answer to {request:?}");
            same(&what, server.txn(request).await?, expected)?;
        }
        Ok(())
    });
}

#[test]
fn a_transaction_that_the_store_cannot_honour_changes_nothing() {
    async_claim("15a Transactions", async |data| {
        let server = Server::start(data, 1, None)?;
        let version = take_if(|it| (it.target, it.version) = (Target::Version.into(), 1));
        let nested = with(take("bob"), |it| it.failure[0].kind = None);
        let two_reads = if_at(0, vec![get(), Kind::Delete(delete("b", ""))]);
        let old_read = if_at(0, vec![Kind::Range(range("a", "", 1))]);
        for (what, request) in [
            ("uses `<`", take_if(|it| it.set_operator(Operator::Less))),
            ("tests a value", take_if(|it| it.set_target(Target::Value))),
            ("has an unknown target", take_if(|it| it.target = 99)),
            ("tests a range", take_if(|it| it.range_end = "z".into())),
            ("tests for version 1", version),
            ("contains another", nested),
            ("has a get and a del in one branch", two_reads),
            ("reads the past", old_read),
        ] {
            let what = format!("The status of a transaction that {what}");
            same(&what, code(server.txn(request).await), Code::Unimplemented)?;
        }
        let revision = server.put(put("a", "1")).await?;
        same("The revision of the first valid write", revision, 2)
    });
}

#[test]
fn the_shell_runs_beside_the_server_only_on_request() {
    async_claim("15a A server without a keyboard", async |data| {
        let mut plain = Server::start(data, 1, None)?;
        plain.console().type_line("put ignored 1");
        plain.console().end_input();
        let mut shell = Server::spawn(data, 2, Some(&plain), &["--shell"]).joined()?;
        shell.console().type_line("put a 1");
        let revision = shell.console().rest_of_line("ok, revision ");
        same("The revision of the shell's put", revision, "2")?;
        for server in [&plain, &shell] {
            let count = server.range(range("a", "\0", 0)).await?.count;
            same("The number of keys", count, 1)?;
        }
        shell.console().end_input();
        let status = shell.console().ended().0;
        ensure!(status.success(), "The shell ends with {status}.");
        Ok(())
    });
}

#[test]
fn the_program_fails_when_its_node_stops() {
    async_claim("15a A server without a keyboard", async |data| {
        let first = Server::start(data, 1, None)?;
        let plain = Server::start(data, 2, Some(&first))?;
        let shell = Server::spawn(data, 3, Some(&first), &["--shell"]).joined()?;
        let node = Node::<Store>::open(data.0.join("4")).join(&first.address);
        let node = node.start().await?;
        node.joined().await?;
        for (id, mut server) in [(2, plain), (3, shell)] {
            node.remove_anyway(id).await?;
            let process = &mut server.console().process;
            let status = until("a removed member to exit", || process.exit_status());
            same("The exit code of a removed member", status.code(), Some(1))?;
        }
        node.stop().await;
        Ok(())
    });
}
