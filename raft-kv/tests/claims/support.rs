//! Runs members as processes, for the tests and the measurements.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use harness::{Ports, Process, TIMEOUT};
pub(crate) use harness::{output, poll::until};
use hyper_util::rt::TokioIo;
use raft_kv::tls::{Connections, Credentials, Files, Port};
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use raft_node::transport::Transport;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tonic::transport::{Channel, Endpoint};

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_raft-kv");

/// A temporary working directory, with a certificate authority in `certs`.
pub(crate) struct Sandbox(TempDir);

impl Sandbox {
    pub(crate) fn new() -> Self {
        let sandbox = Sandbox(TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
        sandbox.run("certs").unwrap();
        sandbox
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs the program to completion, and returns its output or its error message.
    pub(crate) fn run(&self, arguments: &str) -> Result<String, String> {
        let mut command = Command::new(PROGRAM);
        output(
            command
                .current_dir(&self.0)
                .args(arguments.split_whitespace()),
        )
    }

    /// Returns a connector that uses the certificate in `directory`.
    pub(crate) fn connections(&self, directory: &str) -> Connections {
        let files = Files::in_directory(&self.path(directory));
        Connections::new(Credentials::load(files, Port::Client).unwrap())
    }

    /// Prepares a member without TLS. Its data is in `NAME.etcd`.
    pub(crate) fn plain(&self, name: &str, options: &str) -> Member {
        let mut ports = Ports::reserve();
        let [client, peer, metrics] = [(); 3].map(|()| ports.next_address().unwrap());
        Member {
            program: PROGRAM.into(),
            options: format!(
                "--name {name} --listen-client-urls {client} --listen-peer-urls {peer} {options}"
            ),
            log: self.path(&format!("{name}.log")),
            connections: Connections::default(),
            client,
            peer,
            metrics,
            environment: Vec::new(),
            process: None,
            _ports: ports,
        }
    }

    /// Prepares a member with TLS.
    fn secure(&self, name: &str, options: &str) -> Member {
        let mut member = self.plain(name, &format!("--tls-dir certs/localhost {options}"));
        member.connections = self.connections("certs/client");
        member
    }

    /// Starts a member with TLS, and waits until it is ready.
    pub(crate) async fn member(&self, name: &str, options: &str) -> Member {
        let mut member = self.secure(name, options);
        member.start().await;
        member
    }

    /// Starts three members with TLS and gossip, and waits until all of them are voters.
    pub(crate) async fn discovering_cluster(&self, options: &str) -> [Member; 3] {
        let options = format!("{options} --discover file:peers");
        let mut members = ["a", "b", "c"].map(|name| self.secure(name, &options));
        fs::write(
            self.path("peers"),
            members.each_ref().map(|member| &*member.peer).join("\n"),
        )
        .unwrap();
        for member in &mut members {
            member.spawn();
            member.logged("no cluster found yet").await;
        }
        self.run("init --discover file:peers --gossip-key-file certs/gossip.key")
            .unwrap();
        for member in &members {
            member.tolerates(1.0).await;
        }
        members
    }

    /// Prepares three members without TLS that have the same `--initial-cluster`.
    pub(crate) fn listed(&self, options: &str) -> [Member; 3] {
        let names = ["a", "b", "c"];
        let mut members = names.map(|name| self.plain(name, options));
        let list = names.iter().zip(&members);
        let list = list.map(|(name, member)| format!("{name}=http://{}", member.peer));
        let option = format!(" --initial-cluster {}", list.collect::<Vec<_>>().join(","));
        for member in &mut members {
            member.options += &option;
        }
        members
    }

    /// Starts three members with TLS.
    pub(crate) async fn cluster(&self, options: &str) -> [Member; 3] {
        let first = self.member("a", options).await;
        let join = format!("{options} --join https://{}", first.client);
        [
            first,
            self.member("b", &join).await,
            self.member("c", &join).await,
        ]
    }
}

/// Starts the members together, and waits until they can lose one of them.
pub(crate) async fn start_all(members: &mut [Member; 3]) {
    members.iter_mut().for_each(Member::spawn);
    for member in members {
        member.tolerates(1.0).await;
    }
}

/// A member. Dropping it kills its process.
pub(crate) struct Member {
    pub(crate) program: PathBuf,
    pub(crate) client: String,
    pub(crate) peer: String,
    pub(crate) metrics: String,
    pub(crate) connections: Connections,
    pub(crate) options: String,
    pub(crate) environment: Vec<(String, String)>,
    log: PathBuf,
    process: Option<Process>,
    _ports: Ports,
}

impl Member {
    /// Adds options for the next start.
    pub(crate) fn add_options(&mut self, options: &str) {
        self.options = format!("{} {options}", self.options);
    }

    pub(crate) fn spawn(&mut self) {
        let mut command = Command::new(&self.program);
        command
            .current_dir(self.log.parent().unwrap())
            .args(self.options.split_whitespace())
            .env("ETCD_LISTEN_METRICS_URLS", &self.metrics)
            .envs(self.environment.iter().cloned());
        self.process = Some(Process::with_log(&mut command, &self.log).unwrap());
    }

    /// Starts the process, and waits until it is ready.
    pub(crate) async fn start(&mut self) {
        self.spawn();
        until("a healthy member", async || {
            let health = http(&self.connections, &self.client, "GET /health", "").await;
            health.ok().filter(|(status, _)| *status == 200)
        })
        .await;
    }

    pub(crate) fn pid(&self) -> String {
        self.process.as_ref().unwrap().id().to_string()
    }

    pub(crate) fn signal(&self, name: &str) {
        harness::signal(self.pid(), name);
    }

    pub(crate) async fn stop(&mut self) {
        self.signal("TERM");
        let status = self.exited().await;
        assert!(status.success(), "{status}");
    }

    /// The exit status, if the process has ended.
    pub(crate) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.process.as_mut()?.exit_status()
    }

    /// Waits until the process ends by itself.
    pub(crate) async fn exited(&mut self) -> ExitStatus {
        until("the end of the process", async || self.exit_status()).await
    }

    pub(crate) fn kill(&mut self) {
        self.process = None;
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Waits for a complete log line that contains `text`, and returns it.
    pub(crate) async fn logged(&self, text: &str) -> String {
        let is_wanted = |line: &&str| line.contains(text) && line.ends_with('\n');
        until(text, async || {
            self.log()
                .split_inclusive('\n')
                .find(is_wanted)
                .map(String::from)
        })
        .await
    }

    pub(crate) fn channel(&self) -> Channel {
        let (connections, address) = (self.connections.clone(), self.client.clone());
        let connect = tower::service_fn(move |_| {
            let (connections, address) = (connections.clone(), address.clone());
            async move { connections.connect(&address).await.map(TokioIo::new) }
        });
        Endpoint::from_static("http://localhost").connect_with_connector_lazy(connect)
    }

    /// Writes a key, and returns the revision.
    pub(crate) async fn put(&self, key: &str, value: &str) -> i64 {
        let answer = KvClient::new(self.channel()).put(put(key, value)).await;
        answer.unwrap().into_inner().header.unwrap().revision
    }

    /// Reads all keys at a revision. 0 means the current one.
    pub(crate) async fn all_at(&self, revision: i64) -> tonic::Result<RangeResponse> {
        let all = RangeRequest {
            key: "\0".into(),
            range_end: "\0".into(),
            revision,
            ..RangeRequest::default()
        };
        Ok(KvClient::new(self.channel()).range(all).await?.into_inner())
    }

    /// Returns the status code and body of a page on the metrics port.
    pub(crate) async fn probe(&self, path: &str) -> io::Result<(u16, String)> {
        http(
            &Connections::default(),
            &self.metrics,
            &format!("GET {path}"),
            "",
        )
        .await
    }

    /// Waits until the member reports this failure tolerance.
    pub(crate) async fn tolerates(&self, failures: f64) {
        until(&format!("a failure tolerance of {failures}"), async || {
            (self.metric("raft_kv_failure_tolerance").await == Some(failures)).then_some(())
        })
        .await;
    }

    pub(crate) async fn metric(&self, name: &str) -> Option<f64> {
        sample(&self.probe("/metrics").await.ok()?.1, name)
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("--- {}\n{}", self.options, self.log());
        }
    }
}

pub(crate) fn put(key: &str, value: &str) -> PutRequest {
    PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..PutRequest::default()
    }
}

/// The value of a metric on a page in Prometheus' format.
pub(crate) fn sample(page: &str, name: &str) -> Option<f64> {
    page.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}

/// Sends a request such as `GET /health`, and returns the status and the body of the response.
pub(crate) async fn http(
    connections: &Connections,
    address: &str,
    request: &str,
    body: &str,
) -> io::Result<(u16, String)> {
    let asking = async {
        let mut stream = connections.connect(address).await?;
        let request = format!(
            "{request} HTTP/1.0\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(request.as_bytes()).await?;
        stream.flush().await?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await?;
        let (head, body) = response
            .split_once("\r\n\r\n")
            .ok_or(io::ErrorKind::InvalidData)?;
        Ok((head[9..12].parse().unwrap(), body.to_owned()))
    };
    tokio::time::timeout(TIMEOUT, asking).await?
}

/// The path of a file in the repository.
pub(crate) fn in_repository(path: &str) -> PathBuf {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let root = folders.find(|folder| folder.join("book.toml").exists());
    root.expect("the tests run in the repository").join(path)
}
