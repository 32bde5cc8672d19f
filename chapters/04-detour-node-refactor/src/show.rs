//! Prints what the engine asks for.

use raft_kernel::{Entry, Payload, Ready};

/// Prints each piece of work in a `Ready`.
pub fn ready(ready: &Ready) {
    println!("Ready");
    if let Some(soft_state) = ready.soft_state {
        println!("  role     {}", soft_state.role);
    }
    for entry in &ready.append.entries {
        println!("  persist  {}", describe(entry));
    }
    if let Some(hard_state) = ready.append.hard_state {
        println!("  persist  {hard_state:?}");
    }
    for message in ready.messages.iter().chain(ready.append.messages()) {
        println!("  send     {} to {}", message.body.name(), message.to);
    }
    for entry in &ready.apply.entries {
        println!("  apply    {}", describe(entry));
    }
}

fn describe(entry: &Entry) -> String {
    let payload = match &entry.payload {
        Payload::Empty => "empty".to_owned(),
        Payload::Command(command) => format!("command {:?}", command.to_vec()),
        Payload::ConfChange(change) => format!("{:?}", change.changes),
    };
    format!("entry {} of term {}: {payload}", entry.index, entry.term)
}
