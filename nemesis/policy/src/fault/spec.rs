//! The targets a fault takes and the nodes it needs: one row for each fault. All checks and random schedules follow from these rows.

use crate::roster::Roster;
use crate::target::Target;

/// The targets a fault takes and the nodes it needs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Spec {
    /// The targets it takes; the first is the default.
    pub(crate) targets: &'static [Target],
    /// The most nodes that may be named as the target instead; 0 for none.
    pub(crate) named_max: usize,
    /// The targets of random schedules: one target of each row, and every row once before any row comes again.
    pub(crate) drawn: &'static [&'static [Target]],
    /// The fewest replicas and services together.
    pub(crate) members_min: usize,
    pub(crate) replicas_min: usize,
    pub(crate) reserve_min: usize,
    pub(crate) services_min: usize,
}

impl Spec {
    /// Takes any number of named nodes, and needs nothing.
    pub(crate) const UNBOUND: Self = Self {
        targets: &[],
        named_max: usize::MAX,
        drawn: &[],
        members_min: 0,
        replicas_min: 0,
        reserve_min: 0,
        services_min: 0,
    };

    /// Whether the fault can be done to `target` in a system of these nodes; if not, what it needs instead.
    pub(crate) fn fits(&self, target: &Target, roster: &Roster) -> Result<(), String> {
        self.takes(target)?;
        let services_min = self.services_min.max(usize::from(*target == Target::Services));
        for (min, has, what) in [
            (self.members_min, roster.members().len(), "nodes"),
            (self.replicas_min, roster.replicas.len(), "replicas"),
            (self.reserve_min, roster.reserve.len(), "node in reserve"),
            (services_min, roster.services.len(), "service"),
        ] {
            if has < min {
                return Err(format!("needs {min} {what}; this system has {has}"));
            }
        }
        Ok(())
    }

    /// Whether it takes `target` at all; if not, what it takes instead.
    pub(crate) fn takes(&self, target: &Target) -> Result<(), String> {
        match target {
            Target::Named(nodes) | Target::Relative { nodes, .. }
                if 0 < self.named_max && self.named_max < nodes.len() =>
            {
                Err(format!(
                    "takes a list of nodes no longer than {}; this one has {}",
                    self.named_max,
                    nodes.len()
                ))
            }
            Target::Named(_) | Target::Relative { .. } if 0 < self.named_max => Ok(()),
            Target::ThatNode if self.targets.contains(&Target::One) => Ok(()),
            word if self.targets.contains(word) => Ok(()),
            other => {
                let mut known: Vec<String> = self.targets.iter().map(Target::to_string).collect();
                known.extend((0 < self.named_max).then(|| "a list of nodes".to_owned()));
                Err(format!("takes the target {}, not {other}", known.join(", ")))
            }
        }
    }
}
