//! The story of a tour page: one run, which the live stage and the still pictures both show.
//! `book/data/tour/README.md` has the format.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::path::Path;

use diagram::frame::escape;
use playground::picture::{Part, Picture};
use playground::{Board, Flaw};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::still::{self, Mark};
use crate::publish::quotes;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    clusters: BTreeMap<String, Cluster>,
    steps: Vec<Written>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Cluster {
    /// The key in the file, which identifies the cluster in a link.
    #[serde(skip_deserializing)]
    name: String,
    board: Board,
    flaw: Option<Flaw>,
    #[serde(default)]
    hides: Vec<Part>,
}

/// A step as its file has it, relative to the step before.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    name: String,
    cluster: Option<String>,
    after: Option<String>,
    #[serde(default)]
    moves: Vec<String>,
    #[serde(default)]
    skip: usize,
    #[serde(default)]
    off: bool,
    hides: Option<Vec<Part>>,
    #[serde(default)]
    marks: Vec<Mark>,
    says: String,
}

/// A step with all moves that lead to it.
#[derive(Serialize)]
struct Step {
    name: String,
    cluster: String,
    moves: Vec<String>,
    /// The number of its own moves that happen before it begins to play.
    skip: usize,
    off: bool,
    hides: Vec<Part>,
    marks: Vec<Mark>,
    says: String,
}

pub(crate) struct Story {
    attributes: String,
    /// The name and the figure of each step that has no passage yet.
    figures: VecDeque<(String, String)>,
}

impl Story {
    /// Plays the story in `text`. The file `recording` has the pictures of the steps with a rule off.
    pub(crate) fn load(text: &str, recording: &Path) -> Result<Self, String> {
        let (clusters, steps) = parse(text)?;
        let mut recorded: BTreeMap<String, Picture> = match fs::read_to_string(recording) {
            Ok(text) => {
                serde_json::from_str(&text).map_err(|error| format!("its recording: {error}"))?
            }
            Err(_) => BTreeMap::new(),
        };
        let mut figures = VecDeque::new();
        for step in &steps {
            let picture = if step.off {
                // Only the WebAssembly module can switch a rule off, and the book builds without it.
                let picture = recorded.remove(&step.name);
                picture.ok_or_else(|| "has a rule off, and is not recorded".to_owned())
            } else {
                play(&clusters[&step.cluster].board, step)
            };
            let picture = picture.map_err(|why| format!("the step \"{}\" {why}", step.name))?;
            let figure = format!(
                "<figure class=\"drawing passage\">\n{}\n\
                 <figcaption>{}</figcaption>\n</figure>\n\n",
                still::draw(&picture, &step.marks),
                escape(&step.says)
            );
            figures.push_back((step.name.clone(), figure));
        }
        let scripts: Vec<&Cluster> = clusters.values().collect();
        let [scripts, steps] = [json!(scripts), json!(steps)].map(|it| escape(&it.to_string()));
        Ok(Story {
            attributes: format!(
                " data-kind=\"story\" data-scripts=\"{scripts}\" data-steps=\"{steps}\""
            ),
            figures,
        })
    }

    /// The attributes of the stage's element.
    pub(crate) fn attributes(&self) -> &str {
        &self.attributes
    }

    /// Returns the figure that begins the passage about a step. The page must keep the steps' order.
    pub(crate) fn passage(&mut self, name: &str) -> Result<String, String> {
        match self.figures.pop_front() {
            Some((next, figure)) if next == name => Ok(figure),
            Some((next, _)) => Err(format!("the story's next step is \"{next}\"")),
            None => Err("the story has no more steps".to_owned()),
        }
    }

    /// The first step that has no passage.
    pub(crate) fn untold(&self) -> Option<&str> {
        self.figures.front().map(|(name, _)| name.as_str())
    }
}

fn parse(text: &str) -> Result<(BTreeMap<String, Cluster>, Vec<Step>), String> {
    let mut file: File = toml::from_str(text).map_err(|error| error.message().to_owned())?;
    for (name, cluster) in &mut file.clusters {
        cluster.name.clone_from(name);
    }
    let mut steps: Vec<Step> = Vec::new();
    for written in file.steps {
        let unknown = |what| format!("the step \"{}\" names no known {what}", written.name);
        let before = match (&written.after, &written.cluster) {
            (Some(name), _) => {
                let named = steps.iter().find(|it| it.name == *name);
                Some(named.ok_or_else(|| unknown("earlier step"))?)
            }
            (None, Some(_)) => None,
            (None, None) => steps.last(),
        };
        let name = written.cluster.as_ref().or(before.map(|it| &it.cluster));
        let cluster = name.and_then(|name| file.clusters.get(name));
        let cluster = cluster.ok_or_else(|| unknown("cluster"))?;
        // What a passage has explained stays in view, even if the story goes back.
        let hides = match steps.last() {
            Some(last) if written.cluster.is_none() => &last.hides,
            _ => &cluster.hides,
        };
        let earlier = before.map_or_default(|it| it.moves.clone());
        steps.push(Step {
            name: written.name,
            cluster: cluster.name.clone(),
            moves: [earlier, written.moves].concat(),
            skip: written.skip,
            off: written.off,
            hides: written.hides.unwrap_or_else(|| hides.clone()),
            marks: written.marks,
            says: quotes::in_text(&written.says),
        });
    }
    Ok((file.clusters, steps))
}

fn play(board: &Board, step: &Step) -> Result<Picture, String> {
    let game = (board.play(&step.moves, None)).map_err(|why| format!("fails. {why}"))?;
    for turn in &game.turns {
        if let Some(why) = &turn.refused {
            return Err(format!("has the impossible move \"{}\". {why}", turn.label));
        }
    }
    Ok(still::picture(&game, &step.hides))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::process::{Command, Stdio};

    use harness::needs;
    use serde_json::Value;

    use super::*;

    const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

    /// Returns the picture of a step with its rule off.
    fn picture_in_module(node: &Path, module: &Path, cluster: &Cluster, step: &Step) -> Value {
        let play = json!({"board": cluster.board, "moves": step.moves, "flaw": cluster.flaw});
        let mut node = Command::new(node)
            .arg(format!("{ROOT}/tools/playground/tests/module.mjs"))
            .arg(module)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let request = json!({"play": play, "hides": step.hides});
        write!(node.stdin.take().unwrap(), "{request}").unwrap();
        let output = String::from_utf8(node.wait_with_output().unwrap().stdout).unwrap();
        let game: Value = serde_json::from_str(output.lines().next().unwrap()).unwrap();
        for turn in game["turns"].as_array().expect(&output) {
            assert_eq!(turn["refused"], Value::Null, "{}: {turn}", step.name);
        }
        game["frames"].as_array().unwrap().last().unwrap()["picture"].clone()
    }

    /// With `UPDATE=1`, this writes the recordings.
    #[test]
    fn the_recorded_pictures_are_those_of_the_module() {
        let (Some(module), Some(node)) =
            (needs::variable("PLAYGROUND_WASM"), needs::program("node"))
        else {
            return;
        };
        let mut compared = 0;
        for entry in fs::read_dir(format!("{ROOT}/book/data/tour/stories")).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|it| it == "json") {
                continue;
            }
            let (clusters, steps) = parse(&fs::read_to_string(&path).unwrap()).unwrap();
            let lines = steps.iter().filter(|it| it.off).map(|step| {
                let picture = picture_in_module(&node, &module, &clusters[&step.cluster], step);
                format!("{}: {picture}", json!(step.name))
            });
            let lines: Vec<String> = lines.collect();
            if lines.is_empty() {
                continue;
            }
            let (path, expected) = (
                path.with_extension("json"),
                format!("{{\n{}\n}}\n", lines.join(",\n")),
            );
            if std::env::var_os("UPDATE").is_some() {
                fs::write(&path, &expected).unwrap();
            }
            let is_current = fs::read_to_string(&path).is_ok_and(|it| it == expected);
            assert!(
                is_current,
                "{} is outdated: run this test with UPDATE=1",
                path.display()
            );
            compared += lines.len();
        }
        assert!(compared > 0, "no story switches a rule off");
    }
}
