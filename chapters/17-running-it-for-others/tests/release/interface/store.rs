//! The interface of `ch14_key_value_store`.

use bytes::Bytes;
use ch14_key_value_store::{
    Changes, Lease, api::Answer, api::Command, api::Compare, api::Delete, api::Error, api::Event,
    api::Found, api::KeyValue, api::Keys, api::LeaseId, api::MAX_ANSWER, api::MAX_OPERATIONS,
    api::MAX_TTL, api::Operation, api::Outcome, api::Property, api::Put, api::Range,
    api::Relation, api::Revision, api::SortBy, api::Txn, cli, reader::Reader, reader::View,
    store::Store,
};
use raft_node::Machine;
use serde::Serialize;
use std::{error, fmt::Debug, fmt::Display, io, io::Read, path::Path, process::ExitCode, sync::Arc};
use tokio::sync::watch;

use super::{Released, any};

async fn free_items() {
    let _: i64 = any::<Revision>();
    let _: i64 = any::<LeaseId>();
    let _: usize = MAX_OPERATIONS;
    let _: usize = MAX_ANSWER;
    let _: i64 = MAX_TTL;
    call!(cli::main[] -> ExitCode);
    use ch14_key_value_store::Reader as _;
    use ch14_key_value_store::View as _;
    use ch14_key_value_store::Store as _;
}
impl Released for KeyValue { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(
        key: Bytes, create_revision: Revision, mod_revision: Revision, version: i64,
        value: Bytes, lease: LeaseId,
    );
}}
impl Released for Keys { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(key: Bytes, end: Bytes);
    call!(Self::all[] -> Self);
    call!(Self::contains[&Self, &[u8]] -> bool);
}}
async fn keys_one<In: Into<Bytes>>() {
    call!(<Keys>::one[In] -> Keys);
}
impl Released for SortBy { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default + Eq + Serialize);
    all_variants!(Key, Version, Create, Mod, Value);
}}
impl Released for Range { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(
        keys: Keys, limit: i64, revision: Revision, sort_by: SortBy, descending: bool,
        keys_only: bool, count_only: bool, min_mod_revision: Revision, max_mod_revision: Revision,
        min_create_revision: Revision, max_create_revision: Revision,
    );
}}
impl Released for Put { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(
        key: Bytes, value: Bytes, lease: LeaseId, prev_kv: bool, ignore_value: bool,
        ignore_lease: bool,
    );
}}
impl Released for Delete { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(keys: Keys, prev_kv: bool);
}}
impl Released for Relation { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Serialize);
    all_variants!(Equal, Greater, Less, NotEqual);
}}
impl Released for Property { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(
        Version { 0: i64 }, Create { 0: Revision }, Mod { 0: Revision }, Value { 0: Bytes },
        Lease { 0: LeaseId },
    );
}}
impl Released for Compare { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_fields!(keys: Keys, relation: Relation, property: Property);
}}
impl Released for Txn { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(compare: Vec<Compare>, success: Vec<Operation>, failure: Vec<Operation>);
    call!(Self::check[&Self] -> Result<(), Error>);
    call!(Self::has_writes[&Self] -> bool);
}}
impl Released for Operation { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(Range { 0: Range }, Put { 0: Put }, Delete { 0: Delete }, Txn { 0: Txn });
}}
impl Released for Command { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(
        Put { 0: Put }, Delete { 0: Delete }, Txn { 0: Txn }, Compact { 0: Revision },
        Grant { 0: LeaseId, 1: i64 }, Revoke { 0: LeaseId },
    );
    call!(Self::check[&Self] -> Result<(), Error>);
    call!(Self::returns_ranges[&Self] -> bool);
}}
impl Released for Found { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Serialize);
    all_fields!(kvs: Vec<KeyValue>, more: bool, count: i64);
}}
impl Released for Answer { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_variants!(
        Range { 0: Found }, Put { 0: Option<KeyValue> }, Delete { 0: i64, 1: Vec<KeyValue> },
        Txn { 0: bool, 1: Vec<Answer> }, Done,
    );
}}
impl Released for Outcome { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_fields!(revision: Revision, result: Result<Answer, Error>);
}}
impl Released for Event { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(kv: KeyValue, prev_kv: Option<KeyValue>, is_delete: bool);
    call!(Self::lacks_previous[&Self] -> bool);
}}
impl Released for Error { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Serialize + Display + error::Error);
    all_variants!(
        NoKey, ValueProvided, LeaseProvided, KeyNotFound, DuplicateKey, TooManyOperations, Compacted,
        Future, LeaseNotFound, LeaseExists, TtlTooLarge, ReadOnly, AnswerTooLarge,
    );
}}
impl Released for Reader { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::view[&Self] -> io::Result<View>);
    call!(Self::progress[&Self] -> watch::Receiver<Revision>);
    call!(Self::freed[&Self] -> watch::Receiver<Revision>);
    call_async!(Self::closed[&Self]);
    call!(Self::events[&Self, Revision, usize] -> io::Result<Result<Vec<Arc<Changes>>, Error>>);
    call!(Self::bare_events[&Self, Revision, usize] -> io::Result<Result<Vec<Arc<Changes>>, Error>>);
}}
impl Released for View { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::add_previous[&Self, &mut [Event], usize] -> io::Result<usize>);
    call!(Self::revision[&Self] -> Revision);
    call!(Self::compacted[&Self] -> Option<Revision>);
    call!(Self::range[&Self, &Range] -> io::Result<Result<Found, Error>>);
    call!(Self::leases[&Self] -> io::Result<Vec<LeaseId>>);
    call!(Self::lease[&Self, LeaseId] -> io::Result<Option<Lease>>);
    call!(Self::hash[&Self, Revision] -> io::Result<Result<u32, Error>>);
    call!(Self::extra[&Self, &str] -> Option<Bytes>);
    call!(Self::size[&Self] -> io::Result<(u64, u64)>);
    call!(Self::txn[&Self, &Txn] -> io::Result<Result<Answer, Error>>);
    call!(Self::check_answer[&Self, &Command] -> io::Result<Result<(), Error>>);
}}
impl Released for Store { async fn uses() {
    implements!(Send + Sync + Machine + Debug);
    call!(Self::open[&Path] -> io::Result<Store>);
    call!(Self::open_file[&Path] -> io::Result<Store>);
    call!(Self::open_with[&Path, usize] -> io::Result<Store>);
    call!(Self::in_memory[] -> Store);
    call!(Self::save[&mut Self, &[u8]] -> io::Result<()>);
    call!(Self::restore_over[Self, &mut dyn Read] -> io::Result<Store>);
    call!(Self::apply[&mut Self, Command] -> Outcome);
    call!(Self::commit[&mut Self] -> io::Result<()>);
    call!(Self::note[&Self] -> Option<Vec<u8>>);
    call!(Self::extra[&Self, &str] -> Option<Bytes>);
    call!(Self::set_extra[&mut Self, &str, Option<&[u8]>]);
    call!(Self::revision[&Self] -> Revision);
    call!(Self::reader[&Self] -> Reader);
}}
impl Released for Changes { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(revision: Revision, events: Vec<Event>);
    call!(Self::bytes[&Self] -> usize);
}}
impl Released for Lease { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq);
    all_fields!(ttl: i64, keys: Vec<Bytes>);
}}
async fn bump_revision<In: Read>() {
    call!(ch14_key_value_store::bump_revision[In, u64] -> io::Result<_>);
}
async fn snapshot_revision<In: Read>() {
    call!(ch14_key_value_store::snapshot_revision[In] -> io::Result<Revision>);
}
