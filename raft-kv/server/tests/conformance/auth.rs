//! Tests of the `Auth` service. Authentication affects all clients of a server, so these tests run
//! alone.

use raft_kv_server::proto::authpb::permission::Type;
use raft_kv_server::proto::authpb::{Permission, UserAddOptions};
use raft_kv_server::proto::etcdserverpb::auth_client::AuthClient;
use raft_kv_server::proto::etcdserverpb::request_op::Request as Operation;
use raft_kv_server::proto::etcdserverpb::watch_request::RequestUnion;
use raft_kv_server::proto::etcdserverpb::{
    AuthDisableRequest, AuthEnableRequest, AuthRoleAddRequest, AuthRoleDeleteRequest,
    AuthRoleGetRequest, AuthRoleGrantPermissionRequest, AuthRoleListRequest,
    AuthRoleRevokePermissionRequest, AuthStatusRequest, AuthUserAddRequest,
    AuthUserChangePasswordRequest, AuthUserDeleteRequest, AuthUserGetRequest,
    AuthUserGrantRoleRequest, AuthUserListRequest, AuthUserRevokeRoleRequest, AuthenticateRequest,
    DeleteRangeRequest, LeaseRevokeRequest, PutRequest, RangeRequest, RequestOp, SnapshotRequest,
    TxnRequest, WatchCreateRequest, WatchRequest,
};
use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

use crate::support::{Api, alone_then, is_own_server, not_applicable, refused};

const DENIED: &str = "etcdserver: permission denied";

/// Adds a token to each request.
#[derive(Clone, Debug)]
pub(crate) struct Token(AsciiMetadataValue);

impl Interceptor for Token {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        request.metadata_mut().insert("token", self.0.clone());
        Ok(request)
    }
}

impl Token {
    pub(crate) fn new(token: &str) -> Self {
        Token(token.parse().unwrap())
    }

    /// Wraps `message` in a request that carries this token.
    pub(crate) fn with<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.metadata_mut().insert("token", self.0.clone());
        request
    }

    pub(crate) fn text(&self) -> &str {
        self.0.to_str().unwrap()
    }

    fn auth(&self, api: &Api) -> AuthClient<InterceptedService<Channel, Token>> {
        AuthClient::with_interceptor(api.channel.clone(), self.clone())
    }
}

pub(crate) async fn log_in(api: &Api, name: &str, password: &str) -> Result<Token, Status> {
    let request = AuthenticateRequest {
        name: name.into(),
        password: password.into(),
    };
    let response = api.auth().authenticate(request).await?;
    Ok(Token::new(&response.into_inner().token))
}

pub(crate) fn user(name: &str, password: &str) -> AuthUserAddRequest {
    AuthUserAddRequest {
        name: name.into(),
        password: password.into(),
        ..AuthUserAddRequest::default()
    }
}

pub(crate) fn grant_role(user: &str, role: &str) -> AuthUserGrantRoleRequest {
    AuthUserGrantRoleRequest {
        user: user.into(),
        role: role.into(),
    }
}

fn permission(api: &Api, kind: Type, from: &str, to: &str) -> Permission {
    Permission {
        perm_type: kind.into(),
        key: api.key(from),
        range_end: if to.is_empty() {
            "".into()
        } else {
            api.key(to)
        },
    }
}

pub(crate) fn grant(role: &str, perm: Permission) -> AuthRoleGrantPermissionRequest {
    AuthRoleGrantPermissionRequest {
        name: role.into(),
        perm: Some(perm),
    }
}

/// Disables authentication, and deletes all users and roles.
async fn clean_up(api: Api) {
    let status = api.auth().auth_enable(AuthEnableRequest {}).await;
    // Without a user `root`, authentication was never enabled.
    if status.is_ok() || !status.unwrap_err().message().contains("root user does not") {
        let root = log_in(&api, "root", "secret").await.unwrap();
        root.auth(&api)
            .auth_disable(AuthDisableRequest {})
            .await
            .unwrap();
    }
    let mut auth = api.auth();
    for name in auth
        .user_list(AuthUserListRequest {})
        .await
        .unwrap()
        .into_inner()
        .users
    {
        auth.user_delete(AuthUserDeleteRequest { name })
            .await
            .unwrap();
    }
    for role in auth
        .role_list(AuthRoleListRequest {})
        .await
        .unwrap()
        .into_inner()
        .roles
    {
        auth.role_delete(AuthRoleDeleteRequest { role })
            .await
            .unwrap();
    }
}

pub(crate) fn alone(test: impl AsyncFnOnce(Api)) {
    alone_then(test, clean_up);
}

/// Creates the users `root` and `reader`, and enables authentication. `reader` may read keys that
/// start with `r`, and write `w`.
async fn enable(api: &Api) -> (Token, Token) {
    let mut auth = api.auth();
    auth.user_add(user("root", "secret")).await.unwrap();
    auth.user_add(user("reader", "password")).await.unwrap();
    for name in ["root", "some"] {
        auth.role_add(AuthRoleAddRequest { name: name.into() })
            .await
            .unwrap();
    }
    auth.user_grant_role(grant_role("root", "root"))
        .await
        .unwrap();
    auth.user_grant_role(grant_role("reader", "some"))
        .await
        .unwrap();
    for perm in [
        permission(api, Type::Read, "r", "s"),
        permission(api, Type::Write, "w", ""),
    ] {
        auth.role_grant_permission(grant("some", perm))
            .await
            .unwrap();
    }
    auth.auth_enable(AuthEnableRequest {}).await.unwrap();
    let root = log_in(api, "root", "secret").await.unwrap();
    (root, log_in(api, "reader", "password").await.unwrap())
}

#[test]
fn users_and_roles_are_managed_by_name() {
    alone(async |api| {
        let mut auth = api.auth();
        for name in ["b", "a"] {
            auth.user_add(user(name, "password")).await.unwrap();
            auth.role_add(AuthRoleAddRequest { name: name.into() })
                .await
                .unwrap();
        }
        for role in ["b", "a", "b"] {
            auth.user_grant_role(grant_role("a", role)).await.unwrap();
        }
        let users = auth
            .user_list(AuthUserListRequest {})
            .await
            .unwrap()
            .into_inner()
            .users;
        let roles = auth
            .role_list(AuthRoleListRequest {})
            .await
            .unwrap()
            .into_inner()
            .roles;
        assert_eq!(
            (users, roles),
            (vec!["a".into(), "b".into()], vec!["a".into(), "b".into()])
        );
        let get = AuthUserGetRequest { name: "a".into() };
        assert_eq!(
            auth.user_get(get.clone()).await.unwrap().into_inner().roles,
            ["a", "b"]
        );
        auth.role_delete(AuthRoleDeleteRequest { role: "a".into() })
            .await
            .unwrap();
        assert_eq!(auth.user_get(get).await.unwrap().into_inner().roles, ["b"]);
    });
}

#[test]
fn a_role_has_one_permission_for_each_range() {
    alone(async |api| {
        let mut auth = api.auth();
        auth.role_add(AuthRoleAddRequest {
            name: "role".into(),
        })
        .await
        .unwrap();
        let b = permission(&api, Type::Write, "b", "c");
        let a = permission(&api, Type::Readwrite, "a", "");
        for perm in [permission(&api, Type::Read, "b", "c"), b.clone(), a.clone()] {
            auth.role_grant_permission(grant("role", perm))
                .await
                .unwrap();
        }
        let get = AuthRoleGetRequest {
            role: "role".into(),
        };
        assert_eq!(
            auth.role_get(get.clone()).await.unwrap().into_inner().perm,
            [a.clone(), b]
        );
        let revoke = |range_end| AuthRoleRevokePermissionRequest {
            role: "role".into(),
            key: api.key("b"),
            range_end,
        };
        let text = "etcdserver: permission is not granted to the role";
        let result = auth.role_revoke_permission(revoke("".into())).await;
        refused(result, Code::FailedPrecondition, text);
        auth.role_revoke_permission(revoke(api.key("c")))
            .await
            .unwrap();
        assert_eq!(auth.role_get(get).await.unwrap().into_inner().perm, [a]);
    });
}

#[test]
fn wrong_names_are_refused() {
    alone(async |api| {
        let mut auth = api.auth();
        auth.user_add(user("a", "password")).await.unwrap();
        auth.role_add(AuthRoleAddRequest { name: "a".into() })
            .await
            .unwrap();
        let condition = Code::FailedPrecondition;

        let again = auth.user_add(user("a", "password")).await;
        refused(again, condition, "etcdserver: user name already exists");
        let again = auth.role_add(AuthRoleAddRequest { name: "a".into() }).await;
        refused(again, condition, "etcdserver: role name already exists");

        let no_user = "etcdserver: user name not found";
        let no_role = "etcdserver: role name not found";
        refused(
            auth.user_get(AuthUserGetRequest { name: "b".into() }).await,
            condition,
            no_user,
        );
        let deleted = auth
            .user_delete(AuthUserDeleteRequest { name: "b".into() })
            .await;
        refused(deleted, condition, no_user);
        refused(
            auth.user_grant_role(grant_role("b", "a")).await,
            condition,
            no_user,
        );
        refused(
            auth.user_grant_role(grant_role("a", "b")).await,
            condition,
            no_role,
        );
        refused(
            auth.role_get(AuthRoleGetRequest { role: "b".into() }).await,
            condition,
            no_role,
        );
        let deleted = auth
            .role_delete(AuthRoleDeleteRequest { role: "b".into() })
            .await;
        refused(deleted, condition, no_role);
        let granted = auth.role_grant_permission(grant("b", permission(&api, Type::Read, "a", "")));
        refused(granted.await, condition, no_role);

        let request = AuthUserRevokeRoleRequest {
            name: "a".into(),
            role: "a".into(),
        };
        let text = "etcdserver: role is not granted to the user";
        refused(auth.user_revoke_role(request).await, condition, text);

        let empty = auth.user_add(user("", "password")).await;
        refused(
            empty,
            Code::InvalidArgument,
            "etcdserver: user name is empty",
        );
        let empty = auth.role_add(AuthRoleAddRequest::default()).await;
        refused(
            empty,
            Code::InvalidArgument,
            "etcdserver: role name is empty",
        );
    });
}

#[test]
fn authentication_needs_a_root_user_with_the_root_role() {
    alone(async |api| {
        let mut auth = api.auth();
        let condition = Code::FailedPrecondition;
        let text = "etcdserver: authentication is not enabled";
        refused(
            log_in(&api, "root", "secret")
                .await
                .map(tonic::Response::new),
            condition,
            text,
        );
        auth.auth_disable(AuthDisableRequest {}).await.unwrap();

        let enabled = auth.auth_enable(AuthEnableRequest {}).await;
        refused(enabled, condition, "etcdserver: root user does not exist");
        auth.user_add(user("root", "secret")).await.unwrap();
        let enabled = auth.auth_enable(AuthEnableRequest {}).await;
        refused(
            enabled,
            condition,
            "etcdserver: root user does not have root role",
        );
        auth.user_grant_role(grant_role("root", "root"))
            .await
            .unwrap();
        auth.auth_enable(AuthEnableRequest {}).await.unwrap();
    });
}

#[test]
fn a_client_needs_a_valid_token_once_authentication_is_enabled() {
    alone(async |api| {
        let (root, reader) = enable(&api).await;
        let invalid = Code::InvalidArgument;
        let text = "etcdserver: authentication failed, invalid user ID or password";
        for (name, password) in [
            ("reader", "wrong"),
            ("nobody", "password"),
            ("", ""),
            ("root", ""),
        ] {
            refused(
                log_in(&api, name, password).await.map(tonic::Response::new),
                invalid,
                text,
            );
        }
        let empty = "etcdserver: user name is empty";
        refused(api.kv().range(api.all()).await, invalid, empty);
        refused(api.kv().put(api.write("w", "")).await, invalid, empty);
        refused(
            api.auth().user_list(AuthUserListRequest {}).await,
            invalid,
            empty,
        );
        let wrong = Token::new("wrong.1");
        let result = api.kv().range(wrong.with(api.all())).await;
        refused(
            result,
            Code::Unauthenticated,
            "etcdserver: invalid auth token",
        );

        // Changing the password invalidates existing tokens.
        let request = AuthUserChangePasswordRequest {
            name: "reader".into(),
            password: "new".into(),
            ..AuthUserChangePasswordRequest::default()
        };
        root.auth(&api).user_change_password(request).await.unwrap();
        let result = api.kv().put(reader.with(api.write("w", ""))).await;
        refused(
            result,
            Code::Unauthenticated,
            "etcdserver: invalid auth token",
        );
        let reader = log_in(&api, "reader", "new").await.unwrap();
        api.kv().put(reader.with(api.write("w", ""))).await.unwrap();
    });
}

#[test]
fn a_user_reads_and_writes_only_what_its_roles_permit() {
    alone(async |api| {
        let (root, reader) = enable(&api).await;
        let range = |from: &str, to: &str| RangeRequest {
            key: api.key(from),
            range_end: if to.is_empty() {
                "".into()
            } else {
                api.key(to)
            },
            ..RangeRequest::default()
        };
        for allowed in [range("r", ""), range("r1", "r2"), range("r", "s")] {
            api.kv().range(reader.with(allowed)).await.unwrap();
        }
        let mut rest = range("r", "");
        rest.range_end = "\0".into();
        for denied in [range("w", ""), range("q", "s"), range("r", "t"), rest] {
            refused(
                api.kv().range(reader.with(denied)).await,
                Code::PermissionDenied,
                DENIED,
            );
        }
        api.kv().put(reader.with(api.write("w", ""))).await.unwrap();
        let previous = PutRequest {
            prev_kv: true,
            ..api.write("w", "")
        };
        for denied in [api.write("r", ""), api.write("w1", ""), previous] {
            refused(
                api.kv().put(reader.with(denied)).await,
                Code::PermissionDenied,
                DENIED,
            );
        }
        let delete = DeleteRangeRequest {
            key: api.key("r"),
            ..DeleteRangeRequest::default()
        };
        let result = api.kv().delete_range(reader.with(delete)).await;
        refused(result, Code::PermissionDenied, DENIED);

        // Both branches of a transaction are checked, regardless of which one runs.
        let put = |name| RequestOp {
            request: Some(Operation::RequestPut(api.write(name, ""))),
        };
        let txn = |failure| TxnRequest {
            failure,
            success: vec![put("w")],
            ..TxnRequest::default()
        };
        api.kv().txn(reader.with(txn(vec![]))).await.unwrap();
        let result = api.kv().txn(reader.with(txn(vec![put("r")]))).await;
        refused(result, Code::PermissionDenied, DENIED);

        // The root role permits everything, and a token always reflects its user's current roles.
        api.kv().put(root.with(api.write("r", ""))).await.unwrap();
        let request = AuthUserRevokeRoleRequest {
            name: "reader".into(),
            role: "some".into(),
        };
        root.auth(&api).user_revoke_role(request).await.unwrap();
        let result = api.kv().put(reader.with(api.write("w", ""))).await;
        refused(result, Code::PermissionDenied, DENIED);
    });
}

#[test]
fn a_user_watches_only_what_its_roles_permit() {
    alone(async |api| {
        let (_, reader) = enable(&api).await;
        let first = async |key: &str, token: Option<&Token>| {
            let create = WatchCreateRequest {
                key: api.key(key),
                ..WatchCreateRequest::default()
            };
            let create = WatchRequest {
                request_union: Some(RequestUnion::CreateRequest(create)),
            };
            let requests = tokio_stream::once(create);
            let request = match token {
                Some(token) => token.with(requests),
                None => Request::new(requests),
            };
            let answers = api.watch().watch(request).await.unwrap();
            let answer = answers.into_inner().message().await.unwrap().unwrap();
            assert!(answer.created);
            (answer.watch_id, answer.canceled, answer.cancel_reason)
        };
        assert_eq!(first("r", Some(&reader)).await, (0, false, String::new()));
        let denied = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
        assert_eq!(first("w", Some(&reader)).await, (-1, true, denied.into()));
        let unknown = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";
        assert_eq!(first("r", None).await, (-1, true, unknown.into()));
    });
}

#[test]
fn revoking_a_lease_needs_the_permission_to_write_its_keys() {
    alone(async |api| {
        let lease = api.grant(60).await;
        api.put_with(PutRequest {
            lease,
            ..api.write("r", "")
        })
        .await;
        let (root, reader) = enable(&api).await;
        let revoke = LeaseRevokeRequest { id: lease };
        let result = api.lease().lease_revoke(reader.with(revoke)).await;
        refused(result, Code::PermissionDenied, DENIED);
        let attach = PutRequest {
            lease,
            ..api.write("w", "")
        };
        refused(
            api.kv().put(reader.with(attach)).await,
            Code::PermissionDenied,
            DENIED,
        );
        api.lease().lease_revoke(root.with(revoke)).await.unwrap();
    });
}

#[test]
fn only_the_root_role_manages_users_and_copies_the_store() {
    alone(async |api| {
        let (root, reader) = enable(&api).await;
        let mut auth = reader.auth(&api);
        let denied = Code::PermissionDenied;
        refused(auth.user_add(user("x", "password")).await, denied, DENIED);
        refused(auth.user_list(AuthUserListRequest {}).await, denied, DENIED);
        refused(
            auth.auth_disable(AuthDisableRequest {}).await,
            denied,
            DENIED,
        );
        let get = |name: &str| AuthUserGetRequest { name: name.into() };
        refused(auth.user_get(get("root")).await, denied, DENIED);
        assert_eq!(
            auth.user_get(get("reader"))
                .await
                .unwrap()
                .into_inner()
                .roles,
            ["some"]
        );
        let get = |role: &str| AuthRoleGetRequest { role: role.into() };
        refused(auth.role_get(get("root")).await, denied, DENIED);
        assert_eq!(
            auth.role_get(get("some"))
                .await
                .unwrap()
                .into_inner()
                .perm
                .len(),
            2
        );
        let status = match api
            .maintenance()
            .snapshot(reader.with(SnapshotRequest {}))
            .await
        {
            Ok(parts) => parts.into_inner().message().await.unwrap_err(),
            Err(status) => status,
        };
        // etcd 3.5 answers with the code `UNKNOWN` and the text "auth: permission denied".
        assert!(status.message().ends_with("permission denied"), "{status}");

        let invalid = "etcdserver: invalid auth management";
        let mut auth = root.auth(&api);
        let deleted = auth
            .user_delete(AuthUserDeleteRequest {
                name: "root".into(),
            })
            .await;
        refused(deleted, Code::InvalidArgument, invalid);
        let deleted = auth
            .role_delete(AuthRoleDeleteRequest {
                role: "root".into(),
            })
            .await;
        refused(deleted, Code::InvalidArgument, invalid);
        let request = AuthUserRevokeRoleRequest {
            name: "root".into(),
            role: "root".into(),
        };
        refused(
            auth.user_revoke_role(request).await,
            Code::InvalidArgument,
            invalid,
        );
    });
}

#[test]
fn each_change_of_users_and_roles_makes_an_auth_revision() {
    alone(async |api| {
        if api.is_etcd_3_4().await {
            let status = api.auth().auth_status(AuthStatusRequest {}).await;
            assert_eq!(status.unwrap_err().code(), Code::Unimplemented);
            return not_applicable("etcd 3.4 has no `AuthStatus`");
        }
        let mut auth = api.auth();
        let status = async || {
            let status = api
                .auth()
                .auth_status(AuthStatusRequest {})
                .await
                .unwrap()
                .into_inner();
            (status.enabled, status.auth_revision)
        };
        let (enabled, before) = status().await;
        assert!(!enabled);
        auth.user_add(user("a", "password")).await.unwrap();
        auth.role_add(AuthRoleAddRequest { name: "a".into() })
            .await
            .unwrap();
        assert_eq!(status().await, (false, before + 2));
        auth.role_add(AuthRoleAddRequest { name: "a".into() })
            .await
            .unwrap_err();
        assert_eq!(status().await, (false, before + 2));
    });
}

#[test]
fn a_user_without_a_password_cannot_log_in() {
    alone(async |api| {
        let options = Some(UserAddOptions { no_password: true });
        let request = AuthUserAddRequest {
            options,
            ..user("certificate", "")
        };
        api.auth().user_add(request).await.unwrap();
        enable(&api).await;
        for password in ["", "password"] {
            log_in(&api, "certificate", password).await.unwrap_err();
        }
    });
}

#[test]
fn a_change_without_a_plain_password_does_not_let_the_empty_one_in() {
    alone(async |api| {
        if api.is_etcd_3_4().await {
            return not_applicable("etcd 3.4 has no `hashedPassword`");
        }
        let (root, _) = enable(&api).await;
        let change = |hashed: &str| AuthUserChangePasswordRequest {
            name: "reader".into(),
            password: String::new(),
            hashed_password: hashed.into(),
        };
        let hashed = root
            .auth(&api)
            .user_change_password(change("aGFzaA=="))
            .await;
        if is_own_server() {
            // etcd stores any bytes as the hash, and so locks the user out.
            let text = "etcdserver: hashedPassword must be a bcrypt hash with a cost of 4 to 16, in base64";
            refused(hashed, Code::InvalidArgument, text);
            log_in(&api, "reader", "password").await.unwrap();
            let add = AuthUserAddRequest {
                hashed_password: "aGFzaA==".into(),
                ..user("new", "")
            };
            refused(
                root.auth(&api).user_add(add).await,
                Code::InvalidArgument,
                text,
            );
        }
        log_in(&api, "reader", "").await.unwrap_err();
        root.auth(&api)
            .user_change_password(change(""))
            .await
            .unwrap();
        for password in ["", "password"] {
            log_in(&api, "reader", password).await.unwrap_err();
        }
    });
}
