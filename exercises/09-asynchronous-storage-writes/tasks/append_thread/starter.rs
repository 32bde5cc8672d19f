//! Write: the append thread.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! A node's loop puts work items into a queue and continues. This function is the thread at the
//! other end. It takes work items until the loop closes the queue, and follows three rules:
//!
//! - All items that are waiting when a write starts share that write.
//! - A message is sent only after the data that it depends on is on disk.
//! - Each finished item is reported to the loop, in order.
//!
//! If a write fails, the state of the disk is unknown, so the thread returns the error.
//!
//! What you need:
//!
//! - `jobs.recv()` waits for a work item, and returns an error when the queue is closed and empty.
//!   `jobs.try_iter()` returns the items that are already there, without waiting.
//! - `disk.write(&writes)` writes a list of `Write::Work(&work)` in one go.
//! - `work.messages()` are the messages to send after the write. Send each with
//!   `let _ = post.send(message.clone());`. The `?` operator does not work here, because
//!   `Undelivered` is not an error type: a lost message is no reason to stop.
//! - `tell.send(work.done())?` reports an item to the loop. `done` consumes the item, so call it
//!   after `messages`.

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
    todo!("keep_appending: take all waiting items, write, send, then report")
}
