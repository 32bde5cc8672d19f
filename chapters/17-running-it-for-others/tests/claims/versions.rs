//! The members agree on a version before they use it.
