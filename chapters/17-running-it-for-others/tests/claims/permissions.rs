//! Permissions hold across crashes and snapshots.
