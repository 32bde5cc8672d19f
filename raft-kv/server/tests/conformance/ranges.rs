//! Tests of `KV.Range`.

use bytes::Bytes;
use raft_kv_server::proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use raft_kv_server::proto::etcdserverpb::{DeleteRangeRequest, RangeRequest};
use tonic::Code;

use crate::support::{Api, alone, is_own_server, not_applicable, refused, revision, shared};

#[test]
fn a_key_has_its_revisions_version_value_and_lease() {
    shared(async |api| {
        let created = api.put("key", "one").await;
        let lease = api.grant(60).await;
        let mut write = api.write("key", "two");
        write.lease = lease;
        let changed = revision(api.put_with(write).await.header.as_ref());
        let found = api.range(api.all()).await;
        assert_eq!((found.count, found.more, found.kvs.len()), (1, false, 1));
        let kv = &found.kvs[0];
        assert_eq!(api.name(&kv.key), "key");
        assert_eq!((kv.create_revision, kv.mod_revision), (created, changed));
        assert_eq!(
            (kv.version, &kv.value[..], kv.lease),
            (2, &b"two"[..], lease)
        );
    });
}

#[test]
fn an_empty_or_reversed_range_is_no_error() {
    shared(async |api| {
        api.put("b", "").await;
        let reversed = RangeRequest {
            key: api.key("c"),
            range_end: api.key("a"),
            ..RangeRequest::default()
        };
        let missing = RangeRequest {
            key: api.key("missing"),
            ..RangeRequest::default()
        };
        for request in [reversed, missing] {
            let found = api.range(request).await;
            assert_eq!((found.count, found.kvs.len(), found.more), (0, 0, false));
        }
    });
}

#[test]
fn the_end_of_a_range_is_excluded_and_a_zero_byte_means_all_keys() {
    shared(async |api| {
        for name in ["a", "b", "c"] {
            api.put(name, "").await;
        }
        let range = |end: Bytes| RangeRequest {
            key: api.key("a"),
            range_end: end,
            ..RangeRequest::default()
        };
        assert_eq!(api.names(range(api.key("c"))).await, ["a", "b"]);
        let mut rest = range(Bytes::from_static(b"\0"));
        assert!(api.range(rest.clone()).await.count >= 3);
        rest.key = Bytes::from_static(b"\0");
        assert!(api.range(rest).await.count >= 3);
    });
}

#[test]
fn a_range_without_a_key_is_refused() {
    shared(async |api| {
        for range_end in [Bytes::new(), Bytes::from_static(b"\0")] {
            let request = RangeRequest {
                range_end,
                ..RangeRequest::default()
            };
            let result = api.kv().range(request).await;
            refused(
                result,
                Code::InvalidArgument,
                "etcdserver: key is not provided",
            );
        }
    });
}

#[test]
fn a_limit_omits_keys_but_counts_them() {
    shared(async |api| {
        for name in ["a", "b", "c"] {
            api.put(name, "").await;
        }
        for (limit, names, more) in [(2, 2, true), (3, 3, false), (0, 3, false), (-1, 3, false)] {
            let found = api.range(RangeRequest { limit, ..api.all() }).await;
            assert_eq!(
                (found.kvs.len(), found.more, found.count),
                (names, more, 3),
                "limit {limit}"
            );
        }
    });
}

#[test]
fn counting_ignores_the_limit_and_returns_no_keys() {
    shared(async |api| {
        for name in ["a", "b", "c"] {
            api.put(name, "").await;
        }
        let request = RangeRequest {
            count_only: true,
            limit: 1,
            ..api.all()
        };
        let found = api.range(request).await;
        assert_eq!((found.kvs.len(), found.more, found.count), (0, false, 3));
    });
}

#[test]
fn keys_only_omits_only_the_values() {
    shared(async |api| {
        let revision = api.put("a", "value").await;
        let found = api
            .range(RangeRequest {
                keys_only: true,
                ..api.all()
            })
            .await;
        let kv = &found.kvs[0];
        assert!(kv.value.is_empty());
        assert_eq!(
            (kv.create_revision, kv.mod_revision, kv.version),
            (revision, revision, 1)
        );
    });
}

/// Writes three keys that sort differently by key, version, create revision and mod revision.
/// Sorting by value gives the same order as sorting by mod revision.
async fn three_keys(api: &Api) {
    for (name, value) in [
        ("b", "3"),
        ("c", "1"),
        ("a", "2"),
        ("c", "1"),
        ("b", "3"),
        ("c", "1"),
    ] {
        api.put(name, value).await;
    }
    api.put("a", "2").await;
    api.put("b", "3").await;
    api.put("b", "3").await;
}

#[test]
fn a_range_is_sorted_before_it_is_cut_to_the_limit() {
    shared(async |api| {
        three_keys(&api).await;
        for (by, ascending) in [
            (SortTarget::Key, ["a", "b", "c"]),
            (SortTarget::Version, ["a", "c", "b"]),
            (SortTarget::Create, ["b", "c", "a"]),
            (SortTarget::Mod, ["c", "a", "b"]),
            (SortTarget::Value, ["c", "a", "b"]),
        ] {
            let mut request = RangeRequest {
                limit: 2,
                ..api.all()
            };
            request.set_sort_target(by);
            request.set_sort_order(SortOrder::Ascend);
            assert_eq!(
                api.names(request.clone()).await,
                ascending[..2],
                "{by:?} ascending"
            );
            // Without an order, the server sorts in ascending order.
            request.set_sort_order(SortOrder::None);
            assert_eq!(api.names(request.clone()).await, ascending[..2], "{by:?}");
            request.set_sort_order(SortOrder::Descend);
            let descending = [ascending[2], ascending[1]];
            assert_eq!(api.names(request).await, descending, "{by:?} descending");
        }
    });
}

#[test]
fn an_unknown_order_or_target_is_refused() {
    // From 3.6 on, etcd refuses the request with this error.
    if !is_own_server() {
        return not_applicable("etcd 3.5 crashes on an unknown target");
    }
    shared(async |api| {
        for (sort_order, sort_target) in [(3, 0), (0, 5), (-1, 0), (1, -1)] {
            let request = RangeRequest {
                sort_order,
                sort_target,
                ..api.all()
            };
            let result = api.kv().range(request).await;
            refused(
                result,
                Code::InvalidArgument,
                "etcdserver: invalid sort option",
            );
        }
    });
}

#[test]
fn filters_by_revision_are_inclusive_and_apply_before_the_limit() {
    shared(async |api| {
        let a = api.put("a", "").await;
        let b = api.put("b", "").await;
        let c = api.put("c", "").await;
        let changed = api.put("a", "").await;
        let all = api.all();
        let filters = [
            (
                RangeRequest {
                    min_mod_revision: b,
                    max_mod_revision: c,
                    ..all.clone()
                },
                vec!["b", "c"],
            ),
            (
                RangeRequest {
                    min_mod_revision: changed,
                    ..all.clone()
                },
                vec!["a"],
            ),
            (
                RangeRequest {
                    max_create_revision: b,
                    ..all.clone()
                },
                vec!["a", "b"],
            ),
            (
                RangeRequest {
                    min_create_revision: a + 1,
                    max_create_revision: b,
                    ..all.clone()
                },
                vec!["b"],
            ),
        ];
        for (request, names) in filters {
            let found = api.range(request.clone()).await;
            assert_eq!((found.count, found.more), (3, false), "{request:?}");
            assert_eq!(api.names(request).await, names);
        }
        let found = api
            .range(RangeRequest {
                min_mod_revision: b,
                limit: 1,
                ..all.clone()
            })
            .await;
        assert_eq!((found.kvs.len(), found.more, found.count), (1, true, 3));
        // Only one key passes the filter, so the limit omits none.
        let found = api
            .range(RangeRequest {
                min_mod_revision: changed,
                limit: 1,
                ..all
            })
            .await;
        assert_eq!((found.kvs.len(), found.more, found.count), (1, false, 3));
    });
}

#[test]
fn an_old_revision_shows_the_old_state() {
    shared(async |api| {
        let first = api.put("a", "one").await;
        let second = api.put("a", "two").await;
        let deleted = revision(api.delete("a").await.header.as_ref());
        let last = api.put("b", "").await;
        for (at, value) in [(first, Some("one")), (second, Some("two")), (deleted, None)] {
            let found = api
                .range(RangeRequest {
                    revision: at,
                    ..api.all()
                })
                .await;
            let found_value = found.kvs.first().map(|kv| kv.value.as_ref());
            assert_eq!(found_value, value.map(str::as_bytes), "at {at}");
            assert!(revision(found.header.as_ref()) >= last);
        }
        for now in [0, -1] {
            assert_eq!(
                api.names(RangeRequest {
                    revision: now,
                    ..api.all()
                })
                .await,
                ["b"]
            );
        }
    });
}

#[test]
fn a_future_revision_is_refused() {
    shared(async |api| {
        let request = RangeRequest {
            revision: api.now().await + 1_000_000,
            ..api.all()
        };
        let text = "etcdserver: mvcc: required revision is a future revision";
        refused(api.kv().range(request).await, Code::OutOfRange, text);
    });
}

#[test]
fn a_serializable_read_finds_what_this_member_has_written() {
    shared(async |api| {
        api.put("a", "").await;
        assert_eq!(
            api.names(RangeRequest {
                serializable: true,
                ..api.all()
            })
            .await,
            ["a"]
        );
    });
}

#[test]
fn each_write_makes_one_revision_and_other_requests_make_none() {
    alone(async |api| {
        let first = api.put("a", "same").await;
        assert_eq!(
            api.put("a", "same").await,
            first + 1,
            "writing the same value creates a revision, too"
        );
        api.put("b", "").await;
        assert_eq!(api.now().await, first + 2);
        let missing = api.delete("missing").await;
        assert_eq!(
            (missing.deleted, revision(missing.header.as_ref())),
            (0, first + 2)
        );
        let request = DeleteRangeRequest {
            key: api.key(""),
            range_end: api.end(),
            prev_kv: false,
        };
        let deleted = api.kv().delete_range(request).await.unwrap().into_inner();
        assert_eq!(
            (deleted.deleted, revision(deleted.header.as_ref())),
            (2, first + 3)
        );
        api.grant(60).await;
        assert_eq!(api.now().await, first + 3);
    });
}
