//! The claims about the state machine of chapters 07 to 09.

use lesson::{claim, ensure};

use crate::channel_node::Tested;
use crate::program::state::State;
use crate::{replication, snapshots};

pub(crate) fn command(number: u8) -> [u8; 8] {
    u64::from(number).to_le_bytes()
}

pub(crate) fn describe(state: &State) -> String {
    format!("sum {}", state.sum)
}

/// Checks a node from the inside out, so that the first failure names the code at fault.
pub(crate) fn node() {
    adding();
    restoring();
    replication::joining::<Tested>();
    snapshots::all::<Tested>();
}

/// The sum depends only on the commands.
pub(crate) fn adding() {
    let sum = || -> lesson::Result<u64> {
        let mut state = State::default();
        for number in 1..=100 {
            state.add(&command(number))?;
        }
        Ok(state.sum)
    };
    claim("07 Make it fail", || {
        ensure!(
            sum().ok() == sum().ok(),
            "The same commands give two different sums."
        );
        Ok(())
    });
    claim("07 From a list to a sum", || {
        let sum = sum()?;
        ensure!(
            sum == 5050,
            "The numbers 1 to 100 add up to 5050, but the sum is {sum}."
        );
        Ok(())
    });
}

/// The sum wraps around, and survives a snapshot.
pub(crate) fn restoring() {
    claim("07 From a list to a sum", || {
        let mut state = State::default();
        state.add(&u64::MAX.to_le_bytes())?;
        state.add(&u64::MAX.to_le_bytes())?;
        let sum = state.sum;
        ensure!(
            sum == u64::MAX - 1,
            "The sum does not wrap around, but becomes {sum}."
        );
        let restored = State::restore(&state.snapshot())?.sum;
        ensure!(
            restored == sum,
            "A snapshot of the sum {sum} is restored as {restored}."
        );
        ensure!(
            State::restore(&state.snapshot()[..3]).is_err(),
            "`restore` accepts a snapshot of only three bytes."
        );
        Ok(())
    });
}
