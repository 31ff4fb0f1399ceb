//! The story of a run: what went wrong first, what clients saw of it, which fault came just before, and what each node believed then.
//!
//! A violation has many symptoms and one cause. What the nodes' own logs show comes before what clients saw, the earlier before the later,
//! and findings of one kind are described once, with their number.

mod findings;
mod nodes;
mod reigns;

use std::ops::RangeInclusive;

use histories::AnomalyKind;
use histories::history::Time;
use histories::report::text::draw;
use histories::report::{Band, Scene};
use record::Moment;
use record::fault::{CLIENTS, FaultRecord};
use record::results::Decision;
use record::story::{Finding, Seen, Story};

use crate::node_log::NodeLog;
use crate::run::Run;

pub(crate) use nodes::states;

/// A fault that ended at most this long before a finding can have led to it.
const JUST_BEFORE_NS: i64 = 1_500_000_000;

/// More faults than this are only counted.
const FAULTS_MAX: usize = 4;

/// The messages from this long before the first thing that went wrong until this long after it help to explain it.
const AROUND_NS: RangeInclusive<i64> = -500_000_000..=50_000_000;

/// The same for each operation that proves it, from its call to its end.
const AROUND_OPERATION_NS: RangeInclusive<i64> = -5_000_000..=50_000_000;

/// An operation that took longer than this is covered only from its call until this much later.
const OPERATION_NS_MAX: i64 = 500_000_000;

/// At most this many operations are covered.
const OPERATIONS_MAX: usize = 8;

impl Run {
    /// Its story.
    #[must_use]
    pub fn story(&self) -> Story {
        let findings = findings::of(self);
        let first = findings.first();
        let at = first.and_then(|finding| finding.at);
        let meaning = first.map(|finding| finding.kind.meaning());
        let faults = first.map(|first| leading_to(self, first)).unwrap_or_default();
        let scene = findings.iter().find_map(|finding| scene(self, finding, &faults));
        let told = faults.iter().filter(|fault| !fault.is_final()).count();
        Story {
            headline: meaning.map_or_else(|| without_finding(self), |meaning| meaning.headline.to_owned()),
            promise: meaning.map(|meaning| meaning.rule.to_owned()),
            advice: first.map(|first| advice(self, first)),
            other_faults: self.results.injected().count() - told,
            drawing: scene.as_ref().map(draw).unwrap_or_default(),
            scene,
            primaries: findings.iter().find_map(|finding| reigns::told(self, finding)),
            faults: faults.into_iter().map(FaultRecord::sentence).collect(),
            nodes: at.map(|at| nodes::states(self, at)).unwrap_or_default(),
            at,
            findings,
        }
    }

    /// The times whose messages help to explain what went wrong.
    #[must_use]
    pub fn times_to_explain(&self, story: &Story) -> Vec<RangeInclusive<i64>> {
        let around = |from: Moment, to: Moment, margin: &RangeInclusive<i64>| {
            from.plus(*margin.start()).0..=to.plus(*margin.end()).0
        };
        let proof = story.findings.iter().find(|finding| !finding.ops.is_empty());
        let proof = proof.into_iter().flat_map(|finding| finding.ops.iter().rev().take(OPERATIONS_MAX));
        let proof = proof.filter_map(|index| self.operation(*index)).map(|operation| {
            let from = Moment::from(operation.call);
            let end = operation.completed.map_or(from, Moment::from);
            around(from, end.min(from.plus(OPERATION_NS_MAX)), &AROUND_OPERATION_NS)
        });
        story.at.map(|at| around(at, at, &AROUND_NS)).into_iter().chain(proof).collect()
    }
}

/// The operations that prove `finding`, with the faults that led to it and those in `told`. One drawing shows more than five of the same kind,
/// and a fault that has nothing to do with it hides more than it shows.
fn scene(run: &Run, finding: &Finding, told: &[&FaultRecord]) -> Option<Scene> {
    let anomaly = run.results.anomalies.iter().find(|anomaly| anomaly.ops == finding.ops)?;
    let own = leading_to(run, finding);
    let others = told.iter().filter(|fault| own.iter().all(|known| known.id != fault.id));
    let band = |fault: &&FaultRecord| Band {
        name: fault.label(),
        from: Time(fault.begin_ns),
        to: Time(fault.end_ns),
    };
    let mut bands: Vec<Band> = own.iter().chain(others).map(band).collect();
    bands.sort_by_key(|band| band.from);
    Scene::of(&run.history, anomaly, &bands)
}

/// Where to look for the cause of `finding`: what this run suggests, or else what its kind does.
fn advice(run: &Run, finding: &Finding) -> String {
    let special =
        sleeper(run, finding).or_else(|| rivals(run, finding)).or_else(|| idle_primary(run, finding));
    special.unwrap_or_else(|| finding.kind.meaning().advice.to_owned())
}

/// Why a client lost its lock while it was paused.
fn sleeper(run: &Run, finding: &Finding) -> Option<String> {
    let is_of_locks = matches!(finding.kind, AnomalyKind::MutualExclusion | AnomalyKind::LostLock);
    let (from, to) = (run.calls(&finding.ops).min()?, run.calls(&finding.ops).max()?);
    let is_pause = |fault: &&FaultRecord| fault.hits(CLIENTS) && from <= fault.end() && fault.begin() <= to;
    let pause = run.results.applied_faults().find(is_pause).filter(|_| is_of_locks)?;
    let (begin, end) = (pause.begin(), pause.end());
    Some(format!(
        "It seems that its lease ended while its client was paused from {begin} to {end}. No lock service can prevent that: what the lock protects has to refuse clients with an old fence."
    ))
}

/// Where to look when clients got contradicting answers while several nodes took themselves for primary.
fn rivals(run: &Run, finding: &Finding) -> Option<String> {
    let answered = run.completions(&finding.ops).filter(|_| finding.seen == Seen::ByClients);
    let (at, primaries) =
        answered.map(|at| (at, nodes::primaries(run, at))).find(|(_, nodes)| 1 < nodes.len())?;
    let (all, primaries) = (if primaries.len() == 2 { "both" } else { "all" }, primaries.join(" and "));
    Some(format!(
        "At {at}, {primaries} {all} took themselves for primary. Find out why one that had been replaced still answered, and what became of the data that only it had."
    ))
}

/// Where to look when nobody answered: at the node that took itself for primary, or at those that should have taken over.
fn idle_primary(run: &Run, finding: &Finding) -> Option<String> {
    // A system without a primary, or whose manifest does not say how to find it, never logs one.
    if finding.seen != Seen::Silence || !run.logs.iter().any(NodeLog::has_led) {
        return None;
    }
    let at = finding.at?;
    Some(match &nodes::primaries(run, at)[..] {
        [] => format!(
            "At {at}, no node took itself for primary. Find out what kept the others from taking over."
        ),
        primaries => format!(
            "At {at}, {} took itself for primary. Find out what it was waiting for, and why no other node took over.",
            primaries.join(" and also ")
        ),
    })
}

/// The headline of a run in which nothing was found.
fn without_finding(run: &Run) -> String {
    match run.results.verdict {
        Decision::Valid => "Every promise was kept".to_owned(),
        Decision::Unknown | Decision::Invalid => {
            run.results.reason.as_deref().map_or_else(|| "Nothing could be decided".to_owned(), capitalised)
        }
    }
}

/// With a capital letter, as a headline begins.
fn capitalised(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

/// The faults that were on at the moment of `finding` or had just ended, as far as they hit a node that took part; network faults hit all nodes. A
/// silence is noticed only after a while, so what led to it came before its beginning.
fn leading_to<'a>(run: &'a Run, finding: &Finding) -> Vec<&'a FaultRecord> {
    let Some(at) = finding.at else { return Vec::new() };
    let mut involved = findings::nodes_in(finding, run);
    if !involved.is_empty() {
        involved.extend(nodes::active(run, at));
    }
    let touches = |fault: &&FaultRecord| {
        let is_of_processes = fault.is_kill() || ["pause", "disk"].contains(&fault.family.as_str());
        !is_of_processes
            || involved.is_empty()
            || fault.nodes.iter().any(|node| involved.contains(node.as_str()))
    };
    let earlier = run.results.applied_faults().filter(|fault| fault.begin() <= at);
    let mut earlier: Vec<&FaultRecord> = earlier.filter(touches).collect();
    earlier.sort_by_key(|fault| fault.end());
    let silence = if finding.seen == Seen::Silence { run.results.longest_unavailable_ns } else { 0 };
    let since = at.minus(Moment::after_begin(silence).0).minus(JUST_BEFORE_NS);
    let recent = earlier.iter().filter(|fault| since <= fault.end()).count();
    // If no fault is recent, the last one may still have led to the finding.
    let told = recent.clamp(usize::from(!earlier.is_empty()), FAULTS_MAX);
    let mut told = earlier.split_off(earlier.len() - told.min(earlier.len()));
    told.sort_by_key(|fault| fault.begin());
    told
}
