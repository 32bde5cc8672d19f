//! Predict: what four clients learn.
//!
//! The tests use our copy of the chapter's program, not your crate.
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
    todo!("fill in a Prediction: four answers such as Told::Applied, and a list of numbers")
}
