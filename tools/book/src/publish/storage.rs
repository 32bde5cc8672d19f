//! Lets mdBook's script work in a browser whose storage is blocked or full.
//!
//! It guards only some of its calls, and an exception in one of the others would break a control.

use super::page::pattern;

/// Returns the script with calls to the storage that give `null` instead of throwing.
pub(super) fn guarded(script: &str) -> String {
    let call = pattern(r"(?m)\b(?:session|local)Storage\.\w+\(.*\);$");
    let guarded = "(() => { try { return $0 } catch { return null; } })();";
    call.replace_all(script, guarded).into_owned()
}
