//! One member, one failing call, and the checks that follow it.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::common::Client;
use crate::common::support::{Member, PROGRAM, Sandbox, until};

/// The work counts as finished once the member has made no call for this long. If that is too
/// early, the sweep only misses a call, and reports that.
const QUIET: Duration = Duration::from_millis(300);

/// What a trial has observed.
pub(crate) struct Report {
    /// The calls that the member made during the work, one on each line.
    pub(crate) trace: String,
    /// Whether the member made the call that was to fail.
    pub(crate) has_failed: bool,
    /// The files in the data directory after the work.
    pub(crate) files: Vec<String>,
}

/// A member named `a` that runs under `fail_once`.
pub(crate) struct Trial {
    pub(crate) member: Member,
    /// The other member of a snapshot transfer. It runs until the trial ends.
    pub(crate) partner: Option<Member>,
    pub(crate) client: Client,
    pub(crate) sandbox: Sandbox,
    /// The call to fail. Empty for none.
    fault: String,
    /// The files that the member has after the same work without a fault.
    usual_files: Option<Vec<String>>,
    attempts: usize,
    acknowledged: Vec<String>,
}

impl Trial {
    pub(crate) fn new(
        wrapper: &Path,
        options: &str,
        fault: &str,
        files: Option<&[String]>,
    ) -> Self {
        let sandbox = Sandbox::new();
        // The options are split at spaces, which the program's path may contain.
        std::os::unix::fs::symlink(PROGRAM, sandbox.path("raft-kv")).unwrap();
        let mut member = sandbox.plain("a", options);
        member.program = wrapper.into();
        member.options.insert_str(0, "./raft-kv ");
        Trial {
            client: Client::of(&member),
            member,
            partner: None,
            sandbox,
            fault: fault.to_owned(),
            usual_files: files.map(<[String]>::to_vec),
            attempts: 0,
            acknowledged: Vec::new(),
        }
    }

    /// Starts the member, and waits until it serves.
    pub(crate) async fn start(&mut self) {
        self.member.spawn();
        self.write().await;
    }

    /// Begins to count calls.
    pub(crate) fn arm(&self) {
        fs::write(self.sandbox.path("next"), &self.fault).unwrap();
        fs::rename(self.sandbox.path("next"), self.sandbox.path("fault")).unwrap();
    }

    fn trace(&self) -> String {
        fs::read_to_string(self.sandbox.path("calls")).unwrap_or_default()
    }

    fn has_failed(&self) -> bool {
        self.sandbox.path("failed").exists()
    }

    /// Waits until the member has made this call, or until the fault has happened.
    pub(crate) async fn wait_for(&self, call: &str) {
        until(call, async || {
            (self.has_failed() || self.trace().contains(call)).then_some(())
        })
        .await;
    }

    /// Tries to write a new key, and remembers it if the write is acknowledged.
    pub(crate) async fn write_through(&mut self, client: &Client) -> tonic::Result<()> {
        self.attempts += 1;
        let key = format!("key/{}", self.attempts);
        client.put(&key, &key).await?;
        self.acknowledged.push(key);
        Ok(())
    }

    /// Waits until the member has acknowledged a write or has stopped. Returns whether it runs.
    pub(crate) async fn write_unless_stopped(&mut self) -> bool {
        until("a write or a stop", async || {
            if self.member.exit_status().is_some() {
                return Some(false);
            }
            let client = Client::of(&self.member);
            let written = self.write_through(&client).await;
            if written
                .as_ref()
                .is_err_and(|status| status.message().contains("space exceeded"))
            {
                let _ = client.disarm().await;
            }
            self.client = client;
            written.ok().map(|()| true)
        })
        .await
    }

    pub(crate) async fn write(&mut self) {
        assert!(self.write_unless_stopped().await, "the member has stopped");
    }

    /// Lets the work end, frees the space, and restarts the member if it has stopped. It must not
    /// have stopped if `is_optional` accepts the name of the file whose call failed.
    pub(crate) async fn recover(&mut self, is_optional: fn(&str) -> bool) {
        let mut last = (0, Instant::now());
        until("the end of the work", async || {
            let length = self.trace().len();
            if length != last.0 {
                last = (length, Instant::now());
            }
            let has_stopped = self.member.exit_status().is_some();
            (has_stopped || last.1.elapsed() > QUIET).then_some(())
        })
        .await;
        fs::remove_file(self.sandbox.path("fault")).unwrap();

        if !(self.write_unless_stopped().await && self.is_clean_unless_stopped().await) {
            assert!(self.has_failed(), "the member has stopped without a fault");
            let file = self.fault.split(' ').nth(1).unwrap();
            assert!(!is_optional(file), "optional work has stopped the member");
            let log = self.member.log();
            assert!(!log.contains("panicked"), "the member has panicked");
            assert!(
                log.contains("No space left"),
                "the log does not name the cause"
            );
            self.start().await;
            assert!(
                self.is_clean_unless_stopped().await,
                "the member has stopped again"
            );
        }
        self.check_keys(&self.client).await;
    }

    /// The names of the member's files, including deleted ones that still take space. Snapshots for
    /// other members are left out, because the member keeps them for a while.
    fn files(&self) -> Vec<String> {
        let entries = |path: &Path| path.read_dir().into_iter().flatten().flatten();
        let places = ["a.etcd", "a.etcd/member", "a.etcd/member/snap"].iter();
        let named = places.flat_map(|place| entries(&self.sandbox.path(place)));
        let named = named.map(|file| file.file_name().into());
        let open = entries(format!("/proc/{}/fd", self.member.pid()).as_ref());
        let deleted = open
            .filter_map(|descriptor| descriptor.path().read_link().ok())
            .filter(|path| path.to_string_lossy().ends_with("(deleted)"));
        let all = named
            .chain(deleted)
            .filter(|path| path.extension() != Some("snapshot".as_ref()));
        all.map(|path| {
            path.to_string_lossy()
                .replace(|c: char| c.is_ascii_digit(), "0")
        })
        .collect()
    }

    /// Waits until no temporary file is left or the member has stopped. Returns whether it runs.
    async fn is_clean_unless_stopped(&mut self) -> bool {
        let leftovers = |trial: &Self| {
            let mut files = trial.files();
            let is_unusual = |file: &String| {
                trial
                    .usual_files
                    .as_ref()
                    .is_some_and(|all| !all.contains(file))
            };
            files.retain(|file| file.contains("tmp") || is_unusual(file));
            files
        };
        let what = format!("the removal of {:?}", leftovers(self));
        until(&what, async || match self.member.exit_status() {
            Some(_) => Some(false),
            None => leftovers(self).is_empty().then_some(true),
        })
        .await
    }

    pub(crate) async fn check_keys(&self, client: &Client) {
        let stored = until("a read", async || client.list("key", 0).await.ok())
            .await
            .kvs;
        for key in &self.acknowledged {
            let is_stored = stored.iter().any(|kv| kv.key == key && kv.value == key);
            assert!(is_stored, "{key} is lost");
        }
    }

    /// Checks that the keys are on disk too: a member that ignores an error may have them only in
    /// memory.
    pub(crate) async fn finish(&mut self) -> Report {
        let files = self.files();
        self.member.kill();
        self.start().await;
        self.check_keys(&self.client).await;
        Report {
            trace: self.trace(),
            has_failed: self.has_failed(),
            files,
        }
    }
}

impl Drop for Trial {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("--- the fault was `{}`", self.fault);
        }
    }
}
