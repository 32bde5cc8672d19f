//! Checks that each module imports only those below it in the table of `lib.rs`. Tests are exempt.

use std::fs;
use std::path::Path;

fn layers(lib: &str) -> Vec<&str> {
    let rows = lib
        .lines()
        .filter_map(|row| row.strip_prefix("//! | ").or(row.strip_prefix("// | ")));
    rows.filter_map(|row| row.split('`').nth(1)).collect()
}

/// The top-level modules that `code` names. It is `depth` modules below the root of the crate.
fn imports(code: &str, depth: usize) -> Vec<String> {
    let code = code.split("#[cfg(test)]\nmod tests {").next();
    let lines = code.unwrap_or_default().lines();
    let code: String = lines.filter(|it| !it.trim().starts_with("//")).collect();
    let code = code.replace(&"super::".repeat(depth), "crate::");
    let mut found = Vec::new();
    for path in code.split("crate::").skip(1) {
        let group = path.strip_prefix('{');
        let paths = group.map_or(vec![path], |it| it.split([',', ';']).collect());
        for path in paths {
            let mut words = path
                .trim()
                .split(|c: char| !c.is_alphanumeric() && c != '_');
            found.extend(words.next().map(str::to_owned));
            if path.contains('}') {
                break;
            }
        }
    }
    found
}

fn check_module(path: &Path, depth: usize, allowed: &[&str]) {
    if path.file_stem().is_some_and(|name| name == "tests") {
        return;
    }
    if let Ok(files) = fs::read_dir(path) {
        return files.for_each(|file| check_module(&file.unwrap().path(), depth + 1, allowed));
    }
    let code = fs::read_to_string(path).unwrap().replace('\r', "");
    for module in imports(&code, depth - usize::from(path.ends_with("mod.rs"))) {
        assert!(
            allowed.contains(&&*module),
            "{} imports `{module}`",
            path.display()
        );
    }
}

/// Checks the library of the package in this directory.
pub fn check(package: &str) {
    let source = Path::new(package).join("src");
    let lib = fs::read_to_string(source.join("lib.rs")).unwrap();
    let layers = layers(&lib);
    for file in fs::read_dir(source).unwrap() {
        let path = file.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        if !["lib", "testing"].contains(&name) {
            let layer = layers.iter().position(|layer| *layer == name);
            let layer = layer.unwrap_or_else(|| panic!("add `{name}` to the table in lib.rs"));
            check_module(&path, 1, &layers[layer..]);
        }
    }
}

#[test]
fn imports_are_found_in_all_their_forms() {
    let code =
        "use crate::{a, b::C};\n// crate::x\nuse super::super::d;\nuse super::y; crate::e::f()";
    assert_eq!(imports(code, 2), ["a", "b", "d", "e"]);
}
