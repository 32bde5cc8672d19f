//! Draws the game. It is laid out for 80 columns and 24 rows, and colour only repeats the words.

use std::io::{self, Write};
use std::iter;

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::style::{Print, Stylize};
use crossterm::terminal::{
    self, Clear, ClearType, DisableLineWrap, EnableLineWrap, EnterAlternateScreen,
    LeaveAlternateScreen,
};
use crossterm::{execute, queue};
use testbed::{Node, State};

use crate::game::Game;
use crate::stage::Stage;

const LEAVE: (&str, &str) = ("l", "the leader leaves");
const KEYS: [[(&str, &str); 4]; 2] = [
    [
        ("p", "propose 1000"),
        ("k", "kill the leader"),
        ("1 2 3", "pause, continue"),
        ("r", "restart"),
    ],
    [
        ("c", "clients off, on"),
        ("a", "kill all"),
        LEAVE,
        ("q", "quit"),
    ],
];
/// The width of the nodes' table, in columns.
const LEFT: usize = 44;
/// In columns and rows.
const SMALLEST: (usize, usize) = (76, 16);

/// The terminal, which is restored on drop.
pub(crate) struct Screen {
    size: (u16, u16),
    shown: Vec<String>,
}

impl Screen {
    pub(crate) fn open() -> io::Result<Self> {
        terminal::enable_raw_mode()?;
        let screen = Self {
            size: (0, 0),
            shown: Vec::new(),
        };
        execute!(io::stdout(), EnterAlternateScreen, DisableLineWrap, Hide)?;
        Ok(screen)
    }

    /// Writes the lines that have changed.
    pub(crate) fn draw(&mut self, game: &Game<'_>) -> io::Result<()> {
        // A serial line or a container's terminal may not know its size.
        let size = terminal::size()
            .ok()
            .filter(|it| it.0 > 0)
            .unwrap_or((80, 24));
        let mut frame = Vec::new();
        if size != self.size {
            self.shown.clear();
            queue!(frame, Clear(ClearType::All))?;
        }
        let lines = layout(game, size.0.into(), size.1.into());
        for (row, line) in (0..size.1).zip(&lines) {
            if self.shown.get(usize::from(row)) != Some(line) {
                queue!(
                    frame,
                    MoveTo(0, row),
                    Clear(ClearType::CurrentLine),
                    Print(' '),
                    Print(line)
                )?;
            }
        }
        (self.size, self.shown) = (size, lines);
        io::stdout().write_all(&frame)?;
        io::stdout().flush()
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        // These fail only if the terminal is gone.
        let _ = execute!(io::stdout(), Show, EnableLineWrap, LeaveAlternateScreen);
        let _ = terminal::disable_raw_mode();
    }
}

fn layout(game: &Game<'_>, columns: usize, rows: usize) -> Vec<String> {
    if columns < SMALLEST.0 || rows < SMALLEST.1 {
        let size = format!("to {} by {}, or press q.", SMALLEST.0, SMALLEST.1);
        return vec!["Enlarge this window".into(), size];
    }
    let width = columns - 2;
    let rule = "─".repeat(width).dim().to_string();
    let heading = node_cells("node", "role", ["term", "sum", "voters"]) + "client  last heard";
    let mut lines = vec![heading.bold().to_string()];
    let nodes = game.cluster.nodes().iter().map(|it| node_row(game, it));
    let nodes = nodes.chain(iter::repeat(" ".repeat(LEFT)));
    for (node, client) in nodes.zip(game.clients.iter().chain([&game.you])) {
        let client = format!("{:8}{}", client.name, client.describe());
        lines.push(node + &shorten(&client, width - LEFT));
    }
    let promise = format!("Promised: the sum is at least {}.", game.ledger.promised);
    lines.extend([
        String::new(),
        promise.bold().to_string(),
        situation(game),
        rule.clone(),
    ]);

    let bottom = rows - KEYS.len() - 1;
    let events = game.timeline.lines();
    let recent = &events[events.len().saturating_sub(bottom - lines.len())..];
    lines.extend(recent.iter().map(|event| shorten(event, width)));
    lines.resize(bottom, String::new());
    lines.push(rule);
    lines.extend(KEYS.map(|keys| key_row(keys, game.stage)));
    lines
}

fn node_row(game: &Game<'_>, node: &Node) -> String {
    let is_removed = node.state == State::Answering && !game.voters.contains(&node.id);
    let role = if is_removed {
        "removed"
    } else {
        node.condition()
    };
    let status = node.status.as_ref();
    let cells = status.map(|it| {
        [
            it.term.to_string(),
            it.sum.to_string(),
            format!("{:?}", it.voters),
        ]
    });
    let cells = cells.unwrap_or_default();
    let row = node_cells(
        &node.id.to_string(),
        role,
        cells.each_ref().map(String::as_str),
    );
    match (node.state, role) {
        (State::Killed | State::Silent, _) => row.red(),
        (State::Paused, _) => row.dark_yellow(),
        (_, "leader") => row.dark_green().bold(),
        _ if is_removed => row.dim(),
        _ => row.stylize(),
    }
    .to_string()
}

fn node_cells(id: &str, role: &str, [term, sum, voters]: [&str; 3]) -> String {
    format!(
        "{:LEFT$}",
        format!("{id:6}{role:13}{term:>4}{sum:>7}  {voters}")
    )
}

fn situation(game: &Game<'_>) -> String {
    let nodes = game.cluster.nodes();
    let is_up = |node: &&Node| node.is_running() && game.voters.contains(&node.id);
    let (up, voters) = (nodes.iter().filter(is_up).count(), game.voters.len());
    if nodes.iter().all(|node| node.state == State::Killed) {
        "Nothing is left of your cluster but its files. Press r.".into()
    } else if up <= voters / 2 {
        format!("Voters running: {up} of {voters}. Without a majority, nothing can be committed.")
    } else if let Some(node) = nodes.iter().find(|node| node.state == State::Silent) {
        format!(
            "Node {} runs, but does not answer. Your program may be stuck.",
            node.id
        )
    } else if game.leader().is_none() {
        "Waiting for an election. If none succeeds, press q for the nodes' output.".into()
    } else {
        format!(
            "No promise has been broken in {} answers.",
            game.ledger.answers
        )
    }
}

fn key_row(keys: [(&str, &str); 4], stage: Stage) -> String {
    let is_offered = |key: &(&str, &str)| *key != LEAVE || stage == Stage::Complete;
    let cells = keys.into_iter().filter(is_offered).zip([19, 19, 23, 8]);
    let cells = cells
        .map(|((key, meaning), width)| format!("{} {meaning:1$}", key.bold(), width - key.len()));
    cells.collect::<Vec<_>>().concat()
}

fn shorten(text: &str, width: usize) -> String {
    if text.chars().count() <= width {
        return text.to_owned();
    }
    format!("{text:.0$}…", width - 1)
}
