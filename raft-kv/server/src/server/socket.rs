//! Listens on a Unix socket.

#[cfg(not(unix))]
pub(super) use elsewhere::Socket;
#[cfg(unix)]
pub(super) use unix::Socket;

#[cfg(unix)]
mod unix {
    use std::os::unix::fs::{FileTypeExt, MetadataExt};
    use std::os::unix::net::UnixStream;
    use std::path::{Path, PathBuf};
    use std::time::Duration;
    use std::{fs, io};

    use tokio::net::UnixListener;

    use crate::http::listener::{Accept, Stream};

    /// A listener that deletes its file when it is dropped, unless the path has another inode by then.
    pub(in crate::server) struct Socket(UnixListener, PathBuf, u64);

    impl Socket {
        /// Replaces a socket that a crash has left behind, but no other file.
        pub(in crate::server) fn bind(path: &Path) -> io::Result<Self> {
            let is_refused = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
            if fs::symlink_metadata(path).is_ok_and(|file| file.file_type().is_socket())
                && UnixStream::connect(path).is_err_and(is_refused)
            {
                fs::remove_file(path)?;
            }
            let listener = UnixListener::bind(path)?;
            let inode = fs::symlink_metadata(path)?.ino();
            Ok(Socket(listener, path.to_owned(), inode))
        }
    }

    impl Drop for Socket {
        fn drop(&mut self) {
            if fs::symlink_metadata(&self.1).is_ok_and(|file| file.ino() == self.2) {
                let _ = fs::remove_file(&self.1);
            }
        }
    }

    impl Accept for Socket {
        type Stream = Box<dyn Stream>;

        async fn next(&self, _: Duration) -> io::Result<Self::Stream> {
            Ok(Box::new(self.0.accept().await?.0))
        }

        fn name(&self) -> String {
            self.1.display().to_string()
        }
    }
}

#[cfg(not(unix))]
mod elsewhere {
    use std::io;
    use std::path::Path;
    use std::time::Duration;

    use crate::http::listener::{Accept, Stream};

    pub(in crate::server) enum Socket {}

    impl Socket {
        pub(in crate::server) fn bind(_: &Path) -> io::Result<Self> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    impl Accept for Socket {
        type Stream = Box<dyn Stream>;

        async fn next(&self, _: Duration) -> io::Result<Self::Stream> {
            match *self {}
        }

        fn name(&self) -> String {
            match *self {}
        }
    }
}
