//! Who belongs to a cluster: founding one, joining it, voting in it, and leaving it.
//!
//! A module imports only those below it, and a test checks that.
//!
//! | module | what it decides |
//! |---|---|
//! | `join` | whether a new node enters a cluster, founds one, or waits |
//! | `founding` | what a node without a cluster has agreed to |
//! | `charter` | the id and the first voters of a new cluster: its *charter* |
//! | `background` | when a member looks for the others, asks for a vote, or notices its removal |
//! | `compare` | whether a node's directory belongs to the cluster of its peers |
//! | `leaving` | which member removes a node that wants to leave |
//! | `voters` | whether a program's choice of voters is still current |
//! | `roster` | which ids are reserved, and whether a learner has caught up |
//! | `changes` | which id a node gets, whom it replaces, and whether a removal keeps a majority |
//! | `admission` | whether a cluster expects a new node. A *seat* is the id of an initial voter |

pub(crate) mod admission;
pub(crate) mod background;
pub(crate) mod changes;
mod charter;
pub(crate) mod compare;
mod founding;
pub(crate) mod join;
pub(crate) mod leaving;
pub(crate) mod roster;
mod voters;
