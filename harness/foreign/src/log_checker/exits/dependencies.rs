//! Finds the times in which a node could not count on the services that it needs.
//!
//! Many applications do not say what they need. So a service may need every other role that does not start `after` it, and stock
//! software needs only other stock software and what it names in `after`.

use std::ops::Range;

use nemesis_policy::Effect;
use nemesis_policy::fault::FaultFamily;
use record::fault::{CLIENTS, FaultRecord};
use record::text::duration::nanos;
use replication::NodeId;

use super::{Circumstances, Exits, mentions};
use crate::crash::Sequel;
use crate::manifest::{Manifest, Service};

/// A program may need this long to notice an outage that has ended.
const NOTICE_DELAY_NS_MAX: u64 = 2_000_000_000;

/// A program may use a dead connection much later, and a database refuses queries while it recovers. An error with one of these words is
/// put down to an outage for as long as the system may take to recover.
const CONNECTION_WORDS: [&str; 12] = [
    "connect",
    "socket",
    "brokenpipe",
    "timeout",
    "timedout",
    "deadline",
    "eof",
    "closed",
    "goneaway",
    "unavailable",
    "loading",
    "startingup",
];

pub(super) struct Outages<'a> {
    manifest: &'a Manifest,
    all: Vec<Outage>,
}

/// A time in which a node did not work as usual, or could not be reached.
struct Outage {
    node: NodeId,
    during: Range<u64>,
    scope: Scope,
}

/// Who may miss a service because of an outage.
#[derive(Clone, Copy)]
enum Scope {
    /// The node was down, so only those who need it.
    Callers,
    /// Also the node itself, whose connections and leases may have expired.
    CallersAndNode,
    /// A partition such as a ring also separates nodes that it does not name.
    Everybody,
}

impl<'a> Outages<'a> {
    pub(super) fn of(exits: &Exits, circumstances: Circumstances<'a>) -> Self {
        let next_ready = |node: NodeId, t: u64| {
            exits.ready.get(&node).into_iter().flatten().copied().find(|ready| t < *ready).unwrap_or(u64::MAX)
        };
        let mut all = Vec::new();
        for fault in circumstances.faults.iter().filter(|fault| fault.skipped.is_none()) {
            let scope = if fault.belongs_to(FaultFamily::Partition) && !cuts_only_its_nodes(fault) {
                Scope::Everybody
            } else if fault.is_kill() {
                Scope::Callers
            } else {
                Scope::CallersAndNode
            };
            for &node in fault.nodes.iter().filter(|node| node.as_str() != CLIENTS) {
                let mut during = circumstances.during(fault);
                if fault.effects().restarts_node() {
                    during.end = during.end.max(next_ready(node, during.start));
                }
                all.push(Outage { node, during, scope });
            }
        }
        for exit in exits.exits.iter().filter(|exit| exit.event.sequel == Sequel::Restarted) {
            let during = exit.t..next_ready(exit.node, exit.t);
            all.push(Outage { node: exit.node, during, scope: Scope::Callers });
        }
        Self { manifest: circumstances.manifest, all }
    }

    /// Whether one of them gave `node` a reason to exit at `t` with these last `words`.
    pub(super) fn explain(&self, node: NodeId, t: u64, words: &str) -> bool {
        let manifest = self.manifest;
        let service = manifest.service_of(node);
        let has_needs = manifest.services.iter().any(|other| needs(manifest, service, other));
        let delay = if mentions(words, &CONNECTION_WORDS) {
            NOTICE_DELAY_NS_MAX.max(nanos(manifest.recovers_within.0))
        } else {
            NOTICE_DELAY_NS_MAX
        };
        let is_recent =
            |outage: &&Outage| outage.during.start < t && t.saturating_sub(delay) < outage.during.end;
        self.all.iter().filter(is_recent).any(|outage| match outage.scope {
            Scope::Everybody => has_needs,
            Scope::CallersAndNode if outage.node == node => has_needs,
            Scope::Callers | Scope::CallersAndNode => {
                needs(manifest, service, manifest.service_of(outage.node))
            }
        })
    }
}

/// Whether each link that a `partition` has cut ends at one of the nodes that it names.
fn cuts_only_its_nodes(partition: &FaultRecord) -> bool {
    partition.impact.as_ref().is_some_and(|impact| match impact.effect {
        Effect::CutOff(_) | Effect::Isolated | Effect::Deaf(_) | Effect::Unheard(_) => true,
        Effect::Split { .. }
        | Effect::Ring(_)
        | Effect::Bridge { .. }
        | Effect::Link { .. }
        | Effect::Clock(_) => false,
    })
}

/// Whether `service` may call `other`.
fn needs(manifest: &Manifest, service: &Service, other: &Service) -> bool {
    if service.role() == other.role() || other.lifetime.must_end() {
        return false;
    }
    starts_after(manifest, service, other)
        || (!starts_after(manifest, other, service) && (other.stock || !service.stock))
}

/// Whether `service` waits for `other`, perhaps through further services.
fn starts_after(manifest: &Manifest, service: &Service, other: &Service) -> bool {
    let mut waiting = vec![service];
    let mut remaining = Vec::from_iter(&manifest.services);
    while let Some(next) = waiting.pop() {
        let is_awaited =
            |it: &Service| next.after.keys().any(|name| it.name.as_ref() == Some(name) || it.role() == name);
        if is_awaited(other) {
            return true;
        }
        waiting.extend(remaining.extract_if(.., |it| is_awaited(it)));
    }
    false
}
