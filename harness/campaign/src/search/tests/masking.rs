//! A fault that always causes a failure must not hide what the other faults of its sets would show.

use nemesis_policy::FaultFamily::{self, Action, Kill, Membership, Packet, Partition, Power, Upgrade};
use record::exit_code::{UNKNOWN, VALID};
use record::results::Cause;

use super::{plan, runs_with, search};
use crate::plan::Cell;
use crate::search::Search;

const OPERATED: &str = "actions.compact = 'c'\nupgrade.run = 'c'\nmembership = { join = 'j', leave = 'l' }";
const ONE_START: &str = "world = 'sim'\nworkload = 'append'\nnodes = 3";

fn has_any(cell: &Cell, families: &[FaultFamily]) -> bool {
    families.iter().any(|family| cell.faults.contains(*family))
}

#[test]
fn the_faults_of_the_operator_soon_run_alone_if_crashes_and_partitions_always_fail() {
    let plan = plan(OPERATED, ONE_START);
    let summary =
        search(&plan, 20, |cell| has_any(cell, &[Kill, Power, Partition]).then_some(Cause::Violation));
    for family in [Action, Membership, Upgrade] {
        assert_ne!(runs_with(&summary, |cell| cell.faults.is_only(family)), 0, "{family}");
    }
}

#[test]
fn a_crash_follows_the_actions_before_any_set_is_repeated_although_every_kill_fails() {
    let plan = plan(OPERATED, ONE_START);
    let has_both = |cell: &Cell| cell.faults.contains(Action) && has_any(cell, &[Kill, Power]);
    for runs in 1..40 {
        let summary = search(&plan, runs, |cell| has_any(cell, &[Kill, Power]).then_some(Cause::Violation));
        let is_repeated = |cell: &Cell| 1 < runs_with(&summary, |other| other.faults == cell.faults);
        assert!(
            0 < runs_with(&summary, has_both) || !plan.goals.cells.iter().any(is_repeated),
            "after {runs} runs"
        );
    }
}

#[test]
fn upgraded_nodes_are_killed_although_every_other_kill_fails() {
    let plan = plan("upgrade.run = 'c'", ONE_START);
    let has_both = |cell: &Cell| cell.faults.contains(Upgrade) && cell.faults.contains(Kill);
    let summary =
        search(&plan, 100, |cell| (has_any(cell, &[Kill]) && !has_both(cell)).then_some(Cause::Violation));
    assert!(5 <= runs_with(&summary, has_both), "{}", runs_with(&summary, has_both));
}

#[test]
fn a_set_keeps_its_time_although_one_of_its_faults_always_causes_another_failure() {
    let plan = plan(OPERATED, ONE_START);
    let is_set = |cell: &Cell| cell.settings.nemesis == "membership,partition,packet";
    let usual = runs_with(&search(&plan, 100, |_| None), is_set);
    let failing = search(&plan, 100, |cell| has_any(cell, &[Partition]).then_some(Cause::Violation));
    assert!(4 <= usual, "{usual}");
    assert!(usual <= runs_with(&failing, is_set) + 1, "{} of {usual}", runs_with(&failing, is_set));
}

#[test]
fn the_first_run_of_an_operator_fault_has_crashes_if_those_pass() {
    let summary = search(&plan(OPERATED, ONE_START), 8, |_| None);
    for family in [Action, Membership, Upgrade] {
        assert_eq!(runs_with(&summary, |cell| cell.faults.contains(family) && cell.faults.contains(Kill)), 1);
        assert_eq!(runs_with(&summary, |cell| cell.faults.is_only(family)), 0, "{family}");
    }
}

#[test]
fn the_other_faults_of_a_set_are_tried_without_a_power_loss_that_always_fails() {
    let plan = plan(OPERATED, ONE_START);
    let summary = search(&plan, 12, |cell| has_any(cell, &[Power]).then_some(Cause::Violation));
    assert_eq!(runs_with(&summary, |cell| has_any(cell, &[Power])), 1);
    for family in [Action, Membership, Packet] {
        assert_ne!(runs_with(&summary, |cell| has_any(cell, &[family])), 0, "{family}");
    }
}

#[test]
fn a_new_fault_runs_beside_as_few_failing_ones_as_possible() {
    let plan = plan(OPERATED, &format!("{ONE_START}\nnemesis = 'membership,kill,power'"));
    let summary = search(&plan, 3, |cell| has_any(cell, &[Power]).then_some(Cause::Violation));
    assert_eq!(runs_with(&summary, |cell| cell.settings.nemesis == "membership,kill"), 1);
}

#[test]
fn a_fault_that_has_run_only_beside_an_excused_failure_is_not_tested() {
    let known = "[[known]]\nsignature = 'kv/violation'\nuntil = '2999-01-01'";
    let plan = plan(OPERATED, &format!("{ONE_START}\nnemesis = 'upgrade,kill'\n{known}"));
    let with_both = |cell: &Cell| (cell.settings.nemesis == "upgrade,kill").then_some(Cause::Violation);
    let short = search(&plan, 2, with_both);
    assert_eq!(short.exit_code, UNKNOWN, "{:?}", short.reasons);
    assert!(short.unfulfilled[0].result.contains("has failed: upgrade;"), "{:?}", short.unfulfilled);
    assert_eq!(search(&plan, 3, with_both).exit_code, VALID);

    let has_run = std::cell::Cell::new(false);
    let first_is_unknown = |cell: &Cell| {
        let is_first = cell.faults.is_only(Upgrade) && !has_run.replace(true);
        with_both(cell).or(is_first.then_some(Cause::Vacuous))
    };
    let hidden_after = |count| {
        has_run.set(false);
        let total = search(&plan, count, first_is_unknown).total;
        Search::all(&plan, &total)[0].hidden_nemeses(&plan, &total)
    };
    assert_eq!(hidden_after(3), [Upgrade.into()]);
    assert_eq!(hidden_after(4), []);
}
