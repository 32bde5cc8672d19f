//! Changes of permissions and leases that overtake a request after its first check.

use raft_node::Machine;
use tokio::sync::Notify;
use tonic::async_trait;

use super::*;
use crate::proto::etcdserverpb::lease_client::LeaseClient;
use crate::proto::etcdserverpb::lease_server::LeaseServer;
use crate::proto::etcdserverpb::{
    AuthUserDeleteRequest, CompactionRequest, CompactionResponse, DeleteRangeRequest,
    DeleteRangeResponse, LeaseKeepAliveRequest, PutResponse, RangeRequest, RangeResponse,
    TxnResponse,
};
use crate::state::checked::Checked;
use crate::state::{Command, Output, RecordUpdate, RecordUpdateResult, State};

/// A member with authentication. `user` may read and write the prefix `a/`.
struct Setup {
    member: Member,
    auth: Auth,
    service: AuthService,
    root: String,
    user: String,
    _directory: tempfile::TempDir,
}

impl Setup {
    async fn new() -> Self {
        let (member, directory) = member().await;
        let auth = Auth::new(member.clone());
        let service = AuthService::new(auth.clone());
        add_user(&service, "root", "root").await;
        add_user(&service, "user", "role").await;
        let request = Request::new(grant("a/".into(), "a0".into()));
        let granted = service.role_grant_permission(request).await;
        granted.expect("the role exists");
        let enable = service.auth_enable(Request::new(AuthEnableRequest {}));
        enable.await.expect("root exists");
        let risen = async {
            while member.cluster_version() < crate::formats::HEADERS_SINCE_VERSION {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        timeout(TIMEOUT, risen).await.expect("the version rises");
        Setup {
            root: log_in(&service, "root").await,
            user: log_in(&service, "user").await,
            member,
            auth,
            service,
            _directory: directory,
        }
    }

    /// Returns a handle for a request of `user` that the guard has accepted.
    async fn accept(&self) -> Member {
        let request = with_token((), &self.user);
        let caller = self.auth.caller(request.metadata()).await;
        let caller = caller.expect("the token is valid");
        self.member.for_request(&sent_by(&caller, request))
    }

    /// Writes a key as the member itself.
    async fn write(&self, key: &'static str, lease: i64) {
        let written = self.member.write(attach(key, lease)).await;
        written.expect("the lease exists");
    }

    async fn revoke_role(&self) {
        let (name, role) = ("user".to_owned(), "role".to_owned());
        let request = with_token(AuthUserRevokeRoleRequest { name, role }, &self.root);
        let revoked = self.service.user_revoke_role(request).await;
        revoked.expect("the role was granted");
    }
}

fn grant(key: Bytes, range_end: Bytes) -> AuthRoleGrantPermissionRequest {
    let perm_type = Type::Readwrite.into();
    AuthRoleGrantPermissionRequest {
        name: "role".into(),
        perm: Some(Permission {
            perm_type,
            key,
            range_end,
        }),
    }
}

fn attach(key: &'static str, lease: i64) -> api::Command {
    api::Command::Put(api::Put {
        key: key.into(),
        lease,
        ..api::Put::default()
    })
}

#[tokio::test]
async fn a_write_is_checked_again_when_it_is_applied() {
    let setup = Setup::new().await;
    let member = &setup.member;
    leases::grant(member, 1, 600).await.expect("a new lease");
    let user = setup.accept().await;
    let refusal = async |command| user.write(command).await.err().map(|it| it.code());
    assert_eq!(refusal(attach("a/1", 1)).await, None);
    setup.write("secret", 1).await;
    let denied = Some(Code::PermissionDenied);
    assert_eq!(refusal(api::Command::Revoke(1)).await, denied);
    assert_eq!(refusal(attach("a/2", 1)).await, denied);
    assert_eq!(refusal(attach("a/2", 0)).await, None);

    setup.revoke_role().await;
    assert_eq!(refusal(attach("a/3", 0)).await, denied);
    assert_eq!(refusal(api::Command::Grant(2, 600)).await, None);
    let delete = AuthUserDeleteRequest {
        name: "user".into(),
    };
    let deleted = setup.service.user_delete(with_token(delete, &setup.root));
    deleted.await.expect("the user exists");
    let must_log_in = Some(Code::InvalidArgument);
    assert_eq!(refusal(api::Command::Grant(3, 600)).await, must_log_in);
    let view = member.view().await.expect("the member runs");
    let lease = view.lease(1).expect("the store works").expect("it lives");
    assert_eq!(lease.keys, ["a/1", "secret"]);
    member.node().stop().await;
}

#[tokio::test]
async fn a_write_from_before_a_pause_of_authentication_has_no_effect_after_it() {
    let setup = Setup::new().await;
    let accepted = setup.accept().await;
    let disable = with_token(AuthDisableRequest {}, &setup.root);
    assert_eq!(code(setup.service.auth_disable(disable).await), Code::Ok);
    let enable = Request::new(AuthEnableRequest {});
    assert_eq!(code(setup.service.auth_enable(enable).await), Code::Ok);
    let refusal = accepted.write(attach("a/1", 0)).await.unwrap_err();
    assert_eq!(refusal.message(), errors::auth_changed().message());
    setup.member.node().stop().await;
}

#[tokio::test]
async fn only_a_refusal_makes_the_guard_ask_the_cluster() {
    let setup = Setup::new().await;
    let keys = Guard::new(setup.auth.clone(), KvService::new(setup.member.clone()));
    setup.member.node().stop().await;
    // The service finds this mistake without the cluster.
    for (key, expected) in [("a/1", Code::InvalidArgument), ("b", Code::Unavailable)] {
        let invalid = PutRequest {
            value: "1".into(),
            ignore_value: true,
            ..put(key)
        };
        assert_eq!(
            code(keys.put(with_token(invalid, &setup.user)).await),
            expected
        );
    }
}

/// A state with authentication and the user `user`, who has no roles.
fn state_with_user(version: u32) -> (State, Login) {
    let mut access = Access::locked();
    access.add_user("user", None).expect("a new user");
    let record = encode(&access).expect("it can be serialized");
    let mut state = State::new();
    state.set_cluster_version(version);
    state.apply(Command::Extra(RecordUpdate {
        expected: Vec::new(),
        changes: vec![(AUTH_RECORD.to_owned(), Some(record))],
    }));
    let (name, since) = ("user".to_owned(), access.revision);
    (state, Login { name, since })
}

#[test]
fn a_check_sees_the_earlier_commands_of_its_batch() {
    let (mut state, user) = state_with_user(2);
    let command = api::Command::Revoke(1);
    let revoke = Checked { user, command }.encode().expect("it is small");
    state.apply(api::Command::Grant(1, 60).into());
    state.apply(attach("secret", 1).into());
    let denied = Output::Extra(RecordUpdateResult::Unexpected);
    assert_eq!(state.apply(revoke.clone()), denied);
    state.apply(attach("secret", 0).into());
    assert!(matches!(state.apply(revoke), Output::Store(outcome) if outcome.result.is_ok()));
}

#[test]
fn a_checked_command_keeps_its_encoding_and_has_no_effect_in_version_1() {
    let (mut state, user) = state_with_user(1);
    let command = api::Command::Grant(1, 60);
    let grant = Checked { user, command }.encode().expect("it is small");
    let bytes = b"\x04\0\0\0\0\0\0\0user\x02\0\0\0\0\0\0\0\
        \x04\0\0\0\x01\0\0\0\0\0\0\0\x3c\0\0\0\0\0\0\0";
    let pinned = RecordUpdate {
        expected: Vec::new(),
        changes: vec![("\0checked".to_owned(), Some(Bytes::from_static(bytes)))],
    };
    assert_eq!(grant, Command::Extra(pinned));
    assert_eq!(
        state.apply(grant),
        Output::Extra(RecordUpdateResult::TooLarge)
    );
}

/// A service whose reads wait until they are told to continue.
#[derive(Default)]
struct Slow {
    has_begun: Notify,
    may_end: Notify,
}

impl Slow {
    async fn answer<T: Default>(&self) -> Result<Response<T>, Status> {
        self.has_begun.notify_one();
        self.may_end.notified().await;
        Ok(Response::new(T::default()))
    }
}

#[async_trait]
impl Kv for Slow {
    async fn range(&self, _: Request<RangeRequest>) -> Result<Response<RangeResponse>, Status> {
        self.answer().await
    }

    async fn put(&self, _: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        self.answer().await
    }

    async fn delete_range(
        &self,
        _: Request<DeleteRangeRequest>,
    ) -> Result<Response<DeleteRangeResponse>, Status> {
        self.answer().await
    }

    async fn txn(&self, _: Request<TxnRequest>) -> Result<Response<TxnResponse>, Status> {
        self.answer().await
    }

    async fn compact(
        &self,
        _: Request<CompactionRequest>,
    ) -> Result<Response<CompactionResponse>, Status> {
        self.answer().await
    }
}

#[tokio::test]
async fn a_read_is_checked_again_when_its_answer_is_ready() {
    let setup = Setup::new().await;
    let [ranges, txns] = [(); 2].map(|()| Guard::new(setup.auth.clone(), Slow::default()));
    let range = RangeRequest {
        key: "a/1".into(),
        serializable: true,
        ..RangeRequest::default()
    };
    let request = Some(Operation::RequestRange(range.clone()));
    let txn = TxnRequest {
        success: vec![RequestOp { request }],
        ..TxnRequest::default()
    };
    let overtake = async {
        ranges.service.has_begun.notified().await;
        txns.service.has_begun.notified().await;
        setup.revoke_role().await;
        ranges.service.may_end.notify_one();
        txns.service.may_end.notify_one();
    };
    let range = ranges.range(with_token(range, &setup.user));
    let txn = txns.txn(with_token(txn, &setup.user));
    let (range, txn, ()) = tokio::join!(range, txn, overtake);
    assert_eq!([code(range), code(txn)], [Code::PermissionDenied; 2]);
    setup.member.node().stop().await;
}

#[tokio::test]
async fn waiting_clients_observers_and_renewals_end_when_their_permission_is_revoked() {
    let setup = Setup::new().await;
    let (member, auth) = (&setup.member, &setup.auth);
    leases::grant(member, 1, 600).await.expect("a new lease");
    leases::grant(member, 2, 600).await.expect("a new lease");
    setup.write("a/line/1", 1).await;
    let name = Bytes::from("a/line");

    let elections = Guard::new(auth.clone(), ElectionService::new(member.clone()));
    let observe = with_token(LeaderRequest { name: name.clone() }, &setup.user);
    let mut observed = elections
        .observe(observe)
        .await
        .expect("permitted")
        .into_inner();
    observed.next().await.expect("an answer").expect("a leader");

    let leases = Guard::new(
        auth.clone(),
        crate::grpc::lease::LeaseService::new(member.clone()),
    );
    let (renew, renewals) = tokio::sync::mpsc::channel(1);
    let renewals = with_token(
        tokio_stream::wrappers::ReceiverStream::new(renewals),
        &setup.user,
    );
    let mut client = LeaseClient::new(LeaseServer::new(leases));
    let renewed = client.lease_keep_alive(renewals).await;
    let mut renewed = renewed.expect("permitted").into_inner();
    let mut renew = async || {
        let sent = renew.send(LeaseKeepAliveRequest { id: 1 }).await;
        sent.expect("the stream is open");
        renewed.message().await.err().map(|status| status.code())
    };
    assert_eq!(renew().await, None);

    let locks = Guard::new(auth.clone(), LockService::new(member.clone()));
    let mut progress = member.reader().progress();
    let lock = locks.lock(with_token(LockRequest { name, lease: 2 }, &setup.user));
    let revoke = async {
        progress
            .changed()
            .await
            .expect("the client enters the line");
        setup.revoke_role().await;
    };
    let (locked, ()) = tokio::join!(timeout(TIMEOUT, lock), revoke);
    assert_eq!(code(locked.expect("in time")), Code::PermissionDenied);
    let end = timeout(TIMEOUT, observed.next()).await.expect("in time");
    let end = end.expect("an error").expect_err("not permitted");
    assert_eq!(end.code(), Code::PermissionDenied);
    assert_eq!(renew().await, Some(Code::PermissionDenied));
    member.node().stop().await;
}

#[tokio::test]
async fn a_watch_that_began_while_authentication_was_paused_ends_with_the_pause() {
    let setup = Setup::new().await;
    let watches = Guard::new(setup.auth.clone(), WatchService::new(setup.member.clone()));
    let (requests, stream) = tokio::sync::mpsc::channel(1);
    let stream = tokio_stream::wrappers::ReceiverStream::new(stream);
    let answers = WatchClient::new(WatchServer::new(watches))
        .watch(stream)
        .await;
    let mut answers = answers.expect("the stream opens").into_inner();

    let disable = with_token(AuthDisableRequest {}, &setup.root);
    setup.service.auth_disable(disable).await.expect("root may");
    let request_union = Some(RequestUnion::CreateRequest(WatchCreateRequest {
        key: "secret".into(),
        ..WatchCreateRequest::default()
    }));
    let sent = requests.send(WatchRequest { request_union }).await;
    sent.expect("the stream is open");
    let created = answers.message().await.expect("no error");
    assert!(created.is_some_and(|answer| !answer.canceled));

    let enable = setup
        .service
        .auth_enable(Request::new(AuthEnableRequest {}));
    enable.await.expect("root exists");
    setup.write("secret", 0).await;
    let end = timeout(TIMEOUT, answers.message()).await.expect("in time");
    assert_eq!(end.expect_err("no token").code(), Code::Unavailable);
    setup.member.node().stop().await;
}

#[tokio::test]
async fn authentication_can_be_switched_when_there_is_no_room_for_more_permissions() {
    let setup = Setup::new().await;
    // Fills the record with ever smaller permissions. In JSON, each byte of these keys takes four.
    for size in (6..18).rev().map(|power| 1 << power) {
        let request = with_token(grant(vec![200; size].into(), Bytes::new()), &setup.root);
        let granted = code(setup.service.role_grant_permission(request).await);
        assert!(
            matches!(granted, Code::Ok | Code::ResourceExhausted),
            "{granted}"
        );
    }
    let request = with_token(grant(vec![201; 128].into(), Bytes::new()), &setup.root);
    let granted = setup.service.role_grant_permission(request).await;
    assert_eq!(code(granted), Code::ResourceExhausted);
    let disable = with_token(AuthDisableRequest {}, &setup.root);
    assert_eq!(code(setup.service.auth_disable(disable).await), Code::Ok);
    let enable = setup
        .service
        .auth_enable(Request::new(AuthEnableRequest {}));
    assert_eq!(code(enable.await), Code::Ok);
    setup.member.node().stop().await;
}

#[test]
fn a_snapshot_publishes_its_permissions_before_its_keys() {
    // Many roles take long to decode, which gives the reader below time to see a wrong order.
    let mut access = Access::locked();
    for number in 0..30_000 {
        access.add_role(&number.to_string()).expect("a new role");
    }
    let record = encode(&access).expect("it can be serialized");
    let mut leader = State::new();
    leader.apply(Command::Extra(RecordUpdate {
        expected: Vec::new(),
        changes: vec![(AUTH_RECORD.to_owned(), Some(record))],
    }));
    leader.apply(attach("secret", 0).into());
    leader.end_batch().expect("memory does not fail");
    let mut image = Vec::new();
    let written = leader.image().and_then(|write| write(&mut image));
    written.expect("memory does not fail");

    let follower = State::new();
    let (reader, access) = (follower.reader(), follower.access());
    let restoring = std::thread::spawn(move || follower.restore_over(&mut &image[..]));
    while reader.view().expect("the store is open").revision() == 1 {
        std::thread::yield_now();
    }
    assert!(access.get().enabled);
    restoring
        .join()
        .expect("no panic")
        .expect("the image is valid");
}

#[tokio::test]
async fn a_backup_is_refused_if_its_sender_is_no_longer_root() {
    use crate::grpc::maintenance::MaintenanceService;
    use crate::proto::etcdserverpb::SnapshotRequest;
    use crate::proto::etcdserverpb::maintenance_server::Maintenance;

    let setup = Setup::new().await;
    let service = MaintenanceService::new(setup.member.clone(), "unused");
    // Without a guard, the service gets a request that an outdated member has accepted.
    for (token, expected) in [
        (&setup.root, Code::Ok),
        (&setup.user, Code::PermissionDenied),
    ] {
        let request = with_token(SnapshotRequest {}, token);
        let caller = setup.auth.local_caller(request.metadata());
        let request = sent_by(&caller.expect("the token is valid"), request);
        assert_eq!(code(service.snapshot(request).await), expected);
    }
    setup.member.node().stop().await;
}
