//! Joining does not get around the passwords.

use raft_kv_server::proto::etcdserverpb as pb;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;

use super::{enable, log_in, read, request};
use crate::identity::wipe;
use crate::support::{Member, Sandbox, start_all, until};

/// Adds `new` as root, and returns its id.
pub(super) async fn add(at: &Member, new: &Member, is_learner: bool) -> u64 {
    let add = pb::MemberAddRequest {
        peer_ur_ls: vec![format!("http://{}", new.peer)],
        is_learner,
    };
    let add = request(add, Some(&log_in(at, "root").await));
    let added = ClusterClient::new(at.channel()).member_add(add).await;
    added.unwrap().into_inner().member.unwrap().id
}

async fn lock(member: &Member) {
    member.put("secret", "1").await;
    enable(member, &["root"]).await;
}

async fn is_refused(member: &mut Member) {
    member.spawn();
    assert!(!member.exited().await.success());
    let refusal = member.logged("`etcdctl member add`").await;
    assert!(refusal.contains(&member.peer), "{refusal}");
}

async fn joins(member: &mut Member) {
    member.spawn();
    until("a linearizable read", async || {
        let page = member.probe("/readyz/linearizable_read").await.ok();
        page.filter(|(status, _)| *status == 200)
    })
    .await;
    let token = log_in(member, "root").await;
    assert_eq!(read(member, Some(&token)).await, Ok(1));
}

#[tokio::test]
async fn a_new_address_joins_only_after_member_add() {
    let sandbox = Sandbox::new();
    let mut first = sandbox.plain("a", "");
    first.start().await;
    lock(&first).await;
    let mut second = sandbox.plain("b", &format!("--join {}", first.client));
    is_refused(&mut second).await;
    add(&first, &second, false).await;
    joins(&mut second).await;
}

#[tokio::test]
async fn a_store_that_demands_certificates_from_clients_admits_only_added_members() {
    let sandbox = Sandbox::new();
    let files = "--cert-file certs/localhost/tls.crt --key-file certs/localhost/tls.key \
                 --trusted-ca-file certs/ca.crt";
    let mut first = sandbox.plain("a", files);
    first.connections = sandbox.connections("certs/client");
    first.start().await;
    let mut new = sandbox.plain("x", "--initial-cluster-state existing");
    new.add_options(&format!(
        "--initial-cluster x={},a={}",
        new.peer, first.peer
    ));
    is_refused(&mut new).await;
    new.logged("clients need a certificate").await;
    crate::admission::add(&first, &new.peer, false)
        .await
        .unwrap();
    new.start().await;
}

#[tokio::test]
async fn a_learner_that_is_added_at_cluster_version_1_joins_with_its_id() {
    let sandbox = Sandbox::new();
    let [first, _second, _third] = crate::versions::cluster_at(&sandbox, 1).await;
    lock(&first).await;
    let mut new = sandbox.plain("x", &format!("--join {}", first.client));
    is_refused(&mut new).await;
    let id = add(&first, &new, true).await;
    joins(&mut new).await;
    assert!(
        new.logged("serving clients")
            .await
            .contains(&format!("member={id}"))
    );
}

#[tokio::test]
async fn a_member_that_missed_the_enabling_of_authentication_admits_nobody() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members[2].stop().await;
    lock(&members[0]).await;
    members[2].spawn();
    let mut new = sandbox.plain("x", "--initial-cluster-state existing");
    let list = format!("--initial-cluster x={},c={}", new.peer, members[2].peer);
    new.add_options(&list);
    is_refused(&mut new).await;
}

#[tokio::test]
async fn members_start_late_and_are_replaced_but_do_not_return_after_their_removal() {
    let sandbox = Sandbox::new();
    let [mut a, mut b, mut c] = sandbox.listed("");
    b.spawn();
    a.start().await;
    lock(&a).await;
    joins(&mut c).await;
    a.tolerates(1.0).await;
    c.kill();
    wipe(&sandbox, "c");
    joins(&mut c).await;
    c.tolerates(1.0).await;

    let remove = pb::MemberRemoveRequest { id: 4 };
    let remove = request(remove, Some(&log_in(&a, "root").await));
    let mut cluster = ClusterClient::new(a.channel());
    cluster.member_remove(remove).await.unwrap();
    c.exited().await;
    wipe(&sandbox, "c");
    // The others still have this address in their lists.
    let (options, _) = c.options.split_once("--initial-cluster").unwrap();
    c.options = format!("{options} --join {}", a.client);
    is_refused(&mut c).await;
}

#[tokio::test]
async fn a_learner_is_replaced_at_its_address_and_at_an_updated_one() {
    let sandbox = Sandbox::new();
    let mut first = sandbox.plain("a", "");
    first.start().await;
    lock(&first).await;
    let join = format!("--join {}", first.client);
    let mut learner = sandbox.plain("b", &join);
    add(&first, &learner, true).await;
    joins(&mut learner).await;
    learner.kill();
    wipe(&sandbox, "b");
    joins(&mut learner).await;
    learner.kill();

    let mut moved = sandbox.plain("c", &join);
    let update = pb::MemberUpdateRequest {
        id: 3,
        peer_ur_ls: vec![format!("http://{}", moved.peer)],
    };
    let update = request(update, Some(&log_in(&first, "root").await));
    let mut cluster = ClusterClient::new(first.channel());
    cluster.member_update(update).await.unwrap();
    joins(&mut moved).await;
}

#[tokio::test]
async fn only_a_certificate_that_is_checked_stands_in_for_member_add() {
    let sandbox = Sandbox::new();
    let first = sandbox.member("a", "").await;
    lock(&first).await;
    let join = format!("--join https://{}", first.client);
    sandbox.member("b", &join).await;

    let mut first = sandbox.plain("c", "--peer-auto-tls");
    first.start().await;
    lock(&first).await;
    let join = format!("--peer-auto-tls --join {}", first.client);
    is_refused(&mut sandbox.plain("d", &join)).await;
}

#[tokio::test]
async fn discovery_needs_member_add_only_for_a_new_address() {
    let sandbox = Sandbox::new();
    let mut first = sandbox.plain("a", "");
    let discover = format!("--discover {}", first.peer);
    first.add_options(&discover);
    first.spawn();
    first.logged("no cluster found yet").await;
    sandbox.run(&format!("init {discover}")).unwrap();
    until("a read", async || first.all_at(0).await.ok()).await;
    lock(&first).await;
    let mut second = sandbox.plain("b", &discover);
    is_refused(&mut second).await;
    add(&first, &second, false).await;
    joins(&mut second).await;
    second.kill();
    wipe(&sandbox, "b");
    joins(&mut second).await;
}

#[tokio::test]
async fn a_host_that_is_listed_later_joins_unless_it_was_removed() {
    let sandbox = Sandbox::new();
    let [mut a, mut b, mut c] =
        ["a", "b", "c"].map(|it| sandbox.plain(it, "--discover file:peers"));
    let list = |peers: &[&String]| {
        let lines: Vec<_> = peers.iter().map(|it| it.as_str()).collect();
        std::fs::write(sandbox.path("peers"), lines.join("\n")).unwrap();
    };
    list(&[&a.peer]);
    a.spawn();
    a.logged("no cluster found yet").await;
    sandbox.run("init --discover file:peers").unwrap();
    until("a read", async || a.all_at(0).await.ok()).await;
    lock(&a).await;
    list(&[&a.peer, &b.peer]);
    joins(&mut b).await;

    let token = log_in(&a, "root").await;
    let remove = request(pb::MemberRemoveRequest { id: 2 }, Some(&token));
    let mut client = ClusterClient::new(a.channel());
    client.member_remove(remove).await.unwrap();
    b.kill();
    wipe(&sandbox, "b");
    b.options = b
        .options
        .replace("--discover file:peers", &format!("--join {}", a.client));
    is_refused(&mut b).await;
    list(&[&a.peer, &b.peer, &c.peer.replace("127.0.0.1", "localhost")]);
    joins(&mut c).await;
}
