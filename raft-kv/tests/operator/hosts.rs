//! A host: a small disk, a member's process, and a client that writes through that member.

use std::cell::RefCell;
use std::fs;
use std::path::PathBuf;

use harness::SmallDisk;
use tokio::task::JoinHandle;

use crate::common::Client;
use crate::common::support::{Member, Sandbox, until};
use crate::ledger::{Ledger, assert_nothing_lost};

/// The size of a disk in MiB. It has the free space that the manual asks for, even during a flood of
/// writes, so a member counts as healthy until the operator fills its disk.
const DISK: u64 = 448;

pub(crate) struct Host {
    pub(crate) name: &'static str,
    /// The name of the process's log file. It changes with the address.
    pub(crate) label: String,
    pub(crate) member: Member,
    pub(crate) disk: SmallDisk,
    pub(crate) directory: PathBuf,
    /// The options other than the name, the addresses and the list of peers.
    pub(crate) options: String,
    ledger: Ledger,
    writer: Option<JoinHandle<()>>,
}

impl Host {
    /// Returns `None` if this system has no small disks.
    pub(crate) fn new(
        sandbox: &Sandbox,
        name: &'static str,
        label: &str,
        ledger: &Ledger,
    ) -> Option<Self> {
        let link = sandbox.path(&format!("{label}.disk"));
        Some(Host {
            name,
            label: label.to_owned(),
            member: sandbox.plain(label, ""),
            disk: SmallDisk::new(&link, DISK)?,
            directory: link.join("data"),
            options: String::new(),
            ledger: ledger.clone(),
            writer: None,
        })
    }

    pub(crate) fn client(&self) -> Client {
        Client::of(&self.member)
    }

    /// The data directory, relative to the sandbox.
    pub(crate) fn data_dir(&self) -> String {
        let disk = self.directory.parent().unwrap().file_name().unwrap();
        format!("{}/data", disk.display())
    }

    /// Starts the process with these options for finding its peers, unless it is running.
    pub(crate) async fn start(&mut self, peers: &str) {
        if self.is_running() {
            return;
        }
        self.kill().await;
        self.member.options = format!(
            "--name {} --data-dir {} --listen-client-urls {} --listen-peer-urls {} \
             {peers} {}",
            self.name,
            self.data_dir(),
            self.member.client,
            self.member.peer,
            self.options
        );
        self.member.spawn();
        let writing = self
            .ledger
            .clone()
            .keep_writing(self.client(), self.label.clone());
        self.writer = Some(tokio::spawn(writing));
    }

    pub(crate) fn is_running(&mut self) -> bool {
        self.writer.is_some() && self.member.exit_status().is_none()
    }

    pub(crate) async fn kill(&mut self) {
        self.member.kill();
        if let Some(writer) = self.writer.take() {
            writer.abort();
            let _ = writer.await;
        }
    }

    /// Stops a healthy member with SIGTERM.
    pub(crate) async fn stop(&mut self) {
        self.member.stop().await;
        self.kill().await;
    }

    pub(crate) async fn wipe(&mut self) {
        self.kill().await;
        fs::remove_dir_all(&self.directory).unwrap();
    }

    /// Waits until the member has acknowledged a write or has stopped. Returns whether it runs.
    pub(crate) async fn serves_unless_stopped(&mut self) -> bool {
        let refusal = Refusal(RefCell::new(None));
        until(&format!("a write through {}", self.label), async || {
            self.ledger.assert_one_cluster();
            if !self.is_running() {
                return Some(false);
            }
            let written = self.ledger.write(&self.client(), &self.label).await;
            refusal.0.replace(written.err());
            refusal.0.borrow().is_none().then_some(true)
        })
        .await
    }

    /// Checks that the member serves, and has everything that was acknowledged.
    pub(crate) async fn check(&mut self) {
        assert!(
            self.serves_unless_stopped().await,
            "{} has stopped",
            self.label
        );
        let writes = self.ledger.writes();
        let what = format!("a read through {}", self.label);
        let found = until(&what, async || self.client().list("key", 0).await.ok()).await;
        self.ledger.assert_one_cluster();
        assert_nothing_lost(&writes, &found.kvs, &self.label);
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        if let Some(writer) = &self.writer {
            writer.abort();
        }
    }
}

/// The answer to the last write, which is printed if the test fails.
struct Refusal(RefCell<Option<tonic::Status>>);

impl Drop for Refusal {
    fn drop(&mut self) {
        if let Some(status) = self.0.take().filter(|_| std::thread::panicking()) {
            eprintln!("the last write was refused: {status}");
        }
    }
}
