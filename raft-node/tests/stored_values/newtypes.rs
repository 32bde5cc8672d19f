//! A newtype that gains a field must not take the elements of its list for its fields.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Data, Last, Outcome, mixed_cluster, restore, store};

macro_rules! types {
    ($module:ident: $($added:ty)?) => {
        mod $module {
            use super::*;

            #[derive(Debug, PartialEq, Serialize, Deserialize)]
            pub(super) struct Document<T>(pub(super) T $(, #[serde(default)] pub(super) $added)?);

            #[derive(Debug, PartialEq, Serialize, Deserialize)]
            pub(super) enum Plain { Put(Value $(, #[serde(default)] $added)?) }

            #[derive(Debug, PartialEq, Serialize, Deserialize)]
            #[serde(tag = "kind", content = "with")]
            pub(super) enum Adjacent { Put(Value $(, #[serde(default)] $added)?) }

            #[derive(Debug, PartialEq, Serialize, Deserialize)]
            #[serde(tag = "kind")]
            pub(super) enum Tagged { Put { document: Document<Value> } }

            #[derive(Debug, PartialEq, Serialize, Deserialize)]
            #[serde(untagged)]
            pub(super) enum Untagged { Put(Value $(, #[serde(default)] $added)?) }
        }
    };
}

types!(old:);
types!(new: u64);

/// `json` is a value of both types, with another meaning in each.
fn is_not_misread<Old: Data, New: Data + PartialEq>(json: &Value) -> Outcome {
    let (old, new) = (|| Old::deserialize(json), || New::deserialize(json));
    for count in 1..=2 {
        let bytes = store((0..count).map(|_| old()).collect::<Result<_, _>>()?)?;
        let read = format!("{:?}", restore::<New>(&bytes));
        assert!(read.contains("a list"), "{json}: {read}, from {bytes:?}");
    }
    assert_eq!(restore::<New>(&store(vec![new()?])?)?, [new()?]);

    let mut cluster = mixed_cluster::<Last<Old>, Last<New>>()?;
    let requests = [
        cluster.propose(1, &old()?)?,
        cluster.propose_new(2, &new()?)?,
    ];
    cluster.run(4)?;
    for answer in [cluster.answer(requests[0]), cluster.new_answer(requests[1])] {
        assert!(
            format!("{answer:?}").contains("Incompatible"),
            "{json}: {answer:?}"
        );
    }
    Ok(())
}

#[test]
fn a_list_is_not_read_as_the_fields_of_a_tuple() -> Outcome {
    for list in [json!([7, 60]), json!(["a", 300]), json!([[0.5], 1])] {
        is_not_misread::<old::Document<Value>, new::Document<Value>>(&list)?;
        is_not_misread::<old::Untagged, new::Untagged>(&list)?;
        is_not_misread::<old::Plain, new::Plain>(&json!({"Put": list}))?;
        is_not_misread::<old::Adjacent, new::Adjacent>(&json!({"kind": "Put", "with": list}))?;
        is_not_misread::<old::Tagged, new::Tagged>(&json!({"kind": "Put", "document": list}))?;
    }
    Ok(())
}

#[test]
fn a_list_of_lists_does_not_lose_a_level() -> Outcome {
    let stored = vec![(String::new(), old::Document(vec![Vec::<u8>::new()]))];
    let read = restore::<(String, new::Document<Vec<Vec<u8>>>)>(&store(stored)?);
    assert!(read.is_err(), "{read:?}");
    Ok(())
}

#[test]
fn a_tuple_is_read_next_to_a_list() -> Outcome {
    let value = || {
        (
            json!([1]),
            new::Document(json!([2]), 3),
            json!([u64::MAX]),
            u128::MAX,
            json!([]),
        )
    };
    let read =
        restore::<(Value, new::Document<Value>, Value, u128, Value)>(&store(vec![value()])?)?;
    assert_eq!(read, [value()]);
    Ok(())
}
