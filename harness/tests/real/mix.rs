//! Several workloads in one run.

use serde_json::Value;

use super::needs;
use super::program::Workdir;
use super::results::{list, results};
use super::runner::Test;
use super::watches;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_search_finds_a_bug_in_a_mix_and_reduces_it_to_one_workload", search),
    Test::short("a_mix_that_cannot_run_is_refused_with_the_reason", refusals),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_mix_blames_the_workload_whose_promise_is_broken", one_broken_workload),
    Test::short("a_mix_stores_a_certificate_for_each_workload", certificates),
    Test::long("a_mix_does_not_begin_if_the_client_lacks_an_operation", || {
        let run = watches::store("none").run(&format!("{SHORT_RUN} --workload set+queue"));
        run.exits(2).says(&["the client does not offer `dequeue`"]);
    }),
    Test::long("simulated_etcd_is_valid_under_all_its_workloads_at_once", || {
        needs::program("servers", "etcd");
        let workload = "register+append+set+queue+counter+lock+kv+watch+lease";
        let options = "--world sim --seed 1 --system etcd --nemesis kill --nemesis-interval 2s --time-limit 6s --rate 200";
        Workdir::new().run(&format!("{options} --workload {workload}")).exits(0);
    }),
];

const SHORT_RUN: &str = "--world sim --seed 1 --system kv.toml --time-limit 2s --rate 60";

/// A directory in which `kv.toml` is a store with this `flaw`, whose manifest lists its operations.
fn store(flaw: &str) -> Workdir {
    let workdir = watches::store(flaw);
    workdir.write(
        "kv.toml",
        format!("{}offers = ['read', 'write', 'append', 'add', 'inc']\n", workdir.read("kv.toml")),
    );
    workdir
}

/// The names of the checkers of the last run that have this `verdict`.
fn checkers(workdir: &Workdir, verdict: &str) -> Vec<Value> {
    let results = results(&workdir.latest());
    list(&results["checkers"])
        .iter()
        .filter(|it| it["verdict"] == verdict)
        .map(|it| it["name"].clone())
        .collect()
}

fn certificates() {
    let workdir = store("none");
    workdir.run(&format!("{SHORT_RUN} --workload register+counter+watch")).exits(0);
    workdir.call("verify store/latest").exits(0).says(&["HOLDS", "as cas-register", "as counter"]);
    let of_register = workdir.read("store/latest/certificate.register.jsonl");
    workdir.write("store/latest/certificate.counter.jsonl", of_register);
    workdir.call("verify store/latest").exits(1).says(&["DOES NOT HOLD", "certificate.counter.jsonl"]);
}

fn one_broken_workload() {
    let workdir = store("counts-twice");
    workdir.run(&format!("{SHORT_RUN} --workload register+counter+set+watch")).exits(1).says(&["counter-k"]);
    assert_eq!(checkers(&workdir, "invalid"), ["counter/linearizable"]);
    assert_eq!(checkers(&workdir, "valid"), ["register/linearizable", "set/linearizable", "watch/rules"]);
    workdir.call("check store/latest").exits(1).says(&["counter-k"]);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}

fn search() {
    let workdir = store("counts-twice");
    let cell = "search = true, system = 'kv.toml', nemesis = 'pause', time-limit = '3s'";
    workdir.write("search.toml", format!("fail-fast = 1\nshrink = '10m'\ncells = [{{ {cell} }}]"));
    workdir
        .call("campaign search.toml --seed 1 --jobs 1 --budget 1h")
        .exits(1)
        .says(&["found in  kv set+counter pause"]);
    let finding = &workdir.json("store/findings.json")["findings"][0]["finding"];
    assert_eq!(finding["test"]["workload"], "counter", "{finding}");

    // A later search retests the finding, although it has no cell with only that workload.
    workdir.call("campaign search.toml --seed 2 --jobs 1 --budget 1h").exits(1);
    let shard = workdir.json("store/campaigns/latest/shard-0/shard.json");
    let name = finding["name"].as_str().expect("it has a name");
    assert!(shard["retested_findings"].get(name).is_some(), "{shard}");
}

fn refusals() {
    let workdir = store("none");
    let check = |options: &str, expected: &str| drop(workdir.run(options).exits(254).says(&[expected]));
    check("--system kv.toml --workload set+txn", "`txn` cannot be part of a mix");
    check("--system kv.toml --workload set+lock", "does not offer `acquire`, which the workload lock needs");
    check("--system kv.toml --workload set+counter -c 1", "needs at least 2 clients");
    check("--system kv.toml --workload set+counter --consistency eventual", "only for linearizability");
    check("--system vr --workload set+counter", "has no manifest");
    workdir
        .call("try kv.toml --workload set+counter")
        .exits(254)
        .says(&["a mix has no operations of its own"]);
}
