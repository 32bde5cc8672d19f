//! Checks each watch before its request reaches the service.
//!
//! When permissions change, the service checks its watches again with the stream's [`Watcher`]. The
//! whole stream ends when authentication is enabled, because its watches were never checked.

use std::sync::{Arc, Mutex, PoisonError};

use raft_kv_store::api::Keys;
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming, async_trait};

use super::stream::while_permitted;
use super::{Access, Auth, Caller, Credentials, Guard, Use};
use crate::errors;
use crate::grpc::framing::{self, BoxStream, with_next_body};
use crate::proto::etcdserverpb::watch_request::RequestUnion;
use crate::proto::etcdserverpb::watch_server::Watch;
use crate::proto::etcdserverpb::{WatchCreateRequest, WatchRequest, WatchResponse};

/// The maximum number of refusals queued for a slow client. When the queue is full, the client's
/// next requests wait.
const REFUSALS: usize = 4;

#[async_trait]
impl<S: Watch> Watch for Guard<S> {
    type WatchStream = BoxStream<WatchResponse>;

    async fn watch(
        &self,
        request: Request<Streaming<WatchRequest>>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let credentials = Credentials::of(&request);
        // Refusing a watch would end it for good. After this error, the client tries again.
        self.auth.prepare_for(&credentials).await?;
        // Each time authentication is enabled, it gets a new key.
        let key = |access: &Access| access.enabled.then_some(access.key);
        let opened_with = key(&self.auth.member.access());
        let condition = Arc::new(move |access: Arc<Access>| match key(&access) {
            Some(key) if Some(key) != opened_with => Err(errors::stream_needs_token()),
            _ => Ok(()),
        });
        let (metadata, mut extensions, requests) = request.into_parts();
        let watcher = Watcher::default();
        extensions.insert(watcher.clone());
        let (refuse, refusals) = mpsc::channel(REFUSALS);
        let gate = Gate {
            auth: self.auth.clone(),
            credentials,
            watcher,
            refuse,
        };
        let allowed = requests.then(move |request| {
            let gate = gate.clone();
            async move { gate.pass(request?).await }
        });
        let allowed = framing::requests(allowed.filter_map(Result::transpose));
        let request = Request::from_parts(metadata, extensions, allowed);
        let answers = self.service.watch(request).await?;
        let refusals = ReceiverStream::new(refusals).map(Ok);
        let member = self.auth.member.clone();
        let answers = answers.map(|it| while_permitted(it.merge(refusals), member, condition));
        Ok(with_next_body(answers))
    }
}

/// The user of a stream, once it has been granted a watch.
#[derive(Clone, Default)]
pub(crate) struct Watcher(Arc<Mutex<Option<(Caller, Credentials)>>>);

impl Watcher {
    /// Fails if the user may not read `keys` under `access`. A watch outlives its token's expiry.
    pub(crate) fn check(&self, access: &Arc<Access>, keys: &Keys) -> Result<(), Status> {
        let mut user = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some((caller, credentials)) = &mut *user else {
            return Ok(());
        };
        if !Arc::ptr_eq(access, &caller.access) {
            let access = Arc::clone(access);
            *caller = match credentials {
                // A new password does not concern a certificate.
                Credentials::Certificate(name) => Caller::with_name(access, name.as_str())?,
                _ => caller.under(access)?,
            };
        }
        caller.may(Use::Read, &keys.key, &keys.end)
    }
}

/// Checks the requests of a client before they reach the service.
#[derive(Clone)]
struct Gate {
    auth: Auth,
    credentials: Credentials,
    watcher: Watcher,
    refuse: mpsc::Sender<WatchResponse>,
}

impl Gate {
    /// Returns the request if the client may watch the keys. Otherwise, tells the client that the
    /// watch is refused, and returns `None`.
    async fn pass(&self, request: WatchRequest) -> Result<Option<WatchRequest>, Status> {
        let Some(RequestUnion::CreateRequest(create)) = &request.request_union else {
            return Ok(Some(request));
        };
        let Err(status) = self.check(create) else {
            return Ok(Some(request));
        };
        let member = &self.auth.member;
        let revision = *member.reader().progress().borrow();
        let refusal = WatchResponse {
            header: Some(member.header(revision)),
            watch_id: -1,
            created: true,
            canceled: true,
            cancel_reason: errors::cancel_reason(&status),
            ..WatchResponse::default()
        };
        let sent = self.refuse.send(refusal).await;
        sent.map_err(|_| Status::cancelled("the client has left"))?;
        Ok(None)
    }

    fn check(&self, create: &WatchCreateRequest) -> Result<(), Status> {
        // Without a key, a watch begins with the first possible key.
        let key = if create.key.is_empty() {
            &[0]
        } else {
            &create.key[..]
        };
        let caller = self.auth.known_caller(&self.credentials)?;
        caller.may(Use::Read, key, &create.range_end)?;
        let user = self.watcher.0.lock();
        *user.unwrap_or_else(PoisonError::into_inner) = Some((caller, self.credentials.clone()));
        Ok(())
    }
}
