//! The programs that record the traces from which the book's diagrams are drawn.
//!
//! Each example prints one file of `book/data`, whose heading has the command.
