//! What must work on a machine that has only Rust and a C compiler. The real runs need no namespaces either.

use super::list_server;
use super::program::{MANY_CHANCES, Workdir};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_real_cluster_of_pb_serves_its_clients", || builtin("pb")),
    Test::short("a_real_cluster_of_vr_serves_its_clients", || builtin("vr")),
    Test::short("a_real_cluster_of_paxos_serves_its_clients", || builtin("paxos")),
    Test::short("a_real_cluster_of_rsm_serves_its_clients", || builtin("rsm")),
    Test::short("a_preemption_before_the_load_does_not_shift_the_times_of_the_history", preempted),
    Test::short("a_search_begins_whatever_this_machine_lacks", || {
        list_server::built(&[])
            .call("search --system kv.toml --budget 1ms --jobs 1")
            .exits(2)
            .says(&["no run ended within the budget"]);
    }),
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

/// If the history were early against the nodes' logs, clients would seem to be answered too soon.
fn preempted() {
    let mut workdir = Workdir::new();
    workdir.write("preempted.c", include_str!("preempted.c"));
    let arguments = ["-shared", "-fPIC", "preempted.c", "-o", "preempted.so"];
    workdir.spawn(workdir.command("cc").args(arguments)).end().exits(0);
    let library = workdir.path("preempted.so").display().to_string();
    workdir.variables.push(("LD_PRELOAD", library));
    workdir.run(&format!("--system paxos --nemesis none {LOAD}")).finds_nothing();
}

fn manifest(world: &str, chances: &str) {
    let workdir = list_server::built(&[]);
    workdir
        .write("kill.toml", "fault = [{ from = '0.7s', until = '0.8s', fault = 'kill', target = ['n1'] }]");
    let run = |flaw: &str, options: &str| {
        list_server::describe(&workdir, &format!("run = ['./server', '{flaw}']"));
        workdir.run(&format!("--system kv.toml --world {world} --schedule kill.toml {LOAD} {options}"))
    };
    run("none", "").passes_in(world);
    run("forgets", chances).exits(1);
}
