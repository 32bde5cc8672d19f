//! A node gives up on joining if it can never succeed.

use crate::process::run;
use crate::{listening, program};

#[test]
fn joining_with_the_wrong_member_id_ends_with_an_error_that_names_the_right_one() {
    let (mut first, address) = listening(&["--bootstrap", "--id", "1"]);
    first.joined();
    let wrong = format!("2={address}");
    let (code, output, errors) = run(program(&["--id", "3", "--join", &wrong]), "p 1\n");
    assert_eq!(code, Some(1), "{errors}");
    assert!(!output.contains("joined"), "{output}");
    let why =
        format!("error: cannot join: node 2 at {address}: refused: this is node 1, not node 2");
    assert!(errors.contains(&why), "{errors}");
}

#[test]
fn a_single_correct_member_is_enough_to_join() {
    let (mut first, address) = listening(&["--bootstrap", "--id", "1"]);
    first.joined();
    let (wrong, right) = (format!("2={address}"), format!("1={address}"));
    let (mut node, _) = listening(&["--id", "3", "--join", &wrong, "--join", &right]);
    node.joined();
}
