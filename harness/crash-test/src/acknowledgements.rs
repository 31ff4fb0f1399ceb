//! Compares what the check prints with what the workload had acknowledged.
//!
//! Every line sets the value of a key. In a set, a line is its own key; a register has one key. A value is allowed from when it is in
//! flight until the next line for its key is acknowledged.
//!
//! A value that a key gets for the first time counts as in flight from the start. A state holds only bytes that the workload had written,
//! so if the value is there, its commit had begun. This needs no knowledge of the workload's threads. A repeated value or a deletion could
//! also be a stale state, so it is in flight only once it is next for its key.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use disks::RecordedCall;
use record::counted;
use record::crash_test::{FailureKind, LineModel, Promise};

use crate::sandbox::capture::excerpt;

/// Any number of acknowledged lines.
const ALWAYS: Range<usize> = 0..usize::MAX;

/// The lines that the workload printed, and what they promise.
#[derive(Debug)]
pub(crate) struct Acknowledgements {
    output: Vec<u8>,
    /// For each line, the length of the output up to its end.
    ends: Vec<usize>,
    /// Number of groups of lines without a file operation between them.
    batches: usize,
    promise: Promise,
    model: LineModel,
    /// The versions of each key, oldest first.
    keys: BTreeMap<Vec<u8>, Vec<Version>>,
}

/// For how many acknowledged lines an output of the check keeps the promise. It is much smaller than the output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Validity {
    /// The output has something that was never acknowledged.
    Never,
    While(Vec<Range<usize>>),
}

/// A value of a key.
#[derive(Debug)]
struct Version {
    /// The line that sets it. `None` if the key is absent.
    line: Option<Vec<u8>>,
    /// The number of acknowledged lines from which it is the current one.
    since: usize,
    /// The numbers of acknowledged lines for which it may be seen.
    allowed: Range<usize>,
}

/// What a line says.
#[derive(Debug, Clone, Copy)]
struct Assignment<'a> {
    key: &'a [u8],
    /// `None` for a deletion.
    line: Option<&'a [u8]>,
}

/// Whether the workload has printed a line before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Novelty {
    First,
    Repeated,
}

/// An output of the check.
#[derive(Debug, Default)]
struct Shown<'a> {
    lines: BTreeMap<&'a [u8], &'a [u8]>,
    /// The lines that were never acknowledged.
    unknown: Vec<&'a [u8]>,
    /// The lines for keys that had one already.
    repeated: Vec<&'a [u8]>,
}

impl Acknowledgements {
    /// `initial` is what the check printed before the workload ran. `marks` has the length of the workload's `output` at each file
    /// operation, in ascending order.
    pub(crate) fn new(
        initial: &[u8],
        output: &[u8],
        marks: &[usize],
        promise: Promise,
        model: LineModel,
    ) -> Self {
        let mut keys: BTreeMap<Vec<u8>, Vec<Version>> = BTreeMap::new();
        for line in lines(initial) {
            let Assignment { key, line } = Assignment::of(line, model);
            keys.entry(key.to_vec()).or_default().push(Version::initial(line));
        }
        let mut all = Self { output: output.to_vec(), ends: Vec::new(), batches: 0, promise, model, keys };
        let mut seen = BTreeSet::new();
        let mut end = 0;
        let mut last_mark = None;
        let mut batch_start = 0;
        for line in output.split_inclusive(|byte| *byte == b'\n') {
            end += line.len();
            let line = line.trim_ascii();
            if line.is_empty() {
                continue;
            }
            let mark = Some(marks.partition_point(|mark| *mark < end));
            if mark != last_mark {
                last_mark = mark;
                batch_start = all.ends.len();
                all.batches += 1;
            }
            all.ends.push(end);
            let is_first = seen.insert(line);
            all.add(line, if is_first { Novelty::First } else { Novelty::Repeated }, batch_start);
        }
        all
    }

    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    pub(crate) fn batches(&self) -> usize {
        self.batches
    }

    pub(crate) fn promise(&self) -> Promise {
        self.promise
    }

    /// Number of lines that were complete before `call`, or at the end.
    pub(crate) fn count_before(&self, call: Option<&RecordedCall>) -> usize {
        call.map_or(self.len(), |call| self.count_within(call.output_bytes))
    }

    fn count_within(&self, bytes: usize) -> usize {
        self.ends.partition_point(|end| *end <= bytes)
    }

    /// The output of the workload from after line `range.start` up to line `range.end`.
    pub(crate) fn text(&self, range: Range<usize>) -> &[u8] {
        let end_of = |count: usize| count.checked_sub(1).map_or(0, |last| self.ends[last]);
        &self.output[end_of(range.start)..end_of(range.end)]
    }

    /// Whether some key ever has a value.
    pub(crate) fn has_values(&self) -> bool {
        self.keys.values().flatten().any(|version| version.line.is_some())
    }

    /// Judges an output of the check for all moments of the workload at once.
    pub(crate) fn validity(&self, output: &[u8]) -> Validity {
        let mut valid = vec![ALWAYS];
        if self.promise == Promise::Opens {
            return Validity::While(valid);
        }
        let shown = self.read(output);
        if self.promise == Promise::Exact && !(shown.unknown.is_empty() && shown.repeated.is_empty()) {
            return Validity::Never;
        }
        for (key, versions) in &self.keys {
            let allowed = union(shown.matching(key, versions).map(|version| version.allowed.clone()));
            valid = intersection(&valid, &allowed);
        }
        Validity::While(valid)
    }

    /// How `output` breaks the promise when `count` lines were acknowledged. `None` if it does not.
    pub(crate) fn explain(&self, output: &[u8], count: usize) -> Option<String> {
        let shown = self.read(output);
        if self.validity(output).failure(count)? == FailureKind::UnexpectedData {
            let others = more(shown.unknown.len() + shown.repeated.len() - 1);
            return Some(match (shown.unknown.first(), shown.repeated.first()) {
                (Some(line), _) => {
                    format!("the check printed `{}`, which the workload never printed{others}", excerpt(line))
                }
                (None, line) => format!("the check printed `{}` as a duplicate{others}", excerpt(line?)),
            });
        }
        let mut wrong = Vec::new();
        for (key, versions) in &self.keys {
            if !shown.matching(key, versions).any(|version| version.allowed.contains(&count)) {
                let current = versions.iter().rfind(|version| version.since <= count)?;
                wrong.push((current, key));
            }
        }
        let (current, key) = wrong.iter().min_by_key(|(current, _)| current.since)?;
        let expected = match (&current.line, current.since) {
            (Some(line), 0) => format!("`{}` was there before the workload began", excerpt(line)),
            (Some(line), _) => format!("`{}` was acknowledged", excerpt(line)),
            (None, _) => format!("`{}` was deleted", excerpt(key)),
        };
        let found = match shown.lines.get(key.as_slice()) {
            Some(line) => format!("the check printed `{}`", excerpt(line)),
            None => "the check did not print it".to_owned(),
        };
        Some(format!("{expected}, but {found}{}", more(wrong.len() - 1)))
    }

    /// Adds the newest line, whose batch follows `batch_start` lines.
    fn add(&mut self, line: &[u8], novelty: Novelty, batch_start: usize) {
        let since = self.ends.len();
        let Assignment { key, line } = Assignment::of(line, self.model);
        let versions = self.keys.entry(key.to_vec()).or_insert_with(|| vec![Version::initial(None)]);
        let before_batch = versions.partition_point(|version| version.since <= batch_start) - 1;
        let is_new = novelty == Novelty::First && line.is_some() && versions[0].line.as_deref() != line;
        let in_flight = if is_new { 0 } else { versions[before_batch].since };
        if let Some(previous) = versions.last_mut() {
            previous.allowed.end = since;
        }
        versions.push(Version { line: line.map(<[u8]>::to_vec), since, allowed: in_flight..usize::MAX });
    }

    fn read<'a>(&self, output: &'a [u8]) -> Shown<'a> {
        let mut shown = Shown::default();
        let mut counts: BTreeMap<&[u8], usize> = BTreeMap::new();
        for line in lines(output) {
            let Assignment { key, line: Some(line) } = Assignment::of(line, self.model) else { continue };
            let versions = self.keys.get(key).map_or(&[][..], Vec::as_slice);
            let times = versions.iter().filter(|version| version.line.as_deref() == Some(line)).count();
            if times == 0 {
                shown.unknown.push(line);
                continue;
            }
            let count = counts.entry(key).or_default();
            *count += 1;
            // An element that was added twice may be there twice.
            let count_max = if self.model == LineModel::Set { times } else { 1 };
            if count_max < *count {
                shown.repeated.push(line);
            }
            shown.lines.insert(key, line);
        }
        shown
    }
}

impl Validity {
    /// How the output breaks the promise when `count` lines were acknowledged.
    pub(crate) fn failure(&self, count: usize) -> Option<FailureKind> {
        match self {
            Self::Never => Some(FailureKind::UnexpectedData),
            Self::While(ranges) if ranges.iter().any(|range| range.contains(&count)) => None,
            Self::While(_) => Some(FailureKind::LostWrite),
        }
    }
}

impl Version {
    fn initial(line: Option<&[u8]>) -> Self {
        Self { line: line.map(<[u8]>::to_vec), since: 0, allowed: ALWAYS }
    }
}

impl<'a> Assignment<'a> {
    fn of(line: &'a [u8], model: LineModel) -> Self {
        match model {
            LineModel::Set => Self { key: line, line: Some(line) },
            LineModel::Register => Self { key: b"", line: Some(line) },
            LineModel::Map => match line.iter().position(u8::is_ascii_whitespace) {
                Some(end) => Self { key: &line[..end], line: Some(line) },
                None => Self { key: line, line: None },
            },
        }
    }
}

impl Shown<'_> {
    /// The `versions` of `key` that agree with this output.
    fn matching<'a>(&'a self, key: &[u8], versions: &'a [Version]) -> impl Iterator<Item = &'a Version> {
        let line = self.lines.get(key).copied();
        versions.iter().filter(move |version| version.line.as_deref() == line)
    }
}

/// The lines that are not blank, without the white space around them.
pub(crate) fn lines(text: &[u8]) -> impl DoubleEndedIterator<Item = &[u8]> {
    text.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty())
}

fn more(count: usize) -> String {
    if count == 0 { String::new() } else { format!(" (and {})", counted(count as u64, "more line")) }
}

/// Joins `ranges`, whose starts and ends ascend, where they overlap.
fn union(ranges: impl Iterator<Item = Range<usize>>) -> Vec<Range<usize>> {
    let mut joined: Vec<Range<usize>> = Vec::new();
    for range in ranges {
        match joined.last_mut() {
            Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
            _ => joined.push(range),
        }
    }
    joined
}

fn intersection(some: &[Range<usize>], others: &[Range<usize>]) -> Vec<Range<usize>> {
    let overlaps = some
        .iter()
        .flat_map(|one| others.iter().map(|other| one.start.max(other.start)..one.end.min(other.end)));
    overlaps.filter(|overlap| !overlap.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use LineModel::{Map, Register, Set};

    use super::*;

    /// In `printed`, `;` ends a line and `|` is a file operation.
    fn acknowledgements(
        initial: &str,
        printed: &str,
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
        Acknowledgements::new(
            initial.replace(';', "\n").as_bytes(),
            output.as_bytes(),
            &marks,
            promise,
            model,
        )
    }

    /// `expected` has a character for each number of acknowledged lines: `.` for valid, `L` for lost and `U` for unexpected.
    #[track_caller]
    fn check(all: &Acknowledgements, shown: &str, expected: &str) {
        let shown = shown.replace(';', "\n");
        let validity = all.validity(shown.as_bytes());
        let letter = |count| {
            let failure = validity.failure(count);
            assert_eq!(all.explain(shown.as_bytes(), count).is_some(), failure.is_some());
            failure.map_or('.', |kind| if kind == FailureKind::LostWrite { 'L' } else { 'U' })
        };
        assert_eq!((0..=all.len()).map(letter).collect::<String>(), expected, "{shown:?}");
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
        check(&acknowledgements("", "|a;|b;|c;|a;", Promise::Exact, Register), "a", "..L..");
        check(&acknowledgements("a", "|b;|c;|a;", Promise::Exact, Register), "a", ".L..");
    }

    #[test]
    fn a_deletion_excuses_a_missing_key_only_when_it_is_next() {
        let all = acknowledgements("", "|k 1;|k 2;|k;|j 1;", Promise::Exact, Map);
        check(&all, "j 1", ".L...");
        check(&all, "k 2;j 1", "...LL");
        check(&acknowledgements("", "|k 1;|k 2;k;", Promise::Exact, Map), "", "....");
    }

    #[test]
    fn a_line_is_acknowledged_once_it_is_complete() {
        let all = acknowledgements("", "a;;b|b;c", Promise::Exact, Set);
        assert_eq!([0, 1, 2, 4, 6, 7].map(|bytes| all.count_within(bytes)), [0, 0, 1, 1, 2, 3]);
        assert_eq!(all.text(0..2), b"a\n\nbb\n");
        assert_eq!(all.batches(), 2);
    }
}
