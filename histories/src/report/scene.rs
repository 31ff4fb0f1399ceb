//! The content of a timeline: some operations on one object, and the faults at that time.
//!
//! Times differ by powers of ten, and only their order matters. So each time at which something begins or ends has its own column: the
//! order is to scale, but the time is not.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::checker::narrator::{ITEMS_MAX, Narrator};
use crate::history::{Clock, Ending, History, Operation, OperationId, Time};
use crate::journal::Index;
use crate::op::{Function, Process};
use crate::shared_sort::SharedSort;
use crate::values::{Datum, Symbol};
use crate::verdict::Anomaly;

/// A fault or another condition that lasted for a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Band {
    pub name: String,
    pub from: Time,
    pub to: Time,
}

/// The contents of a timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scene {
    /// The name of the object.
    pub key: Option<String>,
    /// The operations, in the order of their calls.
    pub rows: Vec<Row>,
    /// The conditions at that time.
    pub bands: Vec<Span>,
    /// The first and the last time, as text.
    pub times: [String; 2],
    /// The number of columns.
    pub places: usize,
    /// The number of operations on the object that are not shown.
    pub hidden: usize,
}

/// An operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The number of the event that called it.
    pub index: Index,
    pub process: Process,
    /// The node that answered, if that was recorded.
    pub node: Option<String>,
    /// The argument and the answer.
    pub told: String,
    /// The same for a narrow column: long lists show only the position that matters.
    pub brief: String,
    /// Whether the operation is a part of the proof.
    pub part: Part,
    pub span: Span,
}

/// Whether an operation is a part of the proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Proof,
    /// It was open at the same time.
    Around,
}

/// A range of columns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    /// A label, unless the row has one.
    pub name: String,
    pub from: usize,
    /// `None` if the operation may take effect at any later time.
    pub to: Option<usize>,
}

/// The width of that column, in characters. Only texts without lists can be longer.
pub(super) const BRIEF_CHARS_MAX: usize = 32;

/// The most operations that are added to a proof which does not explain itself.
const CONTEXT_MAX: usize = 2;

#[derive(Clone, Copy)]
struct Shown<'a> {
    id: OperationId,
    operation: Operation<'a>,
    part: Part,
}

impl Scene {
    /// The timeline of `anomaly`, with the `bands` that overlap it; `None` if no operations prove the anomaly.
    #[must_use]
    pub fn of(history: &History, anomaly: &Anomaly, bands: &[Band]) -> Option<Self> {
        let named: BTreeSet<Index> = anomaly.ops.iter().copied().collect();
        let proof: Vec<Shown<'_>> = operations(history)
            .filter(|(_, operation)| named.contains(&operation.index))
            .map(|(id, operation)| Shown { id, operation, part: Part::Proof })
            .collect();
        let from = proof.iter().map(|shown| shown.operation.call).min()?;
        let to = proof.iter().map(|shown| shown.end()).max()?;
        let focus = first_difference(&proof).or_else(|| position_of_append(history, &proof));
        let narrator = Narrator::new(history).focused(focus);
        let (shown, hidden) = with_those_around(history, proof, from, to);
        let bands: Vec<&Band> = bands.iter().filter(|band| band.from <= to && from <= band.to).collect();
        Some(Self::drawn(history, narrator, &shown, &bands, hidden))
    }

    fn drawn(
        history: &History,
        narrator: Narrator<'_>,
        shown: &[Shown<'_>],
        bands: &[&Band],
        hidden: usize,
    ) -> Self {
        let begins = shown.iter().map(|shown| shown.operation.call);
        let ends = shown.iter().filter_map(|shown| shown.operation.completed);
        let mut moments: Vec<Time> = begins.chain(ends).collect();
        let whole = moments.iter().min().copied().zip(moments.iter().max().copied());
        let (first, last) = whole.unwrap_or_default();
        moments.extend(
            bands
                .iter()
                .flat_map(|band| [band.from, band.to])
                .filter(|&moment| first < moment && moment < last),
        );
        moments.sort_unstable();
        moments.dedup();
        let column = |time: Time| moments.partition_point(|&moment| moment < time.clamp(first, last));
        let rows = shown.iter().map(|shown| shown.row(history, narrator, &column)).collect();
        let bands = bands.iter().map(|band| Span {
            name: band.name.clone(),
            from: column(band.from),
            to: Some(column(band.to)),
        });
        Self {
            key: shown.first().and_then(|shown| shown.operation.key).map(ToString::to_string),
            rows,
            bands: bands.collect(),
            times: history.clock().show([first, last]),
            places: moments.len(),
            hidden,
        }
    }
}

impl Shown<'_> {
    fn end(&self) -> Time {
        self.operation.completed.unwrap_or(self.operation.call)
    }

    fn written(&self) -> Option<Symbol> {
        match (self.operation.f, self.operation.value) {
            (Function::Write | Function::Append | Function::Add, Datum::One(new))
            | (Function::Cas, Datum::Many(&[_, new])) => Some(new),
            _ => None,
        }
    }

    fn has_read(&self, value: Symbol) -> bool {
        match (self.operation.f, self.operation.ending) {
            (Function::Read, Ending::Ok(Datum::One(answer))) => answer == value,
            (Function::Read, Ending::Ok(Datum::Many(items))) => items.contains(&value),
            _ => false,
        }
    }

    /// Whether both are reads to which one node gave the same answer.
    fn repeats(&self, other: &Self) -> bool {
        let [one, other] = [self.operation, other.operation];
        one.f == Function::Read
            && (one.f, one.key, one.node, one.ending) == (other.f, other.key, other.node, other.ending)
    }

    fn row(&self, history: &History, narrator: Narrator<'_>, column: &impl Fn(Time) -> usize) -> Row {
        let Self { id, operation, part } = self;
        Row {
            index: operation.index,
            process: operation.process,
            node: operation.node.map(str::to_owned),
            told: describe_with(narrator, *id),
            brief: brief(narrator, *id),
            part: *part,
            span: Span {
                name: times(history.clock(), operation),
                from: column(operation.call),
                to: operation.ret.map(column),
            },
        }
    }
}

fn times(clock: Clock, operation: &Operation<'_>) -> String {
    let [call, end] = clock.show([operation.call, operation.completed.unwrap_or(operation.call)]);
    match operation.completed {
        Some(_) => format!("{call} to {end}"),
        None => format!("{call}, never answered"),
    }
}

fn operations(history: &History) -> impl Iterator<Item = (OperationId, Operation<'_>)> {
    (0..).map(OperationId).zip(history.operations())
}

/// The lists that were read.
fn lists<'a>(proof: &[Shown<'a>]) -> Vec<&'a [Symbol]> {
    let list = |shown: &Shown<'a>| match shown.operation.ending {
        Ending::Ok(Datum::Many(list)) if shown.operation.f.has_answer() => Some(list),
        _ => None,
    };
    proof.iter().filter_map(list).collect()
}

/// The first position at which two of the read lists differ, so that the difference is shown.
fn first_difference(proof: &[Shown<'_>]) -> Option<usize> {
    let lists = lists(proof);
    let difference = |pair: &[&[Symbol]]| {
        let same = pair[0].iter().zip(pair[1]).take_while(|(one, other)| one == other).count();
        (pair[0] != pair[1]).then_some(same)
    };
    lists.windows(2).filter_map(difference).min()
}

/// The position of an appended value in the list that was read. If the list lacks it: that of the first value that was appended later.
fn position_of_append(history: &History, proof: &[Shown<'_>]) -> Option<usize> {
    let list = *lists(proof).first()?;
    let append = proof.iter().map(|shown| shown.operation).find(|append| append.f == Function::Append)?;
    let Datum::One(value) = append.value else { return None };
    let is_later = |other: &Operation<'_>| {
        other.f == Function::Append
            && other.key == append.key
            && append.ret.is_some_and(|ret| ret < other.call)
    };
    let later: BTreeSet<Symbol> = history
        .operations()
        .iter()
        .filter(is_later)
        .filter_map(|other| match other.value {
            Datum::One(value) => Some(value),
            Datum::Many(_) => None,
        })
        .collect();
    let its_own = list.iter().rposition(|item| *item == value);
    let next = || list.iter().position(|item| later.contains(item));
    Some(its_own.or_else(next).unwrap_or(list.len()))
}

/// Adds those other operations on the object between the two times that help to understand the proof, and counts the rest.
fn with_those_around<'a>(
    history: &'a History,
    mut shown: Vec<Shown<'a>>,
    from: Time,
    to: Time,
) -> (Vec<Shown<'a>>, usize) {
    let Some(key) = shown.first().map(|shown| shown.operation.key) else {
        return (shown, 0);
    };
    let is_proof = |id: OperationId| shown.iter().any(|shown| shown.id == id);
    // The operations of a user's own workload are about the same thing, whatever their names. A history may also have others.
    let is_own = Narrator::new(history).own_name(&shown[0].operation).is_some();
    let is_related =
        |operation: &Operation<'_>| operation.key == key || is_own && operation.f == Function::Txn;
    let mut around: Vec<Shown<'a>> = operations(history)
        .filter(|(id, operation)| is_related(operation) && !is_proof(*id))
        .map(|(id, operation)| Shown { id, operation, part: Part::Around })
        .filter(|shown| shown.operation.call <= to && from <= shown.end())
        .collect();
    let all = around.len();
    // A refused operation had no effect and saw nothing, so it proves nothing.
    around.retain(|shown| !matches!(shown.operation.ending, Ending::Fail { saw: None, .. }));
    around.shared_sort_by_key(|shown| Reverse(shown.end()));
    let proof = shown.len();
    if is_own || proof == 1 {
        for candidate in around {
            if shown.len() < proof + CONTEXT_MAX && !shown.iter().any(|other| candidate.repeats(other)) {
                shown.push(candidate);
            }
        }
    } else {
        let missing = missing_values(&shown);
        let last_sighting = around.iter().find(|read| missing.iter().any(|value| read.has_read(*value)));
        shown.extend(last_sighting);
    }
    let hidden = all - (shown.len() - proof);
    shown.shared_sort_by_key(|shown| (shown.operation.call, shown.id));
    (shown, hidden)
}

/// The values that the `proof` writes, and that the read with which it ends lacks.
fn missing_values(proof: &[Shown<'_>]) -> Vec<Symbol> {
    let last = proof.iter().max_by_key(|shown| shown.end());
    let Some(read) = last.filter(|last| last.operation.f == Function::Read) else { return Vec::new() };
    proof.iter().filter_map(Shown::written).filter(|value| !read.has_read(*value)).collect()
}

/// The call and its answer: `read = [t1, t2]`.
#[must_use]
pub fn describe(history: &History, id: OperationId) -> String {
    describe_with(Narrator::new(history), id)
}

/// With as many items of lists as there is room for.
fn brief(narrator: Narrator<'_>, id: OperationId) -> String {
    let text = |items_max| describe_with(narrator.showing(items_max), id);
    let fits = |text: &String| text.chars().count() <= BRIEF_CHARS_MAX;
    (1..=ITEMS_MAX).rev().map(text).find(fits).unwrap_or_else(|| text(1))
}

fn describe_with(narrator: Narrator<'_>, id: OperationId) -> String {
    let operation = narrator.operation(id);
    if operation.f == Function::Txn && narrator.own_name(&operation).is_none() {
        let accesses = narrator.transaction(operation.answer().copied().unwrap_or(operation.value));
        return match operation.ending {
            Ending::Ok(_) => accesses,
            Ending::Fail { .. } => format!("{accesses} refused"),
            Ending::Info { .. } | Ending::Unfinished => format!("{accesses} ?"),
        };
    }
    let asked = narrator.describe_call(id);
    let takes_no_argument = operation.f.has_answer() || operation.is_answered();
    match operation.ending {
        Ending::Ok(answer) if takes_no_argument => format!("{asked} = {}", narrator.datum(answer)),
        Ending::Ok(_) => asked,
        Ending::Fail { saw: Some(saw), .. } => format!("{asked} refused, saw {}", narrator.datum(saw)),
        Ending::Fail { .. } => format!("{asked} refused"),
        Ending::Info { .. } | Ending::Unfinished => format!("{asked} ?"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::text::draw;
    use crate::verdict::AnomalyKind;

    /// Appends of 1001 to 1030, one after another, and then a read of each of the `lists`. The drawing of the last operations: those reads,
    /// and if `append` is given, that one before them.
    fn drawn(lists: &[Vec<u64>], append: Option<u64>) -> Vec<String> {
        let appends = (1_001..=1_030).map(|value| ("append", value.to_string(), value.to_string()));
        let reads = lists.iter().map(|list| ("read", "null".to_owned(), format!("{list:?}")));
        let line = |(number, (f, asked, answer)): (usize, (&str, String, String))| {
            let line = |t: usize, kind: &str, value: &str| {
                format!(r#"{{"t":{t},"type":"{kind}","process":0,"f":"{f}","key":"k","value":{value}}}"#)
            };
            format!("{}\n{}\n", line(20 * number, "invoke", &asked), line(20 * number + 10, "ok", &answer))
        };
        let journal: String = appends.chain(reads).enumerate().map(line).collect();
        let history = History::parse(journal.as_bytes(), "journal").expect("it is well formed").history;
        let append = append.map(|value| value - 1_001);
        let proof = append.into_iter().chain((30..).take(lists.len()));
        let ops = proof.map(|number| Index(2 * number)).collect();
        let kind = AnomalyKind::LostAppend;
        let key = Some("k".to_owned());
        let anomaly = Anomaly { kind, key, ops, sentence: String::new(), at_ns: None };
        let scene = Scene::of(&history, &anomaly, &[]).expect("operations prove it");
        draw(&scene).into_iter().map(|line| line.text).collect()
    }

    fn without(value: u64) -> Vec<u64> {
        (1_001..=1_030).filter(|other| *other != value).collect()
    }

    #[test]
    fn two_long_lists_are_shown_where_they_differ() {
        let lines = drawn(&[without(1_020), (1_001..=1_030).collect()], None);
        assert!(lines[0].contains("1019, 1021"), "{lines:?}");
        assert!(lines[1].contains("1019, 1020"), "{lines:?}");
    }

    #[test]
    fn a_long_list_is_shown_where_it_lacks_an_append() {
        for (lost, shown) in [(1_004, "1003, 1005"), (1_028, "1027, 1029"), (1_030, "1029]")] {
            let lines = drawn(&[without(lost)], Some(lost));
            assert!(lines[0].contains(&format!("append {lost}")), "{lines:?}");
            assert!(lines[1].contains(shown), "{shown} is not in {lines:?}");
        }
    }

    #[test]
    fn the_appends_between_a_lost_one_and_its_read_are_only_counted() {
        let lines = drawn(&[without(1_004)], Some(1_004));
        assert_eq!(lines.len(), 3, "{lines:?}");
        assert!(lines[2].contains("(26 more operations)"), "{lines:?}");
    }

    #[test]
    fn the_last_read_that_saw_the_missing_write_is_shown() {
        let operations =
            [("write", 1), ("read", 1), ("read", 1), ("write", 2), ("read", 2), ("read", 2), ("read", 1)];
        let mut journal = String::new();
        for (number, (f, value)) in operations.into_iter().enumerate() {
            for (t, kind) in [(2 * number, "invoke"), (2 * number + 1, "ok")] {
                let value =
                    if (f, kind) == ("read", "invoke") { "null".to_owned() } else { value.to_string() };
                journal += &format!(
                    r#"{{"t":{t},"type":"{kind}","process":0,"f":"{f}","key":"k","value":{value}}}"#
                );
                journal.push('\n');
            }
        }
        let history = History::parse(journal.as_bytes(), "journal").expect("it is well formed").history;
        let ops = [0, 6, 12].map(Index).into();
        let anomaly =
            Anomaly { kind: AnomalyKind::StaleRead, key: None, ops, sentence: String::new(), at_ns: None };
        let scene = Scene::of(&history, &anomaly, &[]).expect("operations prove it");
        assert_eq!(
            Vec::from_iter(scene.rows.iter().map(|row| &row.brief)),
            ["write 1", "write 2", "read = 2", "read = 1"]
        );
        assert_eq!(scene.hidden, 3);
    }

    #[test]
    fn custom_operations_are_drawn_without_the_built_in_ones_between_them() {
        let operations = [
            (Function::Txn, "put"),
            (Function::Add, "set-k1"),
            (Function::Txn, "watch"),
            (Function::Txn, "poll"),
        ];
        let mut builder = History::builder();
        for (time, (f, key)) in (0..).step_by(2).zip(operations) {
            builder.invoke_with(Time(time), 0, f, key, 1.into()).expect("the process is free");
            builder.complete_with(Time(time + 1), 0, crate::Outcome::Ok(1.into())).expect("it was invoked");
        }
        let ops = [0, 6].map(Index).into();
        let anomaly =
            Anomaly { kind: AnomalyKind::LostAppend, key: None, ops, sentence: String::new(), at_ns: None };
        let scene = Scene::of(&builder.finish(), &anomaly, &[]).expect("operations prove it");
        assert_eq!(Vec::from_iter(scene.rows.iter().map(|row| row.index.0)), [0, 4, 6]);
        assert_eq!(scene.hidden, 0);
    }
}
