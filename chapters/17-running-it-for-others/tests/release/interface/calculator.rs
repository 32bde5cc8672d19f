//! The interface of `ch13_replicated_calculator`.

use axum::{Router, extract::Request, http::HeaderMap, middleware::Next, response::Response};
use ch13_replicated_calculator::{
    address, answer, answer::Answer, calculator::Calculator, calculator::Command,
    calculator::Overflow, cli, client, client::NoStatus, demo, ending, key, problem::Problem,
    routes, routes::CalculatorNode, running, running::Settings, server, server::Limits,
    status::Member, status::NodeStatus,
};
use raft_node::{Node, StateMachine, once::InvalidKey, once::Key, once::Once};
use serde::Serialize;
use std::{error, fmt::Debug, fmt::Display, io, path::PathBuf, process::ExitCode, time::Duration};
use tokio::net::TcpListener;

use super::{Released, any};

async fn free_items() {
    call!(address::address[&str] -> Result<String, String>);
    call!(address::is_every_address[&str] -> bool);
    call_async!(answer::write[Request, Next] -> Response);
    call_async!(cli::main[] -> ExitCode);
    call_async!(client::status[&str] -> Result<NodeStatus, NoStatus>);
    call_async!(client::wait_for_status[&str] -> Result<NodeStatus, String>);
    call_async!(demo::run[Duration] -> io::Result<()>);
    call_async!(ending::signal[]);
    call_async!(ending::end_of_input[]);
    call!(key::idempotency_key[&HeaderMap] -> Result<Option<Key>, InvalidKey>);
    let _: Node<Once<Calculator>> = any::<CalculatorNode>();
    call!(routes::routes[CalculatorNode] -> Router);
    call_async!(running::run[Settings] -> Result<(), String>);
}
impl Released for Answer { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    call!(Self::value[i64] -> Self);
}}
async fn answer_new<In: Display, Jn: Serialize>() {
    call!(<Answer>::new[In, &Jn] -> Answer);
}
impl Released for Calculator { async fn uses() {
    implements!(Send + Sync + Debug + Default + Serialize + StateMachine);
    call!(Self::value[&Self] -> i64);
}}
impl Released for Command { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Serialize);
    all_variants!(Add { 0: i64 }, Subtract { 0: i64 });
}}
impl Released for Overflow { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Serialize + Display + error::Error);
    all_fields!(value: i64);
}}
impl Released for NoStatus { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_variants!(Unreachable { 0: String }, Other { 0: String });
}}
impl Released for Problem { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    call!(Self::unknown_path[] -> Self);
    call!(Self::wrong_method[&str] -> Self);
    call!(Self::unavailable[&str] -> Self);
    call!(Self::not_changed[&raft_node::Error, bool] -> Self);
}}
impl Released for Settings { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    all_fields!(
        directory: PathBuf, http: String, peer: String, join: Option<String>, replace: Option<u64>,
        is_in_demo: bool,
    );
}}
impl Released for Limits { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Default);
    all_fields!(connections: u32, headers: Duration, connection: Duration, last_request: Duration);
}}
async fn serve<In: Future<Output = ()>>() {
    call_async!(server::serve[TcpListener, Router, Limits, In]);
}
impl Released for NodeStatus { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize + Display);
    all_fields!(
        cluster: String, id: u64, role: String, leader: Option<u64>, term: u64, commit: u64,
        applied: u64, members: Vec<Member>,
    );
    call_async!(Self::of[&CalculatorNode] -> Option<Self>);
}}
impl Released for Member { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Serialize);
    all_fields!(id: u64, address: String, voter: bool, reachable: bool);
}}
