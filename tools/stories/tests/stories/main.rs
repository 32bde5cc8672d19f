//! What a page shows for a story.

mod cargo;
mod punctuation;
mod random;
mod verdict;

use serde_json::{Value, json};

const START: &str = "let mut cluster = Cluster::led_by_node_1()?;\n";

fn ask(request: &Value) -> Value {
    serde_json::from_str(&stories::answer(&mut None, request.to_string().as_bytes())).unwrap()
}

fn run(story: &str, rest: &str) -> Value {
    ask(&json!({ "story": story, "text": format!("{START}{rest}") }))
}

#[test]
fn what_is_not_understood_gets_its_line_and_a_hint() {
    for (text, hint) in [
        ("cluster.tick(1)?\ncluster.tick(1)?;", "End it with `;`"),
        ("cluster.tick(1)?", "End it with `;`"),
        ("cluster.tick(3);", "put a `?`"),
        ("Timeout(2);", "`cluster.time_out(1)?;`"),
        ("cluster.talk(1, 2)?;", "`cluster.talk(&[1, 2])?;`"),
        ("cluster.propose(1, 256)?;", "0 to 255"),
        ("cluster.crash(1)?;", "later in the book"),
        (
            "cluster.dance()?;",
            "`time_out`, `talk`, `tick`, `propose`, `give_up_on_leader`.",
        ),
        ("for _ in 0..3 { cluster.tick(1)?; }", "no loops"),
        ("assert_eq!(cluster.describe(1)?, “t2”);", "straight"),
        ("assert_eq!(cluster.describe(1)?, log);", "let log"),
        ("/* /* */ cluster.tick(1)?;", "*/"),
        ("let mut cluster = Cluster::new(8)?;", "1 to 7 nodes"),
        (&"cluster.tick(1)?;".repeat(200), "200 statements"),
    ] {
        let answer = run("my_story", text);
        assert_eq!(answer["line"], 2, "{text}: {answer}");
        assert!(answer["error"].as_str().unwrap().contains(hint), "{answer}");
    }
}

#[test]
fn an_unknown_word_is_named_with_its_line() {
    for (text, word) in [
        ("cluster.time_ot(1)?;", "time_ot"),
        ("cluster.log(1)?;", "log"),
        ("cluster.node(1)?.bootstrp(&ALL)?;", "bootstrp"),
        ("let mut cluster = Cluster::of_tree()?;", "of_tree"),
        ("let mut cluster = Clustr::of_three()?;", "Clustr"),
        ("asert_eq!(cluster.describe(1)?, \"\");", "asert_eq!"),
        ("assert_eq!(\ncluster.descibe(1)?, \"\");", "descibe"),
        ("assert_eq!(cluster.describe(1)?, lg);", "lg"),
        ("assert_ne!(\"\", fromat!(\"\"));", "fromat!"),
        ("assert!(cluster.states_agre()?);", "states_agre"),
        ("clustr.tick(1)?;", "clustr"),
        ("cluster.tick(leader)?;", "leader"),
        ("cluster.talk(&AL)?;", "AL"),
    ] {
        let answer = run("a_lost_write", text);
        let start = format!("The page does not know `{word}`. ");
        let hint = answer["error"].as_str().unwrap();
        assert!(hint.starts_with(&start), "{text}: {hint}");
        assert_eq!(answer["line"], 1 + text.lines().count(), "{text}");
    }
}

#[test]
fn no_word_is_blamed_for_another_mistake() {
    for text in [
        "cluster.talk(1, 2)?;",
        "cluster.tick1)?;",
        "assert_eq!(log, \"some words\");",
        "for id in ALL { cluster.tick(id)?; }",
        "fn another() {}",
    ] {
        let answer = run("a_lost_write", text);
        let hint = answer["error"].as_str().unwrap();
        assert!(!hint.contains("does not know"), "{text}: {hint}");
    }
}

#[test]
fn a_node_that_does_not_exist_is_named() {
    let book = ask(&json!({ "story": "a_lost_write" }));
    let verbs = book["verbs"].as_array().unwrap().iter();
    let unlisted = [
        "cluster.node(NODE)?.bootstrap(&ALL)?",
        "assert_eq!(cluster.describe(NODE)?, \"\")",
    ];
    let patterns = verbs.map(|it| it["pattern"].as_str().unwrap());
    for pattern in patterns.chain(unlisted) {
        for id in [0, 4] {
            let text = pattern
                .replace("NODE", &id.to_string())
                .replace("GROUP", &format!("&[1, {id}]"));
            if text == pattern {
                continue;
            }
            let text = (text.replace("WORDS", "\"\""))
                .replace("NEWCOMER", "2")
                .replace("COMMAND", "10");
            let answer = run("a_lost_write", &format!("{text};"));
            let hint = format!("There is no node {id}. This cluster has nodes 1 to 3.");
            assert_eq!(answer, json!({ "error": hint, "line": 2 }), "{text}");
        }
    }
}

#[test]
fn the_latest_cluster_decides_which_nodes_exist() {
    for (size, call, missing) in [
        (5, "talk(&[1, 5])", None),
        (2, "talk(&[1, 3])", Some("no node 3")),
        (2, "talk(&ALL)", None),
        (2, "bootstrap_voters(&ALL)", Some("no node 3")),
        (1, "tick(2)", Some("only node 1")),
    ] {
        let text = format!("let mut cluster = Cluster::new({size})?; cluster.{call}?;");
        let answer = run("a_lost_write", &text);
        match missing {
            Some(hint) => assert!(answer["error"].to_string().contains(hint), "{answer}"),
            None => assert!(answer["error"].is_null(), "{answer}"),
        }
    }
}

#[test]
fn a_voter_that_never_starts_is_allowed_and_named() {
    for text in [
        "cluster.add_voter(1, 4)?;",
        "cluster.add_voters(1, &[4])?;",
        "let mut cluster = Cluster::new(1)?; cluster.bootstrap()?; cluster.add_voter(1, 4)?;
         cluster.compact(1)?;",
        "let mut cluster = Cluster::new(3)?; cluster.node(1)?.bootstrap(&[1, 4])?;",
    ] {
        let remarks = run("a_lost_write", text)["remarks"].to_string();
        assert!(remarks.contains("There is no node 4"), "{text}: {remarks}");
    }
}

#[test]
fn a_story_that_would_go_on_for_ever_is_stopped() {
    let stalled =
        "let mut cluster = Cluster::new(1)?; cluster.stall_disks(&[1]); cluster.bootstrap()?;";
    let crowded = "let mut cluster = Cluster::new(7)?; cluster.bootstrap_voters(&[1,2,3,4,5,6,7])?;"
        .to_owned()
        + &"cluster.time_out(1)?; cluster.propose(1, 1)?; cluster.deliver_all()?;".repeat(65);
    for (text, limit) in [
        (stalled, "4000 ticks"),
        (&crowded, "2000 messages"),
        (&" ".repeat(10_000), "10000 bytes"),
    ] {
        assert!(
            run("a_lost_write", text).to_string().contains(limit),
            "{limit}"
        );
    }
}

#[test]
fn the_picture_follows_an_entry_from_message_to_message() {
    let text =
        format!("{START}cluster.stall_disks(&[3]); cluster.propose(1, 10)?; cluster.talk(&ALL)?;");
    let after = |messages: usize| {
        let state = ask(&json!({ "story": "a_lost_write", "text": text, "after": [3, messages] }));
        [0, 1, 2].map(|node| state["picture"]["nodes"][node]["cells"][4]["state"].clone())
    };
    assert_eq!(after(1), ["stored", "stored", "empty"]);
    assert_eq!(after(2), ["stored", "stored", "writing"]);
    assert_eq!(after(3), ["committed", "stored", "writing"]);
}

#[test]
fn only_a_node_that_trusts_its_leader_is_said_to_ignore_a_candidate() {
    let ask = |id| format!("cluster.time_out({id})?; cluster.talk(&[2, 3])?;");
    let steps = &run("a_lonely_follower", &(ask(2) + &ask(3)))["steps"];
    assert_eq!(steps[2]["ignored"], json!([1]));
    assert_eq!(steps[4]["ignored"], json!([]));
}

#[test]
fn the_page_adds_nothing_once_the_program_explains_an_ignored_candidate() {
    let remark = "  (Node 3 ignores that: it believes that node 1 leads.)";
    for verb in ["talk(&[2, 3])", "talk_until(&[2, 3], \"Would\")"] {
        let text = format!("cluster.time_out(2)?; cluster.{verb}?;");
        let step = &run("a_lost_write", &text)["steps"][2];
        assert_eq!(step["printed"][1], remark, "{verb}");
        assert_eq!(step["ignored"], json!([]), "{verb}");
    }
}

#[test]
fn a_follower_that_has_given_up_on_its_leader_elects_the_other() {
    for (voter, candidate) in [(2, 3), (3, 2)] {
        let text = format!(
            "cluster.give_up_on_leader({voter})?; cluster.time_out({candidate})?;
             cluster.talk(&[2, 3])?;"
        );
        let answer = run("my_story", &text).to_string();
        let ending = format!("node {candidate}: t3 leader");
        assert!(answer.contains(&ending), "{answer}");
        assert!(!answer.contains("ignores"), "{answer}");
    }
}

#[test]
fn words_that_nobody_says_point_to_their_file() {
    let answer = run("figure_8", "cluster.talk_until(&ALL, \"Aye\")?;");
    let error = answer["steps"][1]["error"].as_str().unwrap();
    assert!(error.contains("src/words.rs"), "{error}");
}

#[test]
fn a_message_is_lost_in_the_conversation_that_drops_it() {
    let answer = run(
        "my_story",
        "cluster.tick(1)?; cluster.settle()?; cluster.talk(&[1, 2])?;",
    );
    let names = |moment: &Value| {
        let cards = moment["cards"].as_array().unwrap().iter();
        cards
            .map(|it| json!([it["to"], it["name"]]))
            .collect::<Value>()
    };
    let moments: Value = answer["moments"]
        .as_array()
        .unwrap()
        .iter()
        .map(names)
        .collect();
    let sent = json!([[2, "heartbeat"], [3, "✗ lost"]]);
    assert_eq!(moments, json!([[], [], [], sent, [[1, "ok"]], []]));
}
