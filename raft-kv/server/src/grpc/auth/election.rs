//! Checks the permission for each request of an election.

use std::sync::Arc;

use bytes::Bytes;
use tonic::{Request, Response, Status, async_trait};

use super::guard::{READ_AND_WRITE, may_queue};
use super::stream::while_permitted;
use super::{Access, Caller, Credentials, Guard, Use, sent_by};
use crate::errors;
use crate::grpc::framing::{BoxStream, with_next_body};
use crate::proto::v3electionpb::election_server::Election;
use crate::proto::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse,
};

#[async_trait]
impl<S: Election> Election for Guard<S> {
    type ObserveStream = BoxStream<LeaderResponse>;

    async fn campaign(
        &self,
        request: Request<CampaignRequest>,
    ) -> Result<Response<CampaignResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        let campaign = request.get_ref();
        let name = campaign.name.clone();
        may_queue(&caller, &READ_AND_WRITE, &name)?;
        self.may_use_leases(&caller, Use::Write, [campaign.lease])
            .await?;
        let waiting = self.service.campaign(sent_by(&caller, request));
        self.wait_in_queue(caller, name, waiting).await
    }

    async fn proclaim(
        &self,
        request: Request<ProclaimRequest>,
    ) -> Result<Response<ProclaimResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        caller.must_be_known()?;
        if let Some(leader) = &request.get_ref().leader {
            may_lead(&caller, &leader.key)?;
            self.may_use_leases(&caller, Use::Write, [leader.lease])
                .await?;
        }
        self.service.proclaim(sent_by(&caller, request)).await
    }

    async fn leader(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<LeaderResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        let name = request.get_ref().name.clone();
        let check = |caller: &Caller| may_queue(caller, &[Use::Read], &name);
        check(&caller)?;
        let answer = self.service.leader(sent_by(&caller, request)).await?;
        self.auth.recheck_auth(&caller, check)?;
        Ok(answer)
    }

    async fn observe(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        let name = request.get_ref().name.clone();
        may_queue(&caller, &[Use::Read], &name)?;
        let answers = self.service.observe(sent_by(&caller, request)).await?;
        let condition = Arc::new(move |access: Arc<Access>| {
            if access.enabled && caller.login.is_none() {
                return Err(errors::stream_needs_token());
            }
            may_queue(&caller.under(access)?, &[Use::Read], &name)
        });
        let member = self.auth.member.clone();
        let answers = answers.map(|answers| while_permitted(answers, member, condition));
        Ok(with_next_body(answers))
    }

    async fn resign(
        &self,
        request: Request<ResignRequest>,
    ) -> Result<Response<ResignResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        let leader = request.get_ref().leader.as_ref();
        let key = leader.map_or(Bytes::new(), |leader| leader.key.clone());
        may_lead(&caller, &key)?;
        self.service.resign(sent_by(&caller, request)).await
    }
}

/// A leader's requests compare its key's revision before they write the key.
fn may_lead(caller: &Caller, key: &[u8]) -> Result<(), Status> {
    READ_AND_WRITE
        .iter()
        .try_for_each(|what| caller.may(*what, key, &[]))
}
