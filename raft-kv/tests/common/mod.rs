//! The requests of an operator, for tests in which any of them may fail.
#![allow(dead_code)] // Each test program uses a part.

#[path = "../claims/support.rs"]
pub(crate) mod support;

use std::time::Duration;

use pb::alarm_request::AlarmAction;
use pb::cluster_client::ClusterClient;
use pb::kv_client::KvClient;
use pb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb as pb;
use tonic::transport::Channel;
use tonic::{Response, Result, Status};

/// A member that has not started yet accepts connections without answering.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A connection to one member.
#[derive(Clone)]
pub(crate) struct Client(Channel);

async fn answer<T>(call: impl Future<Output = Result<Response<T>>>) -> Result<T> {
    let result = tokio::time::timeout(TIMEOUT, call).await;
    let response = result.map_err(|_| Status::deadline_exceeded("no answer"))?;
    Ok(response?.into_inner())
}

impl Client {
    pub(crate) fn of(member: &support::Member) -> Self {
        Client(member.channel())
    }

    fn kv(&self) -> KvClient<Channel> {
        KvClient::new(self.0.clone()).max_decoding_message_size(usize::MAX)
    }

    fn maintenance(&self) -> MaintenanceClient<Channel> {
        MaintenanceClient::new(self.0.clone())
    }

    pub(crate) async fn put(&self, key: &str, value: &str) -> Result<pb::ResponseHeader> {
        let written = answer(self.kv().put(support::put(key, value))).await?;
        Ok(written.header.unwrap())
    }

    /// Reads the keys that begin with `directory` and a slash. Revision 0 is the current one.
    pub(crate) async fn list(&self, directory: &str, revision: i64) -> Result<pb::RangeResponse> {
        let range = pb::RangeRequest {
            key: format!("{directory}/").into(),
            range_end: format!("{directory}0").into(),
            revision,
            ..pb::RangeRequest::default()
        };
        answer(self.kv().range(range)).await
    }

    /// Compacts the history, and waits for the cleanup.
    pub(crate) async fn compact(&self, revision: i64) -> Result<()> {
        let request = pb::CompactionRequest {
            revision,
            physical: true,
        };
        answer(self.kv().compact(request)).await.map(drop)
    }

    pub(crate) async fn defragment(&self) -> Result<()> {
        answer(self.maintenance().defragment(pb::DefragmentRequest {}))
            .await
            .map(drop)
    }

    pub(crate) async fn back_up(&self) -> Result<Vec<u8>> {
        let mut pieces = answer(self.maintenance().snapshot(pb::SnapshotRequest {})).await?;
        let mut file = Vec::new();
        while let Some(piece) = answer(async { pieces.message().await.map(Response::new) }).await? {
            file.extend(piece.blob);
        }
        Ok(file)
    }

    pub(crate) async fn hash(&self, revision: i64) -> Result<pb::HashKvResponse> {
        answer(self.maintenance().hash_kv(pb::HashKvRequest { revision })).await
    }

    /// Clears the alarms about space, as an operator does after freeing some.
    pub(crate) async fn disarm(&self) -> Result<()> {
        let request = |action: AlarmAction, member_id| pb::AlarmRequest {
            action: action.into(),
            member_id,
            alarm: pb::AlarmType::Nospace.into(),
        };
        let mut maintenance = self.maintenance();
        for alarm in answer(maintenance.alarm(request(AlarmAction::Get, 0)))
            .await?
            .alarms
        {
            answer(maintenance.alarm(request(AlarmAction::Deactivate, alarm.member_id))).await?;
        }
        Ok(())
    }

    pub(crate) async fn members(&self) -> Result<Vec<pb::Member>> {
        let mut cluster = ClusterClient::new(self.0.clone());
        let request = pb::MemberListRequest { linearizable: true };
        Ok(answer(cluster.member_list(request)).await?.members)
    }
}
