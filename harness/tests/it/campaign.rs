//! Campaigns: one verdict on many runs, the same whether they were interrupted, killed or shared between machines.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use campaign::{CampaignDirectory, buckets};
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Counts, Finding, Shard};
use record::results::Cause;

use crate::home::{Ended, Home, contains, items, text};

const LATEST: &str = "store/campaigns/latest";

/// A bug that about one run in two shows.
const FLAWED: &str = r#"
shrink = "100ms"
[[cells]]
system = "pb"
workload = ["append", "register"]
nemesis = "kill-service,pause,partition"
swarm = "on"
flaw = "vs-volatile"
time-limit = "3s"
runs = 24
"#;

/// [`FLAWED`], by default with a quarter of its runs.
fn flawed() -> String {
    FLAWED.replace("24", skipped::by_size("6", "24"))
}

/// What must be the same however the runs were done: all counts but times, and how often each cell has shown each signature.
#[derive(Debug, PartialEq)]
struct Runs {
    cells: Vec<Counts>,
    failures: BTreeMap<(String, usize), u64>,
}

fn runs(home: &Home, directory: &str) -> Runs {
    let total = home.json(&format!("{directory}/summary.json"))["total"].take();
    let Shard { cells, buckets, .. } = serde_json::from_value(total).expect("it has the form of a shard");
    let mut failures = BTreeMap::new();
    for bucket in buckets {
        for (cell, runs) in bucket.group.runs {
            *failures.entry((bucket.identity.signature.to_string(), cell)).or_default() += runs;
        }
    }
    let cells = cells.into_iter().map(|counts| Counts { length_s: 0.0, cpu_s: 0.0, ..counts }).collect();
    Runs { cells, failures }
}

/// Number of runs of each cell, and of its valid ones.
fn valid(home: &Home, directory: &str) -> Vec<[u64; 2]> {
    runs(home, directory).cells.iter().map(|counts| [counts.runs, counts.valid]).collect()
}

#[test]
#[ignore = "long"]
fn a_campaign_of_a_correct_system_is_valid() {
    let home = Home::new();
    let line = "campaign --system pb --workload append,register --runs 5 --seed 1 --junit out.xml";
    home.run(line).prints(0, &["VALID", "10 simulated runs"]);
    assert_eq!(valid(&home, LATEST), [[5, 5], [5, 5]]);
    contains(&home.read("out.xml"), &[r#"name="pb append all""#, r#"failures="0""#]);
}

#[test]
#[ignore = "long"]
fn a_bug_with_several_symptoms_is_one_signature() {
    // The oracles see this flaw in every run, whatever else it leads to.
    let home = Home::with(&[("ci.toml", &flawed().replace("vs-volatile", "pb-execute-before-backup"))]);
    home.run("campaign ci.toml --seed 1").prints(1, &[]);
    let failures = &home.json(&format!("{LATEST}/summary.json"))["failures"];
    assert_eq!(items(failures).count(), 1, "{failures:#?}");
}

/// A bug that needs no fault. Shrinking it ends by itself, long before its time limit.
const OBVIOUS: &str = r#"
shrink = "10m"
[[cells]]
system = "pb"
workload = "register"
flaw = "pb-get-local-read"
concurrency = 2
rate = 20
time-limit = "3s"
runs = 2
"#;

#[test]
#[ignore = "long"]
fn a_failure_has_a_smaller_case_that_fails_again() {
    let home = Home::with(&[("ci.toml", OBVIOUS)]);
    let mut command = home.command("campaign ci.toml --seed 1");
    command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", home.path().join("step.md"));
    Ended::of(&mut command).prints(1, &["::error title=pb/"]);
    let step = home.read("step.md");
    assert!(step.starts_with("## tribunal: INVALID"), "{step}");

    let failures = &home.json(&format!("{LATEST}/summary.json"))["failures"];
    assert_eq!(items(failures).count(), 1, "{failures:#?}");
    let first = text(&failures[0]["record"]);
    let smallest = text(&failures[0]["shrunk"]["record"]);
    let faults = |run: &str| {
        assert!(home.path().join(run).join("report.html").is_file(), "{run}");
        home.read(&format!("{run}/schedule.toml")).matches("[[").count()
    };
    assert!(faults(smallest) < faults(first));
    home.run(&format!("replay {smallest}")).prints(1, &[]);

    // A pull request does not answer for what fails without it.
    home.call(&["campaign", "merge", LATEST, "--base", env!("CARGO_BIN_EXE_tribunal")]).prints(0, &["(old)"]);

    // The smaller case is a regression from now on. What is known does not count, but a regression does.
    fs::create_dir(home.path().join("regressions")).unwrap();
    fs::rename(home.path().join(smallest), home.path().join("regressions/lost")).unwrap();
    let signature = &failures[0]["signature"];
    let known = format!("[[known]]\nsignature = {signature}\nuntil = \"2999-12-31\"\nissue = \"#12\"\n");
    home.write("known.toml", &format!("{OBVIOUS}{known}"));
    home.run("campaign known.toml --seed 1").prints(0, &["known until 2999-12-31, #12"]);
    home.write("regressions.toml", &format!("regressions = \"regressions\"{OBVIOUS}{known}"));
    home.run("campaign regressions.toml --seed 1").prints(1, &["1 regression", "lost: pb/"]);
}

#[test]
#[ignore = "long"]
fn a_killed_campaign_goes_on_and_counts_every_run_once() {
    let [whole, killed] = [(); 2].map(|()| Home::with(&[("ci.toml", &FLAWED.replace("24", "60"))]));
    let line = "campaign ci.toml --seed 7 --progress plain";
    let mut running = killed.start(line);
    running.kill().expect("it runs");
    running.wait().expect("it ends");

    killed.run(line).begins(1, "continues ").omits(&["after 0 runs"]);
    whole.run(line);
    assert_eq!(runs(&killed, LATEST), runs(&whole, LATEST));
    assert_eq!(runs(&killed, LATEST).cells[0].runs, 60);
}

#[test]
#[ignore = "long"]
fn shards_come_to_the_same_as_one_machine() {
    let home = Home::with(&[("ci.toml", &flawed().replace("100ms", skipped::by_size("100ms", "4s")))]);
    home.run("campaign ci.toml --seed 3");
    home.run("campaign plan ci.toml --seed 3 --shards 3 --directory parts");
    home.run("campaign merge parts").prints(2, &["3 unfinished shards"]);
    for shard in 0..3 {
        home.run(&format!("campaign work parts --shard {shard} --jobs 1")).prints(0, &[]);
    }
    home.run("campaign merge parts").prints(1, &[]);
    assert_eq!(runs(&home, "parts"), runs(&home, LATEST));
}

/// Runs the tasks of an array one after another.
const HYPERQUEUE: &str = r#"#!/bin/sh
while [ "$1" != -- ]; do [ "$1" = --array ] && tasks=$2; shift; done
shift
for range in $(echo "$tasks" | tr , ' '); do
    for task in $(seq "${range%-*}" "${range#*-}"); do echo "$task" >>tasks; HQ_TASK_ID=$task "$@" || exit 1; done
done
"#;

#[test]
#[ignore = "long"]
fn the_time_is_shared_between_entries_whatever_they_contain() {
    let file =
        "[[cells]]\nweight = 3\n\n[[cells]]\nworld = \"real\"\nsystem = \"pb\"\nworkload = \"append\"\n";
    let home = Home::with(&[("ci.toml", file)]);
    home.run("campaign plan ci.toml --shards 1 --directory planned").prints(0, &[]);
    let cells = &home.json("planned/plan.json")["goals"]["cells"];
    let weight = |world: &str| -> f64 {
        items(cells).filter(|cell| cell["world"] == world).map(|cell| cell["weight"].as_f64().unwrap()).sum()
    };
    assert!((weight("sim") - 3.0).abs() < 1e-9 && (weight("real") - 1.0).abs() < 1e-9, "{cells:#?}");
}

#[test]
#[ignore = "long"]
fn the_directory_of_a_planned_campaign_has_the_systems_on_trial() {
    let manifest = "run = \"./server\"\nclient = \"./client\"\n";
    let script = "#!/bin/sh\n";
    let home = Home::with(&[("kv.toml", manifest), ("server", script), ("client", script)]);
    home.write("ci.toml", "cells = [{ system = \"kv.toml\", workload = \"append\", runs = 1 }]\n");
    home.run("campaign plan ci.toml --shards 2 --directory planned").prints(0, &[]);
    let elsewhere = Home::new();
    let moved = elsewhere.path().join("night");
    fs::rename(home.path().join("planned"), &moved).expect("both are temporary directories");
    drop(home);
    let plan = CampaignDirectory::at(&moved).plan().expect("it was written");
    let manifest = plan.goals.cells[0].settings.system.manifest();
    let directory = manifest.and_then(Path::parent).expect("the plan names the manifest");
    let is_there = |file: &str| directory.starts_with(&moved) && directory.join(file).is_file();
    assert!(["kv.toml", "server", "client"].into_iter().all(is_there), "{manifest:?}");
}

#[test]
#[ignore = "long"]
fn engines_are_given_commands_that_work() {
    let home = Home::new();
    home.write("ci.toml", "cells = [{ system = \"pb\", workload = \"append\", runs = 8 }]\n");
    home.run("campaign plan ci.toml --seed 3 --shards 4 --directory parts");

    let job = home.run("campaign emit kubernetes parts").json();
    assert_eq!(job["spec"]["completions"], 4);
    let name = text(&job["metadata"]["name"]);
    assert!(name.starts_with("tribunal-parts-") && name.len() <= 63, "{name}");
    let inside = home.run("campaign emit kubernetes parts --sub-path nights/parts");
    inside.prints(0, &["\"subPath\": \"nights/parts\""]);
    let words: Vec<_> =
        items(&job["spec"]["template"]["spec"]["containers"][0]["command"]).map(text).collect();
    home.run(&words[1..].join(" ").replace("$(JOB_COMPLETION_INDEX)", "1")).prints(0, &[]);

    let mut submit = home.command("campaign submit hyperqueue parts");
    Ended::of(submit.env("PATH", home.path())).complains(254, &["hq is not in PATH"]);
    fs::set_permissions(home.write("hq", HYPERQUEUE), PermissionsExt::from_mode(0o755)).expect("it is ours");
    Ended::of(submit.env("PATH", home.search_path())).prints(0, &[]);
    assert_eq!(home.read("tasks"), "0\n2\n3\n", "the finished shard is not handed over again");
    assert_eq!(valid(&home, "parts"), [[8, 8]]);
}

#[test]
#[ignore = "long"]
fn a_canary_that_is_not_found_is_a_failure_of_the_harness() {
    let home = Home::new();
    let cells = "cells = [{ system = \"pb\", workload = \"append\", runs = 1 }]\n";
    let canary =
        |flaw: &str| format!("{cells}canaries = [{{ system = \"pb\", flaw = \"{flaw}\", within = 1 }}]\n");
    home.write("found.toml", &canary("pb-get-local-read"));
    home.write("missed.toml", &canary("pb-handler-lock-deadlock"));
    home.run("campaign found.toml --seed 1").prints(0, &[]);
    home.run("campaign missed.toml --seed 1").prints(255, &["1 missed canary"]);
}

#[test]
#[ignore = "long"]
fn a_mistake_is_told_in_a_sentence_and_nothing_is_begun() {
    let home = Home::new();
    let files = [
        ("budget = 7\n", "line 1"),
        (
            "cells = [{ sistem = \"pb\" }]\n",
            "bad.toml, line 1: \"sistem\" is not an option of `tribunal run`",
        ),
        ("\n[[cells]]\nsystem = \"pbb\"\n", "bad.toml, line 3: unknown system \"pbb\""),
        ("[[cells]]\nworkload = \"append\"\nrate = \"fast\"\n", "bad.toml, line 3: "),
        (
            "# x\n[[cells]]\nrate = 5\n[[cells]]\nrate = 5\nflaw = \"x\"\n",
            "bad.toml, line 6: pb register all: unknown flaw",
        ),
        ("[[cells]]\nweight = nan\n", "bad.toml, line 2: "),
        ("cells = [{ system = \"lists.toml\", world = \"real\", workload = \"queue\" }]\n", "enqueue"),
        ("cells = [{ system = \"pb\", seed = 1 }]\n", "seed"),
        ("known = [{ signature = \"pb/x\", until = \"soon\" }]\n", "soon"),
        ("regressions = \"nowhere\"\n", "nowhere"),
        ("format = 2\n", "format 2"),
        ("\n[[canaries]]\nsystem = 'pb'\nflaw = 'pb-nothing'\n", "bad.toml, line 4: pb has no flaw"),
        ("canaries = [{ system = 'pbb', flaw = 'x' }]\n", "unknown system"),
        (
            "cells = [{ system = 'lists.toml,v2/lists.toml', workload = 'append' }]\n\
             known = [{ signature = 'lists/alarm', until = '2999-01-01' }]\n",
            "line 2: lists/alarm would excuse",
        ),
    ];
    home.write("lists.toml", "run = 'server'\nclient = 'client'\noffers = ['read', 'append']\n");
    home.write("v2/lists.toml", &home.read("lists.toml"));
    for (text, location) in files {
        home.write("bad.toml", text);
        home.run("campaign bad.toml").expect_sentence(254, &[location]);
        assert!(!home.path().join(LATEST).exists(), "{text} was begun");
    }
    home.run("campaign work nowhere --shard 0").complains(254, &[]);
}

#[test]
fn options_for_the_results_are_checked_before_the_first_run() {
    let manifest = "run = 'server'\nclient = 'client'\n";
    let home = Home::with(
        &["cache.toml", "ledger.toml", "main.toml", "old/cache.toml"].map(|name| (name, manifest)),
    );
    let tribunal = env!("CARGO_BIN_EXE_tribunal");
    let mistakes = [
        ("pb --base no-such-program", "--base no-such-program: "),
        ("pb --base no-such.toml", "--base no-such.toml: "),
        ("pb --junit no/such/junit.xml", "--junit: cannot write"),
        ("pb --base main.toml", "tests no manifest"),
        ("cache.toml,ledger.toml --base main.toml", "must have the file name"),
        ("cache.toml,old/cache.toml --base cache.toml", "several manifests called cache"),
        ("cache.toml --base main.toml --base old/cache.toml", "has a base already"),
    ];
    for (options, expected) in mistakes {
        home.run(&format!("campaign --budget 1h --system {options}")).expect_sentence(254, &[expected]);
    }
    home.call(&["campaign", "--system", "cache.toml", "--base", tribunal])
        .complains(254, &["no built-in system"]);
    home.write("empty.toml", "regressions = 'regressions'");
    home.run("campaign empty.toml").complains(254, &["would test nothing"]);
    home.run("campaign --flaws --system cache.toml").complains(254, &["would test nothing"]);
    assert!(!home.path().join(LATEST).exists());
}

#[test]
#[ignore = "long"]
fn a_budget_that_ends_before_the_planned_runs_leaves_the_verdict_unknown() {
    let line = "campaign --system pb --workload append --nemesis none --time-limit 1s --runs 1000000 --budget 200ms --jobs 1";
    Home::new().run(line).prints(2, &["pb append none: "]);
}

#[test]
#[ignore = "long"]
fn a_shard_counts_only_for_its_own_plan_and_number() {
    let home = Home::new();
    let plan = "campaign plan --system pb --workload append --nemesis none --time-limit 1s --runs 2 --seed 1 --shards 2";
    home.run(&format!("{plan} --directory yesterday")).prints(0, &[]);
    home.run(&format!("{plan} --directory today")).prints(0, &[]);
    home.run("campaign work yesterday --shard 1").prints(0, &[]);
    home.run("campaign work today --shard 0").prints(0, &[]);
    let others = [home.read("yesterday/shard-1/shard.json"), home.read("today/shard-0/shard.json")];
    for (shard, problem) in
        [("{", "cannot be read"), (&others[0], "another plan"), (&others[1], "another plan")]
    {
        home.write("today/shard-1/shard.json", shard);
        home.run("campaign merge today").prints(2, &["1 unfinished shard", problem]);
    }
    home.run("campaign work today --shard 1").prints(0, &[]);
    home.run("campaign merge today").prints(0, &[]);
}

#[test]
fn every_entry_among_the_regressions_is_run_or_refused() {
    let cell = "regressions = 'regressions'\ncells = [{ system = 'pb', workload = 'append', nemesis = 'none', time-limit = '1s', runs = 1 }]";
    let home = Home::with(&[("ci.toml", cell), ("regressions/README.md", "")]);
    home.run("campaign ci.toml").prints(0, &[]);

    // As if it had been interrupted before the case was added.
    fs::remove_file(home.path().join(LATEST).join("shard-0/shard.json")).unwrap();
    home.run("run --world sim --system pb --workload append --time-limit 1s").prints(0, &[]);
    for file in ["test.toml", "schedule.toml"] {
        home.write(&format!("regressions/added/{file}"), &home.read(&format!("store/latest/{file}")));
    }
    home.run("campaign ci.toml").prints(0, &["added: valid"]);

    std::os::unix::fs::symlink("nowhere", home.path().join("regressions/link")).unwrap();
    home.run("campaign ci.toml").complains(254, &["regressions/link is not a recorded case"]);
}

#[test]
#[ignore = "long"]
fn a_file_with_only_canaries_runs_no_cell() {
    let home = Home::with(&[("ci.toml", "canaries = [{ system = 'pb', flaw = 'pb-get-local-read' }]")]);
    home.run("campaign ci.toml --seed 1").prints(0, &["1 flaw in ", "from seed 1\n"]);
    assert_eq!(runs(&home, LATEST).cells, []);
}

#[test]
#[ignore = "long"]
fn the_search_for_a_flaw_begins_at_the_seed_of_the_campaign() {
    let home = Home::new();
    let found = |canary: &str, seed: u64| {
        home.write("ci.toml", &format!("[[canaries]]\nsystem = 'pb'\nflaw = 'vs-volatile'\n{canary}"));
        home.run(&format!("campaign ci.toml --seed {seed}")).prints(0, &[]);
        let total = home.json(&format!("{LATEST}/summary.json"))["total"].take();
        total["canaries"]["0"]["found"]["runs"].as_u64().expect("it was found")
    };
    let runs: Vec<u64> = (1..=3).map(|seed| found("", seed)).collect();
    assert!(runs.iter().any(|other| *other != runs[0]), "{runs:?}");
    assert_eq!(found("start = 2", 1), runs[2]);
}

#[test]
#[ignore = "long"]
fn a_case_without_results_can_be_shrunk() {
    let home = Home::new();
    let line = "run --world sim --system pb --workload register --nemesis primaries --flaw pb-get-local-read";
    home.run(&format!("{line} --time-limit 4s --rate 30 --seed 1 --runs 20 --fail-fast")).prints(1, &[]);
    for file in ["test.toml", "schedule.toml"] {
        home.write(&format!("case/{file}"), &home.read(&format!("store/latest/{file}")));
    }
    home.run("shrink case --runs 3").prints(1, &["no results, so it is run first", "cases tried"]);
}

/// Writes the results of a shard of the campaign in `parts`.
fn write_shard(home: &Home, number: u64, shard: &Shard) {
    let directory = CampaignDirectory::at(home.path().join("parts"));
    directory.write_shard(&directory.plan().expect("it was planned"), number, shard).expect("it is ours");
}

#[test]
fn a_shard_that_is_continued_makes_the_rest_of_its_own_searches() {
    let home = Home::new();
    home.run(
        "campaign plan --flaws --flaw pb-exit-on-sync-failure --repetitions 4 --shards 2 --directory parts",
    );
    let begun = Shard { canaries: [(0, Finding::Missed)].into(), ..Shard::new(0) };
    write_shard(&home, 0, &begun);
    home.run("campaign work parts --shard 0").prints(0, &[]);
    let shard: Shard = serde_json::from_str(&home.read("parts/shard-0/shard.json")).unwrap();
    assert_eq!(shard.canaries.into_keys().collect::<Vec<_>>(), [0, 2]);
}

#[test]
fn junit_has_an_error_exactly_if_the_campaign_fails() {
    let home = Home::with(&[("ci.toml", "cells = [{ system = 'rsm', workload = 'lock' }]")]);
    home.run("campaign plan ci.toml --shards 2 --directory parts");
    let plan = CampaignDirectory::at(home.path().join("parts")).plan().expect("it was planned");
    let merge = |valid: u64, unknown: u64, second_is_finished: bool| {
        let mut shard = Shard { finished: true, ..Shard::new(1) };
        let mut outcome = Outcome::failed("rsm", 1, "nothing succeeded".to_owned());
        outcome.failure.as_mut().unwrap().cause = Cause::Vacuous;
        (0..unknown).for_each(|_| buckets::count_run(&mut shard, &plan, 0, &outcome));
        shard.cells[0].runs += valid;
        write_shard(&home, 0, &shard);
        let second = Shard { finished: second_is_finished, ..Shard::new(1) };
        write_shard(&home, 1, &second);
        let code = home.run("campaign merge parts").code;
        (code, !home.read("parts/junit.xml").contains("<error"))
    };
    assert_eq!(merge(97, 3, true), (0, true));
    assert_eq!(merge(70, 30, true), (2, false));
    assert_eq!(merge(100, 0, false), (2, false));
    contains(&home.read("parts/junit.xml"), &["shard 1"]);
}

#[test]
#[ignore = "long"]
fn known_bugs_that_are_found_for_the_same_reason_count_as_one() {
    let expected = |flaw: &str| format!("[[canaries]]\nsystem = 'vr'\nflaw = '{flaw}'\n");
    let canaries = ["vr-recovery-forgets-view", "vr-recovery-no-nonce"].map(expected).concat();
    let home = Home::with(&[(
        "ci.toml",
        &format!("cells = [{{ system = 'vr', workload = 'append', runs = 1 }}]\n{canaries}"),
    )]);
    let rows = ["vr: 1 of 1 flaws caught", "vr-recovery-no-nonce (counted as vr-recovery-forgets-view)"];
    home.run("campaign ci.toml --seed 1").prints(0, &rows);
}

#[test]
#[ignore = "long"]
fn the_number_of_real_runs_at_a_time_comes_from_the_command_line_or_else_the_file() {
    let home = Home::new();
    home.write("ci.toml", &format!("real-runs = 3\n{FLAWED}"));
    for (options, directory, expected) in [("", "file", 3), ("--real-jobs 5", "flag", 5)] {
        home.run(&format!("campaign plan ci.toml --shards 1 --directory {directory} {options}"))
            .prints(0, &[]);
        let plan = CampaignDirectory::at(home.path().join(directory)).plan().expect("it was written");
        assert_eq!(plan.goals.real_runs, Some(expected));
    }
}

#[test]
#[ignore = "long"]
fn latest_is_the_failure_of_the_last_campaign() {
    let home = Home::with(&[("flawed.toml", &flawed())]);
    home.run("campaign flawed.toml --seed 1").prints(1, &["INVALID", "simulated runs"]);
    let summary = home.json(&format!("{LATEST}/summary.json"));
    let failure = &summary["failures"][0];
    let run = failure["shrunk"]["record"].as_str().unwrap_or_else(|| text(&failure["record"]));
    let story = |name: &str| home.run(&format!("inspect {name} --json")).json()["story"].take();
    for name in ["latest", "latest --store store/campaigns", LATEST] {
        assert_eq!(story(name), story(run), "{name}");
    }
    assert!(home.path().join(LATEST).join("shard-0/runs/latest/results.json").is_file());
}

#[test]
fn a_search_finds_a_flaw_and_says_which_faults_it_needs() {
    let home = Home::new();
    home.write(
        "search.toml",
        "fail-fast = 1\nshrink = '300ms'\n[[cells]]\nsearch = true\nsystem = 'pb'\nflaw = 'pb-get-local-read'\ntime-limit = '3s'",
    );
    home.run("campaign search.toml --budget 1h --seed 1").prints(1, &["  needs     ", "pb all"]);
    home.run("search --system pb --rate 0").complains(254, &["rate"]);
}

#[test]
fn a_file_in_the_environment_overrides_the_policy_of_a_search() {
    let home = Home::with(&[
        ("ci.toml", "cells = [{ search = true, system = 'pb', workload = 'append,set' }]"),
        ("policy.toml", "workloads.set = 50"),
        ("wrong.toml", "workloads.set = 0"),
    ]);
    let plan_with = |policy: &str| {
        let mut command = home.command("campaign plan ci.toml --seed 1 --shards 1 --directory plan");
        Ended::of(command.env("TRIBUNAL_SEARCH_POLICY", policy))
    };
    plan_with("wrong.toml")
        .complains(254, &["TRIBUNAL_SEARCH_POLICY names wrong.toml: line 1: a weight must be"]);
    plan_with("missing.toml").complains(254, &["TRIBUNAL_SEARCH_POLICY names missing.toml"]);
    plan_with("policy.toml").prints(0, &[]);
    let goals = &home.json("plan/plan.json")["goals"];
    assert_eq!(goals["policy"]["workloads"]["set"], 50.0);
    let weight = |workload: &str| {
        items(&goals["cells"])
            .find(|cell| cell["workload"] == workload)
            .and_then(|cell| cell["weight"].as_f64())
    };
    assert!(weight("set") > weight("append"));
}

#[test]
fn branching_is_refused_for_runs_that_cannot_branch() {
    let home = Home::new();
    let run = "run pb --world sim --workload append --nemesis kill --branching";
    home.run(&format!("{run} always")).complains(254, &["--branching needs simulated processes"]);
    assert!(home.run(&format!("{run} alway")).err.contains("did you mean \"always\""));
}
