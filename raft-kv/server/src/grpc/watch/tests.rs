use raft_kv_store::api::{Command, Delete, Put};

use super::*;
use crate::proto::etcdserverpb::watch_client::WatchClient;
use crate::proto::etcdserverpb::watch_server::WatchServer;

#[test]
fn a_large_answer_is_split_between_events() {
    let event = |size: usize| mvccpb::Event {
        kv: Some(mvccpb::KeyValue {
            value: vec![0; size].into(),
            ..mvccpb::KeyValue::default()
        }),
        ..mvccpb::Event::default()
    };
    let answer = WatchResponse {
        watch_id: 5,
        events: [10, 10, 500, 10].map(event).to_vec(),
        ..WatchResponse::default()
    };
    let parts = fragments(answer.clone(), 100);
    let parts: Vec<_> = parts
        .iter()
        .map(|it| (it.events.len(), it.fragment))
        .collect();
    assert_eq!(parts, [(2, true), (1, true), (1, false)]);
    assert_eq!(fragments(answer.clone(), 1000), [answer]);
}

#[tokio::test]
async fn a_watch_is_cancelled_before_previous_values_that_exceed_the_largest_answer() {
    let (member, _directory) = crate::testing::member().await;
    for number in 0..81 {
        let put = Put {
            key: format!("{number:02}").into(),
            value: vec![0; 1 << 20].into(),
            ..Put::default()
        };
        member.write(Command::Put(put)).await.unwrap();
    }
    let (keys, prev_kv) = (Keys::all(), false);
    let delete = Command::Delete(Delete { keys, prev_kv });
    member.write(delete).await.unwrap();
    let deletion = *member.reader().progress().borrow();
    let create = WatchCreateRequest {
        range_end: "\0".into(),
        start_revision: deletion - 1,
        prev_kv: true,
        ..WatchCreateRequest::default()
    };
    let request_union = Some(RequestUnion::CreateRequest(create));
    let requests = tokio_stream::once(WatchRequest { request_union });
    let mut client = WatchClient::new(WatchServer::new(WatchService::new(member.clone())));
    let mut answers = client.watch(requests).await.unwrap().into_inner();
    let mut next = async || answers.message().await.unwrap().unwrap();
    assert!(next().await.created);
    assert_eq!(next().await.events.len(), 1);
    let last = next().await;
    assert_eq!((last.canceled, last.compact_revision), (true, deletion + 1));
    assert!(last.cancel_reason.contains("larger than 80 MiB"));
    member.node().stop().await;
}
