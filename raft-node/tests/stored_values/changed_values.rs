//! Committed values that are written differently once they have been read.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, FixedOffset, Utc};
use serde::{Deserialize, Serialize};

use crate::{Last, Outcome, mixed_cluster, restore, store};

type Zoned = DateTime<FixedOffset>;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Slot<T> {
    at: T,
    room: u8,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "type")]
enum Event<T: Ord, S: Ord> {
    Cancel,
    Book(S),
    List {
        all: Vec<S>,
    },
    Set {
        all: BTreeSet<S>,
    },
    ByTime {
        all: BTreeMap<T, S>,
    },
    Flat {
        #[serde(flatten)]
        slot: S,
        #[serde(flatten)]
        rest: BTreeMap<T, T>,
    },
}

fn events<T: Ord + From<Zoned>>() -> Vec<Event<T, Slot<T>>> {
    let at = |hour: u8| T::from(format!("2030-01-01T0{hour}:00:00+01:00").parse().unwrap());
    let slot = |room| Slot { at: at(room), room };
    vec![
        Event::Book(slot(1)),
        Event::List {
            all: vec![slot(2), slot(1)],
        },
        Event::Set {
            all: [slot(2), slot(1)].into(),
        },
        Event::ByTime {
            all: [(at(1), slot(2)), (at(2), slot(3))].into(),
        },
        Event::Flat {
            slot: slot(1),
            rest: [(at(1), at(2))].into(),
        },
    ]
}

type InUtc<S = Slot<DateTime<Utc>>> = Event<DateTime<Utc>, S>;

#[test]
fn a_time_may_come_back_in_another_zone() -> Outcome {
    let bytes = store(events::<Zoned>())?;
    assert_eq!(restore::<InUtc>(&bytes)?, events());
    Ok(())
}

#[test]
fn a_number_under_a_tag_is_not_rounded_either() -> Outcome {
    use crate::note::Single;
    let slot = |at| Slot { at, room: 1 };
    for (at, fits) in [(16_777_216_u32, true), (16_777_217, false)] {
        let all = [slot(at)].into();
        for event in [Event::<u8, _>::Book(slot(at)), Event::Set { all }] {
            let read = restore::<Event<u8, Slot<Single>>>(&store(vec![event])?);
            assert_eq!(read.is_ok(), fits, "{read:?}");
        }
    }
    Ok(())
}

#[test]
fn a_changed_value_does_not_hide_a_lost_field_or_variant() -> Outcome {
    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    struct NoRoom {
        at: DateTime<Utc>,
    }
    #[derive(Debug, Serialize, Deserialize)]
    #[serde(tag = "type")]
    enum NoCancel {
        Book(Slot<DateTime<Utc>>),
        #[serde(other)]
        Other,
    }
    for event in events::<Zoned>().into_iter().take(4) {
        let why = restore::<InUtc<NoRoom>>(&store(vec![event])?).unwrap_err();
        assert!(why.to_string().contains("`room` is unknown"), "{why}");
    }
    let stored = vec![events::<Zoned>().remove(0), Event::Cancel];
    let why = restore::<NoCancel>(&store(stored)?).unwrap_err();
    assert!(why.to_string().contains("Nothing was changed"), "{why}");
    Ok(())
}

#[test]
fn a_hidden_set_reads_a_list_with_duplicates_and_a_tag_may_have_an_alias() -> Outcome {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "type")]
    enum Renamed {
        #[serde(alias = "List")]
        Set { all: BTreeSet<Slot<u8>> },
    }
    let slot = || Slot { at: 1, room: 2 };
    let stored = Event::<u8, _>::List {
        all: vec![slot(), slot()],
    };
    assert_eq!(
        restore::<Renamed>(&store(vec![stored])?)?,
        [Renamed::Set {
            all: [slot()].into()
        }]
    );
    Ok(())
}

#[test]
fn a_new_command_that_a_member_would_change_is_still_refused() -> Outcome {
    let mut cluster = mixed_cluster::<Last<Event<Zoned, Slot<Zoned>>>, Last<InUtc>>()?;
    let request = cluster.propose(1, &events().remove(0))?;
    cluster.run(4)?;
    let answer = format!("{:?}", cluster.answer(request));
    assert!(
        answer.contains("NotDone") && answer.contains("another value"),
        "{answer}"
    );
    Ok(())
}

#[test]
fn keys_that_serde_other_would_merge_are_refused() -> Outcome {
    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    enum Plan {
        Gold,
        Unknown,
    }
    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    enum NoGold {
        #[serde(other)]
        Unknown,
    }
    let all = [(Plan::Gold, 100), (Plan::Unknown, 2)].into();
    let bytes = store(vec![Event::<Plan, u8>::ByTime { all }])?;
    let why = restore::<Event<NoGold, u8>>(&bytes).unwrap_err();
    assert!(why.to_string().contains("`Gold` is unknown"), "{why}");
    Ok(())
}
