//! What users of the releases rely on: their files, and the bytes in their logs.
//!
//! If a test fails, change the code, and not the test.

mod encodings;
#[cfg(unix)]
mod files;
#[cfg(unix)]
#[allow(dead_code)] // Other test programs use the rest.
#[path = "../claims/support.rs"]
mod support;

/// The other test programs are empty on these systems, so this one reports them.
#[cfg(not(target_os = "linux"))]
#[test]
fn the_tests_with_real_processes() {
    use harness::needs::skip_part;
    skip_part(
        "`full_disk`, `operator` and the memory limits",
        "they need Linux",
    );
    if cfg!(not(unix)) {
        skip_part("`claims` and the releases' files", "they send Unix signals");
    }
}
