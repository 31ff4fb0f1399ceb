//! Systems whose nodes differ, in both worlds.

use serde_json::Value;

use super::foreign::{BUG, FIX};
use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("services_start_in_order_with_their_names_and_addresses", || in_order("real")),
    Test::short("a_job_that_fails_is_named_with_its_last_line", failed_job),
    Test::long("a_service_is_restarted_and_gets_its_own_stop_signal", || restarted_and_stopped("real")),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("simulated_services_start_in_order_with_their_names_and_addresses", || in_order("sim")),
    Test::long("faults_hit_every_role_but_no_excluded_service", faults_by_role),
    Test::long("a_simulated_service_is_restarted_and_gets_its_own_stop_signal", || {
        restarted_and_stopped("sim")
    }),
];

const LOAD: &str = "--system kv.toml --workload register --rate 10 --concurrency 3 --seed 1";

/// The register that `tribunal init` writes, without its bug, as the service `n`, so that its nodes keep their names. `others` are further services.
fn system(keys: &str, others: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.call("init").exits(0);
    workdir.write("server.py", workdir.read("server.py").replacen(BUG, FIX, 1));
    let plain: toml::Table = workdir.read("kv.toml").parse().expect("it is TOML");
    let line = |key: &str| plain.get(key).map(|value| format!("{key} = {value}\n")).unwrap_or_default();
    let of_system = ["client", "offers", "include"].map(line).concat();
    let of_service = ["run", "ready", "lists"].map(line).concat();
    workdir.write(
        "kv.toml",
        format!("main = 'n'\n{of_system}[services.n]\nnodes = 3\n{of_service}{keys}\n{others}"),
    );
    workdir
}

fn output(workdir: &Workdir, node: &str) -> String {
    workdir.read(&format!("store/latest/{node}/stdout.log"))
}

/// The time of the first `event` of `node`.
fn time_of(workdir: &Workdir, node: &str, event: &str) -> u64 {
    let log = workdir.read(&format!("store/latest/{node}/events.jsonl"));
    let mut lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    lines
        .find(|line| line["event"] == event)
        .and_then(|line| line["t"].as_u64())
        .expect("the event was logged")
}

fn in_order(world: &str) {
    let others = "
        [services.name-server]
        run = 'sleep 0.2; touch up; exec sleep 1000'
        ready = 'test -e up'
        address = '172.30.1.7'
        hostname = 'ns.example'
        aliases = ['dns']
        lists.servers = '{ip}:53,'
        [services.migrate]
        lifetime = 'job'
        after = ['name-server']
        run = 'sleep 0.2; echo {servers} {name} $(getent hosts name-server) $(getent hosts dns)'
        [services.greeter]
        lifetime = 'any'
        hostname = 'hello-{number}'
        run = 'uname -n; stat -c %a /dev/shm'";
    let workdir = system("after = ['migrate']", others);
    if world == "sim" {
        workdir.run(&format!("{LOAD} --world sim --time-limit 1s")).exits(0);
    } else {
        let has_served = || workdir.so_far("journal.jsonl").contains(r#""type":"ok""#);
        workdir
            .run_until(LOAD, || has_served() && workdir.so_far("greeter1/stdout.log").lines().count() == 2);
    }
    let host = "172.30.1.7 ns.example name-server dns name1";
    assert_eq!(output(&workdir, "migrate1"), format!("172.30.1.7:53 migrate1 {host} {host}\n"));
    assert_eq!(output(&workdir, "greeter1"), "hello-1\n1777\n");
    assert!(time_of(&workdir, "name1", "ready") < time_of(&workdir, "migrate1", "started"));
    assert!(time_of(&workdir, "migrate1", "started") + 200_000_000 < time_of(&workdir, "n1", "started"));
}

fn failed_job() {
    let workdir = system(
        "after = ['migrate']",
        "[services.migrate]\nlifetime = 'job'\nrun = 'echo no such table; exit 3'",
    );
    workdir
        .call("try kv.toml")
        .exits(254)
        .says(&["migrate1 ended while the cluster started", "no such table"]);
}

fn faults_by_role() {
    let others = "
        [services.coordinator]
        nodes = 3
        run = 'exec sleep 1000'
        primary = 'test {number} = 2'
        [services.monitor]
        faults = false
        run = 'exec sleep 1000'";
    let workdir = system("", others);
    let faults = "--nemesis pause,partition --nemesis-interval 200ms";
    workdir.run(&format!("{LOAD} {faults} --world sim --time-limit 20s")).exits(0);
    let results = workdir.json("store/latest/results.json");
    let faults = results["faults"].as_array().expect("there are faults");
    let hit: Vec<String> = faults.iter().map(|fault| fault["nodes"].to_string()).collect();
    assert!(hit.iter().all(|nodes| !nodes.contains("monitor")), "{hit:?}");
    for role in ["[\"n", "[\"coordi"] {
        assert!(hit.iter().any(|nodes| nodes.starts_with(role)), "{hit:?}");
    }
    workdir.call("replay latest").says(&["exact"]);
}

fn restarted_and_stopped(world: &str) {
    let others = "
        [services.flaky]
        restart = 'on-failure'
        stop-signal = 'SIGUSR1'
        post-start = ['echo hook >>hooks']
        ready = 'test -e up -a -s hooks'
        run = '''
        test -e failed || { touch failed; exit 1; }
        trap 'echo got USR1 after $(cat hooks); exit 0' USR1
        trap 'echo got TERM' TERM
        touch up
        while true; do sleep 0.05; done
        '''";
    let workdir = system("", others);
    let until = if world == "sim" { "2200ms" } else { "10m" };
    let stop = format!("[[fault]]\nfrom = '200ms'\nuntil = '{until}'\nfault = 'stop'\ntarget = 'flaky'\n");
    workdir.write("stop.toml", stop);
    let options = format!("{LOAD} --schedule stop.toml");
    let ended = if world == "sim" {
        workdir.run(&format!("{options} --world sim --time-limit 3s")).exits(0)
    } else {
        workdir.run_until(&options, || workdir.so_far("flaky1/stdout.log").contains('\n'))
    };
    ended.says(&["flaky1", "was restarted"]);
    let printed = output(&workdir, "flaky1");
    assert!(printed.starts_with("got USR1 after hook") && !printed.contains("TERM"), "{printed}");
}
