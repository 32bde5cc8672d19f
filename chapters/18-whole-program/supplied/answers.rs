//! Turns the program's answers, which are written for people, into values.

use turmoil::Result;

/// What a node says about itself.
#[derive(Clone, Debug, PartialEq)]
pub struct Status {
    /// Its current term.
    pub term: u64,
    /// The sum that it has applied.
    pub sum: u64,
    /// The voters that it knows of.
    pub voters: Vec<u64>,
}

/// Reads a line such as `node 2: follower, term 3, sum 78, voters [1, 2, 3]`.
pub fn status(text: &str) -> Result<Status> {
    match &numbers(text)[..] {
        &[_id, term, sum, ref voters @ ..] => Ok(Status {
            term,
            sum,
            voters: voters.to_vec(),
        }),
        _ => Err(format!("{text:?} is not a status").into()),
    }
}

/// Reads an answer such as `the sum is 78`.
pub fn sum(text: &str) -> Result<u64> {
    match numbers(text)[..] {
        [sum] => Ok(sum),
        _ => Err(format!("{text:?} is not a sum").into()),
    }
}

fn numbers(text: &str) -> Vec<u64> {
    let words = text.split(|character: char| !character.is_ascii_digit());
    words.filter_map(|word| word.parse().ok()).collect()
}
