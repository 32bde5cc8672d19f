//! The grader unpacks a download and the students' archives itself.

use std::fs;
use std::io::{Cursor, Write as _};
use std::process::Command;

use flate2::Compression;
use flate2::write::GzEncoder;
use harness::needs;
use tar::{EntryType, Header};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{PYTHON, QUITS, Teacher};

const MIB: u64 = 1 << 20;

pub(super) fn zip(files: &[(impl AsRef<str>, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        archive
            .start_file(name.as_ref(), SimpleFileOptions::default())
            .unwrap();
        archive.write_all(content.as_ref()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// An entry of a compressed tar archive: `text`, and then zeros up to `size`. Entries can be joined.
fn entry(name: &str, kind: EntryType, text: &str, size: u64) -> Vec<u8> {
    let mut header = Header::new_gnu();
    // `set_path` refuses `..`.
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_cksum();
    let mut start = [header.as_bytes(), text.as_bytes()].concat();
    start.resize(
        usize::try_from(512 + (size % MIB).next_multiple_of(512)).unwrap(),
        0,
    );
    let rest = gzip(&vec![0; 1 << 20]).repeat((size / MIB).try_into().unwrap());
    [gzip(&start), rest].concat()
}

pub(super) fn tar(name: &str, text: &str) -> Vec<u8> {
    entry(name, EntryType::Regular, text, text.len() as u64)
}

#[test]
fn a_download_is_graded_as_it_is_with_the_archives_in_it_and_mailed_work() {
    if needs::program("python3").is_none() {
        return;
    }
    let zeros = |name, size| entry(name, EntryType::Regular, "", size);
    let teacher = Teacher::of(&[]);
    let uploads = [
        ("zoë_1_11_raft.py", PYTHON.into()),
        (
            "b_2_12_work.ZIP",
            zip(&[("my raft\\raft.py", PYTHON), ("__MACOSX/._raft.py", "")]),
        ),
        (
            "c_3_13_raft.tar-1.gz",
            [zeros("a/target/big", 300 * MIB), tar("./a/raft.py", PYTHON)].concat(),
        ),
        (
            "d_4_14_a.zip",
            zip(&[("b.zip", zip(&[("c.tgz", tar("raft.py", PYTHON))]))]),
        ),
        (
            "e_5_15_a.zip",
            zip(&[
                ("a/run.sh", QUITS.into()),
                ("a.tgz", tar("raft.py", PYTHON)),
            ]),
        ),
    ];
    teacher.write("all.zip", zip(&uploads));
    teacher.write("mail/Flo.tar.gz", tar("raft.py", PYTHON));
    let header = "Student,ID,Section,Raft (9)\nPoints Possible,,,20\n";
    let rows = "Zoë,1,A,\nB,2,A,\nC,3,A,\nD,4,A,\nE,5,A,\nFlo,6,A,\n";
    teacher.write("list.csv", [header, rows].concat());
    fs::create_dir(teacher.path("tmp")).unwrap();
    let mut grader = Command::new(env!("CARGO_BIN_EXE_raft-grader"));
    grader.args("grade all.zip raft.1 --seeds=1 --class-list=list.csv --add=mail".split(' '));
    grader
        .current_dir(&teacher.0)
        .env("TMPDIR", teacher.path("tmp"));
    teacher.expect(grader, 0, &["6 got a mark"]);
    let upload = [header, &rows.replace('\n', "20\n")].concat();
    assert_eq!(teacher.read("all-marks/upload.csv"), upload);
    assert_eq!(fs::read_dir(teacher.path("tmp")).unwrap().count(), 0);
}

#[test]
fn without_a_class_list_only_a_platforms_names_make_an_archive_a_class() {
    let teacher = Teacher::of(&[]);
    for (names, says) in [
        (["a_1_11_run.sh", "b_2_12_run.sh"], "Students: 2"),
        (["my-raft/run.sh", "docs/report.pdf"], "as one submission"),
    ] {
        teacher.write("a.zip", zip(&names.map(|it| (it, QUITS))));
        teacher.expect(teacher.command("a.zip", &[]), 0, &[says, "0/8"]);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_bad_archive_is_refused_for_its_student_alone_with_little_memory_and_time() {
    let teacher = Teacher::of(&[("zoe/run.sh", QUITS)]);
    let outside = teacher.path("escaped");
    let nested = (0..3).fold(zip(&[("run.sh", QUITS)]), |it, _| zip(&[("a.zip", it)]));
    let mut damaged = zip(&[("run.sh", QUITS)]);
    damaged[40] ^= 1;
    let zeros = |name, kind, size| entry(name, kind, "", size);
    let folders = (0..1000).map(|it| (format!("{it}/{}x", "a/".repeat(60)), ""));
    let cases = [
        ("up.zip", zip(&[("../../escaped", "")]), "leads out"),
        ("back.zip", zip(&[("..\\..\\escaped", "")]), "leads out"),
        ("root.tgz", tar(outside.to_str().unwrap(), ""), "leads out"),
        (
            "link.tgz",
            zeros("run.sh", EntryType::Symlink, 0),
            "is a link",
        ),
        ("hard.tgz", zeros("run.sh", EntryType::Link, 0), "is a link"),
        (
            "big.tgz",
            zeros("a", EntryType::Regular, 257 * MIB),
            "256 MiB",
        ),
        (
            "long.tgz",
            zeros("a", EntryType::GNULongName, 2048 * MIB),
            "headers are too large",
        ),
        (
            "huge.tgz",
            zeros("target/a", EntryType::Regular, 8193 * MIB),
            "8 GiB",
        ),
        ("many.zip", zip(&folders.collect::<Vec<_>>()), "50000 files"),
        (
            "deep.zip",
            zip(&[("a/".repeat(64) + "x", "")]),
            "64 folders deep",
        ),
        ("nested.zip", nested, "inside 3 others"),
        ("damaged.zip", damaged, "run.sh cannot be unpacked"),
    ];
    for (name, archive, _) in &cases {
        teacher.write(&format!("class/{name}"), archive);
    }
    let (grader, mut capped) = (teacher.command("class", &[]), Command::new("sh"));
    capped.args([
        "-c",
        "ulimit -d 500000 && ulimit -t 60 && exec \"$@\"",
        "sh",
    ]);
    capped.arg(grader.get_program()).args(grader.get_args());
    capped
        .current_dir(&teacher.0)
        .env("TMPDIR", teacher.path(""));
    teacher.expect(capped, 1, &["zoe 0/8 0 of 8"]);
    let scores = teacher.read("scores.csv");
    for (name, _, why) in cases {
        let start = format!("{},", name.split('.').next().unwrap());
        let row = scores.lines().find(|it| it.starts_with(&start));
        assert!(
            row.is_some_and(|it| it.contains(",?,") && it.contains(why)),
            "{name}\n{scores}"
        );
    }
    assert!(!outside.exists());
}

#[test]
fn an_upload_that_cannot_be_unpacked_costs_only_its_student_the_mark() {
    let teacher = Teacher::of(&[]);
    let long = format!("b_2_12_{}.sh", "x".repeat(300));
    let names = [
        "a_1_11_x/../../run.sh",
        &long,
        "b_2_13_run.sh",
        "c_3_14_run.sh",
    ];
    teacher.write("all.zip", zip(&names.map(|it| (it, QUITS))));
    teacher.expect(teacher.command("all.zip", &[]), 1, &["a ?", "b ?", "c 0/8"]);
}

#[test]
fn a_folder_that_was_unpacked_from_an_earlier_upload_is_not_graded() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[
        ("anna_1_11_work/raft.py", PYTHON),
        ("Ben_2_assignsubmission_file/work/raft.py", PYTHON),
        ("chris/work/raft.py", PYTHON),
        ("dora_4_14_all/work/raft.py", PYTHON),
    ]);
    for name in [
        "anna_1_11_",
        "Ben_2_assignsubmission_file/",
        "chris/",
        "dora_4_14_all/",
    ] {
        teacher.write(&format!("class/{name}work.tar.gz"), tar("run.sh", QUITS));
    }
    // Where the archive is not the upload itself, the folder may be the student's own.
    let says = [
        "anna 0/8",
        "Ben 0/8",
        "chris 8/8",
        "dora 8/8",
        "Ben: graded the archive, not the folder work",
    ];
    teacher.expect(teacher.command("class", &[]), 0, &says);
}

#[test]
fn a_link_leaves_failures_open_unless_it_leads_to_a_tool() {
    let teacher = Teacher::of(&[]);
    for (name, link) in [
        ("anna", "env/.log.py"),
        ("ben", "./env/bin/python"),
        ("cy", "node_modules/.bin/tsc"),
    ] {
        let link = entry(link, EntryType::Symlink, "", 0);
        let archive = [tar("run.sh", QUITS), tar("env/pyvenv.cfg", ""), link].concat();
        teacher.write(&format!("class/{name}.tgz"), archive);
    }
    let says = ["anna ?", "log.py is a link", "ben 0/8", "cy 0/8"];
    teacher.expect(teacher.command("class", &[]), 1, &says);
}

#[test]
fn a_program_that_may_need_a_skipped_folder_gets_no_zero() {
    let teacher = Teacher::of(&[]);
    let archive = |script| zip(&[("run.sh", script), ("target/engine", QUITS)]);
    let uploads = [
        ("anna_1_11_a.zip", archive("cd target && . ./engine")),
        // This one starts another engine instead.
        ("ben_2_12_a.zip", archive(QUITS)),
        ("Cy_3_assignsubmission_file/run.sh", "exit 1".into()),
        ("Cy_3_assignsubmission_file/target/engine", QUITS.into()),
        (
            "dora_4_14_a.zip",
            zip(&[("run.sh", "exit 1"), (".git/target/a", "")]),
        ),
    ];
    teacher.write("all.zip", zip(&uploads));
    let says = [
        "anna ?",
        "ben ?",
        "Cy ?",
        "dora !",
        "may need the folder `target`",
    ];
    teacher.expect(teacher.command("all.zip", &[]), 1, &says);
}

#[test]
fn a_skipped_folder_matters_only_to_its_student_and_hides_no_error() {
    let teacher = Teacher::of(&[]);
    teacher.write(
        "list.csv",
        "Student,ID,Section,Raft (9)\nPoints Possible,,,20\nAnna,1,A,\nBen,2,A,\nCy,3,A,\nDora,4,A,\n",
    );
    let files = [
        (
            "class/Anna/run.sh",
            "echo 'error: no semicolon' >&2; exit 1",
        ),
        ("class/Anna/target/engine", QUITS),
        ("class/Ben/run.sh", "exit 1"),
        ("class/Cy/run.sh", "absent-compiler"),
        ("class/Cy/target/engine", QUITS),
        ("class/Dora/run.sh", "target/engine"),
        ("class/Dora/target/engine", QUITS),
    ];
    teacher.write("all.zip", zip(&files));
    let says = [
        "no semicolon",
        "Anna: not graded in raft.1: the engine may need",
        "Ben !",
        "Cy: not graded in raft.1: `sh run.sh` needs a program",
        "Dora: not graded in raft.1: the engine may need",
    ];
    let grader = teacher.command("all.zip", &["--class-list=list.csv"]);
    teacher.expect(grader, 1, &says);
}

#[test]
fn a_skipped_folder_is_named_if_the_teachers_command_needs_it_or_nothing_else_is_there() {
    let teacher = Teacher::of(&[]);
    let built = ("target/engine", QUITS);
    teacher.write(
        "class/anna.zip",
        zip(&[("Main.java", "class Main {}"), built]),
    );
    teacher.write("class/ben.zip", zip(&[built]));
    let says = ["anna: the engine may need", "no files outside `target`"];
    let grader = teacher.command("class", &["--run=sh target/engine"]);
    teacher.expect(grader, 1, &says);
}

#[test]
fn an_older_engine_does_not_stand_in_for_one_in_a_skipped_folder() {
    if needs::program("python3").is_none() {
        return;
    }
    let (teacher, older) = (Teacher::of(&[]), super::wrong());
    let fallback = "[ -f target/engine ] && . target/engine; python3 raft.py";
    let building = "mkdir -p target; cp *.py target; python3 target/raft.py";
    for (file, options, code) in [
        (("run.sh", "mkdir target; . target/engine"), &[][..], 1),
        (("run.sh", fallback), &[], 1),
        (("run.sh", "sh start"), &[], 1),
        (("notes", ""), &["--run=sh start"], 1),
        // These do not need the folder, so their failures count.
        (("run.sh", building), &[], 0),
        (("build", building), &["--run=sh build"], 0),
        (("notes", ""), &[], 0),
        (("notes", ""), &["--run=node raft.js"], 0),
    ] {
        let files = [
            file,
            ("start", fallback),
            ("target/engine", QUITS),
            ("raft.py", &older),
        ];
        teacher.write("class/anna.zip", zip(&files));
        let says = ["may need the folder `target`"];
        let says = if code == 1 { &says[..] } else { &[] };
        teacher.expect(teacher.command("class", options), code, says);
    }
}

#[test]
fn an_older_engine_does_not_stand_in_for_cargos_output_in_a_folder() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[("cy/chapters/notes", "")]);
    let fallback = "[ -f target/engine ] && . target/engine; python3 raft.py";
    for (name, script) in [
        ("anna", fallback),
        ("ben", "mkdir target; cp *.py target; python3 raft.py"),
        // Here it is the repository's own, as in a student's checkout.
        ("cy", "python3 raft.py"),
    ] {
        teacher.write(&format!("class/{name}/run.sh"), script);
        teacher.write(&format!("class/{name}/raft.py"), super::wrong());
        teacher.write(&format!("class/{name}/target/CACHEDIR.TAG"), "");
    }
    teacher.write("class/anna/target/engine", QUITS);
    let says = ["anna 2/8?", "may need the folder", "ben 2/8 2", "cy 2/8 2"];
    teacher.expect(teacher.command("class", &[]), 1, &says);
}

#[test]
fn an_empty_archive_is_not_blamed_on_a_folder_in_another() {
    let teacher = Teacher::of(&[]);
    let files = [
        ("a.zip", zip(&[(".git/HEAD", "")])),
        ("target/engine", QUITS.into()),
    ];
    teacher.write("class/anna.zip", zip(&files));
    let says = ["a.zip was not unpacked, because it has no files. Ask"];
    teacher.expect(teacher.command("class", &[]), 1, &says);
}

#[test]
fn added_work_takes_the_place_only_of_an_upload_without_code() {
    let teacher = Teacher::of(&[]);
    teacher.write("mail/Anna/run.sh", QUITS);
    teacher.write(
        "list.csv",
        "Student,ID,Section,Raft (9)\nPoints Possible,,,20\nAnna,1,A,\n",
    );
    for (upload, code, says) in [
        ("a.7z", 0, "is not newer: anna_1_11_a.7z"),
        ("damaged.zip", 0, "1 got a mark"),
        ("run.sh", 1, "shares its row"),
        ("raft.txt", 1, "shares its row"),
    ] {
        let uploads = [upload, "report.pdf"].map(|it| (format!("anna_1_11_{it}"), QUITS));
        teacher.write("all.zip", zip(&uploads));
        let grader = teacher.command("all.zip", &["--class-list=list.csv", "--add=mail"]);
        teacher.expect(grader, code, &[says]);
    }
}

#[test]
fn added_work_counts_for_a_moodle_group_whose_upload_is_unreadable() {
    let teacher = Teacher::of(&[
        ("Red_7_assignsubmission_file/a.zip", "PK"),
        ("Anna/run.sh", QUITS),
    ]);
    let list = "Identifier,Full name,Status,Group,Grade,Maximum grade,Last modified (grade)\n\
                P 1,Anna,Submitted for grading,Red,,20,-\nP 2,Ben,Submitted for grading,Red,,20,-\n";
    teacher.write("list.csv", list);
    let grader = teacher.command("class", &["--class-list=list.csv"]);
    teacher.expect(grader, 0, &["2 got a mark"]);
}

#[test]
fn in_the_whole_repository_only_the_students_own_archives_and_links_matter() {
    let teacher = Teacher::of(&[]);
    let inner = zip(&[("run.sh", QUITS)]);
    teacher.write("class/anna/exercises/mine.zip", inner);
    teacher.write("class/anna/chapters/13/old.tar.gz", "");
    let link = entry("all/raft-kv/LICENSE-MIT", EntryType::Symlink, "", 0);
    let archive = [tar("all/chapters/a", ""), link, tar("all/run.sh", QUITS)];
    teacher.write("class/ben.tgz", archive.concat());
    teacher.expect(teacher.command("class", &[]), 0, &["anna 0/8", "ben 0/8"]);
}
