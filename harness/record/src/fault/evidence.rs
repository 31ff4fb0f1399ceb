//! Which nemeses the faults of a run have tested. The judge of a run and the verdict of a search share this rule.

use std::collections::BTreeSet;

use nemesis_policy::{FaultFamily, Nemesis, Selection, catalogue};

use super::{FaultRecord, NoEffect};
use crate::results::{Results, VerdictKind};

/// The names of the nemeses with a fault that has touched the system. A family counts even if the run was asked only for a part of it.
pub fn effective_nemeses(results: &Results) -> BTreeSet<String> {
    let injected = Vec::from_iter(results.injected().filter(|fault| !fault.is_final()));
    // The judge accepts a run without any effect only if the nodes need not communicate. A search can then ask for no more.
    let needs_no_effect =
        results.verdict == VerdictKind::Valid && why_without_effect(&injected, &injected).is_some();
    let is_effective = |nemesis: &&Nemesis| {
        let own = faults_of(nemesis, &injected);
        !own.is_empty() && (needs_no_effect || why_without_effect(&own, &injected).is_none())
    };
    let named: Selection = results.nemesis.join(",").parse().unwrap_or_default();
    let families = catalogue().iter().filter(|nemesis| nemesis.is_family());
    families
        .chain(named.nemeses().iter().copied())
        .filter(is_effective)
        .map(|nemesis| nemesis.name.to_owned())
        .collect()
}

pub fn faults_of<'a>(nemesis: &Nemesis, faults: &[&'a FaultRecord]) -> Vec<&'a FaultRecord> {
    let is_own = |fault: &&FaultRecord| {
        if nemesis.is_family() {
            fault.belongs_to(nemesis.family)
        } else {
            nemesis.name == fault.fault
                || nemesis.attacks.iter().any(|attack| attack.fault.name() == fault.fault)
        }
    };
    faults.iter().copied().filter(is_own).collect()
}

/// Why none of `faults` has touched the system. `None` if one has, or if there is none.
///
/// A power loss without unsynced data does not make up for one at which there was some, unless one of `all` faults has dropped data.
pub fn why_without_effect(faults: &[&FaultRecord], all: &[&FaultRecord]) -> Option<NoEffect> {
    let has_kept_all = all.iter().any(|fault| fault.no_effect == Some(NoEffect::NothingDropped))
        && !all.iter().any(|fault| fault.has_dropped_data());
    let why = |fault: &&FaultRecord| {
        if has_kept_all && fault.belongs_to(FaultFamily::Power) {
            Some(NoEffect::NothingDropped)
        } else {
            fault.no_effect
        }
    };
    faults.iter().map(why).collect::<Option<Vec<_>>>()?.first().copied()
}
