//! The `Watch` service: many watches on one stream of requests and answers.

mod previous;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use raft_kv_store::api::{Event, Keys, Revision};
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use super::answers::Account;
use super::auth::Watcher;
use crate::errors;
use crate::limit_log;
use crate::limits::SMALL_ANSWER;
use crate::member::Member;
use crate::proto::etcdserverpb::watch_create_request::FilterType;
use crate::proto::etcdserverpb::watch_request::RequestUnion;
use crate::proto::etcdserverpb::watch_server::Watch;
use crate::proto::etcdserverpb::{WatchCreateRequest, WatchRequest, WatchResponse};
use crate::proto::mvccpb;
use crate::state::access::Access;
use crate::watch::{Full, Hub, Limits, News, Subscription, WatchId};

/// The minimum interval between the progress notifications of a watch.
const MIN_PROGRESS: Duration = Duration::from_millis(100);

/// If a watch has the `fragment` option, each answer holds at most this many bytes of events. An
/// event that exceeds this limit is sent in an answer of its own.
const FRAGMENT: usize = 2 << 20;

/// The maximum number of answers queued for a slow client. Further events wait in the `Hub`.
const ANSWERS: usize = 4;

/// A placeholder for the watch id. It is used in answers that apply to all watches, and in answers
/// that refuse a new watch.
const NO_WATCH: WatchId = -1;

/// The `Watch` service of a member.
pub struct WatchService {
    member: Member,
    hub: Hub,
    progress: Duration,
}

impl WatchService {
    /// Creates the service for `member`. Must be called within a Tokio runtime.
    pub fn new(member: Member) -> Self {
        let hub = Hub::start(member.reader().clone(), Limits::default());
        Self::with_hub(member, hub)
    }

    /// Creates the service from an existing hub, which other services can share.
    pub fn with_hub(member: Member, hub: Hub) -> Self {
        WatchService {
            progress: member.config().progress_interval.max(MIN_PROGRESS),
            member,
            hub,
        }
    }

    /// Sets how long a watch with `progress_notify` must go without events before the client gets a
    /// progress notification. The default is the member's setting, and the minimum 100 milliseconds.
    #[must_use]
    pub fn progress_after(mut self, interval: Duration) -> Self {
        self.progress = interval.max(MIN_PROGRESS);
        self
    }
}

#[tonic::async_trait]
impl Watch for WatchService {
    type WatchStream = ReceiverStream<Result<WatchResponse, Status>>;

    async fn watch(
        &self,
        request: Request<Streaming<WatchRequest>>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let (answers, stream) = mpsc::channel(ANSWERS);
        let account = Account::of(&request);
        account.open_stream();
        let client = Client {
            account,
            member: self.member.clone(),
            events: self.hub.subscribe(),
            answers: answers.clone(),
            options: HashMap::new(),
            watcher: request.extensions().get().cloned().unwrap_or_default(),
            checked: Weak::new(),
            next_id: 0,
            is_progress_requested: false,
        };
        let (requests, progress) = (request.into_inner(), self.progress);
        tokio::spawn(async move {
            if let Err(End::Failed(status)) = client.serve(requests, progress).await {
                // The client may have left.
                let _ = answers.send(Err(status)).await;
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// Why a watch was not created. The texts are etcd's.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("etcdserver: mvcc: required revision has been compacted")]
    Compacted,
    #[error("mvcc: watcher range is empty")]
    EmptyRange,
    #[error("mvcc: duplicate watch ID provided on the WatchStream")]
    DuplicateId,
    #[error("etcdserver: {0}")]
    Full(Full),
}

/// Why a stream ended.
enum End {
    /// The client closed the stream.
    Closed,
    Failed(Status),
}

/// The state of one stream.
struct Client {
    account: Account,
    member: Member,
    events: Subscription,
    answers: mpsc::Sender<Result<WatchResponse, Status>>,
    options: HashMap<WatchId, Options>,
    watcher: Watcher,
    /// The users and roles under which all watches were last checked.
    checked: Weak<Access>,
    /// The first id to try when the client does not choose one.
    next_id: WatchId,
    is_progress_requested: bool,
}

/// The options of a watch.
#[allow(clippy::struct_excessive_bools)] // These are the fields of the request.
struct Options {
    keys: Keys,
    puts: bool,
    deletes: bool,
    prev_kv: bool,
    fragment: bool,
    /// The lowest revision that may be reported as progress. Clients resume a watch from the last
    /// revision that they were told, so a lower one would bring them events from before their start.
    start: Revision,
    /// When to notify the client of progress. `None`: never.
    progress: Option<Progress>,
}

impl Options {
    fn wants(&self, event: &Event) -> bool {
        if event.is_delete {
            self.deletes
        } else {
            self.puts
        }
    }
}

/// Says when a watch's next progress notification is due. A periodic check (`check_progress`)
/// updates this value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// Not at the next check, because events were sent since the last one.
    Later,
    /// At the next check, unless events are sent first.
    Next,
    /// As soon as the hub answers the progress request with `News::Progress`.
    Now,
}

impl Client {
    async fn serve(
        mut self,
        mut requests: Streaming<WatchRequest>,
        progress: Duration,
    ) -> Result<(), End> {
        let mut checks = tokio::time::interval_at(Instant::now() + progress, progress);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // The client may close its request stream and still keep receiving answers.
        let mut has_requests = true;
        let mut records = self.member.watch_records();
        loop {
            tokio::select! {
                () = self.answers.closed() => return Err(End::Closed),
                request = requests.message(), if has_requests => {
                    match request.map_err(End::Failed)? {
                        Some(request) => self.request(request).await?,
                        None => has_requests = false,
                    }
                }
                news = self.events.next() => {
                    let news = news.map_err(|error| End::Failed(errors::from_io(&error)))?;
                    // A member publishes permissions no later than keys, so this check uses
                    // permissions that are at least as new as the events.
                    self.follow_permissions().await?;
                    self.tell(news).await?;
                }
                Ok(()) = records.changed() => self.follow_permissions().await?,
                _ = checks.tick() => self.check_progress(),
            }
        }
    }

    async fn send(&self, revision: Revision, answer: WatchResponse) -> Result<(), End> {
        let header = Some(self.member.header(revision));
        let answer = WatchResponse { header, ..answer };
        let fills_queue = answer.encoded_len() > SMALL_ANSWER / ANSWERS;
        let sent = self.answers.send(Ok(answer)).await;
        sent.map_err(|_| End::Closed)?;
        if fills_queue {
            // Read no further events until the connection has taken these.
            let emptied = self.answers.reserve_many(ANSWERS).await;
            drop(emptied.map_err(|_| End::Closed)?);
        }
        Ok(())
    }

    /// Checks all watches again if the users or roles have changed.
    async fn follow_permissions(&mut self) -> Result<(), End> {
        let access = Arc::downgrade(&self.member.access());
        if self.checked.ptr_eq(&access) {
            return Ok(());
        }
        self.checked = access;
        self.end_forbidden(self.options.keys().copied().collect())
            .await
    }

    /// Ends those of `watches` that the user may no longer read. The stream ends only with its last
    /// watch, because Python's clients would not resume the others.
    async fn end_forbidden(&mut self, watches: Vec<WatchId>) -> Result<(), End> {
        let access = self.member.access();
        let refusal = |id| {
            let checked = self.watcher.check(&access, &self.options.get(&id)?.keys);
            Some((id, checked.err()?))
        };
        let forbidden: Vec<_> = watches.into_iter().filter_map(refusal).collect();
        if !forbidden.is_empty() && forbidden.len() == self.options.len() {
            return Err(End::Failed(errors::watches_revoked()));
        }
        for (watch_id, status) in forbidden {
            self.events.cancel(watch_id);
            self.options.remove(&watch_id);
            let answer = WatchResponse {
                watch_id,
                canceled: true,
                cancel_reason: errors::cancel_reason(&status),
                // Without this, Python's clients ignore the answer, and wait for events forever.
                compact_revision: self.events.newest(),
                ..WatchResponse::default()
            };
            self.send(0, answer).await?;
        }
        Ok(())
    }

    async fn request(&mut self, request: WatchRequest) -> Result<(), End> {
        match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => {
                let newest = self.events.newest();
                let created = self.create(&create, newest);
                let new = created.iter().copied().collect();
                let answer = WatchResponse {
                    watch_id: *created.as_ref().unwrap_or(&NO_WATCH),
                    created: true,
                    canceled: created.is_err(),
                    cancel_reason: created.err().map_or_default(|why| why.to_string()),
                    ..WatchResponse::default()
                };
                self.send(newest, answer).await?;
                // Permissions may have changed since the guard passed the request on.
                self.end_forbidden(new).await
            }
            Some(RequestUnion::CancelRequest(cancel)) => {
                if !self.events.cancel(cancel.watch_id) {
                    return Ok(());
                }
                self.options.remove(&cancel.watch_id);
                let answer = WatchResponse {
                    watch_id: cancel.watch_id,
                    canceled: true,
                    ..WatchResponse::default()
                };
                self.send(self.events.newest(), answer).await
            }
            Some(RequestUnion::ProgressRequest(_)) => {
                self.is_progress_requested = true;
                self.events.request_progress();
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Creates a watch. Returns its id, or the reason why it was refused. `newest` is the current
    /// revision.
    fn create(
        &mut self,
        create: &WatchCreateRequest,
        newest: Revision,
    ) -> Result<WatchId, Refusal> {
        // Copy the bytes, so that the watch does not keep the request's buffer alive.
        let copy = |bytes: &Bytes| Bytes::copy_from_slice(bytes);
        let (mut key, end) = (copy(&create.key), copy(&create.range_end));
        if key.is_empty() {
            key = Bytes::from_static(&[0]);
        }
        if create.start_revision < 0 {
            return Err(Refusal::Compacted);
        }
        if !end.is_empty() && end[..] != [0] && end <= key {
            return Err(Refusal::EmptyRange);
        }
        let id = self.id(create.watch_id).ok_or(Refusal::DuplicateId)?;
        let next = match create.start_revision {
            0 => newest + 1,
            revision => revision,
        };
        let keys = Keys { key, end };
        let watched = if create.prev_kv {
            self.events.watch(id, keys.clone(), next)
        } else {
            self.events.watch_bare(id, keys.clone(), next)
        };
        if let Err(full) = watched {
            let remedy = "Look for a client that does not cancel its watches";
            limit_log::reached("watches", format_args!("{full}. {remedy}"));
            return Err(Refusal::Full(full));
        }
        let filters: Vec<_> = create.filters().collect();
        let options = Options {
            keys,
            puts: !filters.contains(&FilterType::Noput),
            deletes: !filters.contains(&FilterType::Nodelete),
            prev_kv: create.prev_kv,
            fragment: create.fragment,
            start: match create.start_revision {
                0 => newest,
                revision => revision,
            },
            progress: create.progress_notify.then_some(Progress::Next),
        };
        self.options.insert(id, options);
        Ok(id)
    }

    /// Returns the id for a new watch, or `None` if `wanted` is in use. If `wanted` is 0, any free
    /// id is chosen.
    fn id(&mut self, wanted: WatchId) -> Option<WatchId> {
        if wanted != 0 {
            return (!self.options.contains_key(&wanted)).then_some(wanted);
        }
        while self.options.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        self.next_id += 1;
        Some(self.next_id - 1)
    }

    async fn tell(&mut self, news: News) -> Result<(), End> {
        match news {
            News::Events(watch, events) => self.send_complete(watch, events).await,
            News::Compacted(watch, revision) => {
                self.send_compacted(watch, revision, String::new()).await
            }
            News::Progress(revision) => self.send_progress(revision).await,
        }
    }

    /// Tells the client that its watch has ended, and that a new one can start at `next`.
    async fn send_compacted(
        &mut self,
        watch: WatchId,
        next: Revision,
        cancel_reason: String,
    ) -> Result<(), End> {
        self.options.remove(&watch);
        let answer = WatchResponse {
            watch_id: watch,
            canceled: true,
            compact_revision: next,
            cancel_reason,
            ..WatchResponse::default()
        };
        // Clients expect revision 0 in the header of this answer.
        self.send(0, answer).await
    }

    async fn send_events(&mut self, watch: WatchId, events: Vec<Event>) -> Result<(), End> {
        let Some(options) = self.options.get_mut(&watch) else {
            return Ok(());
        };
        let revision = events.last().map_or(0, |event| event.kv.mod_revision);
        let events = events.into_iter().filter(|event| options.wants(event));
        let events: Vec<_> = events.map(|it| convert(it, options.prev_kv)).collect();
        if events.is_empty() {
            return Ok(());
        }
        if options.progress.is_some() {
            options.progress = Some(Progress::Later);
        }
        let answer = WatchResponse {
            watch_id: watch,
            events,
            ..WatchResponse::default()
        };
        let answers = if options.fragment {
            fragments(answer, FRAGMENT)
        } else {
            vec![answer]
        };
        for answer in answers {
            self.send(revision, answer).await?;
        }
        Ok(())
    }

    /// Requests a progress notification for the watches that have had no events since the last
    /// check.
    fn check_progress(&mut self) {
        let mut is_due = false;
        for options in self.options.values_mut() {
            options.progress = options.progress.map(|progress| match progress {
                Progress::Later => Progress::Next,
                Progress::Next | Progress::Now => {
                    is_due = true;
                    Progress::Now
                }
            });
        }
        if is_due {
            self.events.request_progress();
        }
    }

    async fn send_progress(&mut self, revision: Revision) -> Result<(), End> {
        let mut due: Vec<_> = self
            .options
            .iter_mut()
            .filter_map(|(watch, options)| {
                let is_due = options.progress == Some(Progress::Now) && options.start <= revision;
                is_due.then(|| {
                    options.progress = Some(Progress::Next);
                    *watch
                })
            })
            .collect();
        if std::mem::take(&mut self.is_progress_requested) {
            // This answer applies to all watches of the stream.
            let start = self.options.values().map(|options| options.start).max();
            match start.filter(|start| *start > revision) {
                None => due.push(NO_WATCH),
                // The store has reached the start since the request.
                Some(start) if start <= self.events.newest() => {
                    self.is_progress_requested = true;
                    self.events.request_progress();
                }
                // As in etcd, the request gets no answer.
                Some(_) => {}
            }
        }
        for watch_id in due {
            let answer = WatchResponse {
                watch_id,
                ..WatchResponse::default()
            };
            self.send(revision, answer).await?;
        }
        Ok(())
    }
}

fn convert(event: Event, prev_kv: bool) -> mvccpb::Event {
    mvccpb::Event {
        r#type: i32::from(event.is_delete),
        kv: Some(event.kv.into()),
        prev_kv: event.prev_kv.filter(|_| prev_kv).map(Into::into),
    }
}

/// Splits the events of an answer that is larger than `limit` bytes. All parts but the last have
/// `fragment` set.
fn fragments(answer: WatchResponse, limit: usize) -> Vec<WatchResponse> {
    let mut parts = vec![Vec::new()];
    let mut size = 0;
    for event in answer.events {
        let added = event.encoded_len();
        if size + added > limit && size > 0 {
            parts.push(Vec::new());
            size = 0;
        }
        size += added;
        if let Some(part) = parts.last_mut() {
            part.push(event);
        }
    }
    let last = parts.len() - 1;
    let parts = parts.into_iter().enumerate();
    let part = |(number, events)| WatchResponse {
        watch_id: answer.watch_id,
        fragment: number < last,
        events,
        ..WatchResponse::default()
    };
    parts.map(part).collect()
}
