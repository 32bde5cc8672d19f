//! Permissions hold across crashes and snapshots.

mod joining;
mod pages;
mod watches;

use raft_kv_server::proto::etcdserverpb::auth_client::AuthClient;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::{
    AuthEnableRequest, AuthUserAddRequest, AuthUserDeleteRequest, AuthUserGrantRoleRequest,
    AuthenticateRequest, RangeRequest,
};
use tokio::task::JoinSet;
use tonic::{Code, Request};

use crate::support::{Member, Sandbox, http, until};

/// Starts two members, which have no quorum without each other, and writes the key `secret`.
async fn pair(sandbox: &Sandbox) -> [Member; 2] {
    let mut first = sandbox.plain("a", "");
    first.start().await;
    let mut second = sandbox.plain("b", &format!("--join {}", first.client));
    second.start().await;
    first.put("secret", "1").await;
    [first, second]
}

/// Gives each of the users the role `root`, and enables authentication.
async fn enable(member: &Member, users: &[&str]) {
    let mut auth = AuthClient::new(member.channel());
    for name in users {
        let user = AuthUserAddRequest {
            name: (*name).into(),
            password: "password".into(),
            ..AuthUserAddRequest::default()
        };
        auth.user_add(user).await.unwrap();
        let (user, role) = ((*name).into(), "root".into());
        let grant = AuthUserGrantRoleRequest { user, role };
        auth.user_grant_role(grant).await.unwrap();
    }
    auth.auth_enable(AuthEnableRequest {}).await.unwrap();
}

async fn log_in(member: &Member, name: &str) -> String {
    let (name, password) = (name.into(), "password".into());
    let mut auth = AuthClient::new(member.channel());
    let answer = auth
        .authenticate(AuthenticateRequest { name, password })
        .await;
    answer.unwrap().into_inner().token
}

fn request<T>(message: T, token: Option<&str>) -> Request<T> {
    let mut request = Request::new(message);
    if let Some(token) = token {
        request
            .metadata_mut()
            .insert("token", token.parse().unwrap());
    }
    request
}

/// Reads `secret` from the member's own state, and returns the number of keys.
async fn read(member: &Member, token: Option<&str>) -> Result<i64, Code> {
    let range = RangeRequest {
        key: "secret".into(),
        serializable: true,
        ..RangeRequest::default()
    };
    let found = KvClient::new(member.channel())
        .range(request(range, token))
        .await;
    found
        .map(|found| found.get_ref().count)
        .map_err(|status| status.code())
}

async fn status(member: &Member, request: &str) -> Option<u16> {
    let answer = http(&member.connections, &member.client, request, "").await;
    answer.ok().map(|(status, _)| status)
}

/// Kills both members, and starts only the first one again.
async fn crash(members: &mut [Member; 2]) {
    members.iter_mut().for_each(Member::kill);
    members[0].spawn();
    until("the client port", async || {
        let health = status(&members[0], "GET /health?serializable=true").await;
        health.filter(|status| *status == 200)
    })
    .await;
}

#[tokio::test]
async fn a_crash_does_not_undo_the_enabling_of_authentication() {
    let sandbox = Sandbox::new();
    let mut members = pair(&sandbox).await;
    enable(&members[0], &["root"]).await;
    crash(&mut members).await;
    let others = async |path| status(&members[0], path).await;
    let answers = tokio::join!(
        read(&members[0], None),
        others("POST /v3/maintenance/snapshot"),
        others("POST /v3/cluster/member/list"),
    );
    assert_eq!(answers, (Err(Code::Unavailable), Some(503), Some(503)));

    members[1].start().await;
    let token = log_in(&members[1], "root").await;
    assert_eq!(read(&members[0], Some(&token)).await, Ok(1));
    // A member that has caught up once needs no quorum for local reads.
    members[1].kill();
    assert_eq!(read(&members[0], Some(&token)).await, Ok(1));
    assert_eq!(read(&members[0], None).await, Err(Code::InvalidArgument));
}

#[tokio::test]
async fn a_crash_does_not_bring_a_deleted_user_back() {
    let sandbox = Sandbox::new();
    let mut members = pair(&sandbox).await;
    enable(&members[0], &["root", "former"]).await;
    let root = log_in(&members[0], "root").await;
    let former = log_in(&members[0], "former").await;
    let name = "former".into();
    let delete = request(AuthUserDeleteRequest { name }, Some(&root));
    let mut auth = AuthClient::new(members[0].channel());
    auth.user_delete(delete).await.unwrap();
    crash(&mut members).await;
    assert_eq!(
        read(&members[0], Some(&former)).await,
        Err(Code::Unavailable)
    );
}

#[tokio::test]
async fn without_users_a_restarted_member_needs_no_quorum_for_local_reads() {
    let sandbox = Sandbox::new();
    let mut members = pair(&sandbox).await;
    // This write stores the commit index of the previous one.
    members[0].put("later", "1").await;
    crash(&mut members).await;
    assert_eq!(read(&members[0], None).await, Ok(1));
}

#[tokio::test]
async fn an_added_member_and_health_checks_need_no_token() {
    let sandbox = Sandbox::new();
    let mut first = sandbox.plain("a", "");
    first.start().await;
    first.put("secret", "1").await;
    enable(&first, &["root"]).await;
    assert_eq!(
        status(&first, "POST /v3/cluster/member/list").await,
        Some(400)
    );

    let mut second = sandbox.plain("b", &format!("--join {}", first.client));
    joining::add(&first, &second, false).await;
    second.start().await;
    assert_eq!(read(&second, None).await, Err(Code::InvalidArgument));
    let token = log_in(&second, "root").await;
    assert_eq!(read(&second, Some(&token)).await, Ok(1));
    for path in ["/readyz", "/livez", "/metrics"] {
        until(path, async || {
            let page = second.probe(path).await.ok();
            page.filter(|(status, _)| *status == 200)
        })
        .await;
    }
}

#[tokio::test]
async fn the_queue_of_logins_is_limited_in_bytes() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    enable(&member, &["root"]).await;
    // These are far fewer requests than the queue has places.
    until("a refused login", async || {
        let mut logins = JoinSet::new();
        for _ in 0..12 {
            let (name, password) = ("root".into(), "x".repeat(1_500_000));
            let mut auth = AuthClient::new(member.channel());
            logins.spawn(async move {
                auth.authenticate(AuthenticateRequest { name, password })
                    .await
            });
        }
        let mut refusals = logins.join_all().await.into_iter().map(Result::unwrap_err);
        refusals.find(|status| status.code() == Code::ResourceExhausted)
    })
    .await;
    member.logged("too many passwords are waiting").await;
    let metric = r#"raft_kv_limit_reached_total{limit="logins"}"#;
    assert!(member.metric(metric).await >= Some(1.0));
    log_in(&member, "root").await;
}
