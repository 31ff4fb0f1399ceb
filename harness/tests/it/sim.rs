//! Properties of the simulated world: the same seed always gives the same bytes, and correct systems are valid.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use contract::{FlawNote, Locks, Recording};
use engine::config::swarm::Randomized;
use engine::config::template::CaseTemplate;
use engine::config::test::{RESERVE, SystemUnderTest, WorldKind};
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::workload::Workload;
use engine::{Case, Test};
use histories::Anomaly;
use nemesis_policy::{Schedule, Selection};
use record::Moment;
use record::results::{Cause, Results, VerdictKind};
use record::text::quantity::{Count, Rate};

use crate::files::files_in;
use crate::home::{Ended, Home};
use crate::load::under_load;

pub(crate) fn system(name: &str) -> SystemUnderTest {
    tribunal::registry().look_up(&name.into()).expect("it is one of ours")
}

pub(crate) fn test(system: &SystemUnderTest, workload: Workload, seed: u64) -> Test {
    Test {
        concurrency: Count::new(5),
        rate: Rate::new(100.0),
        time_limit: Duration::from_secs(10),
        nemesis_interval: Duration::from_secs(2),
        keys: Count::new(3),
        ops_per_key: Count::new(50),
        seed,
        ..Test::new(system.clone(), workload, WorldKind::Sim)
    }
}

/// Cases of `test` whose faults are drawn from `nemeses`.
pub(crate) fn template(test: Test, nemeses: &str) -> CaseTemplate {
    let nemeses = Selection::within(nemeses, &test.execution().fault_families(&*test.system))
        .expect("it is a selection");
    CaseTemplate { choices: Default::default(), test, nemeses, free: None, schedule: None }
}

/// The case that a swarm draws from `seed` for `system`.
pub(crate) fn drawn_of(system: &SystemUnderTest, workload: Workload, seed: u64) -> Case {
    let template =
        CaseTemplate { free: Some(Randomized::ALL), ..template(test(system, workload, seed), "all") };
    template.case(seed, 0).expect("the template makes a case")
}

/// The same for appends to primary/backup, with this flaw.
fn drawn(seed: u64, flaw: Option<&str>) -> Case {
    let mut case = drawn_of(&system("pb"), Workload::Append, seed);
    case.test.flaw = flaw.map(str::to_owned);
    case
}

fn judged(case: &Case) -> Results {
    hold(case, Recording::Nothing).judgement.results
}

/// Whether any node has logged an `event` of this name.
fn has_logged(run: &SimRun, event: &str) -> bool {
    run.events.values().any(|log| String::from_utf8_lossy(log).contains(event))
}

pub(crate) fn hold(case: &Case, recording: Recording) -> SimRun {
    SimRun::run(case, &SimRunOptions::recording(recording), &mut NoProgress)
}

#[test]
fn every_answer_names_the_node_that_gave_it() {
    let history = hold(&drawn(1, None), Recording::Events).judgement.record.history;
    let answers = history.operations().iter().filter(|operation| operation.answer().is_some());
    let nodes: BTreeSet<Option<&str>> = answers.map(|operation| operation.node).collect();
    assert!(!nodes.is_empty() && !nodes.contains(&None), "{nodes:?}");
}

#[test]
#[ignore = "long"]
fn a_fault_that_stops_all_replicas_is_judged_by_what_succeeds_after_it() {
    let check = |name: &str, nodes: u64, nemesis: &str, expected: VerdictKind| {
        let test = Test { nodes: Count::new(nodes), ..test(&system(name), Workload::Append, 1) };
        let results = judged(&template(test, nemesis).case(1, 0).unwrap());
        assert_eq!(results.verdict, expected, "{name}, {nemesis}: {:?}", results.reason);
        assert_eq!(results.under_fault["append"].ok, 0, "{name}, {nemesis}");
    };
    check("paxos", 3, "kill-all", VerdictKind::Valid);
    check("paxos", 1, "pause", VerdictKind::Valid);
    // Its data is gone, so nothing succeeds afterwards either.
    check("pb", 3, "kill-all", VerdictKind::Unknown);
    // The replicas run, but no two of them hear each other.
    check("vr", 3, "majorities-ring", VerdictKind::Unknown);
}

#[test]
#[ignore = "long"]
fn broken_connections_tell_whether_a_request_is_executed_once() {
    let verdict = |name: &str, flaw: Option<&str>, seed: u64| {
        let test = Test { flaw: flaw.map(str::to_owned), ..test(&system(name), Workload::Append, seed) };
        let template = CaseTemplate { nemeses: "connection".parse().unwrap(), ..template(test, "none") };
        judged(&template.case(seed, 0).unwrap()).verdict
    };
    for seed in skipped::seeds(0..5) {
        for name in ["pb", "vr", "paxos", "rsm"] {
            assert_eq!(verdict(name, None, seed), VerdictKind::Valid, "{name}, seed {seed}");
        }
    }
    assert!((0..20).any(|seed| verdict("paxos", Some("px-duplicate-command"), seed) == VerdictKind::Invalid));
}

#[test]
#[ignore = "long"]
fn an_invocation_is_later_than_the_completions_before_it() {
    let busy = Test {
        rate: Rate::new(10_000.0),
        time_limit: Duration::from_millis(200),
        ..test(&system("vr"), Workload::Append, 1)
    };
    let history =
        hold(&template(busy, "none").case(1, 0).unwrap(), Recording::Events).judgement.record.history;
    let mut completed = BTreeSet::new();
    for operation in history.operations().iter() {
        assert!(!completed.contains(&operation.call), "{operation:?}");
        completed.extend(operation.completed);
    }
    assert!(10 < completed.len());
}

#[test]
#[ignore = "long"]
fn the_same_seed_gives_the_same_bytes() {
    for seed in skipped::seeds(0..20) {
        let case = drawn(seed, None);
        assert_eq!(case, drawn(seed, None));
        let [one, other] = [(); 2].map(|()| hold(&case, Recording::Events));
        assert!(!one.events.is_empty());
        assert_eq!(one.judgement.record.journal, other.judgement.record.journal, "seed {seed}");
        assert_eq!(one.events, other.events, "seed {seed}");
        let text = |run: &SimRun| serde_json::to_string(&run.judgement.results).unwrap();
        assert_eq!(text(&one), text(&other), "seed {seed}");
    }
}

#[test]
#[ignore = "long"]
fn a_node_that_gave_up_before_the_load_is_told_with_its_reason_and_time() {
    let run = |seed| hold(&drawn(seed, Some("pb-exit-on-sync-failure")), Recording::Events).judgement.results;
    let silent = (0..20).map(run).find(|results| results.ops.ok == 0);
    let story = silent.and_then(|results| results.story).expect("one of the runs never begins to answer");
    let sentence = &story.findings[0].sentence;
    assert!(sentence.contains("before the load began: its new backup"), "{sentence}");
    assert!(story.at.is_some_and(|at| at < Moment(0)), "{story}");
}

#[test]
#[ignore = "long"]
fn recording_event_logs_does_not_change_a_run() {
    for workload in [Workload::Register, Workload::Append, Workload::Lock] {
        let case = drawn_of(&system("pb"), workload, 3);
        let [with, without] = [Recording::Events, Recording::Nothing].map(|recording| hold(&case, recording));
        assert!(without.events.is_empty());
        let [with, without] = [&with, &without].map(|run| &run.judgement.record.history);
        assert!(with.operations().iter().eq(without.operations().iter()), "{workload}");
        assert!(with.nemesis().eq(without.nemesis()), "{workload}");
    }
}

#[test]
#[ignore = "long"]
fn different_seeds_give_different_runs() {
    let [one, other] =
        [1, 2].map(|seed| hold(&drawn(seed, None), Recording::Events).judgement.record.journal);
    assert_ne!(one, other);
}

#[test]
#[ignore = "long"]
fn every_drawn_cluster_can_lose_a_server() {
    for system in tribunal::registry().systems() {
        let drawn = |seed| drawn_of(&system, Workload::Append, seed).test.nodes.size();
        let fewest = (0..100).map(drawn).min();
        assert!(fewest.is_some_and(|nodes| 0 < system.claims().spares.of(nodes)), "{}", system.name());
    }
}

#[test]
#[ignore = "long"]
fn correct_systems_are_never_invalid() {
    let seeds = skipped::by_size(100..101, 100..130);
    for system in tribunal::registry().systems() {
        for workload in Workload::WITH_READS.into_iter().chain([Workload::Lock]) {
            let mut valid = 0;
            for seed in seeds.clone() {
                let Results { verdict, cause, reason, .. } = judged(&drawn_of(&system, workload, seed));
                let is_wrong = verdict == VerdictKind::Invalid || cause == Some(Cause::Harness);
                assert!(!is_wrong, "{system} {workload} seed {seed}: {reason:?}");
                valid += usize::from(verdict == VerdictKind::Valid);
            }
            let runs = seeds.clone().count();
            assert!(2 * runs <= 3 * valid, "{system} {workload}: only {valid} of {runs} runs are valid");
        }
    }
}

/// Runs clients that keep their locks until others want them.
fn keep_locks(seed: u64, flaw: Option<&str>) -> Results {
    let mut case = drawn_of(&system("rsm"), Workload::Lock, seed);
    (case.test.locks, case.test.flaw) = (Locks::Kept, flaw.map(str::to_owned));
    judged(&case)
}

#[test]
#[ignore = "long"]
fn clients_that_keep_their_locks_exclude_each_other() {
    for seed in skipped::seeds(0..30) {
        let results = keep_locks(seed, None);
        assert_ne!(results.verdict, VerdictKind::Invalid, "seed {seed}: {:?}", results.reason);
        assert!(0 < results.ops.ok, "seed {seed}");
    }
    let forgets = |seed| keep_locks(seed, Some("rsm-lock-forgotten-in-use")).verdict == VerdictKind::Invalid;
    assert!((0..30).any(forgets), "a client that forgets that it uses a lock is found");
}

/// Whether any replica of this group answered a read from its own state.
fn reads_locally(seed: u64, reads: Option<&str>) -> bool {
    let mut case = drawn_of(&system("vr"), Workload::Register, seed);
    case.test.reads = reads.map(str::to_owned).or(case.test.reads);
    if !skipped::is_full_suite() {
        case.test.rate = Rate::new(20.0);
        case.test.concurrency = Count::new(3);
    }
    let run = hold(&case, Recording::Events);
    assert_eq!(run.judgement.results.verdict, VerdictKind::Valid, "{:?}", run.judgement.results.reason);
    has_logged(&run, "read-locally")
}

#[test]
#[ignore = "long"]
fn the_option_decides_how_reads_are_answered_and_otherwise_the_seed_does() {
    for (seed, drawn) in [(8, false), (10, true)] {
        assert_eq!(reads_locally(seed, None), drawn, "seed {seed}");
        assert!(reads_locally(seed, Some("lease")), "seed {seed}");
        assert!(!reads_locally(seed, Some("log")), "seed {seed}");
    }
}

/// The case of `nemeses` against vr with `nodes` replicas. Only the faults are drawn.
fn changing(nemeses: &str, nodes: u64, seed: u64) -> Case {
    let test = test(&system("vr"), Workload::Append, seed);
    let nemesis = nemeses.parse().expect("they are nemeses");
    let test = Test { nodes: Count::new(nodes), reserve: RESERVE, nemesis, ..test };
    template(test, nemeses).case(seed, 0).expect("the template makes a case")
}

#[test]
#[ignore = "long"]
fn a_group_whose_members_change_is_valid_and_its_changes_are_verified() {
    for (nodes, seed) in
        [3, 5].into_iter().flat_map(|nodes| skipped::seeds(0..10).map(move |seed| (nodes, seed)))
    {
        let run = hold(&changing("membership", nodes, seed), Recording::Events);
        let results = &run.judgement.results;
        assert_eq!(results.verdict, VerdictKind::Valid, "seed {seed}: {:?}", results.reason);
        let changes =
            results.faults.iter().filter(|fault| fault.belongs_to(nemesis_policy::FaultFamily::Membership));
        let (seen, others): (Vec<_>, Vec<_>) = changes.partition(|fault| fault.verified);
        assert!(!seen.is_empty(), "nothing changed: {others:?}");
        assert!(others.iter().all(|fault| fault.skipped.is_some()), "{others:?}");
        assert!(has_logged(&run, "epoch-began"));
    }
}

/// For each event of a step, a node is killed right there. The systems survive each of these kills.
#[test]
#[ignore = "long"]
fn a_node_can_be_killed_at_every_kind_of_event() {
    for name in ["pb", "vr", "paxos", "rsm"] {
        let system = system(name);
        for event in
            ["before-send", "after-send random", "before-write", "after-write", "view-change", "new-primary"]
        {
            let test =
                Test { rate: Rate::new(skipped::by_size(20.0, 100.0)), ..test(&system, Workload::Append, 7) };
            // The primary of pb has the only copy at these events, and is spared.
            let (event, target) = match (name, event) {
                ("pb", "after-send random") => ("after-send at vs", "that-node"),
                ("pb", "new-primary") => (event, "services"),
                _ => (event, "that-node"),
            };
            let kill = format!(
                "[[fault]]\nfrom = \"1s\"\nuntil = \"8s\"\non = \"{event}\"\nlasts = \"1s\"\nfault = \"kill\"\ntarget = \"{target}\"\n"
            );
            // Makes the view change.
            let cut = "[[fault]]\nfrom = \"1s\"\nuntil = \"4s\"\nfault = \"primaries\"\n";
            let schedule = test.parse_schedule("faults", &format!("{cut}{kill}")).expect("it is a schedule");
            let results = judged(&Case { test, schedule });
            assert_eq!(results.verdict, VerdictKind::Valid, "{name}, {event}: {:?}", results.reason);
            let kill = results.faults.iter().find(|fault| fault.target == target);
            assert!(
                kill.is_some_and(|kill| kill.verified && kill.nodes.len() == 1),
                "{name}, {event}: {kill:?}"
            );
        }
    }
}

/// The schedule is from a run in which n2 was primary. Here that is n1.
#[test]
#[ignore = "long"]
fn a_fault_that_keeps_the_roles_of_its_nodes_waits_at_the_node_that_has_the_role() {
    let faults = "fault = [
        { from = '0.5s', until = '0.501s', fault = 'pause', target = ['n2'], primary = 'n2' },
        { from = '1s', until = '2s', on = 'after-send at n2', fault = 'kill', target = ['n2'], primary = 'n2' },
    ]";
    let time_limit = Duration::from_secs(2);
    let test = Test { time_limit, ..test(&system("vr"), Workload::Append, 7) };
    let schedule = test.parse_schedule("faults", faults).expect("it is a schedule");
    let kill = &judged(&Case { test, schedule }).faults[1];
    assert_eq!(kill.target, "n1");
    assert!(kill.resolved.starts_with("n1 had just sent"), "{kill:?}");
}

/// Followers fail one after another, which every system with a majority survives.
#[test]
#[ignore = "long"]
fn one_follower_after_another_is_killed_and_cut_off_and_a_recorded_schedule_repeats_it() {
    let faults = ["kill.one", "partition.one"].map(|fault| {
        format!(
            "[[fault]]\nfrom = \"2s\"\nuntil = \"8s\"\nevery = \"2s\"\nfault = \"{fault}\"\ntarget = \"backups\"\n"
        )
    });
    for name in ["vr", "paxos"] {
        let test = Test { nodes: Count::new(5), ..test(&system(name), Workload::Append, 3) };
        let run = |text: &str| {
            let schedule = test.parse_schedule("faults", text).expect("it is a schedule");
            (schedule.to_string(), hold(&Case { test: test.clone(), schedule }, Recording::Events))
        };
        let (recorded, first) = run(&faults.concat());
        let results = &first.judgement.results;
        assert_eq!(results.verdict, VerdictKind::Valid, "{name}: {:?}", results.reason);
        let begun = results.faults.iter().filter(|fault| fault.target == "backups");
        assert!(begun.clone().all(|fault| fault.verified && fault.nodes.len() == 1), "{:?}", results.faults);
        assert_eq!(begun.count(), 6);
        let (_, again) = run(&recorded);
        assert_eq!(again.judgement.results.faults, results.faults, "{name}");
    }
}

#[test]
#[ignore = "long"]
fn groups_change_members_under_all_other_faults_and_impossible_changes_are_skipped() {
    let nemeses = "membership,partition,pause,kill,packet";
    let mut seen = 0;
    for (nodes, seed) in
        [3, 5].into_iter().flat_map(|nodes| skipped::seeds(0..10).map(move |seed| (nodes, seed)))
    {
        let results = judged(&changing(nemeses, nodes, seed));
        assert_eq!(results.verdict, VerdictKind::Valid, "{nodes} nodes, seed {seed}: {:?}", results.reason);
        let changes =
            results.faults.iter().filter(|fault| fault.belongs_to(nemesis_policy::FaultFamily::Membership));
        seen += changes.filter(|fault| fault.verified).count();
    }
    assert!(seen > skipped::by_size(1, 20), "{seen}");
}

#[test]
#[ignore = "long"]
fn a_run_without_any_of_its_membership_changes_is_not_valid() {
    let mut case = changing("membership", 3, 1);
    // Without nodes in reserve, no node can join.
    case.test.reserve = 0;
    let results = judged(&case);
    assert_eq!(results.verdict, VerdictKind::Unknown, "{:?}", results.reason);
    let reason = results.reason.unwrap_or_default();
    assert!(reason.starts_with("no fault took place"), "{reason}");
}

/// A run of one of the course's workloads on the Paxos log with its default settings, without faults.
fn pressed(workload: Workload, flaw: Option<&str>) -> Results {
    let flaw = flaw.map(str::to_owned);
    let test = Test { flaw, seed: 1, ..Test::new(system("paxos"), workload, WorldKind::Sim) };
    let schedule = Schedule::default();
    judged(&Case { test, schedule })
}

#[test]
#[ignore = "long"]
fn all_five_nodes_catch_up_under_the_low_and_the_high_rate() {
    let rates = [(Workload::LogLow, 400), (Workload::LogHigh, 2_520)];
    for (workload, instances_min) in rates.into_iter().take(skipped::by_size(1, rates.len())) {
        let results = pressed(workload, None);
        assert_ne!(results.verdict, VerdictKind::Invalid, "{:?}", results.reason);
        assert_eq!(results.applied.len(), 5);
        let counts: BTreeSet<u64> = results.applied.values().copied().collect();
        assert_eq!(counts.len(), 1, "{:?}", results.applied);
        assert!(counts.first().is_some_and(|count| instances_min <= *count), "{counts:?}");
    }
}

#[test]
#[ignore = "long"]
fn nodes_that_never_catch_up_are_reported() {
    let results = pressed(Workload::LogLow, Some("px-broadcast-subset"));
    assert_eq!(results.verdict, VerdictKind::Invalid);
    let uneven = |anomaly: &Anomaly| anomaly.sentence.contains("same number of log positions");
    assert!(results.anomalies.iter().any(uneven), "{:?}", results.anomalies);
}

/// Runs the program with its store in `home` and with these environment variables. Returns the directory of the run.
fn run_program(home: &Home, environment: &[(&str, &str)], seed: u64) -> PathBuf {
    let line = "run --world sim --system pb --workload append --nemesis all --time-limit 5s --progress none --store .";
    let load = skipped::by_size("--rate 30 --concurrency 3", "");
    let run = Ended::of(
        home.command(&format!("{line} --seed {seed} {load}")).env_clear().envs(environment.iter().copied()),
    );
    assert!(run.code <= 2, "{run:?}");
    home.path().join("latest").canonicalize().expect("the run was kept")
}

/// All files of a run by their path within its `directory`, and without the name of that, which the report contains.
fn files(directory: &Path) -> Vec<(PathBuf, String)> {
    let name = directory.file_name().expect("a run's directory has a name").to_string_lossy();
    let file = |path: PathBuf| {
        let text = fs::read_to_string(&path).expect("all files of a run are text").replace(&*name, "FOLDER");
        (path.strip_prefix(directory).expect("it is in the directory").to_owned(), text)
    };
    files_in(directory).into_iter().map(file).collect()
}

#[test]
#[ignore = "long"]
fn a_new_process_in_another_environment_and_under_load_writes_the_same_files() {
    let homes = [Home::new(), Home::new()];
    let environment = [("TZ", "Asia/Tokyo"), ("LANG", "C"), ("PADDING", &"x".repeat(10_000))];
    for seed in skipped::seeds(7..9) {
        // Another size of the environment moves the stack; another process has other hash seeds and addresses.
        let one = files(&run_program(&homes[0], &[], seed));
        let other = under_load(skipped::by_size(2, 4), || run_program(&homes[1], &environment, seed));
        assert!(5 < one.len());
        assert_eq!(one, files(&other), "seed {seed}");
    }
}

#[test]
fn a_run_replays_byte_for_byte_from_its_directory_and_a_changed_record_is_reported() {
    let home = Home::new();
    let directory = run_program(&home, &[], 11);
    let replay = || Home::new().call(&["replay", directory.to_str().unwrap(), "--runs", "2"]);
    let same = replay();
    assert!(same.code <= 2 && same.out.contains("replayed  2 times"), "{same:?}");
    home.write("latest/journal.jsonl", &home.read("latest/journal.jsonl").replacen("\"t1\"", "\"t0\"", 1));
    replay().prints(255, &["not the same"]);
}

#[test]
#[ignore = "long"]
fn a_case_that_was_edited_is_replayed_as_it_is_now() {
    for (file, from, to) in
        [("test.toml", "seed = 11", "seed = 12"), ("schedule.toml", "seed = ", "seed = 1")]
    {
        let home = Home::new();
        run_program(&home, &[], 11);
        let path = format!("latest/{file}");
        home.write(&path, &home.read(&path).replace(from, to));
        let replayed = home.run("replay latest");
        assert!(
            replayed.code <= 2 && replayed.out.contains(&format!("before {file} was edited")),
            "{replayed:?}"
        );
    }
}

/// Maximum number of seeds in the search for a flaw.
const SEEDS_MAX: u64 = 2_000;

/// The first case that shows the flaw.
fn first_caught(flaw: FlawNote) -> Case {
    let system = system(flaw.system);
    let wrong = |case: &Case| judged(case).verdict == VerdictKind::Invalid;
    let flawed = |seed: u64| {
        let workloads = Workload::that_show(Some(&flaw));
        let workload = workloads[(seed as usize + 1) % workloads.len()];
        let mut case = drawn_of(&system, workload, seed);
        case.test.flaw = Some(flaw.name.to_owned());
        case
    };
    let caught = (0..SEEDS_MAX).map(flawed).find(wrong);
    caught.unwrap_or_else(|| panic!("{} was not caught within {SEEDS_MAX} seeds", flaw.name))
}

/// A directory in which the program has run a case that shows the flaw.
fn failed_run(flaw: &str) -> Home {
    let flaws = system("pb").flaws();
    let note = flaws.iter().find(|note| note.name == flaw).expect("it is a flaw of pb");
    let Test { seed, workload, .. } = first_caught(*note).test;
    let line = format!(
        "run --world sim --system pb --workload {workload} --nemesis all --flaw {flaw} --time-limit 10s --progress none --seed {seed}"
    );
    let home = Home::new();
    home.run(&line).prints(1, &[]);
    home
}

#[test]
#[ignore = "long"]
fn an_invalid_run_replays_byte_for_byte_from_its_directory_in_a_new_process() {
    let home = failed_run("pb-append-dedup-not-atomic");
    let directory = home.path().join("store/latest").canonicalize().unwrap();
    let replay = || Home::new().call(&["replay", directory.to_str().unwrap()]);
    replay().prints(1, &["byte for byte"]);
    // The nodes' event logs are compared, too.
    let events = "store/latest/n1/events.jsonl";
    home.write(events, &home.read(events).replacen("primary", "backup", 1));
    replay().prints(255, &[]);
}

#[test]
#[ignore = "long"]
fn a_failing_run_is_shrunk_to_at_most_three_faults_and_fails_in_the_same_way() {
    let home = failed_run("pb-handler-lock-deadlock");
    home.run("shrink latest").prints(1, &[]);
    let schedule = home.read("store/latest/schedule.toml");
    assert!(schedule.matches("[[fault]]").count() <= 3, "{schedule}");
    home.run("replay latest").prints(1, &["byte for byte"]);
}

#[test]
#[ignore = "long"]
fn correct_systems_survive_what_seeds_draw_of_power_disks_clocks_and_resources() {
    for system in tribunal::registry().systems() {
        let template = template(test(&system, Workload::Append, 0), "power,disk,clock,resource");
        let template = CaseTemplate { free: Some(Randomized::ALL), ..template };
        for seed in skipped::by_size(0..2, 0..25) {
            let run = template.run(seed, &SimRunOptions::recording(Recording::Nothing), &mut NoProgress);
            let Results { verdict, nemesis, reason, .. } = run.expect("it is a case").trial.judgement.results;
            assert_eq!(verdict, VerdictKind::Valid, "{system}, seed {seed}, {nemesis:?}: {reason:?}");
        }
    }
}
