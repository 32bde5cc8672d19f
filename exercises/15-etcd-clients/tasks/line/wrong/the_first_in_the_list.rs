//! Confuses alphabetical order with the order of arrival.

/// The key of a client that wants the lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The key, for example `update/7a`. The part after the slash is the client's lease id.
    pub key: String,
    /// The revision that created the key. No two keys have the same one.
    pub created: i64,
    /// The revision that last changed the value of the key.
    pub modified: i64,
}

/// What a client does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    /// It has the lock, and can begin its work.
    Work,
    /// It waits until this key is deleted.
    Watch(String),
    /// Its own key is gone, because its lease has expired. It has to write a new one.
    Enter,
}

/// Returns what the client with the key `own` does next.
///
/// `places` are all the keys of the lock, in alphabetical order.
pub fn next(places: &[Place], own: &str) -> Next {
    let Some(at) = places.iter().position(|place| place.key == own) else {
        return Next::Enter;
    };
    match at.checked_sub(1) {
        Some(previous) => Next::Watch(places[previous].key.clone()),
        None => Next::Work,
    }
}
