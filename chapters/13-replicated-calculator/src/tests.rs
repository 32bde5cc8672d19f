//! Tests that need no node.

use raft_node::StateMachine;

use super::calculator::{Calculator, Command, Overflow};

#[test]
fn a_result_that_does_not_fit_changes_nothing() {
    let mut calculator = Calculator::default();
    let mut subtract = |number| calculator.apply(Command::Subtract { number });
    assert_eq!(subtract(5), Ok(-5));
    assert_eq!(subtract(i64::MAX), Err(Overflow { value: -5 }));
    assert_eq!(subtract(1), Ok(-6));
}
