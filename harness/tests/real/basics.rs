//! What must work on a machine that has only Rust and a C compiler. The real runs need no namespaces either.

use super::program::{MANY_CHANCES, Workdir};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_real_cluster_of_pb_serves_its_clients", || builtin("pb")),
    Test::short("a_real_cluster_of_vr_serves_its_clients", || builtin("vr")),
    Test::short("a_real_cluster_of_paxos_serves_its_clients", || builtin("paxos")),
    Test::short("a_real_cluster_of_rsm_serves_its_clients", || builtin("rsm")),
    Test::short("a_real_server_of_a_manifest_fails_only_if_it_forgets", || manifest("real", MANY_CHANCES)),
];

pub(crate) const SIMULATED: &[Test] =
    &[Test::short("a_simulated_server_of_a_manifest_fails_only_if_it_forgets", || manifest("sim", ""))];

const LOAD: &str = "--workload append --rate 30 --concurrency 2 --time-limit 1500ms --seed 1";

fn builtin(system: &str) {
    let workdir = Workdir::new();
    workdir.run(&format!("--system {system} --nemesis none {LOAD}")).finds_nothing();
    let results = workdir.json("store/latest/results.json");
    assert!(Some(0) < results["ops"]["ok"].as_u64(), "{results:#}");
}

fn manifest(world: &str, chances: &str) {
    let workdir = Workdir::new();
    workdir.write("server.c", include_str!("combinations.c"));
    workdir.spawn(workdir.command("cc").args(["server.c", "-o", "server"])).end().exits(0);
    workdir
        .write("kill.toml", "fault = [{ from = '0.7s', until = '0.8s', fault = 'kill', target = ['n1'] }]");
    let run = |flaw: &str, options: &str| {
        let manifest = format!(
            "nodes = 1\nrun = ['./server', '{flaw}']\nready = {{ tcp = '{{ip}}:8000' }}\n\
             [client]\nprotocol = 'http'\nport = 8000\noperations.read.path = '/{{key}}'\n\
             operations.append = {{ method = 'POST', path = '/{{key}}/{{value|text}}' }}"
        );
        workdir.write("kv.toml", manifest);
        workdir.run(&format!("--system kv.toml --world {world} --schedule kill.toml {LOAD} {options}"))
    };
    run("none", "").passes_in(world);
    run("forgets", chances).exits(1);
}
