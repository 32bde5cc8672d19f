//! No request leaves a member unable to save or to start.
