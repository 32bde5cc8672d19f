//! The demo's options and exit codes, and its table of defects.

mod broken;
mod story;
