//! One process of the cluster. It does for real what the grader simulates: it calls the engine,
//! and carries out the engine's outputs in order.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::sync::mpsc::{self, Sender, SyncSender};
use std::thread;
use std::time::{Duration, Instant};

use course_api::host::{Effect, Host, Output};
use course_api::{
    Answer, Command, CustomMessage, Index, Io, Message, Millis, NodeId, SenderRole, TICK, Term,
};

use crate::network::{self, Event, Peers};
use crate::program::Program;
use crate::storage::Storage;
use crate::wire::{self, Status};
use crate::{Engine, Error, NODES, random};

/// The length of the log at which the engine is asked for a snapshot. It is small, so that you can
/// reach it by typing.
const COMPACT_AT: usize = 20;
/// How many events can wait for the engine. Beyond that, the connections are not read.
const INBOX_CAPACITY: usize = 256;

/// Runs node `id` until the shell has gone or a write fails.
///
/// The first line of standard output is the node's address. Each line of standard input holds the
/// addresses of all running nodes.
pub(crate) fn run(id: NodeId, data_dir: &Path, engine: &Engine) -> Result<(), Error> {
    let (events, inbox) = mpsc::sync_channel(INBOX_CAPACITY);
    listen_to_shell(events.clone());
    let mut server = Server {
        storage: Storage::open(data_dir, id)?,
        peers: Peers::new(id),
        host: Host::default(),
        started: Instant::now(),
        waiting: None,
        sent_term: 0,
        led_term: None,
    };
    let peers = NODES.into_iter().filter(|&peer| peer != id).collect();
    let disk = server.storage.disk().clone();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let announce = || wire::write(io::stdout(), &listener.local_addr()?);
    let mut engine = match engine {
        Engine::Rust(start) => {
            // The address must come before anything that the engine prints.
            announce()?;
            start(server.io(), id, peers, disk)
        }
        Engine::Program(command) => {
            let program = Program::launch_or_exit(command)?;
            announce()?;
            program.start(server.io(), id, peers, disk)
        }
    };
    network::accept(id, listener, events);

    let mut next_tick = Instant::now();
    // ANCHOR: turn
    loop {
        server.carry_out()?;
        if Instant::now() >= next_tick {
            next_tick = Instant::now() + Duration::from_millis(TICK);
            engine.tick(server.io());
            if server.storage.disk().log.len() >= COMPACT_AT {
                engine.compact(server.io());
            }
            server.carry_out()?;
        }
        match inbox.recv_timeout(next_tick.saturating_duration_since(Instant::now())) {
            Ok(Event::Message(from, message)) => engine.receive(server.io(), from, message),
            Ok(Event::CustomMessage(from, message)) => {
                engine.receive_custom(server.io(), from, message);
            }
            Ok(Event::Execute(command, client)) => {
                server.waiting = Some((command.clone(), client));
                engine.request(server.io(), command);
            }
            Ok(Event::Status(client)) => drop(client.send(server.status())),
            Ok(Event::Addresses(addresses)) => server.peers.update(&addresses),
            Err(_timeout) => {}
        }
    }
    // ANCHOR_END: turn
}

/// Standard input closes when the shell ends, however it ends. The process then exits even if the
/// engine is stuck in a loop, so no node is ever left behind.
fn listen_to_shell(events: SyncSender<Event>) {
    let (forward, updates) = mpsc::channel();
    thread::spawn(move || {
        while let Ok(addresses) = wire::read(&mut io::stdin().lock()) {
            let _ = forward.send(Event::Addresses(addresses));
        }
        crate::exit(0);
    });
    // A full inbox must not block the thread above.
    thread::spawn(move || updates.iter().try_for_each(|event| events.send(event).ok()));
}

/// Everything around the engine.
struct Server {
    storage: Storage,
    peers: Peers,
    host: Host,
    started: Instant,
    /// The shell is the only client, and it has one command at a time.
    waiting: Option<(Command, Sender<Answer>)>,
    /// The term of the last message that was sent.
    sent_term: Term,
    /// The last term in which the node has acted as the leader.
    led_term: Option<Term>,
}

impl Server {
    fn io(&mut self) -> &mut Io {
        let now = Millis::try_from(self.started.elapsed().as_millis()).unwrap_or(Millis::MAX);
        self.host.io(now, random())
    }

    // ANCHOR: carry_out
    fn carry_out(&mut self) -> Result<(), Error> {
        for effect in self.host.take_effects() {
            match effect {
                Effect::Output(Output::Save(write)) => self.storage.save(write)?,
                Effect::Output(Output::Send { to, message }) => self.send(to, message),
                Effect::Output(Output::Reply { command, answer }) => self.reply(&command, answer),
                Effect::SendCustom { to, message } => self.send_custom(to, message),
                // `Io` has already applied entries and restored snapshots.
                _ => {}
            }
        }
        Ok(())
    }
    // ANCHOR_END: carry_out

    fn send(&mut self, to: NodeId, message: Message) {
        self.sent_term = message.term();
        if matches!(
            message,
            Message::AppendEntries(_) | Message::InstallSnapshot(_)
        ) {
            self.led_term = Some(message.term());
        }
        self.peers.send(to, message);
    }

    fn send_custom(&mut self, to: NodeId, message: CustomMessage) {
        self.sent_term = message.term;
        self.led_term = (message.role == SenderRole::Leader).then_some(message.term);
        self.peers.send_custom(to, message);
    }

    fn reply(&mut self, command: &Command, answer: Answer) {
        if let Some((_, client)) = self.waiting.take_if(|(waiting, _)| waiting == command) {
            // The client may have given up.
            let _ = client.send(answer);
        }
    }

    fn status(&self) -> Status {
        let disk = self.storage.disk();
        let term = disk.current_term.max(self.sent_term);
        Status {
            term,
            is_leader: self.led_term == Some(term),
            snapshot_index: disk.snapshot.last_index,
            last_index: disk
                .snapshot
                .last_index
                .saturating_add(disk.log.len() as Index),
        }
    }
}
