//! Nodes that restart at a new address, and links with latency.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;

use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_real_node_restarts_at_a_new_address_with_its_data", || new_address("real")),
    Test::long("real_links_have_the_latency_of_the_manifest", || latency("real")),
    Test::short("a_node_whose_address_others_were_given_cannot_get_a_new_one", fixed_address),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_simulated_node_restarts_at_a_new_address_with_its_data", || new_address("sim")),
    Test::short("simulated_links_have_the_latency_of_the_manifest", || latency("sim")),
    Test::short("a_program_that_resolves_a_name_only_once_fails_after_a_new_address", resolves_once),
];

const NEW_ADDRESS: &str =
    "fault = [{ fault = 'new-address', target = ['store1'], from = '1s', until = '2s' }]";

const RUN: &str = "kv.toml --workload append --rate 20 --time-limit 4s --seed 1";

/// An application that forwards all requests to a store. `arguments` are for the application.
fn forwarding(keys: &str, arguments: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("forwarding.py", include_str!("forwarding.py"));
    workdir.write("fault.toml", NEW_ADDRESS);
    let manifest = format!(
        "{keys}\nmain = 'app'\ntimeout = '10s'\n\
         [client]\nprotocol = 'http'\nport = 8000\noperations.read.path = '/{{key}}'\n\
         operations.append = {{ method = 'POST', path = '/{{key}}/{{value|text}}' }}\n\
         [services.store]\nnodes = 1\nrun = 'exec python3 forwarding.py {{name}}'\nready = {{ tcp = '{{ip}}:8000' }}\n\
         [services.app]\nnodes = 1\nrun = 'exec python3 forwarding.py {{name}} {arguments}'\nready = {{ tcp = '{{ip}}:8000' }}"
    );
    workdir.write("kv.toml", manifest);
    workdir
}

fn new_address(world: &str) {
    let workdir = forwarding("recovers-within = '2m'", "");
    workdir.run(&format!("{RUN} --world {world} --schedule fault.toml")).passes_in(world);
    let printed = workdir.read("store/latest/store1/stdout.log");
    let addresses = BTreeSet::from_iter(printed.lines().filter(|line| line.starts_with("address")));
    assert_eq!(addresses.len(), 2, "{printed}");
}

fn resolves_once() {
    let workdir = forwarding("", "resolves-once");
    workdir.run(&format!("{RUN} --world sim --schedule fault.toml")).exits(1).says(&["new address"]);
}

fn fixed_address() {
    let workdir = forwarding("", "{store1.ip}");
    workdir.run(&format!("{RUN} --schedule fault.toml")).exits(254).says(&["by their own names"]);
}

/// A forwarded request needs two round trips: one to connect, and one for the reply.
fn latency(world: &str) {
    let workdir = forwarding("latency = [{ between = ['app'], and = ['store'], delay = '50ms' }]", "");
    workdir.run(&format!("{RUN} --world {world} --nemesis none")).passes_in(world);
    let mut invoked_at = BTreeMap::new();
    let mut durations = Vec::new();
    for line in workdir.read("store/latest/journal.jsonl").lines() {
        let event: Value = serde_json::from_str(line).expect("a line of the journal is JSON");
        let (Some(process), Some(time)) = (event["process"].as_u64(), event["t"].as_u64()) else {
            continue;
        };
        match event["type"].as_str() {
            Some("invoke") => drop(invoked_at.insert(process, time)),
            Some("ok") => durations.push(time - invoked_at[&process]),
            _ => {}
        }
    }
    let shortest = durations.into_iter().min();
    assert!(shortest.map(Duration::from_nanos) >= Some(Duration::from_millis(200)), "{shortest:?} ns");
}
