//! Predict: what a retry does.
//!
//! The tests use our calculator in `tools/lib/test-services`, not your crate.
//!
//! Three nodes replicate a calculator whose value is 10. A client asks node 1, the leader, to
//! change it, and gets no answer, because node 1 is killed. The others elect a new leader. The
//! client sends its request again, to the new leader, and gets an answer. Then node 1 starts again.
//!
//! There are five cases:
//!
//! 1. **`never_sent`**: The request is "add 5", without a key. Node 1 is killed after writing the
//!    command to its log, but before sending it to any other node.
//! 2. **`committed`**: The request is "add 5", without a key. Node 1 is killed after the command is
//!    committed, but before it answers.
//! 3. **`with_a_key`**: The same as case 2, but both requests have the same `Idempotency-Key`.
//! 4. **`another_number`**: The same as case 3, but by mistake, the second request is "add 7".
//! 5. **`refused`**: The request is "add 9223372036854775807", the largest `i64`. The result would
//!    not fit, so the calculator refuses it. Again, node 1 is killed before it answers. Before the
//!    client repeats the request with the same key, somebody else subtracts 10.
//!
//! Predict the final value. The tests run each case on three nodes and check your prediction.

/// The value that you expect at the end of each case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// The command had not left the node.
    pub never_sent: i64,
    /// The command was committed.
    pub committed: i64,
    /// The command was committed, and the retry has the same key.
    pub with_a_key: i64,
    /// The retry has the same key, but a different number.
    pub another_number: i64,
    /// The first request was refused, and the retry has the same key.
    pub refused: i64,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: the value at the end, five times")
}
