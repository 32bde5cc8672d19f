//! etcd's gRPC services.
//!
//! A call passes [`middleware`], is routed to its service by [`routes`], and has its permissions
//! checked by [`auth`]. The service then works with a [`Member`](crate::member::Member).

pub(crate) mod answers;
pub mod auth;
pub mod cluster;
pub mod convert;
pub mod election;
pub(crate) mod framing;
mod gate;
mod health;
pub mod kv;
pub mod lease;
pub mod lock;
pub mod maintenance;
pub mod middleware;
mod range_stream;
pub mod routes;
mod transfer;
mod wait_queue;
pub mod watch;
