use std::collections::HashMap;

use sha2::{Digest, Sha256};

use super::*;

fn problems(count: u32) -> impl Iterator<Item = Problem> {
    (1..=count).map(|it| Problem::numbered(it).unwrap())
}

/// The searches state the rules themselves, so that they share no mistake with the keys.
fn can_win(logs: &[Vec<usize>], own: &[usize]) -> bool {
    let refuses = |log: &&Vec<usize>| {
        log.last() > own.last() || log.last() == own.last() && log.len() > own.len()
    };
    2 * logs.iter().filter(refuses).count() < logs.len()
}

/// Returns all logs that the leaders of `terms` can bring about, without regard to the nodes' order.
fn search(start: &Logs, terms: &[usize], length: usize) -> HashSet<Vec<Vec<usize>>> {
    let mut found = HashSet::from([start.0.clone()]);
    for &term in terms {
        let mut open = Vec::new();
        for logs in &found {
            let leaders = logs.iter().filter(|own| can_win(logs, own));
            open.extend(leaders.map(|own| (own.clone(), logs.clone())));
        }
        let mut seen = HashSet::new();
        while let Some((own, logs)) = open.pop() {
            for (node, log) in logs.iter().enumerate() {
                let (mut own, mut logs) = (own.clone(), logs.clone());
                if *log == own && own.len() < length {
                    own.push(term);
                }
                if let Some(at) = (0..own.len()).find(|&at| log.get(at) != own.get(at)) {
                    logs[node] = own[..=at].to_vec();
                    logs.sort();
                    open.extend(Some((own, logs)).filter(|it| seen.insert(it.clone())));
                }
            }
        }
        found.extend(seen.into_iter().map(|it| it.1));
    }
    found
}

/// Returns how much of the best log all of the next three leaders must have.
fn searched_safe(start: &Logs) -> usize {
    let best = &start.0[start.best()];
    let futures = search(start, &[5, 6], best.len() + 1);
    let leaders = futures
        .iter()
        .flat_map(|logs| logs.iter().filter(|own| can_win(logs, own)));
    leaders
        .map(|own| own.iter().zip(best).take_while(|(a, b)| a == b).count())
        .min()
        .unwrap()
}

#[test]
fn the_keys_agree_with_a_search_of_all_small_clusters() {
    let reachable = search(&Logs(vec![vec![]; 3]), &[1, 2, 3, 4], 4);
    assert!(reachable.contains(&vec![vec![1, 1], vec![1, 1, 3], vec![1, 2]]));
    for logs in reachable.into_iter().map(Logs) {
        assert_eq!(logs.violations(), [None; 3], "{logs:?}");
        assert_eq!(logs.winners(), logs.nodes(|own| can_win(&logs.0, own)));
        if let Some(key) = logs.safe().filter(|_| logs.0.iter().all(|it| it.len() < 4)) {
            assert_eq!(key, searched_safe(&logs), "{logs:?}");
        }
    }
}

#[test]
fn safe_holds_beyond_the_next_leader() {
    let tricky = Logs(
        [&[1, 1, 1, 4][..], &[1, 1, 3], &[1, 2], &[1, 1, 1, 4], &[1]]
            .map(Vec::from)
            .into(),
    );
    assert_eq!((tricky.rival(2), searched_safe(&tricky)), (None, 1));
    assert_eq!(tricky.safe(), None);
    for problem in problems(90).filter(|it| it.kind == Kind::Safe) {
        assert_eq!(problem.key, [searched_safe(&problem.logs)], "{problem:?}");
    }
}

#[test]
fn the_engine_plays_what_the_key_says() {
    let count = std::env::var("PROBLEMS").map_or(90, |it| it.parse().unwrap());
    let sheets = Quiz::new("engine", 5).unwrap().sheets.into_iter().flatten();
    for problem in problems(count).chain(sheets) {
        let replays = replay::replays(&problem).unwrap_or_else(|why| panic!("{why} {problem:?}"));
        assert_eq!(replays.is_empty(), problem.answer.starts_with("No"));
        for (node, replay) in replays.into_iter().enumerate() {
            let after = |moves: &[String]| {
                let mut game = replay.board.play(moves, None).unwrap();
                assert!(
                    game.violation.is_none() && game.turns.iter().all(|it| it.refused.is_none())
                );
                game.frames.pop().unwrap().nodes
            };
            let terms = |node: &sim::NodeView| -> Vec<usize> {
                node.log
                    .iter()
                    .map(|it| it.term.try_into().unwrap())
                    .collect()
            };
            let moves: Vec<_> = replay.scenes.iter().flat_map(|it| it.1.clone()).collect();
            let (start, end) = (after(&[]), after(&moves));
            let shown = if problem.kind == Kind::Possible {
                &end
            } else {
                &start
            };
            assert_eq!(shown.iter().map(terms).collect::<Vec<_>>(), problem.logs.0);
            if problem.kind == Kind::Elect {
                assert_eq!(
                    end[node].role == "leader",
                    problem.key.contains(&(node + 1)),
                    "{problem:?}"
                );
            } else if problem.kind == Kind::Safe {
                let [old, new] = [start, end].map(|it| terms(&it[problem.logs.best()]));
                let kept = old.iter().zip(&new).take_while(|(a, b)| a == b);
                assert_eq!(problem.key, [kept.count()], "{problem:?}");
            }
        }
    }
}

#[test]
fn each_scene_of_a_history_ends_with_the_leader_that_it_names() {
    for problem in problems(30).filter(|it| it.answer == "Yes") {
        let replay = replay::replays(&problem).unwrap().remove(0);
        let (mut made, mut leaders) = (Vec::new(), Vec::new());
        for (sentence, moves) in replay.scenes {
            let has_restart = moves.iter().any(|it| it.starts_with("restart"));
            assert_eq!(has_restart, sentence.contains("restarts"), "{sentence}");
            made.extend(moves);
            let end = replay.board.play(&made, None).unwrap().frames.pop();
            let nodes = end.unwrap().nodes.into_iter();
            leaders = nodes.filter(|it| it.role == "leader").collect();
            let is_named = |it: &sim::NodeView| {
                sentence.starts_with(&format!("n{} wins term {}", it.id, it.term))
            };
            assert!(leaders.iter().all(is_named), "{sentence}");
            assert_eq!(leaders.len(), usize::from(!has_restart), "{sentence}");
        }
        assert_eq!(leaders.len(), 1, "{problem:?}");
    }
}

#[test]
fn no_constant_answer_or_misconception_scores_above_60_percent() {
    let sheets = Quiz::new("scores", 500).unwrap().sheets;
    let sheets: Vec<_> = sheets.into_iter().flatten().collect();
    assert_eq!(
        sheets
            .iter()
            .map(|it| &it.logs)
            .collect::<HashSet<_>>()
            .len(),
        3000
    );
    for thousand_of_each in [problems(3000).collect(), sheets] {
        let mut scores = HashMap::<String, usize>::new();
        for Problem {
            kind,
            key,
            mistakes,
            ..
        } in thousand_of_each
        {
            let lucky = mistakes.iter().filter(|it| it.answer == key);
            for name in lucky
                .map(|it| format!("{:?}", it.name))
                .chain([format!("{kind:?} {key:?}")])
            {
                *scores.entry(name).or_default() += 1;
            }
        }
        assert!(scores.values().all(|&it| it <= 600), "{scores:?}");
    }
}

/// If this fails, restore the generator: teachers print a key long after its sheets.
#[test]
fn version_1_never_changes() {
    let Quiz { set, sheets } = Quiz::new(" crème brûlée\n", 50).unwrap();
    let all = sheets.into_iter().flatten().chain(problems(300));
    let all: Vec<_> = all.map(|it| (it.kind, it.logs, it.key)).collect();
    let hash = Sha256::digest(json!([set, all]).to_string());
    assert_eq!(hash[..6], [206, 90, 138, 240, 219, 72]);
}
