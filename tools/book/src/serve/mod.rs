//! `cargo book serve` serves the book at a local address, and rebuilds it after each change.
//!
//! Only this computer can reach the server. The script that reloads pages is added when a page is
//! sent, so the files in the build folder do not contain it.

mod builder;
mod live;
mod watch;

use std::io::{self, ErrorKind, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::thread;

use anyhow::{Context, Result, bail};
use axum::Router;
use axum::routing::get;
use tokio::sync::Mutex;

use crate::api::Api;
use crate::cli::ServeOptions;
use crate::playground;
use crate::workspace::Workspace;
use builder::Builder;
use live::Builds;

const FIRST_PORT: u16 = 3000;
/// The number of ports to try if none was requested.
const PORTS: u16 = 20;

/// Serves the book until Ctrl-C is pressed.
pub(crate) fn run(workspace: &Workspace, options: &ServeOptions, api: Api) -> Result<()> {
    let listener = bind(options.port)?;
    if !options.no_install {
        playground::add_target(workspace);
    }
    eprintln!("Building the book. The first time, this takes about a minute.");
    let builder = Arc::new(Mutex::new(Builder::start(&workspace.root, api)?));
    let address = format!("http://{}/", listener.local_addr()?);
    let builds = Builds::new();
    start_watching(&workspace.root, builds.clone(), Arc::clone(&builder))?;
    // Print the address immediately: the parent process may be waiting for it.
    println!("The book is at {address} (press Ctrl-C to stop).");
    io::stdout().flush()?;
    if !options.no_open && open::that_detached(&address).is_err() {
        println!("No browser could be opened; open the address yourself.");
    }
    serve(listener, builds, builder)
}

/// Binds the requested port. If none was requested, tries [`PORTS`] ports in turn, then falls back
/// to any free port.
fn bind(port: Option<u16>) -> Result<TcpListener> {
    let on_this_computer = |port| TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    if let Some(port) = port {
        return match on_this_computer(port) {
            Err(error) if error.kind() == ErrorKind::AddrInUse => bail!(
                "port {port} is in use; choose another with --port, \
                 or leave --port out to take the next free one"
            ),
            bound => bound.with_context(|| format!("cannot serve on port {port}")),
        };
    }
    for port in FIRST_PORT..FIRST_PORT + PORTS {
        match on_this_computer(port) {
            Err(error) if error.kind() == ErrorKind::AddrInUse => {}
            bound => return bound.with_context(|| format!("cannot serve on port {port}")),
        }
    }
    on_this_computer(0).context("cannot find a free port")
}

fn start_watching(root: &Path, builds: Builds, builder: Arc<Mutex<Builder>>) -> Result<()> {
    let changes = watch::start(root).context("cannot watch the files of the book")?;
    let root = root.to_owned();
    thread::spawn(move || {
        while let Some(changed) = changes.next() {
            // An editor's temporary files are gone by now.
            let named = changed.iter().find(|it| root.join(it).is_file());
            if let Some(path) = named.or(changed.first()) {
                println!("{} changed, building again", path.display());
            }
            let mut builder = builder.blocking_lock();
            if builder.update(changed) {
                builds.announce();
            }
        }
    });
    Ok(())
}

fn serve(listener: TcpListener, builds: Builds, builder: Arc<Mutex<Builder>>) -> Result<()> {
    let router = Router::new()
        .route(live::PATH, get(live::stream).with_state(builds.clone()))
        .fallback(live::file)
        .with_state(live::State { builds, builder });

    listener.set_nonblocking(true)?;
    let runtime = tokio::runtime::Runtime::new().context("cannot start the server")?;
    let result = runtime.block_on(async move {
        let listener = tokio::net::TcpListener::from_std(listener)?;
        tokio::select! {
            served = async { axum::serve(listener, router).await } => {
                served.context("the server failed")
            }
            interrupted = tokio::signal::ctrl_c() => {
                println!();
                interrupted.context("cannot wait for Ctrl-C")
            }
        }
    });
    // Do not wait for a request that is building the book.
    runtime.shutdown_background();
    result
}
