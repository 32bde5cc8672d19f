//! Write: who gets the lock next?
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! Each client that wants a lock writes a key, and attaches it to its lease. The client with the
//! oldest key has the lock. When it deletes its key, or its lease ends, the next client gets the
//! lock.
//!
//! A client reads all the keys of the lock. It must then decide whether it has the lock and, if
//! not, which key it should watch. When the watched key is deleted, it reads the keys again.
//!
//! A hundred clients may wait for a lock. When it is released, only one of them should wake up.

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
    todo!("next: which place is before the client's own?")
}
