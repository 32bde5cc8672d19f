//! The `Lease` service: keys that live only as long as a client renews their lease.
//!
//! The leader keeps the time of leases, but clients renew them on any member. The member passes
//! them on to the leader in batches, through the peer port.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use raft_kv_store::api::{self};
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming, async_trait};

use super::framing::BoxStream;
use crate::errors;
use crate::limits::MAX_RENEWALS;
use crate::member::Member;
use crate::member::leases::grant;
use crate::proto::etcdserverpb::lease_server::Lease;
use crate::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse, LeaseStatus,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};

/// The `Lease` service of one member.
#[derive(Clone)]
pub struct LeaseService {
    member: Member,
}

impl LeaseService {
    /// Serves the leases of this member.
    pub fn new(member: Member) -> Self {
        LeaseService { member }
    }
}

#[async_trait]
impl Lease for LeaseService {
    type LeaseKeepAliveStream = BoxStream<LeaseKeepAliveResponse>;

    async fn lease_grant(
        &self,
        request: Request<LeaseGrantRequest>,
    ) -> Result<Response<LeaseGrantResponse>, Status> {
        let member = self.member.for_request(&request);
        let request = request.into_inner();
        let granted = grant(&member, request.id, request.ttl).await?;
        Ok(Response::new(granted))
    }

    async fn lease_revoke(
        &self,
        request: Request<LeaseRevokeRequest>,
    ) -> Result<Response<LeaseRevokeResponse>, Status> {
        let member = self.member.for_request(&request);
        let revoke = api::Command::Revoke(request.get_ref().id);
        let (revision, _) = member.write(revoke).await?;
        Ok(Response::new(LeaseRevokeResponse {
            header: Some(member.header(revision)),
        }))
    }

    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        let member = self.member.for_request(&request);
        Ok(Response::new(keep_alive(&member, request.into_inner())))
    }

    async fn lease_time_to_live(
        &self,
        request: Request<LeaseTimeToLiveRequest>,
    ) -> Result<Response<LeaseTimeToLiveResponse>, Status> {
        let member = self.member.for_request(&request);
        let request = request.into_inner();
        let view = member.view().await?;
        let lease = view.lease(request.id);
        let lease = lease.map_err(|error| errors::from_io(&error))?;
        let left = member.lease_queues().time_left(request.id).await?;
        let mut response = LeaseTimeToLiveResponse {
            header: Some(member.header(view.revision())),
            id: request.id,
            ttl: -1,
            ..LeaseTimeToLiveResponse::default()
        };
        if let (Some(lease), Some(left)) = (lease, left) {
            response.ttl = left;
            response.granted_ttl = lease.ttl;
            if request.keys {
                response.keys = lease.keys;
            }
        }
        Ok(Response::new(response))
    }

    async fn lease_leases(
        &self,
        request: Request<LeaseLeasesRequest>,
    ) -> Result<Response<LeaseLeasesResponse>, Status> {
        let member = self.member.for_request(&request);
        // etcd always answers from the member's own state. Here, that is only the last resort.
        let view = if member.leader().borrow().is_some() {
            member.view().await?
        } else {
            member.local_view()?
        };
        let leases = view.leases().map_err(|error| errors::from_io(&error))?;
        Ok(Response::new(LeaseLeasesResponse {
            header: Some(member.header(view.revision())),
            leases: leases.into_iter().map(|id| LeaseStatus { id }).collect(),
        }))
    }
}

/// Renews the leases that a client asks for, in order. An error in `requests` ends the answers.
pub fn keep_alive(
    member: &Member,
    mut requests: impl tokio_stream::Stream<Item = Result<LeaseKeepAliveRequest, Status>>
    + Send
    + Unpin
    + 'static,
) -> BoxStream<LeaseKeepAliveResponse> {
    let (answers, answered) = mpsc::channel(MAX_RENEWALS);
    let queues = member.lease_queues().clone();
    let origin = Arc::new(member.origin().clone());
    tokio::spawn(async move {
        // Ends when the client sends no more requests, or disconnects.
        while let Ok(answer) = answers.reserve().await
            && let Some(request) = requests.next().await
        {
            let id = match request {
                Ok(request) => request.id,
                Err(status) => return answer.send(Err(status)),
            };
            answer.send(Ok((id, queues.renew(id, Arc::clone(&origin)).await)));
        }
    });
    let member = member.clone();
    let renewed = ReceiverStream::new(answered).then(|renewal| async move {
        let (id, pending) = renewal?;
        Ok((id, pending.seconds().await?.unwrap_or(0)))
    });
    Box::pin(renewed.map(move |renewed: Result<_, Status>| {
        let (id, ttl) = renewed?;
        let revision = member.local_view()?.revision();
        Ok(LeaseKeepAliveResponse {
            header: Some(member.header(revision)),
            id,
            ttl,
        })
    }))
}
