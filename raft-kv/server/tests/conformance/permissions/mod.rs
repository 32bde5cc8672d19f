//! Makes every call as every kind of caller, through gRPC and through the JSON gateway, and
//! compares the results with the [`table`].

mod calls;
mod table;

use raft_kv_server::proto::authpb::Permission;
use raft_kv_server::proto::authpb::permission::Type;
use raft_kv_server::proto::etcdserverpb::{
    AuthEnableRequest, AuthRoleAddRequest, AuthRoleGrantPermissionRequest, LeaseGrantRequest,
    LeaseKeepAliveRequest, LeaseLeasesRequest, LeaseRevokeRequest, MemberListRequest, PutRequest,
};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;

use self::calls::{Answer, methods, through_gateway, through_grpc};
use self::table::{CALLERS, LEASE_A, LEASE_B, Row, UNUSED_LEASE, rows};
use crate::auth::{Token, alone, grant, grant_role, log_in, user};
use crate::support::{Api, TIMEOUT, is_own_server, not_applicable, revision};

/// Whether the server has the checks that etcd added in 3.5.30 and before.
async fn is_recent(api: &Api) -> bool {
    let is_recent = api.version().await >= [3, 5, 30];
    if !is_recent {
        not_applicable("etcd has these checks from 3.5.30 on");
    }
    is_recent
}

/// Creates the users of the table, and enables authentication. Returns root's token.
async fn enable(api: &Api) -> Token {
    let mut auth = api.auth();
    for name in &CALLERS[2..] {
        auth.user_add(user(name, "secret")).await.unwrap();
    }
    for name in &CALLERS[3..] {
        let role = AuthRoleAddRequest {
            name: (*name).into(),
        };
        auth.role_add(role).await.unwrap();
        auth.user_grant_role(grant_role(name, name)).await.unwrap();
    }
    for (role, kind, prefix) in [
        ("read-only", Type::Read, "a"),
        ("read-only", Type::Read, "b"),
        ("write-only", Type::Write, "a"),
        ("other-range", Type::Readwrite, "b"),
        ("read-write", Type::Readwrite, "a"),
    ] {
        let permission = Permission {
            perm_type: kind.into(),
            key: format!("{prefix}/").into(),
            range_end: format!("{prefix}0").into(),
        };
        auth.role_grant_permission(grant(role, permission))
            .await
            .unwrap();
    }
    auth.auth_enable(AuthEnableRequest {}).await.unwrap();
    let root = log_in(api, "root", "secret").await.unwrap();
    put(api, &root, "a/election/1", 0).await;
    reset_leases(api, &root).await;
    root
}

async fn put(api: &Api, token: &Token, key: &'static str, lease: i64) {
    let request = PutRequest {
        key: key.into(),
        lease,
        ..PutRequest::default()
    };
    api.kv().put(token.with(request)).await.unwrap();
}

async fn revoke_all(api: &Api, root: &Token) {
    let mut leases = api.lease();
    let all = leases.lease_leases(root.with(LeaseLeasesRequest {})).await;
    for lease in all.unwrap().into_inner().leases {
        let revoke = root.with(LeaseRevokeRequest { id: lease.id });
        // The lease of an earlier test may just have expired.
        let _ = leases.lease_revoke(revoke).await;
    }
}

/// Replaces all leases with those that the table expects.
async fn reset_leases(api: &Api, root: &Token) {
    revoke_all(api, root).await;
    for id in [LEASE_A, LEASE_B, UNUSED_LEASE] {
        let request = root.with(LeaseGrantRequest { id, ttl: 600 });
        api.lease().lease_grant(request).await.unwrap();
    }
    put(api, root, "a/leased", LEASE_A).await;
    put(api, root, "b/leased", LEASE_B).await;
}

/// The character that stands for an answer in the table.
fn character(answer: &Answer, row: &Row) -> char {
    match answer {
        Answer::Success => '+',
        Answer::Nothing => 'x',
        Answer::Error(text) if text.contains("permission denied") => '-',
        Answer::Error(text) if text.contains("user name is empty") => '?',
        Answer::Error(text) if text.contains("invalid auth token") => '!',
        Answer::Error(_) if row.may_fail => '+',
        Answer::Error(_) => 'E',
    }
}

/// Runs the table with `call`, which gets a row and a token.
async fn check_table(api: &Api, call: impl AsyncFn(&Row, Option<&str>) -> Answer) {
    let members = api
        .cluster()
        .member_list(MemberListRequest::default())
        .await;
    let peer = members.unwrap().into_inner().members[0].peer_ur_ls[0].clone();
    let root = enable(api).await;
    let mut tokens = vec![None, Some(Token::new("wrong.1"))];
    for name in &CALLERS[2..] {
        tokens.push(Some(log_in(api, name, "secret").await.unwrap()));
    }
    let now = async || {
        let found = api.kv().range(root.with(api.all())).await.unwrap();
        revision(found.get_ref().header.as_ref())
    };
    let mut wrong = Vec::new();
    for row in rows(&peer) {
        let (mut results, mut errors) = (String::new(), Vec::new());
        let changes_leases =
            row.method == "Lease/LeaseRevoke" || row.request.to_string().contains("lease");
        let mut before = now().await;
        for (token, expected) in tokens.iter().zip(row.expected.chars()) {
            if expected == '.' {
                results.push('.');
                continue;
            }
            let answer = timeout(3 * TIMEOUT, call(&row, token.as_ref().map(Token::text))).await;
            let answer = answer.unwrap_or_else(|_| Answer::Error("no answer".into()));
            let result = character(&answer, &row);
            results.push(result);
            if result == 'E' {
                errors.push(answer);
            }
            if result == '+' && changes_leases {
                reset_leases(api, &root).await;
            }
            let after = now().await;
            assert!(
                result == '+' || after == before,
                "a refused {} wrote",
                row.method
            );
            before = after;
        }
        if !is_own_server() && row.in_etcd == Some(&results[..]) {
            println!(
                "a known difference: {results} {} {}",
                row.method, row.request
            );
        } else if results != row.expected {
            let Row {
                method,
                request,
                expected,
                ..
            } = row;
            wrong.push(format!(
                "{results} instead of {expected}: {method} {request} {errors:?}"
            ));
        }
    }
    revoke_all(api, &root).await;
    assert!(wrong.is_empty(), "for {CALLERS:?}:\n{}", wrong.join("\n"));
}

#[test]
fn the_table_has_every_call() {
    let rows = rows("");
    for (name, _) in methods() {
        // The gateway lacks these calls. Health checks need no token, and a unit test has the other.
        let is_grpc_only = name.starts_with("Health/") || name == "KV/RangeStream";
        assert!(
            is_grpc_only || rows.iter().any(|row| row.method == name),
            "{name}"
        );
    }
    assert!(rows.iter().all(|row| row.expected.len() == CALLERS.len()));
}

#[test]
fn each_grpc_call_needs_the_permissions_in_the_table() {
    alone(async |api| {
        if is_recent(&api).await {
            check_table(&api, async |row, token| {
                through_grpc(&api, row, token).await
            })
            .await;
        }
    });
}

#[test]
fn each_json_call_needs_the_permissions_in_the_table() {
    alone(async |api| {
        if is_recent(&api).await {
            check_table(&api, through_gateway).await;
        }
    });
}

#[test]
fn each_renewal_on_a_stream_is_checked() {
    alone(async |api| {
        if !is_recent(&api).await {
            return;
        }
        let root = enable(&api).await;
        let writer = log_in(&api, "write-only", "secret").await.unwrap();
        let (requests, stream) = mpsc::channel(1);
        let renew = LeaseKeepAliveRequest { id: LEASE_A };
        requests.send(renew).await.unwrap();
        let stream = writer.with(ReceiverStream::new(stream));
        let answers = api.lease().lease_keep_alive(stream).await;
        let mut answers = answers.unwrap().into_inner();
        assert_eq!(answers.message().await.unwrap().unwrap().ttl, 600);

        put(&api, &root, "b/later", LEASE_A).await;
        requests.send(renew).await.unwrap();
        let refused = answers.message().await.unwrap_err();
        assert_eq!(refused.code(), Code::PermissionDenied);
        revoke_all(&api, &root).await;
    });
}

#[test]
fn a_permission_needs_a_key_and_a_range_that_is_not_empty() {
    crate::support::shared(async |api| {
        if api.is_etcd_3_4().await {
            return not_applicable("etcd 3.4 may store such permissions");
        }
        for (key, end) in [("", ""), ("", "a"), ("b", "a"), ("a", "a")] {
            let perm = Some(Permission {
                key: key.into(),
                range_end: end.into(),
                ..Permission::default()
            });
            let name = "any".to_owned();
            let request = AuthRoleGrantPermissionRequest { name, perm };
            let status = api.auth().role_grant_permission(request).await.unwrap_err();
            assert_eq!(status.message(), "etcdserver: invalid auth management");
        }
    });
}
