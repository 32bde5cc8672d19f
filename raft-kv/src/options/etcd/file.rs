//! Reads etcd's configuration file.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use super::sources::{Findings, Given};
use super::yaml::{self, Entry, Form};
use super::{FALSE, Kind, SETTINGS, Setting, Support, is_one_of};

/// The maximum size of the file, in bytes.
const MAX_FILE: u64 = 1 << 20;

/// Why a configuration file cannot be used. No text quotes a value.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FileError {
    /// It cannot be read.
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    /// It is too large, also after its aliases are expanded.
    #[error("it is too large for a configuration file")]
    TooLarge,
    /// It is not text in a supported encoding.
    #[error("it is neither UTF-8 nor UTF-16 with a byte order mark. Save it as UTF-8")]
    Encoding,
    /// The line with this number has this mistake.
    #[error("line {0}: {1}")]
    Line(usize, String),
    /// It is not YAML. The text is the parser's.
    #[error("{0}")]
    Syntax(String),
}

/// Returns the settings in a file, in their order.
pub(super) fn read(path: &Path, findings: &mut Findings) -> Result<Vec<Given>, FileError> {
    let mut bytes = Vec::new();
    if File::open(path)?
        .take(MAX_FILE + 1)
        .read_to_end(&mut bytes)? as u64
        > MAX_FILE
    {
        return Err(FileError::TooLarge);
    }
    let mut settings = Vec::new();
    for entry in yaml::entries(&decode(&bytes).ok_or(FileError::Encoding)?)? {
        let source = format!("`{}` in line {}", entry.key.escape_default(), entry.line);
        let source = format!("{source} of {}", path.display());
        let Some(setting) = identify(&entry, &source, findings) else {
            continue;
        };
        match as_in_a_flag(setting, entry) {
            Ok(value) => settings.push(Given {
                setting,
                value: value.into(),
                source,
            }),
            Err(why) => findings.refuse(&source, why),
        }
    }
    Ok(settings)
}

/// Decodes UTF-8, or UTF-16 with a byte order mark.
fn decode(bytes: &[u8]) -> Option<String> {
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    // UTF-16 without a mark has null characters. Concatenated files have several marks.
    (!is_malformed && !text.contains('\0')).then(|| text.replace('\u{feff}', ""))
}

/// Returns the setting that an entry is for. If it has a value but no setting, notes that.
fn identify(entry: &Entry, source: &str, findings: &mut Findings) -> Option<&'static Setting> {
    // etcd ignores the case of keys.
    let key = entry.key.to_ascii_lowercase();
    let all = || SETTINGS.iter().filter(|it| it.name != "config-file");
    let setting = all().find(|setting| setting.key == key);
    if key == "auth-token" && entry.value.is_empty() {
        // etcd reads null as the default, but "" as no tokens at all.
        findings.ignore(
            source,
            "it is empty, so tokens are simple. Only the flag can turn them off",
        );
    }
    if setting.is_some() || entry.value.is_empty() || entry.is_template {
        return setting;
    }
    // etcd skips a key in the wrong section. That leaves a port open, or a member alone, after a
    // mistake in the indentation.
    let last = key.rsplit('.').next();
    let meant = all().find(|it| Some(it.name) == last || it.key.rsplit('.').next() == last);
    let is_off = is_one_of(&entry.value, FALSE);
    match meant {
        _ if key.contains([' ', '=', '\u{a0}']) || key.starts_with("--") => {
            findings.refuse(source, "expected `key: value`, indented with plain spaces");
        }
        _ if all().any(|it| key.starts_with(&format!("{}.", it.key))) => {
            findings.refuse(source, "it is inside a key that is not a section");
        }
        _ if all().any(|it| it.key.starts_with(&format!("{key}."))) => {
            findings.refuse(source, "expected a section with `key: value` on each line");
        }
        Some(meant) if !is_off && !matches!(meant.support, Support::Ignored(_)) => {
            let why = format!(
                "etcd does not read this key here. Check its section and its indentation, and \
                 compare `{}`",
                meant.key
            );
            findings.refuse(source, &why);
        }
        _ => findings.ignore(source, "there is no such key"),
    }
    None
}

fn as_in_a_flag(setting: &Setting, entry: Entry) -> Result<String, &'static str> {
    let value = match (entry.form, setting.kind) {
        _ if matches!(setting.support, Support::Ignored(_)) => entry.value,
        (Form::Nested, _) => return Err("expected a list of plain values"),
        (Form::Plain, Kind::Number | Kind::Time) => in_decimal(entry.value)?,
        _ => entry.value,
    };
    Ok(match setting.kind {
        // etcd reads YAML 1.1, which has more words for true and false.
        Kind::Switch if is_one_of(&value, &["yes", "y", "on"]) => "true".to_owned(),
        Kind::Switch if is_one_of(&value, &["no", "n", "off"]) => "false".to_owned(),
        Kind::Time if value.parse::<u64>().is_ok() => value + "ns",
        _ => value,
    })
}

/// Converts a number of YAML 1.1, such as `10_000` or Helm's `8.589934592e+09`. Leaves other text.
fn in_decimal(value: String) -> Result<String, &'static str> {
    let number = value.replace('_', "").to_ascii_lowercase();
    if let [b'0', b'0'..=b'9', ..] = number.trim_start_matches(['+', '-']).as_bytes()
        && number.parse::<i64>().is_ok()
    {
        return Err("etcd may read a number with a leading zero as octal. Remove the zero");
    }
    Ok(match number.parse::<yaml_serde::Number>() {
        Ok(number) if number.is_f64() => number.as_f64().map_or(value, |it| it.to_string()),
        Ok(number) => number.to_string(),
        Err(_) => value,
    })
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand::rngs::StdRng;
    use rand::seq::IndexedRandom;

    use crate::options::etcd::{Request, translate};

    fn settings(contents: &[u8]) -> Result<String, String> {
        let file = tempfile::NamedTempFile::new().expect("a file can be created");
        std::fs::write(&file, contents).expect("the file can be written");
        let arguments = ["--config-file".into(), file.path().into()];
        let variables = [("ETCD_DATA_DIR".into(), "unused".into())];
        let command = crate::cli::command();
        match translate(&command, arguments.into_iter(), variables.into_iter()) {
            Ok(Request::Parse(words, _)) => {
                Ok(words.join(std::ffi::OsStr::new(" ")).display().to_string())
            }
            Ok(_) => unreachable!("there is neither --help nor --version"),
            Err(error) => Err(error.to_string()),
        }
    }

    #[test]
    fn a_file_means_what_it_means_to_etcd() {
        let text = "---
Name: first
name: 'a' # the last one counts
data-dir:
wal-dir: ~
unknown: 1
log-outputs: [stderr, \"b\"]
watch-progress-notify-interval: 5000000000
client-transport-security: &tls
  cert-file: c
  client-cert-auth: yes
  auto-tls: off
peer-transport-security:
  <<: *tls
  allowed-cn:
    - d
    - e
";
        let expected = "--auto-tls=false --cert-file=c --client-cert-auth=true \
                        --log-outputs=stderr,b --name=a --peer-auto-tls=false \
                        --peer-cert-allowed-cn=d,e --peer-cert-file=c --peer-client-cert-auth=true \
                        --watch-progress-notify-interval=5000000000ns";
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let wide: Vec<_> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for contents in [text.as_bytes(), windows.as_bytes(), &wide] {
            assert_eq!(settings(contents).as_deref(), Ok(expected));
        }
        assert_eq!(settings(br#"{"name":"a"}"#).as_deref(), Ok("--name=a"));
        assert_eq!(settings(b"# nothing").as_deref(), Ok(""));
    }

    #[test]
    fn a_file_may_be_typed_in_any_way_that_etcd_reads() {
        let anchors = "x-tls: &t {cert-file: a, key-file: b}\nx-more: &m {<<: *t, key-file: c}\n";
        for (text, expected) in [
            ("log-outputs: [\n  \"a\",\n\tb\n]", "--log-outputs=a,b"),
            ("log-outputs: [\n#  a,\n]", ""),
            ("name: \"a\"# tight", "--name=a"),
            ("name: |-\n  a", "--name=a"),
            ("name: \"1e+3\"", "--name=1e+3"),
            ("name: 010", "--name=010"),
            ("name: 1.10", "--name=1.10"),
            (
                "log-outputs: [0x1f, True, 1_0]",
                "--log-outputs=0x1f,True,1_0",
            ),
            ("snapshot-count: '1e+3'", "--snapshot-count=1e+3"),
            ("snapshot-count: 10_000", "--snapshot-count=10000"),
            ("snapshot-count: 0X10", "--snapshot-count=16"),
            ("snapshot-count: 1e+04", "--snapshot-count=10000"),
            ("mode: 0644\nversion: 3.5\nhosts: [{a: b}]", ""),
            (
                &format!("{anchors}client-transport-security: *m"),
                "--cert-file=a --key-file=c",
            ),
            (
                &format!("{anchors}client-transport-security: {{<<: [*t, *m], cert-file: d}}"),
                "--cert-file=d --key-file=b",
            ),
            (
                "x: &x\n  client-transport-security: {cert-file: a}\n<<: *x\n\
                 client-transport-security: {key-file: b}",
                "--key-file=b",
            ),
        ] {
            assert_eq!(settings(text.as_bytes()).as_deref(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn no_text_causes_a_panic() {
        let parts = [
            "name", "<<", ": ", "\n", "  ", "\t", "- ", "[", "]", "{", "}", ",", "&a ", "*a", "!",
            "!!int ", "\"", "'", "\\", "|", ">", "#", "---", "? ", "0", "1_", "e+", "é", "%",
        ];
        for seed in 0..3000 {
            let random = &mut StdRng::seed_from_u64(seed);
            let parts = (0..seed % 20).filter_map(|_| parts.choose(random).copied());
            let text: String = parts.collect();
            let read = std::panic::catch_unwind(|| super::yaml::entries(&text).is_ok());
            assert!(read.is_ok(), "{text:?}");
        }
    }

    #[test]
    fn a_mistake_is_refused_with_its_line() {
        let list = |n: usize| vec![format!("*a{}", n - 1); 40].join(",");
        let lists = (1..7).map(|n| format!("k{n}: &a{n} [{}]\n", list(n)));
        let bomb = format!("k0: &a0 {}\n", "x".repeat(1000)) + &lists.collect::<String>();
        for (text, cause) in [
            ("name: a\ntrusted-ca-file: hush", "in line 2"),
            ("peer-transport-security:\n  name: hush", "indentation"),
            ("peer-transport-security: hush", "expected a section"),
            ("name:\n  first: hush", "not a section"),
            ("name: a\n---\nname: hush", "one document"),
            ("ETCD_NAME=hush\nETCD_DATA_DIR=b", "`key: value`"),
            ("a: b\nname: 'hush", "line 2"),
            ("name: a\n\0", "UTF-8"),
            ("name: a\nsnapshot-count: 010", "line 2"),
            (&"[".repeat(1_000_000), "line 1: the file has more than 500"),
            ("name: [{a: hush}]", "plain values"),
            ("a:\n  b: hush\nname: c\nA:\n", "line 4: this section is"),
            ("x: &x {name: a}\nname: hush\n<<: *x", "line 3"),
            ("x-tls: &t {cert-file: hush}", "indentation"),
            ("x: &t {cert-file: hush}\ntypo: *t", "`typo.cert-file`"),
            (&"{a: ".repeat(100), "nested"),
            (&bomb, "too large"),
        ] {
            let why = settings(text.as_bytes()).expect_err(text);
            assert!(why.contains(cause) && !why.contains("hush"), "{why}");
        }
        for bytes in [&b"name: caf\xe9"[..], b"a\0:\0 \0b\0", b"\xff\xfea\0:"] {
            let why = settings(bytes).expect_err("the encoding is not supported");
            assert!(why.ends_with("Save it as UTF-8"), "{why}");
        }
    }
}
