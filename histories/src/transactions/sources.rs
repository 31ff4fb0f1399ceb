//! Which write a read saw, where its value does not tell: the value was written more than once, or was also there at the start. A deletion
//! writes nil.
//!
//! The search for cycles needs a history in which every write has a version of its own. Each choice of sources gives such a history, and the
//! recorded one keeps a level if any of them does.

use std::collections::{BTreeMap, BTreeSet};

use crate::transactions::history::{Access, History, Key, Span, Status, TxnId, Version, id};
use crate::transactions::index::NIL;
use crate::transactions::initial_values::InitialValues;

/// The writes that each read may have seen.
pub(crate) struct Sources<'a> {
    recorded: &'a History,
    /// The same history with a version for each write. Reads with several possible sources are still as they were recorded.
    distinct: History,
    /// For each recorded version, its writes that may have taken effect, in the order in which they ended.
    writes: Vec<Vec<Write>>,
    reads: Vec<AmbiguousRead>,
    /// The elements that were appended to their list more than once.
    repeated: Vec<Version>,
}

#[derive(Debug, Clone, Copy)]
struct Write {
    txn: TxnId,
    version: Version,
}

/// A read of a register with several possible sources: the writes of `value`, and then perhaps the start.
#[derive(Debug, Clone, Copy)]
struct AmbiguousRead {
    reader: TxnId,
    position: usize,
    value: Version,
    may_be_start: bool,
}

/// A number for each ambiguous read, and then for each occurrence of a repeated element.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Choices(pub(crate) Vec<u32>);

impl<'a> Sources<'a> {
    /// `None` if every read of `recorded` names its source as it is.
    pub(crate) fn of(recorded: &'a History, starts: &InitialValues) -> Option<Self> {
        if starts.0.is_empty() && !recorded.has_deletions && !repeats_a_write(recorded) {
            return None;
        }
        let distinct = History { has_deletions: false, start_values: starts.0.clone(), ..recorded.clone() };
        let writes = vec![Vec::new(); recorded.version_count()];
        let mut sources = Self { recorded, distinct, writes, reads: Vec::new(), repeated: Vec::new() };
        sources.separate_writes();
        sources.resolve_reads(starts);
        Some(sources)
    }

    /// The first write of a value that may have taken effect keeps its version, and all others get new ones.
    fn separate_writes(&mut self) {
        let recorded = self.recorded;
        let mut txns: Vec<TxnId> = recorded.ids().collect();
        txns.sort_by_key(|txn| (recorded.status(*txn) == Status::Aborted, recorded.span(*txn).end));
        let mut last: Vec<Option<Write>> = vec![None; recorded.version_count()];
        for txn in txns {
            for position in recorded.positions(txn) {
                let access = recorded.access(position);
                let (Access::Append(key, value) | Access::Write(key, value)) = access else { continue };
                let is_append = matches!(access, Access::Append(..));
                let version = match last[value.0 as usize] {
                    None => value,
                    Some(earlier) if earlier.txn == txn && !is_append => earlier.version,
                    Some(_) => self.distinct.add_version(key, recorded.value(value)),
                };
                last[value.0 as usize] = Some(Write { txn, version });
                self.distinct.accesses[position] =
                    if is_append { Access::Append(key, version) } else { Access::Write(key, version) };
                let writes = &mut self.writes[value.0 as usize];
                let is_new = writes.last().is_none_or(|write| write.version != version);
                if is_new && recorded.status(txn) != Status::Aborted {
                    writes.push(Write { txn, version });
                    if is_append && writes.len() == 2 {
                        self.repeated.push(value);
                    }
                }
            }
        }
    }

    fn resolve_reads(&mut self, starts: &InitialValues) {
        let recorded = self.recorded;
        let versions = (0..id(recorded.version_count())).map(Version);
        let deletions = versions.filter(|version| recorded.value(*version) == NIL);
        let mut nils: BTreeMap<Key, Version> = deletions.map(|nil| (recorded.key_of(nil), nil)).collect();
        // The last write of each key: its recorded version, and the write itself.
        let mut last: Vec<Option<(Version, Write)>> = vec![None; recorded.key_count()];
        for reader in recorded.ids() {
            for position in recorded.positions(reader) {
                let (key, read) = match (recorded.access(position), self.distinct.access(position)) {
                    (Access::Read(key, read), _) => (key, read),
                    (Access::Write(key, value), Access::Write(_, version)) => {
                        last[key.0 as usize] = Some((value, Write { txn: reader, version }));
                        continue;
                    }
                    _ => continue,
                };
                let value = if read == Version::INITIAL { nils.get(&key).copied() } else { Some(read) };
                let writes = value.and_then(|value| self.writes.get(value.0 as usize)).map_or(0, Vec::len);
                let may_be_start = starts.may_be(recorded, key, read);
                let source = match (last[key.0 as usize], value) {
                    (Some((written, own)), Some(value)) if own.txn == reader && written == value => {
                        own.version
                    }
                    _ if writes == 0 && may_be_start => Version::INITIAL,
                    (_, None) => *nils.entry(key).or_insert_with(|| self.distinct.add_version(key, NIL)),
                    (_, Some(value)) => {
                        if 1 < writes + usize::from(may_be_start) {
                            self.reads.push(AmbiguousRead { reader, position, value, may_be_start });
                        }
                        value
                    }
                };
                self.distinct.accesses[position] = Access::Read(key, source);
            }
        }
    }

    fn writes_of(&self, value: Version) -> &[Write] {
        &self.writes[value.0 as usize]
    }

    /// How many possibilities each choice has.
    pub(crate) fn options(&self) -> Vec<u32> {
        let of_read =
            |read: &AmbiguousRead| id(self.writes_of(read.value).len()) + u32::from(read.may_be_start);
        let of_element = |value: &Version| (2..=id(self.writes_of(*value).len())).rev();
        self.reads.iter().map(of_read).chain(self.repeated.iter().flat_map(of_element)).collect()
    }

    /// The choices in which each read saw the last write that had ended at this `moment` of its transaction.
    pub(crate) fn latest_before(&self, moment: fn(Span) -> u32) -> Choices {
        let mut choices = vec![0; self.options().len()];
        for (choice, read) in choices.iter_mut().zip(&self.reads) {
            let writes = self.writes_of(read.value);
            let moment = moment(self.recorded.span(read.reader));
            *choice = id(match writes.partition_point(|write| self.recorded.span(write.txn).end < moment) {
                0 if read.may_be_start => writes.len(),
                0 => writes.iter().position(|write| write.txn != read.reader).unwrap_or(0),
                ended => ended - 1,
            });
        }
        Choices(choices)
    }

    /// The history with these `choices`. `None` if they are not among the [options](Self::options).
    pub(crate) fn chosen(&self, Choices(choices): &Choices) -> Option<History> {
        let options = self.options();
        if choices.len() != options.len() || choices.iter().zip(&options).any(|(choice, all)| all <= choice) {
            return None;
        }
        let mut history = self.distinct.clone();
        let mut choices = choices.iter().map(|choice| *choice as usize);
        for (read, choice) in self.reads.iter().zip(&mut choices) {
            let source =
                self.writes_of(read.value).get(choice).map_or(Version::INITIAL, |write| write.version);
            history.accesses[read.position] = Access::Read(history.key_of(read.value), source);
        }
        let mut orders: BTreeMap<Version, Vec<Version>> = BTreeMap::new();
        for value in &self.repeated {
            let mut order: Vec<Version> = self.writes_of(*value).iter().map(|write| write.version).collect();
            for (position, choice) in (0..order.len() - 1).zip(&mut choices) {
                order.swap(position, position + choice);
            }
            orders.insert(*value, order);
        }
        self.rewrite_lists(&mut history, &orders);
        Some(history)
    }

    fn keys_with_repeats(&self) -> BTreeSet<Key> {
        self.repeated.iter().map(|value| self.recorded.key_of(*value)).collect()
    }

    /// Gives the occurrences of each repeated element the versions in its order. A transaction's own elements at the end stay its own.
    fn rewrite_lists(&self, history: &mut History, orders: &BTreeMap<Version, Vec<Version>>) {
        let keys = self.keys_with_repeats();
        for txn in self.recorded.ids() {
            // What it has appended to each key, as it was recorded and as it is told apart.
            let mut appended: BTreeMap<Key, (Vec<Version>, Vec<Version>)> = BTreeMap::new();
            for position in self
                .recorded
                .positions(txn)
                .filter(|position| keys.contains(&self.recorded.access(*position).key()))
            {
                match (self.recorded.access(position), self.distinct.access(position)) {
                    (Access::Append(key, value), Access::Append(_, version)) => {
                        let (values, versions) = appended.entry(key).or_default();
                        values.push(value);
                        versions.push(version);
                    }
                    (Access::List(key, list), _) => {
                        let (values, versions) = appended.entry(key).or_default();
                        let recorded = self.recorded.list(key, list);
                        let list = match recorded.strip_suffix(&values[..]) {
                            Some(others) => [in_order(others, orders), versions.clone()].concat(),
                            None => in_order(recorded, orders),
                        };
                        history.accesses[position] = Access::List(key, history.add_list(&list));
                    }
                    _ => {}
                }
            }
        }
    }

    /// The history without the reads whose sources are unknown. What it breaks is broken with every choice.
    pub(crate) fn without_ambiguous_reads(&self) -> History {
        let keys = self.keys_with_repeats();
        let positions: BTreeSet<usize> = self.reads.iter().map(|read| read.position).collect();
        let is_ambiguous = |position: usize| match self.distinct.access(position) {
            Access::List(key, _) | Access::Read(key, _) => {
                keys.contains(&key) || positions.contains(&position)
            }
            Access::Append(..) | Access::Write(..) => false,
        };
        let mut history = self.distinct.clone();
        history.accesses.clear();
        for txn in self.distinct.ids() {
            let from = id(history.accesses.len());
            let kept = self.distinct.positions(txn).filter(|position| !is_ambiguous(*position));
            history.accesses.extend(kept.map(|position| self.distinct.access(position)));
            let row = &mut history.rows[txn.0 as usize];
            row.from = from;
            row.to = id(history.accesses.len());
        }
        history
    }
}

impl Choices {
    /// Advances to the next of all choices among `options`. Returns false after the last one.
    pub(crate) fn advance(&mut self, options: &[u32]) -> bool {
        for (choice, options) in self.0.iter_mut().zip(options) {
            *choice = (*choice + 1) % options;
            if *choice != 0 {
                return true;
            }
        }
        false
    }
}

fn in_order(list: &[Version], orders: &BTreeMap<Version, Vec<Version>>) -> Vec<Version> {
    let mut counts: BTreeMap<Version, usize> = BTreeMap::new();
    let told_apart = |value: &Version| {
        let Some(order) = orders.get(value) else { return *value };
        let count = counts.entry(*value).or_default();
        *count += 1;
        // An element that is there more often than it was appended is a duplicate.
        order[(*count - 1).min(order.len() - 1)]
    };
    list.iter().map(told_apart).collect()
}

fn repeats_a_write(history: &History) -> bool {
    let mut is_written = vec![false; history.version_count()];
    for access in &history.accesses {
        if let Access::Append(_, version) | Access::Write(_, version) = access {
            if is_written[version.0 as usize] {
                return true;
            }
            is_written[version.0 as usize] = true;
        }
    }
    false
}
