use super::*;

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
