//! Commands with different memory layouts.

use raft_kernel::Bytes;

use bytes::BytesMut;

/// Creates commands of `length` bytes as slices of 64 KiB read buffers, as in a server that reads
/// from a socket. They share the buffers and their reference counts.
pub(crate) fn carved(count: usize, length: usize) -> Vec<Bytes> {
    const READ: usize = 64 << 10;
    let mut arrived = BytesMut::new();
    let carve = |_| {
        if arrived.len() < length {
            arrived = BytesMut::zeroed(READ.max(length));
        }
        arrived.split_to(length).freeze()
    };
    (0..count).map(carve).collect()
}

/// Creates commands of `length` bytes, each in its own buffer.
pub(crate) fn owned(count: usize, length: usize) -> Vec<Vec<u8>> {
    vec![vec![0; length]; count]
}
