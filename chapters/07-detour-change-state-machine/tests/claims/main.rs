//! The claims of chapter 7, with one file per topic.

#[path = "../../../01-single-node-cluster/tests/program/mod.rs"]
mod program;

mod pace;
mod pipeline;
mod property;
mod refusal;
mod same_node;
mod story;
mod sum;
mod volume;
mod watched;
