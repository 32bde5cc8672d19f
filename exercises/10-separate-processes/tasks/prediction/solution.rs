//! Predict: what four clients learn.
//!
//! Four clients propose the numbers 1 to 4 to node 3, which is the leader in term 2. Soon
//! afterwards, another node is elected. Here is what happens to each number:
//!
//! 1. It becomes entry 5 of term 2. Later, node 3 applies entry 5 of term 2.
//! 2. It becomes entry 6 of term 2. Later, node 3 applies entry 6 of term 3.
//! 3. It becomes entry 7 of term 2. Later, node 3 receives a snapshot up to entry 9.
//! 4. The client sends its request, and the connection breaks before there is a response.
//!
//! Predict what each client learns from this one attempt, with the page's `answer`, `install` and
//! `exchange`.

/// What a client is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Told {
    /// The number has been added.
    Applied,
    /// It has not been added, and never will be.
    NotCommitted,
    /// The client gets no answer, and cannot tell.
    Unknown,
}

/// Your expected results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// What the client that proposed 1 learns.
    pub one: Told,
    /// What the client that proposed 2 learns.
    pub two: Told,
    /// What the client that proposed 3 learns.
    pub three: Told,
    /// What the client that proposed 4 learns.
    pub four: Told,
    /// The numbers that can be proposed again without the risk of being added twice.
    pub again: Vec<u8>,
}

/// Your prediction.
pub fn predict() -> Prediction {
    Prediction {
        // The index and the term match, so it is the same entry.
        one: Told::Applied,
        // The index matches, but not the term: another entry has taken its place for good.
        two: Told::NotCommitted,
        // The snapshot holds the resulting state, not the entries that produced it.
        three: Told::Unknown,
        // It was sent, and may have been received.
        four: Told::Unknown,
        // Only a proposal that is known to have failed is safe to retry.
        again: vec![2],
    }
}
