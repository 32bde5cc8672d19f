//! The members of the cluster, each in its own process.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use harness::{Process, free_address, needs};

use crate::disks::Disk;
use crate::namespaces::{self, host};
use crate::network::Network;

pub(crate) struct Members {
    directory: PathBuf,
    pub(crate) network: Network,
    /// The addresses for clients.
    pub(crate) clients: Vec<String>,
    peers: Vec<String>,
    /// `None` while a member is down. They are dropped before the disks that they use.
    processes: Vec<Option<Process>>,
    /// Empty if the members cannot have their own file systems.
    disks: Vec<Disk>,
    /// The members whose disks have failed. They are allowed to exit on their own.
    failed: BTreeSet<usize>,
}

/// A shell command that runs a program with `SIGXFSZ` ignored, so that a write beyond the file size
/// limit fails instead of killing the program.
const WITHOUT_SIGNAL: &str = r#"trap '' XFSZ && exec "$0" "$@""#;

impl Members {
    /// Prepares three members. Their data and their output go to `directory`.
    pub(crate) async fn new(directory: &Path) -> Result<Members, String> {
        let address = |id| {
            if namespaces::is_inside() {
                (format!("{}:2379", host(id)), format!("{}:2380", host(id)))
            } else {
                (free_address(), free_address())
            }
        };
        let (clients, peers): (Vec<_>, Vec<_>) = (0..3).map(address).unzip();
        // Outside the namespaces, the test must not mount anything.
        let ids = (0..3).filter(|_| namespaces::is_inside());
        let disks = ids.map(|id| Disk::new(&directory.join(format!("disk-{id}"))));
        let disks = disks.collect::<Result<_, _>>().unwrap_or_else(|why| {
            needs::skip_part("power failures", why);
            Vec::new()
        });
        Ok(Members {
            directory: directory.to_owned(),
            network: Network::new(&peers).await?,
            disks,
            clients,
            peers,
            processes: vec![None, None, None],
            failed: BTreeSet::new(),
        })
    }

    /// Starts or restarts a member.
    pub(crate) fn start(&mut self, id: usize) -> Result<(), String> {
        let program = env!("CARGO_BIN_EXE_raft-kv");
        let mut command = if cfg!(target_os = "linux") {
            let mut shell = namespaces::command(id, "sh");
            shell.args(["-c", WITHOUT_SIGNAL, program]);
            shell
        } else {
            Command::new(program)
        };
        command.arg("--name").arg(format!("member-{id}"));
        let data = self.directory.join(format!("disk-{id}/data"));
        command.arg("--data-dir").arg(data);
        command.arg("--listen-client-urls").arg(&self.clients[id]);
        command.arg("--listen-peer-urls").arg(&self.peers[id]);
        if let Network::Relays(relays) = &self.network {
            let relay = &relays.addresses[id];
            command.arg("--initial-advertise-peer-urls").arg(relay);
        }
        if id > 0 {
            command.arg("--join").arg(&self.clients[0]);
        }
        command.arg("--allow-plaintext");
        let log = self.directory.join(format!("member-{id}.log"));
        let process = Process::with_log(&mut command, &log).map_err(|error| error.to_string())?;
        self.processes[id] = Some(process);
        Ok(())
    }

    /// Kills a member, as `kill -9` does. Fails if a member has already exited unexpectedly,
    /// because the kill would hide that crash.
    pub(crate) fn kill(&mut self, id: usize) -> Result<(), String> {
        self.check()?;
        self.processes[id] = None;
        Ok(())
    }

    /// Allows a member to exit, because its disk is about to fail. An earlier exit is an error.
    fn allow_exit(&mut self, id: usize) -> Result<(), String> {
        self.check()?;
        self.failed.insert(id);
        Ok(())
    }

    /// Simulates a full disk: writes beyond the first 1000 bytes of a file fail, but files keep
    /// their contents. Only Linux can set this limit on a running process; elsewhere, the member is
    /// killed.
    pub(crate) fn fill_disk(&mut self, id: usize) -> Result<(), String> {
        self.allow_exit(id)?;
        let Some(child) = self.processes[id]
            .as_ref()
            .filter(|_| cfg!(target_os = "linux"))
        else {
            self.processes[id] = None;
            return Ok(());
        };
        let id = child.id().to_string();
        run("prlimit", &["--fsize=1000", "--pid", &id])
    }

    /// Cuts power to these members' disks. The members keep running, and get I/O errors.
    pub(crate) fn cut_power(&mut self, members: &[usize]) -> Result<(), String> {
        for id in members {
            self.allow_exit(*id)?;
            match self.disks.get(*id) {
                Some(disk) => disk.cut_power()?,
                None => self.processes[*id] = None,
            }
        }
        Ok(())
    }

    /// Sends `STOP` or `CONT`. Does nothing on Windows, which has no such signals.
    pub(crate) fn signal(&self, id: usize, name: &str) {
        if let Some(process) = self.processes[id].as_ref().filter(|_| cfg!(unix)) {
            process.signal(name);
        }
    }

    /// Heals all faults, and restarts the members that are down.
    pub(crate) fn heal(&mut self) -> Result<(), String> {
        self.network.heal()?;
        for id in std::mem::take(&mut self.failed) {
            self.processes[id] = None;
            if let Some(disk) = self.disks.get(id) {
                disk.remount()?;
            }
        }
        for id in 0..self.processes.len() {
            if self.processes[id].is_none() {
                self.start(id)?;
            }
            self.signal(id, "CONT");
        }
        Ok(())
    }

    /// Fails if a member has exited unexpectedly.
    pub(crate) fn check(&mut self) -> Result<(), String> {
        for (id, process) in self.processes.iter_mut().enumerate() {
            let Some(child) = process.as_mut().filter(|_| !self.failed.contains(&id)) else {
                continue;
            };
            if let Some(status) = child.exit_status() {
                return Err(format!("member {id} has ended by itself: {status}"));
            }
        }
        Ok(())
    }
}

/// Runs a program. If it fails, the error contains its output.
pub(crate) fn run(program: &str, arguments: &[&str]) -> Result<(), String> {
    match Command::new(program).args(arguments).output() {
        Ok(output) if output.status.success() => Ok(()),
        other => Err(format!("{program} {arguments:?} failed: {other:?}")),
    }
}
