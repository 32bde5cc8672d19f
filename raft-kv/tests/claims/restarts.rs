//! After the first start, the cluster's own records decide.

use raft_kv_server::proto::etcdserverpb::MemberRemoveRequest;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;

use crate::directory::shell;
use crate::identity::{own_id, serves, wipe};
use crate::peer_urls::{all_work, listed, restart_at, update};
use crate::support::{Member, Sandbox, start_all, until};

fn url(member: &Member) -> String {
    format!("http://{}", member.peer)
}

#[tokio::test]
async fn a_removed_founder_may_run_another_cluster() {
    let sandbox = Sandbox::new();
    let [mut a, mut b] = ["a", "b"].map(|name| sandbox.plain(name, ""));
    let list = format!("a={},b={}", url(&a), url(&b));
    b.add_options(&format!(
        "--initial-cluster-state existing --initial-cluster {list}"
    ));
    a.start().await;
    b.start().await;
    let request = MemberRemoveRequest {
        id: own_id(&a).await,
    };
    ClusterClient::new(b.channel())
        .member_remove(request)
        .await
        .unwrap();
    a.exited().await;
    wipe(&sandbox, "a");
    a.start().await;
    b.stop().await;
    b.spawn();
    assert!(serves(&mut b).await);
    b.put("key", "value").await;
    assert_eq!(a.all_at(0).await.unwrap().count, 0);
}

#[tokio::test]
async fn the_directory_of_another_cluster_is_refused() {
    let sandbox = Sandbox::new();
    // These keep their ports reserved. A list with one of their addresses could just be outdated.
    let mut former = sandbox.listed("");
    start_all(&mut former).await;
    former.iter_mut().for_each(Member::kill);
    shell(&sandbox, "mv c.etcd foreign; rm -r a.etcd b.etcd");
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members[2].kill();
    members[2].add_options("--data-dir foreign");
    let member = &mut members[2];
    for _ in 0..2 {
        shell(&sandbox, "rm c.log");
        member.spawn();
        assert!(!serves(member).await);
        member.logged("cluster ID mismatch").await;
        let listen = format!("--listen-peer-urls {}", member.peer);
        member.options = member.options.replace(&listen, "");
    }
}

#[tokio::test]
async fn neither_an_outdated_list_nor_a_second_listen_url_changes_an_address() {
    let sandbox = Sandbox::new();
    let (mut members, spare) = (sandbox.listed(""), sandbox.plain("spare", ""));
    start_all(&mut members).await;
    let [old, new] = [&members[2], &spare].map(url);
    for urls in [
        new.clone(),
        format!("{old},{new}"),
        format!("{},{new}", spare.client),
    ] {
        restart_at(&mut members[2], &urls).await;
        all_work(&members).await;
        listed(&members[0], &new).await;
    }
}

#[tokio::test]
async fn an_update_can_be_corrected_while_the_member_is_stopped() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("--allow-plaintext");
    start_all(&mut members).await;
    let [own, any, typo, right] = ["127.0.0.1", "0.0.0.0", "127.0.0.11", "localhost"]
        .map(|host| url(&members[2]).replace("127.0.0.1", host));
    let list = members[2].options.find("--initial-cluster").unwrap();
    members[2].options.truncate(list);
    restart_at(&mut members[2], &any).await;
    let id = listed(&members[2], &own).await;
    until("the typo", async || {
        update(&members[2], id, &typo).await.ok()
    })
    .await;
    members[2].stop().await;
    until("the correction", async || {
        update(&members[0], id, &right).await.ok()
    })
    .await;
    members[2].start().await;
    all_work(&members).await;
    assert_eq!(listed(&members[2], &right).await, id);
}

#[tokio::test]
async fn a_stored_address_of_another_machine_is_not_listened_at() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--initial-advertise-peer-urls http://192.0.2.1:2380");
    member.start().await;
    member.stop().await;
    // The default port may be in use, so only the options are resolved.
    let data = sandbox.path("a.etcd").display().to_string();
    let Flags { member, tls } = clap::Parser::parse_from(["raft-kv", "--data-dir", &data]);
    let (settings, _) = member.settings(false, &tls).unwrap();
    assert_eq!(settings.peers, "127.0.0.1:2380");
    assert_eq!(settings.advertised.unwrap(), "192.0.2.1:2380");
}

#[derive(clap::Parser)]
struct Flags {
    #[command(flatten)]
    member: raft_kv::options::MemberOptions,
    #[command(flatten)]
    tls: raft_kv::options::TlsOptions,
}

#[tokio::test]
async fn a_member_says_that_nobody_reaches_its_address() {
    let sandbox = Sandbox::new();
    let [mut first, unused] = ["a", "unused"].map(|name| sandbox.plain(name, ""));
    first.start().await;
    let options = format!(
        "--join {} --initial-advertise-peer-urls {}",
        first.client,
        url(&unused)
    );
    let mut second = sandbox.plain("b", &options);
    second.spawn();
    second
        .logged(&format!("no member has connected to {}", unused.peer))
        .await;
}
