//! What earns a point, which tasks count, and when a misconception is named.

use crate::assert_says;
use crate::grading::{answer, class, graded};
use crate::tiny::{FILE, RIGHT, Tiny};

const STUBS: &str = "exercises/01-tiny/tasks/double/stubs.toml";
const CONSTANTS: &str = "[[stubs]]\nbodies = ['0']\npasses = ['zero_stays_zero']\n\
                         [[stubs]]\nbodies = ['20']\npasses = ['ten_is_multiplied']\n";

#[test]
fn an_answer_that_is_no_better_than_a_stub_earns_nothing() {
    let tiny = Tiny::new();
    tiny.write(STUBS, CONSTANTS);
    let adds = tiny.read("exercises/01-tiny/tasks/double/wrong/adds.rs");
    class(
        &tiny,
        &[
            ("anna/double.rs", RIGHT),
            ("ben/double.rs", &adds),
            ("chris/double.rs", &answer("20")),
        ],
    );
    let (said, _) = graded(&tiny, "01.1");
    assert_says(
        &said,
        &["anna 2/2", "ben 0/2", "chris 0/2", "1 01.1 zero stays zero"],
    );
    assert!(!said.contains("misconceptions"), "{said}");
    let page = tiny.read("class/feedback/ben_feedback.html");
    assert_says(&page, &["1 passed, but not counted", "<li>zero stays zero"]);
    assert_eq!(page.matches("Fails:").count(), 1);

    tiny.write(FILE, &adds);
    assert_says(&tiny.run("check 01.1").1, &["No points yet"]);
}

#[test]
fn verify_checks_what_each_stub_passes() {
    let tiny = Tiny::new();
    for (stubs, code, message) in [
        (CONSTANTS, 0, "stubs, round 2"),
        ("stubs = []", 1, "needs a stub"),
        (
            "stubs = [{ bodies = ['0'], passes = [] }]",
            1,
            "passes = [\"zero_stays_zero\"]",
        ),
        (
            "stubs = [{ bodies = ['1'], passes = ['zero_stays_zero'] }]",
            1,
            "passes = []",
        ),
        (
            "stubs = [{ bodies = ['2 * number'], passes = [] }]",
            1,
            "passes every claim",
        ),
    ] {
        tiny.write(STUBS, stubs);
        let (actual, said) = tiny.run("verify 01.1 --sample a");
        assert_eq!(actual, code, "{said}");
        assert_says(&said, &[message]);
    }
}

#[test]
fn a_misconception_is_named_only_if_the_failures_single_it_out() {
    let tiny = Tiny::new();
    let (adds, squares) = (answer("number + number.min(3)"), answer("number * number"));
    class(
        &tiny,
        &[("anna/triple.rs", &adds), ("ben/triple.rs", &squares)],
    );
    let (said, _) = graded(&tiny, "01.2");
    assert_says(
        &said,
        &["1 01.2 To multiply is to add.", "1 01.2 ten is multiplied"],
    );

    let about = "exercises/01-tiny/tasks/triple/task.toml";
    let twin = "[[wrong]]\nname = 'twin'\nmisconception = 'Another.'\nfails = 'ten_is_multiplied'\n\
                answer = '13'\nreplace = [['* 3', '* 13 / 10']]";
    tiny.write(about, &(tiny.read(about) + twin));
    let (said, _) = graded(&tiny, "01.2");
    assert_says(&said, &["2 01.2 ten is multiplied"]);
}

#[test]
fn an_answer_that_does_not_count_is_named_and_changes_no_other_mark() {
    let tiny = Tiny::new();
    tiny.replace(
        "exercises/01-tiny/tasks/triple/task.toml",
        "minutes",
        "retired = true\nminutes",
    );
    class(
        &tiny,
        &[
            ("anna/double.rs", RIGHT),
            ("ben/triple.rs", &answer("3 * number")),
        ],
    );
    for tasks in ["", "01"] {
        let note = "ben: answers to retired tasks do not count: 01.2.";
        assert_says(&graded(&tiny, tasks).0, &["anna 2/2 - 2 of 4", note]);
    }
    assert_says(
        &graded(&tiny, "01.2").0,
        &["ben 2/2", "do not count: 01.1 (from anna)"],
    );
}

#[test]
fn a_chapter_that_counts_because_of_other_students_is_reported() {
    let tiny = Tiny::new();
    for file in [
        "Cargo.toml",
        "src/double.rs",
        "tests/double.rs",
        "tasks/double/task.toml",
        "tasks/double/starter.rs",
        "tasks/double/solution.rs",
    ] {
        let text = tiny.read(&format!("exercises/01-tiny/{file}"));
        tiny.write(
            &format!("exercises/02-tiny/{file}"),
            &text.replace("ex01", "ex02"),
        );
    }
    tiny.write("book/src/02-tiny.md", "# 02");
    tiny.write("exercises/02-tiny/src/lib.rs", "pub mod double;");
    class(
        &tiny,
        &["anna/01/double.rs", "ben/01/double.rs", "ben/02/double.rs"].map(|it| (it, RIGHT)),
    );
    let note = "Please check: chapter 02 counts for everybody, but only these students have \
                answered it: ben.";
    assert_says(&graded(&tiny, "").0, &[note]);
    assert!(!graded(&tiny, "01 02").0.contains("for everybody"));
}

#[test]
fn a_groups_mark_goes_to_its_members_and_not_to_the_participant_with_its_number() {
    let tiny = Tiny::new();
    class(
        &tiny,
        &[("Group 1_12_assignsubmission_file/double.rs", RIGHT)],
    );
    let list = "Identifier,Full name,Group,Grade,Maximum grade,Last modified (grade)\n\
                Participant 12,Anna,Group 2,,20,-\n\
                Participant 13,Ben,Group 1,@,20,-\n\
                Participant 14,Chris,Group 1,@,20,-\n";
    tiny.write("list.csv", &list.replace('@', ""));
    tiny.write("groups.csv", "Group,A,B\nGroup 1,Ben,Chris\nGroup 2,Anna\n");
    graded(&tiny, "01.1 --class-list list.csv --groups groups.csv");
    assert_eq!(tiny.read("class/upload.csv"), list.replace('@', "20"));
}

#[test]
fn a_groups_folder_does_not_go_to_a_group_with_its_numbers_in_another_order() {
    let tiny = Tiny::new();
    let folders = ["Lab 1 Group 2_40", "Lab 2 Group 1_41"];
    let [one, other] = folders.map(|it| format!("{it}_assignsubmission_file/double.rs"));
    class(&tiny, &[(&one, RIGHT), (&other, &answer("0"))]);
    let list = "Identifier,Full name,Grade,Maximum grade,Last modified (grade)\n\
                Participant 12,Anna,@,20,-\n";
    tiny.write("list.csv", &list.replace('@', ""));
    tiny.write("groups.csv", "Group,A\nLab 2 Group 1,Anna\n");
    tiny.run("grade class 01.1 --class-list list.csv --groups groups.csv");
    assert_eq!(tiny.read("class/upload.csv"), list.replace('@', "10"));
}

#[test]
fn groups_whose_folders_have_the_same_name_are_refused_until_one_is_renamed() {
    let list = "Identifier,Full name,Grade,Maximum grade,Last modified (grade)\n\
                Participant 12,Anna,@,20,-\n\
                Participant 13,Ben,,20,-\n";
    let prepare = |folder: &str, name: &str| {
        let tiny = Tiny::new();
        let file = format!("{folder}_40_assignsubmission_file/double.rs");
        class(&tiny, &[(&file, RIGHT)]);
        tiny.write("list.csv", &list.replace('@', ""));
        tiny.write(
            "groups.csv",
            &format!("Group,A\n{name},Anna\nGroup 12,Ben\n"),
        );
        tiny
    };
    let options = "01.1 --class-list list.csv --groups groups.csv";
    // Moodle removes the slash.
    let (code, said) = prepare("Group 12", "Group 1/2").run(&format!("grade class {options}"));
    assert_eq!(code, 1, "{said}");
    assert!(said.contains("\"Group 1/2\""), "{said}");
    let tiny = prepare("Group 1 2", "Group 1 2");
    graded(&tiny, options);
    assert_eq!(tiny.read("class/upload.csv"), list.replace('@', "20"));
}

#[test]
fn a_group_that_is_named_after_an_outsider_with_its_number_is_refused_until_it_is_renamed() {
    let list = "Identifier,Full name,Grade,Maximum grade,Last modified (grade)\n\
                Participant 12,Clara Dorn,#,20,-\n\
                Participant 13,Ben,@,20,-\n";
    let marks = |clara, ben| list.replace('#', clara).replace('@', ben);
    let grade = |folder: &str, group: &str| {
        let tiny = Tiny::new();
        let file = format!("{folder}_12_assignsubmission_file/double.rs");
        class(&tiny, &[(&file, RIGHT)]);
        tiny.write("list.csv", &marks("", ""));
        tiny.write("groups.csv", &format!("Group,A,B\n{group}\n"));
        match tiny.run("grade class 01.1 --class-list list.csv --groups groups.csv") {
            (0, _) => Ok(tiny.read("class/upload.csv")),
            (_, said) => Err(said),
        }
    };
    for name in ["Clara Dorn fans", "Fans: Clara Dorn", "Clara Dorn"] {
        let said = grade(&name.replace(':', ""), &format!("{name},Ben")).unwrap_err();
        assert_says(&said, &[name, "a student outside it"]);
    }
    // The three ways to follow the advice.
    for (folder, group, clara, ben) in [
        (
            "Clara Dorn fans",
            "Clara Dorn fans,Ben,Clara Dorn",
            "20",
            "20",
        ),
        ("Fans", "Fans,Ben", "", "20"),
        ("Clara Dorn", "Fans,Ben", "20", ""),
    ] {
        assert_eq!(grade(folder, group), Ok(marks(clara, ben)), "{folder}");
    }
}

#[test]
fn a_member_who_has_the_name_of_the_groups_folder_must_be_named_in_another_way() {
    for (folder, title) in [
        ("Anna Berg_71_assignsubmission_file", "Group"),
        ("Anna Berg_71_assignsubmission_file", "Team"),
        ("Anna Berg", "Group"),
    ] {
        let tiny = Tiny::new();
        class(&tiny, &[(&format!("{folder}/double.rs"), RIGHT)]);
        let list = format!(
            "Identifier,Full name,{title},Grade,Maximum grade,Last modified (grade)\n\
             Participant 1,Anna Berg,Anna Berg,@,20,-\n\
             Participant 2,Ben,Anna Berg,@,20,-\n"
        );
        tiny.write("list.csv", &list.replace('@', ""));
        let options = "01.1 --class-list list.csv --groups groups.csv";
        tiny.write("groups.csv", "Group,A,B\nAnna Berg,Anna Berg,Ben\n");
        let (code, said) = tiny.run(&format!("grade class {options}"));
        assert_eq!(code, 1, "{said}");
        assert_says(&said, &["the member \"Anna Berg\"", "an id from that list"]);
        tiny.write("groups.csv", "Group,A,B\nAnna Berg,Participant 1,Ben\n");
        graded(&tiny, options);
        assert_eq!(tiny.read("class/upload.csv"), list.replace('@', "20"));
    }
}

#[test]
fn a_worksheet_whose_drafts_cannot_be_recognized_is_reported_once() {
    let tiny = Tiny::new();
    let folders = ["Anna_1", "Ben_2"].map(|it| format!("{it}_assignsubmission_file/double.rs"));
    class(&tiny, &[(&folders[0], RIGHT), (&folders[1], RIGHT)]);
    // Swedish and Galician name the status as English and Spanish do. Moodle's Lithuanian leaves
    // the last column in English.
    let unknown = [
        "Status,Betyg,Maxbetyg,Senast modifierat (betyg)",
        "Estado,Cualificación,Cualificación máxima,Última modificación (cualificación)",
        "Būsena,Įvertinimas,Didžiausias įvertinimas,Last modified (grade)",
    ];
    let known = [
        "Status,Grade,Maximum Grade,Last modified (grade)",
        "Status,Cijfer,Maximaal cijfer,Laatst gewijzigd (beoordeling)",
        "Statut,Note,Note maximale,Dernière modification (note)",
        "Status,Bewertung,Bestwertung,Zuletzt geändert (Bewertung)",
        "Stato,Valutazione,Valutazione massima,Ultima modifica (valutazione)",
        "Estado,Nota,Nota máxima,Última atualização (avaliação)",
        "Status,Notă,Notă maximă,Ultima modificare (nota)",
        "Estado,Calificación,Calificación máxima,Última modificación (calificación)",
    ];
    for header in unknown.into_iter().chain(known) {
        let list = format!("Id,Name,{header}\nP 1,Anna,Ok,,20,-\nP 2,Ben,Ok,,20,-\n");
        tiny.write("list.csv", &list);
        let (said, _) = graded(&tiny, "01.1 --class-list list.csv");
        let is_unknown = unknown.contains(&header);
        let count = said.matches("drafts").count();
        assert_eq!(count, usize::from(is_unknown), "{header}\n{said}");
        if is_unknown {
            assert_says(&said, &["Please check: drafts may have got marks"]);
        }
    }
}
