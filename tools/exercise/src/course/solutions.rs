//! Derives the solution to each stage from one source for each language.
//!
//! The source runs as the solution to the last stage. Its markers are comments on lines of their
//! own, and do not nest:
//!
//! | marker | meaning |
//! |---|---|
//! | `# [from 5]` | the unmarked lines up to the next `[from N]` exist from stage 5 on |
//! | `# [2-4] CODE`, `# [2] CODE` | only these stages have `CODE`, at the marker's indentation |
//! | `# [source] TEXT` | a comment that no stage has |

use super::Language;

impl Language {
    /// The student's file with stages 1 to `stage` solved, and nothing of the later ones.
    pub(crate) fn solution_up_to(&self, stage: u32) -> String {
        let number = |text: &str| text.parse::<u32>().expect("a stage's number in a marker");
        let (mut lines, mut first_stage) = (Vec::new(), 1);
        for line in self.solution.lines() {
            match split_marker(line) {
                None if first_stage <= stage => lines.push(line.to_owned()),
                None | Some((_, "source", _)) => {}
                Some((indentation, stages, code)) => {
                    let (first, last) = stages.split_once('-').unwrap_or((stages, stages));
                    if let Some(first) = stages.strip_prefix("from ") {
                        first_stage = number(first);
                    } else if (number(first)..=number(last)).contains(&stage) {
                        lines.push(format!("{indentation}{code}").trim_end().to_owned());
                    }
                }
            }
        }
        format!("{}\n", lines.join("\n").trim_end())
    }
}

/// A marker's indentation, the text in its brackets, and the code after them.
fn split_marker(line: &str) -> Option<(&str, &str, &str)> {
    let (indentation, comment) = line.split_at(line.len() - line.trim_start().len());
    let marker = comment
        .strip_prefix("# [")
        .or(comment.strip_prefix("// ["))?;
    let (stages, code) = marker.split_once(']')?;
    Some((indentation, stages, code.strip_prefix(' ').unwrap_or(code)))
}

#[cfg(test)]
mod tests {
    use crate::course::LANGUAGES;

    #[test]
    fn a_solution_has_the_words_of_its_stages_and_none_of_later_ones() {
        let introduced = [
            (2, "commit r1 r2 r3 r4 r5 c1 c3 c4"),
            (3, "no-op e4 c2"),
            (4, "save disk. p1"),
            (5, "snapshot s1 s2 s3"),
            (6, "session k1 k2"),
        ];
        for language in &LANGUAGES {
            for stage in 1..=6 {
                let solution = language.solution_up_to(stage).to_lowercase();
                assert!(solution.contains(&format!("the solution to stage {stage}")));
                assert!(!solution.contains("# [") && !solution.contains("// ["));
                let (_imports, code) = solution.split_once("one node of the cluster").unwrap();
                for (first, words) in introduced {
                    for word in words.split(' ') {
                        let file = language.file;
                        assert_eq!(
                            code.contains(word),
                            first <= stage,
                            "{file} {stage}: {word}"
                        );
                    }
                }
            }
        }
    }

    #[test]
    fn the_python_starter_has_the_imports_of_the_last_stage() {
        let imports = |text: &str| -> Vec<String> {
            let lines = text.lines().skip_while(|it| !it.starts_with("from course"));
            lines
                .skip(1)
                .take_while(|it| *it != ")")
                .map(str::to_owned)
                .collect()
        };
        let python = &LANGUAGES[0];
        assert_eq!(imports(python.starter), imports(&python.solution_up_to(6)));
    }
}
