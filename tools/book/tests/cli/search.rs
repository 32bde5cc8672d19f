//! What the search index contains.

use std::fs;

use serde_json::{Value, json};

use crate::fixture::Book;

/// Builds the book, and returns the file name and the content of its only index.
fn build(book: &Book) -> (String, Value) {
    book.run(&["build"]).assert_success();
    let files = fs::read_dir(book.path("target/book")).unwrap();
    let names = files.map(|it| it.unwrap().file_name().into_string().unwrap());
    let names: Vec<_> = names.filter(|it| it.starts_with("searchindex")).collect();
    assert_eq!(names.len(), 1, "{names:?}");
    let script = book.read(&format!("target/book/{}", names[0]));
    let json = &script[script.find('{').unwrap()..=script.rfind('}').unwrap()];
    (names[0].clone(), serde_json::from_str(json).unwrap())
}

fn body_of(text: &str) -> Value {
    let (_, search) = build(&Book::with_page(&format!("# Page\n\n{text}")));
    search["index"]["passages"][0]["body"].clone()
}

#[test]
fn a_listing_leaves_only_its_types_flags_and_error_messages() {
    let page = r#"Before.

```diff
+struct Node { engine: RawNode, spare: RawNode }
+bail!("the disk is full");
```

```console
$ program --data-dir here
starting up
error: no such folder
```

After.
"#;
    let kept = "Node RawNode the disk is full --data-dir error: no such folder";
    assert_eq!(body_of(page), format!("Before. After. {kept}"));
}

#[test]
fn a_message_in_a_block_of_plain_text_is_indexed() {
    assert_eq!(body_of("```text\nno answer\n```\n"), "no answer");
}

#[test]
fn a_preview_has_the_quotes_of_its_page() {
    let page = "<p>It's \"so\": <code>'a'</code>.</p>\n";
    assert_eq!(body_of(page), "It’s “so”: 'a'.");
}

#[test]
fn notes_labels_and_translations_are_left_out_but_captions_are_not() {
    let page = r#"<aside class="notes first">Pause<br>here.</aside>
<figure class="drawing step"><svg viewBox="0 0 9 9"><path d=""/><text>n1</text></svg><figcaption>A vote.</figcaption></figure>
<div class="live-text"><div>Without</div> scripts.</div>

Run <span data-language="rust">cargo</span><span data-language="python go">grader</span>.
"#;
    assert_eq!(body_of(page), "A vote. Run cargo.");
}

#[test]
fn the_settings_turn_rows_into_passages_and_give_pages_their_weights() {
    let table = "| term | meaning |\n|---|---|\n| `Vec<u8>` | Bytes. |\n";
    let book = Book::with_page(&format!("# Page\n\nAbove.\n\n{table}\nBelow.\n"));
    book.write("book/src/other.md", "# Other\n\n## A heading\n\nText.\n");
    let settings = "definitions = ['page.html']\nweights = { '' = 0.5, 'page' = 2.0 }";
    book.write("book/data/search.toml", settings);
    let (_, search) = build(&book);
    let addresses = [
        "page.html#row-vec-u8",
        "page.html#page",
        "other.html#a-heading",
    ];
    assert_eq!(search["doc_urls"], json!(addresses));
    let passages = &search["index"]["passages"];
    let row = json!({
        "title": "Vec<u8>",
        "body": "Bytes.",
        "breadcrumbs": "Page » Vec&lt;u8&gt;",
        "weight": 2.0,
    });
    assert_eq!(passages[0], row);
    assert_eq!(passages[1]["body"], "Above. term meaning Below.");
    assert!(
        book.read("target/book/page.html")
            .contains(" id=\"row-vec-u8\"")
    );
    assert_eq!(passages[2]["weight"], 0.5);
}

#[test]
fn the_index_gets_a_new_name_when_the_text_changes() {
    let book = Book::with_page("# Page\n\nOld.\n");
    let (old, _) = build(&book);
    book.write("book/src/page.md", "# Page\n\nNew.\n");
    let (new, _) = build(&book);
    assert_ne!(old, new);
    assert!(book.read("target/book/other.html").contains(&new));
}
