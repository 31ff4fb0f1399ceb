//! Servers of which only a leader serves, and the crashes that such protocols promise to survive.

use std::collections::BTreeSet;

use serde_json::Value;

use super::list_server::built;
use super::program::{Ended, Workdir};
use super::results::results;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("try_waits_for_an_election_and_says_which_node_serves", tried_election),
    Test::long("try_fails_if_no_node_serves", tried_without_leader),
    Test::long("try_warns_of_nodes_that_talk_over_unix_sockets", tried_unix_sockets),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("most_clients_move_on_to_the_leader_and_some_keep_asking_the_followers", followers),
    Test::long("the_last_write_is_tried_at_every_node", late_election),
    Test::long(
        "the_last_attempts_reach_every_node_although_maelstrom_clients_keep_theirs",
        maelstrom_clients,
    ),
    Test::short("clients_find_the_successor_of_a_leader_that_never_returns", successor_of_dead_leader),
    Test::short("a_branch_whose_fault_outlasts_its_load_ends", fault_beyond_branch),
    Test::long("a_dead_cluster_is_waited_for_once", dead_cluster),
    Test::long("the_load_of_a_shrunk_case_does_not_wait_for_a_dead_cluster", shrunk_downtime),
    Test::long("no_fault_crashes_more_nodes_than_the_manifest_promises", promised_crashes),
    Test::long("a_report_says_that_a_permanent_crash_has_no_restart", permanent_crash),
    Test::long("a_failure_after_a_restart_without_memory_names_the_key_of_the_manifest", advice),
    Test::long("a_search_reports_the_loss_that_a_downtime_has_hidden", hidden_loss),
    Test::long("a_search_names_the_loss_in_a_run_whose_node_has_crashed", loss_beside_crash),
    Test::long("a_simulated_server_that_polls_the_clock_is_replayed_exactly", polling),
];

const SHORT_LOAD: &str = "--rate 50 --time-limit 3s";

/// The seed with which the nemesis `outage` asks for a kill of all nodes.
const OUTAGE_OF_KILLS: u64 = 16;

const ONLY_N2: &str = r#"!is_node("n2")"#;

/// Three nodes that do not replicate, and that refuse a request under this `condition` of `combinations.c`.
fn cluster(condition: &str, keys: &str) -> Workdir {
    let workdir = built(&[&format!("-DREFUSES={condition}")]);
    describe(&workdir, &format!("run = ['./server', 'none']\nnodes = 3\n{keys}"));
    workdir
}

fn describe(workdir: &Workdir, keys: &str) {
    let manifest = format!(
        "{keys}\nready = {{ tcp = '{{ip}}:8000' }}\n\
         [client]\nprotocol = 'http'\nport = 8000\noperations.read = {{ path = '/{{key}}', fail = 503 }}\n\
         operations.append = {{ method = 'POST', path = '/{{key}}/{{value|text}}', fail = 503 }}"
    );
    workdir.write("kv.toml", manifest);
}

fn run(workdir: &Workdir, options: &str) -> Ended {
    workdir.run(&format!("--system kv.toml --workload append --world sim {options}"))
}

fn maelstrom_clients() {
    let workdir = Workdir::new();
    workdir.write("node.py", include_str!("maelstrom_leaderless.py"));
    workdir.write(
        "kv.toml",
        "protocol = 'maelstrom'\nnodes = 3\nrun = 'exec python3 -S node.py'\noffers = ['read', 'write', 'cas']",
    );
    workdir.run("--system kv.toml --workload register --world sim --nemesis none --keys 1 --rate 5 --time-limit 2s --seed 1").exits(1);
    let journal = workdir.read("store/latest/journal.jsonl");
    let events = journal.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let failures = Vec::from_iter(events.filter(|event| event["type"] == "fail"));
    let last_write = failures.iter().rposition(|event| event["f"] == "write").expect("writes were refused");
    let last_writes = &failures[last_write - 2..=last_write];
    let final_reads = &failures[last_write + 1..];
    for attempts in [last_writes, final_reads] {
        let nodes = BTreeSet::from_iter(attempts.iter().filter_map(|event| event["node"].as_str()));
        assert_eq!(nodes, ["n0", "n1", "n2"].into(), "{attempts:?}");
    }
}

fn tried_election() {
    let workdir = cluster(&format!("{ONLY_N2} || now() < began + 1"), "timeout = '1m'");
    let expected =
        ["3 nodes are ready", "n1 does not serve", "not the leader", "n2 serves", "next: tribunal"];
    workdir.call("try kv.toml").exits(0).says(&expected).omits(&["failed", "leaderless", "Unix"]);
}

fn tried_without_leader() {
    let workdir = cluster("1", "timeout = '1m'\nrecovers-within = '1s'");
    workdir.call("try kv.toml").exits(254).says(&["not the leader", "no node has served"]).omits(&["next:"]);
}

fn tried_unix_sockets() {
    let startup = r#"-DSTARTUP=int peers = socket(AF_UNIX, SOCK_STREAM, 0);
        bind(peers, &(struct sockaddr){AF_UNIX, "peers.sock"}, sizeof(struct sockaddr)); listen(peers, 1);"#;
    let workdir = built(&[&startup.replace('\n', " ")]);
    describe(&workdir, "run = ['./server', 'none']\ntimeout = '1m'");
    workdir.call("try kv.toml").exits(0).says(&["Unix sockets such as peers.sock"]);
}

fn followers() {
    let workdir = cluster(ONLY_N2, "spares = 0");
    run(&workdir, "--seed 1 --rate 50 --time-limit 10s").exits(0);
    let ops = &results(&workdir.latest())["ops"];
    let [refused, invoked] = ["fail", "invoked"].map(|count| ops[count].as_u64().expect("it is a number"));
    assert!((invoked / 50..invoked / 4).contains(&refused), "{ops}");
}

/// The load ends during an election, when every client has left the future leader.
fn late_election() {
    let workdir = cluster(&format!("{ONLY_N2} || (now() > began + 3 && now() < began + 6)"), "spares = 0");
    for seed in 1..=8 {
        run(&workdir, &format!("{SHORT_LOAD} --seed {seed} --concurrency 3")).exits(0);
    }
}

fn dead_cluster() {
    let workdir = cluster(&format!("{ONLY_N2} || (now() > began + 2 && pause())"), "recovers-within = '60s'");
    let printed = run(&workdir, &format!("{SHORT_LOAD} --seed 1")).exits(1).printed;
    let (before, _) = printed.split_once(" s simulated").expect(&printed);
    let seconds: f64 = before.rsplit([' ', '(']).next().and_then(|word| word.parse().ok()).expect(&printed);
    assert!((60.0..90.0).contains(&seconds), "{printed}");
}

fn shrunk_downtime() {
    let workdir = cluster(&format!("{ONLY_N2} || now() > began + 2"), "spares = 0");
    run(&workdir, "--seed 1 --rate 10 --time-limit 30s").exits(1);
    workdir.call("shrink latest").exits(1);
    let test: toml::Table = workdir.so_far("test.toml").parse().expect("it is TOML");
    assert!(test["time-limit-s"].as_float().is_some_and(|seconds| seconds < 4.0), "{test}");
}

/// The nodes of each crash of a run with this `seed`.
fn crashed_nodes(keys: &str, seed: u64) -> Vec<Vec<Value>> {
    let workdir = cluster(ONLY_N2, keys);
    let nemesis = if seed == OUTAGE_OF_KILLS { "outage" } else { "kill,power,pause" };
    run(&workdir, &format!("--seed {seed} --rate 5 --time-limit 12s --nemesis {nemesis}"));
    let faults = results(&workdir.latest())["faults"].take();
    let is_crash = |fault: &&Value| {
        fault["skipped"].is_null() && (fault["family"] == "kill" || fault["family"] == "power")
    };
    let crashes = faults.as_array().expect("it is a list").iter().filter(is_crash);
    crashes.map(|fault| fault["nodes"].as_array().expect("it is a list").clone()).collect()
}

fn promised_crashes() {
    let mut crashes = 0;
    for seed in 16..20 {
        let of_minority = crashed_nodes("crashes = 'minority'", seed);
        assert!(of_minority.iter().all(|nodes| nodes.len() == 1), "seed {seed}: {of_minority:?}");
        let permanent = crashed_nodes("crashes = 'permanent'", seed).concat();
        assert!(permanent.len() <= 1, "seed {seed}: {permanent:?}");
        crashes += of_minority.len().min(permanent.len());
    }
    assert!(crashes > 0);
    let workdir = cluster(ONLY_N2, "crashes = 'none'");
    run(&workdir, &format!("{SHORT_LOAD} --nemesis kill"))
        .exits(254)
        .says(&["`crashes` lets none of its nodes crash"]);
}

const KILL_OF_N2: &str = "[[fault]]\nid = 1\nfault = 'kill'\ntarget = ['n2']\nfrom = '1s'\nuntil = '2s'\n";

/// The next node after n2 is n3, which never serves.
fn successor_of_dead_leader() {
    let workdir =
        cluster(&format!(r#"{ONLY_N2} && !(is_node("n1") && now() > began + 2)"#), "crashes = 'permanent'");
    workdir.write("kill.toml", KILL_OF_N2);
    run(&workdir, "--rate 20 --time-limit 10s --seed 1 --schedule kill.toml");
    let downtime_ns = results(&workdir.latest())["longest_unavailable_ns"].as_u64();
    assert!(downtime_ns.is_some_and(|downtime_ns| downtime_ns < 3_000_000_000), "{downtime_ns:?}");
}

fn fault_beyond_branch() {
    let workdir = cluster(ONLY_N2, "crashes = 'permanent'\nrecovers-within = '2s'");
    let branch = "[[branch]]\nat = '1.1s'\nseed = 6\nuntil = '1.5s'\nends.1 = '1.9s'";
    workdir.write("branch.toml", format!("format = 4\n{KILL_OF_N2}{branch}"));
    run(&workdir, &format!("{SHORT_LOAD} --seed 1 --schedule branch.toml"))
        .exits(1)
        .says(&["stopped answering"]);
}

fn permanent_crash() {
    let workdir = cluster(ONLY_N2, "crashes = 'permanent'");
    workdir.write("kill.toml", "fault = [{ fault = 'kill', target = ['n2'], from = '1s', until = '1.2s' }]");
    run(&workdir, &format!("{SHORT_LOAD} --seed 1 --schedule kill.toml"))
        .exits(1)
        .says(&["n2 was killed at 1.000 s, and never started again"]);
}

fn advice() {
    let workdir = cluster(ONLY_N2, "");
    describe(&workdir, "run = ['./server', 'forgets']\ndurable = false");
    workdir.write("kill.toml", "fault = [{ fault = 'kill', target = ['n2'], from = '1s', until = '1.2s' }]");
    run(&workdir, &format!("{SHORT_LOAD} --seed 1 --schedule kill.toml"))
        .exits(1)
        .says(&["crashes = \"permanent\""]);
}

/// After a restart the server has lost its data, and refuses writes. Only after a kill does it answer reads.
fn hidden_loss() {
    let startup =
        r#"-DSTARTUP=int has_lost_power = access("log", F_OK) == 0 && access("unsynced", F_OK) != 0;"#;
    let refuses =
        r#"-DREFUSES=has_lost_power || (has_restarted && is_write) || (close(creat("unsynced", 0644)), 0)"#;
    let workdir = built(&[startup, refuses]);
    describe(
        &workdir,
        "run = ['./server', 'forgets']\nnodes = 1\nrecovers-within = '1s'\ndetects-within = '200ms'",
    );
    let search = "search kv.toml --workload append --world sim --time-limit 3s --rate 10 --jobs 1 --seed 1";
    workdir.call(&format!("{search} --nemesis power --fail-fast")).exits(1).says(&["lost-append"]);
    let total = &workdir.json("store/campaigns/latest/summary.json")["total"];
    assert!(total["other_work"]["cpu_s"].as_f64().is_some_and(|of_diagnoses| of_diagnoses > 0.0), "{total}");
}

/// After a restart the server has lost its data, and it dies as soon as a read has shown that.
fn loss_beside_crash() {
    let workdir = built(&["-DREFUSES=has_restarted && !is_write && (ualarm(2000, 0), 0)"]);
    describe(&workdir, "run = ['./server', 'forgets']\nnodes = 1\nrecovers-within = '2s'");
    let search = "search kv.toml --workload append --nemesis kill --fail-fast --jobs 1 --seed 1";
    workdir.call(search).exits(1).says(&["kv/departed", "lost-append"]);
}

fn polling() {
    let startup = "-DSTARTUP=if (fork() == 0) for (;;) now();";
    let workdir = built(&[startup]);
    describe(&workdir, "run = ['./server', 'forgets']\nnodes = 1");
    run(&workdir, &format!("{SHORT_LOAD} --seed 1 --nemesis kill")).exits(1);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}
