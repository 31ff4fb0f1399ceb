//! Compares what the check prints with what the workload had acknowledged.
//!
//! Every line sets the value of a key. In a set, a line is its own key; a register has one key. A value is allowed from when it is in
//! flight until the next line for its key is acknowledged.
//!
//! A value that a key gets for the first time counts as in flight from the start. A state holds only bytes that the workload had written,
//! so if the value is there, its commit had begun. This needs no knowledge of the workload's threads. A repeated value or a deletion could
//! also be a stale state, so it is in flight only once it is next for its key; see also [`NextCommit`].
//!
//! Two things follow the check's output without a crash. If that repeats an element of a set, each copy of it must survive. If it has a key
//! of a map without a value, that is how the check shows a deletion.

mod validity;

use std::ops::Range;

use hashbrown::HashMap;
use record::counted;
use record::crash_test::{LineModel, Promise};
use rustc_hash::FxBuildHasher;

use self::validity::{ALWAYS, Counts, Intersection, contains};
pub(crate) use self::validity::{NextCommit, Validity};
use crate::printed::{Printed, lines};
use crate::sandbox::capture::excerpt;

/// What the lines of the workload promise.
#[derive(Debug)]
pub(crate) struct Acknowledgements {
    promise: Promise,
    model: LineModel,
    keys: Vec<Key>,
    /// The distinct lines, in the order in which they were first printed.
    values: Vec<Value>,
    /// The index of each line among the values.
    value_indices: HashMap<Vec<u8>, usize, FxBuildHasher>,
    /// Whether the check prints deleted keys without a value.
    shows_deletions: bool,
    /// Whether [`NextCommit`] makes a difference.
    has_repetitions: bool,
}

/// What the commands have printed without a crash.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Outputs<'a> {
    /// The check, on the directory before the workload.
    pub(crate) initial: &'a [u8],
    pub(crate) workload: &'a Printed,
    /// The check, on the directory after the workload.
    pub(crate) last: &'a [u8],
}

/// How an output of the check breaks the promise.
#[derive(Debug)]
pub(crate) struct Violation {
    pub(crate) sentence: String,
    /// For a loss: the number of the oldest line that is lost, or zero if it was there from the start.
    pub(crate) lost_since: Option<usize>,
}

/// What an output of the check may have of one key.
#[derive(Debug)]
pub(crate) struct Expected<'a> {
    /// The lines that the key ever has, and whether each is allowed now.
    pub(crate) lines: Vec<(&'a [u8], bool)>,
    /// How often it must be printed at least, and may be at most.
    pub(crate) times_min: usize,
    pub(crate) times_max: usize,
}

#[derive(Debug)]
struct Key {
    name: Vec<u8>,
    /// Oldest first.
    versions: Vec<Version>,
    /// When it may be missing.
    absent: Counts,
    /// Whether each of its versions is a further copy of an element.
    is_counted: bool,
}

#[derive(Debug)]
struct Version {
    /// An index into the values. `None` if the key is absent.
    value: Option<usize>,
    /// The number of acknowledged lines from which it is the current one.
    since: usize,
    /// The number of acknowledged lines from which it is in flight.
    in_flight: usize,
}

/// A distinct line.
#[derive(Debug, Default)]
struct Value {
    line: Vec<u8>,
    /// An index into the keys.
    key: usize,
    is_deletion: bool,
    /// How often it was there at the start, or printed by the workload.
    times: usize,
    allowed: Counts,
}

/// An output of the check.
#[derive(Debug)]
struct Shown<'a> {
    /// In the order of the keys.
    keys: Vec<Option<ShownKey<'a>>>,
    /// The lines that were never acknowledged.
    unknown: Vec<&'a [u8]>,
    /// The lines for keys that had one already.
    repeated: Vec<&'a [u8]>,
}

#[derive(Debug, Clone, Copy)]
struct ShownKey<'a> {
    /// The last one.
    value: &'a Value,
    times: usize,
}

impl Acknowledgements {
    pub(crate) fn new(outputs: Outputs<'_>, promise: Promise, model: LineModel) -> Self {
        let mut all = Self {
            promise,
            model,
            keys: Vec::new(),
            values: Vec::new(),
            value_indices: HashMap::default(),
            shows_deletions: false,
            has_repetitions: false,
        };
        let mut indices = HashMap::default();
        for line in lines(outputs.initial) {
            all.add(&mut indices, line, 0, 0);
        }
        let batch_ends = outputs.workload.batch_ends();
        let mut batch_start = 0;
        for batch_end in batch_ends {
            for (since, line) in
                (batch_start + 1..).zip(lines(outputs.workload.text(batch_start..*batch_end)))
            {
                all.add(&mut indices, line, since, batch_start);
            }
            batch_start = *batch_end;
        }
        all.list_allowed(batch_ends);
        all.follow_the_check(outputs);
        all
    }

    pub(crate) fn promise(&self) -> Promise {
        self.promise
    }

    /// Whether some key ever has a value.
    pub(crate) fn has_values(&self) -> bool {
        self.values.iter().any(|value| !value.is_deletion)
    }

    /// Whether `output` has more lines for a key than the meaning of the lines allows.
    pub(crate) fn has_duplicates(&self, output: &[u8]) -> bool {
        !self.read(output).repeated.is_empty()
    }

    /// Number of lines of the workload that only repeat the current value of their key.
    pub(crate) fn redundant_lines(&self) -> usize {
        let pairs = self.keys.iter().filter(|key| !key.is_counted).flat_map(|key| key.versions.windows(2));
        pairs
            .filter(|pair| 0 < pair[1].since && pair[1].value.is_some() && pair[0].value == pair[1].value)
            .count()
    }

    /// Judges an output of the check for all moments of the workload at once.
    pub(crate) fn validity(&self, output: &[u8]) -> Validity {
        if self.promise == Promise::Opens {
            return Validity::always();
        }
        let shown = self.read(output);
        if self.has_unexpected(&shown) {
            return Validity::Never;
        }
        let valid = |next| {
            let mut valid = Intersection::new();
            for (key, shown) in self.keys.iter().zip(&shown.keys) {
                key.with_allowed(shown.as_ref(), next, |ranges| valid.add(ranges));
            }
            valid.finish()
        };
        let may_have_begun = valid(NextCommit::MayHaveBegun);
        let not_begun =
            if self.has_repetitions { valid(NextCommit::NotBegun) } else { may_have_begun.clone() };
        Validity::While(Counts::new(may_have_begun, not_begun))
    }

    /// How `output` breaks the promise when `count` lines were acknowledged. `None` if it does not.
    pub(crate) fn explain(&self, output: &[u8], count: usize, next: NextCommit) -> Option<Violation> {
        if self.promise == Promise::Opens {
            return None;
        }
        let shown = self.read(output);
        if self.has_unexpected(&shown) {
            return Some(Violation { sentence: self.explain_unexpected(&shown), lost_since: None });
        }
        let mut wrong = Vec::new();
        for (key, shown) in self.keys.iter().zip(shown.keys) {
            if !key.with_allowed(shown.as_ref(), next, |ranges| contains(ranges, count)) {
                wrong.push((key, shown, key.current(count)));
            }
        }
        let (key, shown, current) = wrong.iter().min_by_key(|(_, _, current)| current.since)?;
        let times = if key.is_counted { format!(" {}", times(key.copies(count))) } else { String::new() };
        let expected = match (current.value.map(|index| &self.values[index].line), current.since) {
            (Some(line), 0) => format!("`{}` was there{times} before the workload began", excerpt(line)),
            (Some(line), _) => format!("`{}` was acknowledged{times}", excerpt(line)),
            (None, 0) => format!("`{}` had no value yet", excerpt(&key.name)),
            (None, _) => format!("`{}` was deleted", excerpt(&key.name)),
        };
        let found = match shown {
            Some(shown) if key.is_counted => {
                format!("the check printed it only {}", self::times(shown.times))
            }
            Some(shown) => format!("the check printed `{}`", excerpt(&shown.value.line)),
            None => "the check did not print it".to_owned(),
        };
        let sentence = format!("{expected}, but {found}{}", more(wrong.len() - 1));
        Some(Violation { sentence, lost_since: Some(current.since) })
    }

    /// What an output may have of each key when `count` lines were acknowledged.
    pub(crate) fn expected(&self, count: usize, next: NextCommit) -> Vec<Expected<'_>> {
        let expect = |key: &Key| Expected {
            lines: Vec::new(),
            times_min: if key.is_counted {
                key.copies(count)
            } else {
                usize::from(!contains(key.absent.ranges(next), count))
            },
            times_max: if self.model == LineModel::Set { key.copies(usize::MAX) } else { 1 },
        };
        let mut expected: Vec<Expected<'_>> = self.keys.iter().map(expect).collect();
        for value in self.values.iter().filter(|value| !value.is_deletion) {
            expected[value.key].lines.push((&value.line, contains(value.allowed.ranges(next), count)));
        }
        expected
    }

    /// The lines by which the check may show that a key is deleted.
    pub(crate) fn shown_deletions(&self) -> Vec<&[u8]> {
        let deletions = self.values.iter().filter(|value| self.shows_deletions && value.is_deletion);
        deletions.map(|value| value.line.as_slice()).collect()
    }

    /// Adds the line with the number `since`, whose batch follows `batch_start` lines. `indices` has the keys by their names.
    fn add<'a>(
        &mut self,
        indices: &mut HashMap<&'a [u8], usize, FxBuildHasher>,
        line: &'a [u8],
        since: usize,
        batch_start: usize,
    ) {
        let name = key_of(line, self.model);
        let is_deletion = self.model == LineModel::Map && name == line;
        let key = *indices.entry(name).or_insert(self.keys.len());
        if key == self.keys.len() {
            let absent = (0 < since).then_some(Version { value: None, since: 0, in_flight: 0 });
            let versions = absent.into_iter().collect();
            self.keys.push(Key {
                name: name.to_vec(),
                versions,
                absent: Counts::default(),
                is_counted: false,
            });
        }
        let index = *self.value_indices.entry_ref(line).or_insert(self.values.len());
        if index == self.values.len() {
            self.values.push(Value { line: line.to_vec(), key, is_deletion, ..Value::default() });
        }
        let value = &mut self.values[index];
        value.times += 1;
        let is_new = since == 0 || (value.times == 1 && !is_deletion);
        let in_flight = if is_new { 0 } else { self.keys[key].current(batch_start).since };
        self.has_repetitions |= 0 < in_flight;
        self.keys[key].versions.push(Version { value: (!is_deletion).then_some(index), since, in_flight });
    }

    /// Collects from the versions when each line may be seen, and when each key may be missing.
    fn list_allowed(&mut self, batch_ends: &[usize]) {
        for Key { versions, absent, .. } in &mut self.keys {
            for Version { value, since, in_flight } in versions.iter() {
                let next = versions.get(versions.partition_point(|version| version.since <= *since));
                let end = next.map_or(ALWAYS.end, |next| next.since);
                let after_its_batch = match in_flight {
                    0 => 0,
                    _ => batch_ends[batch_ends.partition_point(|end| end < in_flight)] + 1,
                };
                let allowed = match value {
                    Some(index) => &mut self.values[*index].allowed,
                    None => &mut *absent,
                };
                allowed.push(NextCommit::MayHaveBegun, *in_flight..end);
                allowed.push(NextCommit::NotBegun, after_its_batch..end);
            }
        }
    }

    fn follow_the_check(&mut self, Outputs { initial, last, .. }: Outputs<'_>) {
        let is_deletion =
            |line| self.value_indices.get(line).is_some_and(|index| self.values[*index].is_deletion);
        self.shows_deletions = lines(initial).chain(lines(last)).any(is_deletion);
        if self.model != LineModel::Set {
            return;
        }
        let shown: Vec<usize> =
            self.read(last).keys.iter().map(|key| key.map_or(0, |key| key.times)).collect();
        for (key, times) in self.keys.iter_mut().zip(shown) {
            let is_added = key.copies(0) < key.copies(usize::MAX);
            key.is_counted = 1 < times && (key.copies(0) < times || !is_added);
        }
    }

    fn read<'a>(&'a self, output: &'a [u8]) -> Shown<'a> {
        let mut shown =
            Shown { keys: vec![None; self.keys.len()], unknown: Vec::new(), repeated: Vec::new() };
        let mut next = 0;
        for line in lines(output) {
            // Many checks print in the order of the commits. Trying that first avoids a cache miss for each line.
            let is_next = self.values.get(next).is_some_and(|value| value.line == line);
            let index = if is_next { Some(next) } else { self.value_indices.get(line).copied() };
            next = index.map_or(next, |index| index + 1);
            match index.map(|index| &self.values[index]) {
                Some(value) if !value.is_deletion => {
                    let key = &mut shown.keys[value.key];
                    let times = key.map_or(1, |key| key.times + 1);
                    // An element that was added twice may be there twice.
                    let times_max = if self.model == LineModel::Set { value.times } else { 1 };
                    if times_max < times {
                        shown.repeated.push(line);
                    }
                    *key = Some(ShownKey { value, times });
                }
                Some(_) if self.shows_deletions => {}
                Some(_) | None => shown.unknown.push(line),
            }
        }
        shown
    }

    fn has_unexpected(&self, shown: &Shown<'_>) -> bool {
        self.promise == Promise::Exact && !(shown.unknown.is_empty() && shown.repeated.is_empty())
    }

    fn explain_unexpected(&self, shown: &Shown<'_>) -> String {
        let others = more(shown.unknown.len() + shown.repeated.len() - 1);
        match shown.unknown.first() {
            Some(line) if self.model == LineModel::Map && key_of(line, self.model) == *line => {
                format!("the check printed the key `{}` without a value{others}", excerpt(line))
            }
            Some(line) => {
                format!("the check printed `{}`, which the workload never printed{others}", excerpt(line))
            }
            None => format!("the check printed `{}` as a duplicate{others}", excerpt(shown.repeated[0])),
        }
    }
}

impl Key {
    /// Passes on the numbers of acknowledged lines for which the check may show this of the key.
    fn with_allowed<T>(
        &self,
        shown: Option<&ShownKey<'_>>,
        next: NextCommit,
        act: impl FnOnce(&[Range<usize>]) -> T,
    ) -> T {
        match shown {
            None => act(self.absent.ranges(next)),
            Some(shown) if self.is_counted => {
                let missing = self.all_copies().get(shown.times);
                act(std::slice::from_ref(&(0..missing.map_or(ALWAYS.end, |copy| copy.since))))
            }
            Some(shown) => act(shown.value.allowed.ranges(next)),
        }
    }

    /// The current version when `count` lines were acknowledged.
    fn current(&self, count: usize) -> &Version {
        &self.versions[self.versions.partition_point(|version| version.since <= count) - 1]
    }

    /// How often an element of a set has been added when `count` lines were acknowledged.
    fn copies(&self, count: usize) -> usize {
        self.all_copies().partition_point(|version| version.since <= count)
    }

    fn all_copies(&self) -> &[Version] {
        &self.versions[usize::from(self.versions[0].value.is_none())..]
    }
}

fn key_of(line: &[u8], model: LineModel) -> &[u8] {
    match model {
        LineModel::Set => line,
        LineModel::Register => b"",
        LineModel::Map => &line[..line.iter().position(u8::is_ascii_whitespace).unwrap_or(line.len())],
    }
}

fn more(count: usize) -> String {
    if count == 0 { String::new() } else { format!(" (and {})", counted(count as u64, "more line")) }
}

fn times(count: usize) -> String {
    if count == 1 { "once".to_owned() } else { format!("{count} times") }
}

#[cfg(test)]
mod tests {
    use LineModel::{Map, Register, Set};
    use record::crash_test::FailureKind;

    use super::*;

    /// In all three outputs, `;` ends a line. In `printed`, `|` is a file operation.
    fn with_last(
        [initial, printed, last]: [&str; 3],
        promise: Promise,
        model: LineModel,
    ) -> Acknowledgements {
        let mut output = String::new();
        let mut marks = Vec::new();
        for part in printed.split('|') {
            output += &part.replace(';', "\n");
            marks.push(output.len());
        }
        marks.pop();
        let workload = &Printed::new(output.as_bytes(), &marks);
        let [initial, last] = [initial, last].map(|text| text.replace(';', "\n").into_bytes());
        Acknowledgements::new(Outputs { initial: &initial, workload, last: &last }, promise, model)
    }

    fn acknowledgements(
        initial: &str,
        printed: &str,
        promise: Promise,
        model: LineModel,
    ) -> Acknowledgements {
        with_last([initial, printed, ""], promise, model)
    }

    /// `expected` has a character for each number of acknowledged lines: `.` for valid, `L` for lost, `U` for unexpected, and `n` for
    /// valid only if the next commit has begun.
    #[track_caller]
    fn check(all: &Acknowledgements, shown: &str, expected: &str) {
        let shown = shown.replace(';', "\n");
        let validity = all.validity(shown.as_bytes());
        let letter = |count| {
            let failures = [NextCommit::MayHaveBegun, NextCommit::NotBegun].map(|next| {
                let failure = validity.failure(count, next);
                assert_eq!(all.explain(shown.as_bytes(), count, next).is_some(), failure.is_some());
                failure
            });
            match failures {
                [None, None] => '.',
                [None, Some(_)] => 'n',
                [Some(FailureKind::LostWrite), _] => 'L',
                [Some(_), _] => 'U',
            }
        };
        assert_eq!((0..expected.len()).map(letter).collect::<String>(), expected, "{shown:?}");
    }

    #[test]
    fn a_set_has_what_was_acknowledged_and_may_have_what_is_acknowledged_later() {
        let all = acknowledgements("", "|a;|b;|c;", Promise::Exact, Set);
        check(&all, "", ".LLL");
        check(&all, "c; a \r;", "..LL");
        check(&all, "a;b;c", "....");
        check(&all, "a;b;c;x", "UUUU");
        check(&all, "a;b;b;c", "UUUU");
    }

    #[test]
    fn weaker_promises_allow_more() {
        check(&acknowledgements("", "|a;|b;", Promise::Durable, Set), "x;a;a", "..L");
        check(&acknowledgements("", "|a;|b;", Promise::Opens, Set), "x", "...");
    }

    #[test]
    fn what_was_there_at_the_start_must_stay() {
        let all = acknowledgements("old", "|a;", Promise::Exact, Set);
        check(&all, "a", "LL");
        check(&all, "old", ".L");
    }

    #[test]
    fn a_register_has_the_last_value_or_a_later_one() {
        let all = acknowledgements("0", "|1;|2;|3;", Promise::Exact, Register);
        check(&all, "", "LLLL");
        check(&all, "0", ".LLL");
        check(&all, "2", "...L");
        check(&all, "2;3", "UUUU");
    }

    #[test]
    fn a_stale_value_is_not_mistaken_for_its_repetition() {
        check(&acknowledgements("", "|a;|b;|c;|a;", Promise::Exact, Register), "a", "..Ln.");
        check(&acknowledgements("a", "|b;|c;|a;", Promise::Exact, Register), "a", ".Ln.");
    }

    #[test]
    fn a_deletion_excuses_a_missing_key_only_when_it_is_next() {
        let all = acknowledgements("", "|k 1;|k 2;|k;|j 1;", Promise::Exact, Map);
        check(&all, "j 1", ".Ln..");
        check(&all, "k 2;j 1", "...LL");
        check(&acknowledgements("", "|k 1;|k 2;k;", Promise::Exact, Map), "", ".n..");
    }

    #[test]
    fn an_alternating_value_is_stale_until_its_next_commit_begins() {
        check(&acknowledgements("0", "|1;|0;|1;|0;", Promise::Exact, Register), "0", ".n.n.");
        check(&acknowledgements("", "|k 1;|j 1;|k;", Promise::Exact, Map), "j 1", ".n..");
    }

    #[test]
    fn equal_elements_are_counted_if_the_check_repeats_them() {
        let counted = with_last(["a", "|a;|a;", "a;a;a"], Promise::Exact, Set);
        check(&counted, "a", ".LL");
        check(&counted, "a;a", "..L");
        check(&counted, "a;a;a;a", "UUU");
        check(&with_last(["a;a", "", "a;a"], Promise::Durable, Set), "a", "L");
        let once = with_last(["", "|a;|a;", "a"], Promise::Exact, Set);
        check(&once, "a", "...");
        assert_eq!((counted.redundant_lines(), once.redundant_lines()), (0, 1));
    }

    #[test]
    fn a_key_without_a_value_is_unexpected_unless_the_check_shows_deletions_that_way() {
        let hidden = acknowledgements("", "|k 1;|k;", Promise::Exact, Map);
        check(&hidden, "k", "UUU");
        check(&hidden, "garbage", "UUU");
        check(&acknowledgements("", "|k 1;", Promise::Durable, Map), "k", ".L");
        let shown = with_last(["", "|k 1;|k;|j 1;", "k;j 1"], Promise::Exact, Map);
        check(&shown, "k;j 1", ".n..");
        check(&shown, "k;j", "UUUU");
    }
}
