//! A running node, and the prompt that talks to it.

use std::fmt::Display;
use std::io::{self, BufRead, IsTerminal, Write};
use std::ops::ControlFlow;
use std::pin::pin;
use std::thread;
use std::time::Duration;

use raft_node::disk::RealDirectory;
use raft_node::{Error, Node, NodeId, StartErrorKind, Status};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::Result;
use crate::cli::Flags;
use crate::commentary;
use crate::options::Options;
use crate::starting::Prepared;
use crate::sum::Sum;

/// How long a proposal waits for the node to find its cluster.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The number that `p` proposes by default.
const DEFAULT_NUMBER: u64 = 3;

const OLD_SUM: &str =
    "this sum may be old: without a leader, this node cannot tell which entries are committed";

const HELP: &str = "\
s, status        show this node's role, its sum and the members
p, propose [N]   propose to add N (default 3), and wait for the outcome
q, quit          leave the cluster and end this node; started again, it joins as a new member
stop             end this node without leaving the cluster
remove ID        remove a member that is lost for good
help             this list
`quit anyway` and `remove ID anyway` skip the check that the others keep a running majority.";

/// Runs the node until it fails or is told to end.
pub(crate) async fn serve(mut prepared: Prepared, flags: &Flags) -> Result<()> {
    prepared.notes.iter().for_each(say);
    let directory = RealDirectory::open(&flags.data_dir)?;
    let node = match prepared.node.start().await {
        Ok(node) => node,
        Err(error) => {
            if error.kind() == StartErrorKind::Refused {
                // The next start must not ask for a refused id again.
                prepared.options.id = None;
                prepared.options.save(&directory)?;
            }
            return Err(error.into());
        }
    };
    prepared.options.save(&directory)?;
    say(format!("listening on {}", node.listening()));
    remark(format!("this is node {}", node.id()));
    let mut remarks = commentary::start(&node, flags);

    let mut prompt = Prompt {
        node: node.clone(),
        directory,
        options: prepared.options,
        has_joined: false,
    };
    let is_terminal = io::stdin().is_terminal();
    // Shows the prompt, or moves the cursor back so that the next line overwrites it.
    let show = |text: &str| {
        if is_terminal {
            let _ = write!(io::stdout(), "{text}").and_then(|()| io::stdout().flush());
        }
    };
    let (mut lines, mut has_input) = (read_lines(), true);
    loop {
        show("> ");
        let line = tokio::select! {
            why = node.stopped_because() => return Err(format!("the node has stopped: {why}").into()),
            Ok(()) = node.joined(), if !prompt.has_joined => {
                show("\r");
                prompt.announce_cluster();
                continue;
            }
            Some(line) = remarks.recv() => {
                show("\r");
                remark(line);
                continue;
            }
            line = lines.recv(), if has_input => line,
        };
        match line {
            Some(line) => match with_remarks(prompt.execute(&line), &mut remarks).await {
                Ok(ControlFlow::Continue(())) => {}
                Ok(ControlFlow::Break(())) => break,
                Err(why) => say(format!("error: {why}")),
            },
            None if is_terminal || flags.stop_at_end => break,
            None => has_input = false,
        }
    }
    node.stop().await;
    Ok(())
}

/// Prints a line. Unlike `println!`, this does not panic if the output is closed.
fn say(line: impl Display) {
    let _ = writeln!(io::stdout(), "{line}");
}

/// Prints a line on the standard error, where a script does not mistake it for an answer.
fn remark(line: impl Display) {
    let _ = writeln!(io::stderr(), "{line}");
}

/// Runs a command and prints remarks meanwhile, because a command may wait through an election.
async fn with_remarks<T>(
    command: impl Future<Output = T>,
    remarks: &mut mpsc::UnboundedReceiver<String>,
) -> T {
    let mut command = pin!(command);
    loop {
        tokio::select! {
            biased;
            Some(line) = remarks.recv() => remark(line),
            outcome = &mut command => return outcome,
        }
    }
}

/// Reads the standard input in a thread of its own, because that read cannot be cancelled.
fn read_lines() -> mpsc::Receiver<String> {
    let (sender, lines) = mpsc::channel(1);
    thread::spawn(move || {
        let mut input = io::stdin().lock().split(b'\n').map_while(Result::ok);
        input.try_for_each(|line| sender.blocking_send(String::from_utf8_lossy(&line).into_owned()))
    });
    lines
}

struct Prompt {
    node: Node<Sum>,
    directory: RealDirectory,
    options: Options,
    /// Whether the user was told that the node has joined.
    has_joined: bool,
}

impl Prompt {
    /// Executes one line. Returns `Break` if the node should end.
    async fn execute(&mut self, line: &str) -> Result<ControlFlow<()>> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let anyway = words.last() == Some(&"anyway");
        match words[..] {
            [] => {}
            ["s" | "status"] => self.show().await?,
            ["p" | "propose"] => self.propose(DEFAULT_NUMBER).await?,
            ["p" | "propose", word] => self.propose(number(word)?).await?,
            ["q" | "quit"] | ["q" | "quit", "anyway"] => {
                let left = self.quit(anyway).await;
                left.map_err(|why| format!("cannot leave: {why}"))?;
                return Ok(ControlFlow::Break(()));
            }
            ["stop"] => return Ok(ControlFlow::Break(())),
            ["remove", id] | ["remove", id, "anyway"] => self.remove(number(id)?, anyway).await?,
            ["help" | "h" | "?"] => say(HELP),
            _ => return Err(format!("{:?} is not a command; try `help`", line.trim()).into()),
        }
        Ok(ControlFlow::Continue(()))
    }

    fn announce_cluster(&mut self) {
        say(format!("joined cluster {:016x}", self.node.cluster()));
        self.has_joined = true;
    }

    async fn status(&self) -> Result<Status> {
        Ok(self.node.status().await.ok_or("the node has stopped")?)
    }

    async fn show(&self) -> Result<()> {
        let status = self.status().await?;
        let sum = self.node.read_stale(|sum| sum.0).await?;
        let (id, role, term) = (status.id, status.role, status.term);
        let leader = status
            .leader
            .map_or("unknown".to_owned(), |id| id.to_string());
        let members = status.members.iter();
        let members: Vec<String> = members.map(|(id, at)| format!("{id}={at}")).collect();
        say(format!(
            "node {id}: {role}, term {term}, leader {leader}, sum {sum}, members {}",
            members.join(" ")
        ));
        if status.leader.is_none() {
            remark(OLD_SUM);
        }
        Ok(())
    }

    async fn propose(&mut self, number: u64) -> Result<()> {
        if !self.has_joined {
            let joined = timeout(JOIN_TIMEOUT, self.node.joined()).await;
            joined.or(Err(
                "not proposed: this node has not reached its cluster yet",
            ))??;
            self.announce_cluster();
        }
        match self.node.propose(number).await {
            Ok(sum) => say(format!("propose {number}: applied, the sum is {sum}")),
            Err(error) => say(format!("propose {number}: {error}")),
        }
        Ok(())
    }

    /// Leaves the cluster, and stores the options needed to rejoin it. The last member stays in the
    /// cluster, and continues to run it after a restart.
    async fn quit(&self, anyway: bool) -> Result<()> {
        let id = self.node.id();
        let mut others = self.status().await?.members;
        others.remove(&id);
        if others.is_empty() {
            let place = self.directory.path().display();
            say(format!(
                "stopped the last member; the data remains in {place}"
            ));
            return Ok(());
        }
        match self.node.leave().await {
            Err(Error::NotDone(_)) if anyway => {
                // Become the leader first, because a follower may never learn that it was removed.
                self.node.lead(id).await?;
                self.node.remove_anyway(id).await?;
            }
            left => left?,
        }
        let left = Options {
            id: None,
            bootstrap: false,
            join: others,
            join_addresses: Vec::new(),
            has_left: true,
            ..self.options.clone()
        };
        left.save(&self.directory)?;
        say("left the cluster; if you restart this node, it joins as a new member");
        Ok(())
    }

    async fn remove(&self, id: NodeId, anyway: bool) -> Result<()> {
        let status = self.status().await?;
        if id == status.id {
            return Err(format!("{id} is this node's own id; to leave, type `quit`").into());
        }
        if !status.members.contains_key(&id) {
            return Err(format!("node {id} is not a member; `s` lists the members").into());
        }
        if anyway {
            self.node.remove_anyway(id).await?;
        } else if status.reachable.contains(&id) {
            return Err(format!("node {id} is alive; type `quit` there").into());
        } else {
            self.node.remove(id).await?;
        }
        say(format!("removed node {id}"));
        Ok(())
    }
}

fn number(word: &str) -> Result<u64, String> {
    word.parse()
        .map_err(|_| format!("{word:?} is not a number from 0 to {}", u64::MAX))
}
