//! The `Maintenance` service: status, alarms, hashes, snapshots, and transfers of leadership.

use std::io::{self, Read, Seek};
use std::path::PathBuf;

use bytes::Bytes;
use prost::Message;
use raft_node::{Image, Machine};
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use crate::backup;
use crate::member::Member;
use crate::problem;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::maintenance_server::Maintenance;
use crate::state::Records;

/// The version of etcd whose API the members implement. Clients check it.
pub const VERSION: &str = "3.5.30";

/// The record with the active alarms.
pub(crate) const ALARMS: &str = "alarms";

/// The size of the pieces of a snapshot, in bytes.
const PIECE: usize = 64 << 10;

/// The `Maintenance` service of a member.
pub struct MaintenanceService {
    member: Member,
    directory: PathBuf,
}

impl MaintenanceService {
    /// Creates the service for this member. The service keeps a temporary copy of the data in
    /// `directory` while it sends a snapshot to a client.
    pub fn new(member: Member, directory: impl Into<PathBuf>) -> Self {
        let directory = directory.into();
        MaintenanceService { member, directory }
    }
}

/// The active alarms.
pub fn alarms(records: &Records) -> Vec<pb::AlarmMember> {
    records.get(ALARMS).map_or_else(Vec::new, decode)
}

/// Whether an alarm says that a member has no space left.
pub fn has_no_space(records: &Records) -> bool {
    let is_space = |alarm: &pb::AlarmMember| alarm.alarm() == pb::AlarmType::Nospace;
    alarms(records).iter().any(is_space)
}

fn decode(record: &Bytes) -> Vec<pb::AlarmMember> {
    // Decoding should not fail, because all members encode this record in the same way.
    pb::AlarmResponse::decode(record.clone()).map_or_else(|_| Vec::new(), |list| list.alarms)
}

/// Activates or deactivates an alarm. Returns whether that changed anything.
async fn set_alarm(member: &Member, alarm: pb::AlarmMember, is_on: bool) -> Result<bool, Status> {
    let mut has_changed = false;
    member
        .update(ALARMS, |record| {
            let mut alarms = record.map_or_else(Vec::new, decode);
            has_changed = alarms.contains(&alarm) != is_on;
            alarms.retain(|other| *other != alarm);
            if is_on {
                alarms.push(alarm);
            }
            let list = pb::AlarmResponse {
                header: None,
                alarms,
            };
            Ok(Some(list.encode_to_vec().into()).filter(|record: &Bytes| !record.is_empty()))
        })
        .await?;
    Ok(has_changed)
}

/// Writes a backup to an unnamed temporary file, and returns the file and its size.
fn write(image: Image, directory: &std::path::Path) -> io::Result<(std::fs::File, u64)> {
    let file = tempfile::tempfile_in(directory)?;
    let mut writer = io::BufWriter::with_capacity(1 << 20, file);
    backup::write(image, &mut writer)?;
    let mut file = writer
        .into_inner()
        .map_err(io::IntoInnerError::into_error)?;
    let size = file.stream_position()?;
    file.rewind()?;
    Ok((file, size))
}

/// Sends a file in pieces, and then its SHA-256. Ends early if the client is gone.
fn send(
    mut file: std::fs::File,
    size: u64,
    header: pb::ResponseHeader,
    client: &mpsc::Sender<Result<pb::SnapshotResponse, Status>>,
) -> io::Result<()> {
    let mut hash = Sha256::new();
    let mut remaining = size;
    let answer = |remaining_bytes, blob| {
        client.blocking_send(Ok(pb::SnapshotResponse {
            header: Some(header),
            remaining_bytes,
            blob,
            version: String::new(),
        }))
    };
    while remaining > 0 {
        let length = usize::try_from(remaining).map_or(PIECE, |remaining| remaining.min(PIECE));
        let mut piece = vec![0; length];
        file.read_exact(&mut piece)?;
        hash.update(&piece);
        remaining -= length as u64;
        if answer(remaining, piece.into()).is_err() {
            return Ok(());
        }
    }
    let _ = answer(0, Bytes::copy_from_slice(&hash.finalize()));
    Ok(())
}

#[tonic::async_trait]
impl Maintenance for MaintenanceService {
    type SnapshotStream = ReceiverStream<Result<pb::SnapshotResponse, Status>>;

    async fn alarm(
        &self,
        request: Request<pb::AlarmRequest>,
    ) -> Result<Response<pb::AlarmResponse>, Status> {
        use pb::alarm_request::AlarmAction;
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
                self.member.catch_up().await?;
                let mut alarms = alarms(&self.member.records());
                alarms.retain(wanted);
                alarms
            }
            Ok(AlarmAction::Activate) if is_known => {
                set_alarm(&self.member, alarm, true).await?;
                vec![alarm]
            }
            Ok(AlarmAction::Deactivate) if is_known => {
                let was_on = set_alarm(&self.member, alarm, false).await?;
                Vec::from_iter(was_on.then_some(alarm))
            }
            // Ignore unknown actions and alarm types, as etcd does.
            _ => Vec::new(),
        };
        let revision = self.member.local_view()?.revision();
        Ok(Response::new(pb::AlarmResponse {
            header: Some(self.member.header(revision)),
            alarms,
        }))
    }

    async fn status(
        &self,
        _: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusResponse>, Status> {
        let status = self.member.node().status().await;
        let status = status.ok_or_else(|| Status::unavailable("etcdserver: server stopped"))?;
        let view = self.member.local_view()?;
        let (total, used) = view.size().map_err(|error| problem::broken(&error))?;
        let no_leader = status
            .leader
            .is_none()
            .then(|| "etcdserver: no leader".to_owned());
        let alarms = alarms(&self.member.records());
        let alarms = alarms.iter().map(|alarm| {
            format!(
                "memberID:{} alarm:{} ",
                alarm.member_id,
                alarm.alarm().as_str_name()
            )
        });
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
            errors: no_leader.into_iter().chain(alarms).collect(),
            ..pb::StatusResponse::default()
        }))
    }

    /// The store reuses free space by itself, so there is nothing to do.
    async fn defragment(
        &self,
        _: Request<pb::DefragmentRequest>,
    ) -> Result<Response<pb::DefragmentResponse>, Status> {
        Ok(Response::new(pb::DefragmentResponse::default()))
    }

    async fn hash(
        &self,
        _: Request<pb::HashRequest>,
    ) -> Result<Response<pb::HashResponse>, Status> {
        let request = Request::new(pb::HashKvRequest { revision: 0 });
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
        let view = self.member.local_view()?;
        let now = view.revision();
        let compact_revision = view.compacted().unwrap_or(-1);
        let revision = Some(request.into_inner().revision).filter(|revision| *revision > 0);
        let hash_revision = revision.unwrap_or(now);
        // This reads all keys, so run it on a separate thread.
        let hash = tokio::task::spawn_blocking(move || view.hash(hash_revision));
        let hash = hash
            .await
            .map_err(|error| Status::internal(error.to_string()))?;
        let hash = hash.map_err(|error| problem::broken(&error))?;
        Ok(Response::new(pb::HashKvResponse {
            header: Some(self.member.header(now)),
            hash: hash.map_err(problem::refused)?,
            compact_revision,
            hash_revision,
        }))
    }

    /// Sends the state in this program's own format. etcd's own tools can store it and check its
    /// hash, but not restore it.
    async fn snapshot(
        &self,
        _: Request<pb::SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        let image = self.member.node().read(|state| {
            let image = state.image();
            image.map(|image| (image, state.reader()))
        });
        let (image, reader) = image
            .await
            .map_err(problem::failed)?
            .map_err(|error| problem::broken(&error))?;
        // The image contains password hashes. So check again whether the client needs a token:
        // authentication may have been enabled since the request was accepted.
        self.member.check_again()?;
        let revision = reader
            .view()
            .map_err(|error| problem::broken(&error))?
            .revision();
        let header = self.member.header(revision);
        let directory = self.directory.clone();
        let (client, answers) = mpsc::channel(4);
        tokio::task::spawn_blocking(move || {
            let sent =
                write(image, &directory).and_then(|(file, size)| send(file, size, header, &client));
            if let Err(error) = sent {
                let _ = client.blocking_send(Err(problem::broken(&error)));
            }
        });
        Ok(Response::new(ReceiverStream::new(answers)))
    }

    async fn move_leader(
        &self,
        request: Request<pb::MoveLeaderRequest>,
    ) -> Result<Response<pb::MoveLeaderResponse>, Status> {
        if !self.member.is_leader() {
            return Err(Status::failed_precondition("etcdserver: not leader"));
        }
        // Authentication may have been enabled since the request was accepted. `catch_up` checks
        // again whether the client needs a token.
        self.member.catch_up().await?;
        let target = request.into_inner().target_id;
        let status = self.member.node().status().await;
        if !status.is_some_and(|status| status.voters.contains(&target)) {
            return Err(Status::failed_precondition(
                "etcdserver: bad leader transferee",
            ));
        }
        self.member
            .node()
            .lead(target)
            .await
            .map_err(problem::failed)?;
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
