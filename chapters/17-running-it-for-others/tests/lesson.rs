//! A few claims of chapter 17 about `raft-kv`. `cargo test -p raft-kv` runs its own tests.

// A call such as `service::…` leads to one of these files, which has its scenario.
#[path = "../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "../../13-replicated-calculator/tests/checks/service.rs"]
mod service;

use std::process::Command;

use harness::poll::blocking::eventually;
use harness::{Console, free_address};
use lesson::{Result, claim, ensure};
use serde_json::Value;
use service::{Data, http, same};

fn raft_kv(data: &Data, arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ch17"));
    command
        .current_dir(&data.0)
        .args(arguments.split_whitespace());
    command
}

/// A running member. Dropping it is `kill -9`.
struct Member {
    clients: String,
    monitoring: String,
    _process: Console,
}

impl Member {
    /// Starts a member, and waits until it is ready.
    fn start(data: &Data, scheme: &str, options: &str) -> Member {
        let [clients, peers, monitoring] = [(); 3].map(|()| free_address());
        let arguments = format!(
            "{options} --listen-client-urls {scheme}://{clients} \
             --listen-peer-urls {scheme}://{peers} --listen-metrics-urls http://{monitoring}"
        );
        let member = Member {
            clients,
            monitoring,
            _process: Console::start(raft_kv(data, &arguments)),
        };
        eventually(|| same("The status of /readyz", member.get("/readyz")?.0, 200));
        member
    }

    fn join(&self, data: &Data, name: &str) -> Member {
        Member::start(
            data,
            "http",
            &format!("--name {name} --join {}", self.clients),
        )
    }

    fn get(&self, path: &str) -> Result<(u16, String)> {
        http(&self.monitoring, &format!("GET {path}"), "", "")
    }

    /// Calls a method for the key `a`. JSON carries keys and values in base64.
    fn call(&self, method: &str, fields: &str) -> Result<Value> {
        let body = format!(r#"{{"key": "YQ==", {fields}}}"#);
        let (_, answer) = http(&self.clients, &format!("POST /v3/kv/{method}"), "", &body)?;
        Ok(serde_json::from_str(&answer)?)
    }

    fn wait_for_tolerance(&self, expected: &str) {
        eventually(|| {
            let (_, metrics) = self.get("/metrics")?;
            let value = metrics
                .lines()
                .find_map(|it| it.strip_prefix("raft_kv_failure_tolerance "));
            same("The failure tolerance", value, Some(expected))
        });
    }
}

#[test]
fn with_tls_a_stranger_reaches_only_the_monitoring_port() {
    claim("17 Who may connect", || {
        let data = Data::new()?;
        harness::output(&mut raft_kv(&data, "certs localhost,127.0.0.1"))?;
        let member = Member::start(&data, "https", "--tls-dir certs/localhost");
        for address in [&member.clients, &member.monitoring] {
            let answer = http(address, "POST /v3/kv/range", "", r#"{"key": "YQ=="}"#);
            ensure!(
                !matches!(answer, Ok((200, _))),
                "A client without a certificate can read keys."
            );
        }
        same("The status of /metrics", member.get("/metrics")?.0, 200)
    });
}

#[test]
fn a_member_without_a_majority_is_live_but_not_ready() {
    claim("17 Liveness and readiness", || {
        let data = Data::new()?;
        let first = Member::start(&data, "http", "");
        let others = ["b", "c"].map(|name| first.join(&data, name));
        first.wait_for_tolerance("1");
        drop(others);
        same("The status of /readyz", first.get("/readyz")?.0, 503)?;
        same("The status of /livez", first.get("/livez")?.0, 200)
    });
}

#[test]
fn the_failure_tolerance_shows_a_loss_that_clients_do_not_notice() {
    claim("17 Five numbers to watch", || {
        let data = Data::new()?;
        let first = Member::start(&data, "http", "");
        let [_second, third] = ["b", "c"].map(|name| first.join(&data, name));
        first.wait_for_tolerance("1");
        drop(third);
        first.wait_for_tolerance("0");
        let answer = first.call("put", r#""value": "MQ==""#)?;
        same(
            "The revision of a write",
            &answer["header"]["revision"],
            "2",
        )
    });
}

#[test]
fn a_restore_keeps_the_keys_in_a_new_cluster_and_compacts_old_revisions() {
    claim("17 Backups", || {
        let data = Data::new()?;
        let old =
            Member::start(&data, "http", "--data-dir old").call("put", r#""value": "MQ==""#)?;
        for step in [
            "salvage backup.db --data-dir old",
            "verify backup.db",
            "restore backup.db --data-dir new",
        ] {
            harness::output(&mut raft_kv(&data, step))?;
        }
        let member = Member::start(&data, "http", "--data-dir new");
        let new = member.call("range", r#""revision": 0"#)?;
        same("The restored value", &new["kvs"][0]["value"], "MQ==")?;
        ensure!(
            new["header"]["cluster_id"] != old["header"]["cluster_id"],
            "The new cluster has the id of the old one."
        );
        let past = member.call("range", r#""revision": 150"#)?.to_string();
        ensure!(
            past.contains("compacted"),
            "Revision 150 should be compacted, but a read gets {past}."
        );
        Ok(())
    });
}
