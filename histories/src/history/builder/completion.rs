//! Completes calls with what only their answers contain.
//!
//! Jepsen's clients may choose a value themselves (`write nil`, answered by `write 5`), or record the form in which the database has stored
//! it. Other clients answer with something else: `true`, a version, the new length of a list. Where the two differ, the choice is
//! reported. A value that a client chose before it lost the answer is [`Symbol::UNKNOWN`].

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use crate::assumption::Assumption;
use crate::format::Answers;
use crate::history::row::{NO_KEY, Row, StoredOutcome, Tables};
use crate::micro_op::are_accesses;
use crate::op::Function;
use crate::values::{Datum, Item, Symbol, Values};

type Symbols = HashSet<Symbol, FxBuildHasher>;

/// The operations of a history that is being built.
pub(super) struct Completion<'a> {
    pub(super) rows: &'a mut [Row],
    pub(super) tables: &'a mut Tables,
    pub(super) values: &'a mut Values,
    /// The values that came with unknown outcomes, by the indexes of their operations.
    pub(super) info_values: HashMap<usize, Item, FxBuildHasher>,
    /// What the caller says that the answers are.
    pub(super) wanted: Answers,
    /// Whether some writes of null were recorded as deletions.
    pub(super) deletes: bool,
}

/// Whether answers are the values of their calls, and whether a reader should know about that choice.
#[derive(Debug, Clone, Copy)]
struct Choice {
    are_values: bool,
    is_doubtful: bool,
}

impl Completion<'_> {
    /// Returns what it has assumed.
    pub(super) fn run(mut self) -> Vec<Assumption> {
        self.join_arrays();
        let said = self.said();
        let seen = self.seen();
        let counts = self.counts();
        let choice = match self.wanted {
            Answers::Recognised if counts => self.amounts(&said),
            Answers::Recognised => self.answers(&said, &seen),
            wanted => Choice { are_values: wanted == Answers::Values, is_doubtful: false },
        };
        let by_amount = counts && choice.are_values;
        let writes_null = self.deletes || self.writes_null(&said);
        let mut replaced = 0;
        for (row_index, said) in said.into_iter().enumerate() {
            let Row { f, value, .. } = self.rows[row_index];
            let is_count = counts && matches!(f, Function::Inc | Function::Add);
            let completes = match said {
                None => false,
                Some(_) if is_count => value == Item::NULL && by_amount,
                Some(said) if value == Item::NULL => self.is_value(row_index, said, &seen),
                Some(_) if f == Function::Cas => self.wanted != Answers::Replies,
                Some(_) => f != Function::Txn && choice.are_values,
            };
            if let Some(said) = said
                && completes
            {
                replaced +=
                    usize::from(value != Item::NULL && self.values.datum(value) != self.values.datum(said));
                self.rows[row_index].value = said;
            } else if value == Item::NULL
                && self.is_lost(row_index)
                && (by_amount || !is_count && !writes_null)
            {
                self.rows[row_index].value = Item::UNKNOWN;
            }
        }
        let mut assumptions = Vec::new();
        if self.wanted == Answers::Recognised && 0 < replaced {
            assumptions.push(Assumption::AnswersAreValues(replaced));
        }
        assumptions.extend(match choice {
            Choice { is_doubtful: false, .. } => None,
            Choice { are_values: true, .. } => counts.then_some(Assumption::AnswersAreAmounts),
            Choice { .. } if counts => Some(Assumption::AnswersAreCounts),
            Choice { .. } => Some(Assumption::AnswersAreReplies),
        });
        assumptions
    }

    /// An array that is written, or read from a register, is one value.
    fn join_arrays(&mut self) {
        let writes = self.rows.iter().filter(|row| matches!(row.f, Function::Write | Function::Cas));
        let written: HashSet<u32, FxBuildHasher> = writes.map(|row| row.key).collect();
        // If other keys are lists or sets, a key that is only read may be one of those.
        let has_collections = self.rows.iter().any(|row| matches!(row.f, Function::Append | Function::Add));
        let is_register = |key| if has_collections { written.contains(&key) } else { !written.is_empty() };
        for row_index in 0..self.rows.len() {
            let Row { f, key, value, .. } = self.rows[row_index];
            if f.takes_value() {
                self.rows[row_index].value = self.values.joined(value);
            }
            let is_whole =
                matches!(f, Function::Dequeue | Function::Pop) || f == Function::Read && is_register(key);
            if let (true, StoredOutcome::Ok(answer)) = (is_whole, self.rows[row_index].outcome()) {
                let answer = StoredOutcome::Ok(self.values.joined(answer));
                let end = self.rows[row_index].end;
                self.rows[row_index].complete(end, answer);
            }
        }
        if !written.is_empty() {
            for (_, saw) in &mut self.tables.failures {
                *saw = saw.map(|saw| self.values.joined(saw));
            }
        }
    }

    /// For each operation the argument that its answer names.
    fn said(&mut self) -> Vec<Option<Item>> {
        let mut said = Vec::with_capacity(self.rows.len());
        for row_index in 0..self.rows.len() {
            let answer = match self.rows[row_index].outcome() {
                StoredOutcome::Ok(answer) => Some(answer),
                StoredOutcome::Info(_) => self.info_values.get(&row_index).copied(),
                StoredOutcome::Fail(_) | StoredOutcome::Unfinished => None,
            };
            let answer = answer.filter(|&answer| !self.is_custom_reply(&self.rows[row_index], answer));
            said.push(answer.and_then(|answer| self.argument_in(self.rows[row_index].f, answer)));
        }
        said
    }

    /// An operation of a custom workload is a transaction whose key is its name. Its answer is never its argument.
    fn is_custom_reply(&self, row: &Row, answer: Item) -> bool {
        if row.f != Function::Txn || row.key == NO_KEY {
            return false;
        }
        let answer = self.values.datum(answer);
        matches!(answer, Datum::Many([])) || !are_accesses(self.values, answer)
    }

    fn argument_in(&mut self, f: Function, answer: Item) -> Option<Item> {
        let has_truth = matches!(f, Function::Add | Function::Remove | Function::Contains);
        match (f, self.values.datum(answer)) {
            (_, Datum::NULL) => None,
            (_, Datum::One(said)) if has_truth && self.values.bool(said).is_some() => None,
            (_, Datum::Many(&[value, said])) if has_truth && self.values.bool(said).is_some() => {
                Some(value.into())
            }
            (Function::Cas, Datum::Many(&[_, _])) | (Function::Txn, Datum::Many(_)) => Some(answer),
            _ if f.takes_value() => Some(self.values.joined(answer)),
            _ => None,
        }
    }

    /// All values that were read.
    fn seen(&self) -> Symbols {
        let mut seen = Symbols::default();
        for row in &*self.rows {
            let datum = match (row.f, row.outcome()) {
                (f, StoredOutcome::Ok(answer)) if f.takes_no_argument() => self.values.datum(answer),
                (Function::Cas, StoredOutcome::Ok(_)) => match self.values.datum(row.value) {
                    Datum::Many(&[old, _]) => Datum::One(old),
                    _ => continue,
                },
                _ => continue,
            };
            match datum {
                Datum::One(value) => drop(seen.insert(value)),
                Datum::Many(values) => seen.extend(values),
            }
        }
        seen
    }

    /// Whether the objects are counters: each answer of a read is a number, and each call adds one.
    fn counts(&self) -> bool {
        let is_change = |row: &&Row| !row.f.takes_no_argument();
        let adds = |row: &Row| matches!(row.f, Function::Inc | Function::Add);
        let is_number = |row: &Row| match row.outcome() {
            StoredOutcome::Ok(answer) => {
                matches!(self.values.datum(answer), Datum::One(value) if self.values.int(value).is_some())
            }
            _ => true,
        };
        let mut reads = self.rows.iter().filter(|row| row.f == Function::Read).peekable();
        self.rows.iter().filter(is_change).all(adds)
            && (reads.peek().is_some() || self.rows.iter().any(|row| row.f == Function::Inc))
            && reads.all(is_number)
    }

    /// Whether the answers of additions without an amount are their amounts. Otherwise each adds 1. Reads that are too high for that do not
    /// decide it, because they may be the anomaly: the answers themselves must rule out that they are the new counts.
    fn amounts(&self, said: &[Option<Item>]) -> Choice {
        let number = |item| match self.values.datum(item) {
            Datum::One(value) => self.values.int(value),
            Datum::Many(_) => None,
        };
        let mut by_one = 0_i64;
        let mut read = 0;
        for row in &*self.rows {
            match row.outcome() {
                StoredOutcome::Fail(_) => {}
                StoredOutcome::Ok(answer) if row.f == Function::Read => {
                    read = read.max(number(answer).unwrap_or(0))
                }
                _ if row.f == Function::Read => {}
                _ => by_one = by_one.saturating_add(number(row.value).unwrap_or(1).max(0)),
            }
        }
        let unsaid = || self.rows.iter().zip(said).filter(|(row, _)| row.value == Item::NULL);
        let answers: Vec<i64> = unsaid().filter_map(|(_, said)| number((*said)?)).collect();
        let distinct: HashSet<i64, FxBuildHasher> = answers.iter().copied().collect();
        let may_be_counts =
            distinct.len() == answers.len() && answers.iter().all(|count| (0..=by_one).contains(count));
        let increments = unsaid().any(|(row, _)| row.f == Function::Inc);
        let is_doubtful = by_one < read && !answers.is_empty();
        Choice { are_values: is_doubtful && !may_be_counts && !increments, is_doubtful }
    }

    /// Whether answers that differ from the values of their calls are the stored form of these values. Only they must have been read, and
    /// they must not look like a count or a version, because a read of one of those may be the anomaly.
    fn answers(&self, said: &[Option<Item>], seen: &Symbols) -> Choice {
        let mut agreed = Symbols::default();
        let mut asked = Symbols::default();
        let mut answered = Symbols::default();
        let symbol = |item| match self.values.datum(item) {
            Datum::One(value) => Some(value),
            Datum::Many(_) => None,
        };
        let mut has_status = false;
        for (row, said) in self.rows.iter().zip(said).filter(|(row, _)| row.f.takes_value()) {
            match (symbol(row.value), said.and_then(symbol)) {
                (Some(value), Some(answer)) if value != Symbol::NULL && answer != value => {
                    asked.insert(value);
                    answered.insert(answer);
                    has_status |= self.is_status(answer, value);
                }
                (value, answer) => agreed.extend(answer.or(value)),
            }
        }
        let explained = |values: &Symbols| {
            values.iter().filter(|value| seen.contains(*value) && !agreed.contains(*value)).count()
        };
        let is_doubtful = explained(&asked) < explained(&answered);
        Choice { are_values: is_doubtful && !has_status && asked.len() <= answered.len(), is_doubtful }
    }

    /// Whether `answer` is true, false or an integer, and no other spelling of `value`.
    fn is_status(&self, answer: Symbol, value: Symbol) -> bool {
        let as_number = |symbol| match self.values.text(symbol) {
            Some(text) => text.parse().ok(),
            None => self.values.get(symbol).as_f64(),
        };
        let is_plain = self.values.int(answer).is_some() || self.values.bool(answer).is_some();
        is_plain && (as_number(answer).is_none() || as_number(answer) != as_number(value))
    }

    /// Whether `said` is the value of a call without one. With an unknown outcome a keyword may also be the reason.
    fn is_value(&self, row_index: usize, said: Item, seen: &Symbols) -> bool {
        match self.values.datum(said) {
            Datum::One(value) if matches!(self.rows[row_index].outcome(), StoredOutcome::Info(_)) => {
                seen.contains(&value) || !self.values.text(value).is_some_and(|text| text.starts_with(':'))
            }
            _ => true,
        }
    }

    /// Whether null is a value like others: a client wrote it, and that was acknowledged.
    fn writes_null(&self, said: &[Option<Item>]) -> bool {
        self.rows.iter().zip(said).any(|(row, said)| {
            let is_ok = matches!(row.outcome(), StoredOutcome::Ok(_));
            is_ok && said.is_none() && row.f.takes_value() && row.value == Item::NULL
        })
    }

    /// Whether the client may have chosen an unknown value.
    fn is_lost(&self, row_index: usize) -> bool {
        let row = &self.rows[row_index];
        let takes = row.f.takes_value() && row.f != Function::Contains
            || matches!(row.f, Function::Cas | Function::Txn);
        takes && matches!(row.outcome(), StoredOutcome::Info(_) | StoredOutcome::Unfinished)
    }
}
