//! Runs both commands in a small repository, and replays the book's main path.

mod bank;
mod deleting;
mod main_path;
mod repository;
mod start;
mod sync;
