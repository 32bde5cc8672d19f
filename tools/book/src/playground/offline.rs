//! Packs the playground into one classic script. A page that was opened as a file may load such a
//! script, but it may neither import a module nor fetch a file.

use std::collections::BTreeMap;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

/// The script that unpacks the files. It gets them as `window.playgroundFiles`.
const LOADER: &str = "offline.js";

/// Puts the other scripts and the WebAssembly module at the start of the loader.
pub(super) fn pack(files: &mut [(String, Vec<u8>)], module: &[u8]) {
    let scripts: BTreeMap<_, _> = files
        .iter()
        .filter(|(name, _)| name != LOADER && Path::new(name).extension() == Some("js".as_ref()))
        .map(|(name, text)| (name, String::from_utf8_lossy(text)))
        .collect();
    let packed = json!({ "scripts": scripts, "engine": STANDARD.encode(module) });
    if let Some((_, loader)) = files.iter_mut().find(|(name, _)| name == LOADER) {
        let data = format!("window.playgroundFiles = {packed};\n");
        *loader = [data.as_bytes(), loader].concat();
    }
}
