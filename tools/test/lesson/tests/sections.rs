//! A failing test sends the reader to a section, which must exist.

use std::fs;
use std::path::{Path, PathBuf};

fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|it| it.unwrap().path());
    paths
        .flat_map(|it| if it.is_dir() { files(&it) } else { vec![it] })
        .collect()
}

#[test]
fn every_section_that_a_failure_names_is_in_the_book() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let mut sections = Vec::new();
    for page in files(&root.join("book/src")) {
        if page.parent().unwrap().ends_with("src") && page.extension().is_some_and(|it| it == "md")
        {
            let text = fs::read_to_string(&page).unwrap();
            // A title such as `# 10b · Serving clients`.
            let chapter = text.split(' ').nth(1).unwrap();
            let headings = text
                .lines()
                .filter_map(|it| it.split_once("## ")?.1.split(" {#").next());
            sections.extend(headings.map(|heading| format!("{chapter} {heading}")));
        }
    }
    let mut named = Vec::new();
    for file in [
        files(&root.join("chapters")),
        files(&root.join("tools/test/lesson")),
    ]
    .concat()
    {
        if file.extension().is_none_or(|it| it != "rs") || file.ends_with("sections.rs") {
            continue;
        }
        let text = fs::read_to_string(file).unwrap();
        for call in text.split("covers(&[").skip(1) {
            let list = call.split("])").next().unwrap();
            named.extend(list.split('"').skip(1).step_by(2).map(str::to_owned));
        }
        for function in ["claim", "claim_with_power_on", "violation"] {
            for call in text.split(&format!("{function}(")).skip(1) {
                if let Some(rest) = call.trim_start().strip_prefix('"') {
                    named.push(rest.split('"').next().unwrap().to_owned());
                }
            }
        }
    }
    assert!(named.len() > 50, "the search has found only {named:?}");
    named.retain(|it| !sections.contains(it));
    assert!(named.is_empty(), "the book lacks {named:?}");
}
