//! A member's address may be missing from its machine: for a while at boot, or for good in a copy.

use std::fs;
use std::process::Command;

use harness::Process;

use crate::support::{Member, PROGRAM, Sandbox, output, until};

pub(crate) const READY: &str = "ready to serve client requests";

/// A machine with only a loopback interface, and a `hosts` file of its own.
pub(crate) struct Machine(Process);

impl Machine {
    pub(crate) async fn new(sandbox: &Sandbox) -> Option<Self> {
        fs::write(sandbox.path("hosts"), "").unwrap();
        fs::write(sandbox.path("nsswitch.conf"), "hosts: files\n").unwrap();
        let unshare = |then: &str| {
            let script = format!(
                "ip link set lo up; for f in hosts nsswitch.conf; do mount --bind $f /etc/$f; done
                 nsenter --version; {then}"
            );
            let mut command = Command::new("unshare");
            command.args(["--net", "--mount", "sh", "-ec", &script]);
            command.current_dir(sandbox.path(""));
            command
        };
        if output(&mut unshare("true")).is_err() {
            harness::needs::skip("namespaces need root and iproute2");
            return None;
        }
        let log = sandbox.path("machine.log");
        let process = Process::with_log(&mut unshare("touch up; exec sleep 600"), &log).unwrap();
        until("the machine", async || {
            sandbox.path("up").exists().then_some(())
        })
        .await;
        Some(Machine(process))
    }

    /// The arguments of `nsenter` that run `command` on this machine.
    fn enter(&self, command: &str) -> String {
        format!("--target {} --net --mount --wd {command}", self.0.id())
    }

    pub(crate) fn run(&self, command: &str) {
        output(Command::new("nsenter").args(self.enter(command).split_whitespace())).unwrap();
    }

    /// Starts a member with an empty log, and without `--listen-peer-urls`.
    pub(crate) fn start(&self, sandbox: &Sandbox, name: &str, options: &str) -> Member {
        let _ = fs::remove_file(sandbox.path(&format!("{name}.log")));
        let mut member = sandbox.plain(name, "");
        member.program = "nsenter".into();
        member.options = self.enter(&format!(
            "./raft-kv --name {name} --listen-client-urls {} --allow-plaintext {options}",
            member.client
        ));
        // The program's own path may have spaces.
        let _ = std::os::unix::fs::symlink(PROGRAM, sandbox.path("raft-kv"));
        member.spawn();
        member
    }
}

/// Starts the members `a` and `b`, and stops `b`. Its peer URL has the host `late`.
async fn without_b(sandbox: &Sandbox, machine: &Machine) -> Member {
    machine.run("ip address add 192.0.2.1/32 dev lo");
    fs::write(sandbox.path("hosts"), "192.0.2.1 late\n").unwrap();
    let list = "--initial-cluster a=http://127.0.0.2:2380,b=http://late:2380";
    let [a, mut b] = ["a", "b"].map(|name| machine.start(sandbox, name, list));
    b.logged(READY).await;
    a.logged(READY).await;
    b.stop().await;
    a
}

#[tokio::test]
async fn a_member_joins_its_cluster_once_its_address_is_there() {
    let sandbox = Sandbox::new();
    let Some(machine) = Machine::new(&sandbox).await else {
        return;
    };
    let _a = without_b(&sandbox, &machine).await;
    // The name is unknown, is another address of this machine, or is not on an interface.
    for hosts in ["", "127.0.1.1 late\n", "192.0.2.1 late\n"] {
        fs::write(sandbox.path("hosts"), hosts).unwrap();
        machine.run("ip address del 192.0.2.1/32 dev lo");
        let mut b = machine.start(&sandbox, "b", "");
        b.logged("serving clients").await;
        fs::write(sandbox.path("hosts"), "192.0.2.1 late\n").unwrap();
        machine.run("ip address add 192.0.2.1/32 dev lo");
        b.logged(READY).await;
        b.stop().await;
    }
}

#[tokio::test]
async fn a_copy_on_another_machine_serves_and_can_be_forced_into_a_new_cluster() {
    let sandbox = Sandbox::new();
    let Some(machine) = Machine::new(&sandbox).await else {
        return;
    };
    drop(without_b(&sandbox, &machine).await);
    machine.run("ip address del 192.0.2.1/32 dev lo");
    for (options, expected) in [("", "serving clients"), ("--force-new-cluster", READY)] {
        let mut copy = machine.start(&sandbox, "b", options);
        copy.logged(expected).await;
        copy.stop().await;
    }
}

#[tokio::test]
async fn a_connection_to_itself_is_not_taken_for_a_peer_and_leaves_the_port_free() {
    let sandbox = Sandbox::new();
    let Some(machine) = Machine::new(&sandbox).await else {
        return;
    };
    let use_source_ports = |range| {
        let script = format!("echo {range} > /proc/sys/net/ipv4/ip_local_port_range");
        fs::write(sandbox.path("ports"), script).unwrap();
        machine.run("sh -e ports");
    };
    let list = "--initial-cluster a=http://127.0.0.1:2380,b=http://127.0.0.1:5000";
    // Every connection now comes from the port of `b`.
    use_source_ports("5000 5000");
    let mut a = machine.start(&sandbox, "a", list);
    a.logged("waiting for 127.0.0.1:5000").await;
    use_source_ports("6000 9000");
    let mut b = machine.start(&sandbox, "b", list);
    b.logged(READY).await;
    a.logged(READY).await;
    a.stop().await;
    b.stop().await;

    // The connections of `b` linger at its port, so give the missing peer another one.
    use_source_ports("5002 5002");
    let forced = format!("{} --force-new-cluster", list.replace("5000", "5002"));
    machine.start(&sandbox, "a", &forced).logged(READY).await;
}
