use record::aggregate::outcome::Outcome;
use record::exit_code::{INVALID, UNKNOWN, VALID};
use record::results::{Results, VerdictKind};
use trials::Registry;

use super::*;
use crate::Summary;
use crate::file::CampaignFile;
use crate::plan::Program;

/// The plan of a search of a system with these `keys` in its manifest, and these `options` in its cell.
fn plan(keys: &str, options: &str) -> Plan {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("kv.toml"), format!("run = 'a'\nclient = 'b'\n{keys}")).unwrap();
    let file = directory.path().join("search.toml");
    std::fs::write(&file, format!("[[cells]]\nsearch = true\nsystem = 'kv.toml'\n{options}")).unwrap();
    let goals = CampaignFile::read(&file).unwrap().goals(&Registry::standard()).unwrap();
    let program = Program { commit: String::new(), digest: String::new() };
    let commits = BTreeMap::new();
    Plan { id: None, goals, regressions: Vec::new(), first_seed: 1, shards: 1, program, commits }
}

/// Makes so many `runs` of a second each. They are valid, or fail with the cause that `system` gives.
fn search(plan: &Plan, runs: u64, system: impl Fn(&Cell) -> Option<Cause>) -> Summary {
    let mut shard = Shard { finished: true, ..Shard::new(plan.goals.cells.len()) };
    for seed in 0..runs {
        let search = Search::all(plan, &shard).remove(0);
        let Some(cell) = choice::next_cell(&search, plan, &shard, |cell| shard.cells[cell].runs, |_| true)
        else {
            break;
        };
        let cause = system(&plan.goals.cells[cell]);
        let verdict = match cause {
            None => VerdictKind::Valid,
            Some(Cause::Violation) => VerdictKind::Invalid,
            Some(_) => VerdictKind::Unknown,
        };
        let results = Results { system: "kv".to_owned(), seed, verdict, cause, ..Results::default() };
        shard.add(cell, Outcome { cpu_s: 1.0, ..Outcome::of(&results, None) });
    }
    Summary::new(plan.clone(), shard, BTreeMap::new())
}

fn runs_with(summary: &Summary, has: impl Fn(&Cell) -> bool) -> u64 {
    let cells = summary.plan.goals.cells.iter().zip(&summary.total.cells);
    cells.filter(|(cell, _)| has(cell)).map(|(_, counts)| counts.runs).sum()
}

fn distinct(plan: &Plan, text: impl Fn(&Cell) -> String) -> String {
    Vec::from_iter(BTreeSet::from_iter(plan.goals.cells.iter().map(text))).join(" ")
}

#[test]
fn the_cells_have_what_the_manifest_describes() {
    let faults = |plan: &Plan| distinct(plan, |cell| cell.settings.nemesis.clone());
    assert!(!faults(&plan("", "")).contains("action"));
    let plan = plan(
        "actions.compact = 'c'\noffers = ['read', 'add', 'acquire', 'release']\nconsistency = 'eventual'",
        "",
    );
    assert!(faults(&plan).contains("action,kill"), "{}", faults(&plan));
    assert_eq!(
        distinct(&plan, |cell| format!("{} {}", cell.workload, cell.settings.consistency)),
        "set eventual"
    );
    assert_eq!(distinct(&plan, |cell| Start::of(cell).in_words()), "`set` `set` on 1 node `set` on 5 nodes");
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
fn faults_that_keep_failing_give_their_time_to_others() {
    let plan = plan("", "");
    let has_power = |cell: &Cell| cell.settings.nemesis.contains("power");
    let usual = runs_with(&search(&plan, 200, |_| None), has_power);
    let failing = search(&plan, 200, |cell| has_power(cell).then_some(Cause::Violation));
    assert_eq!(failing.exit_code, INVALID);
    assert!(3 * runs_with(&failing, has_power) < usual, "{} of {usual}", runs_with(&failing, has_power));
}

#[test]
fn what_does_not_start_is_given_up_and_counts_unless_it_is_a_number_of_nodes() {
    let plan = plan("", "");
    let summary = search(&plan, 100, |cell| (cell.workload == "set").then_some(Cause::BrokenProgram));
    assert_eq!((summary.exit_code, runs_with(&summary, |cell| cell.workload == "set")), (UNKNOWN, 1));
    assert!(summary.warnings[0].starts_with("kv does not start with `set`;"), "{:?}", summary.warnings);
    let summary = search(&plan, 200, |cell| cell.settings.nodes.map(|_| Cause::BrokenProgram));
    assert_eq!((summary.exit_code, summary.notable_failures().len()), (VALID, 0));
    assert!(summary.warnings[0].contains("`append` on 1 node"), "{:?}", summary.warnings);
}

#[test]
fn real_runs_replace_a_simulation_that_cannot_run_the_system() {
    let is_simulated = |cell: &Cell| cell.settings.world == WorldKind::Sim;
    let unsupported = |cell: &Cell| is_simulated(cell).then_some(Cause::Unsupported);
    let summary = search(&plan("", ""), 60, unsupported);
    assert_eq!((summary.exit_code, runs_with(&summary, is_simulated)), (VALID, 3));
    assert_eq!(search(&plan("", "world = 'sim'"), 60, unsupported).exit_code, UNKNOWN);
}
