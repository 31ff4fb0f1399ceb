//! The log of each replica, as far as it was durable when the replica logged its events.
//!
//! Each slot is identified by the digest of the log up to it. If two logs have equal digests at a slot, they are equal up to there.
//!
//! A replica can die after an entry is durable but before it has logged the event. After the restart only the end of its log is known. Such
//! *unreported* entries are found by following the logs of other replicas back from there, or else by their view: a view has one log.

use std::collections::BTreeMap;
use std::fmt;

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;
use replication::service::Digest;
use systems::Slot;
use systems::vr::View;
use systems::vr::event::Logged;

/// An entry of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Entry {
    pub(super) slot: Slot,
    /// Digest of the log up to this entry.
    pub(super) prefix: Digest,
}

/// Where a log ends. The greater one is the newer log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogEnd {
    /// The last view in which the replica was normal.
    pub(super) view: View,
    pub(super) slot: Slot,
}

/// A snapshot that replaces the log of a replica up to an entry.
#[derive(Debug, Clone, Copy)]
pub(super) struct Snapshot {
    pub(super) base: Entry,
    /// Digest of the state after it.
    pub(super) state: Digest,
}

/// The logs of all replicas.
#[derive(Debug, Clone, Default)]
pub(super) struct Logs {
    logs: BTreeMap<NodeId, Log>,
    /// The different entries that any log had in a slot, each with the digest of the log before it.
    links: BTreeMap<Slot, Vec<Link>>,
    /// All replicas have applied the slots before this one.
    first: Slot,
}

#[derive(Debug, Clone)]
struct Log {
    end: LogEnd,
    /// Digest of the log up to each slot, as far as it is known and still needed.
    prefixes: BTreeMap<Slot, Digest>,
    has_unreported: bool,
    /// A snapshot that was received but is not installed yet.
    snapshot: Option<Snapshot>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Link {
    prefix: Digest,
    parent: Digest,
}

impl Logs {
    /// `node` started with a log that ends with `last`, and was normal in `view`.
    pub(super) fn start(&mut self, node: NodeId, view: View, last: Entry, findings: &mut Findings) {
        let end = LogEnd { view, slot: last.slot };
        let former = self.logs.remove(&node);
        if let Some(lost) = former.as_ref().and_then(|former| former.lost_by(end, last)) {
            let sentence =
                format!("{node} restarted with a log that ends at {end}, but before the restart {lost}");
            findings.add(AnomalyKind::Forgotten, [node], sentence);
        }
        let path = self.path(last);
        // The path must go back to the first slot that still matters.
        let is_known = last.slot == Slot::ZERO || path.keys().next().is_some_and(|slot| *slot <= self.first);
        let kept = former.filter(|former| !is_known && former.end.view == view);
        let mut prefixes = kept.map_or_else(BTreeMap::new, |former| former.prefixes);
        prefixes.extend(path);
        prefixes.insert(last.slot, last.prefix);
        self.logs.insert(node, Log { end, prefixes, has_unreported: !is_known, snapshot: None });
    }

    /// `node` received a snapshot. It replaces the log as soon as the replica installs a view.
    pub(super) fn receive_snapshot(&mut self, node: NodeId, snapshot: Snapshot) {
        self.log(node).snapshot = Some(snapshot);
    }

    /// The snapshot that `node` has received but not installed.
    pub(super) fn snapshot(&self, node: NodeId) -> Option<Snapshot> {
        self.logs.get(&node)?.snapshot
    }

    /// `node` installed the log of `view`: it kept its own log through `after` and replaced the rest by `entries`.
    pub(super) fn install(
        &mut self,
        node: NodeId,
        view: View,
        after: Slot,
        entries: &[Logged],
        findings: &mut Findings,
    ) {
        let log = self.log(node);
        let former = std::mem::replace(&mut log.end.view, view);
        let lost = log.end.slot.since(after.plus(entries.len()));
        if former == view && 0 < lost {
            let sentence =
                format!("{node} lost the last {lost} entries of its log of view {view} in that view");
            findings.add(AnomalyKind::Forgotten, [node], sentence);
        }
        if let Some(Snapshot { base, .. }) = log.snapshot.take() {
            log.end.slot = base.slot;
            log.prefixes = BTreeMap::from([(base.slot, base.prefix)]);
            log.has_unreported = false;
        }
        let last = log.end.slot;
        if last < after {
            let sentence = format!(
                "{node} installed the entries of view {view} after slot {after} although its log ended at slot {last}"
            );
            findings.add(AnomalyKind::Hole, [node], sentence);
        }
        self.extend(node, after, entries);
    }

    /// `node` entered a new epoch, whose first view is `view`. If its log ends where the epoch starts, it is now the log of that view.
    /// Otherwise the replica installs another log later.
    pub(super) fn enter_epoch(&mut self, node: NodeId, view: View, start: Entry) {
        let log = self.log(node);
        // The digest was removed from memory if all other replicas are far ahead.
        let prefix = log.prefixes.get(&start.slot);
        let ends_there = log.end.slot == start.slot && prefix.is_none_or(|prefix| *prefix == start.prefix);
        if ends_there {
            log.end.view = view.max(log.end.view);
        }
    }

    /// `node` appended `entries` of `view` after slot `after`.
    pub(super) fn append(
        &mut self,
        node: NodeId,
        view: View,
        after: Slot,
        entries: &[Logged],
        findings: &mut Findings,
    ) {
        let LogEnd { view: own, slot: last } = self.log(node).end;
        if last != after {
            let sentence =
                format!("{node} appended entries after slot {after} although its log ended at slot {last}");
            findings.add(
                if last < after { AnomalyKind::Hole } else { AnomalyKind::Forgotten },
                [node],
                sentence,
            );
        }
        if own != view {
            let sentence = format!("{node} appended entries of view {view} to its log of view {own}");
            findings.add(AnomalyKind::OutOfTurn, [node], sentence);
        }
        self.extend(node, after, entries);
    }

    /// Where the log of `node` ends. `None` if it never started.
    pub(super) fn end(&self, node: NodeId) -> Option<LogEnd> {
        self.logs.get(&node).map(|log| log.end)
    }

    pub(super) fn last(&self, node: NodeId) -> Slot {
        self.end(node).map_or(Slot::ZERO, |end| end.slot)
    }

    /// Digest of the log of `node` up to `slot`, if known.
    pub(super) fn prefix(&self, node: NodeId, slot: Slot) -> Option<Digest> {
        self.logs.get(&node)?.prefixes.get(&slot).copied()
    }

    /// Replicas that have an unreported entry of `view` in `slot`.
    pub(super) fn unreported_holders(&self, view: View, slot: Slot) -> Vec<NodeId> {
        let holders = self.logs.iter().filter(|(_, log)| {
            log.has_unreported
                && log.end.view == view
                && slot <= log.end.slot
                && !log.prefixes.contains_key(&slot)
        });
        holders.map(|(node, _)| *node).collect()
    }

    /// Replicas whose log is of a later view than `view` but ends before `slot`, each with the view of its log.
    pub(super) fn shorter_in_later_views(&self, view: View, slot: Slot) -> Vec<(NodeId, View)> {
        let short = self.logs.iter().filter(|(_, log)| view < log.end.view && log.end.slot < slot);
        short.map(|(node, log)| (*node, log.end.view)).collect()
    }

    /// Removes what is known of the slots before `slot`, which all replicas have applied.
    pub(super) fn remove_before(&mut self, slot: Slot) {
        self.first = slot;
        self.links = self.links.split_off(&slot);
        for log in self.logs.values_mut() {
            log.prefixes = log.prefixes.split_off(&slot);
        }
    }

    fn log(&mut self, node: NodeId) -> &mut Log {
        self.logs.entry(node).or_insert_with(|| Log {
            end: LogEnd { view: View::FIRST, slot: Slot::ZERO },
            prefixes: BTreeMap::from([(Slot::ZERO, Digest::default())]),
            has_unreported: false,
            snapshot: None,
        })
    }

    /// Replaces what follows `after` in the log of `node` by `entries`.
    fn extend(&mut self, node: NodeId, after: Slot, entries: &[Logged]) {
        let log = self.log(node);
        while log.prefixes.last_key_value().is_some_and(|(slot, _)| after < *slot) {
            log.prefixes.pop_last();
        }
        log.end.slot = after.plus(entries.len());
        let mut parent = log.prefixes.get(&after).copied();
        for (slot, entry) in after.next().run(entries.len()).zip(entries) {
            let prefix = entry.prefix;
            self.log(node).prefixes.insert(slot, prefix);
            if let Some(parent) = parent {
                self.link(slot, Link { prefix, parent });
            }
            parent = Some(prefix);
        }
    }

    fn link(&mut self, slot: Slot, link: Link) {
        let links = self.links.entry(slot).or_default();
        if !links.contains(&link) {
            links.push(link);
        }
    }

    /// The log that ends with `last`, as far back as it is known. Empty if no replica ever logged this entry.
    fn path(&self, last: Entry) -> BTreeMap<Slot, Digest> {
        let mut prefixes = BTreeMap::new();
        let Entry { mut slot, mut prefix } = last;
        while let Some(link) = self.find_link(slot, prefix) {
            prefixes.insert(slot, prefix);
            (slot, prefix) = (Slot(slot.0.saturating_sub(1)), link.parent);
            prefixes.insert(slot, prefix);
        }
        prefixes
    }

    fn find_link(&self, slot: Slot, prefix: Digest) -> Option<&Link> {
        self.links.get(&slot)?.iter().find(|link| link.prefix == prefix)
    }
}

impl Log {
    /// What this log had that is missing after a restart. A later view may have replaced anything that was not committed.
    fn lost_by(&self, end: LogEnd, last: Entry) -> Option<String> {
        if self.end.view < end.view {
            None
        } else if end < self.end {
            Some(format!("it ended at {}", self.end))
        } else {
            let has_other = self.prefixes.get(&last.slot).is_some_and(|prefix| *prefix != last.prefix);
            has_other.then(|| format!("it had another entry in slot {}", last.slot))
        }
    }
}

impl fmt::Display for LogEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "slot {} of view {}", self.slot, self.view)
    }
}
