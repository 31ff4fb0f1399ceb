//! `tribunal search` on systems with a manifest. These searches end at their first failure, so their budget does not matter.

use rustix::process::Signal;
use serde_json::Value;

use super::branches::planted;
use super::program::Workdir;
use super::runner::Test;
use super::wait::{LIMIT, await_that};

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_search_finds_and_shrinks_a_bug_with_only_the_system", finds_a_bug),
    Test::long("a_search_stops_the_first_run_with_a_violation_unless_it_has_a_base", stops_early),
    Test::long("a_search_reports_a_bug_once_although_two_workloads_show_it", two_workloads),
    Test::long("a_search_crashes_a_node_again_while_it_repairs_the_damage_of_a_branch", second_branch),
    Test::long("a_search_soon_gives_up_a_number_of_nodes_that_only_it_has_chosen", other_size),
    Test::short("a_search_of_a_system_that_cannot_start_ends_at_once", cannot_start),
    Test::long("a_manifest_says_which_consistency_is_judged", consistency),
    Test::long("shrinking_ties_a_crash_to_the_operation_that_it_has_interrupted", rare_moment),
    Test::long("a_search_finds_a_bug_that_needs_a_burst_of_requests", || {
        let results = search_of_crowded("slots");
        assert_eq!(results["world"], "sim");
    }),
    Test::long("bursts_show_a_bug_that_the_same_clients_miss_at_a_steady_rate", || {
        let workdir = crowded("slots");
        let run = "run kv.toml --world sim -w append --nemesis none -c 16 -r 20 --time-limit 5s --seed 1";
        workdir.call(run).exits(0);
        workdir.call(&format!("{run} --bursts")).exits(1).says(&["was lost"]);
    }),
    Test::long("a_search_finds_a_race_between_the_threads_of_an_interpreter", || {
        let results = search_of_crowded("race");
        assert_eq!(results["world"], "real");
    }),
];

const RESULTS: &str = "store/campaigns/latest";

/// The manifest of `compacting_late.py` and `repairing.py`.
pub(crate) const LISTS: &str = "nodes = 1\nrun = 'exec python3 -S server.py'\nready = { tcp = '{ip}:8000' }\n\
    client = { protocol = 'http', port = 8000, operations.read.path = '/{key}', \
    operations.append = { method = 'POST', path = '/{key}/{value|text}' } }";

/// `crowded.py` with this `bug`. Its data is in memory, so it gets no crash.
fn crowded(bug: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("server.py", include_str!("crowded.py"));
    let manifest = LISTS.replace("server.py", &format!("server.py {bug}"));
    workdir.write("kv.toml", format!("durable = false\n{manifest}"));
    workdir
}

/// The results of the run that has shown the `bug`.
fn search_of_crowded(bug: &str) -> Value {
    let workdir = crowded(bug);
    let cell = "search = true, system = 'kv.toml', workload = 'append'";
    workdir.write("search.toml", format!("fail-fast = 1\nshrink = '1ms'\ncells = [{{ {cell} }}]"));
    workdir.call("campaign search.toml --seed 1 --jobs 1 --budget 1h").exits(1).says(&["was lost"]);
    workdir.json("store/latest/results.json")
}

fn finds_a_bug() {
    let workdir = planted("rewrite");
    workdir.write(
        "search.toml",
        "fail-fast = 1\nshrink = '20s'\n[[cells]]\nsearch = true\nsystem = 'planted.toml'",
    );
    workdir
        .call("campaign search.toml --budget 1h --seed 1 --jobs 1")
        .exits(1)
        .says(&["planted power", "tribunal retest "]);
    let page = workdir.read(&format!("{RESULTS}/report.html"));
    let link = page.split("href=\"").nth(1).and_then(|rest| rest.split('"').next()).expect(&page);
    assert!(workdir.path(&format!("{RESULTS}/{link}")).is_file(), "{link}");
    assert!(workdir.read(&format!("{RESULTS}/junit.xml")).contains("search of planted"));
    let time = &workdir.json(&format!("{RESULTS}/summary.json"))["total"]["time"];
    for activity in ["starts", "snapshots", "load", "checking", "repetitions", "shrinking"] {
        assert!(Some(0.0) < time[activity].as_f64(), "{activity} in {time}");
    }
    workdir.call("replay latest").exits(1);
}

/// The server forgets everything when it is killed.
fn stops_early() {
    let workdir = Workdir::new();
    workdir.write("server.py", include_str!("compacting_late.py"));
    workdir.write("kv.toml", LISTS.replace("exec ", "rm -f {data}/log; exec "));
    let cell = "search = true, system = 'kv.toml', nemesis = 'kill', rate = 10, time-limit = '10s'";
    workdir.write("search.toml", format!("fail-fast = 1\nshrink = '1ms'\ncells = [{{ {cell} }}]"));
    let search = "campaign search.toml --seed 1 --jobs 1";
    workdir.call(&format!("{search} --budget 1h")).exits(1);
    assert!(workdir.read(&format!("{RESULTS}/shard-0/shard.json")).contains("has stopped the run"));
    let plans_to_stop = || workdir.read(&format!("{RESULTS}/plan.json")).contains("stops_at_new_violations");
    assert!(plans_to_stop());
    workdir.call(&format!("{search} --base kv.toml --budget 1s"));
    assert!(!plans_to_stop());
}

/// The same server loses appends and the elements of a set.
fn two_workloads() {
    let workdir = Workdir::new();
    workdir.write("server.py", include_str!("compacting_late.py"));
    let with_sets = "operations.add = { method = 'POST', path = '/{key}/{value|text}' }, operations.read";
    let manifest = LISTS.replace("exec ", "rm -f {data}/log; exec ").replace("operations.read", with_sets);
    workdir.write("kv.toml", manifest);
    workdir.write(
        "search.toml",
        "fail-fast = 2\nshrink = '10m'\n[[cells]]\nsearch = true\nsystem = 'kv.toml'\nworkload = 'append,set'\n\
         nemesis = 'kill'\nrate = 10\ntime-limit = '4s'",
    );
    workdir
        .call("campaign search.toml --budget 1h --seed 1 --jobs 1")
        .exits(1)
        .says(&["also as   kv/lost-element"]);
    let summary = workdir.json(&format!("{RESULTS}/summary.json"));
    let failures = summary["failures"].as_array().expect("it lists the failures");
    let new = Vec::from_iter(failures.iter().filter(|it| it["status"] == "new").map(|it| &it["signature"]));
    assert_eq!(new, ["kv/lost-append"]);
}

fn second_branch() {
    let workdir = Workdir::new();
    workdir.write("server.py", include_str!("repairing.py"));
    workdir.write("kv.toml", LISTS);
    let cell = "search = true, system = 'kv.toml', nemesis = 'kill', rate = 10, time-limit = '6s'";
    workdir.write("search.toml", format!("fail-fast = 1\nshrink = '1ms'\ncells = [{{ {cell} }}]"));
    workdir.call("campaign search.toml --seed 1 --jobs 1 --budget 1h").exits(1).says(&["was lost"]);
    assert_eq!(workdir.read("store/latest/simulation.json").matches("[[branch]]").count(), 2);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}

/// A node is ready only if it has peers.
fn other_size() {
    let workdir = Workdir::new();
    workdir.write("server.py", include_str!("compacting_late.py"));
    let manifest = LISTS.replace("nodes = 1\n", "").replace("exec ", "test {nodes} = 1 && sleep 1000; exec ");
    workdir.write("kv.toml", manifest);
    let cell = "search = true, system = 'kv.toml', nemesis = 'kill,pause', rate = 10, time-limit = '2s'";
    workdir.write("search.toml", format!("shrink = '1ms'\ncells = [{{ {cell} }}]"));
    let search = workdir.begin("campaign search.toml --seed 1 --jobs 1 --budget 1h");
    let path = workdir.path(&format!("{RESULTS}/shard-0/shard.json"));
    let shard = || std::fs::read_to_string(&path).unwrap_or_default();
    let has_given_up = await_that(LIMIT, || shard().contains("did not serve within"));
    search.signal(Signal::INT);
    search.end();
    assert!(has_given_up && shard().contains("did not serve within 10s"), "{}", shard());
}

fn cannot_start() {
    let workdir = Workdir::new();
    workdir.write("kv.toml", "run = 'echo no such option; exit 1'\nclient = { protocol = 'redis' }");
    workdir.call("search --system kv.toml --budget 1h").exits(2).says(&["did not start", "no such option"]);
}

fn consistency() {
    let workdir = planted("correct");
    workdir.write("planted.toml", workdir.read("planted.toml") + "consistency = 'sequential'");
    for (option, is_promised) in [("", true), ("--consistency linearizable", false)] {
        workdir.run(&format!("-s planted.toml -w register --world sim -c 1 --time-limit 1s {option}"));
        assert_eq!(workdir.read("store/latest/test.toml").contains("sequential"), is_promised);
    }
}

/// The log is compacted after five seconds. The first smaller case moves the power loss up, and so misses that.
fn rare_moment() {
    let workdir = Workdir::new();
    workdir.write("server.py", include_str!("compacting_late.py"));
    workdir.write("kv.toml", LISTS);
    let pause = |from: u64| format!("{{ from = '{from}s', until = '{from}.9s', fault = 'pause' }}");
    let loss = "{ from = '4.5s', until = '7s', on = 'file-sync log.new', lasts = '1ms', fault = 'power' }";
    workdir.write("faults.toml", format!("fault = [{}, {}, {}, {loss}]", pause(0), pause(1), pause(2)));
    workdir
        .run("-s kv.toml -w append --world sim -c 1 -r 20 --time-limit 9s --schedule faults.toml --seed 1")
        .exits(1);
    workdir.call("shrink latest --jobs 1 --runs 2").exits(1);
    assert_eq!(workdir.read("store/latest/schedule.toml").matches("[[fault]]").count(), 1);
}
