//! Generates the reference pages for flags, metrics and limits. With `UPDATE=1`, these tests write
//! them.

mod limits;

use std::fmt::Write;

use clap::{Arg, Command};
use raft_kv::options::etcd::{SETTINGS, Support};
use raft_kv_server::metrics::catalog;

use crate::support::in_repository;

const MARKER: &str = "<!-- Generated: UPDATE=1 cargo test -p raft-kv --test claims reference -->\n";

/// Checks that `update` leaves the text of the page unchanged.
fn check_page(page: &str, update: impl FnOnce(&str) -> String) {
    let path = in_repository(&format!("book/src/reference/{page}"));
    let text = std::fs::read_to_string(&path).unwrap();
    let updated = update(&text);
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, updated).unwrap();
    } else {
        assert!(text == updated, "{page} is out of date. {MARKER}");
    }
}

/// Compares `generated` with the part of the page that follows its marker.
fn check(page: &str, generated: &str) {
    check_page(page, |text| {
        let (introduction, _) = text.split_once(MARKER).unwrap();
        [introduction, MARKER, generated].concat()
    });
}

/// Turns help for a terminal into the cell of a table.
fn cell(help: &str) -> String {
    let words = help.split_whitespace().map(|word| {
        let bare = word.trim_end_matches([',', '.', ':']);
        if word.starts_with("--") || word.starts_with('<') {
            format!("`{}`{}", bare.trim_matches(['<', '>']), &word[bare.len()..])
        } else {
            word.to_owned()
        }
    });
    words.collect::<Vec<_>>().join(" ")
}

fn row(flag: &Arg) -> String {
    let long = flag.get_long().map(|long| format!("--{long}"));
    let value = flag
        .get_value_names()
        .filter(|_| flag.get_action().takes_values());
    let usage = long.into_iter().chain(value.map(|names| names.join(" ")));
    let separator = if flag.is_require_equals_set() {
        "="
    } else {
        " "
    };
    let mut row = format!("| `{}`", usage.collect::<Vec<_>>().join(separator));
    if let Some(variable) = flag.get_env() {
        write!(row, "<br>`{}`", variable.display()).unwrap();
    }
    let help = flag
        .get_long_help()
        .or(flag.get_help())
        .unwrap()
        .to_string();
    write!(row, " | {}.", cell(&help.replace("\n\n", ". "))).unwrap();
    let values = flag.get_possible_values();
    if flag.get_action().takes_values() && !values.is_empty() && !flag.is_hide_possible_values_set()
    {
        let values: Vec<_> = values
            .iter()
            .map(|it| format!("`{}`", it.get_name()))
            .collect();
        write!(row, " Values: {}.", values.join(", ")).unwrap();
    }
    if let [default] = flag.get_default_values() {
        write!(row, " Default: `{}`.", default.display()).unwrap();
    }
    row + " |\n"
}

fn tables(command: &Command, page: &mut String) {
    let mut heading = None;
    for flag in command.get_arguments().filter(|flag| !flag.is_hide_set()) {
        if heading.replace(flag.get_help_heading()) != Some(flag.get_help_heading()) {
            if let Some(heading) = flag.get_help_heading() {
                write!(page, "\n## {heading}\n").unwrap();
            }
            *page += "\n| flag | meaning |\n|---|---|\n";
        }
        *page += &row(flag);
    }
}

#[test]
fn the_page_lists_every_flag() {
    let (program, mut page) = (raft_kv::cli::command(), "\n## Member\n".to_owned());
    tables(&program, &mut page);
    for command in program.get_subcommands() {
        let about = command.get_long_about().or(command.get_about()).unwrap();
        let about = about.to_string().replace(".\n\n", "\n\n");
        let about = cell(&about.replace("\n\n", ". "));
        let (name, about) = (command.get_name(), about.trim_end_matches('.'));
        write!(page, "\n## `raft-kv {name}`\n\n{about}.\n").unwrap();
        tables(command, &mut page);
    }
    check("flags.md", &page);
}

#[test]
fn the_page_lists_every_setting_of_etcd() {
    let mut tables = [
        "\n## Settings that work\n\n| flag | note |\n|---|---|\n",
        "\n## Settings that are ignored\n\n| flag | reason |\n|---|---|\n",
        "\n## Settings that are refused\n\n| flag | reason |\n|---|---|\n",
    ]
    .map(String::from);
    for setting in SETTINGS {
        let (table, mut note) = match setting.support {
            Support::Alias(_) => continue,
            Support::Ignored(why) => (1, sentence(why)),
            Support::Refused(why, []) => (2, sentence(why)),
            Support::Refused(why, values) => {
                let values = values.join("`, `");
                (2, format!("{} Accepted: `{values}`.", sentence(why)))
            }
            _ => (0, String::new()),
        };
        let is_alias = |support| matches!(support, Support::Alias(name) if name == setting.name);
        let aliases = SETTINGS.iter().filter(|other| is_alias(other.support));
        let mut names = Vec::new();
        for named in [setting].into_iter().chain(aliases) {
            names.push(format!("`--{}`", named.name));
            if named.key != named.name {
                write!(note, " Key: `{}`.", named.key).unwrap();
            }
        }
        let (names, note) = (names.join("<br>"), note.trim());
        writeln!(tables[table], "| {names} | {note} |").unwrap();
    }
    check("etcd-flags.md", &tables.concat());
}

fn sentence(reason: &str) -> String {
    let (first, rest) = reason.split_at(1);
    let keeps_case = reason.starts_with("etcd") || reason.starts_with("pprof");
    let first = if keeps_case {
        first
    } else {
        &first.to_uppercase()
    };
    cell(&format!("{first}{rest}."))
}

#[test]
fn the_page_lists_every_metric() {
    let mut page = "\n| metric | kind | meaning |\n|---|---|---|\n".to_owned();
    for metric in catalog::ALL {
        let (name, kind, help) = (metric.name, metric.kind, metric.help);
        write!(page, "| `{name}` | {kind} | {help}").unwrap();
        if !metric.labels.is_empty() {
            write!(page, " Labels: `{}`.", metric.labels.join("`, `")).unwrap();
        }
        page += " |\n";
    }
    check("metrics.md", &page);
}
