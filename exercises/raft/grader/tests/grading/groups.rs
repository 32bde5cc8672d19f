//! Who shares a mark: by Moodle's worksheet, by Canvas's export, or by a teacher's file.

use std::fs;

use super::{QUITS, Teacher};

const HEADER: &str =
    "Identifier,Full name,Status,Group,Grade,Maximum grade,Last modified (grade)\n";
const CANVAS: &str = "Student,ID,SIS Login ID,Section,Raft (9)\nPoints Possible,,,,20\n\
                      \"Berg, Anna\",1001,aberg,A,\n\"Cole, Ben\",1002,bcole,A,\n\
                      \"Dorn, Cy\",1003,cdorn,A,\n\"Diaz, Zoë\",1004,zdiaz,A,\n";

/// What tells the work in a folder from other work. Copies of a group's folder have the same.
fn work(folder: &str) -> &str {
    folder.split_once('-').map_or(folder, |it| it.0)
}

/// Grades a `run.sh` in each of the `folders`, with the class list and the groups that are not empty.
#[track_caller]
fn grade(folders: &[&str], [list, groups]: [&str; 2], code: i32, says: &[&str]) -> Teacher {
    let files = folders
        .iter()
        .map(|it| (format!("{it}/run.sh"), format!("{QUITS}: '{}'", work(it))));
    let files: Vec<_> = files.collect();
    let teacher = Teacher::of(&files.iter().map(|it| (&*it.0, &*it.1)).collect::<Vec<_>>());
    let mut grader = teacher.command("class", &[]);
    for (option, text) in [("--class-list", list), ("--groups", groups)] {
        if !text.is_empty() {
            fs::write(teacher.path(&option[2..]), text).unwrap();
            grader.args([option, &option[2..]]);
        }
    }
    teacher.expect(grader, code, says);
    teacher
}

/// A worksheet in which participants 1 and 2 are in the group `one`, and 3 is in the group `other`.
fn worksheet(one: &str, other: &str, marks: [&str; 2]) -> String {
    let [mark, other_mark] = marks;
    format!(
        "{HEADER}P 1,Anna Berg,Submitted for grading,{one},{mark},20,-\n\
         P 2,Ben Cole,Submitted for grading,{one},{mark},20,-\n\
         P 3,Cy Dorn,No submission,{other},{other_mark},20,-\n"
    )
}

#[test]
fn a_moodle_groups_mark_goes_to_its_members_and_not_to_the_participant_with_its_number() {
    for (group, folder, other) in [
        ("Group 1", "Group 1", "Group 12"),
        ("Lab 2: Group 1", "Lab 2 Group 1", "Lab 1: Group 2"),
        ("R&D", "Ramp;D", "RD 2"),
        ("Anna Berg", "Anna Berg", "Blue"),
        ("Cy Dorn", "Cy Dorn", "Blue"),
        ("Équipe_🦀", "#U00c9quipe #L01f980", "Équipe 🐍"),
        ("Team", "Team", "team"),
    ] {
        let folder = format!("{folder}_3_assignsubmission_file");
        let list = worksheet(group, other, ["", ""]);
        let teacher = grade(
            &[&folder],
            [&list, ""],
            0,
            &["2 of 3 students", "2 got a mark"],
        );
        assert_eq!(
            teacher.read("upload.csv"),
            worksheet(group, other, ["0", ""])
        );
        assert_eq!(teacher.page(&folder), teacher.page("Ben Cole"));
    }
}

#[test]
fn moodles_groups_must_be_clear_and_a_file_must_agree_with_them() {
    let folder = ["Group 12_3_assignsubmission_file"];
    let list = worksheet("Group 12", "Group 1/2", ["", ""]);
    grade(&folder, [&list, ""], 1, &["files have the same name"]);
    let list = worksheet("Group 12", "Blue", ["", ""]);
    grade(&folder, [&list, "Anna Berg,Ben Cole"], 0, &["2 got a mark"]);
    for groups in ["Anna Berg,Cy Dorn", "Group,Name\nGroup 12,Cy Dorn"] {
        grade(
            &folder,
            [&list, groups],
            1,
            &["disagrees with the worksheet"],
        );
    }
    let list = list
        .replace("Group,", "")
        .replace("Group 12,", "")
        .replace("Blue,", "");
    grade(
        &folder,
        [&list, ""],
        1,
        &["no submission, such as Group 12"],
    );
    let groups = "Group,A,B\nGroup 12,Anna Berg,Ben Cole";
    grade(&folder, [&list, groups], 0, &["2 got a mark"]);
}

#[test]
fn mail_from_one_member_counts_for_a_moodle_group_only_if_the_teacher_says_so() {
    let list = worksheet("Red", "Blue", ["", ""]).replace("Submitted for grading", "Reopened");
    let list = list.replace("No submission", "Submitted for grading");
    let blue = "Blue_1_assignsubmission_file";
    grade(
        &[blue, "Anna Berg"],
        [&list, ""],
        1,
        &["may count for others in \"Red\""],
    );
    grade(
        &[blue, "Anna Berg"],
        [&list, "Anna Berg,-\nBen Cole"],
        0,
        &["2 got a mark"],
    );
    grade(
        &[blue, "Anna Berg"],
        [&list, "Anna Berg,Ben Cole"],
        0,
        &["3 got a mark"],
    );
    grade(&[blue, "Red"], [&list, ""], 0, &["3 got a mark"]);
    let drafts = list.replace("Reopened", "Draft (not submitted)");
    let (numbered, whole) = ("Red_7_assignsubmission_file", "Put the whole group");
    grade(&[blue, numbered, "Anna Berg"], [&drafts, ""], 1, &[whole]);
    let teacher = grade(&[blue, numbered, "Red"], [&drafts, ""], 0, &["3 got"]);
    assert!(!teacher.read("scores.csv").contains(numbered));
    let shared = list.replace("Reopened", "Submitted for grading");
    grade(
        &[blue, numbered, "Anna Berg"],
        [&shared, ""],
        0,
        &["3 got a mark"],
    );
}

#[test]
fn moodles_groups_count_if_all_work_came_by_mail() {
    let list = worksheet("Red", "Blue", ["", ""]);
    let no_uploads = list.replace("Submitted for grading", "No submission");
    let translated = no_uploads.replace("Identifier", "Tunniste");
    let marker = no_uploads.replace(",Group,", ",Marker,");
    grade(&["Anna Berg"], [&marker, ""], 0, &["1 got a mark"]);
    for list in [translated.replace(",Group,", ",Ryhmä,"), no_uploads] {
        let (mail, strangers) = (["Anna Berg", "Ben Cole"], "Anna Berg,Cy Dorn");
        grade(&mail, [&list, strangers], 1, &["disagrees with"]);
        grade(&mail, [&list, "Anna Berg\nBen Cole"], 1, &["put \"-\""]);
        grade(
            &mail,
            [&list, "Anna Berg,-\nBen Cole"],
            0,
            &["2 got a mark"],
        );
        grade(
            &["Anna Berg"],
            [&list, ""],
            1,
            &["may count for others in \"Red\""],
        );
        grade(&["Red"], [&list, ""], 0, &["2 got a mark"]);
        grade(&["Cy Dorn"], [&list, ""], 0, &["1 got a mark"]);
    }
}

#[test]
fn a_copy_of_the_worksheets_groups_does_not_show_who_shares_mailed_work() {
    let list = worksheet("Standardgruppe", "Blue", ["", ""]);
    let list = list.replace("Submitted for grading", "No submission");
    let copy = "Name,Group\nAnna Berg,Standardgruppe\nBen Cole,Standardgruppe";
    let (mail, doubt) = (["Anna Berg"], ["\"Standardgruppe\", which may mean"]);
    let worded = format!("{copy}\nCy Dorn,Blue\nZoë Diaz,Blue");
    let list = list + "P 4,Zoë Diaz,No submission,Blue,,20,-\n";
    grade(&mail, [&list, &worded], 1, &doubt);
    let part = "Name,Group\nAnna Berg,Standardgruppe";
    grade(&mail, [&list, part], 1, &["--groups: Ben Cole."]);
    let english = list.replace("Standardgruppe", "Default group");
    grade(&mail, [&english, ""], 1, &["--groups: Anna Berg."]);
    grade(&mail, [&english, "Anna Berg,-"], 0, &["1 got a mark"]);
    let [list, numbered] = [&*list, copy].map(|it| it.replace("Standardgruppe", "Pair 1"));
    grade(&mail, [&list, &numbered], 0, &["2 got a mark"]);
    let outdated = "Name,Group\nAnna Berg,Pair 1";
    grade(&mail, [&list, outdated], 1, &["disagrees with"]);
}

#[test]
fn a_file_cannot_leave_out_a_member_of_a_moodle_group_that_mailed_its_work() {
    let list = worksheet("Red", "Red", ["", ""]).replace("Submitted for grading", "No submission");
    let pair = "Group,Name\nGroup 7,Anna Berg\nGroup 7,Ben Cole";
    for mail in ["Anna Berg", "Group 7"] {
        grade(&[mail], [&list, pair], 1, &["--groups: Cy Dorn."]);
        for (cy, says) in [("Group 7", "3 got a mark"), ("-", "2 got a mark")] {
            grade(
                &[mail],
                [&list, &format!("{pair}\n{cy},Cy Dorn")],
                0,
                &[says],
            );
        }
    }
}

#[test]
fn moodles_groups_count_if_each_member_has_a_copy_of_the_folder() {
    let list = worksheet("Pair 1", "Standardgruppe", ["", ""])
        + "P 4,Zoë Diaz,No submission,Standardgruppe,,20,-\n";
    let folders = [
        "Pair 1-Anna Berg_1_assignsubmission_file_",
        "Pair 1-Ben Cole_2_assignsubmission_file_",
        "Cy Dorn",
    ];
    let copy = "Name,Group\nCy Dorn,Standardgruppe\nZoë Diaz,Standardgruppe";
    for list in [list.replace(",Group,", ",Ryhmä,"), list] {
        let teacher = grade(&folders[..2], [&list, ""], 0, &["2 got a mark"]);
        let page = |at: usize| teacher.page(folders[at].trim_end_matches('_'));
        assert_eq!(page(0), page(1));
        let moved = [folders[0], "Pair 2-Ben Cole_2_assignsubmission_file_"];
        grade(&moved, [&list, ""], 1, &["should be equal", "0 got a mark"]);
        for (other, code, says) in [(folders[1], 0, "2 got"), (moved[1], 1, "should be equal")] {
            grade(&[folders[0], other, "Pair 1"], [&list, ""], code, &[says]);
        }
        let namesakes = list.replace("Standardgruppe", "Pair 1");
        grade(&folders[..2], [&namesakes, ""], 0, &["2 got a mark"]);
        for (groups, code, says) in [
            ("", 1, "may count for others"),
            (copy, 1, "\"Standardgruppe\", which may mean"),
            ("Anna Berg,Cy Dorn", 1, "disagrees with"),
            ("Cy Dorn,Zoë Diaz", 0, "4 got a mark"),
        ] {
            grade(&folders, [&list, groups], code, &[says]);
        }
    }
}

#[test]
fn the_default_groups_files_earn_nobody_a_mark() {
    let blue = "Blue_1_assignsubmission_file";
    let named = "2 NO MARK, in Moodle's default group";
    for name in ["Default group", "Standardgruppe"] {
        let list =
            worksheet(name, "Blue", ["", ""]).replace("No submission", "Submitted for grading");
        let upload = &format!("{name}_assignsubmission_file");
        let teacher = grade(
            &[blue, upload],
            [&list, ""],
            1,
            &[named, "P 1 Anna Berg; P 2 Ben Cole"],
        );
        assert_eq!(teacher.read("upload.csv"), list.replace("Blue,", "Blue,0"));
        assert!(teacher.read("scores.csv").contains(name));
        grade(&[upload], [&list, ""], 1, &[named]);
        let copy = format!("Name,Group\nAnna Berg,{name}\nBen Cole,{name}");
        for (folders, groups, code, says) in [
            (&[][..], &*copy, 1, "may mean \"no group\""),
            (&[name], "", 1, named),
            (&["Anna Berg"], "", 1, "--groups: Anna Berg."),
            (&["Anna Berg"], "Anna Berg,-", 1, "by hand: P 2 Ben Cole"),
            (&["Anna Berg"], "Anna Berg,Ben Cole", 0, "3 got a mark"),
        ] {
            let folders = [&[blue, upload], folders].concat();
            grade(&folders, [&list, groups], code, &[says]);
        }
        let drafts = list.replacen("Submitted for grading", "Draft (not submitted)", 2);
        grade(
            &[blue, upload],
            [&drafts, ""],
            0,
            &["2 unchanged, only a draft"],
        );
    }
    let list = worksheet("Default group", "Blue", ["", ""])
        .replace("No submission", "Submitted for grading");
    let copies = [
        "Blue-Cy Dorn_3_assignsubmission_file_",
        "Default group-Anna Berg_1_assignsubmission_file_",
        "Default group-Ben Cole_2_assignsubmission_file_",
    ];
    grade(&copies, [&list, ""], 1, &["1 got a mark", named]);
}

#[test]
fn a_group_whose_name_has_no_number_shares_no_mark_if_a_copy_is_missing_or_has_no_code() {
    let list = worksheet("Red", "Blue", ["", ""]);
    let list = list.replace("No submission", "Submitted for grading");
    let folders = [
        "Blue-Cy Dorn_3_assignsubmission_file_",
        "Red-Anna Berg_1_assignsubmission_file_",
        "Red-Ben Cole_2_assignsubmission_file_",
        "Ben Cole",
    ];
    let says = ["2 got a mark", "1 NO MARK, submitted, but"];
    grade(&folders[..2], [&list, ""], 1, &says);
    grade(&folders, [&list, ""], 1, &["is the work of all of"]);
    let no_code = format!("{}/__pycache__", folders[2]);
    let says = ["should be equal", "1 got a mark"];
    grade(&[folders[0], folders[1], &no_code], [&list, ""], 1, &says);
}

#[test]
fn a_file_may_repeat_the_worksheets_group_of_one() {
    let list = worksheet("Group 1", "Group 2", ["", ""]);
    let groups = "Group,Name\nGroup 1,Anna Berg\nGroup 1,Ben Cole\nGroup 2,Cy Dorn";
    grade(
        &["Group 1_12_assignsubmission_file"],
        [&list, groups],
        0,
        &["2 got a mark"],
    );
}

#[test]
fn a_canvas_groups_name_may_have_a_number_unless_that_is_a_students_id() {
    for name in ["team_", ""] {
        let uploads = [
            &format!("{name}1_1001_5_all"),
            &*format!("{name}2_LATE_1003_6_all"),
        ];
        let teacher = grade(&uploads, [CANVAS, ""], 0, &["2 got a mark"]);
        assert!(teacher.read("upload.csv").ends_with("cdorn,A,0\n"));
    }
    let uploads = ["team_1002_1001_5_all", "team_2_1003_6_all"];
    grade(
        &uploads,
        [CANVAS, ""],
        1,
        &["matches no row", "1 got a mark"],
    );
}

#[test]
fn a_moodle_folders_number_counts_only_if_the_names_confirm_it() {
    let list = "Identifier,Full name,Status,Grade,Maximum grade,Last modified (grade)\n\
                P 1,Zoë Müller,Submitted for grading,,20,-\n\
                P 2,Ann Li,Submitted for grading,,20,-\nP 3,Joann Li,No submission,,20,-\n\
                P 4,Li Ann,No submission,,20,-\n";
    for (names, code, says) in [
        (["Zo├½ M├╝ller", "Ann L├¡"], 0, "2 got a mark"),
        (["Müller Zoë", "Li Ann"], 0, "2 got a mark"),
        (["Team A", "Team B"], 1, "no submission, such as Team A"),
        (["Zoë Müller", "Joann Li"], 1, "\"Joann Li\" to \"Ann Li\""),
        (["Zoë Müller", "Tom Xu"], 1, "\"Tom Xu\" to \"Ann Li\""),
    ] {
        let folders = [1, 2].map(|id| format!("{}_{id}_assignsubmission_file", names[id - 1]));
        grade(&[&folders[0], &folders[1]], [list, ""], code, &[says]);
    }
}

#[test]
fn a_partner_with_an_empty_cell_in_blackboard_is_not_counted_as_submitted() {
    let list = "Last Name,First Name,Username,Raft [Total Pts: 5 Score] |9\n\
                Berg,Anna,anna,Needs Grading\nCole,Ben,ben,\nDorn,Cy,cy,0\n";
    let folder = ["Raft_Red_attempt_2026-12-01-09-00-00_all"];
    let says = ["shows 2 of 3 students as submitted, and 1 more", "3 got"];
    grade(&folder, [list, "Group,A,B,C\nRed,anna,ben,cy"], 0, &says);
}

#[test]
fn canvas_groups_need_the_right_export_if_a_mark_would_not_reach_the_partners() {
    let export = "canvas_user_id,group_name\n1001,Pair 1\n1002,Pair 1\n1003,Pair 2\n1004,Pair 2";
    let uploads = ["pair1_1001_5_all", "pair2_1003_6_all"];
    let moved = export.replace("3,Pair 2", "3,Pair 1");
    grade(&uploads, [CANVAS, &moved], 1, &["the sender of pair2_1003"]);
    let alike = ["bergcole_1001_5_all", "dorncy_1003_6_all"];
    grade(
        &alike,
        [CANVAS, export],
        1,
        &["the sender of bergcole_1001"],
    );
    let with_mail = [uploads[0], "cdorn"];
    grade(
        &with_mail,
        ["", export],
        1,
        &["\"cdorn\". Add --class-list"],
    );
    grade(&uploads, ["", export], 0, &[]);
    let excused = CANVAS.replace("aberg,A,", "aberg,A,EX");
    grade(&uploads, [&excused, ""], 1, &["may count for partners"]);
    grade(&uploads, [&excused, export], 0, &["3 got a mark"]);
    grade(&with_mail, [CANVAS, ""], 1, &["may count for partners"]);
    grade(&with_mail, [CANVAS, export], 0, &["4 got a mark"]);
    grade(
        &["berganna_1001_5_all", "cdorn"],
        [CANVAS, ""],
        0,
        &["2 got a mark"],
    );
}

#[test]
fn a_groups_file_is_understood_in_its_usual_forms() {
    for groups in [
        "Anna Berg,bcole\nCy Dorn,-\n,\nZoe\u{308} Diaz",
        "Student 1;Student 2\r\nBerg, Anna;ben  cole",
        "Pairs\nName\tGruppe\naberg\tTeam Ä1\nbcole\tteam a\u{308}１.\ncdorn\tN/A\nzdiaz\tN/A",
        "Group,Name\nRed,aberg\nRed,bcole\nBlue,cdorn\nBlue,zdiaz",
        "name,canvas_user_id,group_name\nA,1001,None\nB,1002,None\nC,1003,\nD,1004,\nE,9,None",
    ] {
        let teacher = grade(
            &["berganna_1001_5_all"],
            [CANVAS, groups],
            0,
            &["2 got a mark"],
        );
        assert!(
            teacher.read("upload.csv").ends_with("bcole,A,0\n"),
            "{groups}"
        );
    }
}

#[test]
fn a_groups_file_that_could_mean_two_things_is_refused() {
    for (groups, says) in [
        ("aberg,Ben Kole", "has \"Ben Kole\""),
        ("aberg,Cole", "has \"Cole\""),
        ("aberg & bcole\ncdorn,zdiaz", "has \"aberg & bcole\""),
        ("Red,Blue\naberg,cdorn\nbcole,zdiaz", "has \"Red\""),
        ("aberg\nbcole\n\ncdorn\nzdiaz", "names no group"),
        ("aberg,bcole\ncdorn,bcole", "\"Cole, Ben\" in two groups"),
        (
            "Group,A,B\n1,aberg,bcole\n1,cdorn,zdiaz",
            "\"1\" in several rows",
        ),
        (
            "Group,1,2\nMember 1,aberg,cdorn\nMember 2,bcole,zdiaz",
            "\"Member 1\"",
        ),
        ("Group,Partner\naberg,bcole", "a student outside"),
        ("Group,Name\n0,aberg\n0,bcole", "\"0\", which may mean"),
        (
            "Group,Name\negen,aberg\negen,bcole\n1,cdorn\n1,zdiaz",
            "\"egen\", which may mean",
        ),
        (
            "Group,Name\nNull,aberg\nNull,bcole\nRed,cdorn\nRed,zdiaz",
            "\"Null\", which may mean",
        ),
        ("Group,Name\n1,aberg\n,bcole", "with only one member"),
        (
            "Group,Name\nPair 1,aberg\nPair1,bcole",
            "with only one member",
        ),
    ] {
        grade(&["berganna_1001_5_all"], [CANVAS, groups], 1, &[says]);
    }
}

#[test]
fn rows_that_share_a_name_but_not_their_work_get_no_mark_and_no_code_of_the_others() {
    let groups = "Name,Group\naberg,1\nbcole,1";
    let says = ["members of \"1\" handed in different work", "0 got a mark"];
    let teacher = grade(&["aberg", "bcole"], [CANVAS, groups], 1, &says);
    assert!(!teacher.page("bcole").contains("read l"));
    let teacher = grade(
        &["aberg", "bcole"],
        [CANVAS, "aberg,bcole"],
        0,
        &["2 got a mark"],
    );
    assert!(teacher.page("bcole").contains("read l"));
}

#[test]
fn without_a_class_list_a_member_may_lack_a_folder_only_if_no_folder_is_left_over() {
    let folders = ["anna", "cole"];
    grade(
        &folders,
        ["", "anna,kole"],
        1,
        &["has \"kole\"", "lacks \"cole\""],
    );
    let teacher = grade(&folders, ["", "anna,kole\ncole"], 0, &[]);
    assert_eq!(teacher.page("anna"), teacher.page("kole"));
}
