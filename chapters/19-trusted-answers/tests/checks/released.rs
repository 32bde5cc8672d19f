//! The book's copy must open the files that its released version wrote.

#[path = "../../../11-persistence-shutdown/tests/checks/released.rs"]
mod released;
