//! Simple tokens and JSON Web Tokens.

use std::process::Command;
use std::time::{Duration, Instant};

use harness::needs;
use raft_kv_server::proto::etcdserverpb::auth_client::AuthClient;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::lease_client::LeaseClient;
use raft_kv_server::proto::etcdserverpb::{AuthenticateRequest, LeaseKeepAliveRequest};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;

use crate::backups::etcd::Etcd;
use crate::support::{Member, Sandbox, http, output, put, until};
use crate::versions::cluster_at;

/// Creates keys in all the usual formats, or says that the test is skipped.
fn create_keys(sandbox: &Sandbox) -> Option<()> {
    let openssl = needs::program("openssl")?;
    for arguments in [
        "req -x509 -newkey rsa:2048 -nodes -keyout rsa.key -out rsa.crt -subj /CN=jwt",
        "rsa -in rsa.key -traditional -out pkcs1.key",
        "pkey -in rsa.key -pubout -out rsa.pub",
        "ecparam -name prime256v1 -genkey -noout -out p256.key",
        "genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-384 -out p384.key",
    ] {
        let mut command = Command::new(&openssl);
        output(
            command
                .current_dir(sandbox.path(""))
                .args(arguments.split(' ')),
        )
        .unwrap();
    }
    Some(())
}

fn enable_users(etcd: &Etcd, member: &Member) {
    for command in ["user add root:secret", "auth enable"] {
        etcd.ctl(member, command);
    }
}

async fn restart(member: &mut Member, options: &str) {
    member.kill();
    member.add_options(options);
    member.spawn();
    // An etcd that cannot sign tokens never reports that it is healthy.
    until("an answer", async || {
        http(&member.connections, &member.client, "GET /version", "")
            .await
            .ok()
    })
    .await;
}

async fn log_in(member: &Member) -> tonic::Result<String> {
    let (name, password) = ("root".into(), "secret".into());
    let mut client = AuthClient::new(member.channel());
    Ok(client
        .authenticate(AuthenticateRequest { name, password })
        .await?
        .into_inner()
        .token)
}

fn signed<T>(message: T, token: &str) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    let token = token.parse().unwrap();
    request.metadata_mut().insert("token", token);
    request
}

async fn write(member: &Member, token: &str) -> Code {
    let request = signed(put("a", "b"), token);
    let answer = KvClient::new(member.channel()).put(request).await;
    answer.map_or_else(|status| status.code(), |_| Code::Ok)
}

#[tokio::test]
async fn etcd_and_this_store_accept_and_refuse_the_same_json_web_tokens() {
    let Some(etcd) = Etcd::recent().filter(|it| create_keys(&it.sandbox).is_some()) else {
        return;
    };
    let mut theirs = etcd.start("theirs", None).await;
    theirs.add_options("--heartbeat-interval 20 --election-timeout 100");
    let mut ours = etcd.sandbox.plain("ours", "--bcrypt-cost 4");
    ours.start().await;
    enable_users(&etcd, &theirs);
    enable_users(&etcd, &ours);
    let mut token = log_in(&ours).await.unwrap();
    for keys in [
        "HS512,priv-key=rsa.pub",
        "ES256,priv-key=p256.key",
        "ES384,priv-key=p384.key",
        "PS384,priv-key=pkcs1.key",
        "RS256,priv-key=rsa.key,pub-key=rsa.crt",
    ] {
        let options = format!("--auth-token jwt,sign-method={keys},ttl=1h");
        tokio::join!(restart(&mut theirs, &options), restart(&mut ours, &options));
        let of_other_method = token.clone();
        for (issuer, verifier) in [(&ours, &theirs), (&theirs, &ours)] {
            token = log_in(issuer).await.unwrap();
            assert_eq!(write(verifier, &token).await, Code::Ok, "{keys}");
            let (content, signature) = token.rsplit_once('.').unwrap();
            let damaged = format!("{content}.AAAAAAAA{}", &signature[8..]);
            for wrong in [content, &of_other_method, &damaged] {
                assert_eq!(
                    write(verifier, wrong).await,
                    Code::Unauthenticated,
                    "{keys}"
                );
            }
        }
    }
    for member in [&mut theirs, &mut ours] {
        etcd.as_root(member, "role add another");
        assert_eq!(write(member, &token).await, Code::InvalidArgument);
        let fresh = log_in(member).await.unwrap();
        restart(member, "--auth-token jwt,sign-method=RS256,pub-key=rsa.pub").await;
        assert_eq!(write(member, &fresh).await, Code::Ok);
        assert_eq!(log_in(member).await.unwrap_err().code(), Code::Unknown);
    }
}

#[tokio::test]
async fn tokens_expire_as_the_options_say() {
    let Some(etcd) = Etcd::recent() else { return };
    let mut member = etcd
        .sandbox
        .plain("a", "--auth-token-ttl 1 --bcrypt-cost 4");
    member.start().await;
    enable_users(&etcd, &member);
    let token = log_in(&member).await.unwrap();
    // Polling would keep this token alive.
    tokio::time::sleep(Duration::from_millis(2100)).await;
    assert_eq!(write(&member, &token).await, Code::Unauthenticated);

    restart(
        &mut member,
        "--auth-token jwt,sign-method=HS256,priv-key=certs/ca.crt,ttl=1s",
    )
    .await;
    let token = log_in(&member).await.unwrap();
    until("the end of a token that is in use", async || {
        (write(&member, &token).await == Code::Unauthenticated).then_some(())
    })
    .await;

    restart(&mut member, "--auth-token=").await;
    assert!(log_in(&member).await.is_err());
}

/// Sends renewals on one stream for four seconds, unless one is refused.
async fn keep_renewing(member: &Member, token: &str) -> tonic::Result<()> {
    let (renewals, requests) = tokio::sync::mpsc::channel(1);
    let request = signed(ReceiverStream::new(requests), token);
    let mut client = LeaseClient::new(member.channel());
    let mut answers = client.lease_keep_alive(request).await.unwrap().into_inner();
    let (began, mut pace) = (
        Instant::now(),
        tokio::time::interval(Duration::from_millis(100)),
    );
    while began.elapsed() < Duration::from_secs(4) {
        pace.tick().await;
        let _ = renewals.send(LeaseKeepAliveRequest { id: 1 }).await;
        answers.message().await?.unwrap();
    }
    Ok(())
}

#[tokio::test]
async fn each_renewal_on_a_stream_is_a_use_of_its_token() {
    let Some(etcd) = Etcd::recent() else { return };
    let renew_with = async |name, options| {
        let mut member = etcd.sandbox.plain(name, options);
        member.add_options("--bcrypt-cost 4");
        member.start().await;
        enable_users(&etcd, &member);
        let token = log_in(&member).await.unwrap();
        let renewed = keep_renewing(&member, &token).await;
        (
            renewed.map_err(|it| it.code()),
            write(&member, &token).await,
        )
    };
    let simple = renew_with("a", "--auth-token-ttl 2").await;
    assert_eq!(simple, (Ok(()), Code::Ok));
    let jwt = "--auth-token jwt,sign-method=HS256,priv-key=certs/ca.crt,ttl=2s";
    let expired = Code::Unauthenticated;
    assert_eq!(renew_with("b", jwt).await, (Err(expired), expired));
}

/// Restores the file `backup` as a cluster of `size` members, and logs in there. At most two of them
/// start, so a larger cluster stays at version 1.
async fn copy(etcd: &Etcd, name: &str, size: usize) -> (Vec<Member>, String) {
    let names: Vec<_> = (0..size).map(|at| format!("{name}{at}")).collect();
    let mut copy: Vec<_> = names.iter().map(|it| etcd.sandbox.plain(it, "")).collect();
    let list = names.iter().zip(&copy);
    let list: Vec<_> = list
        .map(|(name, it)| format!("{name}={}", it.peer))
        .collect();
    for (name, member) in names.iter().zip(&mut copy).take(2) {
        let mut restore = format!("restore backup --name {name}");
        if size > 1 {
            restore = format!("{restore} --initial-cluster {}", list.join(","));
        }
        etcd.sandbox.run(&restore).unwrap();
        member.spawn();
    }
    let token = until("a login", async || log_in(&copy[0]).await.ok()).await;
    assert_eq!(write(&copy[0], &token).await, Code::Ok);
    (copy, token)
}

#[tokio::test]
async fn a_login_at_a_restored_copy_opens_neither_the_original_nor_another_copy() {
    for (version, size) in [(5, 1), (4, 3), (2, 3)] {
        let Some(etcd) = Etcd::recent() else { return };
        let original = cluster_at(&etcd.sandbox, version).await;
        enable_users(&etcd, &original[0]);
        etcd.as_root(&original[0], "snapshot save backup");
        let (first, _) = copy(&etcd, "first", size).await;
        let (_, token) = copy(&etcd, "second", size).await;
        for other in [&original[0], &first[0]] {
            let code = write(other, &token).await;
            assert_eq!(code, Code::Unauthenticated, "version {version}");
        }
    }
}

#[tokio::test]
async fn the_key_in_a_backup_of_an_older_release_is_retired_with_cluster_version_5() {
    let Some(etcd) = Etcd::recent() else { return };
    let [mut member, _second, mut third] = cluster_at(&etcd.sandbox, 4).await;
    enable_users(&etcd, &member);
    let old = log_in(&member).await.unwrap();
    assert_eq!(write(&member, &old).await, Code::Ok);

    third.start().await;
    until("the end of the old key", async || {
        (write(&member, &old).await == Code::Unauthenticated).then_some(())
    })
    .await;
    let new = log_in(&member).await.unwrap();
    restart(&mut member, "").await;
    assert_eq!(write(&member, &new).await, Code::Ok);
    assert_eq!(write(&member, &old).await, Code::Unauthenticated);
}

#[tokio::test]
async fn unusable_options_for_tokens_stop_the_start() {
    let sandbox = Sandbox::new();
    for (options, cause) in [
        ("jot", "simple or jwt"),
        ("jwt,ttl=1m,ttl=1h", "only once"),
        ("jwt,ttl=10", "a duration"),
        ("jwt,sign-method=none", "must be one of"),
        (
            "jwt,sign-method=HS256,pub-key=certs/ca.crt",
            "needs priv-key",
        ),
        (
            "jwt,sign-method=RS256,priv-key=certs/client/tls.key",
            "openssl genrsa",
        ),
        ("jwt,sign-method=RS256,pub-key=certs/ca.crt", "pub-key must"),
        (
            "jwt,sign-method=ES256,priv-key=certs/client/tls.key,pub-key=certs/ca.crt",
            "pub-key must",
        ),
    ] {
        let mut member = sandbox.plain("a", &format!("--auth-token {options}"));
        member.spawn();
        assert_eq!(member.exited().await.code(), Some(2), "{options}");
        member.logged(cause).await;
    }
}
