//! Tests the balances, the refusals, and that all nodes end up with the same balances.

use ch01_single_node_cluster::story::stored_entries;
use ch01_single_node_cluster::{config, start, turn};
use ex02_single_node_proposals::bank::Refused::{NotACommand, NotEnough};
use ex02_single_node_proposals::bank::{Bank, Refused};
use raft_kernel::Role;

/// A bank in which account 1 has 100, and account 2 has 50.
fn bank() -> Bank {
    let mut bank = Bank::default();
    for deposit in [[1, 100], [2, 50]] {
        let outcome: Result<(), Refused> = bank.apply(&deposit);
        assert!(
            outcome.is_ok(),
            "The command {deposit:?} is a deposit, but apply() returned {outcome:?}."
        );
    }
    bank
}

/// The balance of every account. The tests compare these because they cannot trust the student's
/// `==` on banks.
fn balances(bank: &Bank) -> Vec<u64> {
    (0..=255).map(|account| bank.balance(account)).collect()
}

#[test]
fn a_deposit_is_added_to_the_balance() {
    let mut bank = bank();
    bank.apply(&[1, 5]).expect("a deposit");
    let balances: [u64; 3] = [1, 2, 3].map(|account| bank.balance(account));
    assert!(
        balances == [105, 50, 0],
        "The deposits were 100 and 5 into account 1, and 50 into account 2. The balances of \
         accounts 1, 2 and 3 should be 105, 50 and 0, but they are {balances:?}."
    );
}

#[test]
fn a_transfer_moves_money_between_accounts() {
    let mut bank = bank();
    let outcome: Result<(), Refused> = bank.apply(&[1, 2, 30]);
    let balances: [u64; 2] = [1, 2].map(|account| bank.balance(account));
    assert!(
        outcome.is_ok() && balances == [70, 80],
        "Account 1 had 100 and account 2 had 50. After a transfer of 30 from 1 to 2 they should \
         have 70 and 80. They have {balances:?}, and apply() returned {outcome:?}."
    );
}

#[test]
fn a_transfer_to_the_same_account_changes_nothing() {
    let mut bank = bank();
    bank.apply(&[1, 1, 30]).expect("account 1 has enough");
    let balance: u64 = bank.balance(1);
    assert!(
        balance == 100,
        "Account 1 had 100 and transferred 30 to itself. Now it has {balance}. If you read both \
         balances before you write them, the second write overwrites the first."
    );
}

#[test]
fn a_transfer_of_more_than_the_balance_is_refused() {
    for transfer in [[1, 2, 101], [3, 1, 1], [2, 4, 51]] {
        let mut bank = bank();
        let outcome: Result<(), Refused> = bank.apply(&transfer);
        assert!(
            matches!(outcome, Err(NotEnough)),
            "The transfer {transfer:?} exceeds the balance. A client that is told Ok believes that \
             the whole amount was moved. So apply() should return NotEnough, but it returned \
             {outcome:?}."
        );
        assert!(
            balances(&bank) == balances(&self::bank()),
            "The transfer {transfer:?} was refused, but it changed something: the balances now add \
             up to {} instead of 150. Check everything before you change anything: half a command \
             is worse than none.",
            balances(&bank).iter().sum::<u64>()
        );
    }
}

#[test]
fn an_unknown_command_is_refused_and_changes_nothing() {
    let unknown: [&[u8]; 4] = [&[], &[1], &[1, 2, 3, 4], &[1, 2, 3, 4, 5]];
    for command in unknown {
        let mut bank = bank();
        let outcome: Result<(), Refused> = bank.apply(command);
        assert!(
            matches!(outcome, Err(NotACommand)) && balances(&bank) == balances(&self::bank()),
            "{command:?} is not a command, because it has neither two nor three bytes. The state \
             machine cannot know what the client meant, so it must not guess. It should return \
             NotACommand, but apply() returned {outcome:?}."
        );
    }
}

#[test]
fn nodes_with_the_same_log_have_the_same_balances() {
    let (mut raft, storage) = start(1).expect("a new node");
    let mut elsewhere = Bank::default();
    let mut refused = 0;
    for tick in 0..2 * config(1).election_ticks {
        raft.tick().expect("a tick");
        while raft.has_ready() {
            turn(&mut raft, &storage).expect("a turn of the loop");
        }
        let number = u8::try_from(tick).expect("the tick fits in a u8");
        if raft.role() == Role::Leader {
            for command in [vec![number % 3, 40], vec![number % 3, (number + 1) % 3, 60]] {
                raft.propose(command)
                    .expect("the leader accepts the proposal");
            }
        }
    }
    let mut here = Bank::default();
    for bank in [&mut here, &mut elsewhere] {
        for entry in stored_entries(&storage).expect("the log") {
            if let Some(command) = entry.command() {
                refused += u32::from(bank.apply(command).is_err());
            }
        }
    }
    assert!(
        balances(&here) == balances(&elsewhere) && refused > 0,
        "Two nodes applied the same log, but their balances differ: {here:?} and {elsewhere:?}. \
         {refused} commands were refused. A state machine may depend only on its state and the \
         command."
    );
}
