//! Checks the permission for each use of a lease.
//!
//! A lease has no owner. As in etcd, a client may use a lease if it has the permission for all keys
//! that are attached to it.

use raft_kv_store::api::LeaseId;
use tokio_stream::StreamExt;
use tonic::{Request, Response, Status, Streaming, async_trait};

use super::{Caller, Credentials, Guard, Use, sent_by};
use crate::grpc::framing;
use crate::member::blocking;
use crate::proto::etcdserverpb::lease_server::Lease;
use crate::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseLeasesRequest,
    LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse, LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse,
};

impl<S> Guard<S> {
    /// Returns an error unless the caller has the permission `what` for all keys of these leases.
    /// The id 0 stands for no lease.
    pub(super) async fn may_use_leases(
        &self,
        caller: &Caller,
        what: Use,
        ids: impl IntoIterator<Item = LeaseId>,
    ) -> Result<(), Status> {
        if caller.is_root() {
            return Ok(());
        }
        let ids: Vec<LeaseId> = ids.into_iter().filter(|id| *id != 0).collect();
        if ids.is_empty() {
            return Ok(());
        }
        let (view, caller) = (self.auth.member.local_view()?, caller.clone());
        let may_use = move |id| caller.may_use_lease(what, id, &view);
        // A lease may have many keys, so they are not checked on the threads that answer requests.
        blocking(move || ids.into_iter().try_for_each(may_use)).await?
    }
}

#[async_trait]
impl<S: Lease> Lease for Guard<S> {
    type LeaseKeepAliveStream = S::LeaseKeepAliveStream;

    async fn lease_grant(
        &self,
        request: Request<LeaseGrantRequest>,
    ) -> Result<Response<LeaseGrantResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        caller.must_be_known()?;
        self.service.lease_grant(sent_by(&caller, request)).await
    }

    async fn lease_revoke(
        &self,
        request: Request<LeaseRevokeRequest>,
    ) -> Result<Response<LeaseRevokeResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        caller.must_be_known()?;
        let id = request.get_ref().id;
        self.may_use_leases(&caller, Use::Write, [id]).await?;
        self.service.lease_revoke(sent_by(&caller, request)).await
    }

    /// As in etcd, each renewal is a use of the token. The member checks the permissions.
    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        let credentials = Credentials::of(&request);
        let caller = self.auth.recent_caller(&credentials).await?;
        caller.must_be_known()?;
        let auth = self.auth.clone();
        let check = move |renewal: Result<LeaseKeepAliveRequest, Status>| {
            let caller = credentials.identify(&auth.member, auth.member.access());
            let guard = Guard::new(auth.clone(), ());
            async move {
                let (caller, renewal) = (caller?, renewal?);
                if caller.is_outdated {
                    guard
                        .may_use_leases(&caller, Use::Write, [renewal.id])
                        .await?;
                }
                Ok(renewal)
            }
        };
        let request = request.map(|renewals| framing::requests(renewals.then(check)));
        let request = sent_by(&caller, request);
        self.service.lease_keep_alive(request).await
    }

    async fn lease_time_to_live(
        &self,
        request: Request<LeaseTimeToLiveRequest>,
    ) -> Result<Response<LeaseTimeToLiveResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        caller.must_be_known()?;
        let answer = self
            .service
            .lease_time_to_live(sent_by(&caller, request))
            .await?;
        // Check the keys in the answer. An earlier check would miss a key that is attached later.
        let caller = caller.under(self.auth.member.access())?;
        let mut keys = answer.get_ref().keys.iter();
        keys.try_for_each(|key| caller.may(Use::Read, key, &[]))?;
        Ok(answer)
    }

    async fn lease_leases(
        &self,
        request: Request<LeaseLeasesRequest>,
    ) -> Result<Response<LeaseLeasesResponse>, Status> {
        let credentials = Credentials::of(&request);
        let caller = if self.auth.member.leader().borrow().is_some() {
            self.auth.current_caller(&credentials).await?
        } else {
            self.auth.recent_caller(&credentials).await?
        };
        caller.must_be_known()?;
        let answer = self.service.lease_leases(sent_by(&caller, request)).await?;
        let caller = caller.under(self.auth.member.access())?;
        let ids = answer.get_ref().leases.iter().map(|lease| lease.id);
        let ids: Vec<LeaseId> = ids.collect();
        self.may_use_leases(&caller, Use::Read, ids).await?;
        Ok(answer)
    }
}
