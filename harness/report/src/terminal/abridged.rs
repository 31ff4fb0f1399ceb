//! Shortens a story until it fits on a terminal, the least important parts first. The page has all of it.

use histories::report::text::{Line, Tone};
use record::Story;

/// What is left out, in this order. Each step keeps the result of those before it.
const STEPS: [fn(&mut Story); 6] = [
    drop_details_of_other_stories,
    keep_last_event_of_each_node,
    drop_operations_around_the_proof,
    keep_last_faults_and_losses,
    drop_node_states,
    drop_other_stories,
];

/// The most faults, and the most lines of a drawing, after the steps that limit them.
const FAULTS_MAX: usize = 4;
const DRAWN_MAX: usize = 16;

/// `story` in at most `lines_max` lines. `None` if it has no more than that already.
pub(super) fn story(story: &Story, lines_max: usize) -> Option<Story> {
    let fits = |story: &Story| story.to_string().lines().count() <= lines_max;
    if fits(story) {
        return None;
    }
    let mut abridged = story.clone();
    for step in STEPS {
        step(&mut abridged);
        if fits(&abridged) {
            break;
        }
    }
    Some(abridged)
}

/// The first and the last lines of a `drawing` that has too many.
pub(super) fn drawing(mut drawing: Vec<Line>) -> Vec<Line> {
    if DRAWN_MAX < drawing.len() {
        let hidden = DRAWN_MAX / 4..drawing.len() - DRAWN_MAX * 3 / 4 + 1;
        let note = Line { tone: Tone::Around, text: format!("  ({} more lines)", hidden.len()) };
        drawing.splice(hidden, [note]);
    }
    drawing
}

fn drop_details_of_other_stories(story: &mut Story) {
    for other in &mut story.others {
        let Story { headline, findings, .. } = std::mem::take(other);
        *other = Story { headline, findings, ..Story::default() };
    }
}

fn keep_last_event_of_each_node(story: &mut Story) {
    for node in &mut story.nodes {
        node.events.drain(..node.events.len().saturating_sub(1));
    }
}

fn drop_operations_around_the_proof(story: &mut Story) {
    story.drawing.retain(|line| line.tone != Tone::Around);
    story.drawing = drawing(std::mem::take(&mut story.drawing));
}

fn keep_last_faults_and_losses(story: &mut Story) {
    story.other_faults += story.faults.drain(..story.faults.len().saturating_sub(FAULTS_MAX)).len();
    story.losses.drain(..story.losses.len().saturating_sub(1));
}

fn drop_node_states(story: &mut Story) {
    story.nodes.clear();
}

/// Their findings are then listed with those of the first story.
fn drop_other_stories(story: &mut Story) {
    story.others.clear();
}

#[cfg(test)]
mod tests {
    use record::Moment;
    use record::story::{LossStory, NodeState};

    use super::*;

    fn long_story(size: usize) -> Story {
        let texts = |name: &str| Vec::from_iter((0..size).map(|number| format!("{name} {number}")));
        let node = |node: String| NodeState { node, state: "up".to_owned(), events: texts("event") };
        let loss =
            |node: String| LossStory { node, at: Moment(1), sentences: texts("lost"), before_recovery: None };
        let lines = |tone: Tone, name: &str| texts(name).into_iter().map(move |text| Line { tone, text });
        Story {
            headline: "It broke".to_owned(),
            at: Some(Moment(1)),
            faults: texts("fault"),
            losses: texts("node").into_iter().map(loss).collect(),
            nodes: texts("node").into_iter().map(node).collect(),
            drawing: lines(Tone::Around, "around").chain(lines(Tone::Proof, "proof")).collect(),
            ..Story::default()
        }
    }

    #[test]
    fn a_story_of_any_size_fits_and_keeps_both_ends_of_its_proof() {
        assert_eq!(story(&long_story(2), 50), None);
        for size in [4, 7, 30, 200] {
            let whole = Story { others: vec![long_story(size); 3], ..long_story(size) };
            let text = story(&whole, 50).expect("it is too long").to_string();
            assert!(text.lines().count() <= 50, "{text}");
            let last = size - 1;
            for kept in ["proof 0\n".to_owned(), format!("proof {last}\n"), format!("fault {last}\n")] {
                assert!(text.contains(&kept), "{kept} in {text}");
            }
        }
    }
}
