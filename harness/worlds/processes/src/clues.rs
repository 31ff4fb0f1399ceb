//! Finds what points from the failure of a run to its cause, in its packets and in what a simulation has observed of its programs.
//!
//! 1. [`Focus`] chooses the write to follow and the answer that was wrong.
//! 2. The packets are decoded, and `exchanges` finds the request and the reply of each operation among them.
//! 3. `path` follows the value. `calls` chooses the decisive calls, and `arrivals` the messages before each of them.
//!    For a system that has stopped answering, `downtime` finds what its programs did instead.
//! 4. `functions` ranks what the nodes did with those messages. That may need another repetition of the run.
//!
//! Nothing here changes a verdict. [`features`] describes a run for the comparison with others.

mod arrivals;
mod calls;
mod decoding;
mod downtime;
mod exchanges;
pub mod features;
mod focus;
mod functions;
mod path;

use std::ops::RangeInclusive;

use contract::ProcessSystem;
use engine::AnalyzedRun;
use record::clues::{Clues, Frame, Removal};
use record::message::HELLO;
use record::results::VerdictKind;
use record::{Message, Moment};
use replication::NodeId;
use report::Run;
use traffic::{Capture, Decoded};

use self::exchanges::Exchanges;
pub use self::focus::Focus;

/// A run keeps so many messages: those nearest to the times that explain its failure.
const MESSAGES_MAX: usize = 10_000;

/// Messages are kept from so long before the first time that matters, to show what was usual.
const LEAD_IN_NS: i64 = 1_000_000_000;

/// If nothing went wrong, the page of a program written for Maelstrom shows the first messages of this time.
const FIRST_MESSAGES: RangeInclusive<Moment> = Moment(i64::MIN)..=Moment(3_000_000_000);
const FIRST_MESSAGES_MAX: usize = 2_000;

const WHOLE_RUN: RangeInclusive<Moment> = Moment(i64::MIN)..=Moment(i64::MAX);

/// A simulation that repeats its run exactly.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "it has a function")]
pub struct Observer<'a> {
    pub observed: &'a Observed,
    /// Repeats the run with another focus.
    pub observe_again: &'a dyn Fn(Focus) -> Option<Observed>,
}

/// What a simulation has seen of its programs, while it watched for a [`Focus`].
#[derive(Debug, Clone)]
pub struct Observed {
    pub focus: Focus,
    /// In chronological order for each node.
    pub calls: Vec<ObservedCall>,
    pub entered: Vec<Entered>,
}

#[derive(Debug, Clone)]
pub struct ObservedCall {
    pub at: Moment,
    pub node: NodeId,
    pub action: Action,
    pub stack: Vec<Frame>,
}

/// Files have the names that their node knows them by.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    Wrote { file: String },
    Synced { file: String },
    Removed { file: String, how: Removal },
    Sent { local_port: u16, peer_port: u16 },
    CrashSignal,
    Sampled { waits_for_lock: bool },
}

/// A function that a node has entered.
#[derive(Debug, Clone)]
pub struct Entered {
    pub at: Moment,
    pub node: NodeId,
    pub frame: Frame,
    pub size: u64,
    /// False if it is of a dependency.
    pub is_own: bool,
}

/// What the clues of a run are found in.
struct Sources<'a> {
    run: &'a Run,
    focus: &'a Focus,
    messages: &'a [Decoded],
    exchanges: &'a Exchanges<'a>,
    observed: Option<&'a Observed>,
    replicas: &'a [NodeId],
}

/// Whether [`add`] would add anything.
pub fn needs_packets(analyzed: &AnalyzedRun) -> bool {
    analyzed.results.verdict != VerdictKind::Valid || analyzed.results.net.is_some()
}

/// Adds the messages of its `capture` and the clues to a run that is not valid.
pub fn add(analyzed: &mut AnalyzedRun, capture: &Capture<'_>, observer: Option<Observer<'_>>) {
    let system = analyzed.case.test.system.clone();
    let Some((system, run)) = system.as_processes().zip(analyzed.report()) else { return };
    let mut times =
        analyzed.results.story.as_ref().map(|story| run.times_to_explain(story)).unwrap_or_default();
    if times.is_empty() && analyzed.results.verdict == VerdictKind::Invalid {
        let Moment(shown) = shown_at(run);
        times.push(shown..=shown);
    }
    if times.is_empty() || analyzed.results.verdict == VerdictKind::Valid {
        if analyzed.results.net.is_some() {
            let messages = first_messages(capture, system, run);
            analyzed.add_clues(messages, Clues::default());
        }
        return;
    }
    let focus = Focus::of(run);
    let period = period_of(run, &times);
    let decoded = decoding::messages(capture, system, run, WHOLE_RUN);
    // A client program may talk to another node than it was given, in any operation.
    let has_client_program = system.commands().iter().any(|command| command.key == "client");
    let exchanges = Exchanges::of(&decoded, capture.hosts.last().copied(), run);
    let answered_by = if has_client_program { exchanges.corrections() } else { [].into() };
    let run = &run.clone().with_clues(Clues { answered_by: answered_by.clone(), ..Clues::default() });

    // Another build may have failed in another way than the run that the focus is from.
    let refocused =
        observer.filter(|it| it.observed.focus != focus).and_then(|it| (it.observe_again)(focus.clone()));
    let observer = observer.map(|it| Observer { observed: refocused.as_ref().unwrap_or(it.observed), ..it });
    let observer = observer.filter(|observer| observer.observed.focus == focus);
    let observed = observer.map(|observer| observer.observed);
    let replicas = analyzed.case.test.roster().replicas;
    let sources = Sources {
        run,
        focus: &focus,
        messages: &decoded,
        exchanges: &exchanges,
        observed,
        replicas: &replicas,
    };
    let followed = path::follow(&sources);
    let (path, mut marked) = followed.map_or((None, Vec::new()), |(path, marked)| (Some(path), marked));
    let proof = focus.proof.iter().filter_map(|index| exchanges.of_operation(&run.operation(*index)?));
    marked.extend(proof.flat_map(|exchange| [exchange.request, exchange.reply]));
    let mut calls = calls::decisive(&sources, path.as_ref());
    if let Some(observer) = observer {
        functions::add(&mut calls, &decoded, observer);
    }
    calls.retain(calls::says_anything);

    let kept = nearest(&decoded, &period, &times, &marked);
    let marked =
        (0..).zip(&kept).filter(|(_, position)| marked.contains(position)).map(|(line, _)| line).collect();
    let messages = kept.into_iter().map(|position| decoded[position].record()).collect();
    analyzed.add_clues(messages, Clues { path, calls, comparison: None, answered_by, marked });
}

/// When the failure showed. A check without a time of its own, such as the comparison of replicas, follows the last operation.
fn shown_at(run: &Run) -> Moment {
    let ends = run.history.operations().iter().filter_map(|operation| operation.completed);
    run.story().at.or(ends.max().map(Moment::from)).unwrap_or_default()
}

fn first_messages(capture: &Capture<'_>, system: &dyn ProcessSystem, run: &Run) -> Vec<Message> {
    let decoded = decoding::messages(capture, system, run, FIRST_MESSAGES);
    let with_text = decoded.iter().filter(|message| !message.text.is_empty() && message.kind != HELLO);
    with_text.take(FIRST_MESSAGES_MAX).map(Decoded::record).collect()
}

/// From before the first of the `times` and of the faults that can have led to the failure, until the last of the `times`.
fn period_of(run: &Run, times: &[RangeInclusive<i64>]) -> RangeInclusive<Moment> {
    let suspects = run.story().fault_ids;
    let faults =
        run.results.injected().filter(|fault| suspects.contains(&fault.id)).map(|fault| fault.begin().0);
    let first = times.iter().map(|time| *time.start()).chain(faults).min().unwrap_or_default();
    let last = times.iter().map(|time| *time.end()).max().unwrap_or_default();
    Moment(first).minus(LEAD_IN_NS)..=Moment(last)
}

/// The positions of the messages of `period` that are kept, in their order.
fn nearest(
    messages: &[Decoded],
    period: &RangeInclusive<Moment>,
    times: &[RangeInclusive<i64>],
    marked: &[usize],
) -> Vec<usize> {
    let distance = |position: &usize| {
        let Moment(sent) = messages[*position].sent;
        let to_time = |time: &RangeInclusive<i64>| sent.abs_diff(sent.clamp(*time.start(), *time.end()));
        (!marked.contains(position), times.iter().map(to_time).min())
    };
    let is_wanted =
        |position: &usize| period.contains(&messages[*position].sent) || marked.contains(position);
    let mut positions = Vec::from_iter((0..messages.len()).filter(is_wanted));
    positions.sort_by_cached_key(distance);
    positions.truncate(MESSAGES_MAX);
    positions.sort_unstable();
    positions
}
