//! Orders the keys by their last modification instead of their creation.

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
    let Some(place) = places.iter().find(|place| place.key == own) else {
        return Next::Enter;
    };
    let older = places
        .iter()
        .filter(|other| other.modified < place.modified);
    match older.max_by_key(|other| other.modified) {
        Some(previous) => Next::Watch(previous.key.clone()),
        None => Next::Work,
    }
}
