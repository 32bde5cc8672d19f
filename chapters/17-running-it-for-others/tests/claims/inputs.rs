//! Files, variables and addresses, as people write them.
