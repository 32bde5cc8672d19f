//! Connects the tests to the server, and keeps them out of each other's way.

use std::fmt::Debug;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{LazyLock, PoisonError, RwLock};
use std::time::Duration;

use bytes::Bytes;
use raft_kv_server::proto::etcdserverpb::auth_client::AuthClient;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::lease_client::LeaseClient;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::watch_client::WatchClient;
use raft_kv_server::proto::etcdserverpb::{
    DeleteRangeRequest, DeleteRangeResponse, LeaseGrantRequest, PutRequest, PutResponse,
    RangeRequest, RangeResponse, ResponseHeader, StatusRequest,
};
use raft_kv_server::proto::mvccpb::KeyValue;
use raft_kv_server::proto::v3electionpb::election_client::ElectionClient;
use raft_kv_server::proto::v3lockpb::lock_client::LockClient;
use raft_kv_server::server::{Server, Settings};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Response, Status};

/// How long a test waits for something that must happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// Tests that change the whole server take the write lock; all others take the read lock.
static SERVER: RwLock<()> = RwLock::new(());

/// Runs a test that uses only its own keys, concurrently with other tests.
pub(crate) fn shared(test: impl AsyncFnOnce(Api)) {
    let _others = SERVER.read().unwrap_or_else(PoisonError::into_inner);
    block_on(async { test(Api::connect().await).await });
}

/// Runs a test that needs exclusive access to the server, or that changes server-wide state.
pub(crate) fn alone(test: impl AsyncFnOnce(Api)) {
    alone_then(test, async |_| {});
}

/// Runs a test alone, and then `cleanup`, even if the test has failed.
pub(crate) fn alone_then(test: impl AsyncFnOnce(Api), cleanup: impl AsyncFnOnce(Api)) {
    let _others = SERVER.write().unwrap_or_else(PoisonError::into_inner);
    let result = catch_unwind(AssertUnwindSafe(|| {
        block_on(async { test(Api::connect().await).await });
    }));
    block_on(async { cleanup(Api::connect().await).await });
    if let Err(failure) = result {
        resume_unwind(failure);
    }
}

fn block_on(test: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = { runtime }.enable_all().build().unwrap();
    runtime.block_on(test);
}

/// The URL of the server. Starts this crate's server unless `ETCD_ENDPOINT` names another.
pub(crate) fn endpoint() -> String {
    static OWN: LazyLock<String> = LazyLock::new(|| {
        let (started, address) = std::sync::mpsc::channel();
        // The server runs until the process ends.
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Runtime::new().unwrap();
            runtime.block_on(async {
                // The directory is never dropped, so put it where `cargo clean` removes it.
                let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
                let server = Server::start(Settings::new(directory.path()))
                    .await
                    .unwrap();
                started.send(server.clients()[0]).unwrap();
                panic!("the server stopped: {}", server.stopped_because().await);
            });
        });
        let address = address.recv().expect("the server starts");
        format!("http://{address}")
    });
    std::env::var("ETCD_ENDPOINT").unwrap_or_else(|_| OWN.clone())
}

/// Whether the tests run against this crate's own server. A few of its answers are better than
/// those of etcd 3.5.
pub(crate) fn is_own_server() -> bool {
    std::env::var_os("ETCD_ENDPOINT").is_none()
}

/// Says that the current test does not apply to the etcd in `ETCD_ENDPOINT`. Unlike a missing
/// prerequisite, this is never an error: etcd's versions differ. Every test applies to our server.
pub(crate) fn not_applicable(reason: &str) {
    assert!(!is_own_server(), "our server is taken for an old etcd");
    let thread = std::thread::current();
    let test = thread.name().unwrap_or_default();
    // `eprintln!` would be captured, and hidden when the test passes.
    _ = writeln!(
        std::io::stderr(),
        "not applicable: {test}, because {reason}"
    );
}

/// The clients of one test, with a prefix for its keys.
#[derive(Clone)]
pub(crate) struct Api {
    pub(crate) channel: Channel,
    prefix: String,
}

impl Api {
    async fn connect() -> Self {
        static TESTS: AtomicU32 = AtomicU32::new(0);
        let endpoint = Endpoint::from_shared(endpoint()).expect("the endpoint is a URL");
        let channel = endpoint
            .connect()
            .await
            .expect("the server accepts connections");
        // The process id distinguishes this run from earlier ones against the same server.
        let test = TESTS.fetch_add(1, Ordering::Relaxed);
        let prefix = format!("conformance/{}/{test}/", std::process::id());
        Api { channel, prefix }
    }

    pub(crate) fn kv(&self) -> KvClient<Channel> {
        KvClient::new(self.channel.clone()).max_decoding_message_size(usize::MAX)
    }

    pub(crate) fn watch(&self) -> WatchClient<Channel> {
        WatchClient::new(self.channel.clone()).max_decoding_message_size(usize::MAX)
    }

    pub(crate) fn lease(&self) -> LeaseClient<Channel> {
        LeaseClient::new(self.channel.clone())
    }

    pub(crate) fn lock(&self) -> LockClient<Channel> {
        LockClient::new(self.channel.clone())
    }

    pub(crate) fn election(&self) -> ElectionClient<Channel> {
        ElectionClient::new(self.channel.clone())
    }

    pub(crate) fn cluster(&self) -> ClusterClient<Channel> {
        ClusterClient::new(self.channel.clone())
    }

    pub(crate) fn maintenance(&self) -> MaintenanceClient<Channel> {
        MaintenanceClient::new(self.channel.clone())
    }

    pub(crate) fn auth(&self) -> AuthClient<Channel> {
        AuthClient::new(self.channel.clone())
    }

    /// Returns `name` with this test's prefix.
    pub(crate) fn key(&self, name: &str) -> Bytes {
        format!("{}{name}", self.prefix).into()
    }

    /// Strips this test's prefix from a key: the inverse of [`key`](Self::key).
    pub(crate) fn name(&self, key: &[u8]) -> String {
        let key = std::str::from_utf8(key).expect("the tests' keys are text");
        let name = key.strip_prefix(&self.prefix);
        name.unwrap_or_else(|| panic!("{key} is another test's key"))
            .to_owned()
    }

    /// A request for all keys of this test.
    pub(crate) fn all(&self) -> RangeRequest {
        RangeRequest {
            key: self.key(""),
            range_end: self.end(),
            ..RangeRequest::default()
        }
    }

    /// The end of this test's key range.
    pub(crate) fn end(&self) -> Bytes {
        // The prefix ends with a slash, and `0` is the next character.
        format!("{}0", self.prefix.trim_end_matches('/')).into()
    }

    pub(crate) async fn range(&self, request: RangeRequest) -> RangeResponse {
        self.kv().range(request).await.unwrap().into_inner()
    }

    /// The names of the keys that a request finds, in the order of the answer.
    pub(crate) async fn names(&self, request: RangeRequest) -> Vec<String> {
        let found = self.range(request).await;
        found.kvs.iter().map(|kv| self.name(&kv.key)).collect()
    }

    pub(crate) async fn get(&self, name: &str) -> Option<KeyValue> {
        let key = self.key(name);
        let request = RangeRequest {
            key,
            ..RangeRequest::default()
        };
        self.range(request).await.kvs.pop()
    }

    /// Writes a key, and returns the revision.
    pub(crate) async fn put(&self, name: &str, value: &str) -> i64 {
        let response = self.put_with(self.write(name, value)).await;
        revision(response.header.as_ref())
    }

    /// The request that [`put`](Self::put) sends.
    pub(crate) fn write(&self, name: &str, value: &str) -> PutRequest {
        PutRequest {
            key: self.key(name),
            value: value.to_owned().into(),
            ..PutRequest::default()
        }
    }

    pub(crate) async fn put_with(&self, request: PutRequest) -> PutResponse {
        self.kv().put(request).await.unwrap().into_inner()
    }

    pub(crate) async fn delete(&self, name: &str) -> DeleteRangeResponse {
        let key = self.key(name);
        let request = DeleteRangeRequest {
            key,
            ..DeleteRangeRequest::default()
        };
        self.kv().delete_range(request).await.unwrap().into_inner()
    }

    /// Creates a lease, and returns its id.
    pub(crate) async fn grant(&self, ttl: i64) -> i64 {
        let request = LeaseGrantRequest { ttl, id: 0 };
        self.lease()
            .lease_grant(request)
            .await
            .unwrap()
            .into_inner()
            .id
    }

    /// Whether the server is etcd 3.4, which Debian 12 ships. A few of its answers differ from
    /// those of later versions.
    pub(crate) async fn is_etcd_3_4(&self) -> bool {
        self.version().await[..2] == [3, 4]
    }

    /// The version of etcd that the server reports.
    pub(crate) async fn version(&self) -> [u32; 3] {
        let status = self.maintenance().status(StatusRequest {}).await;
        let version = status.unwrap().into_inner().version;
        let mut numbers = version.split(['.', '-']).map(|part| part.parse().unwrap());
        [(); 3].map(|()| numbers.next().unwrap())
    }

    /// The store's current revision.
    pub(crate) async fn now(&self) -> i64 {
        revision(self.range(self.all()).await.header.as_ref())
    }
}

pub(crate) fn revision(header: Option<&ResponseHeader>) -> i64 {
    header.expect("the answer has a header").revision
}

/// Checks that the server refused a request with this code and message.
#[track_caller]
pub(crate) fn refused<T: Debug>(result: Result<Response<T>, Status>, code: Code, text: &str) {
    let status = result.expect_err("the server refuses the request");
    assert_eq!((status.code(), status.message()), (code, text));
}

/// Waits until `condition` returns a value.
pub(crate) async fn eventually<T>(what: &str, mut condition: impl AsyncFnMut() -> Option<T>) -> T {
    let wait = async {
        loop {
            if let Some(value) = condition().await {
                return value;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let result = tokio::time::timeout(TIMEOUT, wait).await;
    result.unwrap_or_else(|_| panic!("after {TIMEOUT:?}, {what} has not happened"))
}
