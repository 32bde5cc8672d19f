//! Tests and grades the crates of readers.

use crate::assert_says;
use crate::tiny::{RIGHT, Tiny};

const MANIFEST: &str = "[package]\nname = 'small'\nedition = '2024'\n";
const PROGRAM: &str = "pub fn double(number: u32) -> u32 {
    number * 2
}
fn main() {}
";
const LESSON: &str = r#"
#[path = "../src/main.rs"]
mod program;
#[path = "../../00-earlier/tests/checks/ten.rs"]
mod ten;

#[test]
fn the_program_runs() {
    let status = std::process::Command::new(env!("CARGO_BIN_EXE_ours")).status();
    assert!(status.unwrap().success());
}
"#;
const SHARED: &str = r#"
#[test]
fn ten_is_doubled() {
    assert!(crate::program::double(10) == 20, "See the section Doubling.");
}
"#;

/// Writes the page that shows the reader's manifest.
pub(crate) fn write_page(tiny: &Tiny, number: &str, manifest: &str) {
    let folder = start::Chapter::parse(number).unwrap().crate_folder();
    let page = format!(
        "```console,terminal=1,repository\n$ cd {folder}\n```\n\
         ```toml,create=Cargo.toml\n{}\n```\n",
        manifest.trim_end()
    );
    tiny.write(&format!("book/src/{number}-with-code.md"), &page);
    tiny.write(
        "book/src/SUMMARY.md",
        &format!("- [Page]({number}-with-code.md)"),
    );
}

fn with_chapter(number: &str) -> Tiny {
    let tiny = Tiny::new();
    let write = |name, text| tiny.write(&format!("chapters/{number}-tiny/{name}"), text);
    write("Cargo.toml", "[[bin]]\nname = 'ours'\npath = 'src/main.rs'");
    write("src/main.rs", PROGRAM);
    write("tests/lesson.rs", LESSON);
    tiny.write("chapters/00-earlier/tests/checks/ten.rs", SHARED);
    write_page(&tiny, number, MANIFEST);
    tiny
}

#[track_caller]
fn expect(tiny: &Tiny, command: &str, code: i32, pieces: &[&str]) {
    let (actual, said) = tiny.run(command);
    assert_eq!(actual, code, "{said}");
    assert_says(&said, pieces);
}

#[test]
fn a_program_that_is_written_differently_passes_and_stays_untouched() {
    let tiny = with_chapter("01");
    let main = "mod extra; fn double(n: u32) -> u32 { crate::extra::TWO * n }\r\n\
                fn main() {}\r\n#[test] fn unfinished() { todo!() }\r\n";
    let manifest = MANIFEST.replace("small", "own") + "[dependencies]\nsmall.path = '../two'";
    tiny.write("own/Cargo.toml", &manifest);
    tiny.write("own/src/main.rs", main);
    tiny.write("own/src/extra.rs", "pub use small::TWO;");
    tiny.write("two/Cargo.toml", MANIFEST);
    tiny.write("two/src/lib.rs", "pub const TWO: u32 = 2;");
    expect(&tiny, "test 01 own", 0, &["holds ten is doubled"]);
    assert_eq!(tiny.read("own/src/main.rs"), main);
    assert_eq!(tiny.path("own").read_dir().unwrap().count(), 2);
}

#[test]
fn a_check_that_does_not_apply_says_so() {
    let tiny = with_chapter("01");
    let skip = "skipped: halving, because the program cannot halve";
    let check = format!("#[test]\nfn ten_is_doubled() {{ eprintln!({skip:?}); }}");
    tiny.write("chapters/00-earlier/tests/checks/ten.rs", &check);
    tiny.write("own/Cargo.toml", MANIFEST);
    tiny.write("own/src/main.rs", PROGRAM);
    expect(&tiny, "test 01 own", 0, &[skip]);
}

#[test]
fn a_claim_that_is_not_judged_says_so_and_earns_nothing() {
    let tiny = with_chapter("01");
    let check = r#"#[test] fn a_sum_is_doubled() {
        let preface = "This claim was not judged, because its test stopped earlier:";
        assert!(crate::program::double(2) == 4, "{preface}\nTwo.\nSee the section Doubling.");
    }"#;
    let checks = "chapters/00-earlier/tests/checks/ten.rs";
    tiny.write(checks, &(SHARED.replace("See", "Ten.\\nSee") + check));
    let write = |new| tiny.write("mine/small/src/main.rs", &PROGRAM.replace("* 2", new));
    write("* 3");
    let said = [
        "? a sum is doubled (not judged) FAILS ten is doubled Ten.",
        "fixed the failure above",
    ];
    expect(&tiny, "test 01", 1, &said);

    // No claim fails now, so nothing else would explain the mistake.
    write("+ 10");
    expect(&tiny, "test 01", 1, &["fixed this: Two. See the section"]);
    expect(&tiny, "grade mine 01.program", 0, &["small 2/3"]);
    assert_says(&tiny.read("mine/junit.xml"), &["type=\"not judged\""]);
}

#[test]
fn each_kind_of_failure_is_explained_and_the_difference_is_offered() {
    let tiny = with_chapter("01");
    expect(&tiny, "test 01", 1, &["has no src/main.rs"]);
    for (old, new, said) in [
        ("* 2", "*", "Your crate does not compile"),
        ("double", "twice", "compiles, but the tests cannot use it"),
        ("* 2", "- 11", "your code panicked at src"),
        ("* 2", "; std::process::exit(0)", "ended before the test"),
        (
            "* 2",
            "; loop { print!(\"{}\", \"a\".repeat(9999)) }",
            "too much output",
        ),
        ("* 2", "+ 2", "FAILS ten is doubled See the section"),
    ] {
        tiny.write("mine/small/src/main.rs", &PROGRAM.replace(old, new));
        expect(&tiny, "test 01", 1, &[said, "test 01 --diff"]);
    }
    expect(&tiny, "test 01 --diff", 0, &["- number + 2 + number * 2"]);
}

#[test]
fn chapter_03_needs_the_tests_of_the_reader() {
    let tiny = with_chapter("03");
    tiny.write("mine/small/src/main.rs", PROGRAM);
    expect(&tiny, "test 03", 1, &["tests/storage.rs is missing"]);
    for (tests, code, said) in [
        ("", 1, "no test ran"),
        ("#[test] fn a() { panic!(\"a gap\") }", 1, "a gap"),
        ("#[test] fn a() {}", 0, "holds the tests in"),
    ] {
        tiny.write("mine/small/tests/storage.rs", tests);
        expect(&tiny, "test 03", code, &[said]);
    }
}

#[test]
fn sitting_05b_needs_the_stories_of_the_reader_and_chapter_05_does_not() {
    let tiny = with_chapter("05");
    tiny.write("book/src/05-empty.md", "");
    let summary = tiny.read("book/src/SUMMARY.md") + &"\n- [Page](05-empty.md)".repeat(2);
    tiny.write("book/src/SUMMARY.md", &summary);
    for name in ["Cargo.toml", "src/main.rs", "tests/lesson.rs"] {
        let text = tiny.read(&format!("chapters/05-tiny/{name}"));
        let text = text.replace("../../", "../../../../");
        tiny.write(&format!("chapters/05-tiny/sittings/05b/{name}"), &text);
    }
    tiny.write("mine/small/src/main.rs", PROGRAM);
    expect(&tiny, "test 05", 0, &["passes the tests of chapter 05"]);
    expect(&tiny, "test 05b", 1, &["src/stories.rs is missing"]);
    let main = format!("#[cfg(test)] mod stories;\n{PROGRAM}");
    tiny.write("mine/small/src/main.rs", &main);
    for (stories, code, said) in [
        ("#[test] fn a_lost_message() {}", 1, "has no story"),
        ("#[test] #[ignore] fn a_lost_leader() {}", 1, "no test ran"),
        ("#[test] fn a_lost_leader() { panic!(\"gone\") }", 1, "gone"),
        ("#[test] fn a_lost_leader() {}", 0, "holds the stories in"),
    ] {
        tiny.write("mine/small/src/stories.rs", stories);
        expect(&tiny, "test 05b", code, &[said]);
    }
}

#[test]
fn the_stories_of_a_chapter_are_checked_only_under_their_own_name() {
    let tiny = with_chapter("08");
    let main = format!("#[cfg(test)] mod stories;\n{PROGRAM}");
    tiny.write("mine/small/src/main.rs", &main);
    for (second, code, said) in [
        ("fn figure_8() {}", 0, "holds the stories in"),
        ("fn figure_8() { panic!(\"gone\") }", 1, "gone"),
        ("fn other() {}", 1, "has no story `figure_8`"),
    ] {
        let stories = format!("#[test] fn a_crashed_voter() {{}} #[test] {second}");
        tiny.write("mine/small/src/stories.rs", &stories);
        expect(&tiny, "test 08-stories", code, &[said]);
    }
    let lesson = format!("{LESSON}#[path = \"checks/verbs.rs\"]\nmod verbs;");
    tiny.write("chapters/08-tiny/tests/lesson.rs", &lesson);
    let check = "#[test] fn it_crashes() { panic!(\"no crash\") }";
    tiny.write("chapters/08-tiny/tests/checks/verbs.rs", check);
    expect(&tiny, "test 08-stories", 1, &["no crash"]);
    expect(&tiny, "test 08", 0, &["cargo exercise test 08-stories"]);
}

#[test]
fn a_chapter_has_all_the_checks_of_its_last_sitting() {
    let tiny = with_chapter("15");
    let lesson = format!("{LESSON}#[path = \"checks/sitting.rs\"]\nmod sitting;");
    tiny.write("chapters/15-tiny/tests/lesson.rs", &lesson);
    let check = "#[test] fn it_locks() { crate::program::lock() }";
    tiny.write("chapters/15-tiny/tests/checks/sitting.rs", check);
    let main = format!("{PROGRAM}fn lock() {{}}");
    tiny.write("chapters/15-tiny/src/main.rs", &main);
    tiny.write("mine/store/src/main.rs", PROGRAM);
    expect(&tiny, "test 15", 1, &["the tests cannot use it"]);
    expect(&tiny, "test 15c", 1, &["the tests cannot use it"]);
    tiny.write("mine/store/src/main.rs", &main);
    expect(&tiny, "test 15", 0, &["holds it locks"]);
    expect(&tiny, "test 15c", 0, &["holds it locks"]);
}

#[test]
fn chapter_18_needs_both_the_simulation_of_the_book_and_that_of_the_reader() {
    const SIM: &str = r#"#[test] fn seeds_pass() {
        let (name, sum) = (env!("CARGO_PKG_NAME"), crate::double(10));
        assert!(sum == 20, "Add {:>90}\nSEED=7 cargo test -p {name} --bins", "|--|");
    }"#;
    const CLUSTER: &str = r#"#[test] fn runs() {
        let program = env!("CARGO_BIN_EXE_small");
        assert!(std::process::Command::new(program).status().unwrap().success());
    }"#;
    let tiny = Tiny::new();
    let main = format!("#[cfg(test)] mod sim;\n{PROGRAM}");
    tiny.write("chapters/18-tiny/Cargo.toml", "");
    tiny.write("chapters/18-tiny/src/main.rs", &main);
    tiny.write("chapters/18-tiny/src/sim/mod.rs", SIM);
    tiny.write("chapters/18-tiny/tests/cluster.rs", CLUSTER);
    write_page(&tiny, "18", MANIFEST);
    let weak = "pub struct Extra; #[test] fn a() {}";
    let unit = "{}\n#[cfg(test)]\nmod tests { use crate::sim::Extra; }";
    for (old, new, sim, code, said) in [
        ("#[cfg(test)] mod sim;", "", weak, 1, "has no simulation"),
        ("* 2", "* 3", weak, 1, "SEED=7 cargo test --bins"),
        ("{}", "{ panic!() }", weak, 1, "FAILS the program works"),
        ("{}", "{} #[test] fn a() {}", "", 1, "src/sim has no tests"),
        ("", "", "#[test] fn a() { panic!() }", 1, "FAILS your own"),
        ("{}", unit, weak, 0, "holds seeds pass"),
    ] {
        tiny.write("mine/small/src/main.rs", &main.replace(old, new));
        tiny.write("mine/small/src/sim.rs", sim);
        expect(&tiny, "test 18", code, &[said]);
    }
    expect(&tiny, "grade mine 18.program", 0, &["small 3/3"]);
    tiny.replace("mine/small/src/main.rs", "* 2", "* 3");
    let (_, said) = tiny.run("test 18");
    assert!(said.contains(&format!("Add {:>90}", "|--|")), "{said}");
}

#[test]
fn each_student_is_graded_on_their_own_crate() {
    let tiny = with_chapter("01");
    for (folder, factor) in [
        ("anna/nested/small", "* 2"),
        ("anna/old", "* 3"),
        ("ben/small", "* 3"),
        ("ben/finished", "* 2"),
        ("finn/small", "* 3"),
        ("finn/again", "* 1 * 2"),
        ("chris", "*"),
        ("dora/chapters/01-tiny", "* 2"),
        ("dora/mine/target/copy", "* 2"),
        ("emil", "* 2"),
    ] {
        tiny.write(
            &format!("class/{folder}/src/main.rs"),
            &PROGRAM.replace("* 2", factor),
        );
    }
    tiny.write("class/emil/Cargo.toml", "dependencies.a.path = 'absent'");
    let rows = [
        "anna 2/2",
        "ben 1/2",
        "chris !",
        "dora -",
        "emil ? not graded",
        "finn 2/2",
        "again/src/main.rs (2 of 2) counts",
        "finished/src/main.rs does not count",
    ];
    expect(&tiny, "grade class 01.program", 1, &rows);
    for file in ["class/scores.json", "class/junit.xml"] {
        assert_says(&tiny.read(file), &["01.program", "section Doubling"]);
    }
}

#[test]
fn a_bank_is_neither_a_chapter_s_program_nor_an_answer_to_a_task() {
    let tiny = with_chapter("01");
    tiny.write(
        "class/anna/small/src/main.rs",
        &PROGRAM.replace("* 2", "* 3"),
    );
    for student in ["anna", "ben"] {
        let main = format!("{PROGRAM}fn deposit() {{}}");
        tiny.write(&format!("class/{student}/bank/src/main.rs"), &main);
    }
    expect(&tiny, "grade class 01.program", 1, &["anna 1/2", "ben ?"]);

    tiny.write("class/ben/bank/src/double.rs", RIGHT);
    expect(&tiny, "grade class/ben 01.1 --single", 0, &["ben -"]);
    tiny.write("class/ben/bank/double.rs", RIGHT);
    expect(&tiny, "grade class/ben 01.1 --single", 0, &["ben 2/2"]);
}

#[test]
fn our_program_of_another_chapter_earns_nothing_under_any_name() {
    let tiny = with_chapter("01");
    let later = format!("{PROGRAM}fn a() {{}}\nfn b() {{}}\n");
    tiny.write("chapters/02-later/src/main.rs", &later);
    for (folder, main) in [
        ("anna/mine/small", &PROGRAM.replace("* 2", "* 3")),
        ("anna/mine/three", &format!("{later}fn edited() {{}}")),
        ("ben/mine/three", &later),
        ("chris/mine/small", &later),
        ("dora", &later),
    ] {
        tiny.write(&format!("class/{folder}/src/main.rs"), main);
    }
    let said = [
        "anna 1/2",
        "does not count, because it looks like the program of chapter 02",
        "ben ? not graded",
        "chris 2/2",
        "dora 2/2",
        "was graded, although",
    ];
    expect(&tiny, "grade class 01.program", 1, &said);
}

#[test]
#[cfg(unix)] // Elsewhere, the programs that hang would outlive the test.
fn a_timeout_counts_only_if_the_program_of_the_book_still_passes() {
    let tiny = with_chapter("01");
    // The file stands for a load that begins while Ben's program runs.
    let busy = format!("r\"{}\"", tiny.path("busy").display());
    let ours = format!("{{ assert!(!std::fs::exists({busy}).unwrap()) }}");
    tiny.replace("chapters/01-tiny/src/main.rs", "{}", &ours);
    for (name, first) in [
        ("anna", String::new()),
        ("ben", format!("std::fs::write({busy}, []);")),
    ] {
        let hangs = format!("{{ {first} loop {{ std::thread::park() }} }}");
        tiny.write(
            &format!("class/{name}/src/main.rs"),
            &PROGRAM.replace("{}", &hangs),
        );
    }
    let said = ["anna 1/2", "timed out", "ben 1/2? 1 of 2, 1 not graded"];
    expect(&tiny, "grade class 01.program --limit 1", 1, &said);
}

#[test]
fn checks_that_do_not_compile_are_not_blamed_on_the_reader() {
    let tiny = with_chapter("01");
    tiny.write("mine/small/src/main.rs", PROGRAM);
    let checks = "chapters/01-tiny/tests/lesson.rs";
    tiny.write(checks, &(tiny.read(checks) + "use missing::Item;"));
    expect(&tiny, "test 01", 1, &["not a mistake in your crate"]);
}
