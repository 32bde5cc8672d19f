//! Puts a member's files in place, in a way that survives a crash.
//!
//! The subdirectory `member` appears through one rename, so it is complete or missing. The names of
//! other subdirectories record the progress, and any start finishes the work:
//!
//! | subdirectory | contents |
//! |---|---|
//! | `NAME.tmp` | a new member, while it is built |
//! | `NAME.new` | the complete new member. It counts only once the old `member` is gone |
//! | `NAME.out` | the files of a flat directory, while they are set aside |
//! | `NAME.in` | the files of a flat directory, while they are collected to become `member` |
//! | `before-NAME`, `before-NAME-2`, … | a replaced member. It may be the last copy of acknowledged writes, so only the operator deletes it |

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use raft_kv_server::formats::MEMBER_DIRECTORY_SINCE_VERSION;
use raft_kv_server::member::Member;
use raft_node::store::layout::{self, IDENTITY};

use crate::system::create_private;

/// One reason to put a member in place.
#[derive(PartialEq)]
pub(crate) struct Exchange(&'static str);

/// The exchange for `--force-new-cluster`.
pub(crate) const FORCE: Exchange = Exchange("force-new-cluster");

/// The exchange for `raft-kv restore`, and for what `etcdutl snapshot restore` has written.
pub(crate) const RESTORE: Exchange = Exchange("restore");

/// The move out of the flat layout.
const UPGRADE: Exchange = Exchange("upgrade");

/// Finishes what a crash has interrupted, and a move that [`plan_move`] has planned.
pub(crate) fn finish(data: &Path) -> io::Result<()> {
    let _busy = lock(data)?;
    [FORCE, RESTORE, UPGRADE]
        .iter()
        .try_for_each(|exchange| exchange.finish(data))
}

/// Plans to move the files of a flat directory, if the cluster's version rules out a rollback. They
/// cannot move while the member runs. Returns whether there is nothing left to plan.
pub(crate) fn plan_move(data: &Path, member: &Member) -> bool {
    // With `snap/db`, this is a `member` that the operator has passed as the data directory.
    let store = data.join("store.redb");
    // A relative link would dangle in another directory.
    let is_flat = data.join(IDENTITY).exists() && store.exists() && !store.is_symlink();
    !is_flat
        || member.cluster_version() >= MEMBER_DIRECTORY_SINCE_VERSION
            && create_private(&UPGRADE.stage(data, "in")).is_ok()
}

/// Calls [`plan_move`] once the version allows, so that the files also move if the member is killed.
pub(crate) async fn await_move(data: &Path, member: &Member) -> std::convert::Infallible {
    if !plan_move(data, member) {
        let own = member.clone();
        let has_risen =
            move |_: &_| (own.cluster_version() >= MEMBER_DIRECTORY_SINCE_VERSION).then_some(());
        let _ = member.node().wait_for(has_risen).await;
        plan_move(data, member);
    }
    if data.join(IDENTITY).exists() && UPGRADE.stage(data, "in").exists() {
        tracing::info!("the next restart moves the files into the subdirectory `member`");
    }
    std::future::pending().await
}

impl Exchange {
    fn stage(&self, data: &Path, extension: &str) -> PathBuf {
        data.join(self.0).with_extension(extension)
    }

    /// Puts the member that `build` creates in place. `build` gets the directory for its files, and
    /// an empty one for temporary files. If it fails, nothing changes.
    pub(crate) fn run<T>(
        &self,
        data: &Path,
        build: impl FnOnce(&Path, &Path) -> io::Result<T>,
    ) -> io::Result<T> {
        let _busy = lock(data)?;
        let (work, member) = (self.stage(data, "tmp"), data.join("member"));
        if member.is_symlink() {
            return Err(cannot_replace());
        }
        for stage in ["tmp", "new"].map(|it| self.stage(data, it)) {
            if stage.exists() && !is_stage(&stage) {
                return Err(io::Error::other(format!(
                    "{} is in the way",
                    stage.display()
                )));
            }
        }
        remove_if_there(&work)?;
        let [new, scratch, old] = ["new", "scratch", "old"].map(|name| work.join(name));
        let exchange = || {
            for directory in [&work, &scratch, &new, &new.join("snap")] {
                create_private(directory)?;
            }
            let result = build(&new, &scratch)?;
            if !member.exists() && !data.join(IDENTITY).exists() {
                return rename(&new, &member).map(|()| result);
            }
            rename(&new, &self.stage(data, "new"))?;
            if *self == RESTORE {
                // This is what `etcdutl` has written, and the new member has the same data.
                rename(&member, &old)?;
            } else if member.exists() {
                self.set_aside(data, &member)?;
            }
            self.finish(data).map(|()| result)
        };
        let result = exchange().map_err(|error| match error.kind() {
            io::ErrorKind::ResourceBusy => cannot_replace(),
            _ => error,
        });
        let _ = fs::remove_dir_all(work);
        result
    }

    /// Takes the remaining steps. This can be repeated after a crash.
    fn finish(&self, data: &Path) -> io::Result<()> {
        let [work, new, old, moving] = ["tmp", "new", "out", "in"].map(|it| self.stage(data, it));
        if is_stage(&new) && (is_stage(&old) || data.join(IDENTITY).exists()) {
            collect(data, &old)?;
        }
        if is_stage(&old) {
            self.set_aside(data, &old)?;
        }
        let member = data.join("member");
        if is_stage(&moving) {
            // An installer may have created an empty one.
            let _ = fs::remove_dir(&member);
        }
        if member.symlink_metadata().is_ok() {
            remove_if_there(&new)?;
        } else if is_stage(&new) {
            rename(&new, &member)?;
        } else if is_stage(&moving) {
            collect(data, &moving)?;
            rename(&moving, &member)?;
            tracing::info!("moved the member's files to {}", member.display());
        }
        remove_if_there(&work)
    }

    /// Gives the old files a name that no earlier exchange is using, and tells the operator.
    fn set_aside(&self, data: &Path, old: &Path) -> io::Result<()> {
        let name = self.0;
        let (mut kept, mut number) = (data.join(format!("before-{name}")), 1);
        while kept.try_exists()? {
            number += 1;
            kept = data.join(format!("before-{name}-{number}"));
        }
        rename(old, &kept)?;
        tracing::warn!(
            "{name} has replaced the member in this directory. Its data is now in {}, which may \
             be the last copy of its writes. Delete that once you no longer need it",
            kept.display()
        );
        Ok(())
    }
}

/// Moves the member's files out of a flat directory. Other files, such as a configuration file, stay.
fn collect(data: &Path, to: &Path) -> io::Result<()> {
    let _stopped = lock(&data.join("lock"))?;
    create_private(to)?;
    create_private(&to.join("snap"))?;
    let names = data.read_dir()?.map(|file| Ok(file?.file_name()));
    let mut names = names.collect::<io::Result<Vec<_>>>()?;
    // Without the identity, no program starts from the files that are left.
    names.sort_by_key(|name| name != IDENTITY);
    for name in names.iter().filter_map(|name| name.to_str()) {
        let new_name = match name {
            "store.redb" => "snap/db",
            "store.redb.checksums" => "snap/db.checksums",
            "store.reserve" => "snap/db.reserve",
            "store.restoring" => "snap/db.restoring",
            IDENTITY | "reserve" | crate::force::MARKER | crate::address::SOURCE => name,
            _ if name != "lock" && (layout::is_data(name) || layout::precedes_identity(name)) => {
                name
            }
            _ => continue,
        };
        rename(&data.join(name), &to.join(new_name))?;
    }
    let _ = fs::remove_file(data.join("lock"));
    Ok(())
}

fn cannot_replace() -> io::Error {
    io::Error::other(
        "`member` is a link or a mount point, which cannot be replaced. Make it a plain \
         subdirectory, and link or mount the whole data directory",
    )
}

/// Locks a file or a directory, if it exists and the system can lock it.
fn lock(path: &Path) -> io::Result<Option<File>> {
    // NFS locks only files that are open for writing.
    let file = File::options().append(true).open(path);
    let file = file.or_else(|_| File::open(path)).ok();
    if let Some(Err(fs::TryLockError::WouldBlock)) = file.as_ref().map(File::try_lock) {
        return Err(io::Error::other("another process is using it"));
    }
    Ok(file)
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    let mut parents = [to, from].into_iter().filter_map(Path::parent);
    parents.try_for_each(sync)
}

/// Whether an exchange has left this directory. The operator may have chosen the same name.
fn is_stage(directory: &Path) -> bool {
    let is_ours = |name: &str| {
        [
            "new",
            "scratch",
            "old",
            "snap",
            "store.redb",
            IDENTITY,
            crate::force::MARKER,
        ]
        .contains(&name)
            || layout::is_data(name)
            || layout::precedes_identity(name)
    };
    directory.read_dir().is_ok_and(|files| {
        let mut files = files.flatten().peekable();
        files.peek().is_none() || files.any(|it| is_ours(&it.file_name().to_string_lossy()))
    })
}

fn remove_if_there(directory: &Path) -> io::Result<()> {
    if is_stage(directory) {
        fs::remove_dir_all(directory)?;
    }
    Ok(())
}

pub(crate) fn sync(directory: &Path) -> io::Result<()> {
    // Windows cannot sync a directory.
    if cfg!(unix) {
        File::open(directory)?.sync_all()?;
    }
    Ok(())
}
