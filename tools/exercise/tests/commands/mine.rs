//! The commands work in the reader's own crate, which is outside the workspace.

use std::process::Command;

use crate::assert_says;
use crate::tiny::Tiny;

#[test]
fn the_aliases_find_the_tools_from_inside_a_crate() {
    let tiny = Tiny::new();
    let workspace = "[workspace]\nresolver = '3'\nmembers = ['tools/*']\nexclude = ['mine']";
    tiny.write("Cargo.toml", workspace);
    let in_root = include_str!("../../../../.cargo/config.toml");
    tiny.write(".cargo/config.toml", in_root);
    let in_mine = include_str!("../../../../mine/.cargo/config.toml");
    tiny.write("mine/.cargo/config.toml", in_mine);
    for (folder, name) in [
        ("mine/small", "small"),
        ("tools/book", "book-tool"),
        ("tools/exercise", "exercise-tool"),
        ("tools/start", "start"),
    ] {
        let manifest = format!("[package]\nname = '{name}'\nedition = '2024'");
        tiny.write(&format!("{folder}/Cargo.toml"), &manifest);
        let main = format!("fn main() {{ print!(\"{folder} {{:?}}\", std::env::args().nth(1)) }}");
        tiny.write(&format!("{folder}/src/main.rs"), &main);
    }
    for alias in ["book", "exercise", "start"] {
        let output = Command::new(env!("CARGO"))
            .args([alias, "--help"])
            .current_dir(tiny.path("mine/small"))
            .env("CARGO_TARGET_DIR", tiny.path("target"))
            .output()
            .unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_says(&said, &[&format!("tools/{alias} Some(\"--help\")")]);
    }
}

#[test]
fn test_takes_the_named_crate_or_the_current_one_or_the_usual_one() {
    let tiny = Tiny::new();
    let manifest = "[package]\nname = 'small'\nedition = '2024'";
    crate::lesson::write_page(&tiny, "01", manifest);
    for folder in ["chapters/01-tiny", "mine/small", "mine/fresh"] {
        tiny.write(&format!("{folder}/Cargo.toml"), manifest);
        let main = format!("const FOLDER: &str = \"{folder}\";\n");
        tiny.write(&format!("{folder}/src/main.rs"), &main);
    }
    for (here, named, expected) in [
        ("", "", "mine/small"),
        ("chapters/01-tiny", "", "mine/small"),
        ("mine/fresh", "", "mine/fresh"),
        ("mine/fresh/src", "", "mine/fresh"),
        ("mine/fresh", "../small", "mine/small"),
        ("mine/fresh", "mine/small", "mine/small"),
    ] {
        let mut command = tiny.command(&format!("test 01 {named} --diff"));
        let output = command.current_dir(tiny.path(here)).output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_says(&said, &[&format!("-const FOLDER: &str = \"{expected}\"")]);
        if named.is_empty() {
            assert_says(&said, &[&format!("Your crate: {expected}")]);
        }
    }
}
