//! The bugs of the Raft server that need a change of members or of versions. To show them, its nodes make the changes themselves, at
//! fixed times.

use buggy_raft::Bug;
use serde_json::Value;

use super::program::Workdir;
use super::runner::Test;

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("two_overlapping_changes_of_members_split_a_raft_group", || {
        let script = "case {name} in n4) sleep 4; join n1;; n5) sleep 5; join n1;; *) serve old;; esac";
        check(Bug::OverlappingChanges, script, &partition("1500ms", "7s", "'n1', 'n4', 'n5'"));
    }),
    Test::long("a_wiped_raft_node_that_keeps_its_id_elects_a_stale_one", || {
        let wipe = "serve old & sleep 3; ask remove n1 n4; kill $!; rm raft.*; echo became follower; init; serve old";
        let script = format!(
            "case {{name}} in n2) {wipe};; n4) sleep 2; join n1 n2;; n5) sleep 99;; *) serve old;; esac"
        );
        check(
            Bug::VoteAfterWipe,
            &script,
            &(partition("500ms", "4s", "'n3'") + &partition("4s", "7s", "'n2', 'n3'")),
        );
    }),
    Test::long("a_field_that_an_old_raft_node_drops_is_missed_when_it_leads", || {
        let script = "case {name} in n1) serve new;; n2|n3) serve old;; *) sleep 99;; esac";
        check(Bug::DroppedField, script, &partition("2s", "5s", "'n1'"));
    }),
    Test::long("a_correct_raft_group_survives_what_the_nemesis_does_as_its_operator", under_nemesis),
    Test::long("a_raft_node_finds_a_member_that_has_moved_since_it_started", moved_member),
    Test::long("the_leader_is_removed_again_and_again_while_the_members_change", change_in_elections),
    Test::long("no_majority_is_left_shortly_after_a_node_has_begun_to_join", reelection),
];

/// Makes `n1` the first leader: it has the longest log, and `n3` starts late.
const FIRST_LEADER: &str = r#"case {name} in
n1) printf '%s\\n' '{"Term":{"term":1,"vote":0}}' '{"Entry":{"index":0,"entry":{"term":1,"request":null}}}' >raft.wal;;
n3) sleep 2;;
esac"#;

/// Whether a client asks the right node in time depends on the seed.
const SEEDS_MAX: u64 = 3;

/// Most runs play a given scenario, but not all. What a seed draws also depends on the build and on the path of this binary.
const SCENARIO_SEEDS_MAX: u64 = 12;

fn under_nemesis() {
    let workdir = Workdir::new();
    let program = std::env::current_exe().expect("this binary has a path");
    workdir.write("raft.toml", buggy_raft::operated_manifest(&program, None));
    workdir.run("-s raft.toml --world sim -w append -r 20 --nemesis membership,upgrade,kill,partition --time-limit 15s --seed 2").exits(0);
    let results = workdir.json("store/latest/results.json");
    let faults = results["faults"].as_array().expect("it has faults");
    for family in ["membership", "upgrade"] {
        assert!(
            faults.iter().any(|fault| fault["family"] == family && fault["verified"] == true),
            "{family}"
        );
    }
}

/// `n2` restarts while `n1` has another address, and later needs `n1` for a majority.
fn moved_member() {
    let workdir = Workdir::new();
    let program = std::env::current_exe().expect("this binary has a path");
    workdir.write("raft.toml", buggy_raft::operated_manifest(&program, None));
    let faults = [
        "{ from = '1s', until = '6s', fault = 'move', target = ['n1'] }",
        "{ from = '4s', until = '4.1s', fault = 'kill', target = ['n2'] }",
        "{ from = '10s', until = '35s', fault = 'kill', target = ['n3'] }",
    ];
    workdir.write("faults.toml", format!("fault = [{}]", faults.join(",")));
    workdir
        .run("-s raft.toml --world sim -w append -r 5 --schedule faults.toml --time-limit 36s --seed 1")
        .exits(0);
}

fn change_in_elections() {
    let workdir = Workdir::new();
    let program = std::env::current_exe().expect("this binary has a path");
    workdir.write("raft.toml", buggy_raft::operated_manifest(&program, None));
    let options =
        "--world sim -w append -r 10 --nemesis membership,partition --branching never --time-limit 30s";
    for seed in 1..=SCENARIO_SEEDS_MAX {
        workdir.run(&format!("-s raft.toml {options} --seed {seed}")).exits(0);
        let results = workdir.json("store/latest/results.json");
        let faults = results["faults"].as_array().expect("it has faults");
        let mut changes = faults.iter().filter(|fault| fault["family"] == "membership");
        if changes.any(|change| 3 <= partitions_during(change, faults)) {
            return;
        }
    }
    panic!("no change of the members had three partitions");
}

/// The primary and a backup are cut off at once, and the primary returns first.
fn reelection() {
    let workdir = Workdir::new();
    let program = std::env::current_exe().expect("this binary has a path");
    workdir.write("raft.toml", buggy_raft::operated_manifest(&program, None));
    let options = "--world sim -w append -r 10 --nemesis membership,partition,packet --time-limit 10s";
    for seed in 1..=SCENARIO_SEEDS_MAX {
        workdir.run(&format!("-s raft.toml {options} --seed {seed}")).exits(0);
        let results = workdir.json("store/latest/results.json");
        let faults = results["faults"].as_array().expect("it has faults");
        if let [_, change, latency, primary, backup, ..] = &faults[..]
            && latency["fault"] == "latency"
            && partitions_during(change, faults) == 2
            && primary["begin_ns"] == backup["begin_ns"]
            && primary["end_ns"].as_u64() < backup["end_ns"].as_u64()
        {
            return;
        }
    }
    panic!("no run had two partitions at once in its second change of the members");
}

fn partitions_during(change: &Value, faults: &[Value]) -> usize {
    let during = change["begin_ns"].as_u64()..change["end_ns"].as_u64();
    let partitions = faults.iter().filter(|fault| fault["family"] == "partition");
    partitions.filter(|partition| during.contains(&partition["begin_ns"].as_u64())).count()
}

/// Checks that some seed finds `bug`, and that the same run is valid without it. Each of five nodes runs `script`.
fn check(bug: Bug, script: &str, schedule: &str) {
    let workdir = Workdir::new();
    workdir.write("faults.toml", schedule);
    workdir.write("buggy.toml", manifest(bug.into(), script));
    workdir.write("correct.toml", manifest("correct", script));
    let run = |system: &str, seed: u64| {
        let options = "--world sim -w register -r 10 --concurrency 5 --schedule faults.toml --time-limit 8s";
        workdir.run(&format!("-s {system}.toml {options} --seed {seed}"))
    };
    let mut runs = (1..=SEEDS_MAX).map(|seed| (seed, run("buggy", seed)));
    let (seed, ended) = runs.find(|(_, ended)| !ended.is_valid()).expect("a seed finds the bug");
    ended.exits(1).says(&["read"]);
    run("correct", seed).exits(0);
}

fn manifest(bug: &str, script: &str) -> String {
    let program = std::env::current_exe().expect("this binary has a path");
    let base = buggy_raft::manifest(&program, None);
    let kept: Vec<&str> =
        base.lines().filter(|line| !line.starts_with("run ") && !line.starts_with("nodes ")).collect();
    let kept = kept.join("\n");
    let program = program.display();
    format!(
        r#"{kept}
nodes = 5
spares = 0
run = """
serve() {{ exec '{program}' raft-member $1 {bug} {{name}} n1 n2 n3; }}
init() {{ '{program}' raft-admin init {bug} {{name}}; }}
ask() {{ change=$1; shift; until '{program}' raft-admin $change {{name}} "$@"; do sleep 0.2; done; }}
join() {{ init; ask add "$@" & serve old; }}
{FIRST_LEADER}
{script}
"""
"#
    )
}

fn partition(from: &str, until: &str, nodes: &str) -> String {
    format!(
        "[[fault]]\nfrom = '{from}'\nuntil = '{until}'\nfault = 'partition.majority'\ntarget = [{nodes}]\n"
    )
}
