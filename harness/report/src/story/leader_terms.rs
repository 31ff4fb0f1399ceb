//! Who was primary while the operations that prove a finding took place.

use record::Moment;
use record::fault::FaultRecord;
use record::story::EvidenceSource;

use super::findings::Found;
use super::nodes::since;
use crate::node_log::NodeLog;
use crate::run::Run;

/// Further changes are only counted.
const TERMS_MAX: usize = 6;

/// A time in which a node considered itself primary. An end that lies outside the time in question is missing.
struct LeaderTerm<'a> {
    node: &'a str,
    from: Option<Moment>,
    /// Its end in words.
    until: String,
}

enum Change {
    Leads,
    Follows,
    Killed,
}

/// `Primary from 2.303 s to 5.100 s: n1 until it was killed at 3.200 s, n2 from 3.410 s.` `None` if no client saw the finding, or the nodes
/// do not report their roles.
pub(super) fn describe(run: &Run, Found { finding, loss, .. }: &Found) -> Option<String> {
    let (from, to) = match loss {
        Some(loss) => (loss.called, loss.until),
        None => (run.calls(&finding.ops).min()?, run.completions(&finding.ops).max()?),
    };
    let mut terms: Vec<LeaderTerm<'_>> = run.logs.iter().flat_map(|log| terms(run, log, from, to)).collect();
    terms.sort_by_key(|term| term.from);
    let others = terms.len().saturating_sub(TERMS_MAX);
    let mut words: Vec<String> = terms.iter().take(TERMS_MAX).map(LeaderTerm::words).collect();
    if 0 < others {
        words.push(format!("and {others} more"));
    }
    let is_told = finding.seen == EvidenceSource::ByClients && !words.is_empty();
    is_told.then(|| format!("Primary from {from} to {to}: {}.", words.join(", ")))
}

/// The times between `from` and `to` in which the node of `log` considered itself primary and was alive.
fn terms<'a>(run: &Run, log: &'a NodeLog, from: Moment, to: Moment) -> Vec<LeaderTerm<'a>> {
    let term = |from| LeaderTerm { node: &log.name, from, until: String::new() };
    let is_up = since(run, &log.name, FaultRecord::is_kill, from).is_none();
    let mut past = Vec::new();
    let mut current = (is_up && log.leads(from)).then(|| term(None));
    for (at, change) in changes(run, log).into_iter().filter(|(at, _)| from < *at && *at <= to) {
        let until = match change {
            Change::Leads => {
                current.get_or_insert_with(|| term(Some(at)));
                continue;
            }
            Change::Follows => format!(" until {at}"),
            Change::Killed => format!(" until it was killed at {at}"),
        };
        past.extend(current.take().map(|term| LeaderTerm { until, ..term }));
    }
    past.into_iter().chain(current).collect()
}

/// What the node logged about its role, and when it was killed, in chronological order.
fn changes(run: &Run, log: &NodeLog) -> Vec<(Moment, Change)> {
    let noted = log.notable().filter_map(|event| match event.position(&log.name) {
        Some(position) if position.leads() => Some((event.at, Change::Leads)),
        None if event.name != "started" => None,
        _ => Some((event.at, Change::Follows)),
    });
    let kills = run.results.applied_faults().filter(|fault| fault.is_kill() && fault.hits(&log.name));
    let mut changes: Vec<_> = noted.chain(kills.map(|kill| (kill.begin(), Change::Killed))).collect();
    changes.sort_by_key(|(at, _)| *at);
    changes
}

impl LeaderTerm<'_> {
    /// `n1 from 2.500 s until it was killed at 3.200 s`.
    fn words(&self) -> String {
        let from = self.from.map_or_else(String::new, |from| format!(" from {from}"));
        format!("{}{from}{}", self.node, self.until)
    }
}
