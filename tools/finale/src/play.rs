//! The reader plays: what each key does.

use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{iter, thread};

use crossterm::event::{self, KeyModifiers};
use testbed::{Call, Node, Outcome, State};
use toolkit::failure::Failure;
use toolkit::say;

use crate::game::{Game, NODES};
use crate::screen::Screen;
use crate::stage::Stage;
use crate::stop::Result;

/// Slow enough for the numbers on the screen to be read.
const PACE: Duration = Duration::from_millis(400);
const FRAME: Duration = Duration::from_millis(50);
/// Large enough to stand out from the clients' ones.
const YOUR_NUMBER: u64 = 1000;
const NO_LEADER: &str = "there is no leader at the moment";
const NO_REMOVE: &str = "no node can leave yet: your program gets `remove` on page 11d";

pub(crate) fn run(game: &mut Game<'_>) -> Result<()> {
    game.pace = Some(PACE);
    let mut player = Player {
        game,
        removal: None,
        readmits: false,
    };
    let result = player.play();
    say!("{}", game.timeline.lines().join("\n"));
    result?;
    if game.cluster.nodes().iter().all(Node::is_running) {
        say!(
            "\nWaiting up to {} s for the nodes to agree.",
            game.timeout.as_secs()
        );
        game.await_agreement()?;
    } else {
        say!("\nNot all nodes are running, so their sums were not compared.");
    }
    say!(
        "\nNo promise was broken in {} answers.",
        game.ledger.answers
    );
    if game.is_recovering() {
        say!("You quit before the cluster was back, so the last kill was not checked.");
    }
    Ok(())
}

struct Player<'a, 'b> {
    game: &'a mut Game<'b>,
    /// The node that is leaving, and the `remove` that asks for it.
    removal: Option<(usize, Call)>,
    /// Whether the removed nodes are to come back as soon as there is a leader to ask.
    readmits: bool,
}

impl Player<'_, '_> {
    fn play(&mut self) -> Result<()> {
        let mut screen = Screen::open()?;
        // If the terminal is closed, `read` may never return, and must not keep the nodes alive.
        let (sender, events) = mpsc::sync_channel(0);
        thread::spawn(move || iter::repeat_with(event::read).try_for_each(|it| sender.send(it)));
        let mut next_frame = Instant::now();
        loop {
            self.game.step()?;
            self.finish_removal()?;
            self.readmit()?;
            let event = events.try_recv().ok().transpose()?;
            if let Some(key) = event.and_then(|it| it.as_key_press_event()) {
                let letter = key.code.as_char().map(|it| it.to_ascii_lowercase());
                match (key.modifiers - KeyModifiers::SHIFT, letter) {
                    (KeyModifiers::CONTROL, Some('c')) => return Err(Failure::Stopped.into()),
                    (KeyModifiers::CONTROL, Some('d')) | (_, Some('q')) => return Ok(()),
                    (KeyModifiers::NONE, Some(letter)) => self.press(letter)?,
                    _ => {}
                }
            }
            if Instant::now() >= next_frame {
                screen.draw(self.game)?;
                next_frame = Instant::now() + FRAME;
            }
        }
    }

    fn press(&mut self, key: char) -> Result<()> {
        let game = &mut *self.game;
        match (key, game.leader()) {
            ('p', _) => self.propose()?,
            ('l', _) if game.stage == Stage::WithoutRemove => game.timeline.note(NO_REMOVE),
            ('k' | 'l', None) => game.timeline.note(NO_LEADER),
            ('k', Some(leader)) => game.kill(leader),
            ('l', Some(leader)) => self.remove(leader)?,
            ('1'..='3', _) => game.toggle_pause(key as usize - '0' as usize),
            ('a', _)
                if game
                    .cluster
                    .nodes()
                    .iter()
                    .any(|it| it.state != State::Killed) =>
            {
                (self.removal, self.readmits) = (None, false);
                game.kill_all()?;
            }
            ('r', _) => {
                self.readmits = game.restart()? || game.voters.len() < NODES;
                if !self.readmits {
                    game.timeline
                        .note("nothing to restart; for a paused node, press its number");
                } else if game.voters.len() < NODES && game.leader().is_none() {
                    game.timeline
                        .note("a removed node needs a leader to admit it");
                }
            }
            ('c', _) => {
                game.pace = game.pace.xor(Some(PACE));
                let verb = game.pace.map_or("stop", |_| "start");
                game.timeline.note(&format!("the clients {verb} sending"));
            }
            _ => {}
        }
        Ok(())
    }

    fn propose(&mut self) -> Result<()> {
        let game = &mut *self.game;
        if !game.you.is_idle() {
            game.timeline.note("your last proposal is still waiting");
        } else if let Some(address) = game.next_address() {
            game.timeline.note(&format!("you propose {YOUR_NUMBER}"));
            let request = game.ledger.begin(YOUR_NUMBER);
            game.you.propose(game.program, &address, request)?;
        } else {
            game.timeline
                .note("nothing sent: the cluster is not back yet");
        }
        Ok(())
    }

    fn remove(&mut self, id: usize) -> Result<()> {
        let game = &mut *self.game;
        if let Some((id, _)) = self.removal {
            game.timeline.note(&format!("node {id} is still leaving"));
            return Ok(());
        }
        game.timeline.note(&format!("node {id} asks to leave"));
        let command = format!("remove {} {id}", game.cluster.node(id).address);
        self.removal = Some((id, game.program.call(&command)?));
        Ok(())
    }

    fn finish_removal(&mut self) -> Result<()> {
        let Some((id, call)) = &mut self.removal else {
            return Ok(());
        };
        let event = match call.poll()? {
            None => return Ok(()),
            Some(Outcome::Done(_)) => format!("node {id} has left"),
            Some(Outcome::Failed(why)) => format!("node {id} stays: {}", testbed::reason(&why)),
            Some(_) => format!("no answer: node {id} may or may not leave"),
        };
        self.game.timeline.note(&event);
        self.removal = None;
        Ok(())
    }

    fn readmit(&mut self) -> Result<()> {
        let game = &mut *self.game;
        let Some((leader, _)) = game.cluster.leader().filter(|_| self.readmits) else {
            return Ok(());
        };
        let via = leader.address.clone();
        for id in (1..=NODES).filter(|id| !game.voters.contains(id)) {
            game.timeline.note(&format!("node {id} asks to come back"));
            game.cluster.restart(id, Some(&via))?;
        }
        self.readmits = false;
        Ok(())
    }
}
