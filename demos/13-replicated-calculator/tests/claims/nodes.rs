//! Test helpers: node processes and an HTTP client.

use std::path::Path;
use std::process::Command;

use axum::body::{Body, to_bytes};
pub(crate) use axum::http::Method;
use axum::http::{HeaderMap, Request, StatusCode};
pub(crate) use harness::poll::until;
use harness::{Console, TIMEOUT};
use hyper::client::conn::http1::handshake;
use hyper_util::rt::TokioIo;
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

/// Returns a command that runs this chapter's program.
pub(crate) fn program(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ch13-replicated-calculator"));
    command.env("NO_DEMO_NOTICE", "1");
    command.args(arguments).env("RUST_LOG", "error");
    command
}

/// Runs the program to completion, and returns its exit code and what it wrote to standard error.
pub(crate) fn end_of(arguments: &[&str]) -> (Option<i32>, String) {
    let (code, _, errors) = harness::run(program(arguments), "");
    (code, errors)
}

/// A running node, which is killed on drop.
pub(crate) struct Process {
    pub(crate) http: String,
    pub(crate) console: Console,
}

impl Process {
    /// Starts a node, and waits until it is ready.
    pub(crate) async fn start(directory: &Path, arguments: &[&str]) -> Process {
        let directory = directory.to_str().expect("the path is UTF-8");
        let mut console =
            Console::start(program(&[&["--data-dir", directory], arguments].concat()));
        // The test's clients keep running in the meantime.
        let ready = spawn_blocking(|| (console.line(), console)).await;
        let (line, console) = ready.expect("the node starts");
        let mut words = line.split_whitespace();
        let http = words.find_map(|word| word.strip_prefix("http://"));
        let http = http.unwrap_or_else(|| panic!("no address in {line:?}"));
        Process {
            http: http.to_owned(),
            console,
        }
    }

    pub(crate) async fn get(&self, path: &str) -> Answer {
        self.ask(Method::GET, path, &[]).await
    }

    pub(crate) async fn post(&self, path: &str) -> Answer {
        self.ask(Method::POST, path, &[]).await
    }

    pub(crate) async fn ask(
        &self,
        method: Method,
        path: &str,
        headers: &[(&'static str, &str)],
    ) -> Answer {
        let answer = ask(&self.http, method, path, headers).await;
        answer.unwrap_or_else(|error| panic!("{}: {error}", self.http))
    }
}

/// Three nodes in a temporary directory.
pub(crate) struct Cluster {
    root: TempDir,
    pub(crate) nodes: Vec<Process>,
}

impl Cluster {
    pub(crate) async fn start() -> Cluster {
        let mut cluster = Cluster {
            root: tempfile::tempdir().expect("a temporary directory"),
            nodes: Vec::new(),
        };
        for place in 0..3 {
            let first = cluster.nodes.first().map(|first| first.http.clone());
            let join: Vec<&str> = first.iter().flat_map(|first| ["--join", first]).collect();
            let arguments = [&["--http", "127.0.0.1:0"], &join[..]].concat();
            let node = Process::start(&cluster.directory(place), &arguments).await;
            cluster.nodes.push(node);
        }
        cluster
    }

    pub(crate) fn directory(&self, place: usize) -> std::path::PathBuf {
        self.root.path().join(place.to_string())
    }

    /// Restarts a node at the same address.
    pub(crate) async fn restart(&mut self, place: usize) {
        let http = self.nodes[place].http.clone();
        self.nodes[place] = Process::start(&self.directory(place), &["--http", &http]).await;
    }
}

/// The answer to a request.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: String,
}

/// Sends a request on a new connection.
pub(crate) async fn ask(
    http: &str,
    method: Method,
    path: &str,
    headers: &[(&'static str, &str)],
) -> Result<Answer, Box<dyn std::error::Error + Send + Sync>> {
    let stream = TcpStream::connect(http).await?;
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let mut request = Request::builder().method(method).uri(path);
    for (name, value) in [("Host", http)].iter().chain(headers) {
        request = request.header(*name, *value);
    }
    let answer = timeout(TIMEOUT, sender.send_request(request.body(Body::empty())?)).await??;
    let (parts, body) = answer.into_parts();
    let body = to_bytes(Body::new(body), 1 << 20).await?;
    Ok(Answer {
        status: parts.status,
        headers: parts.headers,
        body: String::from_utf8(body.to_vec())?,
    })
}
