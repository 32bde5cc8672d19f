//! Which options fit together, and what they mean. No member runs in these tests.

use std::path::PathBuf;
use std::time::Duration;

use clap::{FromArgMatches, Parser};
use raft_kv::options::{MemberOptions, Options, TlsOptions};
use raft_kv_server::server::Settings;

fn check(options: &str) -> Result<(), String> {
    let words = std::iter::once("raft-kv").chain(options.split_whitespace());
    let matches = raft_kv::cli::command().try_get_matches_from(words);
    let options = matches.and_then(|matches| Options::from_arg_matches(&matches));
    let plan = options.map_err(|error| error.to_string())?.plan();
    plan.map(drop).map_err(|error| error.to_string())
}

#[test]
fn without_tls_a_member_listens_only_on_the_local_machine() {
    assert_eq!(check(""), Ok(()));
    assert_eq!(check("--listen-client-urls localhost:1,[::1]:1"), Ok(()));
    for open in [
        "--listen-client-urls 127.0.0.1:1,192.0.2.1:1",
        "--listen-client-urls 0.0.0.0:1 --advertise-client-urls 127.0.0.1:1",
        "--listen-peer-urls 192.0.2.1:1",
        "--initial-cluster default=192.0.2.1:1",
    ] {
        assert!(check(open).expect_err(open).contains("--allow-plaintext"));
        assert_eq!(check(&format!("{open} --allow-plaintext")), Ok(()));
        assert_eq!(check(&format!("{open} --tls-dir certs")), Ok(()));
    }
}

#[test]
fn tls_that_admits_strangers_needs_permission_on_a_public_address() {
    let files = "--peer-cert-file a --peer-key-file b";
    let peers = "--listen-peer-urls https://192.0.2.1:1";
    for options in [
        "--auto-tls --listen-client-urls https://192.0.2.1:1",
        "--tls-dir a --listen-client-urls https://192.0.2.1:1,http://192.0.2.1:1",
        &format!("--peer-auto-tls {peers}"),
        &format!("{files} --peer-client-cert-auth {peers}"),
        &format!("{files} --peer-trusted-ca-file c --listen-peer-urls http://192.0.2.1:1"),
    ] {
        let why = check(options).expect_err(options);
        assert!(why.contains("--allow-plaintext"), "{options}: {why}");
        assert_eq!(check(&format!("{options} --allow-plaintext")), Ok(()));
        assert_eq!(check(&options.replace("192.0.2", "127.0.0")), Ok(()));
    }
    let named = format!("{files} --peer-auto-tls --peer-cert-allowed-hostname a {peers}");
    assert_eq!(check(&named), Ok(()));
}

#[test]
fn options_that_only_seem_to_protect_a_port_are_refused() {
    for (options, cause) in [
        ("--listen-client-urls https://127.0.0.1:1", "no certificate"),
        (
            "--initial-cluster default=https://127.0.0.1:1",
            "no certificate",
        ),
        (
            "--tls-dir a --listen-peer-urls http://127.0.0.1:1",
            "write https://",
        ),
        (
            "--cert-file a --key-file b --client-cert-auth",
            "--trusted-ca-file",
        ),
        (
            "--cert-file a --key-file b --listen-peer-urls 192.0.2.1:1",
            "without TLS",
        ),
        (
            "--peer-cert-file a --peer-key-file b --listen-peer-urls 192.0.2.1:1",
            "--peer-trusted-ca-file",
        ),
        ("--auto-tls --client-cert-auth", "--trusted-ca-file"),
        ("--peer-auto-tls --peer-trusted-ca-file a", "--peer-cert"),
        ("--auto-tls --self-signed-cert-validity 0", "1 year"),
        (
            "--peer-auto-tls --listen-peer-urls http://a:1,https://a:1",
            "its own port",
        ),
        ("--zone a", "--discover"),
        ("--discover a:1 --join a:2", "cannot be used with"),
        (
            "--discover a:1 --initial-cluster default=a:1",
            "cannot be used with",
        ),
        (
            "--join https://127.0.0.1:1 --listen-client-urls 127.0.0.1:2",
            "no certificate",
        ),
        (
            "--peer-cert-file a --peer-key-file b --peer-trusted-ca-file c --discover a:1",
            "--gossip-key-file",
        ),
        ("--tls-dir a --trusted-ca-file b", "cannot be used with"),
        (
            "--listen-metrics-urls https://127.0.0.1:1",
            "no certificate",
        ),
        ("--peer-cert-allowed-cn a", "--peer-trusted-ca-file"),
        ("--client-crl-file a", "--trusted-ca-file"),
        (
            "--tls-dir a --listen-client-urls http://127.0.0.1:1",
            "write https://",
        ),
        (
            "--tls-dir a --listen-client-urls https://127.0.0.1:1,http://192.0.2.1:2",
            "without TLS",
        ),
        (
            "--listen-peer-urls 127.0.0.1:1,192.0.2.1:1 --initial-advertise-peer-urls 127.0.0.1:1",
            "without TLS",
        ),
        ("--listen-client-http-urls 192.0.2.1:1", "without TLS"),
        (
            "--listen-peer-urls 192.0.2.1:1 --allow-plaintext=false",
            "without TLS",
        ),
        ("--listen-client-urls unixs://a", "no TLS"),
        (
            "--tls-max-version TLS1.2 --cipher-suites TLS_RSA_WITH_RC4_128_SHA",
            "no cipher suite",
        ),
    ] {
        let why = check(options).expect_err(options);
        assert!(why.contains(cause), "{options}: {why}");
    }
    let etcd = "--cert-file a --key-file b --trusted-ca-file c --client-cert-auth=true";
    assert_eq!(check(etcd), Ok(()));
}

#[derive(Parser)]
struct Cli {
    #[command(flatten)]
    options: MemberOptions,
}

fn settings(arguments: &str) -> Result<Settings, String> {
    let arguments = std::iter::once("program").chain(arguments.split_whitespace());
    let cli = Cli::try_parse_from(arguments).map_err(|error| error.to_string())?;
    let settings = cli.options.settings(false, &TlsOptions::default());
    Ok(settings.map_err(|error| error.to_string())?.0)
}

#[test]
fn each_initial_member_knows_all_others() {
    let cluster = "--initial-cluster b=http://b:1,a=http://a:1,c=http://c:1,c=http://c:2";
    let of = |name: &str, more: &str| {
        settings(&format!("--name {name} {cluster} {more}")).expect("the options are valid")
    };
    let a = of("a", "");
    assert_eq!(a.peers, "a:1");
    assert_eq!(a.join, ["b:1"]);
    assert_eq!(a.create_with, ["b:1", "c:1"]);
    assert_eq!(of("b", "").join, ["a:1"]);
    assert_eq!(of("b", "").create_with, ["a:1", "c:1"]);
    assert_eq!(of("c", "").join, ["a:1"]);
    assert_eq!(
        of("a", "--initial-cluster-state existing").join,
        ["b:1", "c:1"]
    );
    assert_eq!(a.directory, PathBuf::from("a.etcd"));
    assert!(settings(&format!("--name d {cluster}")).is_err());
}

#[test]
fn no_election_begins_before_the_timeout_that_etcd_would_use() {
    for (options, tick) in [
        ("", 100),
        ("--heartbeat-interval 20", 100),
        ("--heartbeat-interval 300", 300),
        ("--election-timeout 5000", 500),
        ("--election-timeout 5000 --heartbeat-interval 100", 500),
        ("--election-timeout 1000 --heartbeat-interval 200", 100),
        ("--election-timeout 1001", 101),
    ] {
        let heartbeat = settings(options).map(|settings| settings.heartbeat);
        assert_eq!(heartbeat, Ok(Duration::from_millis(tick)), "{options}");
    }
}

#[test]
fn wrong_options_are_refused() {
    for wrong in [
        "--listen-client-urls https://a:1",
        "--listen-client-urls http://0.0.0.0:2379",
        "--listen-peer-urls http://0.0.0.0:2380",
        "--initial-cluster a",
        "--initial-cluster default=a:1,b=a:1",
        "--election-timeout 100 --heartbeat-interval 50",
        "--election-timeout 1",
        "--election-timeout 50001",
        "--heartbeat-interval 0",
        "--heartbeat-interval 5001",
        "--listen-client-urls unix://a",
        "--listen-peer-urls a:1,b:1",
        "--auto-compaction-retention 1d",
    ] {
        assert!(settings(wrong).is_err(), "{wrong}");
    }
    assert!(settings("").is_ok());
}
