mod masking;
mod special;

use std::time::Duration;

use nemesis_policy::FaultFamily;
use nemesis_policy::reactive::Focus;
use nemesis_policy::run_choices::{SAME_START_STEP, SEEDS_PER_START};
use nemesis_policy::{RunChoices, StatedChoices};
use record::aggregate::outcome::Outcome;
use record::exit_code::{INVALID, UNKNOWN, VALID};
use record::fault::FaultRecord;
use record::results::{Cause, Results, VerdictKind};
use trials::Registry;

use super::*;
use crate::buckets::count_run;
use crate::file::CampaignFile;
use crate::{Policy, Summary};

/// The plan of a search of a system with these `keys` in its manifest, and these `options` in its cell.
fn plan_with_long_runs(keys: &str, options: &str) -> Plan {
    plan_with_policy(keys, options, "")
}

/// The same with these keys of its `policy`.
fn plan_with_policy(keys: &str, options: &str, policy: &str) -> Plan {
    let directory = tempfile::tempdir().unwrap();
    let client = if keys.starts_with("client") { "" } else { "client = 'b'" };
    std::fs::write(directory.path().join("kv.toml"), format!("run = 'a'\n{client}\n{keys}")).unwrap();
    let file = directory.path().join("search.toml");
    std::fs::write(&file, format!("[[cells]]\nsearch = true\nsystem = 'kv.toml'\n{options}")).unwrap();
    let mut file = CampaignFile::read(&file).unwrap();
    file.policy = Policy::parse(policy).unwrap();
    let goals = file.goals(&Registry::standard()).unwrap();
    Plan { first_seed: 1, ..Plan::of_goals(goals) }
}

/// The same with only its ordinary cells.
fn plan(keys: &str, options: &str) -> Plan {
    let mut plan = plan_with_long_runs(keys, options);
    plan.goals.cells.retain(|cell| cell.long_run.is_none());
    plan
}

/// A system whose runs are only counted.
struct Model<'a> {
    /// Why a run of a cell is not valid, if it is not.
    cause: &'a dyn Fn(&Cell) -> Option<Cause>,
    /// Whether a run of a cell has no fault of this nemesis.
    lacks: &'a dyn Fn(&Cell, &str) -> bool,
    cost_s: &'a dyn Fn(&Cell) -> f64,
}

impl Model<'_> {
    /// Each run is valid, has all its faults, and takes a second.
    const PLAIN: Self = Self { cause: &|_| None, lacks: &|_, _| false, cost_s: &|_| 1.0 };

    /// Makes so many `runs` with two workers.
    fn search(&self, plan: &Plan, runs: u64) -> Summary {
        let cells = &plan.goals.cells;
        let mut shard = Shard { finished: true, ..Shard::new(cells.len()) };
        for seed in 0..runs {
            let search = Search::all(plan, &shard).remove(0);
            let begun = &|cell: usize| shard.cells[cell].runs;
            let progress = choice::Progress {
                spent: Duration::from_secs_f64(shard.sum().cpu_s / 2.0),
                ..at_start(plan, &shard, begun)
            };
            let Some(cell) = choice::next_cell(&search, &progress, |_| true) else {
                break;
            };
            count_run(&mut shard, plan, cell, &self.run(&cells[cell], seed));
        }
        Summary::new(plan.clone(), shard, BTreeMap::new())
    }

    fn run(&self, cell: &Cell, seed: u64) -> Outcome {
        let cause = (self.cause)(cell);
        let verdict = match cause {
            None => VerdictKind::Valid,
            Some(Cause::Violation) => VerdictKind::Invalid,
            Some(_) => VerdictKind::Unknown,
        };
        let injected = cell.faults.members().filter(|nemesis| !(self.lacks)(cell, nemesis.name));
        let record = |nemesis: Member| FaultRecord {
            family: nemesis.family.to_string(),
            fault: nemesis.name.to_owned(),
            ..FaultRecord::default()
        };
        let faults = injected.map(record).collect();
        let nemesis = Vec::from_iter(cell.faults.names());
        let results =
            Results { system: "kv".to_owned(), seed, verdict, cause, nemesis, faults, ..Results::default() };
        Outcome { cpu_s: (self.cost_s)(cell), ..Outcome::of(&results, None) }
    }
}

fn nemeses(cell: &Cell) -> impl Iterator<Item = &str> {
    cell.faults.members().map(|nemesis| nemesis.name)
}

fn at_start<'a>(plan: &'a Plan, shard: &'a Shard, begun: &'a dyn Fn(usize) -> u64) -> choice::Progress<'a> {
    choice::Progress { plan, shard, workers: 2, spent: Duration::ZERO, begun }
}

/// Makes so many `runs` of a second each. They are valid, or fail with the cause that `system` gives.
fn search(plan: &Plan, runs: u64, system: impl Fn(&Cell) -> Option<Cause>) -> Summary {
    search_without("", plan, runs, system)
}

/// The same, where no run has a fault of the nemesis that is `missing`.
fn search_without(missing: &str, plan: &Plan, runs: u64, system: impl Fn(&Cell) -> Option<Cause>) -> Summary {
    Model { cause: &system, lacks: &|_, name| name == missing, ..Model::PLAIN }.search(plan, runs)
}

fn runs_with(summary: &Summary, has: impl Fn(&Cell) -> bool) -> u64 {
    let cells = summary.plan.goals.cells.iter().zip(&summary.total.cells);
    cells.filter(|(cell, _)| has(cell)).map(|(_, counts)| counts.runs).sum()
}

fn distinct(plan: &Plan, text: impl Fn(&Cell) -> String) -> String {
    Vec::from_iter(BTreeSet::from_iter(plan.goals.cells.iter().map(text))).join(" ")
}

#[test]
#[ignore = "long"]
fn the_cells_have_what_the_manifest_describes() {
    let faults = |plan: &Plan| distinct(plan, |cell| cell.settings.nemesis.clone());
    assert!(!faults(&plan("", "")).contains("action"));
    let plan = plan(
        "actions.compact = 'c'\noffers = ['read', 'add', 'acquire', 'release']\nconsistency = 'eventual'",
        "",
    );
    assert!(faults(&plan).contains("action,kill"), "{}", faults(&plan));
    assert_eq!(
        distinct(&plan, |cell| format!(
            "{} {}",
            cell.workload,
            cell.settings.consistency.unwrap_or_default()
        )),
        "set eventual"
    );
    assert_eq!(
        distinct(&plan, |cell| Precondition::of(cell, &plan.goals.cells[0]).in_words()),
        "1 node 5 nodes `set`"
    );
}

#[test]
fn long_runs_begin_when_their_share_pays_for_them() {
    let plan = plan_with_long_runs("nodes = 1", "workload = 'set'\nworld = 'sim'");
    let cost_s = &|cell: &Cell| if cell.long_run.is_some() { 5.0 } else { 1.0 };
    let [short, long] = [3, 150].map(|runs| Model { cost_s, ..Model::PLAIN }.search(&plan, runs));
    assert_eq!(runs_with(&short, |cell| cell.long_run.is_some()), 0);
    assert!(short.warnings.concat().contains("no time for long outages"), "{:?}", short.warnings);
    for kind in [LongRun::Outage, LongRun::Bulk] {
        let runs = runs_with(&long, |cell| cell.long_run == Some(kind));
        assert!((1..=3).contains(&runs), "{kind:?}: {runs}");
    }
}

#[test]
fn a_slow_system_begins_without_restarts_and_is_told_which_budget_would_do() {
    let mut plan = plan("nodes = 1", "workload = 'set'\nworld = 'sim'");
    plan.goals.budget = Some(Duration::from_mins(3));
    let summary = Model { cost_s: &|_| 40.0, ..Model::PLAIN }.search(&plan, 3);
    assert_eq!(runs_with(&summary, |cell| cell.faults.members().any(weights::restarts_nodes)), 0);
    assert!(summary.unfulfilled[0].result.contains("raise `budget` to about "), "{:?}", summary.unfulfilled);
}

#[test]
fn options_only_narrow_it() {
    let plan = plan("", "workload = 'set'\nnemesis = 'kill,power'\nnodes = 5\nrate = 7\nworld = 'sim'");
    assert_eq!(distinct(&plan, |cell| cell.settings.nemesis.clone()), "kill kill,power power");
    let rest = |Cell { workload, settings, .. }: &Cell| {
        let nodes = settings.nodes.unwrap();
        format!("{workload} {nodes} {} {}", settings.rate.unwrap().get(), settings.world.name())
    };
    assert_eq!(distinct(&plan, rest), "set 5 7 sim");
}

#[test]
#[ignore = "long"]
fn it_is_valid_only_once_it_has_tried_every_fault() {
    let plan = plan("", "");
    let short = search(&plan, 3, |_| None);
    assert_eq!(short.exit_code, UNKNOWN);
    assert!(short.unfulfilled[0].result.contains("clock"), "{:?}", short.unfulfilled);
    let long = search(&plan, 300, |_| None);
    assert_eq!((long.exit_code, &long.warnings), (VALID, &Vec::new()));
    assert_eq!(runs_with(&long, |cell| cell.settings.world == WorldKind::Real), 0);
    let idle_clock = |cell: &Cell| (cell.settings.nemesis == "clock").then_some(Cause::Vacuous);
    assert_eq!(search(&plan, 100, idle_clock).exit_code, UNKNOWN);
}

#[test]
#[ignore = "long"]
fn a_fault_that_was_only_asked_for_has_not_been_tried() {
    let summary = search_without("packet", &plan("", ""), 100, |_| None);
    assert_eq!(summary.exit_code, UNKNOWN);
    assert!(summary.unfulfilled[0].result.contains("these faults: packet;"), "{:?}", summary.unfulfilled);
}

#[test]
#[ignore = "long"]
fn stalls_are_given_up_in_a_system_without_native_code() {
    let is_stall = |cell: &Cell| cell.settings.nemesis == "stall";
    let summary =
        search_without("stall", &plan("", ""), 300, |cell| is_stall(cell).then_some(Cause::Vacuous));
    assert_eq!(summary.warnings, ["these faults found nothing to affect in kv: stall"]);
    assert_eq!(summary.exit_code, VALID);
    assert_eq!(runs_with(&summary, |cell| cell.faults.contains(FaultFamily::Stall)), IDLE_RUNS_MAX);
}

#[test]
#[ignore = "long"]
fn kills_are_given_up_only_if_the_nemesis_makes_none() {
    let plan = plan("nodes = 1", "");
    let vacuous = |cell: &Cell| nemeses(cell).any(|name| name == "kill").then_some(Cause::Vacuous);
    let warnings = search_without("kill", &plan, 100, vacuous).warnings;
    assert_eq!(warnings, ["these faults found nothing to affect in kv: kill"]);
    let summary = search(&plan, 100, vacuous);
    assert!(summary.warnings.is_empty() && summary.unfulfilled[0].result.contains("kill"));
}

#[test]
#[ignore = "long"]
fn a_single_node_gets_few_faults_of_the_network() {
    let of_network = |keys| {
        let summary = search(&plan(keys, ""), 200, |_| None);
        runs_with(&summary, |cell| cell.settings.nemesis.contains("partition"))
    };
    assert!(2 * of_network("nodes = 1") < of_network("nodes = 3"));
}

#[test]
#[ignore = "long"]
fn leases_get_more_stalled_syncs_than_other_workloads() {
    let stalled = |workload: &str| {
        let summary = search(&plan("", &format!("workload = '{workload}'\nnodes = 3")), 200, |_| None);
        runs_with(&summary, |cell| cell.settings.nemesis == "stalled-sync")
    };
    assert!(3 * stalled("append") < stalled("lease"));
}

#[test]
fn leases_get_long_runs_beside_other_workloads() {
    let plan = plan("", "workload = ['append', 'register', 'set', 'lease']");
    let length = |workload: &str| {
        let cells = plan.goals.cells.iter().filter(|cell| cell.workload == workload);
        cells.filter_map(|cell| cell.settings.time_limit).min().expect("the workload has cells")
    };
    assert_eq!(length("lease"), 3 * length("set"));
}

#[test]
#[ignore = "long"]
fn short_searches_with_other_seeds_try_other_cells() {
    let plan = plan("", "");
    let tried = |first_seed| {
        let summary = search(&Plan { first_seed, ..plan.clone() }, 30, |_| None);
        Vec::from_iter(summary.total.cells.iter().map(|counts| 0 < counts.runs))
    };
    assert_ne!(tried(1), tried(2));
}

#[test]
fn the_cells_of_a_workload_share_a_start_that_no_other_has() {
    let plan = plan("", "world = 'sim'\nworkload = 'append,register'");
    let start = |(index, cell): (usize, &Cell)| {
        (cell.workload.clone(), plan.seed_in(index, 0, 0) % SAME_START_STEP / SEEDS_PER_START)
    };
    let starts = BTreeSet::from_iter(plan.goals.cells.iter().enumerate().map(start));
    assert_eq!(starts, [("append".to_owned(), 1), ("register".to_owned(), 2)].into());
}

/// Where the first 40 runs of the first cell with this set of faults branch. No two of them have the same
/// seed.
fn foci(plan: &Plan, set: &str) -> [usize; 3] {
    let cell = plan.goals.cells.iter().position(|cell| cell.settings.nemesis == set);
    let cell = cell.expect("a search has this set");
    let seeds = BTreeSet::from_iter((0..40).map(|index| plan.seed_in(cell, 0, index)));
    let stated =
        StatedChoices { branching: plan.goals.cells[cell].settings.branching, ..StatedChoices::default() };
    [None, Some(Focus::Any), Some(Focus::BareQuorum)].map(|focus| {
        seeds
            .iter()
            .filter(|seed| {
                RunChoices::of_seed(**seed, &set.parse().unwrap()).with(stated, **seed).focus == focus
            })
            .count()
    })
}

#[test]
#[ignore = "long"]
fn crashes_by_themselves_always_branch_unless_no_other_set_has_them() {
    let usual = plan("", "");
    assert_eq!(foci(&usual, "kill"), [0, 0, 40]);
    assert_eq!(foci(&usual, "power"), [0, 20, 20]);
    assert_eq!(foci(&usual, "kill,pause"), [20, 10, 10]);
    assert_eq!(foci(&plan("", "nemesis = 'kill'"), "kill"), [20, 10, 10]);
}

#[test]
fn a_workload_gets_less_time_if_an_earlier_one_uses_its_feature() {
    let percent_of_lock = |workloads: &str| {
        let plan =
            plan("", &format!("world = 'sim'\nnodes = 3\nnemesis = 'pause'\nworkload = '{workloads}'"));
        let weight = |workload: &str| -> f64 {
            plan.goals.cells.iter().filter(|cell| cell.workload == workload).map(|cell| cell.weight).sum()
        };
        (100.0 * weight("set") / weight("lock")).round() as u32
    };
    assert_eq!(percent_of_lock("set,lock"), 100);
    assert_eq!(percent_of_lock("append,set,lock"), 30);
}

#[test]
fn a_group_of_three_runs_as_one_node_only_with_kills() {
    let plan = plan("", "world = 'sim'\nworkload = 'append'");
    let single = plan.goals.cells.iter().filter(|cell| cell.settings.nodes.is_some_and(|it| it.get() == 1));
    let sets = crate::table::distinct(single.map(|cell| cell.faults.to_string()));
    assert_eq!(sets, ["kill", "kill,pause,power", "kill,pause"]);
}

#[test]
fn a_single_node_gets_no_more_than_its_share_of_a_slow_system() {
    let mut plan = plan("", "workload = 'append'");
    plan.goals.budget = Some(Duration::from_mins(10));
    let summary = Model { cost_s: &|_| 50.0, ..Model::PLAIN }.search(&plan, 24);
    let has_one_node = |cell: &Cell| cell.settings.nodes.is_some_and(|nodes| nodes.get() == 1);
    assert_eq!(runs_with(&summary, has_one_node), 4);
}

#[test]
#[ignore = "long"]
fn a_fault_that_short_runs_do_not_test_gets_a_long_one_before_the_budget_ends() {
    let mut plan = plan("", "");
    plan.goals.budget = Some(Duration::from_mins(10));
    let short = plan.goals.cells[0].settings.time_limit;
    let is_too_short = |cell: &Cell| cell.settings.nemesis == "disk" && cell.settings.time_limit == short;
    let cause = &|cell: &Cell| is_too_short(cell).then_some(Cause::Vacuous);
    let summary = Model { cause, cost_s: &|_| 20.0, ..Model::PLAIN }.search(&plan, 60);
    assert_eq!(summary.exit_code, VALID, "{:?}", summary.unfulfilled);
}

#[test]
#[ignore = "long"]
fn the_first_run_of_each_fault_is_short_even_late_in_the_budget() {
    let mut plan = plan("", "workload = 'append'\nworld = 'sim'");
    plan.goals.budget = Some(Duration::from_mins(10));
    let short = plan.goals.cells[0].settings.time_limit;
    let summary = Model { cost_s: &|_| 150.0, ..Model::PLAIN }.search(&plan, 8);
    assert_eq!(runs_with(&summary, |cell| cell.settings.time_limit == short), 8);
    assert_eq!(summary.exit_code, VALID, "{:?}", summary.unfulfilled);
}

#[test]
#[ignore = "long"]
fn what_does_not_start_is_given_up_and_counts_unless_it_is_a_number_of_nodes() {
    let plan = plan("", "");
    let summary = search(&plan, 100, |cell| (cell.workload == "set").then_some(Cause::BrokenProgram));
    assert_eq!((summary.exit_code, runs_with(&summary, |cell| cell.workload == "set")), (UNKNOWN, 1));
    assert!(summary.warnings[0].starts_with("kv does not start with `set`;"), "{:?}", summary.warnings);
    let summary = search(&plan, 300, |cell| cell.settings.nodes.map(|_| Cause::BrokenProgram));
    assert_eq!((summary.exit_code, summary.notable_failures().len()), (VALID, 0));
    assert!(
        summary.warnings[0].starts_with("kv does not start with 1 node, 5 nodes;"),
        "{:?}",
        summary.warnings
    );
    assert_eq!(runs_with(&summary, |cell| cell.settings.nodes.is_some()), 2);
}

#[test]
fn only_one_worker_finds_out_whether_another_number_of_nodes_starts() {
    let plan = plan("", "");
    let shard = Shard::new(plan.goals.cells.len());
    let search = Search::all(&plan, &shard).remove(0);
    let has_one_node =
        |cell: usize| plan.goals.cells[cell].settings.nodes.is_some_and(|nodes| nodes.get() == 1);
    let next_beside = |running: Option<usize>| {
        let begun = &|cell| u64::from(running == Some(cell));
        choice::next_cell(&search, &at_start(&plan, &shard, begun), has_one_node)
    };
    let first = next_beside(None).expect("a search has cells with one node");
    assert_eq!(next_beside(Some(first)), None);
}

#[test]
fn real_runs_replace_a_simulation_that_cannot_run_the_system() {
    let is_simulated = |cell: &Cell| cell.settings.world == WorldKind::Sim;
    let unsupported = |cell: &Cell| is_simulated(cell).then_some(Cause::Unsupported);
    let summary = search(&plan("", "workload = 'append'"), 60, unsupported);
    assert_eq!((summary.exit_code, runs_with(&summary, is_simulated)), (VALID, 1));
    assert_eq!(search(&plan("", "world = 'sim'"), 60, unsupported).exit_code, UNKNOWN);
}

const ONE_CELL: &str = "workload = 'append'\nnemesis = 'pause'\nnodes = 3";

fn is_simulated(cell: &Cell) -> bool {
    cell.settings.world == WorldKind::Sim
}

#[test]
fn every_family_and_every_offered_workload_is_planned() {
    let keys = "actions.a = 'a'\nupgrade.run = 'c'\nmembership = { join = 'j', leave = 'l' }\n\
                offers = ['get', 'put', 'append', 'txn']\nworkloads = ['kafka']";
    let plan = plan(keys, "");
    for family in FaultFamily::ALL {
        assert!(plan.goals.cells.iter().any(|cell| cell.faults.contains(*family)), "{family}");
    }
    assert_eq!(distinct(&plan, |cell| cell.workload.clone()), "kafka kv txn txn-register txn-short");
}

#[test]
fn the_lesser_workloads_share_their_runs_if_the_manifest_lists_its_operations() {
    let check = |keys: &str, options: &str, expected: &str| {
        let plan = plan(keys, &format!("world = 'sim'\nnodes = 3\nnemesis = 'pause'\n{options}"));
        assert_eq!(distinct(&plan, |cell| cell.workload.clone()), expected, "{keys}");
    };
    let offers = "offers = ['read', 'write', 'append', 'add', 'inc', 'acquire', 'release']";
    check(offers, "", "append register set+lock+counter");
    let files = "workloads = ['watch', 'watch-progress', 'lease', 'kafka']";
    check(
        &format!("{offers}\n{files}"),
        "",
        "append kafka lease register set+lock+watch+counter watch-progress",
    );
    check(offers, "workload = 'append,register,set,lock'", "append lock register set");
    check("offers = ['read', 'write', 'append', 'add']", "", "append register set");
    check(&format!("{offers}\nconsistency = 'eventual'"), "", "append counter register set");
    check("", "", "append counter kv lock queue register set");
}

#[test]
fn a_mix_takes_half_the_time_of_its_workloads_and_gives_each_half_its_rate() {
    let share_and_rate = |workloads: &str| {
        let plan = plan(
            "",
            &format!("world = 'sim'\nnodes = 3\nnemesis = 'pause'\nworkload = 'append,register,{workloads}'"),
        );
        let (main, others): (Vec<&Cell>, Vec<&Cell>) =
            plan.goals.cells.iter().partition(|cell| matches!(&*cell.workload, "append" | "register"));
        let weight = |cells: &[&Cell]| cells.iter().map(|cell| cell.weight).sum::<f64>();
        (
            (100.0 * weight(&others) / weight(&main)).round(),
            others[0].settings.rate.expect("a search sets it").get(),
        )
    };
    assert_eq!(share_and_rate("set,lock,queue"), (50.0, 20.0));
    assert_eq!(share_and_rate("set+lock+queue"), (25.0, 30.0));
}

#[test]
fn actions_need_a_run_with_crashes() {
    let plan = plan("actions.compact = 'true'", "workload = 'append'\nnemesis = 'action,kill'");
    let summary = search(&plan, 30, |cell| (1 < nemeses(cell).count()).then_some(Cause::Vacuous));
    assert_eq!(summary.verdict, VerdictKind::Unknown);
    assert!(summary.unfulfilled[0].result.contains("these faults: a crash after an action"), "{summary:?}");
    assert_eq!(search(&plan, 30, |_| None).verdict, VerdictKind::Valid);
}

#[test]
fn each_workload_needs_a_run_with_a_verdict() {
    let plan = plan("", "workload = 'append,lease'\nnemesis = 'pause'");
    let summary = search(&plan, 40, |cell| (cell.workload == "lease").then_some(Cause::Vacuous));
    assert_eq!(summary.exit_code, UNKNOWN);
    assert!(summary.unfulfilled[0].result.contains("these workloads: lease;"), "{:?}", summary.unfulfilled);
}

#[test]
fn real_runs_follow_if_the_simulated_program_does_not_start_or_is_too_slow() {
    let plan = plan("", ONE_CELL);
    let no_start =
        Model { cause: &|cell| is_simulated(cell).then_some(Cause::BrokenProgram), ..Model::PLAIN };
    let slow = Model { cost_s: &|cell| if is_simulated(cell) { 1_000.0 } else { 1.0 }, ..Model::PLAIN };
    for (model, why) in [(no_start, "did not start"), (slow, "too slow")] {
        let summary = model.search(&plan, 5);
        assert_eq!((summary.exit_code, runs_with(&summary, is_simulated)), (VALID, 1));
        assert!(summary.warnings[0].contains(why) && summary.notable_failures().is_empty(), "{summary:?}");
    }
}

#[test]
fn a_violation_of_the_simulation_still_counts_after_real_runs() {
    let cause = &|cell: &Cell| is_simulated(cell).then_some(Cause::Violation);
    let summary = Model { cause, cost_s: &|_| 1_000.0, ..Model::PLAIN }.search(&plan("", ONE_CELL), 5);
    assert_eq!((summary.exit_code, runs_with(&summary, is_simulated)), (INVALID, 1));
}

#[test]
fn a_search_of_each_world_needs_its_own_runs() {
    let second = format!("[[cells]]\nsearch = true\nsystem = 'kv.toml'\nworld = 'real'\n{ONE_CELL}");
    let summary = search(&plan("", &format!("{ONE_CELL}\nworld = 'sim'\n{second}")), 5, |_| None);
    assert_eq!(
        (summary.exit_code, summary.unfulfilled[0].name.as_str()),
        (UNKNOWN, "search of kv with real runs")
    );
}

#[test]
fn a_search_does_without_what_the_machine_lacks_and_names_it() {
    let mut plan = plan("", "workload = 'append'\nnodes = 3");
    for cell in plan
        .goals
        .cells
        .iter_mut()
        .filter(|cell| is_simulated(cell) || cell.faults.contains(FaultFamily::Power))
    {
        cell.obstacle = Some("no namespaces".to_owned());
    }
    let summary = search(&plan, 20, |_| None);
    assert_eq!((summary.exit_code, runs_with(&summary, |cell| cell.obstacle.is_some())), (VALID, 0));
    assert_eq!(summary.warnings[1], "this machine cannot inject power (no namespaces)");
}

#[test]
fn a_failure_that_needs_another_number_of_nodes_says_so() {
    let plan = plan("", "workload = 'append'\nnemesis = 'partition'");
    let only_with =
        |summary: Summary| summary.failures[0].facts().into_iter().find(|(name, _)| *name == "only with");
    let of_five = only_with(search(&plan, 60, |cell| cell.settings.nodes.map(|_| Cause::Violation)));
    assert!(of_five.is_some_and(|(_, fact)| fact.starts_with("5 nodes")));
    assert_eq!(only_with(search(&plan, 60, |_| Some(Cause::Violation))), None);
}

#[test]
#[ignore = "long"]
fn every_feature_meets_every_fault_before_similar_workloads_are_repeated() {
    let plan =
        plan("actions.compact = 'c'", "world = 'sim'\nworkload = 'append,register,set,counter,queue,watch'");
    // The second turns of `queue` and `watch` tie with a turn of `append`. These runs suffice whichever comes first.
    let summary = search(&plan, 96, |_| None);
    let runs_per_turn = 6;
    for similar in ["set", "counter"] {
        assert!(runs_with(&summary, |cell| cell.workload == similar) <= runs_per_turn, "{similar}");
    }
    for workload in ["queue", "watch"] {
        for nemesis in BTreeSet::from_iter(plan.goals.cells.iter().flat_map(|cell| cell.faults.members())) {
            let runs = runs_with(&summary, |cell| cell.workload == workload && cell.faults.contains(nemesis));
            assert_ne!(runs, 0, "{workload} with {}", nemesis.name);
        }
    }
}

#[test]
fn faults_that_have_run_only_beside_a_failure_soon_run_without_it() {
    let plan =
        plan("membership = { join = 'j', leave = 'l' }", "world = 'sim'\nworkload = 'append'\nnodes = 3");
    let has_both = |cell: &Cell| {
        cell.faults.contains(FaultFamily::Membership) && cell.faults.contains(FaultFamily::Power)
    };
    let summary = search(&plan, 8, |cell| has_both(cell).then_some(Cause::Violation));
    assert_eq!(runs_with(&summary, has_both), 1);
    assert_eq!(runs_with(&summary, |cell| cell.settings.nemesis == "membership,kill"), 1);
}

#[test]
fn an_idle_nemesis_does_not_remove_the_only_set_that_combines_two_others() {
    let plan = plan("", "world = 'sim'\nworkload = 'append'\nnodes = 3\nnemesis = 'stall,clock,pause'");
    let summary = search_without("stall", &plan, 20, |_| None);
    let search = Search::all(&plan, &summary.total).remove(0);
    let sets = BTreeSet::from_iter(search.useful_cells(&plan).map(|cell| &plan.goals.cells[cell].faults));
    assert!(!sets.iter().any(|set| set.is_only(FaultFamily::Stall)));
    assert!(sets.iter().any(|set| set.contains(FaultFamily::Clock) && set.contains(FaultFamily::Pause)));
}

#[test]
fn a_search_without_runs_has_no_table_of_them() {
    let plan = plan("", "world = 'sim'\nworkload = 'append'\nnodes = 1\nnemesis = 'kill'");
    assert_eq!([0, 1].map(|runs| search(&plan, runs, |_| None).tables().len()), [0, 1]);
}

#[test]
fn a_larger_budget_is_not_advised_for_a_fault_whose_many_runs_were_all_unknown() {
    let mut plan = plan("", "world = 'sim'\nworkload = 'append'\nnodes = 1\nnemesis = 'kill,clock'");
    plan.goals.budget = Some(Duration::from_mins(1));
    let with_kill = |cell: &Cell| cell.faults.contains(FaultFamily::Kill).then_some(Cause::Vacuous);
    let [few, many] = [3, 120].map(|runs| search(&plan, runs, with_kill).unfulfilled.remove(0).result);
    assert!(few.contains("kill; raise `budget`"), "{few}");
    assert!(many.contains("kill; see with `tribunal run` why"), "{many}");
}

#[test]
fn the_command_of_a_cell_asks_for_its_branches() {
    let plan = plan("", "world = 'sim'\nworkload = 'append'\nnodes = 1\nnemesis = 'kill,pause'");
    let command =
        |set: &str| plan.goals.cells.iter().find(|cell| cell.settings.nemesis == set).unwrap().command(8);
    assert!(command("kill").contains(" --branching bare-quorum "), "{}", command("kill"));
    assert!(!command("kill,pause").contains("--branching"));
}

#[test]
fn a_policy_changes_the_cells_and_is_stored_only_if_it_is_not_the_default() {
    let options = "world = 'sim'\nworkload = 'append'\nnemesis = 'partition'";
    let [usual, changed] = ["", "rules = { five-nodes = false, long-and-fast-loads = false }"]
        .map(|policy| plan_with_policy("", options, policy));
    assert_eq!([&usual, &changed].map(|plan| plan.goals.cells.len()), [5, 1]);
    let [usual_text, changed_text] = [&usual, &changed].map(|plan| serde_json::to_string(plan).unwrap());
    assert!(!usual_text.contains("\"policy\""));
    assert_eq!(serde_json::from_str::<Plan>(&changed_text).unwrap(), changed);
    assert_eq!(
        search(&changed, 1, |_| None).warnings,
        [
            "the search did not follow the default policy: rules.long-and-fast-loads = false, rules.five-nodes = false"
        ]
    );
}

#[test]
fn a_policy_changes_which_cells_run() {
    let options = "world = 'sim'\nworkload = 'append'\nnodes = 1\nnemesis = 'kill,clock'";
    let runs_of_clock = |policy: &str| {
        let summary = search(&plan_with_policy("", options, policy), 20, |_| None);
        runs_with(&summary, |cell| cell.faults.is_only(FaultFamily::Clock))
    };
    assert!(runs_of_clock("fault-sets.clock = 40") > 2 * runs_of_clock(""));
}

#[test]
fn a_system_with_expensive_operations_gets_only_the_short_load() {
    let mut plan = plan("offers = ['read', 'append']", "");
    plan.goals.budget = Some(Duration::from_mins(2));
    let is_heavy = |cell: &Cell| cell.settings.rate != plan.goals.cells[0].settings.rate;
    let heavy_runs = |cost_s: f64| -> u64 {
        let summary = Model { cost_s: &|_| cost_s, ..Model::PLAIN }.search(&plan, 45);
        let cells = plan.goals.cells.iter().zip(&summary.total.cells);
        cells.filter(|(cell, _)| is_heavy(cell)).map(|(_, counts)| counts.runs).sum()
    };
    assert!(heavy_runs(1.0) > 0);
    assert_eq!(heavy_runs(5.0), 0);
}
