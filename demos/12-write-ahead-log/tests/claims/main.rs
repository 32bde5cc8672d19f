//! The demo's options, prompt and exit codes, `--check`, and the conversion of chapter 11's files.

// Drives the programs from chapter 10 onwards through their prompts.
#[path = "../../../10-separate-processes/tests/support/process.rs"]
#[allow(dead_code)]
mod process;
mod site;

mod check;
mod command_line;
mod conversion;
mod processes;

harness::the_demo_names_the_pages_program!();
