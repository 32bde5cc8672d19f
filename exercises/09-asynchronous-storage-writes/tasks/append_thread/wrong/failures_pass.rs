//! The append thread: one write for all waiting items, then their messages, then the reports.

use ch01_single_node_cluster::Result;
use ch05_two_node_cluster::Post;
use ch09_asynchronous_storage_writes::{Disk, Write};
use crossbeam_channel::{Receiver, Sender};
use raft_kernel::{AppendAck, AppendWork};

/// Writes work items until the loop closes the queue or the disk fails.
pub fn keep_appending(
    jobs: &Receiver<AppendWork>,
    disk: &mut impl Disk,
    post: &mut impl Post,
    tell: &Sender<AppendAck>,
) -> Result<()> {
    while let Ok(first) = jobs.recv() {
        // All items that are waiting share the write. Later ones do not.
        let mut group = vec![first];
        group.extend(jobs.try_iter());
        let writes: Vec<_> = group.iter().map(Write::Work).collect();
        if disk.write(&writes).is_err() {
            // A full disk may have space again by the next write.
            continue;
        }
        for message in group.iter().flat_map(AppendWork::messages) {
            // Treat a failed send as a lost message: Raft retries.
            let _ = post.send(message.clone());
        }
        for work in group {
            tell.send(work.done())?;
        }
    }
    Ok(())
}
