//! Takes and restores backups.

use std::fs;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::Operator;
use crate::common::support::until;

impl Operator {
    pub(super) async fn back_up(&mut self, at: usize) {
        let (writes, client) = (self.ledger.writes(), self.hosts[at].client());
        // As in etcd, a backup has only what its member has applied.
        until("a read", async || client.list("none", 0).await.ok()).await;
        let file = format!("backup-{}", self.backups.len());
        fs::write(self.sandbox.path(&file), client.back_up().await.unwrap()).unwrap();
        self.sandbox.run(&format!("verify {file}")).unwrap();
        self.backups.push((file, writes));
    }

    /// Stops and wipes all members, and restores one of the backups on these hosts.
    async fn restore(&mut self, hosts: &[usize]) {
        for host in &mut self.hosts {
            host.disk.release();
            host.wipe().await;
        }
        self.impaired = None;
        let (file, writes) = self.backups.choose(&mut self.random).unwrap().clone();
        self.note(&format!("    from {file}"));
        self.ledger.restore(writes);
        for at in hosts {
            let command = format!("restore {file} --data-dir {}", self.hosts[*at].data_dir());
            self.sandbox.run(&command).unwrap();
        }
    }

    pub(super) async fn restore_on_one(&mut self, at: usize) {
        self.restore(&[at]).await;
        self.start(at).await;
        self.hosts[at].check().await;
        self.repair().await;
    }

    /// Follows etcd's procedure, which is wrong here, and then the advice of the refusals.
    pub(super) async fn restore_on_all(&mut self, first: usize) {
        self.restore(&[0, 1, 2]).await;
        let is_staggered = self.random.random_bool(0.5);
        self.note(&format!("    one after another: {is_staggered}"));
        for at in (0..3).map(|next| (first + next) % 3) {
            self.start(at).await;
            if is_staggered {
                self.hosts[at].serves_unless_stopped().await;
            }
        }
        for host in &mut self.hosts {
            host.serves_unless_stopped().await;
        }
        self.kill_all().await;
        self.ledger.assert_one_cluster();

        let writable = self.ledger.first_writable();
        let kept = self
            .hosts
            .iter()
            .position(|host| Some(&host.label) == writable.as_ref());
        let kept = kept.unwrap_or(first);
        self.note(&format!("    keeping {}", self.hosts[kept].name));
        for at in (0..3).filter(|at| *at != kept) {
            self.hosts[at].wipe().await;
        }
        let _ = fs::remove_file(self.hosts[kept].directory.join("member/other-cluster.txt"));
        self.start(kept).await;
        self.hosts[kept].check().await;
        self.repair().await;
    }
}
