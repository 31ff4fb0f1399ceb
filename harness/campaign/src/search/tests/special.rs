//! The cells of churn, bursts, stalls and actions, and of real runs among simulated ones.

use std::collections::BTreeSet;

use nemesis_policy::{Branching, Crashes, FaultFamily};
use record::exit_code::VALID;
use record::results::Cause;
use trials::config::settings::Concurrency;

use super::{foci, is_simulated, plan, plan_with_long_runs, runs_with, search, search_without};
use crate::plan::Cell;
use crate::search::long_runs::LongRun;

fn has_churn(cell: &Cell) -> bool {
    cell.long_run == Some(LongRun::Churn)
}

#[test]
fn churn_gets_most_of_a_short_search_and_less_of_a_long_one() {
    let plan = plan_with_long_runs("", "");
    let share = |runs| runs_with(&search(&plan, runs, |_| None), has_churn) as f64 / runs as f64;
    assert_eq!(share(1), 0.0);
    assert!((0.6..0.8).contains(&share(20)), "{}", share(20));
    assert!((0.25..0.45).contains(&share(300)), "{}", share(300));
}

#[test]
fn a_search_is_valid_although_churn_never_tests_anything_and_soon_stops_trying() {
    let summary = search(&plan_with_long_runs("", ""), 300, |cell| has_churn(cell).then_some(Cause::Vacuous));
    assert_eq!(summary.exit_code, VALID);
    assert!(runs_with(&summary, has_churn) <= 10, "{}", runs_with(&summary, has_churn));
}

#[test]
fn outages_come_early_if_churn_has_served_nobody() {
    let plan = plan_with_long_runs("", "");
    let outages = |cause: Option<Cause>| {
        let summary = search(&plan, 6, |cell| if has_churn(cell) { cause } else { None });
        runs_with(&summary, |cell| cell.long_run == Some(LongRun::Outage))
    };
    assert_eq!(outages(Some(Cause::Vacuous)), 3);
    assert_eq!(outages(None), 0);
}

#[test]
fn churn_is_planned_only_for_replicas_and_with_the_crashes_that_they_survive() {
    let check = |keys: &str, options: &str, expected: &[&str]| {
        let plan = plan_with_long_runs(keys, options);
        let cells = plan.goals.cells.iter().filter(|cell| has_churn(cell));
        let sets = BTreeSet::from_iter(cells.map(|cell| cell.settings.nemesis.as_str()));
        assert_eq!(Vec::from_iter(sets), expected, "{keys} {options}");
    };
    check("", "", &["churn", "churn,kill,power"]);
    check("crashes = 'permanent'", "", &["churn"]);
    check("nodes = 1", "", &[]);
    check("", "nemesis = 'kill'", &[]);
    check("", "nemesis = 'churn'", &["churn"]);
    check("", "nemesis = 'clock,kill,churn'", &["churn", "churn,kill"]);
}

#[test]
fn a_smaller_part_of_churn_has_plain_writes_if_the_client_is_a_program() {
    let percent_of_register = |keys: &str| {
        let plan = plan_with_long_runs(keys, "");
        let churn = Vec::from_iter(plan.goals.cells.iter().filter(|cell| has_churn(cell)));
        let of_register = Vec::from_iter(churn.iter().copied().filter(|cell| cell.workload == "register"));
        (100.0 * weight_of(&of_register) / weight_of(&churn)).round()
    };
    assert_eq!(percent_of_register(""), 23.0);
    assert_eq!(percent_of_register("client.protocol = 'etcd'"), 0.0);
}

#[test]
fn changes_of_the_members_branch_only_beside_crashes() {
    let plan = plan("membership = { join = 'j', leave = 'l' }", "");
    assert_eq!(foci(&plan, "membership,partition,packet"), [40, 0, 0]);
    assert_eq!(foci(&plan, "membership,kill"), [20, 10, 10]);
}

#[test]
fn real_runs_join_a_simulated_search_only_if_no_thread_can_be_stalled() {
    let plan = plan_with_long_runs("nodes = 1", "");
    let real_runs =
        |missing| runs_with(&search_without(missing, &plan, 60, |_| None), |it| !is_simulated(it));
    assert_eq!(real_runs(""), 0);
    assert!((1..=4).contains(&real_runs("stall")), "{}", real_runs("stall"));
}

#[test]
fn the_command_of_a_cell_with_bursts_asks_for_them() {
    let plan = plan("", "");
    let bursts = plan.goals.cells.iter().find(|cell| cell.settings.bursts).expect("a cell has bursts");
    let command = bursts.command(8);
    assert!(command.contains(" --bursts") && command.contains("--concurrency 6"), "{command}");
}

#[test]
fn every_set_begins_with_the_short_load() {
    let plan = plan("", "workload = 'append'\nworld = 'sim'\nnodes = 3");
    let summary = search(&plan, 30, |_| None);
    let cells = &plan.goals.cells;
    for set in BTreeSet::from_iter(cells.iter().map(|cell| &cell.faults)) {
        let first = cells.iter().position(|cell| cell.faults == *set).expect("a cell has it");
        let has_run = 0 < runs_with(&summary, |cell| cell.faults == *set);
        assert_eq!(0 < summary.total.cells[first].runs, has_run, "{set}");
    }
}

#[test]
fn most_runs_with_only_stalls_have_several_clients_on_one_key() {
    let plan = plan("nodes = 1", "workload = 'append'\nworld = 'sim'");
    let stalls = plan.goals.cells.iter().filter(|cell| cell.faults.is_only(FaultFamily::Stall));
    let (contended, others): (Vec<&Cell>, Vec<&Cell>) =
        stalls.partition(|cell| cell.settings.keys.is_some_and(|keys| keys.get() == 1));
    assert_eq!(contended[0].settings.concurrency, Some(Concurrency::Clients(6)));
    assert!(weight_of(&others) < weight_of(&contended));
}

#[test]
fn a_mix_gets_more_actions_and_all_their_branches() {
    let plan = plan("actions.compact = 'c'", "workload = ['append', 'set+lock']\nworld = 'sim'\nnodes = 3");
    let share_in = |workload: &str| {
        let cells = Vec::from_iter(plan.goals.cells.iter().filter(|cell| cell.workload == workload));
        let actions =
            Vec::from_iter(cells.iter().copied().filter(|it| it.faults.contains(FaultFamily::Action)));
        weight_of(&actions) / weight_of(&cells)
    };
    assert!(2.0 * share_in("append") < share_in("set+lock"));
    let cells = plan.goals.cells.iter().filter(|cell| cell.settings.nemesis == "action,kill");
    let branching = cells.filter(|cell| cell.settings.branching == Some(Branching::AnyMoment));
    assert_eq!(BTreeSet::from_iter(branching.map(|cell| cell.workload.as_str())), ["set+lock"].into());
    assert_eq!(foci(&plan, "stall,kill"), [40, 0, 0]);
}

fn weight_of(cells: &[&Cell]) -> f64 {
    cells.iter().map(|cell| cell.weight).sum()
}

#[test]
fn a_search_keeps_the_number_of_nodes_that_the_manifest_states() {
    let sizes = |keys| {
        let plan = plan_with_long_runs(keys, "world = 'sim'\nworkload = 'append'");
        BTreeSet::from_iter(plan.goals.cells.iter().filter_map(|cell| Some(cell.settings.nodes?.get())))
    };
    assert_eq!(sizes(""), [1, 5].into());
    assert_eq!(sizes("nodes = 3"), [].into());
}

#[test]
fn a_search_has_outages_and_no_refused_nemesis_whatever_the_manifest_withholds() {
    for crashes in Crashes::ALL {
        for keys in ["nodes = 1", "nodes = 2\ndurable = false", "nodes = 3\nspares = 0", "nodes = 3"] {
            let keys = format!("crashes = '{crashes}'\n{keys}");
            let plan = plan_with_long_runs(&keys, "world = 'sim'\nworkload = 'set'");
            assert!(plan.goals.cells.iter().any(|cell| cell.long_run == Some(LongRun::Outage)), "{keys}");
        }
    }
}
