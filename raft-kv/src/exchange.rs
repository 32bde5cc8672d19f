//! Puts a member's files in place, in a way that survives a crash.
//!
//! The subdirectory `member` appears through one rename, so it is complete or missing. The names of
//! other subdirectories record the progress, and any start finishes the work:
//!
//! | subdirectory | contents |
//! |---|---|
//! | `NAME.tmp` | a new member, while it is built, and the file [`MARKER`]. It is deleted last |
//! | `NAME.new` | the complete new member. It counts only once the old `member` is gone |
//! | `NAME.out` | the files of a flat directory, while they are set aside |
//! | `NAME.in` | the files of a flat directory, while they are collected to become `member` |
//! | `before-NAME`, `before-NAME-2`, … | a replaced member. It may be the last copy of acknowledged writes, so only the operator deletes it |
//!
//! The operator may have chosen the same names. So a name is never enough to delete or move a
//! directory: without other evidence that an exchange has created it, it only gets a warning.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use raft_kv_server::formats::MEMBER_DIRECTORY_SINCE_VERSION;
use raft_kv_server::member::Member;
use raft_node::store::layout::{self, IDENTITY};

use crate::run::is_in_place;
use crate::system::create_private;

/// An empty file that shows that `NAME.tmp` is ours.
const MARKER: &str = "created-by-raft-kv";

/// What to do with a directory that has the name of a stage.
const UNKNOWN: &str = "It may be yours, or left by an interrupted step. Move it elsewhere, or delete it if you do not need it";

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
    let (exchanges, work) = ([FORCE, RESTORE, UPGRADE], RESTORE.stage(data, "tmp"));
    let members = [
        data.join("member"),
        data.join(IDENTITY),
        RESTORE.stage(data, "new"),
    ];
    if is_work(&work) && !members.iter().any(|it| it.exists()) {
        return Err(io::Error::other(format!(
            "a restore was interrupted. Repeat it, or delete {} to start empty",
            work.display()
        )));
    }
    exchanges.iter().try_for_each(|it| it.finish(data))?;
    let stages = exchanges.iter().flat_map(|it| it.stages(data));
    for stage in stages.filter(|it| it.is_dir()) {
        let has_other_member = data.join("member").exists() || data.join(IDENTITY).exists();
        if is_member(&stage) && !has_other_member {
            return Err(io::Error::other(format!(
                "{} may be this member's data, left by an interrupted step. Rename it to `member` \
                 to use it, or move it elsewhere to start empty",
                stage.display()
            )));
        }
        tracing::warn!("ignoring {}. {UNKNOWN}", stage.display());
    }
    Ok(())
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
            && is_in_place(member.node().directory().as_ref())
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
    if UPGRADE.is_moving(data) {
        tracing::info!("the next restart moves the files into the subdirectory `member`");
    }
    std::future::pending().await
}

impl Exchange {
    fn stage(&self, data: &Path, extension: &str) -> PathBuf {
        data.join(self.0).with_extension(extension)
    }

    fn stages(&self, data: &Path) -> [PathBuf; 4] {
        ["tmp", "new", "out", "in"].map(|it| self.stage(data, it))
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
        self.finish(data)?;
        // A crash can leave `work` empty, before it has its marker.
        let is_in_the_way = |it: &&PathBuf| it.exists() && !(**it == work && is_empty(it));
        if let Some(stage) = self.stages(data).iter().find(is_in_the_way) {
            let why = format!("{} is in the way. {UNKNOWN}", stage.display());
            return Err(io::Error::other(why));
        }
        let [new, scratch, old] = ["new", "scratch", "old"].map(|name| work.join(name));
        let exchange = || {
            create_private(&work)?;
            File::create(work.join(MARKER))?;
            for directory in [&scratch, &new, &new.join("snap")] {
                create_private(directory)?;
            }
            let result = build(&new, &scratch)?;
            if !member.exists() && !data.join(IDENTITY).exists() {
                return rename(&new, &member).map(|()| result);
            }
            rename(&new, &self.stage(data, "new"))?;
            if *self == RESTORE && has_only_etcdutls_files(&member) {
                // This is what `etcdutl` has written, and the new member has the same data.
                rename(&member, &old)?;
            } else if member.exists() {
                self.set_aside(data, &member)?;
            }
            Ok(result)
        };
        let result = exchange().map_err(|error| match error.kind() {
            io::ErrorKind::ResourceBusy => cannot_replace(),
            _ => error,
        });
        let finished = self.finish(data);
        let _ = fs::remove_dir(work);
        result.and_then(|result| finished.map(|()| result))
    }

    /// Takes the remaining steps. This can be repeated after a crash.
    fn finish(&self, data: &Path) -> io::Result<()> {
        let [work, new, old, moving] = self.stages(data);
        // The `scratch` of older programs exists as long as `new` does.
        let has_work = is_work(&work) || is_member(&new) && work.join("scratch").exists();
        let is_forced = *self == FORCE && new.join(crate::force::MARKER).exists();
        let has_new = is_member(&new) && (has_work || is_forced);
        let is_moving = self.is_moving(data);
        if has_new && (old.is_dir() || data.join(IDENTITY).exists()) {
            collect(data, &old)?;
        }
        if has_new && old.is_dir() || is_moving && *self != UPGRADE && is_member(&old) {
            self.set_aside(data, &old)?;
        }
        let member = data.join("member");
        if is_moving {
            // An installer may have created an empty one.
            let _ = fs::remove_dir(&member);
        }
        let has_member = member.symlink_metadata().is_ok();
        if has_new && has_member {
            fs::remove_dir_all(&new)?;
        } else if has_new {
            rename(&new, &member)?;
        } else if is_moving && !has_member {
            collect(data, &moving)?;
            rename(&moving, &member)?;
            tracing::info!("moved the member's files to {}", member.display());
        }
        if has_work {
            fs::remove_dir_all(work)?;
        }
        Ok(())
    }

    /// Whether `NAME.in` and the flat directory share the files of one member.
    fn is_moving(&self, data: &Path) -> bool {
        let [.., old, moving] = self.stages(data);
        let (is_flat, snap) = (data.join(IDENTITY).exists(), moving.join("snap"));
        let has_identity = moving.join(IDENTITY).is_file();
        if *self != UPGRADE {
            // Programs of cluster version 4 set the old files aside, and then empty `NAME.in`.
            let has_old = is_member(&old) || data.join(format!("before-{}", self.0)).is_dir();
            let is_missing = |name: &str| moved_name(name).is_some() && !data.join(name).exists();
            let is_own = |name: &str| ["snap", "lock"].contains(&name) || is_missing(name);
            has_old
                && (is_flat || has_identity)
                && has_only(&moving, is_own)
                && !is_member(&data.join("member"))
        } else if is_flat {
            // The identity moves first.
            is_empty(&moving) || has_only(&moving, |name| name == "snap") && is_empty(&snap)
        } else {
            has_identity && (snap.is_dir() || data.join("store.redb").exists())
        }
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
        if let Some(moved) = moved_name(name) {
            rename(&data.join(name), &to.join(moved))?;
        }
    }
    let _ = fs::remove_file(data.join("lock"));
    Ok(())
}

/// The path in `member` for this file of a flat directory, or `None` if it stays behind.
fn moved_name(name: &str) -> Option<&str> {
    match name {
        "store.redb" => Some("snap/db"),
        "store.redb.checksums" => Some("snap/db.checksums"),
        "store.reserve" => Some("snap/db.reserve"),
        "store.restoring" => Some("snap/db.restoring"),
        IDENTITY | "reserve" | crate::force::MARKER | crate::address::SOURCE => Some(name),
        "lock" => None,
        _ => (layout::is_data(name) || layout::precedes_identity(name)).then_some(name),
    }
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

/// Whether this `NAME.tmp` is ours. Older programs write no marker, but have exactly this layout.
fn is_work(work: &Path) -> bool {
    work.join(MARKER).exists()
        || work.join("scratch").is_dir()
            && work.join("new/snap").is_dir()
            && has_only(work, |name| ["new", "scratch"].contains(&name))
}

fn is_member(directory: &Path) -> bool {
    directory.join(IDENTITY).is_file() && layout::has_joined(directory)
}

fn has_only_etcdutls_files(member: &Path) -> bool {
    let has_extension =
        |name: &str, all: &[&str]| all.contains(&name.rsplit('.').next().unwrap_or(name));
    has_only(member, |name| ["snap", "wal"].contains(&name))
        && has_only(&member.join("snap"), |name| {
            name == "db" || has_extension(name, &["snap"])
        })
        && has_only(&member.join("wal"), |name| {
            has_extension(name, &["wal", "tmp"])
        })
}

/// Whether the directory exists, and all names in it are expected.
fn has_only(directory: &Path, is_expected: impl Fn(&str) -> bool) -> bool {
    directory.read_dir().is_ok_and(|mut files| {
        files.all(|file| file.is_ok_and(|it| is_expected(&it.file_name().to_string_lossy())))
    })
}

fn is_empty(directory: &Path) -> bool {
    has_only(directory, |_| false)
}

pub(crate) fn sync(directory: &Path) -> io::Result<()> {
    // Windows cannot sync a directory.
    if cfg!(unix) {
        File::open(directory)?.sync_all()?;
    }
    Ok(())
}
