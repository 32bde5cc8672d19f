//! The order of the modules.

use std::fs;
use std::path::Path;

fn code(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(files) => files.map(|it| code(&it.unwrap().path())).collect(),
        Err(_) => fs::read_to_string(path).unwrap(),
    }
}

#[test]
fn a_module_of_membership_imports_only_those_below_it() {
    let rows = include_str!("../../src/membership/mod.rs").lines();
    let rows = rows.filter_map(|row| row.strip_prefix("//! | `")?.split('`').next());
    let modules: Vec<_> = rows.collect();
    for file in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/src/membership")).unwrap() {
        let path = file.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        let row = modules.iter().position(|it| *it == name);
        assert!(row.is_some() || name == "mod", "add `{name}` to the table");
        let code = code(&path);
        for above in &modules[..row.unwrap_or(0)] {
            let paths = [format!("super::{above}"), format!("membership::{above}")];
            let is_imported = paths.iter().any(|path| code.contains(path));
            assert!(!is_imported, "`{name}` imports `{above}`");
        }
    }
}
