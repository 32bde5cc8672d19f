//! The book draws its pictures of a storage from these.

use storage_cases::{Case, CellKind, Mark, Place, case, cases};

fn the_case(name: &str) -> Case {
    case(name).unwrap_or_else(|| panic!("there is no case {name}"))
}

/// The indexes in a row that have this mark.
fn marked(name: &str, row: usize, mark: Mark) -> Vec<u64> {
    let picture = the_case(name).picture();
    let cells = picture.rows[row].cells.iter();
    cells
        .filter(|cell| cell.mark == Some(mark))
        .map(|cell| cell.index)
        .collect()
}

#[test]
fn the_picture_marks_removed_skipped_and_new_entries() {
    let name = "append-overlapping-snapshot";
    assert_eq!(marked(name, 0, Mark::Gone), [4, 5, 6]);
    assert_eq!(marked(name, 1, Mark::Skipped), [2, 3]);
    assert_eq!(marked(name, 2, Mark::New), [4]);
}

#[test]
fn a_replaced_entry_is_new_even_if_it_is_identical() {
    assert_eq!(marked("append-repeated", 0, Mark::Gone), [6]);
    assert_eq!(marked("append-repeated", 2, Mark::New), [5]);
}

#[test]
fn a_new_dummy_entry_is_marked() {
    assert_eq!(marked("compact-up-to-snapshot", 0, Mark::Gone), [4, 5]);
    assert_eq!(marked("compact-up-to-snapshot", 2, Mark::New), [5]);
}

#[test]
fn an_error_is_shown_instead_of_a_result() {
    for case in cases() {
        let picture = case.picture();
        let rows = if case.is_refused() { 2 } else { 3 };
        assert_eq!(picture.rows.len(), rows, "{}", case.name);
        assert_eq!(picture.refusal.is_some(), case.is_refused());
    }
}

#[test]
fn a_received_snapshot_is_drawn_where_it_ends() {
    let picture = the_case("snapshot-received").picture();
    assert_eq!(picture.rows[1].snapshot, Some(Place { index: 8, term: 3 }));
}

#[test]
fn the_dummy_entrys_term_is_shown_as_the_dummy_entry() {
    let picture = the_case("read-term-of-dummy").picture();
    assert_eq!(picture.rows[2].cells[0].kind, CellKind::Dummy);
}
