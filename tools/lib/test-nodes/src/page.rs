//! The pages' programs as modules. A chapter's package has only a program, which other crates
//! cannot import.

#![allow(dead_code, reason = "nothing calls a program's `main`")]

#[cfg(feature = "ch04")]
#[path = "../../../../chapters/04-detour-node-refactor/src/main.rs"]
pub mod ch04;
#[cfg(feature = "ch05")]
#[path = "../../../../chapters/05-two-node-cluster/src/main.rs"]
pub mod ch05;
#[cfg(feature = "ch07")]
#[path = "../../../../chapters/07-detour-change-state-machine/src/main.rs"]
pub mod ch07;
#[cfg(feature = "ch09")]
#[path = "../../../../chapters/09-asynchronous-storage-writes/src/main.rs"]
pub mod ch09;
