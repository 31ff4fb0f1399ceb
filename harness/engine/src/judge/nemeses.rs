//! Compares the faults that were asked for with those that touched the system.

use nemesis_policy::fault::ACTION_PREFIX;
use nemesis_policy::runbook::DescribedAction;
use nemesis_policy::{FaultFamily, Nemesis, catalogue};
use record::fault::evidence::{faults_of, why_without_effect};
use record::fault::{FaultRecord, NoEffect};
use record::results::Gap;
use report::wording::CoverageGap;

use super::Facts;

/// What the faults of a run leave untested.
pub(super) fn gaps(facts @ Facts { test, observations, .. }: Facts<'_>) -> Vec<Gap> {
    if test.shrunk {
        return Vec::new();
    }
    let injected = Vec::from_iter(
        observations.faults.iter().filter(|fault| fault.skipped.is_none() && !fault.is_final()),
    );
    let mut gaps = Vec::from_iter(no_effective_fault(facts, &injected));
    gaps.extend(untriggered(facts));
    // Each simulated run of a built-in system draws only some of the names, on purpose.
    if test.had_processes() && gaps.is_empty() {
        let is_requested = |nemesis: &&Nemesis| test.nemesis.has(nemesis.name);
        gaps.extend(catalogue().iter().filter(is_requested).filter_map(|nemesis| unused(nemesis, &injected)));
    }
    gaps.extend(failed_actions(facts, &injected));
    gaps.extend(partial_upgrade(facts, &injected));
    gaps
}

/// The actions that were asked for and never succeeded.
fn failed_actions(Facts { test, .. }: Facts<'_>, injected: &[&FaultRecord]) -> Vec<Gap> {
    let gap = |action: &DescribedAction| {
        let name = action.name.as_str();
        let runs = Vec::from_iter(injected.iter().filter(|fault| fault.action_name() == Some(name)));
        let is_named = |nemesis: &&Nemesis| {
            nemesis.name == FaultFamily::Action.name()
                || nemesis.name.strip_prefix(ACTION_PREFIX) == Some(name)
        };
        let is_requested = !runs.is_empty() || test.nemesis.nemeses().iter().any(is_named);
        let failure = runs.last().map(|run| run.seen_instead.as_deref().unwrap_or("the run ended first"));
        (is_requested && runs.iter().all(|run| !run.verified))
            .then(|| CoverageGap::FailedAction { name, failure }.minor())
    };
    test.system.roster.runbook.actions.iter().filter_map(gap).collect()
}

/// The replicas that an upgrade has not reached. One that has joined again since then has the new version too.
///
/// If it has reached none, the new version has never run, whatever other faults there were.
fn partial_upgrade(Facts { test, .. }: Facts<'_>, injected: &[&FaultRecord]) -> Option<Gap> {
    let mut old = test.system.roster.replicas.clone();
    let Some(first) = injected.iter().position(|fault| fault.is_upgrade() && fault.verified) else {
        let is_requested = test.nemesis.has_family(FaultFamily::Upgrade);
        return is_requested.then(|| CoverageGap::PartialUpgrade(&old).essential());
    };
    for fault in &injected[first..] {
        if fault.verified && (fault.is_upgrade() || fault.belongs_to(FaultFamily::Membership)) {
            old.retain(|node| !fault.nodes.contains(node));
        }
    }
    (!old.is_empty()).then(|| CoverageGap::PartialUpgrade(&old).minor())
}

fn no_effective_fault(Facts { test, .. }: Facts<'_>, injected: &[&FaultRecord]) -> Option<Gap> {
    let why = why_without_effect(injected, injected)?;
    let gap = CoverageGap::NoEffectiveFault(why);
    let is_drawn = !test.nemesis.is_empty();
    let is_expected = why == NoEffect::NoTraffic && is_drawn && test.system.may_never_communicate;
    Some(if is_expected { gap.minor() } else { gap.essential() })
}

/// The first fault of a given schedule whose event did not happen. The summary counts the others.
///
/// It is essential only if no trigger has fired. The schedule may be one that was drawn for another run, and most of those triggers are
/// guesses.
fn untriggered(Facts { test, observations, .. }: Facts<'_>) -> Option<Gap> {
    if !test.nemesis.is_empty() {
        return None;
    }
    let missed = observations.faults.iter().find(|fault| fault.no_effect == Some(NoEffect::NoEvent))?;
    let gap = CoverageGap::UntriggeredFault(missed);
    Some(if observations.has_triggered { gap.minor() } else { gap.essential() })
}

fn unused(nemesis: &Nemesis, injected: &[&FaultRecord]) -> Option<Gap> {
    let own = faults_of(nemesis, injected);
    if own.is_empty() {
        return Some(CoverageGap::UnusedNemesis(nemesis.name).minor());
    }
    why_without_effect(&own, injected).map(|why| CoverageGap::IneffectiveNemesis(nemesis.name, why).minor())
}

#[cfg(test)]
mod tests {
    use contract::observations::Observations;
    use histories::History;
    use nemesis_policy::NodeLoss;
    use nemesis_policy::disk::PowerLoss;
    use record::fault::NoEffect::{NoEvent, NoTraffic, NothingDropped};
    use replication::NodeId;

    use super::*;
    use crate::Test;
    use crate::config::test::WorldKind;

    fn fault(family: &str, fault: &str, no_effect: Option<NoEffect>) -> FaultRecord {
        let skipped = (no_effect == Some(NoEvent)).then(|| "no event".to_owned());
        FaultRecord {
            family: family.to_owned(),
            fault: fault.to_owned(),
            no_effect,
            skipped,
            ..FaultRecord::default()
        }
    }

    /// Checks the gaps of a real run with these `nemeses` and `faults`. An essential one begins with `!`.
    #[track_caller]
    fn check(nemeses: &[&str], faults: &[FaultRecord], expected: &[&str]) {
        let nemesis = Vec::from_iter(nemeses.iter().map(|name| (*name).to_owned())).try_into().unwrap();
        let test = &Test { nemesis, world: WorldKind::Real, ..crate::fixtures::judged("pb") };
        let history = &History::builder().finish();
        let observations = &Observations { faults: faults.to_vec(), ..Observations::default() };
        let shown = |gap: Gap| format!("{}{gap}", if gap.essential { "!" } else { "" });
        assert_eq!(
            Vec::from_iter(gaps(Facts { test, history, observations }).into_iter().map(shown)),
            expected
        );
    }

    #[test]
    fn a_name_without_a_fault_is_a_gap() {
        check(
            &["partition", "pause", "kill", "one", "bridge"],
            &[
                fault("partition", "one", None),
                fault("pause", "pause", Some(NoEvent)),
                fault("kill", "final-kill", None),
            ],
            &["the nemesis `pause`", "the nemesis `kill`", "the nemesis `bridge`"],
        );
    }

    #[test]
    fn a_partition_counts_only_if_it_stopped_traffic() {
        let idle = || fault("partition", "one", Some(NoTraffic));
        check(
            &["partition"],
            &[idle(), fault("kill", "final-kill", None)],
            &["!a fault that touches the system (nothing was sent over the affected links)"],
        );
        check(
            &["partition", "kill"],
            &[idle(), fault("kill", "kill", None)],
            &["the nemesis `partition` (nothing was sent over the affected links)"],
        );
        check(&["partition"], &[idle(), fault("partition", "one", None)], &[]);
    }

    #[test]
    fn no_other_fault_makes_up_for_an_upgrade() {
        let faults = [fault("kill", "kill", None)];
        let expected = ["the nemesis `upgrade`", "!an upgrade of every node (none of n1, n2, n3)"];
        check(&["kill", "upgrade"], &faults, &expected);
    }

    #[test]
    fn a_power_loss_must_drop_data_if_there_was_unsynced_data() {
        let power = |no_effect| fault("power", "power", no_effect);
        let loss = PowerLoss { omitted: 1, ..PowerLoss::default() };
        let losses = vec![NodeLoss { node: NodeId::replica(1), loss, before_recovery: None }];
        check(&["power"], &[power(None)], &[]);
        check(
            &["power"],
            &[power(None), power(Some(NothingDropped))],
            &["!a fault that touches the system (all unsynced data survived every power loss)"],
        );
        check(&["power"], &[power(Some(NothingDropped)), FaultRecord { losses, ..power(None) }], &[]);
    }

    #[test]
    fn a_trigger_of_a_users_schedule_must_fire() {
        let faults = [fault("kill", "kill", None), fault("pause", "pause", Some(NoEvent))];
        check(&[], &faults, &["!fault 0 (pause) of the schedule (no event)"]);
        check(&["kill"], &faults, &[]);
    }
}
