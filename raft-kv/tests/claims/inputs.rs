//! Environment variables, addresses and files, as people write and save them.

use std::fs;

use raft_kv::tls::{Credentials, Files, Port};
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};

use crate::support::{Member, Sandbox, until};

/// Prepares a member with the variables in `file`, one `NAME=VALUE` on each line.
fn with_environment(sandbox: &Sandbox, name: &str, file: &str) -> Member {
    let mut member = sandbox.plain(name, "");
    let variables = file.split('\n').filter_map(|line| line.split_once('='));
    let owned = variables.map(|(name, value)| (name.trim_start().to_owned(), value.to_owned()));
    member.environment = owned.collect();
    member
}

#[tokio::test]
async fn a_variable_that_must_not_be_ignored_stops_the_start() {
    let sandbox = Sandbox::new();
    let cases = [
        (
            "ETCD_AUTH_TOKEN=jwt,priv-key=hush",
            "cannot read the file of priv-key",
        ),
        ("ETCD_ROOT_PASSWORD=hush", "auth enable"),
        ("ETCD_DISCOVERY_SRV=hush", "--initial-cluster"),
        ("ETCD_DATA_DIR=hush\r", "line endings"),
        ("\u{feff}ETCD_DATA_DIR=hush", "byte order mark"),
    ];
    for (number, (variable, reason)) in cases.into_iter().enumerate() {
        let mut member = with_environment(&sandbox, &number.to_string(), variable);
        member.spawn();
        let ended = until("the end or the start", async || {
            let has_started = member.log().contains("serving clients");
            member
                .exit_status()
                .map(Some)
                .or(has_started.then_some(None))
        });
        assert_eq!(ended.await.and_then(|it| it.code()), Some(2), "{variable}");
        let (log, (name, _)) = (member.log(), variable.split_once('=').unwrap());
        assert!(log.contains(name.trim_start_matches('\u{feff}')), "{log}");
        assert!(log.contains(reason) && !log.contains("hush"), "{log}");
        assert!(!sandbox.path(&format!("{number}.etcd")).exists());
    }
}

#[tokio::test]
async fn any_other_unknown_variable_gets_a_warning() {
    let unknown = "ETCD_MAX_WALS=hush
        ETCD_INITAL_CLUSTER=hush
        ETCD_SERVICE_HOST=hush
        ETCD_DISCOVERY_PORT_2379_TCP=hush
        ETCD_DISCOVERY_FALLBACK=proxy
        ETCD_PROXY=off";
    let known = "ETCD_CERT_FILE=
        ETCD_INITIAL_CLUSTER=
        ETCD_CLIENT_CRL_FILE=
        ETCD_AUTO_COMPACTION_MODE=periodic
        ETCD_CLIENT_CERT_AUTH=false
        ETCD_PEER_CLIENT_CERT_AUTH=0
        ETCD_SNAPSHOT_COUNT=100
        ETCD_HOST_WHITELIST=*
        ETCDCTL_API=3";
    let sandbox = Sandbox::new();
    let mut member = with_environment(&sandbox, "a", &format!("{unknown}\n{known}"));
    member.start().await;
    let log = member.log();
    let is_reported = |line: &str| {
        let (name, _) = line.trim().split_once('=').unwrap();
        log.contains(&format!("WARN ignoring {name}:"))
    };
    assert!(unknown.lines().all(is_reported), "{log}");
    assert!(!known.lines().any(is_reported), "{log}");
    assert!(!log.contains("hush"), "{log}");
}

#[test]
fn an_ipv6_address_without_brackets_is_refused() {
    let options = "--initial-cluster other=http://fd00::1:2380";
    let why = Sandbox::new().run(options).unwrap_err();
    assert!(why.contains("brackets"), "{why}");
}

/// The contents of a member's TLS files, and those of an unrelated authority.
struct Pems {
    sandbox: Sandbox,
    certificate: String,
    key: String,
    authority: String,
    foreign: String,
}

impl Pems {
    fn new() -> Self {
        let sandbox = Sandbox::new();
        sandbox.run("certs --dir foreign").unwrap();
        let read = |name| fs::read_to_string(sandbox.path(name)).unwrap();
        Pems {
            certificate: read("certs/localhost/tls.crt"),
            key: read("certs/localhost/tls.key"),
            authority: read("certs/ca.crt"),
            foreign: read("foreign/ca.crt"),
            sandbox,
        }
    }

    /// Loads a certificate, a key and the authorities as those of a peer port.
    fn load(&self, contents: [impl AsRef<[u8]>; 3]) -> Result<(), String> {
        for (name, contents) in ["tls.crt", "tls.key", "ca.crt"].iter().zip(contents) {
            fs::write(self.sandbox.path(name), contents).unwrap();
        }
        let files = Files::in_directory(&self.sandbox.path(""));
        Credentials::load(files, Port::Peer("localhost:1".to_owned())).map(drop)
    }
}

/// The ways in which editors and shells save `text`.
fn saved_forms(text: &str) -> [Vec<u8>; 7] {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        windows.trim_end().into(),
        windows.into(),
        text.trim_end().into(),
        text.replace('\n', " \t\n\n  ").into(),
        format!("# ours\nBag Attributes\n{text}").into(),
    ]
}

#[test]
fn pem_files_are_read_however_they_were_saved_and_concatenated() {
    let pems = Pems::new();
    let forms = [&pems.certificate, &pems.key, &pems.foreign, &pems.authority];
    let [certificates, keys, foreign, authorities] = forms.map(|text| saved_forms(text));
    for form in 0..keys.len() {
        let bundle = [&foreign[form][..], &authorities[form]].concat();
        let loaded = pems.load([&certificates[form], &keys[form], &bundle]);
        assert_eq!(loaded, Ok(()), "form {form}");
    }

    fs::write(pems.sandbox.path("certs/ca.crt"), &authorities[0]).unwrap();
    let key = fs::read_to_string(pems.sandbox.path("certs/ca.key")).unwrap();
    fs::write(pems.sandbox.path("certs/ca.key"), &saved_forms(&key)[0]).unwrap();
    pems.sandbox.run("certs other").unwrap();
}

#[tokio::test]
async fn the_list_of_peers_and_the_gossip_key_are_read_however_they_were_saved() {
    let sandbox = Sandbox::new();
    let key = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2U=\n";
    fs::write(sandbox.path("key"), key).unwrap();
    let mut first = sandbox.plain("a", "--gossip-key-file key");
    first.add_options(&format!("--discover {}", first.peer));
    first.spawn();
    first.logged("no cluster found yet").await;
    let init = format!("init --discover {} --gossip-key-file key", first.peer);
    sandbox.run(&init).unwrap();
    first.logged("serving clients").await;
    let list = saved_forms(&format!("{}\n", first.peer));
    // The last form has text that only a PEM file may contain.
    for (list, key) in list.iter().zip(saved_forms(key)).take(6) {
        fs::write(sandbox.path("saved-list"), list).unwrap();
        fs::write(sandbox.path("saved-key"), key).unwrap();
        // To refuse, `init` must have found the member and decrypted its answer.
        let init = "init --discover file:saved-list --gossip-key-file saved-key";
        let (Ok(said) | Err(said)) = sandbox.run(init);
        assert!(said.contains("already"), "{said}");
    }

    let unmarked: Vec<_> = key.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(sandbox.path("key"), unmarked).unwrap();
    for command in [
        init,
        format!("members {} --gossip-key-file key", first.peer),
    ] {
        let said = sandbox.run(&command).unwrap_err();
        assert!(said.contains("UTF-16 with a byte order mark"), "{said}");
    }
}

#[test]
fn unusable_pem_files_are_refused_with_their_cause() {
    let pems = Pems::new();
    let (certificate, key, authority) = (&*pems.certificate, &*pems.key, &*pems.authority);
    let secret = &key.lines().nth(2).unwrap()[..8];

    let mut own = CertificateParams::new(["localhost".to_owned()]).unwrap();
    own.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let own_key = KeyPair::generate().unwrap();
    let own = own.self_signed(&own_key).unwrap().pem();
    // A key on the curve P-521, with the value 1.
    let p521 = format!(
        "-----BEGIN EC PRIVATE KEY-----\nMFACAQEEQg{}AaAHBgUrgQQAIw==\n-----END EC PRIVATE KEY-----",
        "A".repeat(86)
    );
    let reversed = [authority, certificate].concat();
    let dashes = pems.foreign.replacen("-----", "\u{2014}---", 1) + authority;
    let cut_off = [authority, &pems.foreign[..100]].concat();
    for (contents, cause) in [
        ([&*own, &own_key.serialize_pem(), authority], "openssl req"),
        ([&reversed, key, authority], "wrong order"),
        ([certificate, &p521, authority], "P-256 or P-384"),
        ([certificate, key, &dashes], "found `\\u{2014}---BEGIN"),
        ([certificate, key, &cut_off], "cut off"),
        (
            [certificate, &key.replace('\n', "\\n"), authority],
            "line 1",
        ),
        (
            [
                certificate,
                &key.replace(secret, &format!("{secret}>")),
                authority,
            ],
            "line 3",
        ),
    ] {
        let why = pems.load(contents).expect_err(cause);
        assert!(why.contains(cause) && !why.contains(secret), "{why}");
    }
}

#[tokio::test]
async fn a_bad_value_in_the_configuration_file_is_reported_with_its_line() {
    let sandbox = Sandbox::new();
    for (key, value) in [
        ("snapshot-count", "many"),
        ("snapshot-count", "1.25e+00"),
        ("log-level", "loud"),
        ("log-outputs", "[missing/folder/log]"),
        ("election-timeout", "1"),
        ("listen-client-urls", "https://127.0.0.1:1"),
    ] {
        let yaml = format!("quota-backend-bytes: 8.589934592e+09\n{key}: {value}");
        std::fs::write(sandbox.path("etcd.yml"), yaml).unwrap();
        let why = sandbox.run("--config-file etcd.yml").unwrap_err();
        let source = format!("`{key}` in line 2 of etcd.yml");
        assert!(why.contains(&source) && !why.contains("quota"), "{why}");
    }
}
