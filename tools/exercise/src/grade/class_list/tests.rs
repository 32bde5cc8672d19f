use super::*;
use crate::grade::names::sender;

/// A platform's export with `@` for Zoë's mark, the name of her upload, and a third of the maximum.
const EXPORTS: [(&str, &str, &str); 5] = [
    (
        "Student,ID,SIS Login ID,Section,Quiz (7),Raft (4711),Current Score (2026)\n\
         ,,,,,Manual Posting,\n    Points Possible,,,,5.00,20.00,(read only)\n\
         \"Li, \"\"Bo\"\"\",52,007,A,4.00,EX,80\n\"Núñez, Zoë\",1002,zn,A,,@,\n",
        "núñezzoë_LATE_1002_52_2026.zip",
        "6.67",
    ),
    (
        "sep=;\nLastName;FirstName;ID;Section;Raft (4711)\nPoints Possible;;;;1.000,00\n\
         Núñez;Zoë;1002;A;@",
        "z_1002_text.html",
        "333,33",
    ),
    (
        "Identifier,\"Full name\",Status,Grade,\"Maximum grade\",\"Last modified (grade)\"\n\
         \"Participant 1\",Bo,\"two\nlines\",,30.00,-\n\"Participant 11\",\"Zoë Núñez\",,@,30.00,-\n",
        "Zo#U00eb Nu\u{301}n\u{303}ez_11_assignsubmission_file",
        "10",
    ),
    (
        "ID,Name,Matrikel,Status,Bewertung,Bestwertung,Änderbar,\"Zuletzt geändert (Bewertung)\"\n\
         Teilnehmer/in11,Zoë,123,,@,\"10,00\",Ja,-\n",
        "Teilnehmer_in_11_assignsubmission_file_",
        "\"3,33\"",
    ),
    (
        "\"Last Name\"\t\"First Name\"\t\"Username\"\t\"Total [Total Pts: up to 9 Score] |1\"\t\
         \"Raft [Total Pts: 9 Score] |2\"\n\"Núñez\"\t\"Zoë\"\t\"00123\"\t\"\"\t\"@\"\n",
        "Raft_00123_attempt_2026-12-01-09-30-00_raft.py",
        "3",
    ),
];

fn parse(file: impl AsRef<[u8]>, column: Option<&str>) -> Result<ClassList, String> {
    ClassList::parse(Path::new("list.csv"), file.as_ref(), column)
}

fn export(number: usize, mark: &str) -> String {
    EXPORTS[number].0.replace('@', mark)
}

fn share(share: f64) -> Mark {
    Mark::Share(share, "some".to_owned())
}

fn filled(list: &ClassList, upload: &str, mark: Mark) -> (Vec<u8>, Vec<String>) {
    let sender = sender(upload).unwrap();
    let row = list.row_of(sender.platform, sender.id).expect(upload);
    let upload = list.fill(&[(row, (Source::Platform, mark))].into());
    (upload.file, upload.report)
}

fn as_saved(text: &str) -> Vec<Vec<u8>> {
    let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    vec![
        text.into(),
        text.replace('\n', "\r").into(),
        text.chars().map(|it| it.try_into().unwrap()).collect(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into(),
    ]
}

#[test]
fn only_the_mark_changes_however_the_file_was_saved() {
    for (number, (_, upload, third)) in EXPORTS.into_iter().enumerate().skip(2) {
        let [before, after] = ["", third].map(|it| as_saved(&export(number, it)));
        for (before, after) in before.into_iter().zip(after) {
            let list = parse(&before, Some("raft")).expect(upload);
            let file = |mark| filled(&list, upload, mark).0;
            assert_eq!(file(share(1.0 / 3.0)), after, "{upload}");
            assert_eq!(file(Mark::NotGraded), before, "{upload}");
        }
    }
}

#[test]
fn canvas_gets_only_the_new_marks_in_utf_8() {
    let uploads = [
        "Student,ID,SIS Login ID,Section,Raft (4711)\nPoints Possible,,,,20.00\n\"Núñez, Zoë\",1002,zn,A,",
        "LastName;FirstName;ID;Section;Raft (4711)\nPoints Possible;;;;1.000,00\nNúñez;Zoë;1002;A;",
    ];
    for ((export, upload, third), expected) in EXPORTS.into_iter().zip(uploads) {
        for file in as_saved(&export.replace('@', "")) {
            let (file, _) = filled(
                &parse(file, Some("4711")).unwrap(),
                upload,
                share(1.0 / 3.0),
            );
            assert_eq!(file, format!("{expected}{third}\n").as_bytes());
        }
    }
}

#[test]
fn a_row_that_ends_early_gets_its_mark_and_comment_in_the_right_columns() {
    let file = export(2, "")
        .replace(",,,30.00,-", "")
        .replace("de)\"", "de)\",Feedback comments");
    let (file, _) = filled(&parse(file, None).unwrap(), EXPORTS[2].1, share(1.0));
    assert!(String::from_utf8_lossy(&file).contains("ez\",,30,,,Checks passed: some."));
}

#[test]
fn a_translated_worksheet_gets_a_comment_in_place_of_our_last_one() {
    let comment = |score| format!(",Checks passed: {score}. The feedback file has the details.\n");
    let file = |score| {
        export(3, "10")
            .replace(")\"", ")\",Kommentar")
            .trim()
            .to_owned()
            + &comment(score)
    };
    let list = parse(file("none"), None).unwrap();
    assert_eq!(
        filled(&list, EXPORTS[3].1, share(1.0)).0,
        file("some").as_bytes()
    );
}

#[test]
fn an_excuse_stays_and_a_replaced_mark_is_reported() {
    let mut list = parse(export(0, "12.00"), Some("Raft (4711)")).unwrap();
    list.replaces_marks = true;
    let (file, _) = filled(&list, "li_52_9_raft.py", share(1.0));
    assert!(file.ends_with(b"Points Possible,,,,20.00\n"));
    let (_, lines) = filled(&list, EXPORTS[0].1, share(1.0));
    assert!(lines[0].ends_with("earlier mark: Núñez, Zoë 1002, 12.00 with 20"));
}

#[test]
fn a_file_that_cannot_be_filled_in_names_the_cause() {
    for (file, cause) in [
        (export(0, ""), "its name:\n  7  Quiz\n  4711  Raft"),
        (export(1, "").replace("1.000,00", "1.000"), "has \"1.000\""),
        (export(2, "").replace("Maximum grade", "Scale"), "a scale"),
        (export(4, "").replace("Score", "Letter"), "9 Letter"),
        ("PK\u{3}\u{4}\u{14}\0".into(), "save it as CSV"),
        (
            "First,Last,ID number,Raft (Real),Downloaded\nAnna,Berg,s17,-,1790000000\n".into(),
            "not from the gradebook",
        ),
        ("Student,ID,Section\n".into(), "Publish it"),
        ("R [Pts: 9] |2,Username,Name\n".into(), "before the user"),
        ("name,mark\nanna,\n".into(), "is not a gradebook"),
    ] {
        let error = parse(file, None).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn in_a_file_with_any_byte_damaged_no_other_cell_changes() {
    let mut accepted = 0;
    for whole in (0..EXPORTS.len()).map(|it| export(it, "").into_bytes()) {
        for (at, byte) in (0..whole.len()).flat_map(|at| b"\",;\t\r\n\0\xFF".map(|it| (at, it))) {
            let mut file = whole.clone();
            file[at] = byte;
            let Ok(mut list) = parse(&file, Some("Raft")) else {
                continue;
            };
            list.replaces_marks = true;
            let marks = list
                .students()
                .map(|it| (it.0, (Source::Platform, share(0.25))));
            let upload = list.fill(&marks.collect()).file;
            let again = parse(upload, Some("Raft")).unwrap();
            if list.layout.platform == Platform::Canvas {
                let personal = |row: &Row| row.cells[..=list.layout.id].to_vec();
                let marked = list
                    .students()
                    .filter(|it| it.1.cell(list.assignment.column) != "EX");
                let uploaded = again.students().map(|it| personal(it.1));
                assert!(
                    uploaded.eq(marked.map(|it| personal(it.1))),
                    "{}",
                    file.escape_ascii()
                );
                continue;
            }
            let others = |list: &ClassList| -> Vec<Vec<String>> {
                let columns = (0..20).filter(|it| *it != list.assignment.column);
                // A damaged byte in the mark's cell can change the file's encoding.
                let ascii = |cell: &str| cell.replace(|it: char| !it.is_ascii(), "");
                let cells = |row: &Row| columns.clone().map(|it| ascii(row.cell(it))).collect();
                list.sheet.rows.iter().map(cells).collect()
            };
            assert_eq!(others(&list), others(&again), "{}", file.escape_ascii());
            accepted += 1;
        }
    }
    assert!(accepted > 1000, "{accepted}");
}

/// Checks that a Blackboard list is refused with `advice`, and gets its mark once it is `mended`.
#[track_caller]
fn helps(refused: &str, advice: &str, mended: &str) {
    for (separator, name) in [(",", "Raft"), (";", "Raft, 1"), ("\t", "Raft, 1")] {
        let file = |text: &str, mark| {
            let assignment = format!("{name} [Total Pts: 9 Score] |2");
            let text = text.replace(',', separator).replace('@', mark);
            text.replace("Raft", &assignment)
        };
        let error = parse(file(refused, ""), None).unwrap_err();
        assert!(error.contains(advice), "{error}");
        let list = parse(file(mended, ""), None).unwrap();
        let (upload, _) = filled(&list, EXPORTS[4].1, share(1.0));
        assert_eq!(upload, file(mended, "9").as_bytes());
    }
}

#[test]
fn a_list_with_another_name_for_the_user_names_is_told_to_rename_that_column() {
    let list = "Last Name,First Name,NetID,Raft\nLi,Bo,bo,\nNúñez,Zoë,00123,@\n";
    let advice = "Rename the column with the user names to \"Username\"";
    helps(list, advice, &list.replace("NetID", "Username"));
}

#[test]
fn a_list_that_was_cut_down_to_two_columns_is_told_which_to_keep() {
    helps(
        "Username,Raft\nbo,\n00123,@\n",
        "keep \"Last Name\", \"First Name\" and \"Username\"",
        "Last Name,First Name,Username,Raft\nLi,Bo,bo,\nNúñez,Zoë,00123,@\n",
    );
}
