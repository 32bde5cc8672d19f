//! Packs the playground into one classic script. A page that was opened as a file may load such a
//! script, but it may neither import a module nor fetch a file.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

/// The script that unpacks the files. It gets them as `window.playgroundFiles`.
const LOADER: &str = "offline.js";

/// Returns the loader, with the other scripts and a WebAssembly module at its start.
pub(super) fn pack(scripts: &[(String, Vec<u8>)], module: &[u8]) -> Vec<u8> {
    let mut scripts: BTreeMap<_, _> = (scripts.iter())
        .map(|(name, text)| (name.as_str(), String::from_utf8_lossy(text)))
        .collect();
    let loader = scripts.remove(LOADER).unwrap_or_default();
    let packed = json!({ "scripts": scripts, "engine": STANDARD.encode(module) });
    format!("window.playgroundFiles = {packed};\n{loader}").into_bytes()
}
