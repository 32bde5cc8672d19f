//! The program `raft-kv`. It adds options, TLS and logs to [`raft_kv_server`] and [`raft_kv_gossip`].
//!
//! | module | purpose |
//! |---|---|
//! | [`cli`] | `main`, and the commands for operators |
//! | [`options`] | all flags, environment variables and configuration keys |
//! | [`run`] | runs a member: finds its cluster, starts it, and stops it on a signal |
//! | [`tls`] | certificates, and encrypted connections for clients and members |
//! | [`backup`] | verifies and restores backups, and salvages the data of a stopped member |
//! | [`force`] | turns a survivor into a new cluster, for `--force-new-cluster` |
//! | [`logs`] | the log, as text or JSON |
//! | [`system`] | signals, the terminal, systemd, and file limits |

mod address;
pub mod backup;
pub mod cli;
mod exchange;
pub mod force;
mod jwt;
pub mod logs;
pub mod options;
mod restored;
pub mod run;
pub mod system;
pub mod tls;
