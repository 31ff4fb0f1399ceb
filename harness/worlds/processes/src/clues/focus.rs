//! Which operations of a failing run are worth a closer look.

use std::ops::Range;

use histories::history::Operation;
use histories::journal::Index;
use histories::report::scene::Part;
use histories::values::Datum;
use histories::{Function, History};
use record::Moment;
use record::story::EvidenceSource;
use report::Run;
use serde_json::Value;
use traffic::Needle;

/// An operation that takes longer is watched only at its beginning and its end, for this long.
const WATCHED_NS_MAX: i64 = 300_000_000;

/// A downtime is watched for so long. That time ends so long before the downtime is reported, when its last request is still open.
const DOWNTIME_WATCHED_NS: i64 = 1_000_000_000;
const DOWNTIME_MARGIN_NS: i64 = 100_000_000;

/// The messages of so many operations of a proof are marked.
const PROOF_MAX: usize = 6;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Focus {
    /// The write whose value was lost, repeated or missed.
    pub write: Option<Write>,
    /// The answer that shows the failure.
    pub(super) answer: Option<Index>,
    pub(super) proof: Vec<Index>,
    /// The last part of a time without answers.
    pub(super) downtime: Option<Range<Moment>>,
    /// When the nodes are watched: while they handle that write and that answer, and in that downtime.
    pub periods: Vec<Range<Moment>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Write {
    pub(super) operation: Index,
    pub needle: Needle,
}

impl Focus {
    pub fn of(run: &Run) -> Self {
        let story = run.story();
        let rows = story
            .with_others()
            .find_map(|story| story.scene.as_ref())
            .into_iter()
            .flat_map(|scene| &scene.rows);
        let proof = Vec::from_iter(
            rows.filter(|row| row.part == Part::Proof).filter_map(|row| run.operation(row.index)),
        );
        let (write, answer) = write_and_answer(&run.history, &proof);
        let watched = write.iter().map(|(operation, _)| *operation).chain(answer);
        let silence = story.findings.first().filter(|finding| finding.seen == EvidenceSource::Silence);
        let end = silence.and_then(|finding| finding.at).map(|at| at.minus(DOWNTIME_MARGIN_NS));
        let downtime = end.map(|end| end.minus(DOWNTIME_WATCHED_NS)..end);
        Self {
            periods: watched.flat_map(periods_of).chain(downtime.clone()).collect(),
            downtime,
            write: write.map(|(operation, needle)| Write {
                operation: operation.index,
                needle: with_successors(needle, &run.history),
            }),
            answer: answer.map(|answer| answer.index),
            proof: proof.iter().rev().take(PROOF_MAX).map(|operation| operation.index).collect(),
        }
    }

    pub const fn has_downtime(&self) -> bool {
        self.downtime.is_some()
    }

    /// When all stacks are sampled: before the first request, and at the end of a downtime.
    pub fn sample_times(&self) -> impl Iterator<Item = Moment> {
        self.downtime.iter().flat_map(|downtime| [Moment(0), downtime.end])
    }
}

/// The write of `proof` whose value an answer lacks or repeats, and that answer. Without such a pair, the latest of each.
fn write_and_answer<'a, 'h>(
    history: &History,
    proof: &'a [Operation<'h>],
) -> (Option<(&'a Operation<'h>, Needle)>, Option<&'a Operation<'h>>) {
    let completed = proof.iter().filter(|operation| operation.completed.is_some());
    let latest = completed.clone().max_by_key(|operation| operation.call);
    let reads = Vec::from_iter(completed.filter(|operation| needle_of(history, operation).is_none()));
    let others = proof.iter().filter(|operation| latest.is_none_or(|latest| latest.index != operation.index));
    let writes = others.filter_map(|operation| Some((operation, needle_of(history, operation)?)));
    let pairs = writes.map(|(write, needle)| {
        let wrong_reads =
            reads.iter().copied().filter(|read| contradicts(history, read, write, &needle.value));
        let wrong_read = wrong_reads.max_by_key(|read| read.call);
        (write, needle, wrong_read)
    });
    let best = pairs
        .max_by_key(|(write, _, wrong_read)| (wrong_read.is_some(), write.answer().is_some(), write.call));
    match best {
        Some((write, needle, wrong_read)) => (Some((write, needle)), wrong_read.or(latest)),
        None => (None, latest),
    }
}

/// Whether `read` repeats the `value` of `write`, or lacks it although the write had ended. A concurrent read may lack it.
fn contradicts(history: &History, read: &Operation<'_>, write: &Operation<'_>, value: &str) -> bool {
    if read.key != write.key {
        return false;
    }
    match count_in_answer(history, read, value) {
        0 => write.completed.is_some_and(|end| end < read.call),
        count => count > 1,
    }
}

/// The value that `operation` writes, if that is unique in the workloads that have such operations.
pub(super) fn needle_of(history: &History, operation: &Operation<'_>) -> Option<Needle> {
    use Function::{Add, Append, Cas, Enqueue, Push, Put, Write};
    let text = |symbol| text_of(&history.values().get(symbol));
    let (value, expected) = match (operation.f, operation.value) {
        (Write | Append | Add | Enqueue | Push | Put, Datum::One(value)) => (text(value)?, None),
        (Cas, Datum::Many(&[expected, value])) => (text(value)?, text(expected)),
        _ => return None,
    };
    Some(Needle { value, key: operation.key.map(ToString::to_string), expected, successors: Vec::new() })
}

fn with_successors(needle: Needle, history: &History) -> Needle {
    let swaps = history.operations().iter().filter(|operation| operation.f == Function::Cas);
    let others = swaps.filter_map(|operation| needle_of(history, &operation));
    let expecting =
        others.filter(|other| other.key == needle.key && other.expected.as_ref() == Some(&needle.value));
    Needle { successors: expecting.map(|other| other.value).collect(), ..needle }
}

/// The values that `operation` has returned.
pub(super) fn answered_values(history: &History, operation: &Operation<'_>) -> Vec<String> {
    let symbols = match operation.answer() {
        Some(Datum::One(symbol)) => std::slice::from_ref(symbol),
        Some(Datum::Many(symbols)) => symbols,
        None => &[],
    };
    symbols.iter().filter_map(|symbol| text_of(&history.values().get(*symbol))).collect()
}

fn count_in_answer(history: &History, answer: &Operation<'_>, value: &str) -> usize {
    answered_values(history, answer).iter().filter(|answered| *answered == value).count()
}

fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) if !text.is_empty() => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

fn periods_of(operation: &Operation<'_>) -> [Range<Moment>; 2] {
    let call = Moment::from(operation.call);
    let end = operation.completed.map_or(call.plus(WATCHED_NS_MAX), Moment::from);
    [call..end.min(call.plus(WATCHED_NS_MAX)), call.max(end.minus(WATCHED_NS_MAX))..end]
}

#[cfg(test)]
mod tests {
    use histories::Outcome;
    use histories::history::Time;
    use serde_json::json;

    use super::*;

    /// The position of the wrong answer in a proof of an append of `t1` to `k1` and then `reads`, each with its key and answer.
    /// The append ends after the first `concurrent` reads.
    fn wrong_answer(concurrent: usize, reads: &[(&str, &[&str])]) -> Option<usize> {
        let mut builder = History::builder();
        builder.invoke_with(Time(0), 0, Function::Append, "k1", json!("t1")).expect("the client is idle");
        for (position, (key, answer)) in reads.iter().enumerate() {
            let now = 10 * u64::try_from(position + 1).expect("the reads are few");
            if position == concurrent {
                builder.complete_with(Time(now), 0, Outcome::Ok(json!("t1"))).expect("the append is open");
            }
            builder
                .invoke_with(Time(now + 1), 1, Function::Read, key, Value::Null)
                .expect("the client is idle");
            builder.complete_with(Time(now + 2), 1, Outcome::Ok(json!(answer))).expect("the read is open");
        }
        let history = builder.finish();
        let proof = Vec::from_iter(history.operations().iter());
        let answer = write_and_answer(&history, &proof).1?;
        proof[1..].iter().position(|read| read.index == answer.index)
    }

    #[test]
    fn a_stale_read_is_the_wrong_answer_although_a_later_read_has_the_value() {
        assert_eq!(wrong_answer(0, &[("k1", &[]), ("k1", &["t1"])]), Some(0));
    }

    #[test]
    fn a_concurrent_read_and_a_read_of_another_key_may_lack_the_value() {
        assert_eq!(wrong_answer(1, &[("k1", &[]), ("k1", &["t1"])]), Some(1));
        assert_eq!(wrong_answer(0, &[("k2", &[]), ("k1", &["t1"])]), Some(1));
    }
}
