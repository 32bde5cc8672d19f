//! What a member needs from the operating system: a private directory, enough file descriptors,
//! memory, signals, a terminal, and its service manager.

use std::io::{self, Write};
use std::path::Path;

use raft_kv_server::limits::MAX_CONNECTIONS;
use raft_node::disk::RealDirectory;

/// The file descriptors that are kept free for data files and for connections between members.
const RESERVED: u64 = 768;

/// Creates a directory. On Unix, only its owner can enter it. An existing directory stays as it is.
pub(crate) fn create_private(directory: &Path) -> io::Result<()> {
    if !directory.exists() {
        RealDirectory::open(directory)?;
    }
    Ok(())
}

/// Raises the open file limit, and returns how many connections each of the `listeners` may
/// accept. If clients used up all descriptors, the node could not open the next segment of its log.
pub(crate) fn connections_for_each(listeners: usize) -> u32 {
    let wanted = MAX_CONNECTIONS;
    let listeners = listeners.max(1) as u64;
    let files = rlimit::increase_nofile_limit(RESERVED + listeners * u64::from(wanted));
    let possible = files.unwrap_or(0).saturating_sub(RESERVED) / listeners;
    let allowed = u32::try_from(possible).unwrap_or(wanted).clamp(16, wanted);
    if allowed < wanted {
        tracing::warn!("the open file limit allows only {allowed} connections per address");
    }
    allowed
}

/// Makes mimalloc return freed memory to the operating system after 100 ms. By default, it waits for
/// several seconds, and a busy member then grows well beyond its caches.
pub(crate) fn release_freed_memory_promptly() {
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 100);
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_mult, 1);
}

/// Sends a state such as `READY=1` to systemd, if the unit has `Type=notify`. See `sd_notify(3)`.
pub(crate) fn notify(state: &str) {
    if let Some(socket) = std::env::var_os("NOTIFY_SOCKET").filter(|socket| !socket.is_empty())
        && let Err(error) = send_datagram(&socket, state)
    {
        tracing::warn!("cannot notify systemd: {error}");
    }
}

#[cfg(unix)]
fn send_datagram(address: &std::ffi::OsStr, text: &str) -> io::Result<usize> {
    let socket = std::os::unix::net::UnixDatagram::unbound()?;
    socket.set_write_timeout(Some(std::time::Duration::from_secs(1)))?;
    #[cfg(target_os = "linux")]
    if let Some(name) = address.as_encoded_bytes().strip_prefix(b"@") {
        use std::os::linux::net::SocketAddrExt;
        let address = std::os::unix::net::SocketAddr::from_abstract_name(name)?;
        return socket.send_to_addr(text.as_bytes(), &address);
    }
    socket.send_to(text.as_bytes(), address)
}

#[cfg(not(unix))]
fn send_datagram(_: &std::ffi::OsStr, _: &str) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Replaces this process with a new run of the same command. Returns only if that fails.
pub(crate) fn restart() -> io::Error {
    #[cfg(unix)]
    if let (Ok(program), Some(name)) = (std::env::current_exe(), std::env::args_os().next()) {
        use std::os::unix::process::CommandExt;
        let mut command = std::process::Command::new(program);
        return command.arg0(name).args(std::env::args_os().skip(1)).exec();
    }
    io::ErrorKind::Unsupported.into()
}

/// Prints text. Ignores errors: standard output may be closed.
pub fn say(text: &str) {
    let _ = writeln!(io::stdout(), "{text}");
}

/// Waits for Ctrl-C or SIGTERM.
pub async fn signal() {
    #[cfg(unix)]
    let terminated = async {
        use tokio::signal::unix::{SignalKind, signal};
        match signal(SignalKind::terminate()) {
            Ok(mut signal) => signal.recv().await,
            Err(_) => std::future::pending().await,
        }
    };
    #[cfg(not(unix))]
    let terminated = std::future::pending::<()>();
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        _ = terminated => {}
    }
}
