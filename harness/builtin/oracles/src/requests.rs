//! What the nodes did with the clients' requests. An answered request had been executed before (I7), a write takes effect once (I8), and
//! all answers to a write are equal (I19).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use contract::log_checker::RunFacts;
use contract::oracle::{Findings, anomaly_about, requests};
use histories::history::Ending;
use histories::values::{Datum, Symbol};
use histories::{Anomaly, AnomalyKind, Function, History, Operation, plain};
use record::story::FINDINGS_PER_KIND_MAX;
use replication::group::CommandId;
use replication::service::Outcome;
use replication::service::kv::Answer;
use replication::{EventLine, NodeId};

use super::time;

/// All requests that were executed, at log positions `P`.
#[derive(Debug, Clone)]
pub(super) struct Requests<P> {
    /// What the protocol calls a position: `slot`.
    noun: &'static str,
    executed: BTreeMap<CommandId, Executed<P>>,
    /// The first answer to each write. Reads are not recorded: a repeated read may return a newer value.
    answers: BTreeMap<CommandId, (NodeId, Answer)>,
    /// When nodes restarted with the effects of requests whose execution no node had logged.
    unlogged: Vec<u64>,
}

#[derive(Debug, Clone, Copy)]
struct Executed<P> {
    first: Execution<P>,
    /// The first two positions at which it took effect.
    effects: [Option<Execution<P>>; 2],
}

#[derive(Debug, Clone, Copy)]
struct Execution<P> {
    t: u64,
    node: NodeId,
    position: P,
}

impl<P: Copy + PartialEq + Display> Requests<P> {
    pub(super) const fn new(noun: &'static str) -> Self {
        Self { noun, executed: BTreeMap::new(), answers: BTreeMap::new(), unlogged: Vec::new() }
    }

    /// `line` says that its node executed request `id` at `position`.
    pub(super) fn execute<E>(&mut self, line: &EventLine<E>, position: P, id: CommandId, outcome: Outcome) {
        if matches!(outcome, Outcome::Stale | Outcome::Expired) {
            return;
        }
        let execution = Execution { t: line.t, node: line.node, position };
        let executed = self.executed.entry(id).or_insert(Executed { first: execution, effects: [None; 2] });
        let is_known = executed.effects.iter().flatten().any(|known| known.position == position);
        if outcome == Outcome::Now
            && !is_known
            && let Some(free) = executed.effects.iter_mut().find(|effect| effect.is_none())
        {
            *free = Some(execution);
        }
    }

    /// A node restarted at `t` with the effects of unknown requests. Any request that was in progress may be among them.
    pub(super) fn execute_unlogged(&mut self, t: u64) {
        self.unlogged.push(t);
    }

    /// `node` sent `answer` to the client of request `id`.
    pub(super) fn answer(&mut self, node: NodeId, id: CommandId, answer: &Answer, findings: &mut Findings) {
        if matches!(answer, Answer::Value(_)) {
            return;
        }
        let (other, first) = self.answers.entry(id).or_insert_with(|| (node, answer.clone()));
        if first != answer {
            let first = describe(first);
            let answer = describe(answer);
            let sentence =
                format!("{node} answered {id} with {answer}, but {other} had answered with {first}");
            findings.add_about(id, AnomalyKind::AnswersDiffer, [node, *other], sentence);
        }
    }

    /// Compares what the nodes did with what the clients saw.
    pub(super) fn conclude(&self, run_facts: &RunFacts<'_>) -> Vec<Anomaly> {
        let early = requests(run_facts).filter_map(|(id, op)| self.answered_early(id, &op, run_facts));
        let twice = requests(run_facts).filter_map(|(id, op)| self.applied_twice(id, &op, run_facts));
        [first_different(early), first_different(twice)].concat()
    }

    /// Whether a client received an answer before any node had executed its request.
    fn answered_early(&self, id: CommandId, op: &Operation<'_>, run_facts: &RunFacts<'_>) -> Option<Anomaly> {
        let answered = matches!(op.ending, Ending::Ok(_)).then_some(op.completed)??;
        let answered = run_facts.began_ns + answered.0;
        let first = self.executed.get(&id).map(|executed| executed.first);
        if first.is_some_and(|first| first.t <= answered) {
            return None;
        }
        let under_way = run_facts.began_ns + op.call.0..=answered;
        if self.unlogged.iter().any(|t| under_way.contains(t)) {
            return None;
        }
        let executed = match first {
            Some(Execution { t, node, .. }) => format!("{node} was the first, at {}", time(t, run_facts)),
            None => "no node ever did".to_owned(),
        };
        let operation_name = name(op, run_facts.history);
        let answered = time(answered, run_facts);
        let by = op.node.map_or_else(String::new, |node| format!(" by {node}"));
        let sentence = format!(
            "{operation_name} was answered{by} at {answered} before any node had executed it: {executed}"
        );
        Some(anomaly_about(op, AnomalyKind::NotReplicated, sentence))
    }

    /// Whether a write took effect at two positions.
    fn applied_twice(&self, id: CommandId, op: &Operation<'_>, run_facts: &RunFacts<'_>) -> Option<Anomaly> {
        let [Some(first), Some(second)] = self.executed.get(&id)?.effects else { return None };
        let effect = |Execution { t, node, position }: Execution<P>| {
            format!("{} {position} (by {node} at {})", self.noun, time(t, run_facts))
        };
        let writes = !matches!(op.f, Function::Read | Function::Get);
        writes.then(|| {
            let operation_name = name(op, run_facts.history);
            let sentence =
                format!("{operation_name} took effect twice, as {} and as {}", effect(first), effect(second));
            let at_ns = Some(second.t.saturating_sub(run_facts.began_ns));
            Anomaly { at_ns, ..anomaly_about(op, AnomalyKind::AppliedTwice, sentence) }
        })
    }
}

/// The first of `anomalies` with different sentences, up to the limit. The judge would count equal ones once, and hide that the limit was reached.
fn first_different(anomalies: impl Iterator<Item = Anomaly>) -> Vec<Anomaly> {
    let mut sentences = BTreeSet::new();
    anomalies
        .filter(|anomaly| sentences.insert(anomaly.sentence.clone()))
        .take(FINDINGS_PER_KIND_MAX)
        .collect()
}

fn describe(answer: &Answer) -> String {
    match answer {
        Answer::Done => "\"done\"".to_owned(),
        Answer::Value(value) => format!("the value {value:?}"),
        Answer::Mismatch { saw } => {
            format!("\"not done, the value was {}\"", saw.as_deref().unwrap_or("missing"))
        }
        Answer::Refused(rule) => format!("\"refused: {rule}\""),
        Answer::Lock(answer) => format!("{answer:?}"),
        Answer::Values(values) => format!("the values {values:?}"),
    }
}

/// `the append of t7 on key k1 by process 3`.
fn name(Operation { f, process, key, value, .. }: &Operation<'_>, history: &History) -> String {
    let is_about_lock = matches!(f, Function::Acquire | Function::Release);
    let argument = match *value {
        Datum::One(symbol) if symbol != Symbol::NULL && !is_about_lock => {
            format!(" of {}", history.values().show(symbol))
        }
        Datum::One(_) | Datum::Many(_) => String::new(),
    };
    let key = key.map(|key| format!(" on key {}", plain(&key.0))).unwrap_or_default();
    format!("the {f}{argument}{key} by process {process}")
}
