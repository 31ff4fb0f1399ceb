//! Checks that every append took effect exactly once, in one order for all readers.
//!
//! For each list it compares all reads with the longest one and with the appends. It finds acknowledged appends that a later read lacks
//! (lost), tokens that appear twice (duplicate), that were never appended (phantom), in part (partly applied), in an order that another
//! read or real time forbids (reordered), or after they were refused or had disappeared (resurrected). It also finds reads that lag behind
//! (stale), which is certain only if a later read contains the missing token.

mod read_index;

use std::collections::BTreeSet;

use super::deadline::Deadline;
use super::tokens::{Added, AppendIndex, Read};
use super::{Checker, Limits, Report, verdict_of};
use crate::history::{FOREVER, History, OperationId};
use crate::plain;
use crate::values::Symbol;
use crate::verdict::{Anomaly, AnomalyKind, Verdict};
use read_index::ReadIndex;

/// The checker.
///
/// ```
/// use histories::{Checker, ExactlyOnce, History, Limits, Linearizable, ModelName, Verdict};
///
/// let journal = r#"{"format":1,"seed":7,"test":{}}
/// {"i":0,"t":1100000000,"type":"invoke","process":0,"f":"append","key":"k1","value":"t9","error":null}
/// {"i":1,"t":1204000000,"type":"ok","process":0,"f":"append","key":"k1","value":"t9","error":null}
/// {"i":2,"t":1310000000,"type":"invoke","process":1,"f":"read","key":"k1","value":null,"error":null}
/// {"i":3,"t":1320000000,"type":"ok","process":1,"f":"read","key":"k1","value":[],"error":null}
/// "#;
/// let history = History::parse(journal.as_bytes(), "journal.jsonl")?.history;
/// let checkers: [&dyn Checker; 2] = [&Linearizable::new(ModelName::Append), &ExactlyOnce];
/// for checker in checkers {
///     let verdict = checker.check(&history, &Limits::default()).verdict;
///     let Verdict::Invalid(anomalies) = verdict else { panic!("an append is lost") };
///     assert_eq!(
///         anomalies[0].sentence,
///         "append t9 was acknowledged at 1.204 s; the read called at 1.310 s does not contain it"
///     );
/// }
/// # Ok::<(), histories::HistoryError>(())
/// ```
#[derive(Debug, Clone, Copy, Default)]
pub struct ExactlyOnce;

/// At most this many anomalies are reported for one list.
pub const ANOMALIES_PER_KEY_MAX: usize = 16;

/// Maximum number of reads that are compared token by token because they are not a prefix of the longest one.
const ODD_READS_MAX: usize = 32;

impl Checker for ExactlyOnce {
    fn name(&self) -> &'static str {
        "exactly-once"
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let mut verdicts = Vec::new();
        let mut checked_keys = 0;
        for (key, ids) in history.by_key() {
            if !(limits.may_go_on)() {
                verdicts
                    .push(Verdict::Unknown("time ran out before exactly-once had seen all keys".to_owned()));
                break;
            }
            let verdict = judge(history, &ids, limits).unwrap_or_else(Verdict::Unknown);
            let prefix = key.map_or_else(String::new, |key| format!("key {}: ", plain(&key.0)));
            match verdict {
                Verdict::Unknown(reason) => verdicts.push(Verdict::Unknown(format!("{prefix}{reason}"))),
                verdict => {
                    checked_keys += 1;
                    verdicts.push(verdict);
                }
            }
        }
        Report { name: self.name(), verdict: verdict_of(verdicts), checked_keys, certificates: Vec::new() }
    }
}

/// The error is the reason for an unknown verdict.
fn judge(history: &History, ids: &[OperationId], limits: &Limits<'_>) -> Result<Verdict, String> {
    let deadline = Deadline::of(limits);
    limits.allow::<[Added; 4]>(ids.len())?;
    let appends = AppendIndex::of_list(history, ids, &deadline).map_err(|mismatch| mismatch.to_string())?;
    if deadline.has_passed() {
        return Err("time ran out while its operations were gathered".to_owned());
    }
    match check_appends(&appends, &deadline) {
        Verdict::Valid if deadline.has_passed() => {
            Err("time ran out before all its reads were compared".to_owned())
        }
        verdict => Ok(verdict),
    }
}

fn check_appends(appends: &AppendIndex<'_>, deadline: &Deadline<'_>) -> Verdict {
    if let Some((first, second)) = appends.reused {
        return Verdict::Unknown(format!(
            "{} and {} add the same token; it cannot be decided whether it was applied once",
            appends.narrator.describe(first),
            appends.narrator.describe(second)
        ));
    }
    let mut findings = Findings::default();
    findings.inconsistent_reads(appends, deadline);
    findings.times(appends, deadline);
    findings.order(appends, deadline);
    findings.verdict()
}

/// The anomalies of one list, each reported once.
#[derive(Debug, Default)]
struct Findings {
    anomalies: Vec<Anomaly>,
    reported: BTreeSet<(AnomalyKind, Symbol)>,
    /// Tokens that some read lacks; they are reported for one read only.
    missed: BTreeSet<Symbol>,
    /// The same for tokens that are wrong in themselves.
    defective: BTreeSet<Symbol>,
}

impl Findings {
    fn verdict(self) -> Verdict {
        if self.anomalies.is_empty() { Verdict::Valid } else { Verdict::Invalid(self.anomalies) }
    }

    fn is_full(&self) -> bool {
        self.anomalies.len() >= ANOMALIES_PER_KEY_MAX
    }

    fn add(&mut self, token: Symbol, anomaly: Anomaly) {
        if !self.is_full() && self.reported.insert((anomaly.kind, token)) {
            self.anomalies.push(anomaly);
        }
    }

    /// Finds reads that are wrong in themselves, or not a prefix of the longest one.
    fn inconsistent_reads(&mut self, appends: &AppendIndex<'_>, deadline: &Deadline<'_>) {
        let Some(reference) = appends.reference.map(|index| appends.reads[index]) else {
            return;
        };
        self.defects(appends, reference);
        let odd = deadline.limit(&appends.reads).filter(|read| !reference.tokens.starts_with(read.tokens));
        for &read in odd.take(ODD_READS_MAX) {
            self.defects(appends, read);
            if self.is_full() {
                return;
            }
            let parting = read.tokens.iter().zip(reference.tokens).find(|(mine, theirs)| mine != theirs);
            if let Some((anomaly, (&token, _))) = appends.diverged(read, reference).zip(parting) {
                self.add(token, anomaly);
            }
        }
    }

    fn defects<'a>(&mut self, appends: &AppendIndex<'a>, read: Read<'a>) {
        for token in appends.defective_tokens(read) {
            if self.is_full() {
                return;
            }
            let is_new = self.defective.insert(token);
            if is_new {
                self.add(token, appends.defect(read, token));
            }
        }
    }

    /// Tokens in another order than their appends. Missing ones would have to come last.
    fn order(&mut self, appends: &AppendIndex<'_>, deadline: &Deadline<'_>) {
        let mut latest: Option<Added> = None;
        let there =
            (0..appends.order().len()).filter_map(|position| appends.add(appends.new_token_at(position)?));
        for append in deadline.limit(there.chain(appends.unseen())) {
            if self.is_full() {
                return;
            }
            if let Some(other) = latest.filter(|other| append.ret < other.call) {
                self.add(append.token, appends.overtaken(append, other));
            }
            if latest.is_none_or(|latest| append.call > latest.call) {
                latest = Some(append);
            }
        }
    }

    /// Compares each read with real time: it must not contain later tokens, nor lack earlier ones.
    fn times(&mut self, appends: &AppendIndex<'_>, deadline: &Deadline<'_>) {
        let sightings = ReadIndex::of(appends);
        for &read in deadline.limit(&appends.reads) {
            if self.is_full() {
                return;
            }
            if appends.order().starts_with(read.tokens) {
                self.beginning(appends, &sightings, read);
            }
        }
        let odd = deadline.limit(&appends.reads).filter(|read| !appends.order().starts_with(read.tokens));
        for &read in odd.take(ODD_READS_MAX) {
            self.inconsistent_read(appends, read);
        }
        self.unseen(appends, deadline);
    }

    /// A read that is a prefix of the longest one.
    fn beginning(&mut self, appends: &AppendIndex<'_>, sightings: &ReadIndex, read: Read<'_>) {
        if let Some(append) = sightings.called_after(read) {
            self.add(append.token, appends.foreseen(read, append));
        }
        if let Some((before, token)) = sightings.longer_before(appends, read) {
            self.vanished(appends, token, before, read);
        } else if let Some(append) = sightings.acknowledged_before(read) {
            self.missing(appends, append, read);
        }
    }

    /// A read that lacks a token of an earlier one. If the token returns, it was resurrected.
    fn vanished(&mut self, appends: &AppendIndex<'_>, token: Symbol, before: Read<'_>, read: Read<'_>) {
        if self.is_full() || !self.missed.insert(token) {
            return;
        }
        let mut anomaly = appends.vanished(token, before, read);
        if anomaly.kind == AnomalyKind::StaleRead {
            anomaly.kind = AnomalyKind::Resurrected;
        }
        self.add(token, anomaly);
    }

    fn missing(&mut self, appends: &AppendIndex<'_>, append: Added, read: Read<'_>) {
        if !self.is_full() && self.missed.insert(append.token) {
            self.add(append.token, appends.missing(append, read));
        }
    }

    /// Acknowledged appends that no read called after them contains.
    fn unseen(&mut self, appends: &AppendIndex<'_>, deadline: &Deadline<'_>) {
        for append in deadline.limit(appends.unseen()) {
            let later = &appends.reads[appends.reads.partition_point(|read| read.call < append.ret)..];
            if self.is_full() {
                return;
            }
            if let Some(&read) = later.iter().find(|read| !read.tokens.contains(&append.token)) {
                self.missing(appends, append, read);
            }
        }
    }

    /// A read that is not a prefix of the longest one.
    fn inconsistent_read(&mut self, appends: &AppendIndex<'_>, read: Read<'_>) {
        let latest =
            read.tokens.iter().filter_map(|&token| appends.add(token)).max_by_key(|append| append.call);
        if let Some(append) = latest.filter(|append| read.ret < append.call) {
            self.add(append.token, appends.foreseen(read, append));
        }
        let tokens: BTreeSet<Symbol> = read.tokens.iter().copied().collect();
        let due = |append: &&Added| append.ret != FOREVER && append.ret < read.call;
        for &append in appends.adds.iter().filter(due) {
            if !tokens.contains(&append.token) {
                self.missing(appends, append, read);
            }
        }
    }
}
