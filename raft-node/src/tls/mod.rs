//! Mutual TLS between nodes. This module needs the cargo feature `tls`.
//!
//! Each node has a certificate for its host, signed by an authority that all nodes trust:
//!
//! ```no_run
//! # use raft_node::{Machine, Node};
//! use raft_node::tls::{Files, Tls};
//!
//! # async fn start<M: Machine>() -> Result<Node<M>, Box<dyn std::error::Error>> {
//! let address = "node1.example:7000";
//! let tls = Tls::open(Files::new("ca.crt", "tls.crt", "tls.key"), address)?;
//! let node = Node::open("data").transport(tls).listen(address);
//! let node = node.join("node2.example:7000").start().await?;
//! # Ok(node)
//! # }
//! ```
//!
//! Anyone with such a certificate can join the cluster, so give each cluster its own authority, or
//! list the allowed names in a [`Policy`]. If you have no authority, [`Authority`] creates one.
//!
//! The files are read again every second, so a renewal needs no restart. Established connections
//! stay open when their certificates expire, and end when those are [revoked](Policy::revocation_list).
//!
//! To protect a port for your own clients too, open [`Credentials`] for [`Port::Client`], and pass
//! each connection to [`Tls::admit`].
//!
//! This feature enables the `ring` provider of `rustls`. If your program also has the default
//! provider, `aws-lc-rs`, its own calls of `ClientConfig::builder()` or `ServerConfig::builder()`
//! panic unless it has chosen one first, for example with
//! `rustls::crypto::ring::default_provider().install_default()`.

mod authority;
mod credentials;
mod identity;
mod pem;
mod policy;
mod refusals;
mod revocable;
mod self_signed;
mod transport;
mod trust;
mod verifier;

pub use self::revocable::Revocable;
pub use authority::{Authority, AuthorityError, valid_for};
pub use credentials::{Credentials, CredentialsError, Files, Port, provider};
pub use policy::{Policy, SystemStore, Version};
pub use self_signed::SelfSigned;
pub use tokio_rustls::{TlsStream, rustls};
pub use transport::{Listener, Tls, peer_name};
