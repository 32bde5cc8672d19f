//! The demo's options, prompt, exit codes and file format.

#[path = "../support/mod.rs"]
mod support;

mod command_line;
mod damage;
mod ending;
mod old_files;
mod processes;

harness::the_demo_names_the_pages_program!();
