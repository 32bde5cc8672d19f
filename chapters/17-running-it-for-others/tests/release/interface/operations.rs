//! The interface of `ch17_running_it_for_others`.

use ch14_key_value_store::api::Revision;
use ch17_running_it_for_others::{
    backup, backup::Summary, cli, observe::logs, observe::logs::Format, tls, tls::Connections,
    tls::Credentials, tls::Files, tls::Listener, tls::Port, tls::Stream, tls::authority,
    tls::authority::AUTHORITY_DAYS, tls::authority::Authority, tls::authority::GOSSIP_KEY,
    tls::authority::Host,
};
use raft_node::{offline::Reach, transport::Transport};
use std::{
    error, fmt::Debug, fmt::Display, io, ops::Range, path::Path, path::PathBuf,
    process::ExitCode, str::FromStr, sync::Arc,
};
use time::OffsetDateTime;
use tokio::net::TcpStream;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tracing::level_filters::LevelFilter;

use super::{Released, any};

async fn free_items() {
    call!(backup::verify[&Path, &Path] -> io::Result<Summary>);
    call!(backup::restore[&Path, &Path, Option<u64>, &Path] -> io::Result<Summary>);
    call!(backup::salvage[&Path, &Path, &Path] -> io::Result<(Summary, Reach)>);
    call!(cli::main[] -> ExitCode);
    call!(logs::start[Format, LevelFilter]);
    let _: &str = GOSSIP_KEY;
    let _: u16 = AUTHORITY_DAYS;
    call!(authority::valid_for[u16] -> Range<OffsetDateTime>);
    let _: &dyn Stream = &any::<tokio::net::TcpStream>();
    call!(tls::provider[] -> Arc<CryptoProvider>);
}
impl Released for Summary { async fn uses() {
    implements!(Send + Sync + Copy + Debug + Eq + Display);
    all_fields!(revision: Revision, keys: i64, hash: u32);
}}
impl Released for Format { async fn uses() {
    implements!(Send + Sync + Copy + Debug);
    all_variants!(Text, Json);
}}
impl Released for Host { async fn uses() {
    implements!(Send + Sync + Clone + Debug + FromStr);
}}
impl Released for Authority { async fn uses() {
    implements!(Send + Sync);
    call!(Self::exists[&Path] -> bool);
    call!(Self::open[&Path] -> Result<Self, Box<dyn error::Error + Send + Sync>>);
    call!(Self::member[&Self, &Host, Range<OffsetDateTime>] -> Result<PathBuf, Box<dyn error::Error + Send + Sync>>);
    call!(Self::client[&Self, Range<OffsetDateTime>] -> Result<PathBuf, Box<dyn error::Error + Send + Sync>>);
}}
impl Released for Connections { async fn uses() {
    implements!(Send + Sync + Clone + Default + Transport);
    call!(Self::new[Credentials] -> Self);
    call!(Self::credentials[&Self] -> Option<&Credentials>);
    call!(Self::scheme[&Self] -> &'static str);
    call!(Self::refused[&Self] -> u64);
    call_async!(Self::admit[Self, TcpStream] -> io::Result<Box<dyn Stream>>);
}}
impl Released for Listener { async fn uses() {
    implements!(Send + Sync);
}}
impl Released for Credentials { async fn uses() {
    implements!(Send + Sync + Clone);
    call!(Self::load[Files, Port] -> Result<Self, String>);
    call!(Self::for_clients[&Self] -> Self);
    call!(Self::port[&Self] -> &Port);
    call!(Self::expiry[&Self] -> OffsetDateTime);
}}
impl Released for Files { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_fields!(certificate: PathBuf, key: PathBuf, authority: Option<PathBuf>);
    call!(Self::in_directory[&Path] -> Self);
}}
impl Released for Port { async fn uses() {
    implements!(Send + Sync + Clone + Debug + Eq);
    all_variants!(Client, Peer { 0: String });
    call!(Self::name[&Self] -> &'static str);
}}
