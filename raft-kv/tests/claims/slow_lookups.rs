//! A silent name server delays connections, but does not prevent them.

use std::fs;

use crate::late_addresses::{Machine, READY};
use crate::support::{Sandbox, until};

/// A machine on which each lookup takes three seconds, and then uses the file `hosts`.
async fn slow_machine(sandbox: &Sandbox) -> Option<Machine> {
    let machine = Machine::new(sandbox).await?;
    let write = |name, text: &str| fs::write(sandbox.path(name), text).unwrap();
    write("nsswitch.conf", "hosts: dns files\n");
    write(
        "resolv.conf",
        "nameserver 192.0.2.53\nsearch .\noptions timeout:3 attempts:1\n",
    );
    // The queries leave on a link whose other end ignores them.
    for command in [
        "mount --bind resolv.conf /etc/resolv.conf",
        "ip link add near up type veth peer name far",
        "ip link set far up",
        "ip address add 192.0.2.1/24 dev near",
        "ip neighbour add 192.0.2.53 lladdr 02:00:00:00:00:53 dev near",
    ] {
        machine.run(command);
    }
    Some(machine)
}

#[tokio::test]
async fn members_found_a_cluster_and_follow_a_name_although_lookups_outlast_the_connect_timeout() {
    let sandbox = Sandbox::new();
    let Some(machine) = slow_machine(&sandbox).await else {
        return;
    };
    let write = |name, text: &str| fs::write(sandbox.path(name), text).unwrap();
    let start = |name, host| {
        let list = "a=http://a.test:2380,b=http://b.test:2380";
        let options = format!("--initial-cluster {list} --listen-peer-urls http://{host}:2380");
        machine.start(&sandbox, name, &options)
    };
    write("hosts", "127.0.0.2 a.test\n");
    let a = start("a", "127.0.0.2");
    a.logged("looking up \"b.test\" took").await;
    for host in ["127.0.0.3", "127.0.0.4"] {
        write("hosts", &format!("127.0.0.2 a.test\n{host} b.test\n"));
        let mut b = start("b", host);
        b.logged(READY).await;
        b.stop().await;
    }
    write("hosts", "");
    a.logged("at b.test:2380: cannot resolve the name").await;
}

#[tokio::test]
async fn a_member_stops_cleanly_while_it_looks_up_its_own_name() {
    let sandbox = Sandbox::new();
    let Some(machine) = slow_machine(&sandbox).await else {
        return;
    };
    fs::write(
        sandbox.path("resolv.conf"),
        "nameserver 192.0.2.53\noptions timeout:30 attempts:5\n",
    )
    .unwrap();
    let mut member = machine.start(&sandbox, "a", "--initial-cluster a=http://a.test:2380");
    until("a query to 192.0.2.53", async || {
        let sockets = fs::read_to_string(format!("/proc/{}/net/udp", member.pid())).ok()?;
        sockets.contains("350200C0:0035").then_some(())
    })
    .await;
    member.stop().await;
}
