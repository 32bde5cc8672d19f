//! `RangeStream`, which etcd has from version 3.7 on.

use prost::Message;
use raft_kv_server::proto::etcdserverpb::{RangeRequest, RangeResponse, RangeStreamResponse};
use tonic::client::Grpc;
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;

use crate::support::{Api, is_own_server, not_applicable, shared};

async fn open(api: &Api, request: RangeRequest) -> Result<Streaming<RangeStreamResponse>, Status> {
    let mut client = Grpc::new(api.channel.clone()).max_decoding_message_size(usize::MAX);
    client.ready().await.unwrap();
    let path = "/etcdserverpb.KV/RangeStream".parse().unwrap();
    let answers = client.server_streaming(Request::new(request), path, ProstCodec::default());
    Ok(answers.await?.into_inner())
}

/// Merges all messages, and counts them.
async fn merge(mut answers: Streaming<RangeStreamResponse>) -> (RangeResponse, usize) {
    let (mut merged, mut count) = (RangeResponse::default(), 0);
    while let Some(answer) = answers.message().await.unwrap() {
        assert_eq!(merged.header, None, "only the last message has a header");
        let part = answer.range_response.unwrap().encode_to_vec();
        merged.merge(&part[..]).unwrap();
        count += 1;
    }
    (merged, count)
}

#[test]
fn the_messages_add_up_to_the_answer_of_range() {
    shared(async |api| {
        if !is_own_server() && api.version().await < [3, 7, 0] {
            return not_applicable("RangeStream needs etcd 3.7");
        }
        let (value, mut revisions) = ("x".repeat(300_000), Vec::new());
        for number in 0..24 {
            revisions.push(api.put(&format!("{number:02}"), &value).await);
        }
        let changes: [&dyn Fn(&mut RangeRequest); 10] = [
            &|_| {},
            &|it| it.limit = 4,
            &|it| it.limit = 13,
            &|it| it.limit = 24,
            &|it| it.keys_only = true,
            &|it| it.count_only = true,
            &|it| it.serializable = true,
            &|it| it.revision = revisions[10],
            &|it| it.key = api.key("z"),
            &|it| (it.key, it.range_end) = (api.key("07"), "".into()),
        ];
        for (number, change) in changes.iter().enumerate() {
            let mut request = api.all();
            change(&mut request);
            let (mut merged, _) = merge(open(&api, request.clone()).await.unwrap()).await;
            let mut expected = api.range(request).await;
            // Other tests write meanwhile.
            assert!(merged.header.take().unwrap().revision >= revisions[23]);
            expected.header = None;
            assert!(merged == expected, "request {number}");
        }

        let answers = open(&api, api.all()).await.unwrap();
        api.delete("23").await;
        let (merged, messages) = merge(answers).await;
        assert!(
            merged.kvs.len() == 24 && messages > 1,
            "{messages} messages"
        );

        let sorted = RangeRequest {
            sort_order: 2,
            ..api.all()
        };
        let filtered = RangeRequest {
            min_mod_revision: 1,
            ..api.all()
        };
        let future = RangeRequest {
            revision: i64::MAX,
            ..api.all()
        };
        for (request, code) in [
            (sorted, Code::Unimplemented),
            (filtered, Code::Unimplemented),
            (future, Code::OutOfRange),
        ] {
            assert_eq!(open(&api, request).await.unwrap_err().code(), code);
        }
    });
}
