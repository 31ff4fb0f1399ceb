//! Each view has one primary, and each ballot one leader: one incarnation of one node (I1).

use std::collections::BTreeMap;
use std::fmt::Display;

use contract::oracle::Findings;
use histories::AnomalyKind;

use super::instance::Instance;

/// The first instance that acted as leader of each view.
#[derive(Debug, Clone)]
pub(super) struct Leaders<V> {
    /// What the protocol calls it: `primary of view`.
    role: &'static str,
    leaders: BTreeMap<V, Instance>,
}

impl<V: Copy + Ord + Display> Leaders<V> {
    pub(super) const fn new(role: &'static str) -> Self {
        Self { role, leaders: BTreeMap::new() }
    }

    /// `instance` did what only the leader of `view` may do.
    pub(super) fn act(&mut self, view: V, instance: Instance, findings: &mut Findings) {
        let first = *self.leaders.entry(view).or_insert(instance);
        if first != instance {
            let node = instance.node;
            let role = self.role;
            let other = instance.refer_to(first);
            let sentence = format!("{node} acted as {role} {view} although {other} had done so before");
            findings.add(AnomalyKind::TwoPrimaries, [node, first.node], sentence);
        }
    }
}
