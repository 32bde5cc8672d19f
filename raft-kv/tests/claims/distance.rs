//! Members can be far apart, if their election timeout allows for it.

use std::sync::Arc;
use std::time::Duration;

use pb::cluster_client::ClusterClient;
use pb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb as pb;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::sleep;

use crate::peer_urls::listed;
use crate::support::{Sandbox, until};

const FAR: &str = "--heartbeat-interval 700 --election-timeout 7000";

/// Returns an address that leads to `target`. Each connection takes longer to open than any timeout
/// allows by default.
async fn slow_relay(target: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let connecting = TcpStream::connect(target.clone());
            tokio::spawn(async move {
                let mut far = connecting.await?;
                sleep(Duration::from_millis(5500)).await;
                copy_bidirectional(&mut near, &mut far).await
            });
        }
    });
    address
}

#[tokio::test]
async fn a_distant_member_joins_and_restarts_over_tls() {
    let sandbox = Sandbox::new();
    let options = format!("{FAR} --peer-auto-tls");
    let [mut a, mut b] = ["a", "b"].map(|name| sandbox.plain(name, &options));
    for member in [&mut a, &mut b] {
        let secure = format!("https://{}", member.peer);
        member.options = member.options.replace(&member.peer, &secure);
    }
    a.start().await;
    let client = slow_relay(a.client.clone()).await;
    let peer = slow_relay(b.peer.clone()).await;
    b.add_options(&format!(
        "--join {client} --initial-advertise-peer-urls https://{peer}"
    ));
    for _ in 0..2 {
        b.start().await;
        b.kill();
    }
}

#[tokio::test]
async fn a_distant_member_is_discovered() {
    let sandbox = Sandbox::new();
    let mut a = sandbox.plain("a", "");
    let discover = format!("--discover {}", a.peer);
    a.add_options(&discover);
    a.spawn();
    a.logged("no cluster found yet").await;
    sandbox.run(&format!("init {discover}")).unwrap();
    let near = Arc::new(UdpSocket::bind("127.0.0.1:0").await.unwrap());
    let options = format!("{FAR} --discover {}", near.local_addr().unwrap());
    let target = a.peer.clone();
    tokio::spawn(async move {
        let mut packet = [0; 2048];
        while let Ok((size, from)) = near.recv_from(&mut packet).await {
            let (near, target) = (Arc::clone(&near), target.clone());
            tokio::spawn(async move {
                let far = UdpSocket::bind("127.0.0.1:0").await?;
                far.send_to(&packet[..size], target).await?;
                let size = far.recv(&mut packet).await?;
                sleep(Duration::from_millis(700)).await;
                near.send_to(&packet[..size], from).await
            });
        }
    });
    sandbox.plain("b", &options).start().await;
}

#[tokio::test]
async fn adding_a_member_waits_for_only_one_entry() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    let index = async || {
        let mut client = MaintenanceClient::new(member.channel());
        let status = client.status(pb::StatusRequest::default()).await;
        status.unwrap().into_inner().raft_index
    };
    let mut spares = Vec::new();
    let mut add = async |scheme| {
        let spare = sandbox.plain("spare", "");
        let url = format!("{scheme}://{}", spare.peer);
        spares.push(spare);
        let request = pb::MemberAddRequest {
            peer_ur_ls: vec![url.clone()],
            is_learner: false,
        };
        let mut client = ClusterClient::new(member.channel());
        client.member_add(request).await.unwrap();
        listed(&member, &url).await;
    };
    // Background tasks write entries too, so this may take several tries.
    until("an addition with one entry", async || {
        let before = index().await;
        add("https").await;
        (index().await == before + 1).then_some(())
    })
    .await;
    add("http").await;
}
