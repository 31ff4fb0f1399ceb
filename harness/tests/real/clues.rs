//! What reports show of the cause of a failure. The server of `clues.c`, the Raft server and the built-in systems have known bugs.

use std::fs;

use buggy_raft::Bug;
use serde_json::Value;

use super::program::{Ended, Workdir};
use super::runner::Test;
use super::stalls::GO_CACHE;

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_lost_write_is_followed_to_the_function_that_truncates_it", truncation),
    Test::long("a_crash_without_output_has_its_stack", crash),
    Test::long("a_simulation_writes_its_packets_for_wireshark", pcap),
    Test::long("a_proto_file_with_an_error_is_refused_with_its_line", broken_proto),
    Test::long("a_diagnosis_names_the_function_that_only_failing_runs_enter", comparison),
    Test::long("the_election_before_a_loss_has_the_handler_of_votes_also_without_primary", election),
    Test::long("a_write_that_a_power_loss_has_found_unsynced_is_the_first_call", unsynced_write),
    Test::long("the_answer_of_a_replaced_primary_is_the_first_call", replaced_primary),
    Test::long("a_downtime_has_the_last_exchange_between_the_nodes", downtime),
    Test::long("a_downtime_has_the_stack_of_the_thread_that_hangs", hanging_thread),
    Test::long("a_downtime_of_a_go_server_has_its_goroutines_timers_and_callers", stuck_goroutines),
    Test::long("a_downtime_in_which_no_request_arrives_has_the_functions_of_the_client", stray_client),
    Test::long("the_path_of_a_value_is_true_of_the_built_in_servers", truth),
];

pub(crate) const REAL: &[Test] =
    &[Test::long("a_real_run_has_decoded_messages_and_the_path_of_its_value", real)];

fn with_flaw(flaw: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("server.c", include_str!("clues.c"));
    workdir.spawn(workdir.command("cc").args(["-g", "server.c", "-o", "server"])).end().exits(0);
    let manifest = format!(
        "nodes = 2\nrun = ['./server', '{{name}}', '{flaw}']\nready = {{ tcp = '{{ip}}:8000' }}\nreplicas = false\n\
         client = 'exec ./server client'\noffers = ['read', 'append']\nrecovers-within = '2s'"
    );
    workdir.write("kv.toml", manifest);
    workdir
}

fn run(workdir: &Workdir, options: &str) -> Ended {
    workdir.run(&format!(
        "-s kv.toml -w append --nemesis none --keys 1 -c 2 -r 40 --time-limit 1s --seed 1 {options}"
    ))
}

fn truncation() {
    let workdir = with_flaw("truncates");
    run(&workdir, "--world sim").exits(1).says(&[
        "the client sent it to n1 in `POST /*/*`",
        "n1 wrote it to `log`, and synced that at",
        "n1 sent it to n2 in `Replicate`",
        "n2 wrote it to `log`, without a sync",
        "n1 truncated `log`",
        "only n1 synced it; n1 removed it",
        "`compact_log` server.c:",
        "it replays exactly",
    ]);
    let report = workdir.call("inspect --json").json();
    assert_eq!(report["suspects"][0], "compact_log");
    // The request that led to the removal is neither the write nor the wrong read, so it takes a further repetition.
    let removal = &report["calls"][0];
    assert!(removal["messages"][0]["entered"].to_string().contains("compact_log"), "{removal:#}");
    workdir.call("inspect").says(&["acknowledged the write", "`append_value` server.c:"]);

    // The journal has the node that each client was given.
    assert!(workdir.read("store/latest/journal.jsonl").contains(r#""node":"n2""#));
    let timeline = workdir.call("inspect --node n2").exits(0);
    timeline.says(&["n1 > n2", "Replicate key=k1 value=t", "password=<hidden>"]).omits(&[" by n2"]);
    for file in ["messages.jsonl", "report.html", "clues.json"] {
        assert!(!workdir.read(&format!("store/latest/{file}")).contains("hunter2"), "{file}");
    }
    workdir.call("inspect --node n9").exits(254).says(&["n9", "n1"]);
}

fn crash() {
    let workdir = with_flaw("crashes");
    run(&workdir, "--world sim").exits(1).says(&[
        "Where n1 crashed",
        "`look_up` server.c:",
        "`serve` server.c:",
    ]);
}

fn pcap() {
    let workdir = with_flaw("none");
    run(&workdir, "--world sim --pcap").finds_nothing();
    let packets = fs::read(workdir.latest().join("packets.pcapng")).expect("--pcap writes the packets");
    assert_eq!(packets.first_chunk(), Some(&[0x0a, 0x0d, 0x0d, 0x0a]), "a file in the format pcapng");
    assert!(packets.windows(9).any(|bytes| bytes == b"Replicate"));
}

fn broken_proto() {
    let workdir = with_flaw("none");
    workdir.write("kv.toml", workdir.read("kv.toml") + "\nproto = ['kv.proto']");
    workdir.write("kv.proto", "syntax = 'proto3';\nmessage {");
    run(&workdir, "--world sim").exits(254).says(&["kv.proto:2"]);
    workdir.write("kv.proto", "syntax = 'proto3';\nmessage Put { string key = 1; }");
    run(&workdir, "--world sim").finds_nothing();
    assert!(workdir.latest().join("system/kv.proto").exists());
}

fn real() {
    let workdir = with_flaw("truncates");
    // However slow the machine is, the load reaches its twentieth request.
    let options = "-s kv.toml -w append --nemesis none --keys 1 -c 1 -r 40 --time-limit 10m --fail-fast";
    workdir.run(options).exits(1).says(&["n1 sent it to n2 in `Replicate`"]).omits(&["to a file"]);
}

fn comparison() {
    let workdir = Workdir::new();
    let server = "#include <stdio.h>\n#include <unistd.h>\n\
        void recover(void) { puts(\"recovering\\nALARM corrupt\"); }\n\
        void wait_for_power(void) { while (access(\"flag\", F_OK)) usleep(50000); }\n\
        int main(void) { setlinebuf(stdout); puts(\"up\"); if (!access(\"started\", F_OK)) recover(); fopen(\"started\", \"w\"); wait_for_power(); }";
    workdir.write("server.c", server);
    workdir.spawn(workdir.command("cc").args(["server.c", "-o", "server"])).end().exits(0);
    workdir.write(
        "kv.toml",
        "nodes = 1\nrun = ['./server']\nready = 'grep -q up {log}'\ntests.ok = 'true'\nalarms = ['ALARM']",
    );
    workdir.write("faults.toml", "fault = [{ fault = 'kill', from = '0.3s', until = '0.4s' }]");
    let search = "run -s kv.toml --world sim -c 1 -r 2 --time-limit 1s --schedule faults.toml --seed 1";
    workdir.call(search).exits(1);
    workdir.call("keep --output regressions/bug.toml").exits(0);
    let report = workdir.call("inspect --json").json();
    let differences =
        report["comparison"]["differences"].as_array().expect("the diagnosis has compared its runs");
    let is_listed = |kind: &str, name: &str| {
        differences.iter().any(|it| it["kind"] == kind && it["name"] == name && it["passing"] == 0)
    };
    assert!(is_listed("function", "recover") && is_listed("log-line", "recovering"), "{differences:?}");
}

fn raft_manifest() -> String {
    buggy_raft::manifest(&std::env::current_exe().expect("this binary has a path"), Some(Bug::AckBeforeSync))
}

/// What `inspect --json` says about the first run in which the Raft server of `manifest` loses a write with its power.
fn raft_failure(manifest: &str) -> Value {
    let workdir = Workdir::new();
    workdir.write("raft.toml", manifest);
    let series = "--rate 20 --time-limit 20s --seed 1 --runs 200 --jobs 1 --fail-fast";
    workdir.call(&format!("run raft.toml --world sim --workload append --nemesis power {series}")).exits(1);
    workdir.call("inspect --json").json()
}

fn election() {
    let manifest = raft_manifest();
    let lines = manifest.lines().filter(|line| !line.starts_with("primary") && !line.starts_with("election"));
    let without_primary = Vec::from_iter(lines).join("\n");
    for (manifest, roles) in
        [(&manifest, &["takeover", "new-primary"][..]), (&without_primary, &["unusual-exchange"])]
    {
        let report = raft_failure(manifest);
        let calls = report["calls"].as_array().expect("a lost write has decisive calls");
        let elections = calls.iter().filter(|call| roles.iter().any(|role| call["role"] == *role));
        let mut messages = elections.filter_map(|call| call["messages"].as_array()).flatten();
        let entered =
            messages.find(|it| it["kind"] == "RequestVote").map(|request| request["entered"].to_string());
        assert!(entered.is_some_and(|entered| entered.contains("buggy_raft::node")), "{:#}", report["calls"]);
    }
}

fn unsynced_write() {
    let report = raft_failure(&raft_manifest());
    let call = &report["calls"][0];
    assert_eq!(call["role"], "unsynced-write", "{:#}", report["calls"]);
    assert!(call["stack"].to_string().contains("server::run"), "{call:#}");
}

fn replaced_primary() {
    let program = std::env::current_exe().expect("this binary has a path");
    let workdir = Workdir::new();
    workdir.write("raft.toml", buggy_raft::manifest(&program, Some(Bug::ReadWithoutQuorum)));
    let series = "--rate 20 --time-limit 10s --seed 1 --runs 200 --jobs 1 --fail-fast";
    workdir
        .call(&format!("run raft.toml --world sim --workload append --nemesis primaries {series}"))
        .exits(1);
    let report = workdir.call("inspect --json").json();
    assert_eq!(report["calls"][0]["role"], "wrong-answer", "{:#}", report["calls"]);
}

/// The server of `n1` sends its last message to `n2`, and then never answers again.
fn downtime() {
    let workdir = with_flaw("hangs");
    run(&workdir, "--world sim").exits(1);
    workdir
        .call("inspect")
        .says(&["got the last message before the failure showed", "n2 got `Replicate` from n1"]);
}

fn hanging_thread() {
    let workdir = with_flaw("hangs");
    run(&workdir, "--world sim").exits(1).says(&[
        "Where n1 had a thread",
        "`hang` server.c:",
        "replays exactly",
    ]);
    let report = workdir.call("inspect --json").json();
    assert_eq!(report["suspects"][0], "hang");
    let calls = report["calls"].as_array().expect("a downtime has decisive calls");
    assert!(
        calls.iter().all(|call| call["role"] != "wait" || call["node"] != "n2"),
        "n2 is idle: {calls:#?}"
    );
}

fn stray_client() {
    let workdir = with_flaw("none");
    workdir.write("kv.toml", workdir.read("kv.toml").replace("./server client", "./server stray-client"));
    run(&workdir, "--world sim")
        .exits(1)
        .says(&["Where a client worked while no request", "replays exactly"]);
    assert!(workdir.call("inspect --json").json()["suspects"].to_string().contains("choose_server"));
}

fn stuck_goroutines() {
    let workdir = Workdir::new();
    workdir.write("server.go", include_str!("clues.go"));
    let mut go = workdir.command("go");
    go.args(["build", "server.go"]).env("CGO_ENABLED", "0").env("GOCACHE", GO_CACHE);
    let Ok(status) = go.status() else {
        skipped::stop("go", "it is not installed");
    };
    assert!(status.success());
    let manifest = r"
        main = 'primary'
        recovers-within = '2s'
        services.backup = { run = ['./server', 'backup'], ready = { tcp = '{ip}:8000' } }
        services.primary = { run = ['./server', 'primary'], ready = { tcp = '{ip}:8000' }, after = ['backup'] }
        [client]
        protocol = 'http'
        port = 8000
        operations.read = { path = '/{key}' }
        operations.write = { path = '/{key}?{value}' }";
    workdir.write("kv.toml", manifest);
    let options = "--world sim -s kv.toml -w register --nemesis none -c 2 -r 40 --time-limit 2s --seed 1";
    workdir.run(options).exits(1).says(&["replays exactly"]);

    let report = workdir.call("inspect --json").json();
    let calls = report["calls"].as_array().expect("a downtime has decisive calls");
    let of_role = |role: &'static str| calls.iter().filter(move |call| call["role"] == role);
    let innermost = Vec::from_iter(of_role("wait").map(|call| call["stack"][0]["function"].clone()));
    // The other requests wait for the mutex in `serve`.
    assert_eq!(innermost, ["main.call", "main.(*Backup).Store", "main.serve"], "{calls:#?}");
    assert!(of_role("timer").any(|call| call["entered"].to_string().contains("main.tick")), "{calls:#?}");
    let reply = of_role("last-exchange").next().map(|call| &call["messages"][1]);
    assert!(reply.is_some_and(|reply| reply["caller"][0]["function"] == "main.tick"), "{calls:#?}");
}

/// The protocol is correct apart from its reads. So a majority has synced a write before it is acknowledged, and a node has it in
/// its files only after a message has brought it there.
fn truth() {
    let mut paths = 0;
    for seed in 1..=4 {
        let workdir = Workdir::new();
        let options = "--workload append --nemesis primaries --time-limit 4s --rate 50";
        workdir.call(&format!(
            "run --world sim --system vr-processes --flaw vr-read-without-lease {options} --seed {seed}"
        ));
        let report = workdir.call("inspect --json").json();
        let Some(steps) = report["path"]["steps"].as_array() else { continue };
        let of = |event: &'static str| steps.iter().filter(move |step| step["event"] == event);
        let time = |value: &Value| value.as_i64().unwrap_or(i64::MAX);
        let acknowledged =
            time(&of("acknowledged").next().expect("a stale read misses an acknowledged write")["at_ns"]);
        assert!(
            2 <= of("written").filter(|step| time(&step["synced_ns"]) < acknowledged).count(),
            "{steps:#?}"
        );
        for written in of("written") {
            let has_brought_it = |sent: &Value| {
                sent["to"] == written["node"] && time(&sent["arrived_ns"]) <= time(&written["at_ns"])
            };
            assert!(of("sent").any(has_brought_it), "{steps:#?}");
        }
        paths += 1;
    }
    assert!(0 < paths, "no run has failed");
}
