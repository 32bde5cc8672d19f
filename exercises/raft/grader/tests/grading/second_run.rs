//! Grading again, after an extension or with the wrong files, undoes none of the teacher's work.

use super::archives::zip;
use super::{QUITS, Teacher};

/// Each platform's list, with `@` for the marks of Anna, Ben and Cy, and the name of an upload.
const PLATFORMS: [(&str, &str); 3] = [
    (
        "Student,ID,Section,Raft (9)\nPoints Possible,,,20\nAnna,1,A,@\nBen,2,A,@\nCy,3,A,@\n",
        "NAME_ID_50_run.sh",
    ),
    (
        "Identifier,Full name,Grade,Maximum grade,Last modified (grade)\n\
         P 1,Anna,@,20,-\nP 2,Ben,@,20,-\nP 3,Cy,@,20,-\n",
        "NAME_ID_assignsubmission_file/run.sh",
    ),
    (
        "Last Name,First Name,Username,Raft [Total Pts: 20 Score] |9\n,Anna,1,@\n,Ben,2,@\n,Cy,3,@\n",
        "Raft_ID_attempt_2026-12-01-09-00-00_run.sh",
    ),
];

fn uploads(pattern: &str) -> [(String, &'static str); 3] {
    [("Anna", "1"), ("Ben", "2"), ("Cy", "3")]
        .map(|(name, id)| (pattern.replace("NAME", name).replace("ID", id), QUITS))
}

fn with(list: &str, marks: [&str; 3]) -> String {
    (marks.iter()).fold(list.to_owned(), |all, it| all.replacen('@', it, 1))
}

#[test]
fn a_mark_in_the_list_changes_only_with_replace() {
    for (list, pattern) in PLATFORMS {
        let teacher = Teacher::of(&[]);
        teacher.write("a.zip", zip(&uploads(pattern)));
        let expect = |marks, option: &[&str], code, says: &[&str], after| {
            teacher.write("list.csv", with(list, marks));
            let options = [&["--class-list=list.csv"], option].concat();
            teacher.expect(teacher.command("a.zip", &options), code, says);
            let after = with(list, after);
            // Canvas gets only the rows that change.
            let rows = after
                .split_inclusive('\n')
                .filter(|it| !it.contains("A,14") && !it.contains("A,0.00"));
            assert_eq!(teacher.read("upload.csv"), rows.collect::<String>());
            let pages = super::files(&teacher.path("feedback")).into_values();
            let has_points = |it: &Vec<u8>| String::from_utf8_lossy(it).contains("0 of 20 points");
            assert_eq!(
                pages.filter(has_points).count(),
                if code == 0 { 3 } else { 2 }
            );
        };
        let (marked, says) = (["14", "0.00", ""], ["1 KEPT", "has 14, graded 0"]);
        expect(marked, &[], 1, &says, ["14", "0.00", "0"]);
        expect(
            marked,
            &["--replace"],
            0,
            &["14 with 0"],
            ["0", "0.00", "0"],
        );
        expect(["0.00", "", ""], &[], 0, &[], ["0.00", "0", "0"]);
    }
}

#[test]
fn blackboards_mark_for_an_earlier_attempt_is_a_mark() {
    let (list, pattern) = PLATFORMS[2];
    let teacher = Teacher::of(&[]);
    teacher.write("a.zip", zip(&uploads(pattern)));
    let cells = [
        "Needs Grading(5.00)",
        "Needs Grading(0.00)",
        "Needs Grading",
    ];
    teacher.write("list.csv", with(list, cells));
    let grader = teacher.command("a.zip", &["--class-list=list.csv"]);
    teacher.expect(grader, 1, &["1 KEPT", "has 5.00, graded 0"]);
    assert_eq!(teacher.read("upload.csv"), with(list, [cells[0], "0", "0"]));
}

#[test]
fn blackboards_cell_with_a_letter_or_a_word_can_be_a_mark() {
    let (list, pattern) = PLATFORMS[2];
    let teacher = Teacher::of(&[]);
    teacher.write("a.zip", zip(&uploads(pattern)));
    let translated = list.replace("Last Name,First Name", "姓,名");
    for (list, mark, other) in [
        (list, "B+", "0"),
        (list, "Pass", "0"),
        (list, "15 (0)", "0"),
        (list, "✓", "0"),
        (list, "Needs work", "Needs Marking"),
        (&translated, "A", "需要评分"),
    ] {
        teacher.write("list.csv", with(list, [mark, other, other]));
        let grader = teacher.command("a.zip", &["--class-list=list.csv"]);
        teacher.expect(grader, 1, &["1 KEPT", &format!("has {mark}, graded 0")]);
        assert_eq!(teacher.read("upload.csv"), with(list, [mark, "0", "0"]));
    }
}

#[test]
fn in_a_translated_list_a_word_among_marks_is_not_overwritten() {
    let (list, pattern) = PLATFORMS[2];
    let list = list.replace("Last Name,First Name", "Nachname,Vorname");
    let teacher = Teacher::of(&[]);
    teacher.write("a.zip", zip(&uploads(pattern)[..1]));
    let marks = ["Bestanden", "0", "0"];
    teacher.write("list.csv", with(&list, marks));
    let grader = teacher.command("a.zip", &["--class-list=list.csv"]);
    teacher.expect(grader, 1, &["1 NO MARK", "a mark or a status"]);
    assert_eq!(teacher.read("upload.csv"), with(&list, marks));
    let grader = teacher.command("a.zip", &["--class-list=list.csv", "--replace"]);
    teacher.expect(grader, 0, &[]);
    assert_eq!(teacher.read("upload.csv"), with(&list, ["0"; 3]));
    // Uploads with empty cells count against the word too.
    teacher.write("a.zip", zip(&uploads(pattern)));
    teacher.write("list.csv", with(&list, ["Bestanden", "", ""]));
    let grader = teacher.command("a.zip", &["--class-list=list.csv"]);
    teacher.expect(grader, 1, &["a mark or a status"]);
    assert!(teacher.read("upload.csv").contains("Anna,1,Bestanden"));
}

#[test]
fn canvas_gets_no_mark_that_it_could_copy_over_a_partners() {
    let teacher = Teacher::of(&[]);
    let list = format!("{}Dora,4,A,@\n", PLATFORMS[0].0);
    teacher.write("groups.csv", "Anna,Ben\nCy,Dora\n");
    teacher.write("part.csv", "Cy,Dora\n");
    let (plain, known) = (&[][..], &["--groups=groups.csv"][..]);
    // Anna and Cy upload. The last value has the students who get a new mark.
    for (name, marks, options, code, filled) in [
        ("red", ["", "14", ""], plain, 1, ""),
        ("red", ["", "14", ""], known, 1, "Cy Dora"),
        ("red", ["", "14", ""], &["--replace"], 0, "Anna Cy"),
        // Ben's mark need not come from Anna's upload.
        ("red", ["14", "14", ""], plain, 1, ""),
        ("red", ["14", "14", ""], known, 1, "Cy Dora"),
        ("red", ["", "14", ""], &["--groups=part.csv"], 1, "Cy Dora"),
        // It equals the new marks.
        ("red", ["", "0", ""], plain, 0, "Anna Cy"),
        // These may be individuals, or groups that are named after their members.
        ("annacy", ["", "14", ""], plain, 0, "Anna Cy"),
        ("annacy", ["", "14", ""], known, 1, "Cy Dora"),
    ] {
        let names = [1, 3].map(|id| (format!("{name}{id}_{id}_50_run.sh"), QUITS));
        teacher.write("a.zip", zip(&names));
        teacher.write("list.csv", with(&list, marks).replace('@', ""));
        let options = [&["--class-list=list.csv"], options].concat();
        teacher.expect(teacher.command("a.zip", &options), code, &[]);
        let upload = teacher.read("upload.csv");
        let rows = upload.lines().skip(2).filter_map(|it| it.split(',').next());
        assert_eq!(
            Vec::from_iter(rows).join(" "),
            filled,
            "{marks:?} {options:?}"
        );
    }
}

#[test]
fn on_canvas_a_pair_among_individuals_is_protected_too() {
    let teacher = Teacher::of(&[]);
    let names = ["red_1_5_run.sh", "cy_3_6_run.sh", "dora_4_7_run.sh"];
    teacher.write("a.zip", zip(&names.map(|it| (it, QUITS))));
    teacher.write(
        "list.csv",
        with(PLATFORMS[0].0, ["", "14", ""]) + "Dora,4,A,\n",
    );
    teacher.write("groups.csv", "Anna,Ben\n");
    teacher.write("mail/Ben/run.sh", QUITS);
    for (more, advice) in [
        (&[][..], "--groups. If"),
        (&["--groups=groups.csv"], "a partner's. Settle"),
        (&["--add=mail"], "--groups. If"),
    ] {
        let options = [&["--class-list=list.csv"], more].concat();
        let says = [advice, "by hand: Anna 1"];
        teacher.expect(teacher.command("a.zip", &options), 1, &says);
        assert!(
            teacher
                .read("upload.csv")
                .ends_with("20\nCy,3,A,0\nDora,4,A,0\n")
        );
    }
    // Here the uploader has the mark, and the partner has mailed work.
    teacher.write(
        "list.csv",
        with(PLATFORMS[0].0, ["14", "", ""]) + "Dora,4,A,\n",
    );
    let grader = teacher.command("a.zip", &["--class-list=list.csv", "--add=mail"]);
    teacher.expect(grader, 1, &["by hand: Ben 2"]);
    // Neither has uploaded.
    teacher.write("a.zip", zip(&[(names[1], QUITS)]));
    let options = ["--class-list=list.csv", "--add=mail", "--groups=groups.csv"];
    teacher.expect(teacher.command("a.zip", &options), 1, &["by hand: Ben 2"]);
    // Nobody has.
    let options = ["--class-list=list.csv", "--groups=groups.csv"];
    teacher.expect(teacher.command("mail", &options), 1, &["by hand: Ben 2"]);
}

#[test]
fn a_refused_run_leaves_no_earlier_marks_to_import_and_keeps_other_files() {
    let (list, pattern) = PLATFORMS[0];
    let teacher = Teacher::of(&[]);
    teacher.write("a.zip", zip(&uploads(pattern)));
    // Canvas gets upload.csv, whatever the list's extension.
    teacher.write("list.txt", with(list, [""; 3]));
    teacher.write("upload.txt", "the teacher's own");
    let grade = |options: &[&str], code| {
        teacher.expect(teacher.command("a.zip", options), code, &[]);
        teacher.path("upload.csv").exists()
    };
    for wrong in ["--column=Quiz", "--groups=lost.csv"] {
        assert!(grade(&["--class-list=list.txt"], 0));
        assert!(grade(&["--class-list=upload.csv"], 1));
        assert!(!grade(&["--class-list=list.txt", wrong], 1));
    }
    assert!(teacher.path("upload.txt").exists());
}

#[test]
fn moodles_download_must_have_the_worksheets_name_and_new_zeros_are_named() {
    let (list, pattern) = PLATFORMS[1];
    let zeros = "by hand for: P 2 Ben; P 3 Cy";
    for (download, worksheet, code, says) in [
        ("CS-Raft-1-4711 (1)", "Grades-CS-Raft-1--4711-2", 0, zeros),
        ("CS-Raft 2-4712", "list-2", 0, zeros),
        (
            "CS1-Raft-2027-45 2",
            "Grades-CS2-Raft-2027-46",
            1,
            "another assignment",
        ),
        (
            "CS-Raft 2-4712",
            "Grades-CS-Raft 1-4711(1)",
            1,
            "another assignment",
        ),
    ] {
        let teacher = Teacher::of(&[]);
        let [download, worksheet] = [format!("{download}.zip"), format!("{worksheet}.csv")];
        teacher.write(&download, zip(&uploads(pattern)));
        teacher.write(&worksheet, with(list, ["0.00", "", ""]));
        teacher.expect(
            teacher.command(&download, &["--class-list", &worksheet]),
            code,
            &[says],
        );
    }
}

#[test]
fn a_folder_that_has_gained_uploads_is_refused() {
    for (list, pattern) in PLATFORMS {
        let teacher = Teacher::of(&[]);
        teacher.write("list.csv", with(list, [""; 3]));
        let expect = |folder: &str, file: &str, code, says: &[&str]| {
            teacher.write(&format!("{folder}/{file}"), QUITS);
            teacher.expect(
                teacher.command(folder, &["--class-list=list.csv"]),
                code,
                says,
            );
        };
        let [(anna, _), (ben, _), _] = uploads(pattern);
        expect("class", &anna, 0, &["1 got a mark"]);
        expect("class", "Cy/run.sh", 0, &["2 got a mark"]);
        let again = anna.replace("run", "run-1");
        for _ in 0..2 {
            expect("class", &again, 1, &["has gained", "new download"]);
        }
        expect("fresh", &ben, 0, &["1 got a mark"]);
        teacher.expect(teacher.command("class", &[]), 0, &[]);
        expect("class", &ben, 1, &["has gained"]);
    }
}
