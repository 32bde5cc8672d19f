//! `{{#day MOMENT CAPTION}}` shows a moment of the day that "The whole algorithm" tells.
//!
//! The day is played on the engine that the page lists, and drawn like the tour's stills.

mod cluster;
mod engine;
mod picture;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use course_api::{Index, NodeId};
use diagram::frame::escape;

use crate::finding::Problem;
use crate::playground::still::{self, Mark};
use cluster::Cluster;
use picture::Aside;

/// The name and the drawing of each moment, in the order of the day.
static MOMENTS: LazyLock<Vec<(&str, String)>> = LazyLock::new(Day::play);

/// Returns the figure that replaces the directive.
pub(crate) fn expand(argument: &str) -> Result<String, Problem> {
    let Some((name, caption)) = argument.split_once(char::is_whitespace) else {
        return Err(Problem::new(
            format!("the moment \"{argument}\" has no caption"),
            "after its name, say what the reader should notice",
        ));
    };
    Ok(format!(
        "<figure class=\"drawing\">\n{}\n<figcaption>{}</figcaption>\n</figure>\n\n",
        drawing(name)?,
        escape(caption.trim())
    ))
}

fn drawing(name: &str) -> Result<&'static str, Problem> {
    let moment = MOMENTS.iter().find(|(known, _)| *known == name);
    moment.map(|(_, svg)| svg.as_str()).ok_or_else(|| {
        let names: Vec<&str> = MOMENTS.iter().map(|(name, _)| *name).collect();
        Problem::new(
            format!("the day has no moment \"{name}\""),
            format!("use one of {}", names.join(", ")),
        )
    })
}

struct Day {
    cluster: Cluster,
    moments: Vec<(&'static str, String)>,
}

impl Day {
    fn play() -> Vec<(&'static str, String)> {
        let mut day = Day {
            cluster: Cluster::new(),
            moments: Vec::new(),
        };
        day.elect_a_leader();
        day.store_a_write();
        day.lose_the_leader();
        day.repair_the_logs();
        day.rescue_a_node();
        day.moments
    }

    fn elect_a_leader(&mut self) {
        self.cluster.wait_for(1);
        self.draw("timeout", Aside::Vote, &[]);
        self.cluster.deliver(1, 2);
        self.draw("vote", Aside::Vote, &[]);
        self.cluster.deliver(1, 3);
        self.cluster.deliver(2, 1);
        self.cluster.deliver(3, 1);
        self.draw("elected", Aside::Progress, &[(1, 1)]);
        self.cluster.settle();
        // A heartbeat tells the followers that the no-op is committed.
        self.cluster.wait_for(1);
        self.cluster.settle();
    }

    fn store_a_write(&mut self) {
        self.cluster.write(1, 1);
        self.draw("proposed", Aside::Progress, &[(1, 2)]);
        self.cluster.deliver(1, 2);
        self.cluster.lose(1, 3);
        self.draw("stored", Aside::Progress, &[(2, 2)]);
        self.cluster.deliver(2, 1);
        self.draw("committed", Aside::Progress, &[(1, 2)]);
    }

    fn lose_the_leader(&mut self) {
        self.cluster.cut_off = Some(1);
        self.cluster.write(1, 2);
        self.draw("cut-off", Aside::Nothing, &[(1, 3)]);
        self.cluster.wait_for(3);
        self.cluster.deliver(3, 2);
        self.draw("vote-refused", Aside::Vote, &[(2, 2)]);
        self.cluster.settle();
        self.cluster.wait_for(2);
        self.cluster.deliver(2, 3);
        self.cluster.deliver(3, 2);
        self.draw("new-leader", Aside::Progress, &[(2, 3)]);
    }

    fn repair_the_logs(&mut self) {
        self.cluster.deliver(2, 3);
        self.cluster.deliver(3, 2);
        self.draw("step-back", Aside::Progress, &[(2, 2), (2, 3)]);
        self.cluster.settle();
        self.cluster.cut_off = None;
        self.cluster.wait_for(2);
        self.cluster.deliver(2, 1);
        self.cluster.settle();
        self.draw("repaired", Aside::Progress, &[(1, 3)]);
    }

    fn rescue_a_node(&mut self) {
        self.cluster.crash(3);
        // Ada retries her second write. With the two no-ops, 998 writes make 1000 entries.
        for sequence in 2..=998 {
            self.cluster.write(2, sequence);
            self.cluster.settle();
        }
        self.cluster.request = None;
        self.cluster.wait_for(2);
        self.cluster.settle();
        self.cluster.compact(1);
        self.cluster.compact(2);
        self.draw("compacted", Aside::Nothing, &[]);
        self.cluster.start(3);
        self.cluster.wait_for(2);
        self.cluster.deliver(2, 1);
        self.cluster.deliver(1, 2);
        self.draw("restarted", Aside::ProgressOf(3), &[]);
        self.cluster.settle();
        self.draw("caught-up", Aside::ProgressOf(3), &[(3, 1000)]);
    }

    /// Draws the cluster as it is now, and highlights the `marked` entries.
    fn draw(&mut self, name: &'static str, aside: Aside, marked: &[(NodeId, Index)]) {
        let mark = |&(node, index)| Mark::entry(node, index);
        let marks: Vec<Mark> = marked.iter().map(mark).collect();
        let svg = still::draw(&picture::of(&self.cluster, aside), &marks);
        self.moments.push((name, svg));
    }
}
