//! Three members that run the same program.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use harness::free_address;
use hyper_util::rt::TokioIo;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::{PutRequest, StatusRequest};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use tempfile::TempDir;
use tokio::time::sleep;
use tonic::transport::{Channel, Endpoint};

use super::Result;
use super::client::Client;
use super::options::Program;
use super::process::{self, Process};
use super::security::{self, Certificates, Security, Socket, Tokens};

pub(crate) const MEMBERS: usize = 3;

/// How long a cluster may take to start, to recover or to answer.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// The keys in a store, which are numbered from 0.
#[derive(Clone)]
pub(crate) struct Dataset {
    pub(crate) keys: usize,
    value: Bytes,
    /// The order in which the keys are created.
    pub(crate) order: Arc<[usize]>,
}

impl Dataset {
    pub(crate) fn new(keys: usize, value_bytes: usize) -> Self {
        let mut random = StdRng::seed_from_u64(0);
        let value = (0..value_bytes).map(|_| random.random::<u8>()).collect();
        let order = (0..keys).collect();
        Dataset { keys, value, order }
    }

    pub(crate) fn shuffled(mut self) -> Self {
        Arc::make_mut(&mut self.order).shuffle(&mut StdRng::seed_from_u64(0));
        self
    }

    pub(crate) fn key(number: usize) -> Bytes {
        format!("key/{number:08}").into()
    }

    pub(crate) fn put(&self, number: usize) -> PutRequest {
        PutRequest {
            key: Dataset::key(number),
            value: self.value.clone(),
            ..PutRequest::default()
        }
    }
}

/// A running cluster. On drop, its members are killed, and then its files are removed.
pub(crate) struct Cluster {
    pub(crate) members: Vec<Process>,
    /// Where each member listens for clients.
    addresses: [String; MEMBERS],
    certificates: Option<Certificates>,
    tokens: Option<Tokens>,
    pub(crate) dataset: Dataset,
    /// Chooses the keys. All clusters have the same seed.
    pub(crate) random: StdRng,
    pub(crate) program: Program,
    pub(crate) directory: TempDir,
}

impl Cluster {
    /// Starts an empty cluster with its files below `parent`, and waits for a leader.
    pub(crate) async fn start(
        program: &Program,
        dataset: Dataset,
        security: Security,
        parent: &Path,
    ) -> Result<Self> {
        fs::create_dir_all(parent)?;
        let directory = TempDir::with_prefix_in("speed-", parent)?;
        let has_tls = security == Security::MutualTls;
        let issue = || Certificates::issue(&directory.path().join("certs"), &["127.0.0.1"]);
        let certificates = has_tls.then(issue).transpose()?;
        let scheme = if has_tls { "https" } else { "http" };
        let url = |address: String| format!("{scheme}://{address}");
        let addresses = [(); MEMBERS].map(|()| free_address());
        let urls = addresses.clone().map(url);
        let peers = [(); MEMBERS].map(|()| url(free_address()));
        let all = peers.iter().enumerate();
        let all: Vec<String> = all
            .map(|(at, url)| format!("{}={url}", Cluster::name(at)))
            .collect();
        let mut members = Vec::new();
        for (at, (client, peer)) in urls.iter().zip(&peers).enumerate() {
            let name = Cluster::name(at);
            let data = directory.path().join(&name);
            let mut command = process::command(&program.path);
            command.args(["--name", &name, "--initial-cluster", &all.join(",")]);
            command.args(["--listen-client-urls", client]);
            command.args(["--advertise-client-urls", client]);
            command.args(["--listen-peer-urls", peer]);
            command.args(["--initial-advertise-peer-urls", peer]);
            command.arg("--data-dir").arg(&data).args(&program.flags);
            if let Some(certificates) = &certificates {
                certificates.add_flags(&mut command);
            }
            members.push(Process::start(command, data.with_extension("log"))?);
        }
        let mut cluster = Cluster {
            members,
            addresses,
            certificates,
            tokens: None,
            dataset,
            random: StdRng::seed_from_u64(1),
            program: program.clone(),
            directory,
        };
        cluster.leader().await?;
        Ok(cluster)
    }

    pub(crate) fn name(member: usize) -> String {
        format!("m{member}")
    }

    /// The data directory of a member.
    pub(crate) fn data(&self, member: usize) -> PathBuf {
        self.directory.path().join(Cluster::name(member))
    }

    pub(crate) async fn connect(&self, member: usize) -> Result<Channel> {
        self.connect_with(member, TIMEOUT).await
    }

    /// Connects for calls that work on the whole store.
    pub(crate) async fn connect_patiently(&self, member: usize) -> Result<Channel> {
        self.connect_with(member, 5 * TIMEOUT).await
    }

    async fn connect_with(&self, member: usize, timeout: Duration) -> Result<Channel> {
        let (address, tls) = (self.addresses[member].clone(), self.certificates.clone());
        let endpoint = Endpoint::from_shared(format!("http://{address}"))?.timeout(timeout);
        let connector = tower::service_fn(move |_| {
            let opening = security::open(address.clone(), tls.clone());
            async { opening.await.map(TokioIo::new) }
        });
        Ok(endpoint.connect_with_connector(connector).await?)
    }

    /// Connects a client that calls the method at `path`.
    pub(crate) async fn client(
        &self,
        member: usize,
        path: &str,
    ) -> Result<Client<Box<dyn Socket>>> {
        let socket = security::open(self.addresses[member].clone(), self.certificates.clone());
        let token = self.tokens.as_ref().map(|tokens| tokens.user.as_str());
        Client::new(socket.await?, path, token).await
    }

    /// Turns authentication on.
    pub(crate) async fn add_users(&mut self) -> Result<()> {
        let leader = self.leader().await?;
        self.tokens = Some(security::add_users(self.connect(leader).await?).await?);
        Ok(())
    }

    /// Waits until all members answer and one of them leads, and returns its position.
    pub(crate) async fn leader(&mut self) -> Result<usize> {
        let start = Instant::now();
        loop {
            self.members
                .iter_mut()
                .try_for_each(Process::check_running)?;
            match self.ask_for_leader().await {
                Err(_) if start.elapsed() < TIMEOUT => sleep(Duration::from_millis(50)).await,
                result => return result,
            }
        }
    }

    async fn ask_for_leader(&self) -> Result<usize> {
        let mut leader = None;
        for member in 0..MEMBERS {
            let mut client = MaintenanceClient::new(self.connect(member).await?);
            let mut request = tonic::Request::new(StatusRequest {});
            if let Some(tokens) = &self.tokens {
                request.metadata_mut().insert("token", tokens.root.parse()?);
            }
            let status = client.status(request).await?.into_inner();
            if status.leader == status.header.ok_or("no header in a status")?.member_id {
                leader = Some(member);
            }
        }
        Ok(leader.ok_or("there is no leader")?)
    }

    /// Waits until the members have finished their background work, so that it does not slow down
    /// the next measurement.
    pub(crate) async fn settle(&self) -> Result<()> {
        const STEP: Duration = Duration::from_millis(250);
        let start = Instant::now();
        while start.elapsed() < TIMEOUT {
            let before = self.cpu_time()?;
            sleep(STEP).await;
            if self.cpu_time()? - before < STEP.as_secs_f64() / 10.0 {
                break;
            }
        }
        Ok(())
    }

    /// The processor time that all members have used so far, in seconds.
    pub(crate) fn cpu_time(&self) -> Result<f64> {
        self.members.iter().map(Process::cpu_time).sum()
    }

    /// The largest [`Process::memory`] of any member.
    pub(crate) fn memory(&self, field: &str) -> Result<f64> {
        let mut members = self.members.iter();
        members.try_fold(0.0, |largest, it| Ok(it.memory(field)?.max(largest)))
    }
}
