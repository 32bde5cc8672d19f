//! Runs the build script of the reader's crate, in that crate's folder.

use std::error::Error;

mod small {
    include!("small/build.rs");

    pub(crate) fn build() -> Result<(), Box<dyn super::Error>> {
        main()
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    std::env::set_current_dir("small")?;
    small::build()
}
