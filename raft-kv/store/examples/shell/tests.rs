use std::path::Path;

/// Returns the output and the error messages.
fn run(folder: &Path, input: &str) -> (String, String) {
    let (mut out, mut errors) = (Vec::new(), Vec::new());
    let file = folder.join("example.redb");
    let all_worked = crate::serve(&file, "", input.as_bytes(), &mut out, &mut errors).unwrap();
    assert_eq!(all_worked, errors.is_empty());
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (text(out), text(errors))
}

#[test]
fn a_file_keeps_what_was_written() {
    let folder = tempfile::tempdir().unwrap();
    run(
        folder.path(),
        "put greeting hello world\nput other 1\ndel other\n",
    );
    let input = "get\nhistory other\ntxn if version x = 0 then put x 1 else get x";
    let expected = "greeting = hello world  (revision 2, version 1)\n\
                    revision 3: 1\nrevision 4: deleted\n\
                    the comparisons hold\nrevision 5\n";
    assert_eq!(run(folder.path(), input).0, expected);
}

/// An earlier release wrote the file, so the archive must never change. Its commands were
/// `put color red`, `put color blue`, `grant 7 60`, `put leased value --lease 7`,
/// `put deleted value` and `del deleted`.
#[test]
fn a_recorded_file_has_its_keys_its_history_and_its_lease() {
    let folder = tempfile::tempdir().unwrap();
    if !harness::unpack("examples/shell/recorded.tar.gz", &folder) {
        return;
    }

    let input = "get color --at 2\nhistory deleted\nrevoke 7\nget";
    let expected = "color = red  (revision 2, version 1)\n\
                    revision 5: value\nrevision 6: deleted\n\
                    revision 7\n\
                    color = blue  (revision 3, version 2)\n";
    assert_eq!(run(folder.path(), input).0, expected);
}

#[test]
fn a_wrong_command_is_explained_and_the_others_run() {
    let folder = tempfile::tempdir().unwrap();
    for (line, why) in [
        ("put a", "put needs a key and a value"),
        ("swim", "there is no command `swim`"),
        ("get a --at x", "`x` is not a number"),
        ("grant x 5", "`x` is not a number"),
        ("put a 1 --lease 7", "the lease does not exist"),
        ("txn put a 1", "a transaction needs `then`"),
        ("txn if a = 1 then get a", "`a = 1` is not a comparison"),
        ("compact 100", "does not exist yet"),
    ] {
        let (out, errors) = run(folder.path(), &format!("{line}\nput good 1\n"));
        assert!(errors.contains(why), "{line}: {errors}");
        assert!(out.starts_with("revision "), "{line}: {out}");
    }
}
