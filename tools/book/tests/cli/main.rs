//! Runs the tool as users do. Each test creates a small book and a small workspace in its own
//! folder, and checks the output of the tool.

mod api;
mod backend;
mod command_line;
mod comparison;
mod diagrams;
mod fixture;
#[cfg(unix)]
mod follow;
mod labs;
mod languages;
mod links;
mod listings;
mod named_tests;
mod outputs;
mod place;
mod playground;
mod plots;
mod predictions;
mod presentation;
mod publish;
mod search;
mod server;
mod steps;
mod tables;
mod teaching;
mod updates;
