//! Runs cases in a separate process, so that the grader outlives whatever the engine does.
//!
//! The worker is this same program. It reads its job from standard input, and writes messages
//! that begin with a random token. Everything else in its output was printed by the engine, which
//! does not know the token and so cannot fake a result.

use std::collections::VecDeque;
use std::env;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{self, Command, ExitCode, Stdio};

use course_api::NodeId;

use crate::Stage;
use crate::case::{Case, Examiner, Presentation};
use crate::engine::{Death, DeathKind, Engine, Start};
use crate::language::Language;
use crate::page::{Page, Printed};

/// The argument that makes the program a worker.
pub(crate) const ARGUMENT: &str = "--worker";
/// How often a job is run if it ends in a way that a busy machine could have caused.
const ATTEMPTS: usize = 3;
/// How many of the first lines that the engine printed are kept, and how many of the last. A page
/// shows the beginning of a wait that fails, and the terminal shows the end.
const KEPT_PRINTED: (usize, usize) = (4_000, 1_000);
/// Longer lines are read in pieces, in bytes. The whole run of a case fits.
const MAX_LINE: u64 = 16 << 20;

/// Cases to run, up to the first that fails.
#[derive(Clone)]
pub(crate) struct Job {
    /// The command that starts the engine, unless it is compiled in.
    pub(crate) program: Option<String>,
    pub(crate) cases: Vec<Case>,
    pub(crate) presentation: Presentation,
    pub(crate) columns: usize,
    /// The arguments that choose the engine, for the command in a trace.
    pub(crate) file_arguments: String,
}

/// The report on a case.
#[derive(Clone, Default)]
pub(crate) struct Finding {
    /// The case's place in its job.
    pub(crate) place: usize,
    pub(crate) is_failure: bool,
    pub(crate) summary: String,
    pub(crate) mistake: String,
    pub(crate) picture: String,
    pub(crate) trace: String,
    pub(crate) page: Page,
    /// What the engine printed during the run that is shown.
    pub(crate) printed: VecDeque<Printed>,
}

/// The result of a job.
#[derive(Clone, Default)]
pub(crate) enum Outcome {
    /// All cases pass, and no run was asked for.
    #[default]
    Passed,
    Found(Box<Finding>),
    /// The machine has kept the job from ending, for this reason.
    Unjudged(String),
}

/// What a worker does about a call that has ended an earlier worker.
enum Care {
    None,
    /// Announce each call, to find its number.
    Count,
    Avoid(u64, Death),
}

/// What a worker has said.
#[derive(Default)]
struct Transcript {
    finding: Finding,
    is_complete: bool,
    has_report: bool,
    /// The number and the node of the last call that was announced.
    last_call: (u64, NodeId),
    death: Option<Death>,
}

/// Runs a job. An error is a problem of the machine or of the grader.
///
/// An engine is deterministic, so a worker's death counts against it only if it happens again.
pub(crate) fn run(job: &Job) -> Result<Outcome, String> {
    let mut attempts = 0;
    loop {
        let first = supervise(job, &Care::None)?;
        if first.is_complete && first.has_report {
            return Ok(Outcome::Found(Box::new(first.finding)));
        } else if first.is_complete {
            return Ok(Outcome::Passed);
        }
        let (place, death) = (first.finding.place, first.death.unwrap_or_else(Death::exit));
        let what = format!("In {}, the engine {}.", job.cases[place], death.what);
        if death.kind == DeathKind::Starvation {
            return Ok(Outcome::Unjudged(format!("{what} {}", death.mistake)));
        }
        if let Some(finding) = reproduce(job, place)? {
            return Ok(Outcome::Found(Box::new(finding)));
        }
        attempts += 1;
        if attempts < ATTEMPTS {
            continue;
        }
        return Ok(if death.kind == DeathKind::Wait {
            Outcome::Unjudged(format!(
                "{what} This did not happen again in the same run, so the machine may be overloaded."
            ))
        } else {
            let summary = format!(
                "{what}\n{}\nThis did not happen in the same way when the run was repeated, so \
                 the engine is probably not deterministic.\n",
                death.mistake
            );
            Outcome::Found(Box::new(Finding {
                is_failure: true,
                summary,
                ..first.finding
            }))
        });
    }
}

/// Runs the case that has ended a worker on its own. Returns the report if it fails again.
fn reproduce(job: &Job, place: usize) -> Result<Option<Finding>, String> {
    let presentation = match job.presentation {
        Presentation::Full => Presentation::Full,
        _ => Presentation::AsItHappened,
    };
    let alone = Job {
        cases: vec![job.cases[place]],
        presentation,
        ..job.clone()
    };
    let mut last = supervise(&alone, &Care::Count)?;
    if !last.is_complete {
        let death = last.death.unwrap_or_else(Death::exit);
        if death.kind == DeathKind::Starvation {
            return Ok(None);
        }
        // Only this run has made the fatal call, so only it shows what that call printed.
        let printed = last.finding.printed;
        last = supervise(&alone, &Care::Avoid(last.last_call.0, death))?;
        last.finding.printed = printed;
    }
    Ok(last.has_report.then_some(Finding {
        place,
        ..last.finding
    }))
}

fn supervise(job: &Job, care: &Care) -> Result<Transcript, String> {
    let failed = |error: io::Error| format!("cannot run the engine's process: {error}");
    let token = format!("{:016x}", RandomState::new().hash_one(process::id()));
    let (output, writer) = io::pipe().map_err(failed)?;
    let mut child = Command::new(env::current_exe().map_err(failed)?)
        .arg(ARGUMENT)
        .args(&job.program)
        .stdin(Stdio::piped())
        .stdout(writer.try_clone().map_err(failed)?)
        .stderr(writer)
        .spawn()
        .map_err(failed)?;
    if let Some(mut input) = child.stdin.take() {
        input
            .write_all(encode(&token, job, care).as_bytes())
            .map_err(failed)?;
    }
    let transcript = listen(&token, BufReader::new(output));
    // The worker has normally ended already.
    let _ = child.kill();
    child.wait().map_err(failed)?;
    transcript
}

fn listen(token: &str, mut output: impl BufRead) -> Result<Transcript, String> {
    let (mut transcript, mut bytes) = (Transcript::default(), Vec::new());
    while !transcript.is_complete {
        bytes.clear();
        if !matches!(
            output.by_ref().take(MAX_LINE).read_until(b'\n', &mut bytes),
            Ok(1..)
        ) {
            break;
        }
        let line = String::from_utf8_lossy(&bytes);
        let line = line.trim_end_matches(['\n', '\r']);
        let finding = &mut transcript.finding;
        let Some((kind, text)) = line.strip_prefix(token).and_then(|it| it.split_once(' ')) else {
            if let Some(death) = Death::announced_by(line) {
                transcript.death = Some(death);
            } else if !line.is_empty() && transcript.death.is_none() {
                if finding.printed.len() == KEPT_PRINTED.0 + KEPT_PRINTED.1 {
                    finding.printed.remove(KEPT_PRINTED.0);
                }
                let ((call, node), text) = (transcript.last_call, crate::story::printable(line));
                finding.printed.push_back(Printed { call, node, text });
            }
            continue;
        };
        let text = text.replace(NEWLINE, "\n");
        match kind {
            "case" => finding.place = text.parse().unwrap_or_default(),
            "call" => {
                let mut numbers = text.split(' ').map(|it| it.parse().unwrap_or_default());
                transcript.last_call = numbers.next().zip(numbers.next()).unwrap_or_default();
            }
            "death" => {
                transcript.death = transcript.death.or(Death::decode(&text));
                // A process that the engine has left behind may keep the pipe open.
                break;
            }
            "error" => return Err(text),
            "telling" => finding.printed.clear(),
            "fails" => finding.is_failure = true,
            "summary" => (finding.summary, transcript.has_report) = (text, true),
            "mistake" => finding.mistake = text,
            "picture" => finding.picture = text,
            "trace" => finding.trace = text,
            "page" => finding.page.html = text,
            "steps" => finding.page.calls = text.split(' ').flat_map(str::parse).collect(),
            "end" => transcript.is_complete = true,
            _ => {
                return Err(format!(
                    "the grader has a bug, which is not your engine's fault: {text}"
                ));
            }
        }
    }
    Ok(transcript)
}

/// Stands for a line break within a message. Reports contain no other control characters.
pub(crate) const NEWLINE: &str = "\u{1e}";

const PRESENTATIONS: [Presentation; 4] = [
    Presentation::Shrunk,
    Presentation::AsItHappened,
    Presentation::Full,
    Presentation::Unshrunk,
];

/// A job as lines: the token, the file's arguments, four numbers, a death, and the cases.
fn encode(token: &str, job: &Job, care: &Care) -> String {
    let (counts, fatal, death) = match care {
        Care::None => (0, 0, None),
        Care::Count => (1, 0, None),
        Care::Avoid(call, death) => (0, *call, Some(death)),
    };
    let numbers = format!(
        "{} {} {counts} {fatal}",
        job.presentation as u8, job.columns
    );
    let cases = job.cases.iter().map(|case| match case {
        Case::Scenario(scenario) => scenario.name.to_owned(),
        Case::Seed(stage, seed) => format!("{} {seed}", stage.number()),
    });
    let head = [
        token.to_owned(),
        crate::story::printable(&job.file_arguments),
        numbers,
        death.map_or_default(Death::encode),
    ];
    head.into_iter().chain(cases).collect::<Vec<_>>().join("\n")
}

fn decode(text: &str) -> Option<(String, Job, Care)> {
    let mut lines = text.lines();
    let (token, file_arguments) = (lines.next()?.to_owned(), lines.next()?.to_owned());
    let numbers: Option<Vec<usize>> = lines.next()?.split(' ').map(|it| it.parse().ok()).collect();
    let [presentation, columns, counts, fatal] = numbers?.try_into().ok()?;
    let death = Death::decode(lines.next()?);
    let cases = lines.map(|line| match line.split_once(' ') {
        Some((stage, seed)) => Some(Case::Seed(Stage::numbered(stage)?, seed.parse().ok()?)),
        None => Case::named(line),
    });
    let care = match (counts, fatal) {
        (0, 0) => Care::None,
        (0, call) => Care::Avoid(call as u64, death?),
        _ => Care::Count,
    };
    let presentation = *PRESENTATIONS.get(presentation)?;
    Some((
        token,
        Job {
            program: None,
            cases: cases.collect::<Option<_>>()?,
            presentation,
            columns,
            file_arguments,
        },
        care,
    ))
}

/// The worker's side of the connection.
#[derive(Clone)]
pub(crate) struct Channel(String);

impl Channel {
    /// Ends the worker, because the current call cannot return.
    pub(crate) fn die(&self, death: &Death) -> ! {
        self.say("death", &death.encode());
        process::exit(1)
    }

    pub(crate) fn say(&self, kind: &str, text: &str) {
        // The first line break ends what the engine may have printed without one.
        let message = format!("\n{}{kind} {}\n", self.0, text.replace('\n', NEWLINE));
        if io::stdout().write_all(message.as_bytes()).is_err() {
            process::exit(2);
        }
    }
}

/// From now on, the output shows which call has printed a line, or has ended the worker.
fn announce_calls(engine: &Engine, channel: &Channel) {
    let channel = channel.clone();
    engine
        .announce
        .get_or_init(|| Box::new(move |call, node| channel.say("call", &format!("{call} {node}"))));
}

/// The worker's `main`. `launch` provides the engine, and makes sure that no call hangs.
pub(crate) fn work(launch: impl FnOnce(&Channel) -> Start) -> ExitCode {
    let Some((token, job, care)) = io::read_to_string(io::stdin())
        .ok()
        .and_then(|it| decode(&it))
    else {
        return ExitCode::from(2);
    };
    let channel = Channel(token);
    let for_panics = channel.clone();
    let mut engine = Engine::new(launch(&channel), move |panic| for_panics.say("bug", &panic));
    match care {
        Care::None => {}
        Care::Count => announce_calls(&engine, &channel),
        Care::Avoid(call, death) => engine.fatal = Some((call, Box::leak(Box::new(death)))),
    }
    let examiner = Examiner::new(&engine, job.presentation);
    for (place, case) in job.cases.iter().enumerate() {
        channel.say("case", &place.to_string());
        let before_telling = || {
            channel.say("telling", "");
            announce_calls(&engine, &channel);
        };
        let Some(report) = examiner.examine(*case, before_telling) else {
            continue;
        };
        let full = if job.presentation == Presentation::Full {
            " --full"
        } else {
            ""
        };
        let language = Language::of_engine();
        let tool = match language {
            Language::Rust => "cargo run -p exercise-tool --",
            _ => "raft-grader",
        };
        let command = format!(
            "{tool} check {}{}{full} --trace",
            case.arguments(),
            job.file_arguments
        );
        if report.violation.is_some() {
            channel.say("fails", "");
        }
        channel.say("summary", &report.summary(*case));
        // Not respelled, so that `grade` counts one mistake across languages.
        channel.say("mistake", report.mistake().unwrap_or_default());
        channel.say("picture", &report.picture(job.columns));
        channel.say("trace", &report.trace(*case, &command).unwrap_or_default());
        if let Some(page) = report.page(*case) {
            let calls: Vec<_> = page.calls.iter().map(u64::to_string).collect();
            channel.say("page", &page.html);
            channel.say("steps", &calls.join(" "));
        }
        break;
    }
    // This stops an engine's program. After "end", the worker is killed at once.
    drop(examiner);
    drop(engine);
    channel.say("end", "");
    ExitCode::SUCCESS
}
