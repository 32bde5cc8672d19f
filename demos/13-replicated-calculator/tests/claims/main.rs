//! The demo's options, exit codes and HTTP interface, tested with real processes and real HTTP.

mod command_line;
mod demo;
mod nodes;
mod requests;
mod retries;

harness::the_demo_names_the_pages_program!();
