//! Damaged data is never served, backed up or sent to a follower.
