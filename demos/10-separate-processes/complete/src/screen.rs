//! The terminal output: the prompt, and messages that can appear at any time.
//!
//! Such a message overwrites the prompt, and the prompt is then printed again below the message.
//! Without a terminal, there is no prompt.

use std::io::{self, IsTerminal, Write};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::timeout;

/// The prompt.
const PROMPT: &str = "> ";

/// The time after which the user is told that a response may take longer.
const SLOW_RESPONSE: Duration = Duration::from_secs(2);

/// Standard output, together with the state of the prompt.
pub struct Screen {
    /// Whether a user is at a terminal and needs a prompt.
    is_interactive: bool,
    state: Mutex<State>,
}

struct State {
    output: Box<dyn Write + Send>,
    /// Whether the prompt is the last thing that was printed.
    prompt: bool,
    /// Whether the prompt has ended.
    has_ended: bool,
}

impl Screen {
    /// Creates the screen for standard output. There is a prompt if both input and output are
    /// terminals.
    pub fn standard() -> Self {
        let is_interactive = io::stdin().is_terminal() && io::stdout().is_terminal();
        Screen::new(is_interactive, io::stdout())
    }

    /// Creates a screen that prints to `output`.
    pub fn new(is_interactive: bool, output: impl Write + Send + 'static) -> Self {
        let state = State {
            output: Box::new(output),
            prompt: false,
            has_ended: false,
        };
        Screen {
            is_interactive,
            state: Mutex::new(state),
        }
    }

    /// Prints the prompt.
    pub fn ask(&self) {
        if self.is_interactive {
            self.lock().ask();
        }
    }

    /// Records that the user has entered a line, so the cursor is no longer on the prompt's line.
    pub fn typed(&self) {
        self.lock().prompt = false;
    }

    /// Ends the prompt, because the input has ended or the node is stopping.
    pub fn leave(&self) {
        let mut state = self.lock();
        state.has_ended = true;
        if std::mem::take(&mut state.prompt) {
            state.print("\n");
        }
    }

    /// Prints complete lines: responses, and messages from the node.
    pub fn say(&self, lines: &str) {
        self.lock().between(|state| state.print(lines));
    }

    /// Runs a function that prints lines on the same terminal as this screen, for example through
    /// standard error. If the prompt was visible, it is printed again below those lines.
    pub fn let_print<T>(&self, print: impl FnOnce() -> T) -> T {
        if self.is_interactive {
            self.lock().between(|_| print())
        } else {
            // Do not take the lock. It is held while a response is printed, so a slow reader of
            // standard output would delay this task too.
            print()
        }
    }

    /// Waits for a future. If this takes more than two seconds and the user is at a terminal,
    /// prints a note that the work is still in progress.
    pub async fn wait_for<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        if self.is_interactive {
            if let Ok(done) = timeout(SLOW_RESPONSE, &mut work).await {
                return done;
            }
            self.say("still waiting; Ctrl-C stops this node\n");
        }
        work.await
    }

    /// Locks the state, even if the lock is poisoned: a panic cannot corrupt anything important.
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Prints `text`, and ignores errors. If the output is closed, the node keeps running and
    /// processing commands.
    fn print(&mut self, text: &str) {
        let _ = self.output.write_all(text.as_bytes());
        let _ = self.output.flush();
    }

    fn ask(&mut self) {
        if !self.has_ended {
            self.print(PROMPT);
            self.prompt = true;
        }
    }

    /// Removes the prompt if it is there, prints lines, and prints the prompt again.
    fn between<T>(&mut self, print: impl FnOnce(&mut Self) -> T) -> T {
        if self.prompt {
            self.print("\r");
        }
        let printed = print(self);
        if self.prompt {
            self.ask();
        }
        printed
    }
}

/// Standard error, for the log.
pub struct Log {
    /// The screen that shows the prompt. It is set only if the log is written to a terminal.
    shared: Option<Arc<Screen>>,
}

impl Log {
    /// Creates the log of a node whose prompt is on this screen.
    pub fn beside(screen: &Arc<Screen>) -> Self {
        let is_shared = io::stderr().is_terminal();
        Log {
            shared: is_shared.then(|| Arc::clone(screen)),
        }
    }
}

/// Each write is a complete line.
impl Write for Log {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let write = || io::stderr().write_all(line).map(|()| line.len());
        match &self.shared {
            Some(screen) => screen.let_print(write),
            None => write(),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stderr().flush()
    }
}
