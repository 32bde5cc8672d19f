//! Boards with all rules on. The switches exist only in the book's WebAssembly module, so
//! `tools/browser` plays the puzzles.

use playground::{Board, Flaw, Game};
use sim::Property;

fn play(moves: &str, flaw: Option<&Flaw>) -> Result<Game, String> {
    let setup = vec!["timeout 1".to_owned(), "settle".to_owned()];
    let board = Board {
        nodes: 3,
        stepwise: true,
        setup,
    };
    let moves: Vec<String> = moves.split(", ").map(str::to_owned).collect();
    board.play(&moves, flaw)
}

/// Returns the narration of the last move, and the length of each log after it.
fn outcome(moves: &str) -> (String, Vec<usize>) {
    let game = play(moves, None).unwrap();
    let nodes = &game.frames.last().unwrap().nodes;
    let lengths = nodes.iter().map(|node| node.log.len()).collect();
    (game.turns.last().unwrap().told.join(" "), lengths)
}

#[test]
fn the_narration_gives_the_true_reason_for_a_commit() {
    let (told, _) = outcome("write 1, deliver");
    assert!(told.contains("x=1 is from the leader's own term"), "{told}");

    let copied = "write 1, crash 1, restart 1, timeout 1, deliver, deliver";
    let (told, lengths) = outcome(copied);
    assert_eq!(lengths, [3, 2, 2], "all nodes have x=1");
    assert!(!told.contains("commit"), "{told}");
    let (told, _) = outcome(&format!("{copied}, deliver"));
    let reason = "entry 3, from the leader's own term 2. That also commits the older x=1";
    assert!(told.contains(reason), "{told}");
}

#[test]
fn the_narration_says_who_stores_an_entry_before_it_is_committed() {
    let (told, _) = outcome("write 1, deliver");
    assert!(
        told.starts_with("n2 and n3 store the leader's entry 2 (x=1)."),
        "{told}"
    );
    let (told, _) = outcome("write 1, isolate 3, deliver");
    assert!(
        told.starts_with("n2 stores the leader's entry 2 (x=1)."),
        "{told}"
    );
}

#[test]
fn messages_wait_until_they_are_delivered_or_destroyed() {
    assert_eq!(
        outcome(&format!("write 1{}", ", heal".repeat(190))).1,
        [2, 1, 1]
    );
    assert_eq!(outcome("write 1, deliver").1, [2, 2, 2]);
    assert_eq!(outcome("write 1, isolate 3, heal, deliver").1, [2, 2, 1]);
    assert_eq!(outcome("write 1, crash 1, deliver").1, [2, 1, 1]);
}

#[test]
fn a_single_message_can_be_delivered_dropped_held_or_repeated() {
    assert_eq!(outcome("write 1, deliver 1 3 1").1, [2, 1, 2]);
    assert_eq!(outcome("write 1, drop 1 3 1, deliver/1").1, [2, 2, 1]);
    assert_eq!(outcome("write 1, hold 1 3 1, deliver/1").1, [2, 2, 1]);
    let late = "write 1, hold 1 3 1, crash 1, isolate 3, deliver 1 3 1";
    assert_eq!(outcome(late).1, [2, 1, 1], "it cannot pass a wall");
    assert_eq!(
        outcome(&format!("{late}, heal, deliver 1 3 1")).1,
        [2, 1, 2]
    );

    // The second entry overtakes the first, is refused, and fits when it arrives again.
    let overtaken = "write 1, write 1, repeat 1 2 2";
    assert!(outcome(overtaken).0.contains("because it has no entry 2"));
    let again = format!("{overtaken}, deliver 1 2 1, deliver 1 2 1");
    assert_eq!(outcome(&again).1, [3, 3, 1]);
}

#[test]
fn a_restart_is_told_with_the_vote() {
    let (told, _) = outcome("crash 2, restart 2");
    assert_eq!(
        told,
        "n2 restarts in term 1, with its log and its vote for n1."
    );
}

#[test]
fn random_games_break_no_promise() {
    let verbs = [
        "timeout A",
        "write A",
        "read A",
        "heartbeat A",
        "crash A",
        "restart A",
        "restart B",
        "isolate A",
        "join A B",
        "heal",
        "deliver/1",
        "settle",
        "settle",
        "heal",
        "deliver A B 2",
        "drop A B 1",
        "hold A B 1",
        "repeat A B 1",
    ];
    let mut commits = 0;
    for seed in 1..=60_u64 {
        let mut state = seed;
        let mut below = |limit: usize| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (state >> 33) as usize % limit
        };
        let moves = [(); 150].map(|()| {
            let [one, other] = [(); 2].map(|()| (1 + below(3)).to_string());
            verbs[below(verbs.len())]
                .replace('A', &one)
                .replace('B', &other)
        });
        let game = play(&moves.join(", "), None).unwrap();
        assert_eq!(game.violation, None, "{moves:?}");
        commits += game.frames[0].nodes[0].commit.saturating_sub(1);
    }
    assert!(commits > 60, "the games must get somewhere: {commits}");
}

#[test]
fn impossible_moves_are_refused_and_malformed_ones_are_errors() {
    let game = play(
        "timeout 1, write 2, crash 0, join 1 9, join 1 2, restart 1, deliver",
        None,
    );
    for turn in game.unwrap().turns {
        assert!(turn.refused.is_some(), "{turn:?}");
    }
    for moves in [
        "",
        "fly 1",
        "crash",
        "crash -1",
        "heal/",
        "fly 1 2 3",
        &["heal"; 200].join(", "),
    ] {
        assert!(play(moves, None).is_err(), "{moves}");
    }
}

#[test]
fn an_engine_without_switches_refuses_a_puzzle() {
    let flaw = Flaw {
        rule: "one-vote".to_owned(),
        breaks: Property::ElectionSafety,
    };
    assert!(play("heal", Some(&flaw)).unwrap_err().contains("no switch"));
}
