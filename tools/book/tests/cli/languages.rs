//! A page with `{{#languages}}` also has its commands, names and types in Python and Go.

use crate::fixture::Book;

pub(crate) fn course(page: &str) -> Book {
    let book = Book::with_page(page);
    book.write("book/theme/languages.js", "");
    book.write(
        "book/data/course-names.toml",
        "voted_for = { go = 'votedFor' }\nstart = { python = '__init__', go = '*new*' }",
    );
    book.write(
        "exercises/raft/python/course.py",
        "class VoteResponse:\n    pass\n\n\n@dataclass\nclass Vote:\n\n    term: int\n\n\nX = 1\n",
    );
    book.write(
        "exercises/raft/go/course/course.go",
        "package course\n\ntype Vote struct {\n\tTerm int `json:\"term\"`\n}\n",
    );
    book
}

#[test]
fn commands_names_and_types_are_translated() {
    let book = course(
        "# Page\n\nVote.\n\n{{#languages}}\n\n`voted_for` `start`\n\n{{#types Vote}}\n\n\
         ```sh\ncargo exercise check raft.1 --file a.rs\n```\n",
    );
    book.run(&["build"]).assert_success();
    let html = book.read("target/book/page.html");
    for shown in [
        "name=\"description\" content=\"Vote.\"",
        "<span data-language=\"python\"><code>voted_for</code>",
        "<span data-language=\"go\"><code>votedFor</code>",
        "<span data-language=\"python\"><code>__init__</code>",
        "<span data-language=\"go\"><code>*new*</code>",
        ">raft-grader check raft.1 <span class=\"option\">--run</span> \"go run .\"\n<",
        ">@dataclass\nclass Vote:\n\n    term: int<",
        ">type Vote struct {\n\tTerm int\n}",
    ] {
        assert!(html.contains(shown), "{shown} is missing in\n{html}");
    }
}

#[test]
fn a_type_that_one_library_lacks_is_reported() {
    course("# Page\n\n{{#languages}}\n\n{{#types VoteResponse}}\n")
        .check()
        .finds(
            "book/src/page.md:5",
            "exercises/raft/go/course/course.go has no type `VoteResponse`",
        );
}
