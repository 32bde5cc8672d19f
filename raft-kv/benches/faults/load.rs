//! Clients that write, read, delete, watch and hold leases at a steady rate.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use pb::kv_client::KvClient;
use pb::lease_client::LeaseClient;
use pb::watch_client::WatchClient;
use pb::watch_request::RequestUnion;
use raft_kv_server::proto::etcdserverpb as pb;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tonic::codegen::tokio_stream::once;
use tonic::transport::Channel;

use crate::support::{Member, put};

const CLIENTS: u64 = 48;

/// The number of keys that each client uses.
const KEYS: usize = 50;

/// The interval between the operations of one client.
const PACE: Duration = Duration::from_millis(100);

/// How long a client waits for an operation.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Operation counts so far.
#[derive(Default)]
pub(crate) struct Counts {
    pub(crate) succeeded: AtomicU64,
    pub(crate) failed: AtomicU64,
}

/// Starts the clients. A client stops only if it detects that an acknowledged write was lost.
pub(crate) fn start(members: &[Member]) -> (JoinSet<()>, Arc<Counts>) {
    let channels: Vec<_> = members.iter().map(Member::channel).collect();
    let counts = Arc::default();
    let clients = (0..CLIENTS).map(|id| {
        let client = Client {
            id,
            random: StdRng::seed_from_u64(id),
            acknowledged: [0; KEYS],
        };
        client.run(channels.clone(), Arc::clone(&counts))
    });
    (clients.collect(), counts)
}

struct Client {
    id: u64,
    random: StdRng,
    /// The revision of the last acknowledged write of each key.
    acknowledged: [i64; KEYS],
}

impl Client {
    async fn run(mut self, mut channels: Vec<Channel>, counts: Arc<Counts>) {
        let mut pace = interval(PACE);
        pace.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            pace.tick().await;
            let result = timeout(TIMEOUT, self.operate(channels[0].clone())).await;
            let has_failed = !matches!(result, Ok(Ok(())));
            let count = if has_failed {
                &counts.failed
            } else {
                &counts.succeeded
            };
            count.fetch_add(1, Relaxed);
            if has_failed || self.random.random_ratio(1, 50) {
                channels.rotate_left(1);
            }
        }
    }

    async fn operate(&mut self, channel: Channel) -> tonic::Result<()> {
        let number = self.random.random_range(0..KEYS);
        let key = format!("{}/{number}", self.id);
        // Single-use keys check that the server leaks nothing per key.
        let mut unique = put(&format!("once/{}", self.random.random::<u64>()), "value");
        let mut kv = KvClient::new(channel.clone());
        match self.random.random_range(0..100) {
            0..65 => {
                let answer = kv.put(put(&key, &"x".repeat(1024))).await?;
                self.acknowledged[number] = answer.get_ref().header.unwrap().revision;
            }
            65..94 => {
                let answer = kv
                    .range(pb::RangeRequest {
                        key: key.into(),
                        ..Default::default()
                    })
                    .await?;
                let found = answer.get_ref().kvs.first().map_or(0, |kv| kv.mod_revision);
                assert!(
                    found >= self.acknowledged[number],
                    "an acknowledged write is lost"
                );
            }
            94..97 => {
                let lease = LeaseClient::new(channel)
                    .lease_grant(pb::LeaseGrantRequest { ttl: 5, id: 0 })
                    .await?;
                unique.lease = lease.get_ref().id;
                kv.put(unique).await?;
            }
            _ => {
                let key = unique.key.clone();
                let create = pb::WatchCreateRequest {
                    key: key.clone(),
                    ..Default::default()
                };
                let request_union = Some(RequestUnion::CreateRequest(create));
                // The request stream must end. Otherwise, dropping `events` would leave the stream
                // open.
                let requests = once(pb::WatchRequest { request_union });
                let mut events = WatchClient::new(channel)
                    .watch(requests)
                    .await?
                    .into_inner();
                events.message().await?;
                kv.put(unique).await?;
                events.message().await?;
                kv.delete_range(pb::DeleteRangeRequest {
                    key,
                    ..Default::default()
                })
                .await?;
            }
        }
        Ok(())
    }
}
