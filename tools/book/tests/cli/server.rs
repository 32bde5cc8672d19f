//! The server serves only the site, and reloads pages after a change.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use crate::fixture::Book;

/// Longer than any step of these tests takes.
const TIMEOUT: Duration = Duration::from_secs(60);

struct Server {
    child: Child,
    stdout: BufReader<ChildStdout>,
    port: u16,
}

impl Server {
    fn start(book: &Book) -> Self {
        Self::of(&mut book.command(&["serve"]))
    }

    fn of(command: &mut Command) -> Self {
        let mut child = command
            .args(["--port", "0", "--no-open"])
            .stdout(Stdio::piped())
            .spawn()
            .expect("to start the server");
        let mut stdout = BufReader::new(child.stdout.take().expect("the server's output"));
        let mut line = String::new();
        stdout.read_line(&mut line).expect("the server's address");
        let port = line
            .split_once("http://127.0.0.1:")
            .and_then(|(_, rest)| rest.split_once('/'))
            .and_then(|(port, _)| port.parse().ok())
            .unwrap_or_else(|| panic!("no address in {line:?}"));
        Self {
            child,
            stdout,
            port,
        }
    }

    /// Opens a connection and requests a path, exactly as given.
    fn ask(&self, path: &str) -> TcpStream {
        let mut stream =
            TcpStream::connect((Ipv4Addr::LOCALHOST, self.port)).expect("to reach the server");
        stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
        write!(
            stream,
            "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        )
        .expect("to send the request");
        stream
    }

    fn get(&self, path: &str) -> String {
        let mut answer = Vec::new();
        self.ask(path).read_to_end(&mut answer).expect("an answer");
        String::from_utf8_lossy(&answer).into_owned()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // In one of the tests, the server has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn status(answer: &str) -> &str {
    answer.split(' ').nth(1).expect("a status line")
}

#[test]
fn a_page_is_html_and_a_stylesheet_is_css() {
    let book = Book::new();
    let server = Server::start(&book);
    for path in ["/", "/page.html"] {
        let page = server.get(path);
        assert_eq!(status(&page), "200", "{page}");
        assert!(
            page.contains("content-type: text/html; charset=utf-8\r\n"),
            "{page}"
        );
        assert!(page.contains("<h1 id=\"page\">"), "{page}");
    }
    let style = server.get("/css/general.css");
    assert_eq!(status(&style), "200", "{style}");
    assert!(style.contains("content-type: text/css\r\n"), "{style}");
}

#[test]
fn a_missing_page_is_404_with_the_book_around_it() {
    let book = Book::new();
    let server = Server::start(&book);
    let answer = server.get("/gone/page.html");
    assert_eq!(status(&answer), "404", "{answer}");
    assert!(answer.contains("Document not found (404)"), "{answer}");
}

#[test]
fn no_path_leads_out_of_the_site() {
    let book = Book::new();
    book.write("target/secret.txt", "the secret");
    let server = Server::start(&book);
    for path in [
        "/../secret.txt",
        "/css/../../secret.txt",
        "/%2e%2e/secret.txt",
        "/..%2fsecret.txt",
        "/%2e%2e%2fsecret.txt",
        "/..\\secret.txt",
        "//etc/passwd",
    ] {
        let answer = server.get(path);
        assert_ne!(status(&answer), "200", "{path}: {answer}");
        assert!(!answer.contains("the secret"), "{path}: {answer}");
    }
}

#[test]
fn only_a_served_page_reloads_itself() {
    let book = Book::new();
    let server = Server::start(&book);
    assert!(server.get("/page.html").contains("new EventSource("));
    assert!(!book.read("target/book/page.html").contains("EventSource"));
}

#[test]
fn a_changed_page_rebuilds_the_book_and_notifies_the_browser() {
    let book = Book::new();
    let mut server = Server::start(&book);
    let mut events = BufReader::new(server.ask("/__builds"));
    let first = next_build(&mut events);
    book.write("book/src/page.md", "# Page\n\nA new sentence.\n");
    let second = next_build(&mut events);
    assert_ne!(first, second);
    assert!(server.get("/page.html").contains("A new sentence."));
    let mut line = String::new();
    server.stdout.read_line(&mut line).expect("a line");
    assert_eq!(line, "book/src/page.md changed, building again\n");
}

#[test]
fn after_a_change_each_file_is_built_when_it_is_requested() {
    let book = Book::with_page("# Page\n\n{{#include word.txt}}\n");
    book.write(
        "book/src/SUMMARY.md",
        "- [Page](page.md)\n- [Other](other.md)\n",
    );
    book.write("book/src/other.md", "# Other\n\n{{#include word.txt}}\n");
    book.write("book/src/word.txt", "aardvark");
    let server = Server::start(&book);
    let mut events = BufReader::new(server.ask("/__builds"));
    next_build(&mut events);
    book.write("book/src/word.txt", "zebra");
    next_build(&mut events);
    assert!(server.get("/searchindex.js").contains("aardvark"));
    for path in ["/", "/other.html", "/page.html"] {
        assert!(server.get(path).contains("zebra"), "{path}");
    }
    assert!(server.get("/page.html").contains("href=\"other.html\""));
    assert!(!book.read("target/book/other.html").contains("zebra"));
    assert_eq!(server.get("/print.html").matches("zebra").count(), 2);
    assert!(server.get("/searchindex.js").contains("zebra"));

    book.write("book/src/word.txt", "kiwi");
    next_build(&mut events);
    book.run(&["build"]).assert_success();
    assert!(server.get("/searchindex.js").contains("kiwi"));
}

#[test]
fn a_change_that_breaks_the_book_is_reported_and_no_old_page_is_served() {
    let book = Book::with_page("# Page\n\n{{#include ../data/word.txt}}\n");
    book.write("book/data/word.txt", "aardvark");
    let log = std::fs::File::create(book.path("log")).unwrap();
    let server = Server::of(book.command(&[]).stderr(log));
    let wait_for = |text| harness::poll::blocking::until(text, || book.read("log").find(text));
    book.write("book/data/editors-probe", "");
    std::fs::remove_file(book.path("book/data/word.txt")).unwrap();
    wait_for("page.md:3");
    book.write(
        "book/src/SUMMARY.md",
        "- [Page](page.md)\n- [New](new.md)\n",
    );
    wait_for("new.md");
    let answer = server.get("/page.html");
    assert_eq!(status(&answer), "500", "{answer}");
    assert!(answer.contains("new EventSource("), "{answer}");
}

#[cfg(unix)]
#[test]
fn a_missing_webassembly_target_is_added_if_that_is_possible_and_wanted() {
    use crate::playground::{program, with_module};

    for (rustup, options, is_live) in [
        ("mkdir $3", &[][..], true),
        ("mkdir $3", &["--no-install", "serve"], false),
        ("exit 1", &[], false),
    ] {
        let book = with_module();
        let bin = book.path("bin").display().to_string();
        program(&book, "bin/rustc", &format!("echo '{bin}/'$4"));
        program(&book, "bin/rustup", &format!("cd '{bin}' && {rustup}"));
        let server = Server::of(
            book.command(options)
                .env("CARGO", book.path("bin/cargo"))
                .env("PATH", format!("{bin}:{}", std::env::var("PATH").unwrap()))
                .env("RUSTUP_TOOLCHAIN", "stable")
                .env_remove("CARGO_NET_OFFLINE")
                .env_remove("WASM_CARGO"),
        );
        let page = server.get("/page.html");
        assert_eq!(page.contains("data-files"), is_live, "{rustup} {options:?}");
    }
}

/// Reads server-sent events until one carries a build id, and returns that id.
fn next_build(events: &mut impl BufRead) -> String {
    loop {
        let mut line = String::new();
        let read = events.read_line(&mut line).expect("an event in time");
        assert_ne!(read, 0, "the stream of events has ended");
        if let Some(build) = line.strip_prefix("data: ") {
            return build.trim().to_string();
        }
    }
}

#[test]
fn a_requested_port_that_is_in_use_causes_a_clear_error() {
    let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
    let port = taken.local_addr().expect("an address").port().to_string();
    let said = Book::new().run(&["serve", "--no-open", "--port", &port]);
    assert_eq!(said.code, Some(1), "{said}");
    let message = format!("error: port {port} is in use; choose another with --port");
    assert!(said.stderr.contains(&message), "{said}");
}

#[cfg(unix)]
#[test]
fn ctrl_c_ends_the_server_with_exit_code_0() {
    use rustix::process::{Pid, Signal, kill_process};

    let book = Book::new();
    let mut server = Server::start(&book);
    // An open event stream must not keep the server from exiting.
    let mut events = BufReader::new(server.ask("/__builds"));
    next_build(&mut events);
    kill_process(Pid::from_child(&server.child), Signal::INT).expect("to send a signal");
    let status = server.child.wait().expect("the server exits");
    assert_eq!(status.code(), Some(0));
}
