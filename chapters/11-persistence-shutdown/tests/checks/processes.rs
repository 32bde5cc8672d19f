//! Tests of the book's copy of the program, as real processes. Cargo runs test targets in the order
//! of their names, so this one comes after `lesson`, whose failures name a section of the page.

mod cluster;
mod operator;
#[allow(dead_code, unreachable_pub)]
#[path = "../../src/main.rs"]
mod program;
mod released;
