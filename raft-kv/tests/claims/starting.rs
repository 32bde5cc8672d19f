//! The ways in which real deployments start etcd. Only their ports and paths are changed.

use std::fs;
use std::io::{Read, Write};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::time::Duration;

use raft_kv::tls::Connections;
use raft_kv_server::proto::etcdserverpb as pb;
use raft_kv_server::proto::etcdserverpb::auth_client::AuthClient;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::watch_client::WatchClient;
use raft_node::transport::Transport;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_stream::StreamExt;

use crate::support::{Member, Sandbox, http, put, start_all, until};

/// Prepares a member with exactly these `options` and `variables`. In both, `:2379`, `:2380` and
/// `:2381` stand for its ports.
fn deployment(sandbox: &Sandbox, name: &str, options: &str, variables: &str) -> Member {
    let mut member = sandbox.plain(name, "");
    member.options = with_ports(&member, options);
    let variables = with_ports(&member, &format!("ETCD_LISTEN_METRICS_URLS= {variables}"));
    let pairs = variables.split_whitespace().map(|it| it.split_once('='));
    let pairs = pairs.flatten().map(|(a, b)| (a.to_owned(), b.to_owned()));
    member.environment = pairs.collect();
    member
}

fn with_ports(member: &Member, text: &str) -> String {
    let usual = [":2379", ":2380", ":2381"].into_iter();
    let own = [&member.client, &member.peer, &member.metrics];
    usual.zip(own).fold(text.to_owned(), |text, (usual, own)| {
        text.replace(usual, own.trim_start_matches("127.0.0.1"))
    })
}

async fn status(connections: &Connections, address: &str, request: &str) -> Option<u16> {
    let answer = http(connections, address, request, "{}").await;
    answer.ok().map(|(status, _)| status)
}

/// Starts a member that is expected to fail, and returns its exit code.
async fn refused(member: &mut Member) -> Option<i32> {
    member.spawn();
    member.exited().await.code()
}

#[tokio::test]
async fn the_command_line_of_kubeadm_starts_a_member() {
    let sandbox = Sandbox::new();
    // kubeadm asks for a progress interval of 5s.
    let options = "--advertise-client-urls=https://127.0.0.1:2379
        --cert-file=certs/localhost/tls.crt --client-cert-auth=true --data-dir=var/lib/etcd
        --feature-gates=InitialCorruptCheck=true --experimental-initial-corrupt-check=true
        --initial-advertise-peer-urls=https://127.0.0.1:2380
        --initial-cluster=node=https://127.0.0.1:2380 --key-file=certs/localhost/tls.key
        --listen-client-urls=https://127.0.0.1:2379,https://127.0.0.1:2379
        --listen-metrics-urls=http://127.0.0.1:2381 --listen-peer-urls=https://127.0.0.1:2380
        --name=node --peer-cert-file=certs/localhost/tls.crt --peer-client-cert-auth=true
        --peer-key-file=certs/localhost/tls.key --peer-trusted-ca-file=certs/ca.crt
        --snapshot-count=10000 --trusted-ca-file=certs/ca.crt
        --watch-progress-notify-interval=0.2s";
    let mut member = deployment(&sandbox, "a", options, "");
    member.connections = sandbox.connections("certs/client");
    member.start().await;
    for probe in ["/livez", "/readyz", "/health?serializable=false"] {
        assert_eq!(member.probe(probe).await.unwrap().0, 200, "{probe}");
    }
    assert_eq!(member.log().matches("--feature-gates").count(), 1);

    let create = pb::WatchCreateRequest {
        key: "idle".into(),
        progress_notify: true,
        ..pb::WatchCreateRequest::default()
    };
    let request_union = Some(pb::watch_request::RequestUnion::CreateRequest(create));
    let requests = tokio_stream::once(pb::WatchRequest { request_union });
    let mut watches = WatchClient::new(member.channel());
    let watch = watches.watch(requests.chain(tokio_stream::pending())).await;
    let mut watch = watch.unwrap().into_inner();
    assert!(watch.message().await.unwrap().unwrap().created);
    let progress = tokio::time::timeout(Duration::from_secs(60), watch.message()).await;
    assert!(progress.unwrap().unwrap().unwrap().events.is_empty());

    // The client's certificate has the common name `client`.
    let mut auth = AuthClient::new(member.channel());
    let name = "root".into();
    auth.role_add(pb::AuthRoleAddRequest { name })
        .await
        .unwrap();
    for user in ["root", "client"] {
        let add = pb::AuthUserAddRequest {
            name: user.into(),
            password: "secret".into(),
            ..pb::AuthUserAddRequest::default()
        };
        auth.user_add(add).await.unwrap();
        let (user, role) = (user.into(), "root".into());
        let grant = pb::AuthUserGrantRoleRequest { user, role };
        auth.user_grant_role(grant).await.unwrap();
    }
    auth.auth_enable(pb::AuthEnableRequest {}).await.unwrap();
    member.put("as", "client").await;
    member.stop().await;
    member.add_options("--client-cert-auth=false");
    member.start().await;
    let refusal = member.all_at(0).await.unwrap_err();
    assert!(
        refusal.message().contains("user name is empty"),
        "{refusal}"
    );
}

#[tokio::test]
async fn the_commands_of_container_images_start_a_member_once_plain_text_is_allowed() {
    let bitnami = "BITNAMI_ROOT_DIR=/opt/bitnami ETCD_DAEMON_USER=etcd ETCD_DATA_DIR=bitnami
        ETCD_CONF_FILE=etcd.yaml ETCD_ON_K8S=no ETCD_ROOT_PASSWORD=hush ETCDCTL_API=3 ETCD_NAME=
        ETCD_LOG_LEVEL=info ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
        ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379 ETCD_INITIAL_CLUSTER=
        ETCD_INITIAL_CLUSTER_STATE= ETCD_INITIAL_ADVERTISE_PEER_URLS= ETCD_INITIAL_CLUSTER_TOKEN=
        ETCD_AUTO_TLS=false ETCD_CERT_FILE= ETCD_KEY_FILE= ETCD_TRUSTED_CA_FILE=
        ETCD_CLIENT_CERT_AUTH=false ETCD_PEER_AUTO_TLS=false";
    let milvus = (
        "-advertise-client-urls=http://127.0.0.1:2379 -listen-client-urls http://0.0.0.0:2379
         --data-dir milvus",
        "ETCD_AUTO_COMPACTION_MODE=revision ETCD_AUTO_COMPACTION_RETENTION=1000
         ETCD_QUOTA_BACKEND_BYTES=4294967296 ETCD_SNAPSHOT_COUNT=50000",
    );
    let patroni = (
        "-name etcd1 -initial-advertise-peer-urls http://127.0.0.1:2380 --enable-v2=true
         --auto-compaction-retention=1 -advertise-client-urls http://127.0.0.1:2379",
        "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380 ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
         ETCD_INITIAL_CLUSTER=etcd1=http://127.0.0.1:2380 ETCD_INITIAL_CLUSTER_STATE=new
         ETCD_INITIAL_CLUSTER_TOKEN=tutorial ETCD_UNSUPPORTED_ARCH=arm64",
    );
    let wildcards = "--name s1 --listen-client-urls http://0.0.0.0:2379
        --advertise-client-urls http://0.0.0.0:2379 --listen-peer-urls http://0.0.0.0:2380
        --initial-advertise-peer-urls http://0.0.0.0:2380 --initial-cluster s1=http://0.0.0.0:2380
        --log-level info --logger zap --log-outputs stderr";
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.path("bitnami")).unwrap();
    fs::write(sandbox.path("bitnami/new_member_envs"), "").unwrap();
    let all = [("", bitnami), milvus, patroni, (wildcards, "")];
    for (number, (options, variables)) in all.into_iter().enumerate() {
        let variables = format!("ETCD_LISTEN_PEER_URLS=http://127.0.0.1:2380 {variables}");
        let mut member = deployment(&sandbox, &number.to_string(), options, &variables);
        assert_eq!(refused(&mut member).await, Some(2));
        member.logged("RAFT_KV_ALLOW_PLAINTEXT=true").await;
        let allowed = ("RAFT_KV_ALLOW_PLAINTEXT".into(), "true".into());
        member.environment.push(allowed);
        member.start().await;
        member.put("a", "b").await;
        assert!(!member.log().contains("hush"));
    }
}

#[tokio::test]
async fn a_unit_of_type_notify_hears_when_the_member_is_ready() {
    // The path of a socket must be short.
    let (sandbox, run) = (Sandbox::new(), tempfile::tempdir().unwrap());
    let path = run.path().join("notify");
    let systemd = UnixDatagram::bind(&path).unwrap();
    systemd
        .set_read_timeout(Some(Duration::from_secs(60)))
        .unwrap();
    let hear = || {
        let mut message = [0; 64];
        let length = systemd.recv(&mut message).unwrap();
        String::from_utf8_lossy(&message[..length]).into_owned()
    };
    // Debian's unit has no options, and reads the addresses from /etc/default/etcd.
    let variables = format!(
        "NOTIFY_SOCKET={} DAEMON_ARGS= ETCD_NAME=host ETCD_DATA_DIR=var/lib/etcd/default
         ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379 ETCD_LISTEN_PEER_URLS=http://127.0.0.1:2380",
        path.display()
    );
    let mut member = deployment(&sandbox, "a", "", &variables);
    member.spawn();
    assert_eq!(hear(), "READY=1");
    assert!(member.log().contains("serving clients"));
    member.put("a", "b").await;
    member.stop().await;
    assert_eq!(hear(), "STOPPING=1");

    for flag in ["--version", "-version"] {
        let version = sandbox.run(flag).unwrap();
        assert!(version.starts_with("etcd Version: 3."), "{version}");
    }
    assert!(sandbox.run("-help").unwrap().contains("ETCD_NAME"));
}

#[tokio::test]
async fn a_unit_of_type_notify_hears_nothing_until_the_member_has_caught_up() {
    let (sandbox, run) = (Sandbox::new(), tempfile::tempdir().unwrap());
    let path = run.path().join("notify");
    let systemd = tokio::net::UnixDatagram::bind(&path).unwrap();
    let hear = async || {
        let mut message = [0; 64];
        let length = tokio::time::timeout(harness::TIMEOUT, systemd.recv(&mut message)).await;
        String::from_utf8_lossy(&message[..length.unwrap().unwrap()]).into_owned()
    };
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members.iter_mut().for_each(Member::kill);
    let [a, b, _] = &mut members;
    a.environment = vec![("NOTIFY_SOCKET".into(), path.display().to_string())];
    a.spawn();
    until("a member that serves", async || {
        status(&a.connections, &a.client, "GET /version").await
    })
    .await;
    a.stop().await;
    assert_eq!(hear().await, "STOPPING=1");

    a.spawn();
    b.spawn();
    assert_eq!(hear().await, "READY=1");
}

#[tokio::test]
async fn a_name_that_does_not_resolve_is_a_failure_that_the_unit_restarts() {
    let sandbox = Sandbox::new();
    // An empty label is invalid, so no name server is asked.
    for flag in ["--listen-peer-urls", "--listen-client-urls"] {
        let mut member = sandbox.plain("a", "");
        member.options = format!("{flag} http://late..invalid:2380");
        assert_eq!(refused(&mut member).await, Some(1), "{flag}");
        member.logged("cannot resolve").await;
    }
}

#[tokio::test]
async fn a_member_deletes_only_its_own_socket() {
    let (sandbox, run) = (Sandbox::new(), tempfile::tempdir().unwrap());
    let path = run.path().join("socket");
    let mut member = sandbox.plain(
        "a",
        &format!("--listen-client-urls unix://{}", path.display()),
    );
    member.start().await;
    fs::remove_file(&path).unwrap();
    fs::write(&path, "the operator's").unwrap();
    member.stop().await;
    assert!(path.exists());
}

#[tokio::test]
async fn a_configuration_file_replaces_the_flags_and_opens_every_kind_of_url() {
    let (sandbox, run) = (Sandbox::new(), tempfile::tempdir().unwrap());
    let options = "--config-file etcd.yml --data-dir flag";
    let mut member = deployment(&sandbox, "a", options, "ETCD_NAME=variable");
    let (spare, socket) = (sandbox.plain("b", ""), run.path().join("etcd.sock"));
    let (plain, second_peer, path) = (&spare.client, &spare.peer, socket.display());
    let file = format!(
        "name: file
data-dir:
snapshot-count: 0
listen-client-urls: https://127.0.0.1:2379,http://{plain},unix://{path}
listen-peer-urls: http://127.0.0.1:2380,http://{second_peer}
listen-metrics-urls: https://127.0.0.1:2381
discovery-fallback: 'proxy'
proxy: 'off'
client-transport-security:
  cert-file: certs/localhost/tls.crt
  key-file: certs/localhost/tls.key
  trusted-ca-file: certs/ca.crt
  auto-tls: false
tls-max-version: TLS1.2
cipher-suites: [TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305, TLS_RSA_WITH_AES_128_CBC_SHA]
enable-grpc-gateway: false
max-request-bytes: 1000
auto-compaction-retention: 0.5h
log-format: json
log-outputs: [default, etcd.log]
"
    );
    fs::write(sandbox.path("etcd.yml"), with_ports(&member, &file)).unwrap();
    let (secure, insecure) = (sandbox.connections("certs/client"), Connections::default());
    member.connections = secure.clone();
    member.start().await;
    // A crash leaves the socket's file behind.
    member.kill();
    member.start().await;
    assert!(sandbox.path("file.etcd").exists() && !sandbox.path("flag").exists());
    let log = fs::read_to_string(sandbox.path("etcd.log")).unwrap();
    assert!(log.contains(r#""msg":"ignoring ETCD_NAME"#), "{log}");

    assert_eq!(status(&insecure, plain, "GET /health").await, Some(200));
    let gateway = "POST /v3/maintenance/status";
    assert_eq!(status(&insecure, plain, gateway).await, Some(404));
    for address in [&member.client, &member.metrics] {
        assert_eq!(status(&secure, address, "GET /health").await, Some(200));
        assert_eq!(status(&insecure, address, "GET /health").await, None);
    }
    let (mut stream, mut answer) = (UnixStream::connect(&socket).unwrap(), String::new());
    stream.write_all(b"GET /health HTTP/1.0\r\n\r\n").unwrap();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.contains(r#""health":"true""#), "{answer}");
    member.put("small", "value").await;
    let large = put("large", &"x".repeat(1000));
    let refusal = KvClient::new(member.channel()).put(large).await;
    assert!(refusal.unwrap_err().message().contains("too large"));

    let mut other = sandbox.plain("c", "--initial-cluster-state existing");
    let list = format!("file={second_peer},c={}", other.peer);
    other.add_options(&format!("--initial-cluster {list}"));
    other.start().await;
    assert_eq!(other.all_at(0).await.unwrap().count, 1);
    member.stop().await;
    assert!(!socket.exists());
}

/// Returns a revocation list with the certificates in these directories.
fn revocation_list(sandbox: &Sandbox, directories: &[&str]) -> rcgen::CertificateRevocationList {
    let now = time::OffsetDateTime::now_utc();
    let revoke = |directory: &&str| {
        let file = sandbox.path(&format!("certs/{directory}/tls.crt"));
        let certificate = CertificateDer::from_pem_file(file).unwrap();
        let (_, parsed) = x509_parser::parse_x509_certificate(&certificate).unwrap();
        rcgen::RevokedCertParams {
            serial_number: parsed.raw_serial().to_vec().into(),
            revocation_time: now,
            reason_code: None,
            invalidity_date: None,
        }
    };
    let list = rcgen::CertificateRevocationListParams {
        this_update: now,
        next_update: now + time::Duration::DAY,
        crl_number: 1.into(),
        issuing_distribution_point: None,
        revoked_certs: directories.iter().map(revoke).collect(),
        key_identifier_method: rcgen::KeyIdMethod::Sha256,
    };
    let key = rcgen::KeyPair::generate().unwrap();
    let issuer = rcgen::Issuer::new(rcgen::CertificateParams::default(), key);
    list.signed_by(&issuer).unwrap()
}

#[tokio::test]
async fn revoked_certificates_and_other_names_are_refused() {
    let sandbox = Sandbox::new();
    sandbox.run("certs friend revoked stranger").unwrap();
    let peers = revocation_list(&sandbox, &["revoked"]);
    fs::write(sandbox.path("peers.crl"), peers.der()).unwrap();
    fs::write(sandbox.path("clients.crl"), "not a list").unwrap();
    let options = "--tls-dir certs/localhost --peer-crl-file peers.crl
        --peer-cert-allowed-cn localhost,friend,revoked --client-crl-file clients.crl
        --client-cert-allowed-hostname friend,revoked";
    let mut member = sandbox.plain("a", options);
    assert_eq!(refused(&mut member).await, Some(1));
    member.logged("clients.crl: expected a certificate").await;
    let revoke = |directories| {
        let list = revocation_list(&sandbox, directories).pem().unwrap();
        fs::write(sandbox.path("clients.crl"), list).unwrap();
    };
    revoke(&[]);
    member.connections = sandbox.connections("certs/friend");
    member.start().await;

    let is_served = async |name: &str| {
        let connections = sandbox.connections(&format!("certs/{name}"));
        let status = status(&connections, &member.client, "GET /version").await;
        status.is_some()
    };
    assert!(is_served("revoked").await && !is_served("stranger").await);
    member.logged("any of the allowed host names").await;
    let open = async |name: &str| {
        let connections = sandbox.connections(&format!("certs/{name}"));
        let mut stream = connections.connect(&member.client).await.unwrap();
        stream
            .write_all(b"GET /version HTTP/1.1\r\n\r\n")
            .await
            .unwrap();
        stream.read_u8().await.unwrap();
        stream
    };
    let (mut idle, mut kept) = (open("revoked").await, open("friend").await);
    revoke(&["revoked"]);
    let mut answers = Vec::new();
    let closed = tokio::time::timeout(Duration::from_secs(20), idle.read_to_end(&mut answers));
    assert!(closed.await.is_ok(), "the connection is still open");
    assert!(!is_served("revoked").await);
    kept.write_all(b"GET /peers HTTP/1.0\r\n\r\n")
        .await
        .unwrap();
    let _ = kept.read_to_end(&mut answers).await;
    assert!(String::from_utf8_lossy(&answers).contains("peerURLs"));
    assert!(is_served("friend").await);

    for (name, cause) in [
        ("revoked", "is revoked port=\"peer\""),
        ("stranger", "not among the allowed ones port=\"peer\""),
    ] {
        let connections = sandbox.connections(&format!("certs/{name}"));
        let _stream = connections.connect(&member.peer).await;
        member.logged(cause).await;
    }
    let join = format!("--tls-dir certs/friend --join https://{}", member.client);
    // A member also checks the members that it connects to.
    let mut wary = sandbox.plain("b", &format!("{join} --peer-cert-allowed-hostname friend"));
    wary.spawn();
    wary.logged("any of the allowed host names").await;
    wary.kill();
    let mut friend = sandbox.plain("c", &join);
    friend.connections = sandbox.connections("certs/client");
    friend.start().await;
    let peers = revocation_list(&sandbox, &["friend"]);
    fs::write(sandbox.path("peers.crl"), peers.der()).unwrap();
    member
        .logged("closed a connection: the certificate is revoked port=\"peer\"")
        .await;
    member.logged("no connection to node").await;
}

#[tokio::test]
async fn a_new_cluster_is_forced_once_although_every_host_keeps_the_flag() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let revision = members[0].put("before", "1").await;
    let old = members[1].all_at(0).await.unwrap().header.unwrap();
    for member in &mut members {
        member.add_options("--force-new-cluster");
    }
    let [a, b, c] = &mut members;
    a.kill();
    b.kill();
    assert_eq!(refused(b).await, Some(1));
    b.logged(&format!("{} is running", c.peer)).await;

    c.kill();
    b.start().await;
    let after = b.put("after", "2").await;
    assert!(after > revision);
    let new = b.all_at(after - 1).await.unwrap();
    let cluster = new.header.unwrap().cluster_id;
    assert!(new.count == 1 && cluster != old.cluster_id);
    assert_eq!(refused(a).await, Some(1));
    a.logged(&format!("{} is running", b.peer)).await;

    fs::remove_dir_all(sandbox.path("a.etcd")).unwrap();
    a.add_options("--initial-cluster-state existing");
    a.start().await;
    a.put("joined", "3").await;
    a.kill();
    b.kill();
    a.spawn();
    b.start().await;
    a.logged("the previous start had it too").await;
    for member in [a, b] {
        let all = until("an answer", async || member.all_at(0).await.ok()).await;
        assert_eq!((all.count, all.header.unwrap().cluster_id), (3, cluster));
    }
}

#[tokio::test]
async fn forcing_is_refused_while_a_member_runs_that_only_the_options_name() {
    let sandbox = Sandbox::new();
    let mut a = sandbox.member("a", "").await;
    let b = sandbox.member("b", "").await;
    a.kill();
    let options = format!("{} --initial-cluster a={},b={}", a.options, a.peer, b.peer);
    for state in ["new", "existing"] {
        a.options = format!("{options} --initial-cluster-state {state} --force-new-cluster");
        assert_eq!(refused(&mut a).await, Some(1));
        assert!(!sandbox.path("a.etcd/before-force-new-cluster").exists());
        a.logged(&format!("{} is running", b.peer)).await;
    }
}
