//! The story of a run: what went wrong first, what clients saw of it, which fault came just before, and what each node believed then.
//!
//! A violation has many symptoms and one cause. What the nodes' own logs show comes before what clients saw, the earlier before the later,
//! and findings of one kind are described once, with their number. A finding that is not a symptom of another one gets a story of its own.

mod advice;
mod findings;
mod incidents;
mod leader_terms;
mod lease;
mod loss;
mod nodes;
mod suspects;

use std::ops::RangeInclusive;

use histories::history::Time;
use histories::report::scene::Part;
use histories::report::text::draw;
use histories::report::{Band, Scene};
use record::Moment;
use record::fault::FaultRecord;
use record::results::VerdictKind;
use record::story::Story;

use self::findings::Found;
use self::incidents::Incident;
use self::loss::is_permanent;
use crate::power_losses;
use crate::run::Run;

#[cfg(feature = "terminal")]
pub(crate) use nodes::states;

/// The messages from this long before the first thing that went wrong until this long after it help to explain it.
const AROUND_NS: RangeInclusive<i64> = -500_000_000..=50_000_000;

/// The same for each operation that proves it, from its call to its end.
const AROUND_OPERATION_NS: RangeInclusive<i64> = -5_000_000..=50_000_000;

/// An operation that took longer than this is covered only from its call until this much later.
const OPERATION_NS_MAX: i64 = 500_000_000;

/// At most this many operations are covered.
const OPERATIONS_MAX: usize = 8;

/// The headline, the rule and the advice for a test command, whose exit status is its assertion.
const FAILED_COMMAND: [&str; 3] = [
    "A test command failed",
    "Every test command exits with 0, unless a fault kills it.",
    "Read its output. If it only gave up because of a fault, let it retry, or declare its exit code `inconclusive`.",
];

impl Run {
    pub fn story(&self) -> Story {
        let findings = findings::of(self);
        let mut stories =
            incidents::of(self, &findings).into_iter().map(|incident| story_of(self, &incident));
        let Some(first) = stories.next() else {
            let other_faults = self.results.injected().count();
            return Story { headline: without_finding(self), other_faults, ..Story::default() };
        };
        Story {
            nodes: first.at.map(|at| nodes::states(self, at)).unwrap_or_default(),
            others: stories.collect(),
            findings: findings.iter().map(|found| found.finding.clone()).collect(),
            ..first
        }
    }

    /// The times whose messages help to explain what went wrong.
    pub fn times_to_explain(&self, story: &Story) -> Vec<RangeInclusive<i64>> {
        let around = |from: Moment, to: Moment, margin: &RangeInclusive<i64>| {
            from.plus(*margin.start()).0..=to.plus(*margin.end()).0
        };
        let rows = story
            .with_others()
            .find_map(|story| story.scene.as_ref())
            .into_iter()
            .flat_map(|scene| &scene.rows);
        let proof = rows.filter(|row| row.part == Part::Proof).rev().take(OPERATIONS_MAX);
        let proof = proof.filter_map(|row| self.operation(row.index)).map(|operation| {
            let from = Moment::from(operation.call);
            let end = operation.completed.map_or(from, Moment::from);
            around(from, end.min(from.plus(OPERATION_NS_MAX)), &AROUND_OPERATION_NS)
        });
        story.at.map(|at| around(at, at, &AROUND_NS)).into_iter().chain(proof).collect()
    }
}

/// The story of one incident. It does not include what the nodes believed.
fn story_of(run: &Run, incident: &Incident<'_>) -> Story {
    let cause = incident.cause;
    let faults = suspects::of(run, cause);
    let meaning = cause.finding.kind.meaning();
    let (headline, rule, advice) = if cause.is_failed_command() {
        FAILED_COMMAND.map(str::to_owned).into()
    } else {
        (meaning.headline.to_owned(), meaning.rule.to_owned(), advice::on(run, &cause.finding, &faults))
    };
    let proof = incident.proof();
    let scene = proof.and_then(|found| scene(run, found, &faults));
    let scheduled = faults.iter().filter(|fault| !fault.is_final());
    Story {
        headline,
        promise: Some(rule),
        advice: Some(advice),
        at: cause.at(),
        lost_between: match cause.loss {
            Some(loss) if is_permanent(cause.finding.kind) => Some([loss.from, loss.until]),
            _ => None,
        },
        findings: incident.all().map(|found| found.finding.clone()).collect(),
        faults: faults.iter().map(|fault| fault.sentence()).collect(),
        fault_ids: scheduled.clone().map(|fault| fault.id).collect(),
        other_faults: run.results.injected().count() - scheduled.count(),
        losses: faults.iter().flat_map(|fault| power_losses::stories(fault)).collect(),
        primaries: proof.and_then(|found| leader_terms::describe(run, found)),
        drawing: scene.as_ref().map(draw).unwrap_or_default(),
        scene,
        ..Story::default()
    }
}

/// The operations that prove `found`, with the faults that led to it and those in `mentioned`. A fault that has nothing to do with it hides more
/// than it shows.
fn scene(run: &Run, found: &Found, mentioned: &[&FaultRecord]) -> Option<Scene> {
    let own = suspects::of(run, found);
    let others = mentioned.iter().filter(|fault| own.iter().all(|known| known.id != fault.id));
    let band = |fault: &&FaultRecord| Band {
        name: fault.label(),
        from: Time(fault.begin_ns),
        to: Time(fault.end_ns),
    };
    let mut bands: Vec<Band> = own.iter().chain(others).map(band).collect();
    bands.sort_by_key(|band| band.from);
    Scene::of(&run.history, &found.anomaly, &bands)
}

/// The headline of a run in which nothing was found.
fn without_finding(run: &Run) -> String {
    match run.results.verdict {
        VerdictKind::Valid => "Every promise was kept".to_owned(),
        VerdictKind::Unknown | VerdictKind::Invalid => {
            run.results.reason.as_deref().map_or_else(|| "Nothing could be decided".to_owned(), capitalised)
        }
    }
}

/// With a capital letter, as a headline begins.
fn capitalised(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}
