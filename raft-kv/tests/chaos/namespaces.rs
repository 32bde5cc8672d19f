//! A real network: each member has a Linux network namespace, and a router drops packets.
//!
//! The test first re-executes itself in new network, mount and PID namespaces, where it acts as the
//! router and runs the clients. It therefore never changes the host's network or mounts, and the
//! kernel cleans everything up when the test exits, even after `kill -9`.

use std::env;
use std::process::Command;

use harness::needs::skip_part;

use crate::members::run;
use crate::network::Link;

/// An environment variable, set to `inside` in the re-executed test. `no` turns namespaces off.
const MODE: &str = "CHAOS_NAMESPACES";

/// The arguments of `unshare`, up to the program to run. `ip netns` keeps its names in `/run`.
const UNSHARE: [&str; 7] = [
    "--net",
    "--pid",
    "--mount-proc",
    "--kill-child",
    "sh",
    "-ec",
    r#"mkdir -p /run/netns
       mount -t tmpfs chaos /run/netns
       ip link set lo up
       echo 1 > /proc/sys/net/ipv4/ip_forward
       "$0" "$@""#,
];

/// Whether this process is the re-executed test.
pub(crate) fn is_inside() -> bool {
    env::var(MODE).is_ok_and(|mode| mode == "inside")
}

/// Runs a test in new namespaces, and returns whether it passed. Returns `None` if the caller must
/// run the test itself.
pub(crate) fn run_inside(test: &str) -> Option<bool> {
    const PART: &str = "real partitions and power failures";
    if is_inside() {
        return None;
    }
    if env::var(MODE).is_ok_and(|mode| mode == "no") {
        skip_part(PART, format!("{MODE} is `no`"));
        return None;
    }
    // In a container, even root may lack permission, so probe first.
    let probe = "ip netns add probe; ip netns exec probe ip link add type veth; ip rule";
    if run("unshare", &[&UNSHARE[..], &["sh", "-ec", probe]].concat()).is_err() {
        skip_part(PART, "namespaces need Linux, root and iproute2");
        return None;
    }
    let status = Command::new("unshare")
        .args(UNSHARE)
        .arg(env::current_exe().expect("the test has a path"))
        .args(["--exact", test, "--include-ignored", "--nocapture"])
        .env(MODE, "inside")
        .status();
    Some(status.expect("`unshare` ran for the probe").success())
}

/// The IP address of a member.
pub(crate) fn host(id: usize) -> String {
    format!("10.0.{id}.2")
}

/// Returns a command that runs in the member's namespace, if it has one.
pub(crate) fn command(id: usize, program: &str) -> Command {
    if !is_inside() {
        return Command::new(program);
    }
    // `ip netns exec` would also copy the mounts, which would keep other members' disks busy.
    let mut command = Command::new("nsenter");
    command.args([&format!("--net=/run/netns/member-{id}"), program]);
    command
}

/// Forwards packets between the members. Clients can always reach every member.
pub(crate) struct Router {
    /// The routing rules of the links that are cut.
    rules: Vec<String>,
}

impl Router {
    /// Creates a namespace for each member, connected to the router by a veth pair.
    pub(crate) fn new(members: usize) -> Result<Router, String> {
        for id in 0..members {
            let (name, host, router) = (format!("member-{id}"), host(id), format!("10.0.{id}.1"));
            for line in [
                format!("netns add {name}"),
                format!("link add name {name} type veth peer name eth0 netns {name}"),
                format!("address add {router}/24 dev {name}"),
                format!("link set dev {name} up"),
                format!("-n {name} address add {host}/24 dev eth0"),
                format!("-n {name} link set dev eth0 up"),
                format!("-n {name} link set dev lo up"),
                format!("-n {name} route add default via {router}"),
            ] {
                ip(&line)?;
            }
        }
        Ok(Router { rules: Vec::new() })
    }

    /// Drops the packets from one member to another. This includes TCP's acknowledgements, so the
    /// opposite direction soon stalls too.
    pub(crate) fn cut(&mut self, from: usize, to: usize, link: Link) -> Result<(), String> {
        let action = match link {
            Link::Open => return Ok(()),
            Link::Silent => "blackhole",
            Link::Closed => "prohibit",
        };
        let rule = format!("from {} to {} {action}", host(from), host(to));
        ip(&format!("rule add {rule}"))?;
        self.rules.push(rule);
        Ok(())
    }

    pub(crate) fn heal(&mut self) -> Result<(), String> {
        let mut rules = self.rules.drain(..);
        rules.try_for_each(|rule| ip(&format!("rule delete {rule}")))
    }
}

fn ip(arguments: &str) -> Result<(), String> {
    run("ip", &arguments.split(' ').collect::<Vec<_>>())
}
