//! The servers of the built-in systems as simulated processes.

use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("the_advice_to_simulate_a_built_in_server_leads_to_its_stacks", stacks),
    Test::long("a_flaw_of_a_built_in_server_replays_exactly_and_is_explained", flaw),
    Test::long("the_built_in_servers_are_valid_as_simulated_processes", correct),
];

fn stacks() {
    let workdir = Workdir::new();
    let options = "--workload register --nemesis none --time-limit 1s --rate 30 --seed 1";
    workdir.call(&format!("run --world sim --system vr {options}")).exits(0);
    workdir.call("inspect latest --at 0.5s --stacks").exits(254).says(&["--world sim --system vr-processes"]);
    workdir.call(&format!("run --world sim --system vr-processes {options}")).exits(0);
    workdir
        .call("inspect latest --at 0.5s --stacks --node n2")
        .exits(0)
        // This function is called through a trait object, so no profile inlines it.
        .says(&["Builtin<S>>::serve"]);
}

fn flaw() {
    let workdir = Workdir::new();
    let options = "--workload register --nemesis primaries --time-limit 4s --rate 50 --seed 2";
    workdir
        .call(&format!("run --world sim --system vr-processes --flaw vr-read-without-lease {options}"))
        .exits(1)
        .says(&["A node served a stale read"]);
    workdir.call("replay latest --calls 1s..1.1s").exits(1).says(&["exact       1 of 1"]);
    workdir.call("explain latest").says(&["inevitable"]);
}

fn correct() {
    for system in ["pb", "vr", "paxos", "rsm"] {
        let options = "--workload append --nemesis all --time-limit 6s --rate 20 --seed 1";
        Workdir::new().call(&format!("run --world sim --system {system}-processes {options}")).exits(0);
    }
}
