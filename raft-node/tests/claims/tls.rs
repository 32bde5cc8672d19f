//! Mutual TLS, with real sockets on the loopback interface.

use std::io::ErrorKind;
use std::time::Duration;

use raft_node::tls::{
    Authority, AuthorityError, Credentials, CredentialsError, Files, Policy, Port, Tls, Version,
    peer_name, valid_for,
};
use raft_node::transport::{MemoryTransport, Transport};
use raft_node::{Builder, Node};
use tokio::time::{Instant, sleep};

use crate::nodes::{List, Site, until};

const ADDRESS: &str = "127.0.0.1:0";
const TIMEOUT: Duration = Duration::from_secs(60);

fn authority(site: &Site, name: &str) -> Authority {
    Authority::open(site.directory(name), "test").expect("the authority opens")
}

fn files(authority: &Authority, name: &str) -> Files {
    let files = authority.node(name, &["127.0.0.1"], valid_for(1));
    files.expect("the authority issues a certificate")
}

fn tls(files: Files) -> Tls {
    Tls::open(files, ADDRESS).expect("the certificate is valid")
}

fn plain(site: &Site, name: &str) -> Builder<List> {
    Node::open(site.directory(name))
        .listen(ADDRESS)
        .patience(TIMEOUT)
}

async fn until_refused(tls: &Tls, cause: &str) {
    let deadline = Instant::now() + TIMEOUT;
    while tls.last_refusal().as_deref() != Some(cause) {
        assert!(Instant::now() < deadline, "{:?}", tls.last_refusal());
        sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test]
async fn the_transport_passes_the_conformance_suite() {
    let site = Site::new();
    let tls = tls(files(&authority(&site, "ca"), "one"));
    raft_node::testing::suites::transport(tls.clone(), ADDRESS).await;
    raft_node::testing::suites::transport(tls.over(MemoryTransport::new()), ADDRESS).await;
}

#[tokio::test]
async fn the_extremes_of_a_timeout_and_of_a_validity_work() {
    let site = Site::new();
    let files = authority(&site, "ca").node("one", &["127.0.0.1"], valid_for(u16::MAX));
    let tls = tls(files.expect("the authority issues a certificate"));
    for timeout in [Duration::ZERO, Duration::MAX] {
        let tls = tls.clone().handshake_timeout(timeout);
        raft_node::testing::suites::transport(tls, ADDRESS).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_replicate_over_tls() {
    let site = Site::new();
    let authority = authority(&site, "ca");
    let node = |name| plain(&site, name).transport(tls(files(&authority, name)));
    let one = node("one").start().await.expect("the node starts");
    let two = node("two").join(one.address()).start().await;
    let three = node("three").join(one.address()).start().await;
    let nodes = [one, two.expect("it joins"), three.expect("it joins")];
    for (number, node) in (1..).zip(&nodes) {
        until(node, |status| status.voters.len() == 3).await;
        assert_eq!(node.propose(number).await, Ok(number));
    }
    for node in &nodes {
        assert_eq!(node.read(|list| list.0.clone()).await, Ok(vec![1, 2, 3]));
    }
}

/// Lets `stranger` try to join a cluster of the authority `ca`, until it is refused for `cause`.
async fn is_refused<T: Transport>(site: &Site, stranger: Builder<List, T>, cause: &str) {
    let tls = tls(files(&authority(site, "ca"), "one"));
    let one = plain(site, "one").transport(tls.clone()).start().await;
    let one = one.expect("the node starts");
    let joining = async {
        assert!(stranger.join(one.address()).start().await.is_err());
        std::future::pending::<()>().await;
    };
    tokio::select! {
        () = joining => {}
        () = until_refused(&tls, cause) => {}
    }
    assert!(tls.refused() > 0);
    until(&one, |status| status.members.len() == 1).await;
}

#[tokio::test]
async fn a_node_without_tls_is_refused() {
    let site = Site::new();
    is_refused(
        &site,
        plain(&site, "two"),
        "the other side does not use TLS",
    )
    .await;
}

#[tokio::test]
async fn a_node_of_another_authority_is_refused() {
    let site = Site::new();
    authority(&site, "ca");
    let foreign = files(&authority(&site, "foreign"), "two");
    // The stranger trusts both authorities, so it is the cluster that ends the handshake.
    let read = |name| std::fs::read(site.directory(name)).expect("the file exists");
    let both = [read("ca/ca.crt"), read("foreign/ca.crt")].concat();
    std::fs::write(site.directory("both.crt"), both).expect("the file is written");
    let files = Files::new(site.directory("both.crt"), foreign.certificate, foreign.key);
    let cause = "the certificate is not signed by a trusted authority";
    is_refused(&site, plain(&site, "two").transport(tls(files)), cause).await;
}

#[tokio::test]
async fn the_certificate_of_a_client_cannot_join() {
    let site = Site::new();
    let files = authority(&site, "ca").client("two", valid_for(1));
    let credentials = Credentials::open(files.expect("it is issued"), Port::Client);
    let stranger = plain(&site, "two").transport(Tls::new(credentials.expect("it is valid")));
    let cause = "the certificate is for a client, not for a member";
    is_refused(&site, stranger, cause).await;
}

#[tokio::test]
async fn the_side_that_connects_learns_the_cause_too() {
    let site = Site::new();
    let ours = tls(files(&authority(&site, "ca"), "ours"));
    let foreign = tls(files(&authority(&site, "foreign"), "one"));
    let one = plain(&site, "one").transport(foreign).start().await;
    let (one, two) = (one.expect("it starts"), plain(&site, "two").start().await);
    let two = two.expect("it starts");
    for (node, cause) in [
        (&one, "the certificate is not signed by a trusted authority"),
        (&two, "the other side may not use TLS"),
    ] {
        let error = ours.connect(node.address()).await.expect_err(cause);
        assert!(error.to_string().contains(cause), "{error}");
    }
}

/// Nodes take this kind of error as a sign that a leader's process has ended.
#[tokio::test]
async fn a_closed_port_keeps_its_kind_of_error() {
    let site = Site::new();
    // A socket that is bound, but does not listen, keeps other tests from taking its port.
    let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
    let bound = socket.bind(ADDRESS.parse().expect("an address"));
    let address = bound
        .and_then(|()| socket.local_addr())
        .expect("it is bound");
    let tls = tls(files(&authority(&site, "ca"), "one"));
    let error = tls.connect(&address.to_string()).await.map(drop);
    assert_eq!(
        error.map_err(|it| it.kind()),
        Err(ErrorKind::ConnectionRefused)
    );
}

#[tokio::test]
async fn a_policy_admits_only_the_listed_names() {
    let site = Site::new();
    let authority = authority(&site, "ca");
    let mut policy = Policy::default();
    policy.min_version = Some(Version::Tls13);
    policy.common_names = vec!["listed".to_owned()];
    let port = Port::Peer(ADDRESS.to_owned());
    let credentials = Credentials::open_with(files(&authority, "one"), policy, port);
    let server = Tls::new(credentials.expect("the certificate is valid"));
    let (mut listener, address) = server.listen(ADDRESS).await.expect("it listens");
    let connecting = async {
        let _refused = tls(files(&authority, "other")).connect(&address).await;
        let cause = "the certificate's common name is not among the allowed ones";
        until_refused(&server, cause).await;
        tls(files(&authority, "listed")).connect(&address).await
    };
    let (_opened, accepted) = tokio::join!(connecting, server.accept(&mut listener));
    let (stream, _) = accepted.expect("it accepts");
    assert_eq!(peer_name(&stream).as_deref(), Some("listed"));
}

#[test]
fn unusable_files_are_named_before_the_node_starts() {
    let site = Site::new();
    let authority = authority(&site, "ca");
    let (good, other) = (files(&authority, "one"), files(&authority, "two"));
    let mut wrong_key = good.clone();
    wrong_key.key.clone_from(&other.key);
    let mut no_authority = good.clone();
    no_authority.authority = None;
    for (files, address, file, cause) in [
        (&good, "node2:1", &good.certificate, "not valid for node2"),
        (&wrong_key, ADDRESS, &other.key, "belongs to another"),
        (&no_authority, ADDRESS, &good.certificate, "its authority"),
    ] {
        let error = Tls::open(files.clone(), address).err();
        let Some(CredentialsError::File(path, why)) = error else {
            panic!("{cause}: {error:?}");
        };
        assert!(path == *file && why.contains(cause), "{path:?}: {why}");
    }
}

#[test]
fn an_authority_writes_only_within_its_directory() {
    let site = Site::new();
    let authority = authority(&site, "ca");
    let outside = site.directory("outside").display().to_string();
    for name in ["", ".", "../outside", "ca.key", &outside] {
        let issued = authority.client(name, valid_for(1));
        assert!(matches!(issued, Err(AuthorityError::Name(_))), "{name}");
        assert!(authority.save_secret(name, b"").is_err(), "{name}");
    }
}
