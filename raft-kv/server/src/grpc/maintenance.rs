//! The `Maintenance` service: status, alarms, hashes, snapshots, and transfers of leadership.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::transfer;
use crate::backup;
use crate::errors;
use crate::limits::MAX_SCANS;
use crate::member::origin::Origin;
use crate::member::watchdog::{self, alarm, pages, space};
use crate::member::{Member, blocking};
use crate::proto::VERSION;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::maintenance_server::Maintenance;
use crate::state::access::Caller;

/// How long a defragmentation waits for the newest entries.
const CATCH_UP: Duration = Duration::from_secs(2);

/// How often a backup that has to wait checks whether the member is cut off.
const CUT_OFF_POLL: Duration = Duration::from_millis(50);

/// The `Maintenance` service of a member.
pub struct MaintenanceService {
    member: Member,
    directory: PathBuf,
}

impl MaintenanceService {
    /// Creates the service for this member, whose data is in `directory`.
    pub fn new(member: Member, directory: impl Into<PathBuf>) -> Self {
        let directory = directory.into();
        MaintenanceService { member, directory }
    }

    /// The applied state, even if the member does not serve it. An operator needs its revision,
    /// size and hash to examine such a member.
    fn view(&self) -> Result<raft_kv_store::View, Status> {
        let view = self.member.reader().view();
        view.map_err(|error| errors::from_io(&error))
    }
}

/// Waits until the member has had no sign of a leader for a whole request timeout.
async fn cut_off(member: &Member) {
    let (mut last_sign, mut received) = (Instant::now(), None);
    while last_sign.elapsed() < member.config().request_timeout() {
        sleep(CUT_OFF_POLL).await;
        let status = member.node().status().await;
        // A learner never forgets a silent leader, so only the leader's messages count.
        let leader = status.as_ref().and_then(|it| it.leader);
        let now = leader.and_then(|id| Some(member.node().traffic().get(&id)?.received_bytes()));
        let has_heard = std::mem::replace(&mut received, now) != now && now.is_some();
        if has_heard || status.is_none_or(|status| may_reach_leader(&status)) {
            last_sign = Instant::now();
        }
    }
}

/// Whether the node is a voter with a leader, or is connected to a majority. The leader is then either
/// part of that majority or about to be elected, even if a slow link delays its heartbeats.
fn may_reach_leader(status: &raft_node::Status) -> bool {
    let reachable = status
        .voters
        .iter()
        .filter(|id| status.reachable.contains(id));
    status.leader.is_some() && status.voters.contains(&status.id)
        || 2 * reachable.count() > status.voters.len()
}

#[tonic::async_trait]
impl Maintenance for MaintenanceService {
    type SnapshotStream = ReceiverStream<Result<pb::SnapshotResponse, Status>>;

    async fn alarm(
        &self,
        request: Request<pb::AlarmRequest>,
    ) -> Result<Response<pb::AlarmResponse>, Status> {
        use pb::alarm_request::AlarmAction;
        let member = self.member.for_request(&request);
        let request = request.into_inner();
        let alarm = pb::AlarmMember {
            member_id: request.member_id,
            alarm: request.alarm,
        };
        let wanted = |known: &pb::AlarmMember| {
            request.alarm() == pb::AlarmType::None || known.alarm == request.alarm
        };
        let is_known =
            pb::AlarmType::try_from(request.alarm).is_ok_and(|it| it != pb::AlarmType::None);
        let alarms = match AlarmAction::try_from(request.action) {
            Ok(AlarmAction::Get) => {
                member.catch_up().await?;
                let mut alarms = alarm::reported(&member);
                alarms.retain(wanted);
                alarms
            }
            Ok(AlarmAction::Activate) if is_known => {
                alarm::raise(&member, alarm).await?;
                vec![alarm]
            }
            Ok(AlarmAction::Deactivate) if is_known => {
                space::recheck_quota(&member);
                let was_on = alarm::clear(&member, alarm).await?;
                Vec::from_iter(was_on.then_some(alarm))
            }
            // Ignore unknown actions and alarm types, as etcd does.
            _ => Vec::new(),
        };
        let revision = self.view()?.revision();
        Ok(Response::new(pb::AlarmResponse {
            header: Some(member.header(revision)),
            alarms,
        }))
    }

    async fn status(
        &self,
        _: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusResponse>, Status> {
        let sizes = pages::sizes(&self.member).await;
        let status = self.member.node().status().await;
        let status = status.ok_or_else(errors::stopped)?;
        let view = self.view()?;
        let [total, used, _] = sizes.map_err(|error| errors::from_io(&error))?;
        let no_leader = status
            .leader
            .is_none()
            .then(|| "etcdserver: no leader".to_owned());
        let alarms = alarm::reported(&self.member);
        let alarms = alarms.iter().map(|alarm| {
            format!(
                "memberID:{} alarm:{} ",
                alarm.member_id,
                alarm.alarm().as_str_name()
            )
        });
        let fault = self.member.watchdog().fault().map(|it| it.to_string());
        let fork = self.member.node().fork().map(|it| it.to_string());
        Ok(Response::new(pb::StatusResponse {
            header: Some(self.member.header(view.revision())),
            version: VERSION.to_owned(),
            db_size: total.try_into().unwrap_or(i64::MAX),
            db_size_in_use: used.try_into().unwrap_or(i64::MAX),
            leader: status.leader.unwrap_or_default(),
            raft_index: status.commit,
            raft_term: status.term,
            raft_applied_index: status.applied,
            is_learner: !status.voters.contains(&status.id),
            errors: no_leader
                .into_iter()
                .chain(alarms)
                .chain(fault)
                .chain(fork)
                .collect(),
            db_size_quota: space::quota(&self.member).map_or(-1, u64::cast_signed),
            ..pb::StatusResponse::default()
        }))
    }

    /// Returns the unused space in this member's store to the file system.
    async fn defragment(
        &self,
        request: Request<pb::DefragmentRequest>,
    ) -> Result<Response<pb::DefragmentResponse>, Status> {
        let member = self.member.for_request(&request);
        // The compaction that this call follows may have gone through another member. Without a
        // majority, free what can be freed.
        let _ = tokio::time::timeout(CATCH_UP, member.catch_up()).await;
        member.recheck_auth()?;
        // Hashes keep the file busy, so wait for them. This also admits only one call at a time.
        let scans = Arc::clone(&member.watchdog().scans);
        let slots = scans.acquire_many_owned(MAX_SCANS).await;
        let directory = self.directory.clone();
        let defragmented = blocking(move || {
            let _slots = slots;
            space::defragment(&member, &directory)
        });
        defragmented.await?.map_err(|error| {
            tracing::warn!("cannot defragment the store: {error}");
            let why = format!("etcdserver: cannot defragment the store: {error}");
            match error.kind() {
                io::ErrorKind::ResourceBusy => Status::unavailable(why),
                io::ErrorKind::StorageFull => Status::resource_exhausted(why),
                _ => errors::from_io(&error),
            }
        })?;
        Ok(Response::new(pb::DefragmentResponse::default()))
    }

    async fn hash(
        &self,
        request: Request<pb::HashRequest>,
    ) -> Result<Response<pb::HashResponse>, Status> {
        let request = request.map(|_| pb::HashKvRequest { revision: 0 });
        let answer = self.hash_kv(request).await?.into_inner();
        Ok(Response::new(pb::HashResponse {
            header: answer.header,
            hash: answer.hash,
        }))
    }

    async fn hash_kv(
        &self,
        request: Request<pb::HashKvRequest>,
    ) -> Result<Response<pb::HashKvResponse>, Status> {
        let member = self.member.for_request(&request);
        let slot = watchdog::admit(&member.watchdog().scans, "hashes").await?;
        member.recheck_auth()?;
        let view = self.view()?;
        let now = view.revision();
        let compact_revision = view.compacted().unwrap_or(-1);
        let revision = Some(request.into_inner().revision).filter(|revision| *revision > 0);
        let hash_revision = revision.unwrap_or(now);
        // The thread keeps the slot, because it goes on if the client gives up.
        let hash = blocking(move || {
            let _slot = slot;
            view.hash(hash_revision)
        });
        let hash = hash.await?.map_err(|error| errors::from_io(&error))?;
        Ok(Response::new(pb::HashKvResponse {
            header: Some(member.header(now)),
            // The checksum of no keys is 0, which JSON omits and tools take for a missing hash.
            hash: hash.map_err(errors::from_store)?.max(1),
            compact_revision,
            hash_revision,
        }))
    }

    /// Sends a [`backup`].
    async fn snapshot(
        &self,
        request: Request<pb::SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        let member = self.member.for_request(&request);
        let slot = watchdog::admit(&member.watchdog().backups, "backups").await?;
        let failing = member.clone();
        let on_failure = move |status: &Status| {
            let failures = &failing.watchdog().failed_backups;
            failures.fetch_add(1, Ordering::Relaxed);
            tracing::warn!("a backup has failed: {}", status.message());
        };
        // One attempt would end before a member has noticed that it is cut off.
        let catching_up = async {
            match member.node().catch_up().await {
                Ok(()) => Ok(()),
                Err(_) => member.node().catch_up().await.map_err(errors::from_node),
            }
        };
        // A backup matters most when the majority is lost.
        let is_local = tokio::select! {
            caught_up = catching_up => caught_up.inspect_err(&on_failure).map(|()| false)?,
            () = cut_off(&member) => true,
        };
        let source = member.node().read_stale(|state| {
            let revision = state.reader().view()?.revision();
            let locked_out = backup::users_locked_out_of_etcd(state);
            io::Result::Ok((backup::Source::of(state)?, revision, locked_out))
        });
        let source = source.await.map_err(errors::from_node)?;
        let (mut source, revision, locked_out) = source.map_err(|error| errors::from_io(&error))?;
        source.is_cut_off = is_local;
        // The image contains password hashes, and the permissions may have changed since the
        // request was accepted.
        member.recheck_auth()?;
        if let Origin::User(login) = member.origin() {
            Caller::with(member.access(), Some(login.clone()))?.must_be_root()?;
        }
        if is_local {
            if member.may_have_outdated_users() {
                return Err(errors::no_leader());
            }
            let local = &member.watchdog().local_backups;
            local.fetch_add(1, Ordering::Relaxed);
            tracing::warn!("this member can reach no leader, so its backup may be behind");
        }
        if !locked_out.is_empty() {
            tracing::info!(
                users = ?locked_out,
                "if this backup is restored to etcd, some users will need a new password"
            );
        }
        let write = move |client: &mut transfer::Outlet| {
            let _slot = slot;
            let backup = client.measure(|to| backup::Prepared::new(source, to))?;
            backup.write(client)
        };
        let header = member.header(revision);
        Ok(Response::new(transfer::start(header, write, on_failure)))
    }

    async fn move_leader(
        &self,
        request: Request<pb::MoveLeaderRequest>,
    ) -> Result<Response<pb::MoveLeaderResponse>, Status> {
        let member = self.member.for_request(&request);
        if !member.is_leader() {
            return Err(Status::failed_precondition("etcdserver: not leader"));
        }
        // Authentication may have been enabled since the request was accepted. `catch_up` checks
        // again whether the client needs a token.
        member.catch_up().await?;
        let target = request.into_inner().target_id;
        let status = member.node().status().await;
        if !status.is_some_and(|status| status.voters.contains(&target)) {
            return Err(Status::failed_precondition(
                "etcdserver: bad leader transferee",
            ));
        }
        member
            .node()
            .lead(target)
            .await
            .map_err(errors::from_node)?;
        Ok(Response::new(pb::MoveLeaderResponse::default()))
    }

    async fn downgrade(
        &self,
        _: Request<pb::DowngradeRequest>,
    ) -> Result<Response<pb::DowngradeResponse>, Status> {
        Err(Status::unimplemented(
            "etcdserver: downgrade is not supported: there is only one version of the data format",
        ))
    }
}
