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
    let row = list.row_of(&sender(upload).unwrap()).expect(upload);
    list.fill(&[(row, mark)].into())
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
        for file in as_saved(export) {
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
    let list = parse(export(0, "12.00"), Some("Raft (4711)")).unwrap();
    let (file, _) = filled(&list, "li_52_9_raft.py", share(1.0));
    assert!(file.ends_with(b"Points Possible,,,,20.00\n"));
    let (_, lines) = filled(&list, EXPORTS[0].1, share(1.0));
    assert!(lines[1].ends_with("earlier mark: Núñez, Zoë 1002, 12.00 with 20"));
}

#[test]
fn the_same_number_is_not_enough_for_a_group_or_another_platform() {
    for student in ["Zoë Núñez", "李明", "Ед Ли", "Ed", "O'Te Ám"] {
        let list = parse(export(2, "").replace("Zoë Núñez", student), None).unwrap();
        assert_eq!(list.row_of(&sender("zoë_11_52_raft.py").unwrap()), None);
        for name in [student, "Team Red", "红队", "7"] {
            let folder = format!("{name}_11_assignsubmission_file");
            let row = list.row_of(&sender(&folder).unwrap());
            assert_eq!(row.is_some(), name == student, "{name} {student}");
        }
    }
}

#[test]
fn a_name_that_unzip_has_escaped_matches_only_itself() {
    assert!(is_same_name("#U674e#U660e", "李明"));
    assert!(!is_same_name("#U674e#U534e", "李明"));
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
        ("name,mark\nanna,\n".into(), "is not a gradebook"),
    ] {
        let error = parse(file, None).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn a_canvas_file_with_moved_columns_is_told_from_one_without_an_assignment() {
    for (header, cause) in [
        (
            "Student,ID,Raft (4711),Section",
            "\"Raft (4711)\" comes before \"Section\"",
        ),
        (
            "Student,Section,Raft (4711),ID",
            "\"Raft (4711)\" comes before \"ID\"",
        ),
        (
            "Quiz (7),Student,ID,Section,Raft (4711)",
            "\"Quiz (7)\" comes before \"Section\"",
        ),
        ("Student,ID,Section", "Publish it"),
    ] {
        let error = parse(format!("{header}\n"), None).unwrap_err();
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
            let Ok(list) = parse(&file, Some("Raft")) else {
                continue;
            };
            let marks = list.students().map(|it| (it.0, share(0.25)));
            let (upload, _) = list.fill(&marks.collect());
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
                let cells = |row: &Row| columns.clone().map(|it| row.cell(it).into()).collect();
                list.sheet.rows.iter().map(cells).collect()
            };
            assert_eq!(others(&list), others(&again), "{}", file.escape_ascii());
            accepted += 1;
        }
    }
    assert!(accepted > 1000, "{accepted}");
}

/// A worksheet in which participant 12 is alone in the group `own`, and two others are in `other`.
/// It comes in each order of the columns for the name, the status and the group.
fn worksheets(student: &str, own: &str, other: &str) -> [ClassList; 6] {
    let rows = [
        ["Identifier", "Full name", "Status", "Group"],
        ["Participant 12", student, "No submission", own],
        ["Participant 13", "Ben Cole", "Submitted", other],
        ["Participant 14", "Dora Diaz", "Submitted", other],
    ];
    let orders = [
        [1, 2, 3],
        [1, 3, 2],
        [2, 1, 3],
        [2, 3, 1],
        [3, 1, 2],
        [3, 2, 1],
    ];
    orders.map(|[a, b, c]| {
        let lines = rows.map(|it| [it[0], it[a], it[b], it[c], ",20.00,-\n"].join(","));
        let ours = "Grade,Maximum grade,Last modified (grade)";
        parse(lines.concat().replacen(",20.00,-", ours, 1), None).unwrap()
    })
}

/// The row of the folder with this name and the number 12.
fn row_of_folder(list: &ClassList, name: &str) -> Option<usize> {
    list.row_of(&sender(&format!("{name}_12_assignsubmission_file")).unwrap())
}

#[test]
fn groups_whose_names_differ_only_in_a_number_are_told_apart() {
    for (folder, own) in [
        ("Group 1", "Group 2"),
        ("Group 1", "Group 12"),
        ("Group 12", "Group 1"),
        ("Group 12", "Group 2"),
        ("Group 12", "Group 1.2"),
        ("Group 1-2", "Group 2-1"),
        ("Group #1", "Group #2"),
        ("Group", "Group 2"),
        ("Team A1", "Team A2"),
        ("1st team", "21st team"),
        ("#U00c9quipe 1", "Équipe 9"),
    ] {
        // The folder's own group is missing, as in a worksheet for a part of the class.
        for list in worksheets("Anna Berg", own, "Others") {
            assert_eq!(row_of_folder(&list, folder), None, "{folder}, {own}");
        }
    }
}

#[test]
fn a_groups_folder_does_not_go_to_an_outsider_whose_name_or_group_is_similar() {
    for (group, own) in [
        ("Group 1", "Group"),
        ("Team A1", "Team A"),
        ("Team Red", "Red"),
        ("Lab 2: Group 1", "Group 1"),
        ("グループ１", "グループ２"),
        ("Anna Berg 2", "Blue"),
        ("Team Anna Berg", "Blue"),
        ("Participant 1", "Blue"),
        ("Team α", "Team β"),
        ("Team 🦀", "Team 🐍"),
        ("Group 1/2", "Group 12"),
    ] {
        // Moodle removes colons and slashes from the names of files.
        let folder = group.replace([':', '/'], "");
        for list in worksheets("Anna Berg", own, group) {
            assert_eq!(row_of_folder(&list, &folder), None, "{group}, {own}");
        }
    }
}

#[test]
fn numbers_count_in_a_second_column_of_groups_with_any_title() {
    let file = "Identifier,Lab,Full name,Grade,Maximum grade,Last modified (grade)\n\
                Participant 12,Lab 2,Anna Berg,,20.00,-\n";
    let list = parse(file, None).unwrap();
    assert_eq!(row_of_folder(&list, "Lab 1"), None);
    assert_eq!(row_of_folder(&list, "Anna Berg"), Some(1));
}

#[test]
fn a_damaged_name_that_fits_two_groups_goes_to_neither() {
    for (folder, group, own) in [
        ("Team ╬▒", "Team α", "Team β"),
        ("Grupp A\u{30a}", "Grupp Å", "Grupp Ä"),
        ("Team #U0410", "Team А", "Team Б"),
    ] {
        for list in worksheets("Anna Berg", own, group) {
            assert_eq!(row_of_folder(&list, folder), None, "{folder}");
            assert_eq!(row_of_folder(&list, own), Some(1), "{own}");
        }
    }
}

#[test]
fn a_teacher_may_add_a_number_to_a_students_name() {
    for (folder, student) in [
        ("Anna Berg", "Anna Berg 4711"),
        ("Anna Berg", "anna.berg23"),
        ("Group 2-Anna Berg", "(4711) Anna Berg"),
        // Participant 13 has this name too.
        ("Ben Cole", "Ben Cole 2"),
    ] {
        for list in worksheets(student, "Group 2", "Group 1") {
            assert_eq!(row_of_folder(&list, folder), Some(1), "{student}");
        }
    }
}

#[test]
fn numbers_do_not_keep_a_students_own_folder_from_its_row() {
    for (folder, student) in [
        ("Participant", "Anna Berg"),
        ("Group 2", "Anna Berg"),
        ("Group 2-Anna Berg", "Anna Berg"),
        ("Group 2-Participant", "Anna Berg"),
        ("Anna Berg 2026001", "Anna Berg"),
        ("Group 2-2026001 Anna Berg", "2026001 Anna Berg"),
        ("2026001 Anna Berg", "2026/001 Anna Berg"),
        ("Zo#U00eb M#U00fcller", "Zoë Müller"),
        ("2026001 Zo#U00eb Li", "2026001 Zoë Li"),
        ("Zoë Müller", "ZoÃ« MÃ¼ller"),
    ] {
        for list in worksheets(student, "Group 2", "Group 1") {
            assert_eq!(row_of_folder(&list, folder), Some(1), "{folder}");
        }
    }
}

#[test]
fn a_dutch_draft_is_told_from_a_submission_and_from_a_group_called_concept() {
    for (status, is_draft) in [
        ("Concept (nog niet ingestuurd)", true),
        ("Concept (nog niet ingestuurd) - 2 dagen te laat", true),
        ("Kladwerk (nog niet ingestuurd)", true),
        ("Opdracht ingestuurd om te beoordelen", false),
    ] {
        let file = format!(
            "Identificatie,Naam,Status,Groep,Cijfer,Maximaal cijfer,Laatst gewijzigd (beoordeling)\n\
             Deelnemer 1,Anna,{status},Concept (A),,20.00,-\n"
        );
        assert_eq!(parse(file, None).unwrap().is_draft(1), is_draft, "{status}");
    }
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
