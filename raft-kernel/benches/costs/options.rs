//! The command-line options.

pub(crate) const HELP: &str = "\
Measures the costs of raft-kernel in memory: committing a proposal, processing a Ready, and
storing an entry. Also checks whether costs grow with the length of the log, the number of
configuration changes, or the backlog of slow storage.

Usage: cargo bench -p raft-kernel -- [options] [filter...]

Arguments:
  [filter...]   only lines whose table or name contains one of these, as in: commit
                'commit 3 nodes' 'a read'

Options:
  --quick       a third of the rounds, and no log longer than 100000 entries
  --rounds N    the number of rounds per line (default: 21)
  --test        a smoke test: one small round per line. This is the default without --bench,
                which cargo bench passes
  --list        print the tables and their lines without measuring
  -h, --help    print this text

Times are per operation: the median, the minimum and the maximum of all rounds. Allocations
and storage calls are also per operation, on all nodes together.
";

/// The action that the command line requests.
pub(crate) enum Request {
    Help,
    Measure(Options),
}

/// The size of a benchmark run, from smallest to largest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scale {
    Smoke,
    Quick,
    Full,
}

pub(crate) struct Options {
    pub(crate) scale: Scale,
    pub(crate) rounds: usize,
    pub(crate) list: bool,
    filters: Vec<String>,
}

impl Options {
    /// Returns `true` if a line of a table was selected.
    pub(crate) fn wants(&self, table: &str, line: &str) -> bool {
        let name = format!("{table} {line}");
        self.filters.is_empty() || self.filters.iter().any(|filter| name.contains(filter))
    }

    /// Returns the log lengths to measure at the chosen scale. They also serve as backlog depths.
    pub(crate) fn lengths(&self) -> impl Iterator<Item = u64> + use<> {
        let longest = match self.scale {
            Scale::Smoke => 1_000,
            Scale::Quick => 100_000,
            Scale::Full => 1_000_000,
        };
        [1_000, 10_000, 100_000, 1_000_000]
            .into_iter()
            .filter(move |length| *length <= longest)
    }

    /// Returns the number of operations per round, where `full` is the number at full scale.
    pub(crate) fn operations(&self, full: u64) -> u64 {
        match self.scale {
            Scale::Smoke => full.min(64),
            Scale::Quick | Scale::Full => full,
        }
    }
}

pub(crate) fn parse(args: impl Iterator<Item = String>) -> Result<Request, String> {
    const ROUNDS: usize = 21;
    let mut args = args;
    let (mut bench, mut test, mut quick, mut list) = (false, false, false, false);
    let mut rounds = None;
    let mut filters = Vec::new();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "-h" | "--help" => return Ok(Request::Help),
            "--bench" => bench = true,
            "--test" => test = true,
            "--quick" => quick = true,
            "--list" => list = true,
            "--rounds" => {
                let number = args.next().and_then(|number| number.parse::<usize>().ok());
                let number = number.filter(|number| (1..=1_000).contains(number));
                rounds = Some(number.ok_or("--rounds takes a whole number from 1 to 1000")?);
            }
            option if option.starts_with('-') => {
                return Err(format!("unknown option {option}"));
            }
            _ => filters.push(arg),
        }
    }
    let (scale, usual) = if test || !bench {
        (Scale::Smoke, 1)
    } else if quick {
        (Scale::Quick, ROUNDS / 3)
    } else {
        (Scale::Full, ROUNDS)
    };
    let rounds = rounds.unwrap_or(usual);
    Ok(Request::Measure(Options {
        scale,
        rounds,
        list,
        filters,
    }))
}
