//! Makes values from a seed. They are drawn from small pools, so that the elements of a collection
//! often extend each other, or differ only in their order.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::Hash;

use chrono::{DateTime, FixedOffset, NaiveDate, Utc};
use rust_decimal::Decimal;
use serde_json::{Value, json};
use uuid::Uuid;

/// `SplitMix64`. A seed must give the same values whichever release of a library is in use.
pub(crate) struct Source {
    state: u64,
    depth: u32,
}

impl Source {
    pub(crate) fn new(seed: u64) -> Self {
        Source {
            state: seed,
            depth: 0,
        }
    }

    pub(crate) fn below(&mut self, end: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let bits = (self.state ^ self.state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (bits >> 33) as usize % end
    }

    pub(crate) fn pick<T: Clone>(&mut self, pool: &[T]) -> T {
        pool[self.below(pool.len())].clone()
    }

    pub(crate) fn any<T: Generate>(&mut self) -> T {
        T::generate(self)
    }

    fn many<T: Generate, C: FromIterator<T>>(&mut self) -> C {
        let length = match self.depth {
            0 => self.pick(&[0, 1, 2, 3, 5, 14]),
            1 | 2 => self.below(4),
            3 => self.below(2),
            _ => 0,
        };
        self.depth += 1;
        let all = (0..length).map(|_| self.any()).collect();
        self.depth -= 1;
        all
    }
}

pub(crate) trait Generate {
    fn generate(from: &mut Source) -> Self;
}

/// Implements [`Generate`] with a choice of one of the expressions.
macro_rules! one_of {
    ($from:ident; $([$($bounds:tt)*] $type:ty = $($value:expr),+;)+) => {$(
        impl<$($bounds)*> Generate for $type {
            #[allow(unused_variables, reason = "some choices are constant")]
            fn generate(from: &mut Source) -> Self {
                let choices: &[fn(&mut Source) -> Self] = &[$(|$from| $value),+];
                from.pick(choices)(from)
            }
        }
    )+};
}
pub(crate) use one_of;

one_of! { from;
    [] bool = false, true;
    [] u8 = 0, 1, 3;
    [] i64 = 0, 1, -1, i64::MIN, i64::MAX;
    [] f32 = 0.0, -0.0, 0.1, 1.0, f32::NAN, f32::INFINITY;
    [] f64 = 0.0, -0.0, 0.1, 1.0, 5e-324, f64::MAX, f64::NAN, f64::NEG_INFINITY;
    [] String = from.pick(&["docs", "docs", "drafts", "", "é"]).to_owned();
    [] Uuid = Uuid::nil(), Uuid::max(), Uuid::from_u128(0x0123_4567_89ab_cdef << 32);
    [] Decimal = Decimal::new(150, 2), Decimal::new(15, 1), -Decimal::new(0, 2), Decimal::MIN;
    [] NaiveDate = NaiveDate::default(), NaiveDate::MIN, NaiveDate::MAX;
    [] DateTime<Utc> = DateTime::from_timestamp_nanos(from.any());
    [] DateTime<FixedOffset> =
        from.any::<DateTime<Utc>>().with_timezone(&FixedOffset::west_opt(9000).unwrap());
    [] Value = Value::Null, json!(from.any::<i64>()), json!(u64::MAX), json!(from.any::<f64>()),
        json!(from.any::<String>()), Value::Array(from.many::<Value, _>()),
        Value::Object(from.many::<(String, Value), _>());
    [T: Generate] Option<T> = None, Some(from.any());
    [T: Generate] Box<T> = Box::new(from.any());
    [A: Generate, B: Generate] (A, B) = (from.any(), from.any());
    [T: Generate] Vec<T> = from.many::<T, _>();
    [T: Generate + Ord] BTreeSet<T> = from.many::<T, _>();
    [T: Generate + Eq + Hash] HashSet<T> = from.many::<T, _>();
    [K: Generate + Ord, V: Generate] BTreeMap<K, V> = from.many::<(K, V), _>();
    [K: Generate + Eq + Hash, V: Generate] HashMap<K, V> = from.many::<(K, V), _>();
}
