//! A finding in words that need no knowledge of isolation levels.

mod drawing;
mod headline;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

pub use drawing::{Drawing, DrawnAccess, DrawnTxn, Relevance};

use crate::shared_sort::SharedSort;
use crate::transactions::finding::{Dependency, Finding, Loss, Proof, Step};
use crate::transactions::history::{Access, Clock, History, Key, Status, TxnId, Version};
use crate::transactions::phenomenon::Phenomenon;
use crate::values::one_line;

/// A longer list is shown by its last elements, and those that the proof is about.
const ELEMENTS_MAX: usize = 6;

/// Of a transaction, this many accesses are shown, and up to twice as many if the proof is about them.
const ACCESSES_MAX: usize = 12;

/// More transactions are only counted, unless a sentence mentions them.
const TRANSACTIONS_MAX: usize = 12;

/// What a finding says, for people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explanation {
    /// What happened.
    pub headline: String,
    /// Each transaction that takes part: `T1`, and what it did.
    pub transactions: Vec<(String, String)>,
    /// Why that contradicts every order.
    pub reasons: Vec<String>,
}

struct Narrator<'a> {
    history: &'a History,
    /// The transactions that the sentences mention, and the number of each.
    txns: Vec<TxnId>,
    numbers: BTreeMap<TxnId, usize>,
    /// The keys and the versions that the proof is about.
    keys: BTreeSet<Key>,
    versions: BTreeSet<Version>,
    /// For an element that was appended after another one, a transaction that read both.
    witnesses: BTreeMap<Version, TxnId>,
}

/// How much an access has to do with the proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    Version,
    Key,
    None,
}

impl Explanation {
    /// The explanation of `finding` in `history`.
    #[must_use]
    pub fn of(history: &History, finding: &Finding) -> Self {
        let narrator = Narrator::new(history, finding);
        let shown_max =
            if matches!(finding.proof, Proof::NoOrder(_)) { TRANSACTIONS_MAX } else { usize::MAX };
        let shown = narrator.txns.iter().take(shown_max);
        let mut transactions: Vec<(String, String)> =
            shown.map(|txn| (narrator.name(*txn), narrator.transaction(*txn))).collect();
        if let Some(others @ 1..) = narrator.txns.len().checked_sub(shown_max) {
            transactions.push(("..".to_owned(), format!("and {others} more")));
        }
        Self { headline: headline::of(finding), transactions, reasons: narrator.reasons(finding) }
    }
}

impl<'a> Narrator<'a> {
    fn new(history: &'a History, finding: &Finding) -> Self {
        let mut narrator = Self {
            history,
            txns: Vec::new(),
            numbers: BTreeMap::new(),
            keys: BTreeSet::new(),
            versions: BTreeSet::new(),
            witnesses: BTreeMap::new(),
        };
        finding.transactions().into_iter().for_each(|txn| narrator.mention(txn));
        match &finding.proof {
            Proof::Cycle(steps) => narrator.note_steps(steps),
            Proof::Either(cycles) => narrator.note_steps(&cycles.concat()),
            Proof::NoOrder(_) => {}
            Proof::Read { key, version, other, .. } => {
                narrator.keys.insert(*key);
                narrator.versions.insert(*version);
                narrator.versions.extend(finding.loss(history).map(|loss| loss.element));
                if finding.phenomenon == Phenomenon::IncompatibleOrder {
                    narrator.versions.extend(other.and_then(|other| narrator.rival(finding, other)));
                }
            }
        }
        narrator
    }

    fn mention(&mut self, txn: TxnId) {
        if !self.numbers.contains_key(&txn) {
            self.txns.push(txn);
            self.numbers.insert(txn, self.txns.len());
        }
    }

    fn note_steps(&mut self, steps: &[Step]) {
        let mut appended = BTreeSet::new();
        for step in steps {
            self.keys.extend(step.because.key());
            match step.because {
                Dependency::Overwritten(key, version) => {
                    self.versions.insert(version);
                    if self.history.accesses(step.to).contains(&Access::Append(key, version)) {
                        appended.insert(version);
                    }
                }
                Dependency::ReadFrom(_, version) | Dependency::Missed(_, version) => {
                    self.versions.insert(version);
                }
                Dependency::Earlier(_, reader) => self.mention(reader),
                Dependency::Session | Dependency::Time => {}
            }
        }
        self.versions.remove(&Version::INITIAL);
        self.find_witnesses(appended);
    }

    /// Finds a read that shows each of the `elements` after its predecessor. One read for several elements is best, so long lists come first.
    fn find_witnesses(&mut self, mut elements: BTreeSet<Version>) {
        let history = self.history;
        let keys: BTreeSet<Key> = elements.iter().map(|element| history.key_of(*element)).collect();
        if keys.is_empty() {
            return;
        }
        let mut longest: BTreeMap<Key, (&[Version], TxnId)> = BTreeMap::new();
        for (txn, _, accesses) in history.txns() {
            for access in accesses {
                let Access::List(key, list) = *access else { continue };
                let list = history.list(key, list);
                if keys.contains(&key) && longest.get(&key).is_none_or(|(known, _)| known.len() < list.len())
                {
                    longest.insert(key, (list, txn));
                }
            }
        }
        for (list, reader) in longest.into_values() {
            for pair in list.windows(2) {
                if elements.remove(&pair[1]) {
                    self.versions.insert(pair[0]);
                    self.witnesses.insert(pair[1], reader);
                    self.mention(reader);
                }
            }
        }
    }

    /// The element that `other` read where the reader of `finding` read a different one.
    fn rival(&self, finding: &Finding, other: TxnId) -> Option<Version> {
        let Proof::Read { reader, key, version, .. } = finding.proof else { return None };
        let lists = |txn| {
            self.history.accesses(txn).iter().filter_map(move |access| match *access {
                Access::List(read, list) if read == key => Some(self.history.list(key, list)),
                _ => None,
            })
        };
        let position = lists(reader).find_map(|list| list.iter().position(|element| *element == version))?;
        lists(other).filter_map(|list| list.get(position).copied()).find(|element| *element != version)
    }

    fn name(&self, txn: TxnId) -> String {
        self.numbers.get(&txn).map_or_else(|| self.location(txn), |number| format!("T{number}"))
    }

    fn key(&self, key: Key) -> String {
        match self.history.key_name(key) {
            "" => "the object".to_owned(),
            name => one_line(name),
        }
    }

    fn value(&self, key: Key, version: Version) -> String {
        match self.history.start_values.get(&key) {
            Some(start) if version == Version::INITIAL => one_line(start),
            _ => one_line(self.history.value(version)),
        }
    }

    /// `event 812 of client 3: read k3 = [1 2], append 7 to k5`.
    fn transaction(&self, txn: TxnId) -> String {
        let (shown, hidden) = self.selected(txn);
        let mut words: Vec<String> = shown.into_iter().map(|access| self.access(access)).collect();
        if 0 < hidden {
            words.push(format!("and {hidden} more"));
        }
        let end = match self.history.status(txn) {
            Status::Committed => "",
            Status::Aborted => " (rolled back)",
            Status::Unknown => " (outcome unknown)",
        };
        format!("{}: {}{end}", self.location(txn), words.join(", "))
    }

    /// The accesses that matter most, in their order, and the number of the others.
    fn selected(&self, txn: TxnId) -> (Vec<Access>, usize) {
        let accesses = self.history.accesses(txn);
        if accesses.len() <= ACCESSES_MAX {
            return (accesses.to_vec(), 0);
        }
        let mut ranked: Vec<(Priority, usize)> = accesses
            .iter()
            .enumerate()
            .map(|(position, access)| (self.priority(*access), position))
            .collect();
        ranked.sort_unstable();
        let relevant = ranked.partition_point(|(priority, _)| *priority != Priority::None);
        ranked.truncate(relevant.clamp(ACCESSES_MAX, 2 * ACCESSES_MAX));
        ranked.shared_sort_by_key(|(_, position)| *position);
        (ranked.iter().map(|(_, position)| accesses[*position]).collect(), accesses.len() - ranked.len())
    }

    fn priority(&self, access: Access) -> Priority {
        match access {
            _ if !self.keys.contains(&access.key()) => Priority::None,
            Access::Append(_, version) | Access::Write(_, version) if !self.versions.contains(&version) => {
                Priority::Key
            }
            Access::Append(..) | Access::Write(..) | Access::Read(..) | Access::List(..) => Priority::Version,
        }
    }

    /// `event 812 of client 3`.
    fn location(&self, txn: TxnId) -> String {
        let event = self.history.event(txn);
        let unit = if self.history.clock() == Clock::Time { "event" } else { "line" };
        match self.history.client(txn).as_str() {
            "" => format!("{unit} {event}"),
            client => format!("{unit} {event} of client {}", one_line(client)),
        }
    }

    fn access(&self, access: Access) -> String {
        let key = self.key(access.key());
        match access {
            Access::Append(on, version) => format!("append {} to {key}", self.value(on, version)),
            Access::Write(on, version) => format!("write {key} = {}", self.value(on, version)),
            Access::Read(on, version) => format!("read {key} = {}", self.value(on, version)),
            Access::List(on, list) => format!("read {key} = {}", self.list(on, self.history.list(on, list))),
        }
    }

    fn list(&self, key: Key, list: &[Version]) -> String {
        let mut words = Vec::new();
        let mut is_skipping = false;
        for (position, element) in list.iter().enumerate() {
            let is_shown = list.len() <= position + ELEMENTS_MAX || self.versions.contains(element);
            if is_shown {
                words.push(self.value(key, *element));
            } else if !is_skipping {
                words.push("..".to_owned());
            }
            is_skipping = !is_shown;
        }
        format!("[{}]", words.join(" "))
    }

    fn reasons(&self, finding: &Finding) -> Vec<String> {
        if let Some(loss) = finding.loss(self.history) {
            return vec![self.loss(loss)];
        }
        match &finding.proof {
            Proof::Cycle(steps) => steps.iter().map(|step| self.step(step)).collect(),
            Proof::Either(cycles) => cycles.iter().flat_map(|steps| self.alternative(steps)).collect(),
            Proof::NoOrder(txns) => {
                vec![format!("No order of these {} transactions explains what they read", txns.len())]
            }
            Proof::Read { reader, key, version, other } => {
                vec![self.read(finding.phenomenon, *reader, *key, *version, *other)]
            }
        }
    }

    /// An assumption, and the cycle that follows from it.
    fn alternative(&self, steps: &[Step]) -> Vec<String> {
        let sentence = |(position, step)| match position {
            0 => format!("If {}:", self.step(step)),
            _ => format!("  {}", self.step(step)),
        };
        steps.iter().enumerate().map(sentence).collect()
    }

    fn loss(&self, Loss { element, earlier, later }: Loss) -> String {
        let on = self.history.key_of(element);
        let value = self.value(on, element);
        let key = self.key(on);
        let earlier = self.name(earlier);
        let later = self.name(later);
        format!(
            "{earlier} read {value} in {key}; {later} was called after {earlier} had ended, and read {key} without it"
        )
    }

    fn read(
        &self,
        phenomenon: Phenomenon,
        reader: TxnId,
        on: Key,
        version: Version,
        other: Option<TxnId>,
    ) -> String {
        let reader = self.name(reader);
        let key = self.key(on);
        let value = self.value(on, version);
        let other = other.map_or_else(|| "nobody".to_owned(), |other| self.name(other));
        let wrong = match phenomenon {
            Phenomenon::Internal => return format!("{reader} read {key} twice, and saw different states"),
            Phenomenon::MissedOwnWrite => {
                return format!(
                    "{reader} wrote {key}, and then read a state that does not end with that write"
                );
            }
            Phenomenon::Duplicate => " twice".to_owned(),
            Phenomenon::FutureRead => " before it wrote that itself".to_owned(),
            Phenomenon::G1a => format!(", though {other} was rolled back"),
            Phenomenon::G1b => format!(", which was not the last write of {other} to it"),
            Phenomenon::G0 => format!(" without the earlier elements of {other} before it"),
            Phenomenon::IncompatibleOrder => format!(" where {other} read another element"),
            _ => format!(", which {other} had written"),
        };
        format!("{reader} read {value} of {key}{wrong}")
    }

    /// `T1 read k3 before T2 appended 7 to it (rw)`.
    fn step(&self, step: &Step) -> String {
        let from = self.name(step.from);
        let to = self.name(step.to);
        match step.because {
            Dependency::Overwritten(on, version) => {
                let witness = self.witnesses.get(&version);
                let proof =
                    witness.map_or_else(String::new, |reader| format!(", as {} read", self.name(*reader)));
                format!(
                    "{from} wrote {} before {to} {}{proof} (ww)",
                    self.key(on),
                    self.wrote(step.to, on, version)
                )
            }
            Dependency::Missed(on, version) => {
                format!("{from} read {} before {to} {} (rw)", self.key(on), self.wrote(step.to, on, version))
            }
            Dependency::ReadFrom(on, version) => {
                format!(
                    "{to} read {} of {}, which {from} had written (wr)",
                    self.value(on, version),
                    self.key(on)
                )
            }
            Dependency::Earlier(on, reader) => format!(
                "{from} wrote {} before {to} did: {} came after {from} and still read what {to} had written (ww)",
                self.key(on),
                self.name(reader)
            ),
            Dependency::Session => format!("{from} ended before the same client called {to} (process)"),
            Dependency::Time => format!("{from} ended before {to} was called (realtime)"),
        }
    }

    /// `appended 7 to it`.
    fn wrote(&self, txn: TxnId, key: Key, version: Version) -> String {
        let written = self.history.accesses(txn).iter().rev().find_map(|access| match *access {
            Access::Append(on, version) if on == key => Some((true, version)),
            Access::Write(on, version) if on == key => Some((false, version)),
            _ => None,
        });
        let (is_append, last) = written.unwrap_or((false, version));
        let value = self.value(key, if version == Version::INITIAL { last } else { version });
        if is_append { format!("appended {value} to it") } else { format!("wrote {value} to it") }
    }
}

fn capitalised(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", capitalised(&self.headline))?;
        for (name, text) in &self.transactions {
            writeln!(f, "  {name:<4} {text}")?;
        }
        for reason in &self.reasons {
            writeln!(f, "  {reason}")?;
        }
        Ok(())
    }
}
