//! A silent address of a name delays a connection by a moment, and never prevents it.

use std::fmt::Write;
use std::fs;

use crate::late_addresses::{Machine, READY};
use crate::support::Sandbox;

const LIST: &str = "--initial-cluster a=http://a.test:2380,b=http://b.test:2380";

/// A machine with the addresses `2001:db8::1` and `2001:db8::2`, on which 127.0.0.128/25 is silent.
async fn machine(sandbox: &Sandbox) -> Option<Machine> {
    let machine = Machine::new(sandbox).await?;
    // The packets leave on a link whose other end ignores them.
    let script = "ip link add near up arp off type veth peer name far
        ip link set far up
        echo 1 > /proc/sys/net/ipv4/conf/near/route_localnet
        ip route add 127.0.0.128/25 dev near src 127.0.0.1 table local
        for n in 1 2; do ip address add 2001:db8::$n/128 dev lo nodad; done
        echo 'multi on' > host.conf
        echo 'precedence ::ffff:127.0.0.0/120 100' > gai.conf
        for f in host.conf gai.conf; do mount --bind $f /etc/$f; done";
    fs::write(sandbox.path("setup"), script).unwrap();
    machine.run("sh -e setup");
    Some(machine)
}

/// Gives `a.test` and `b.test` 40 silent addresses, followed by `PREFIX1` and `PREFIX2`.
fn write_hosts(sandbox: &Sandbox, prefix: &str) {
    let mut hosts = String::new();
    for n in 130..170 {
        writeln!(hosts, "127.0.0.{n} a.test b.test").unwrap();
    }
    writeln!(hosts, "{prefix}1 a.test\n{prefix}2 b.test").unwrap();
    fs::write(sandbox.path("hosts"), hosts).unwrap();
}

fn at(name: &str, host: &str, options: &str) -> String {
    format!(
        "--listen-peer-urls http://{host}:2380 \
         --initial-advertise-peer-urls http://{name}.test:2380 {options}"
    )
}

#[tokio::test]
async fn members_get_past_many_silent_addresses_and_log_them_once() {
    let sandbox = Sandbox::new();
    let Some(machine) = machine(&sandbox).await else {
        return;
    };
    write_hosts(&sandbox, "127.0.1.");
    let a = machine.start(&sandbox, "a", &at("a", "127.0.1.1", LIST));
    let failure = "no answer at 127.0.0.130:2380";
    assert!(a.logged(failure).await.contains("b.test"));
    for _ in 0..2 {
        let b = machine.start(&sandbox, "b", &at("b", "127.0.1.2", LIST));
        b.logged(READY).await;
        b.logged(failure).await;
    }
    a.logged("no connection within").await;
    // On a busy machine, the good address may time out too, which is worth another warning.
    let warnings = |text| a.log().matches(text).count();
    assert!(warnings(failure) <= 1 + warnings("no answer at 127.0.1.2"));
    let b = machine.start(&sandbox, "b", &at("b", "127.0.1.2", "--force-new-cluster"));
    b.logged("the member at a.test:2380 is running").await;
}

#[tokio::test]
async fn a_member_joins_past_an_address_that_accepts_connections_and_says_nothing() {
    let sandbox = Sandbox::new();
    let Some(machine) = machine(&sandbox).await else {
        return;
    };
    fs::write(
        sandbox.path("hosts"),
        "127.0.0.2 a.test\n127.0.1.1 a.test\n",
    )
    .unwrap();
    let [frozen, a] = [("frozen", "127.0.0.2"), ("a", "127.0.1.1")].map(|(name, host)| {
        let clients = format!("--listen-client-urls http://{host}:2379");
        machine.start(&sandbox, name, &at(name, host, &clients))
    });
    frozen.logged(READY).await;
    frozen.signal("STOP");
    a.logged(READY).await;
    let options = "--listen-peer-urls http://127.0.1.2:2380 --join a.test:2379";
    let b = machine.start(&sandbox, "b", options);
    b.logged(READY).await;
    for port in [2379, 2380] {
        b.logged(&format!("no answer at 127.0.0.2:{port}")).await;
    }
}

#[tokio::test]
async fn a_member_returns_to_an_address_that_was_silent_although_the_next_has_another_cluster() {
    if harness::needs::program("curl").is_none() {
        return;
    }
    let sandbox = Sandbox::new();
    let Some(machine) = machine(&sandbox).await else {
        return;
    };
    let hosts = "127.0.1.1 a.test\n127.0.1.2 b.test\n127.0.9.1 c.test\n127.0.9.2 d.test\n";
    fs::write(sandbox.path("hosts"), hosts).unwrap();
    let other = "--initial-cluster c=http://c.test:2380,d=http://d.test:2380";
    let members = [
        ("a", "127.0.1.1", LIST),
        ("b", "127.0.1.2", LIST),
        ("c", "127.0.9.1", other),
        ("d", "127.0.9.2", other),
    ]
    .map(|(name, host, list)| machine.start(&sandbox, name, &at(name, host, list)));
    for member in &members {
        member.logged(READY).await;
    }
    let [a, b, ..] = &members;
    fs::write(sandbox.path("hosts"), format!("{hosts}127.0.9.1 b.test\n")).unwrap();
    b.signal("STOP");
    a.logged("belongs to cluster").await;
    b.signal("CONT");
    let retries = "--retry 30 --retry-delay 1 --retry-max-time 30 --noproxy *";
    machine.run(&format!("curl --fail {retries} {}/health", a.client));
}

#[tokio::test]
async fn a_member_stops_if_another_cluster_has_replaced_peers_with_two_addresses() {
    let sandbox = Sandbox::new();
    let Some(machine) = machine(&sandbox).await else {
        return;
    };
    let hosts = "127.0.1.1 a.test\n2001:db8::1 a.test\n\
        127.0.1.2 b.test\n2001:db8::2 b.test\n127.0.1.3 c.test\n";
    fs::write(sandbox.path("hosts"), hosts).unwrap();
    let start = |(name, host), list: &str| machine.start(&sandbox, name, &at(name, host, list));
    let [a, b, c] = [("a", "127.0.1.1"), ("b", "127.0.1.2"), ("c", "127.0.1.3")];
    let all = format!("{LIST},c=http://c.test:2380");
    let old = [a, b, c].map(|member| start(member, &all));
    for member in &old {
        member.logged(READY).await;
    }
    drop(old);
    machine.run("rm -r a.etcd b.etcd");
    let new = [a, b].map(|member| start(member, LIST));
    for member in &new {
        member.logged(READY).await;
    }
    let mut returned = start(c, &all);
    assert_eq!(returned.exited().await.code(), Some(1));
    returned.logged("but among the listed peers").await;
}

#[tokio::test]
async fn gossip_uses_the_address_that_answers() {
    let sandbox = Sandbox::new();
    let Some(machine) = machine(&sandbox).await else {
        return;
    };
    write_hosts(&sandbox, "127.0.1.");
    let a = machine.start(
        &sandbox,
        "a",
        &at("a", "127.0.1.1", "--discover 127.0.1.1:2380"),
    );
    a.logged("no cluster found yet").await;
    machine.run("./raft-kv init --discover 127.0.1.1:2380");
    machine.run("./raft-kv members a.test:2380");
    let _b = machine.start(
        &sandbox,
        "b",
        &at("b", "127.0.1.2", "--discover a.test:2380"),
    );
    a.logged("gossip: member 2 is alive").await;
}

#[tokio::test]
async fn discovery_uses_the_address_family_that_answers() {
    let sandbox = Sandbox::new();
    let Some(machine) = machine(&sandbox).await else {
        return;
    };
    write_hosts(&sandbox, "2001:db8::");
    let discover = "--discover a.test:2380";
    let a = machine.start(&sandbox, "a", &at("a", "[2001:db8::1]", discover));
    a.logged("no cluster found yet").await;
    machine.run(&format!("./raft-kv init {discover}"));
    let options = "--listen-peer-urls http://0.0.0.0:2390 \
        --initial-advertise-peer-urls http://b.test:2390";
    let _b = machine.start(&sandbox, "b", &format!("{options} {discover}"));
    a.logged("gossip: member 2 is alive").await;
}
