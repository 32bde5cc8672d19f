//! Reads what the program prints. Other lines, such as a reader's debugging output, are ignored.

/// A node's answer to `status`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// In lower case, such as `leader`.
    pub role: String,
    /// The node's current term.
    pub term: u64,
    /// The sum of what the node has applied.
    pub sum: u64,
    /// The ids of the voters, as far as this node knows.
    pub voters: Vec<usize>,
}

impl Status {
    pub(crate) const EXAMPLE: &str = "node 1: leader, term 2, sum 45, voters [1, 2, 3]";

    /// Reads the last line of `output` that is a status.
    pub fn parse(output: &str) -> Option<Self> {
        output.to_lowercase().lines().rev().find_map(|line| {
            let roles = [
                "leader",
                "follower",
                "pre-candidate",
                "precandidate",
                "candidate",
            ];
            let roles = roles.iter().filter_map(|it| Some((line.find(it)?, *it)));
            let voters = line.split_once("voters")?.1.split([']', '}']).next()?;
            Some(Self {
                role: roles.min()?.1.to_owned(),
                term: number_after("term", line).or_else(|| short_term(line))?,
                sum: number_after("sum", line)?,
                voters: numbers(voters).filter_map(|it| it.parse().ok()).collect(),
            })
        })
    }
}

/// Returns the first number after `word`, in the last line that has one.
pub fn number_after(word: &str, output: &str) -> Option<u64> {
    let mut lines = output.lines().rev();
    lines.find_map(|line| numbers(line.split_once(word)?.1).next()?.parse().ok())
}

/// Reads a term that is written as `t3` or `t=3`.
fn short_term(line: &str) -> Option<u64> {
    line.match_indices('t').find_map(|(at, _)| {
        let (before, after) = (&line[..at], &line[at + 1..]);
        if before.ends_with(char::is_alphabetic) || after.starts_with(char::is_alphabetic) {
            return None;
        }
        numbers(after).next()?.parse().ok()
    })
}

fn numbers(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(|it: char| !it.is_ascii_digit());
    parts.filter(|it| !it.is_empty())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn the_term_may_be_abbreviated() {
        for term in ["t3", "T3", "(t=3)", "t: 3"] {
            let line = format!("host1 at 9: leader {term} sum 45 voters [1, 2]");
            assert_eq!(Status::parse(&line).map(|it| it.term), Some(3), "{line}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn a_status_is_found_among_other_output(
            role in "leader|follower|(pre-)?candidate",
            term: u64,
            sum: u64,
            voters: Vec<usize>,
            noise in "(.|\n|term |sum |leader|[0-9]{30}){0,20}",
        ) {
            let line = format!("node 1: {role}, term {term}, sum {sum}, voters {voters:?}, leader 2");
            let parsed = Status::parse(&format!("{noise} voters {noise}\n{line}\n{noise}"));
            prop_assert_eq!(parsed, Some(Status { role, term, sum, voters }));
            prop_assert_eq!(Status::parse(&noise), None);
        }
    }
}
