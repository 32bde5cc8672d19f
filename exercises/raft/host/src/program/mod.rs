//! Makes an engine in any language look like one in Rust.
//!
//! The engine is a program that answers each line of JSON with one line of JSON. One process holds
//! all nodes of a host, because the grader starts thousands of them.

mod connection;
mod fault;
mod protocol;
mod serve;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io;
use std::rc::Rc;

use course_api::host::{self, MAX_OUTPUTS};
use course_api::{Command, CustomMessage, Disk, Io, Message, Node, NodeId};

use connection::Connection;
pub use fault::Fault;
use protocol::{Call, Greeting, Method, Response, VERSION};
pub use serve::serve;

/// Reports a fault and ends the host's process. It can be called on any thread. Only for
/// [`Fault::Exception`], which comes on the thread of the call, it may unwind instead.
pub type OnFault = Box<dyn Fn(Fault) -> Infallible + Send + Sync>;

/// A running program. It is killed when this value and all its nodes are dropped.
pub struct Program(Rc<RefCell<State>>);

struct State {
    connection: Connection,
    /// The instances in use. Numbers are reused, which lets the program forget the old node.
    instances: BTreeSet<u64>,
}

impl Program {
    /// Runs `command` with the system's shell, and waits for its greeting. The program shares this
    /// process's standard error. Fails if the shell cannot be started.
    pub fn launch(command: &str, on_fault: OnFault) -> io::Result<Self> {
        let mut connection = Connection::open(command, on_fault)?;
        let Greeting { protocol } = connection.exchange(&Greeting { protocol: VERSION });
        if protocol != VERSION {
            connection.fail(Fault::Version(protocol));
        }
        let instances = BTreeSet::new();
        Ok(Program(Rc::new(RefCell::new(State {
            connection,
            instances,
        }))))
    }

    /// Launches a program whose faults are printed, and end this process with exit code 1, or with 2
    /// if the machine is to blame.
    pub fn launch_or_exit(command: &str) -> io::Result<Self> {
        let name = command.to_owned();
        let report = move |fault: Fault| {
            eprintln!("`{name}` {fault}.\n{}", fault.advice());
            crate::exit(if matches!(fault, Fault::Starved) {
                2
            } else {
                1
            })
        };
        Program::launch(command, Box::new(report))
    }

    /// Starts a node in the program, as [`Node::start`] does.
    pub fn start(&self, io: &mut Io, id: NodeId, peers: Vec<NodeId>, disk: Disk) -> Box<dyn Node> {
        let mut number = 0;
        while !self.0.borrow_mut().instances.insert(number) {
            number += 1;
        }
        let program = Rc::clone(&self.0);
        let instance = Instance { program, number };
        instance.call(io, Method::Start { id, peers, disk });
        Box::new(instance)
    }
}

/// One run of a node, from its start to its crash.
struct Instance {
    program: Rc<RefCell<State>>,
    number: u64,
}

impl Instance {
    fn call(&self, io: &mut Io, method: Method) {
        let connection = &mut self.program.borrow_mut().connection;
        let Response { outputs, error } = connection.exchange(&Call {
            method,
            instance: self.number,
            now: io.now(),
            seed: host::seed(io).to_string(),
        });
        if outputs.len() > MAX_OUTPUTS {
            connection.fail(Fault::EndlessOutput);
        }
        for output in outputs {
            output.pass_to(io);
        }
        if let Some(error) = error {
            connection.fail(Fault::Exception(error));
        }
    }
}

impl Node for Instance {
    fn start(_: &mut Io, _: NodeId, _: Vec<NodeId>, _: Disk) -> Self {
        unreachable!("the type is private, and only `Program::start` creates it")
    }

    fn tick(&mut self, io: &mut Io) {
        self.call(io, Method::Tick);
    }

    fn receive(&mut self, io: &mut Io, from: NodeId, message: Message) {
        self.call(io, Method::Receive { from, message });
    }

    fn receive_custom(&mut self, io: &mut Io, from: NodeId, message: CustomMessage) {
        self.call(io, Method::ReceiveCustom { from, message });
    }

    fn request(&mut self, io: &mut Io, command: Command) {
        self.call(io, Method::Request { command });
    }

    fn compact(&mut self, io: &mut Io) {
        self.call(io, Method::Compact);
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        self.program.borrow_mut().instances.remove(&self.number);
    }
}
