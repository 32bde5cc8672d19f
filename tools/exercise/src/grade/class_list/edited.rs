//! Tests that an export which a teacher has rearranged gets the right upload, or a refusal that
//! names a column.

use std::path::Path;

use super::{ClassList, Mark, Source};
use crate::grade::names::sender;

type Table = Vec<Vec<String>>;

/// An export, with `|` between its cells. Anna has earned 12 of 20 points, which belong at the `@`,
/// and our comment belongs at the `#`. Ben's work must get no mark.
struct Export {
    text: String,
    uploads: [&'static str; 2],
}

const COMMENT: &str = "Checks passed: some. The feedback file has the details.";

/// The grader knows the names in the first header. In the last, no name repeats the word for the grade.
const HEADERS: [&str; 7] = [
    "Identifier|Full name|ID number|Status|Grade|Maximum grade|Grade can be changed|\
     Last modified (submission)|Online text|Last modified (grade)|Feedback comments",
    "ID|Vollständiger Name|Matrikelnummer|Status|Bewertung|Bestwertung|\
     Bewertung kann geändert werden|Zuletzt geändert (Abgabe)|Texteingabe online|\
     Zuletzt geändert (Bewertung)|Feedback als Kommentar",
    "Identifiant|Nom complet|Matricule|Statut|Note|Note maximale|La note peut être modifiée|\
     Dernière modification (travail remis)|Texte en ligne|Dernière modification (note)|\
     Feedback par commentaires",
    "Identificador|Nombre completo|Número de ID|Estado|Calificación|Calificación máxima|\
     La calificación puede ser cambiada|Última modificación (entrega)|Texto en línea|\
     Última modificación (calificación)|Comentarios de retroalimentación",
    "Identificador|Nome|Número|Estado|Nota|Nota máxima|Alterável|Última atualização (submissão)|\
     Texto|Última atualização (avaliação)|Comentários",
    "識別子|氏名|番号|Status|評点|最大評点|変更可|最終更新日時 (提出)|テキスト|最終更新日時 (評定)|コメント",
    "Aa|Bb|Cc|Status|Ee|Ff|Gg|Hh (ii)|Jj|Hh (kk)|Ll",
];

fn moodle(header: &str) -> Export {
    Export {
        text: format!(
            "{header}\nP 1|Anna Berg|17|Submitted|@|20.00|Yes|1 May 2026|Hello|-|#\n\
             P 2|Ben Cole|18|Draft (not submitted)||20.00|Yes|2 May 2026||-|"
        ),
        uploads: [
            "Anna Berg_1_assignsubmission_file",
            "Ben Cole_2_assignsubmission_file",
        ],
    }
}

fn canvas() -> Export {
    Export {
        text:
            "Student|ID|SIS User ID|SIS Login ID|Integration ID|Section|Quiz (7)|Raft (9)|Total\n\
               Points Possible||||||5.00|20.00|(read only)\n\
               Anna|1001|a1|anna|i1|A|4.00|@|80\nBen|1002|b2|ben|i2|A|3.00|EX|60"
                .to_owned(),
        uploads: ["anna_1001_51_raft.py", "ben_1002_52_raft.py"],
    }
}

fn blackboard([last, first, user]: [&str; 3]) -> Export {
    Export {
        text: format!(
            "{last}|{first}|{user}|Student ID|Raft [Total Pts: 20 Score] ¦9\n\
             Berg|Anna|anna|17|@\nCole|Ben|ben|18|Exempt"
        ),
        uploads: [
            "Raft_anna_attempt_2026-12-01-09-30-00_raft.py",
            "Raft_ben_attempt_2026-12-01-09-30-00_raft.py",
        ],
    }
}

fn exports() -> Vec<Export> {
    let others = [
        canvas(),
        blackboard(["Last Name", "First Name", "Username"]),
        blackboard(["Nachname", "Vorname", "Benutzername"]),
    ];
    HEADERS.into_iter().map(moodle).chain(others).collect()
}

fn csv(table: &Table, mark: &str, comment: &str) -> String {
    let lines = table.iter().map(|it| it.join(",") + "\n");
    let text: String = lines.collect();
    text.replace('@', mark).replace('#', comment)
}

impl Export {
    fn table(&self) -> Table {
        let cells = |line: &str| line.split('|').map(|it| it.replace('¦', "|")).collect();
        self.text.lines().map(cells).collect()
    }

    /// Grades with `table` as the class list, and returns the upload and the report.
    fn upload(&self, table: &Table) -> Result<(String, String), String> {
        let file = csv(table, "", "");
        let mut list = ClassList::parse(Path::new("list.csv"), file.as_bytes(), Some("Raft"))?;
        list.replaces_marks = true;
        let marks = self.uploads.iter().filter_map(|name| {
            let row = sender(name).and_then(|it| list.row_of(it.platform, it.id))?;
            let mark = Some(Mark::Share(0.6, "some".to_owned()));
            let mark = mark.filter(|_| !list.is_unsubmitted(row));
            Some((row, (Source::Platform, mark.unwrap_or(Mark::Draft))))
        });
        let upload = list.fill(&marks.collect());
        Ok((
            String::from_utf8(upload.file).unwrap(),
            upload.report.join("\n"),
        ))
    }

    /// Whether `upload` is what the platform should get for `table`.
    fn is_right(&self, table: &Table, upload: &str, report: &str) -> bool {
        if !self.text.starts_with("Student") {
            let is_unsure = HEADERS[1..].iter().any(|it| self.text.starts_with(it));
            return upload.contains("12")
                && (upload == csv(table, "12", COMMENT)
                    || upload == csv(table, "12", "")
                        && is_unsure
                        && report.contains("No comments"));
        }
        // Canvas takes these columns only in this order, and the optional ones only as a series.
        let optional = [
            (
                "SIS User ID,SIS Login ID,Integration ID,",
                ",,,",
                "a1,anna,i1,",
            ),
            ("SIS User ID,SIS Login ID,", ",,", "a1,anna,"),
            ("SIS Login ID,", ",", "anna,"),
            ("", "", ""),
        ];
        optional.iter().any(|(names, blanks, cells)| {
            upload
                == format!(
                    "Student,ID,{names}Section,Raft (9)\nPoints Possible,,{blanks},20.00\n\
                     Anna,1001,{cells}A,12\n"
                )
        })
    }

    #[track_caller]
    fn check(&self, table: &Table) {
        let file = csv(table, "", "");
        match self.upload(table) {
            // In another language, swapped dates show only as files without a submission.
            Ok((upload, report)) if upload == file && !self.text.contains("Full name") => {
                assert!(report.contains("NO MARK, has files"), "{file}\n{report}");
            }
            Ok((upload, report)) => {
                assert!(self.is_right(table, &upload, &report), "{file}\n{upload}");
            }
            Err(error) => {
                let mut names = table[0].clone().into_iter().chain(self.table().remove(0));
                let is_named = |name: String| error.contains(&format!("\"{name}\""));
                assert!(names.any(is_named), "{file}\n{error}");
            }
        }
    }
}

fn with_column(mut table: Table, at: usize, name: &str, cells: [&str; 2]) -> Table {
    let first_student = table.len() - 2;
    for (number, row) in table.iter_mut().enumerate() {
        let above = if number == 0 { name } else { "" };
        let cell = number
            .checked_sub(first_student)
            .map_or(above, |it| cells[it]);
        row.insert(at, cell.to_owned());
    }
    table
}

fn without_column(mut table: Table, at: usize) -> Table {
    for row in &mut table {
        row.remove(at);
    }
    table
}

#[test]
fn an_unedited_export_is_filled_in_completely() {
    for export in exports() {
        let (upload, report) = export.upload(&export.table()).unwrap();
        assert!(export.is_right(&export.table(), &upload, ""), "{upload}");
        assert!(!report.contains("No comments"), "{report}");
    }
}

#[test]
fn a_worksheet_with_a_marker_or_with_equal_marks_is_not_taken_for_an_edited_one() {
    for export in HEADERS[..6].iter().map(|it| moodle(it)) {
        let table = with_column(export.table(), 6, "Workflow", ["Open", "Open"]);
        let mut table = with_column(table, 4, "Marker", ["", ""]);
        let expected = csv(&table, "12", COMMENT);
        assert_eq!(export.upload(&table).unwrap().0, expected);
        (table[1][5], table[2][5]) = ("7.00".to_owned(), "7.00".to_owned());
        let (upload, _) = export.upload(&table).unwrap();
        assert!(upload.contains("Submitted,,12,20.00"), "{upload}");
    }
}

#[test]
fn a_teachers_column_may_be_inserted_anywhere() {
    let contents = [["", ""], ["2", "2"], ["2", "0"], ["", "3"], ["late", "ok"]];
    for export in exports() {
        let header = export.table().remove(0);
        for at in 0..=header.len() {
            for name in ["Late days", "Late (days)", ""] {
                for cells in contents {
                    export.check(&with_column(export.table(), at, name, cells));
                }
            }
        }
    }
}

#[test]
fn a_teachers_own_marks_and_maximum_do_not_pass_for_moodles() {
    for export in HEADERS.map(moodle) {
        for at in 0..=export.table()[0].len() {
            let table = with_column(export.table(), at, "Highest bonus", ["5", "5"]);
            export.check(&with_column(table, at, "Bonus", ["", "3"]));
        }
    }
}

#[test]
fn an_anonymous_worksheet_needs_no_names() {
    for mut export in HEADERS.map(moodle) {
        export.uploads = ["P_1_assignsubmission_file", "P_2_assignsubmission_file"];
        let table = without_column(without_column(export.table(), 2), 1);
        assert_eq!(export.upload(&table).unwrap().0, csv(&table, "12", COMMENT));
    }
}

#[test]
fn any_column_may_be_moved_anywhere() {
    for export in exports() {
        // Moodle may export columns that are empty, which look like the one for the marks.
        let mut whole = export.table();
        if export.text.contains('#') {
            whole = with_column(whole, 3, "Phone", ["", ""]);
        }
        let reversed = whole.iter().map(|it| it.iter().rev().cloned().collect());
        export.check(&reversed.collect());
        let width = whole[0].len();
        for (from, to) in (0..width).flat_map(|from| (0..width).map(move |to| (from, to))) {
            let mut table = whole.clone();
            for row in &mut table {
                let cell = row.remove(from);
                row.insert(to, cell);
            }
            export.check(&table);
        }
    }
}

#[test]
fn any_column_may_be_deleted_or_repeated_if_the_names_are_known() {
    let others = [
        canvas(),
        blackboard(["Last Name", "First Name", "Username"]),
    ];
    for export in others.into_iter().chain([moodle(HEADERS[0])]) {
        for (at, name) in export.table()[0].iter().enumerate() {
            // `--column` answers for a missing or repeated assignment with a list of them.
            if name.starts_with("Raft") {
                continue;
            }
            // Moodle's anonymous worksheets have no names either, so such a list is not refused.
            if at != 1 || !export.text.contains('#') {
                export.check(&without_column(export.table(), at));
            }
            export.check(&with_column(export.table(), at, name, ["2", "2"]));
        }
    }
}

#[test]
fn a_teachers_column_does_not_stand_in_for_the_comments() {
    let export = moodle(HEADERS[0]);
    let table = without_column(export.table(), 10);
    export.check(&with_column(table, 10, "Mine", ["", ""]));
}

#[test]
fn rows_may_be_added_anywhere() {
    for export in exports() {
        for at in 0..=export.table().len() {
            for text in ["", "Average", "Week 3", "Raft (spring)"] {
                let mut table = export.table();
                let mut row = vec![String::new(); table[0].len()];
                row[0] = text.to_owned();
                table.insert(at, row);
                let (upload, _) = export.upload(&table).unwrap();
                assert!(export.is_right(&table, &upload, ""), "{upload}");
            }
        }
    }
}

#[test]
fn a_missing_row_of_points_is_named() {
    let mut table = canvas().table();
    table.remove(1);
    let error = canvas().upload(&table).unwrap_err();
    assert!(error.contains("no row \"Points Possible\""), "{error}");
}

#[test]
fn a_maximum_that_differs_between_rows_is_refused() {
    let export = moodle(HEADERS[0]);
    let mut table = export.table();
    table[1][5] = "2".to_owned();
    let error = export.upload(&table).unwrap_err();
    assert!(error.contains("\"Maximum grade\""), "{error}");
}

#[test]
fn an_excuse_is_kept_in_any_language() {
    for export in HEADERS.map(moodle) {
        let mut table = export.table();
        (table[2][3], table[2][4]) = ("Submitted".to_owned(), "N/A".to_owned());
        let expected = csv(&table, "12", COMMENT);
        assert_eq!(export.upload(&table).unwrap().0, expected);
    }
}

#[test]
fn a_number_that_all_students_share_is_not_taken_for_the_maximum() {
    for export in HEADERS[..6].iter().map(|it| moodle(it)) {
        let table = with_column(export.table(), 3, "Cohort", ["2026", "2026"]);
        assert_eq!(export.upload(&table).unwrap().0, csv(&table, "12", COMMENT));
    }
}

#[test]
fn a_site_may_rename_the_grade() {
    let export = moodle(&HEADERS[0].replace("|Grade|", "|Mark|"));
    let table = with_column(export.table(), 4, "Group", ["1", "2"]);
    assert_eq!(export.upload(&table).unwrap().0, csv(&table, "12", COMMENT));
    for edited in [
        with_column(table.clone(), 6, "Bonus", ["", ""]),
        with_column(without_column(table, 5), 5, "Late days", ["", ""]),
    ] {
        assert!(export.upload(&edited).unwrap_err().contains("\"Grade\""));
    }
}

#[test]
fn a_column_of_numbers_does_not_stand_in_for_a_grade_that_has_moved() {
    for export in HEADERS[..6].iter().map(|it| moodle(it)) {
        let mut table = with_column(export.table(), 4, "Group", ["1", "2"]);
        for row in &mut table {
            let grade = row.remove(5);
            row.push(grade);
        }
        export.check(&table);
    }
}

#[test]
fn a_column_of_partners_does_not_stand_in_for_the_user_names() {
    let export = blackboard(["Achternaam", "Voornaam", "Gebruikersnaam"]);
    export.upload(&export.table()).unwrap();
    let table = with_column(export.table(), 2, "Team", ["A", "A"]);
    let table = with_column(table, 2, "Partner", ["ben", "anna"]);
    assert!(export.upload(&table).unwrap_err().contains("\"Partner\""));
}
