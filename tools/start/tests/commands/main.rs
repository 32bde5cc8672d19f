//! Runs both commands in a small repository.

mod repository;
mod start;
mod sync;
