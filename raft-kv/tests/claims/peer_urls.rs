//! Changing the scheme and the address of members while the cluster runs.

use raft_kv_server::proto::etcdserverpb as pb;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

use crate::identity::NAMES;
use crate::support::{Member, Sandbox, http, put, start_all, until};

const CERTIFICATE: &str = "--peer-cert-file certs/localhost/tls.crt \
    --peer-key-file certs/localhost/tls.key --peer-trusted-ca-file certs/ca.crt";

/// Waits until `member` lists `url`, and returns the id that has it.
pub(crate) async fn listed(member: &Member, url: &str) -> u64 {
    until(url, async || {
        let request = pb::MemberListRequest { linearizable: true };
        let list = ClusterClient::new(member.channel())
            .member_list(request)
            .await;
        let members = list.ok()?.into_inner().members;
        Some(members.iter().find(|it| it.peer_ur_ls == [url])?.id)
    })
    .await
}

pub(crate) async fn update(member: &Member, id: u64, url: &str) -> tonic::Result<()> {
    let peer_ur_ls = vec![url.to_owned()];
    let request = pb::MemberUpdateRequest { id, peer_ur_ls };
    ClusterClient::new(member.channel())
        .member_update(request)
        .await
        .map(drop)
}

pub(crate) async fn all_work(members: &[Member]) {
    for member in members {
        member.tolerates(1.0).await;
        let mut client = KvClient::new(member.channel());
        until("a write", async || client.put(put("k", "v")).await.ok()).await;
    }
}

pub(crate) async fn restart_at(member: &mut Member, urls: &str) {
    member.stop().await;
    let mut words: Vec<_> = member.options.split_whitespace().collect();
    let flag = words.iter().position(|word| *word == "--listen-peer-urls");
    words[flag.unwrap() + 1] = urls;
    member.options = words.join(" ");
    member.start().await;
}

#[tokio::test]
async fn members_move_to_tls_one_at_a_time_and_never_fall_back() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    let urls = |scheme| {
        members
            .each_ref()
            .map(|it| format!("{scheme}://{}", it.peer))
    };
    let (plain, secure) = (urls("http"), urls("https"));
    for (index, url) in plain.iter().enumerate() {
        members[index].add_options(CERTIFICATE);
        restart_at(&mut members[index], url).await;
        all_work(&members).await;
    }
    // An `http` URL that is not advertised changes nothing.
    let spare = sandbox.plain("spare", "");
    let unused = [&spare.client, &spare.peer, &spare.metrics];
    for (index, url) in secure.iter().enumerate() {
        let id = listed(&members[0], &plain[index]).await;
        until("the update", async || {
            update(&members[0], id, url).await.ok()
        })
        .await;
        members[index].add_options(&format!("--initial-advertise-peer-urls {url}"));
        let urls = format!("http://{},{url}", unused[index]);
        restart_at(&mut members[index], &urls).await;
        all_work(&members).await;
        assert_eq!(listed(&members[2], url).await, id);
    }
    // `--initial-cluster` still says `http`.
    members[2].kill();
    let without_tls = TcpListener::bind(&members[2].peer).await.unwrap();
    for _ in 0..6 {
        let first = until("a connection", async || {
            without_tls.accept().await.ok()?.0.read_u16().await.ok()
        });
        assert_eq!(first.await, 0x1603, "not a TLS handshake");
    }
}

#[tokio::test]
async fn an_https_peer_url_demands_tls_beside_an_http_one() {
    let sandbox = Sandbox::new();
    let (mut member, spare) = (sandbox.plain("a", CERTIFICATE), sandbox.plain("spare", ""));
    let urls = format!("http://{},https://{}", member.peer, spare.peer);
    member.options = member.options.replace(&member.peer, &urls);
    member.start().await;
    listed(&member, &format!("http://{}", member.peer)).await;
    http(&member.connections, &spare.peer, "GET /", "")
        .await
        .unwrap_err();
    member.logged("the other side does not use TLS").await;
    sandbox
        .plain("b", &format!("--join {}", member.client))
        .start()
        .await;
}

#[tokio::test]
async fn an_updated_member_is_reached_before_and_after_it_moves() {
    let sandbox = Sandbox::new();
    let (mut members, spare) = (sandbox.listed(""), sandbox.plain("spare", ""));
    start_all(&mut members).await;
    let [old, new] = [&members[2], &spare].map(|it| format!("http://{}", it.peer));
    let id = listed(&members[0], &old).await;
    until("the update", async || {
        update(&members[0], id, &new).await.ok()
    })
    .await;
    assert_eq!(listed(&members[1], &new).await, id);
    members[2].add_options(&format!("--initial-advertise-peer-urls {old}"));
    for url in [&old, &new] {
        restart_at(&mut members[2], url).await;
        all_work(&members).await;
        members[2].logged("`member update` has set").await;
        assert_eq!(listed(&members[2], &new).await, id);
    }
    let third = format!("http://{}", spare.client);
    members[2].options = members[2]
        .options
        .replace(&format!("urls {old}"), &format!("urls {third}"));
    restart_at(&mut members[2], &third).await;
    assert_eq!(listed(&members[0], &third).await, id);
}

#[tokio::test]
async fn a_member_is_added_with_the_other_scheme() {
    let sandbox = Sandbox::new();
    let mut first = sandbox.plain("a", CERTIFICATE);
    let own = format!("http://{}", first.peer);
    first.options = first.options.replace(&first.peer, &own);
    first.start().await;
    let mut second = sandbox.plain("b", CERTIFICATE);
    let url = format!("https://{}", second.peer);
    let request = pb::MemberAddRequest {
        peer_ur_ls: vec![url.clone()],
        is_learner: false,
    };
    ClusterClient::new(first.channel())
        .member_add(request)
        .await
        .unwrap();
    let id = listed(&first, &url).await;
    second.add_options(&format!(
        "--initial-cluster-state existing --initial-cluster a={own},b={url}"
    ));
    second.start().await;
    assert_eq!(listed(&second, &url).await, id);
    listed(&second, &own).await;
    let taken = update(&first, id, &own.replace("http", "https")).await;
    assert_eq!(
        taken.unwrap_err().message(),
        "etcdserver: Peer URLs already exists"
    );
}

#[tokio::test]
async fn the_initial_flags_can_be_dropped_or_go_stale() {
    let sandbox = Sandbox::new();
    let mut members = NAMES.map(|name| sandbox.plain(name, "--allow-plaintext"));
    let bare = members.each_ref().map(|it| it.options.clone());
    let urls = members
        .each_ref()
        .map(|it| it.peer.replace("127.0.0.1", "http://localhost"));
    let list = format!(
        "--initial-cluster a={},b={},c={}",
        urls[0], urls[1], urls[2]
    );
    for member in &mut members {
        member.add_options(&format!("{list} --initial-cluster-token live"));
    }
    start_all(&mut members).await;
    let token = || std::fs::read(sandbox.path("a.etcd/member/cluster-token")).unwrap();
    let live = token();
    let [a, b, c] = members.each_ref().map(|it| it.peer.clone());
    for (at, options) in [
        (0, format!("{} {list}", bare[0])),
        (0, format!("{} {}", bare[0], list.replace("a=", "renamed="))),
        (0, bare[0].clone()),
        (1, bare[1].replace(&b, &b.replace("127.0.0.1", "0.0.0.0"))),
        (2, bare[2].replace(&format!("--listen-peer-urls {c}"), "")),
    ] {
        members[at].stop().await;
        members[at].options = options;
        members[at].start().await;
        all_work(&members).await;
        let serving = members[at].log();
        let serving = serving
            .lines()
            .rfind(|line| line.contains("serving clients"));
        assert!(
            serving.unwrap().contains(&urls[at]["http://".len()..]),
            "{serving:?}"
        );
        listed(&members[at], &urls[at]).await;
        assert_eq!(token(), live);
    }

    // Without those flags, etcd's procedure replaces the stored URL.
    let moved = sandbox.plain("moved", "");
    let id = listed(&members[1], &urls[1]).await;
    until("the update", async || {
        update(&members[1], id, &format!("http://{}", moved.peer))
            .await
            .ok()
    })
    .await;
    restart_at(&mut members[1], &moved.peer).await;
    until("the new address among the stored ones", async || {
        let peers = std::fs::read_to_string(sandbox.path("c.etcd/member/peers.txt")).ok()?;
        peers.contains(&moved.peer).then_some(())
    })
    .await;

    // A member that advertises the address at which it listens moves with that address.
    members[0].add_options(&format!("--initial-advertise-peer-urls {a}"));
    restart_at(&mut members[0], &a).await;
    let id = listed(&members[1], &format!("http://{a}")).await;
    let spare = sandbox.plain("spare", "");
    members[0].options.clone_from(&bare[0]);
    restart_at(&mut members[0], &spare.peer).await;
    assert_eq!(
        listed(&members[1], &format!("http://{}", spare.peer)).await,
        id
    );
}
