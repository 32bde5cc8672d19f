//! A real file system of a chosen size, which needs no root and disappears with the test.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::{Process, needs};

/// A `tmpfs` in the mount namespace of a process that does nothing else.
pub struct SmallDisk {
    _holder: Process,
    root: PathBuf,
}

impl SmallDisk {
    /// Creates the file system, with a symbolic link to it at `link`. Calls [`needs::skip`] if this
    /// system has no user namespaces.
    #[track_caller]
    pub fn new(link: &Path, mebibytes: u64) -> Option<Self> {
        let disk = SmallDisk::mount(mebibytes);
        match &disk {
            Some(disk) => std::os::unix::fs::symlink(&disk.root, link).unwrap(),
            None => needs::skip("`unshare -Urm` fails: a small disk needs Linux's user namespaces"),
        }
        disk
    }

    fn mount(mebibytes: u64) -> Option<Self> {
        let mount =
            format!("mount -t tmpfs -o size={mebibytes}m tmpfs /tmp && echo ok && read end");
        let mut command = Command::new("unshare");
        command.args(["-Urm", "sh", "-c", &mount]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut holder = Process::start(&mut command).ok()?;
        BufReader::new(holder.stdout.take()?).lines().next()?.ok()?;
        Some(SmallDisk {
            root: format!("/proc/{}/root/tmp", holder.id()).into(),
            _holder: holder,
        })
    }

    /// The free space in bytes.
    pub fn free(&self) -> u64 {
        fs4::available_space(&self.root).unwrap()
    }

    /// Fills the disk with another program's file, until at most `bytes` are free.
    pub fn leave_free(&self, bytes: u64) {
        let mut options = File::options();
        let file = options.create(true).append(true).open(self.ballast());
        let Ok(mut file) = file else { return };
        let zeros = vec![0; 1 << 20];
        loop {
            let excess = usize::try_from(self.free().saturating_sub(bytes)).unwrap();
            if excess == 0 || file.write_all(&zeros[..excess.min(zeros.len())]).is_err() {
                return;
            }
        }
    }

    /// Undoes [`leave_free`](SmallDisk::leave_free).
    pub fn release(&self) {
        let _ = fs::remove_file(self.ballast());
    }

    fn ballast(&self) -> PathBuf {
        self.root.join("ballast")
    }
}
