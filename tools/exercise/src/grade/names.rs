//! Parses file names that were altered on their way to the teacher.
//!
//! Learning platforms prepend the student's name. Browsers, mail programs and file managers add a
//! number to each copy. Editors append `.txt`. Archives from macOS contain hidden system files.
//!
//! | from | `ready_loop.rs` becomes |
//! |---|---|
//! | Moodle, one folder for each student | `Anna Berg_123_assignsubmission_file_/ready_loop.rs` |
//! | Moodle, all in one folder | `Anna Berg_123_assignsubmission_file_ready_loop.rs` |
//! | Canvas | `berganna_123_4567_ready_loop-1.rs`, `berganna_LATE_123_4567_ready_loop.rs` |
//! | Blackboard | `Homework_aberg_attempt_2026-12-01-09-30-00_ready_loop.rs` |
//! | a browser or a mail program | `ready_loop (1).rs`, `ready_loop-1.rs`, `ready_loop(002).rs` |
//! | a copy | `ready_loop - Copy.rs`, `Copy of ready_loop.rs`, `ready_loop copy 2.rs` |
//! | an editor or a mail filter | `ready_loop.rs.txt`, `READY_LOOP.RS` |

use std::path::Path;

use unicode_normalization::UnicodeNormalization as _;

use super::engines;
use crate::unpack;

/// What follows a participant's or a group's number in Moodle.
pub(crate) const MOODLE: &str = "_assignsubmission_file";

/// Extensions of archives.
const ARCHIVES: [&str; 15] = [
    "7z", "bz2", "gz", "lz", "lzma", "rar", "tar", "tbz2", "tgz", "txz", "xz", "z", "zip", "zipx",
    "zst",
];

/// Files and folders that operating systems and Git create.
const LITTER: [&str; 10] = [
    ".git",
    "$recycle.bin",
    "@eadir",
    "__macosx",
    "desktop.ini",
    "ehthumbs.db",
    "icon\r",
    "lost+found",
    "system volume information",
    "thumbs.db",
];

/// Whether this is an internal file or folder of an operating system or an application.
pub(crate) fn is_litter(name: &str, is_folder: bool) -> bool {
    // A hidden folder may hold work, and so may `.raft.py`.
    let may_be_work = is_folder || engines::is_source(name) || archive(name).is_some();
    ["._", "~$", ".Trash"].iter().any(|it| name.starts_with(it))
        || is_hidden(name) && !may_be_work
        || LITTER.contains(&name.to_lowercase().as_str())
}

/// Whether a name begins with a dot. Names from a platform are exempt, because a student without a
/// first name may be registered as `. Anna`.
pub(crate) fn is_hidden(name: &str) -> bool {
    name.starts_with('.') && sender(name).is_none()
}

pub(crate) fn has_hidden_part(path: &Path) -> bool {
    path.iter().any(|it| is_hidden(&it.to_string_lossy()))
}

pub(crate) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit())
}

/// The name of an archive without its extension. The unpacked folder usually has this name.
pub(crate) fn archive(name: &str) -> Option<&str> {
    let (stem, ending) = name.rsplit_once('.')?;
    let is_archive = ARCHIVES.contains(&ending.to_lowercase().as_str());
    is_archive.then(|| stem.strip_suffix(".tar").unwrap_or(stem))
}

/// The note on an archive that [`is_packed`].
pub(crate) const PACKED: &str = "is an archive of a kind that the grader cannot unpack. Ask for a ZIP \
                                 archive, or unpack it where it is: raft.7z goes into a new folder raft";

/// Whether this is an archive that the grader cannot unpack, without a folder of its name beside
/// it. If unpacking fails, it leaves an empty one.
pub(crate) fn is_packed(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_filled =
        |it| (path.with_file_name(it).read_dir()).is_ok_and(|mut it| it.next().is_some());
    !unpack::is_supported(path) && archive(&name).is_some_and(|it| !is_filled(it))
}

/// Returns a file's name without its extension, if the file may contain code. Such a file ends in
/// `.rs`, `.rs.txt` or `.txt`, or has no extension.
pub(crate) fn code(name: &str) -> Option<&str> {
    let mut stem = name;
    for ending in [".txt", ".rs"] {
        let end = stem.len().saturating_sub(ending.len());
        if stem
            .get(end..)
            .is_some_and(|it| it.eq_ignore_ascii_case(ending))
        {
            stem = &stem[..end];
        }
    }
    // Some programs drop the extension.
    (stem.len() < name.len() || !name.contains('.')).then_some(stem)
}

/// Whether a file with this name is a report, a picture or the like, and so no part of a program.
pub(crate) fn is_document(name: &str) -> bool {
    const DOCUMENTS: [&str; 15] = [
        "csv", "doc", "docx", "html", "jpeg", "jpg", "log", "md", "odt", "pdf", "png", "svg",
        "txt", "xls", "xlsx",
    ];
    let ending = name.rsplit_once('.').map_or("", |it| it.1).to_lowercase();
    is_litter(name, false) || archive(name).is_some() || DOCUMENTS.contains(&ending.as_str())
}

/// Whether a platform has saved here what a student typed in, such as code or a link.
pub(crate) fn is_typed_in(name: &str) -> bool {
    name.ends_with("text.html") || name.ends_with("link.html")
}

/// The name that a file had before it was numbered or copied, or got `.txt` appended.
pub(crate) fn plain(name: &str) -> String {
    let name = name.strip_prefix("Copy of ").unwrap_or(name);
    let name = name
        .strip_suffix(".txt")
        .filter(|it| it.contains('.'))
        .unwrap_or(name);
    let Some((mut stem, ending)) = name.rsplit_once('.') else {
        return name.to_owned();
    };
    loop {
        let bare = stem.strip_suffix(')').unwrap_or(stem);
        let unnumbered = bare.trim_end_matches(|it: char| it.is_ascii_digit());
        let shorter = if unnumbered.len() < bare.len() {
            unnumbered.strip_suffix(['-', '(', ' '])
        } else {
            stem.strip_suffix(" - Copy").or(stem.strip_suffix(" copy"))
        };
        match shorter.map(str::trim_end) {
            Some(shorter) if !shorter.is_empty() => stem = shorter,
            _ => return format!("{stem}.{}", ending.to_lowercase()),
        }
    }
}

/// Returns a key that sorts paths naturally: unnumbered names come first, and 2 comes before 10.
pub(crate) fn numbered(path: &str) -> Vec<(u64, String)> {
    let words = words(path).into_iter();
    let words = words.map(|word| (word.parse().unwrap_or(0), word.to_lowercase()));
    words.collect()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Platform {
    Canvas,
    Moodle,
    Blackboard,
}

/// The student details that a learning platform adds to a file or folder name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sender<'a> {
    pub(crate) platform: Platform,
    /// Identifies the student: the same for all files of a submission, and different for each
    /// student.
    pub(crate) key: &'a str,
    /// The student's name.
    pub(crate) name: &'a str,
    /// The number or the user name by which the platform knows the student.
    pub(crate) id: &'a str,
    /// The original name of the file. Empty for a folder, and for the text file that Blackboard
    /// adds to each submission.
    pub(crate) file: &'a str,
    /// The time of an attempt in Blackboard, which sorts as text. Empty on other platforms.
    pub(crate) attempt: &'a str,
}

impl Sender<'_> {
    /// How the name of a file must begin for the platform to hand it back to the sender of `whole`.
    pub(crate) fn address(self, whole: &str) -> String {
        match self.platform {
            Platform::Moodle => format!("{}_{}{MOODLE}", self.name.replace('_', " "), self.id),
            Platform::Canvas => whole[..whole.len() - self.file.len()]
                .trim_end_matches('_')
                .into(),
            Platform::Blackboard => self.id.to_owned(),
        }
    }

    /// The sender in Blackboard, if the user name begins at this byte of the key.
    pub(crate) fn after(self, start: usize) -> Self {
        let id = &self.key[start..];
        Sender {
            name: id,
            id,
            ..self
        }
    }
}

/// What is left of a name once Moodle has put it into a file's name, and that was unpacked. Moodle
/// escapes `&` before it removes that character. Without a locale, `unzip` writes `ë` as `#U00eb`.
pub(crate) fn in_file(name: &str) -> String {
    let mut parts = name.split('#');
    let mut name = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let letter = [("U", 4), ("L", 6)].into_iter().find_map(|(kind, digits)| {
            let (code, rest) = part.strip_prefix(kind)?.split_at_checked(digits)?;
            Some((char::from_u32(u32::from_str_radix(code, 16).ok()?)?, rest))
        });
        let (first, rest) = letter.unwrap_or(('#', part));
        name.extend([first].into_iter().chain(rest.chars()));
    }
    for removed in "amp; lt; gt; quot; & < > \" ` | ' : \\ /".split(' ') {
        name = name.replace(removed, "");
    }
    let name = name.replace(['_', '*', '?'], " ").nfc().collect::<String>();
    name.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Whether this is a member's copy of the `group`'s folder, which Moodle makes up to version 4.0.
pub(crate) fn is_copy(folder: &str, group: &str) -> bool {
    !group.is_empty() && in_file(folder).starts_with(&in_file(&format!("{group}-")))
}

/// Extracts the student from a file or folder name generated by Moodle, Canvas or Blackboard.
pub(crate) fn sender(name: &str) -> Option<Sender<'_>> {
    // Canvas's pattern also fits a date, as in `anna_2026_12_01`.
    let is_no_date = |it: &Sender<'_>| {
        let words = words(&name[it.key.len() - it.id.len()..]);
        let numbers: Vec<u32> = words.iter().map_while(|it| it.parse().ok()).collect();
        !matches!(
            numbers[..],
            [2000..2100, ..=12, ..=31, ..] | [..=31, ..=31, 2000..2100, ..]
        )
    };
    moodle(name).or(blackboard(name)).or(canvas(name)
        .find(|it| !is_number(it.name))
        .filter(is_no_date))
}

fn moodle(whole: &str) -> Option<Sender<'_>> {
    let (key, rest) = whole.split_once("_assignsubmission_")?;
    // The key is normally `NAME_NUMBER`, but Moodle's default group has no number.
    let (name, id) = key.rsplit_once('_').unwrap_or((key, key));
    Some(Sender {
        platform: Platform::Moodle,
        key,
        name,
        id,
        file: rest.split_once('_').map_or("", |(_, file)| file),
        attempt: "",
    })
}

/// The word `attempt` may be translated. Then only the full time after it tells the platform.
fn blackboard(whole: &str) -> Option<Sender<'_>> {
    whole.match_indices('_').find_map(|(at, _)| {
        let ((key, word), rest) = (whole[..at].rsplit_once('_')?, &whole[at + 1..]);
        let (attempt, file) = rest
            .split_once('_')
            .unwrap_or((rest.trim_end_matches(".txt"), ""));
        let shape = attempt.replace(|it: char| it.is_ascii_digit(), "0");
        let is_translated = shape == "0000-00-00-00-00-00" && rest != attempt && key.contains('_');
        let name = key.rsplit('_').next()?;
        (is_translated || word == "attempt" && shape.starts_with("0000-")).then_some(Sender {
            platform: Platform::Blackboard,
            key,
            name,
            id: name,
            file,
            attempt,
        })
    })
}

/// Canvas joins these parts: the student's name, `LATE` for a late submission, the student's id, and
/// either the file's id and its original name, or `text.html` or `link.html`. A group's name may
/// have numbers too, so this returns every reading.
pub(crate) fn canvas(whole: &str) -> impl Iterator<Item = Sender<'_>> {
    whole.match_indices('_').filter_map(|(end, _)| {
        let (key, rest) = (&whole[..end], &whole[end + 1..]);
        let (name, id) = key.rsplit_once('_')?;
        let file = match rest {
            "text.html" | "link.html" => rest,
            _ => rest.split_once('_').filter(|it| is_number(it.0))?.1,
        };
        // An anonymous student's id contains letters.
        let is_id = is_number(id) || name.rsplit('_').next() == Some("anon");
        is_id.then(|| Sender {
            platform: Platform::Canvas,
            key,
            name: name.strip_suffix("_LATE").unwrap_or(name),
            id,
            file,
            attempt: "",
        })
    })
}

/// Splits a name into runs of letters and runs of digits.
pub(crate) fn words(name: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for part in name.split(|letter: char| !letter.is_alphanumeric()) {
        let mut rest = part;
        while let Some(first) = rest.chars().next() {
            let is_digit = first.is_ascii_digit();
            let end = rest.find(|letter: char| letter.is_ascii_digit() != is_digit);
            let (word, behind) = rest.split_at(end.unwrap_or(rest.len()));
            words.push(word);
            rest = behind;
        }
    }
    words
}

/// Returns the part of `words` before a task's name, or `None` if the name does not occur.
/// `ready_loop` also matches `ReadyLoop`.
pub(crate) fn before_task<'a, 'b>(words: &'b [&'a str], task: &str) -> Option<&'b [&'a str]> {
    let wanted = task.replace('_', "");
    let is_at = |start: &usize| {
        let mut rest = wanted.as_str();
        for word in &words[*start..] {
            match rest.strip_prefix(word.to_lowercase().as_str()) {
                Some("") => return true,
                Some(behind) => rest = behind,
                None => return false,
            }
        }
        false
    };
    (0..words.len()).find(is_at).map(|start| &words[..start])
}

/// Extracts the chapter number from the start of a folder name: `01`, `01-single-node-cluster`,
/// `ex01-single-node-cluster`, `Chapter 1`.
pub(crate) fn chapter(folder: &str) -> Option<u32> {
    const BEFORE: [&str; 5] = ["ex", "exercise", "exercises", "ch", "chapter"];
    let words = words(folder);
    let is_before = |word: &&str| BEFORE.contains(&word.to_lowercase().as_str());
    let number = words.iter().find(|word| !is_before(word))?;
    number.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn learning_platforms_name_the_student_in_file_names() {
        // A `|` follows the key, and another precedes the original name.
        for (marked, name) in [
            ("Bo Li_123|_assignsubmission_file_|", "Bo Li"),
            ("Bo Li_123|_assignsubmission_onlinetext|", "Bo Li"),
            ("Bo Li_123|_assignsubmission_file_|ready_loop.rs", "Bo Li"),
            ("No group|_assignsubmission_file_|judge.rs", "No group"),
            ("li_1234|_5678_|ready_loop-1.rs", "li"),
            ("li_LATE_1234|_5678_|all.zip", "li"),
            ("li_1002|_52_|20260002.zip", "li"),
            ("li_1002|_52_|01_02_a.rs", "li"),
            ("li_1002|_52_|my_attempt_2.py", "li"),
            ("li_1002|_52_|raft_2026-12-01-09-30-00", "li"),
            ("anon_x7Yz2|_5678_|judge.rs", "anon"),
            ("li_LATE_1234|_|text.html", "li"),
            ("HW 1_li|_attempt_2026-12-01-09-30-00_|judge.rs", "li"),
            ("HW 1_li|_attempt_2026-12-01-09-30-00.txt|", "li"),
            ("HW 1_li|_poging_2026-12-01-09-30-00_|judge.rs", "li"),
            ("HW_1_1002|_尝试_2026-12-01-09-30-00.txt|", "1002"),
        ] {
            let parts: Vec<_> = marked.split('|').collect();
            let (whole, id) = (parts.concat(), parts[0].rsplit('_').next().unwrap());
            let found = sender(&whole).map(|it| (it.key, it.name, it.id, it.file));
            assert_eq!(found, Some((parts[0], name, id, parts[2])), "{whole}");
        }
        for whole in [
            "anna",
            "ready_loop.rs",
            "ready_loop_2026_12_01.rs",
            "first_attempt_at_it",
            "01_02_judge.rs",
            "2026_10_01_anna",
        ] {
            assert_eq!(sender(whole), None, "{whole}");
        }
    }

    #[test]
    fn a_renamed_file_still_names_its_task() {
        for name in [
            "ready_loop.rs",
            "READY_LOOP.RS",
            "ReadyLoop.rs",
            "ready loop.rs",
            "ready_loop.rs.txt",
            "ready_loop.txt",
            "ready_loop",
            "ready_loop2.rs",
            "ready_loop (1).rs",
            "ready_loop-1.rs",
            "ready_loop(002).rs",
            "ready_loop - Copy.rs",
            "ready_loop - Copy (2).rs",
            "Copy of ready_loop.rs",
            "01-ready_loop_final.rs",
            "berganna_1234_5678_ready_loop-1.rs",
        ] {
            let words = words(code(name).unwrap());
            assert!(before_task(&words, "ready_loop").is_some(), "{name}");
        }
        for name in ["ready.rs", "loop.rs", "already_loop.rs", "ready_loops.rs"] {
            let words = words(code(name).unwrap());
            assert!(before_task(&words, "ready_loop").is_none(), "{name}");
        }
        for name in ["ready_loop.pdf", "ready_loop.rs.bak", "é.rś"] {
            assert_eq!(code(name), None, "{name}");
        }
    }

    #[test]
    fn a_file_gets_its_name_back() {
        for name in [
            "raft.py",
            "raft-1.py",
            "raft (1).py",
            "raft(002).py",
            "raft-1 (2).PY",
            "raft - Copy (2).py",
            "raft copy 2.py",
            "Copy of raft.py",
            "raft.py.txt",
        ] {
            assert_eq!(plain(name), "raft.py", "{name}");
        }
        for name in ["sha256.py", "log_2.go", "-1.py", "Makefile", "notes.txt"] {
            assert_eq!(plain(name), name);
        }
    }

    #[test]
    fn a_chapter_is_named_by_its_number() {
        for (name, number) in [
            ("01", Some(1)),
            ("01-single-node-cluster", Some(1)),
            ("ex01-single-node-cluster", Some(1)),
            ("Chapter 11", Some(11)),
            ("anna 02", None),
            ("2nd try", Some(2)),
            ("anna", None),
            ("", None),
        ] {
            assert_eq!(chapter(name), number, "{name}");
        }
    }

    #[test]
    fn archives_and_litter_are_known() {
        for (name, folder) in [
            ("anna.zip", Some("anna")),
            ("anna.tar.gz", Some("anna")),
            ("Anna Berg.RAR", Some("Anna Berg")),
            ("anna.rs", None),
            ("zip", None),
        ] {
            assert_eq!(archive(name), folder, "{name}");
        }
        for name in [
            "._anna",
            ".DS_Store",
            "Thumbs.db",
            "__MACOSX",
            "~$essay.docx",
        ] {
            assert!(is_litter(name, false), "{name}");
        }
        assert!(!is_litter(".anna", true));
    }
}
