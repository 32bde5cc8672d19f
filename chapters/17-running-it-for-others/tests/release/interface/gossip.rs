//! The interface of `ch16_gossip`.

use ch15_etcd_clients::{embed::Server, embed::Settings};
use ch16_gossip::{
    Args, Command, Gossip, Init, Members, Prepared, Report, Row, Zone, cli, repair,
    repair::Health, repair::Member, repair::Observer, repair::Plan, repair::Policy, repair::Step,
    simulation::DELAY, simulation::Event, simulation::PERIOD, simulation::Simulation,
    store::Store, swim::INDIRECT_PINGS, swim::Identity, swim::Liveness, swim::Output, swim::Swim,
    swim::View,
};
use raft_kernel::{Change, NodeId};
use raft_node::{Builder, Machine, Node, Replication, Stores, transport::Transport};
use serde::Serialize;
use std::{
    collections::BTreeMap, collections::BTreeSet, fmt::Debug, fmt::Display, net::TcpListener,
    num::NonZeroUsize, path::Path, path::PathBuf, process::ExitCode, str::FromStr,
    time::Duration,
};
use tokio::sync::watch;

use super::{Released, any};

async fn free_items() {
    call_async!(cli::main[] -> ExitCode);
    call!(repair::plan[&Policy, NodeId, &[Member]] -> Plan);
    let _: Duration = PERIOD;
    let _: Duration = DELAY;
    let _: NonZeroUsize = INDIRECT_PINGS;
    let _: BTreeMap<NodeId, (Liveness, Zone)> = any::<View>();
}
impl Released for Observer { async fn uses() {
    implements!(Send + Sync);
    call!(Self::new[Duration] -> Self);
    call!(Self::observe[&mut Self, Duration, &Replication, &View] -> Vec<Member>);
}}
impl Released for Step { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display);
    all_variants!(Replace, Promote, Demote, Spread, Remove);
}}
impl Released for Policy { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    all_fields!(voters: usize, replace_after: Duration, remove_after: Duration, disabled: Vec<Step>);
}}
impl Released for Health { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Ord + Display);
    all_variants!(Ready, NoGossip, Behind, Silent, Away { 0: Duration });
}}
impl Released for Member { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(id: NodeId, is_voter: bool, zone: Zone, health: Health);
}}
impl Released for Plan { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq);
    all_fields!(changes: Vec<Change>, steps: Vec<(Step, String)>);
}}
impl Released for Event { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(at: Duration, node: NodeId, output: Output, is_lost: bool);
}}
impl Released for Simulation { async fn uses() {
    implements!(Send + Sync);
    some_fields!(loss: f64, cut_off: BTreeSet<NodeId>);
    call!(Self::new[u64, u64] -> Self);
    call!(Self::crash[&mut Self, NodeId]);
    call!(Self::restart[&mut Self, NodeId, Zone]);
    call!(Self::nodes[&Self] -> &BTreeMap<NodeId, Swim>);
    call!(Self::now[&Self] -> Duration);
}}
async fn simulation_run<In: FnMut(Event)>() {
    call!(<Simulation>::run[&mut Simulation, Duration, In]);
}
impl Released for Store { async fn uses() {
    implements!(Send + Sync);
    all_fields!(server: Server, gossip: Gossip);
    call_async!(Self::start[&Args, Settings, Option<TcpListener>] -> Result<Self, String>);
    call!(Self::peer_address[&Self] -> &str);
    call_async!(Self::stop[Self]);
}}
impl Released for Liveness { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq);
    all_variants!(Alive, Suspected, Gone);
}}
impl Released for Identity { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq + Ord + Serialize);
    some_fields!(id: NodeId);
}}
impl Released for Output { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_variants!(
        Send { 0: NodeId, 1: Vec<u8> }, Suspect { 0: NodeId }, Gone { 0: NodeId },
        Alive { 0: NodeId },
    );
}}
impl Released for Swim { async fn uses() {
    implements!(Send + Sync);
    call!(Self::new[NodeId, Zone, Duration, u64] -> Self);
    call!(Self::receive[&mut Self, Duration, &[u8]] -> Vec<Output>);
    call!(Self::deadline[&Self] -> Duration);
    call!(Self::advance[&mut Self, Duration] -> Vec<Output>);
    call!(Self::present[&Self] -> usize);
    call!(Self::view[&Self] -> View);
}}
async fn swim_set_members<In: IntoIterator<Item = NodeId>>() {
    call!(<Swim>::set_members[&mut Swim, In]);
}
impl Released for Gossip { async fn uses() {
    implements!(Send + Sync);
    call!(Self::report[&Self] -> Report);
    call!(Self::reports[&Self] -> watch::Receiver<Report>);
    call_async!(Self::stop[Self]);
}}
impl Released for Args { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    some_fields!(gossip_key_file: Option<PathBuf>);
    call!(Self::discovers[&Self] -> bool);
    call_async!(Self::prepare[&Self, &Path, &str] -> Result<Prepared, String>);
}}
impl Released for Command { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    some_variants!(Init { 0: Init }, Members { 0: Members });
    call_async!(Self::run[&Self] -> Result<String, String>);
}}
impl Released for Init { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    some_fields!(gossip_key_file: Option<PathBuf>);
}}
impl Released for Members { async fn uses() {
    implements!(Send + Sync + Clone + Debug);
    some_fields!(gossip_key_file: Option<PathBuf>);
}}
impl Released for Prepared { async fn uses() {
    implements!(Send + Sync);
}}
async fn prepared_configure<M: Machine, T: Transport, S: Stores>() {
    call!(<Prepared>::configure::<M, T, S>[&Prepared, Builder<M, T, S>] -> Builder<M, T, S>);
}
async fn prepared_run<M: Machine>() {
    call!(<Prepared>::run::<M>[Prepared, Node<M>] -> Gossip);
}
impl Released for Report { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Display);
    some_fields!(
        id: NodeId, leader: Option<NodeId>, members: BTreeMap<NodeId, Row>,
        steps: Vec<(Step, String)>, repairs: Vec<String>,
    );
    call!(Self::voters[&Self] -> Vec<NodeId>);
}}
impl Released for Row { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    some_fields!(
        address: String, is_voter: bool, zone: Zone, liveness: Option<Liveness>,
        health: Option<Health>,
    );
}}
impl Released for Zone { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Default + Eq + Ord + Serialize + FromStr);
    call!(Self::name[&Self] -> &str);
}}
