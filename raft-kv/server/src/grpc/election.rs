//! The `Election` service: the client with the oldest key leads.

#[cfg(test)]
mod tests;

use bytes::Bytes;
use raft_kv_store::api::{
    Answer, Command, KeyValue, Operation, Put, Range, Relation, Revision, Txn,
};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Request, Response, Status};

use super::wait_queue::{
    WaitQueue, created, delete_if, find, oldest, queue_keys, without_code, write,
};
use crate::errors;
use crate::member::Member;
use crate::proto::v3electionpb::election_server::Election;
use crate::proto::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse,
};
use crate::watch::{Hub, Limits, News, Subscription};

/// The `Election` service of a member.
pub struct ElectionService {
    member: Member,
    hub: Hub,
    queue: WaitQueue,
}

impl ElectionService {
    /// Serves the elections of the cluster on this member. Call it within a Tokio runtime.
    pub fn new(member: Member) -> Self {
        let hub = Hub::start(member.reader().clone(), Limits::default());
        Self::with_hub(member, hub)
    }

    /// Creates the service with a hub shared with other services.
    pub fn with_hub(member: Member, hub: Hub) -> Self {
        let queue = WaitQueue::new(hub.clone());
        ElectionService { member, hub, queue }
    }
}

fn no_leader_field() -> Status {
    Status::unknown("\"leader\" field must be provided")
}

#[tonic::async_trait]
impl Election for ElectionService {
    type ObserveStream = ReceiverStream<Result<LeaderResponse, Status>>;

    async fn campaign(
        &self,
        request: Request<CampaignRequest>,
    ) -> Result<Response<CampaignResponse>, Status> {
        let member = self.member.for_request(&request);
        let CampaignRequest { name, lease, value } = request.into_inner();
        let (revision, entry) = self.queue.wait(&member, &name, lease, Some(value)).await?;
        let leader = LeaderKey {
            name,
            key: entry.key.clone(),
            rev: entry.created,
            lease: entry.lease,
        };
        entry.keep();
        Ok(Response::new(CampaignResponse {
            header: Some(member.header(revision)),
            leader: Some(leader),
        }))
    }

    async fn proclaim(
        &self,
        request: Request<ProclaimRequest>,
    ) -> Result<Response<ProclaimResponse>, Status> {
        let member = self.member.for_request(&request);
        let ProclaimRequest { leader, value } = request.into_inner();
        let leader = leader.ok_or_else(no_leader_field)?;
        let size = leader.key.len() + value.len();
        let put = Put {
            key: leader.key.clone(),
            value,
            ignore_lease: true,
            ..Put::default()
        };
        let txn = Command::Txn(Txn {
            compare: vec![created(&leader.key, Relation::Equal, leader.rev)],
            success: vec![Operation::Put(put)],
            ..Txn::default()
        });
        let (revision, answer) = write(&member, size, txn).await?;
        if !matches!(answer, Answer::Txn(true, _)) {
            return Err(Status::unknown("election: not leader"));
        }
        let header = Some(member.header(revision));
        Ok(Response::new(ProclaimResponse { header }))
    }

    async fn leader(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<LeaderResponse>, Status> {
        let member = self.member.for_request(&request);
        let view = member.view().await?;
        let leader = find(&view, oldest(&request.get_ref().name)).await?;
        let leader = leader.ok_or_else(|| Status::unknown("election: no leader"))?;
        Ok(Response::new(LeaderResponse {
            header: Some(member.header(view.revision())),
            kv: Some(leader.into()),
        }))
    }

    async fn observe(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        let member = self.member.for_request(&request);
        let (answers, stream) = mpsc::channel(4);
        let observer = Observer {
            member,
            hub: self.hub.clone(),
            name: request.into_inner().name,
            answers: answers.clone(),
            told: None,
        };
        tokio::spawn(async move {
            tokio::select! {
                () = answers.closed() => {}
                Err(status) = observer.run() => {
                    // The client may have left.
                    let _ = answers.send(Err(status)).await;
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }

    async fn resign(
        &self,
        request: Request<ResignRequest>,
    ) -> Result<Response<ResignResponse>, Status> {
        let member = self.member.for_request(&request);
        let leader = request.into_inner().leader.ok_or_else(no_leader_field)?;
        let is_same = created(&leader.key, Relation::Equal, leader.rev);
        let resign = delete_if(is_same, leader.key);
        let (revision, _) = member.write(resign).await.map_err(without_code)?;
        let header = Some(member.header(revision));
        Ok(Response::new(ResignResponse { header }))
    }
}

/// Tells a client about each leader, and about each value that a leader proclaims.
struct Observer {
    member: Member,
    hub: Hub,
    name: Bytes,
    answers: mpsc::Sender<Result<LeaderResponse, Status>>,
    /// The key and the revision that the client was told last.
    told: Option<(Vec<u8>, Revision)>,
}

impl Observer {
    /// Runs until there is an error.
    async fn run(mut self) -> Result<(), Status> {
        let mut events = self.hub.subscribe();
        loop {
            let view = self.member.view().await?;
            let leader = find(&view, oldest(&self.name)).await?;
            let leader = self.tell(leader, view.revision()).await;
            let watched = events.watch_bare(0, queue_keys(&self.name), view.revision() + 1);
            watched.map_err(|full| Status::resource_exhausted(format!("etcdserver: {full}")))?;
            drop(view);
            // If the history was compacted, `follow` returns, and the loop starts again with the
            // current leader.
            self.follow(leader, &mut events).await?;
        }
    }

    /// Follows the changes to the election's keys. Returns `Ok` when the history that it needs has
    /// been compacted.
    async fn follow(
        &mut self,
        mut leader: Option<Vec<u8>>,
        changes: &mut Subscription,
    ) -> Result<(), Status> {
        loop {
            let news = changes.next().await;
            let News::Events(_, events) = news.map_err(|error| errors::from_io(&error))? else {
                return Ok(());
            };
            for event in events {
                if leader.as_ref().is_some_and(|it| *it != event.kv.key) {
                    continue;
                }
                let revision = event.kv.mod_revision;
                let next = if event.is_delete {
                    let next = Range {
                        revision,
                        ..oldest(&self.name)
                    };
                    match find(&self.member.local_view()?, next).await {
                        Err(status) if status.code() == Code::OutOfRange => return Ok(()),
                        next => next?,
                    }
                } else {
                    Some(event.kv)
                };
                leader = self.tell(next, revision).await;
            }
        }
    }

    /// Returns a copy of the leader's key. The original would keep the value in memory.
    async fn tell(&mut self, leader: Option<KeyValue>, revision: Revision) -> Option<Vec<u8>> {
        let leader = leader?;
        let key = leader.key.to_vec();
        let news = (key.clone(), leader.mod_revision);
        if self.told.replace(news) != self.told {
            let answer = LeaderResponse {
                header: Some(self.member.header(revision)),
                kv: Some(leader.into()),
            };
            // Ignore the error: the task in `observe` ends when the client disconnects.
            let _ = self.answers.send(Ok(answer)).await;
        }
        Some(key)
    }
}
