//! The nemesis `churn`, against a Raft server whose bugs need several changes of the leader.

use buggy_raft::Bug;

use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] =
    &[Test::long("churn_changes_the_leader_of_real_processes_again_and_again", real)];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("churn_elects_a_node_with_a_long_stale_log_and_the_run_replays_exactly", stale_log),
    Test::long("churn_needs_no_primary_in_the_manifest", without_primary),
    Test::long("churn_holds_single_connections_only_if_nodes_dial_for_each_message", held_connections),
    Test::long("a_held_connection_delivers_an_old_request_after_newer_ones", outdated_request),
    Test::long("the_replies_of_an_earlier_term_reach_a_primary_of_five_nodes", || {
        finds(Bug::StaleAck, "churn")
    }),
    Test::long("a_restarted_voter_is_asked_again_in_the_same_term", || {
        finds(Bug::VoteNotPersisted, "churn,kill")
    }),
    Test::long("a_correct_raft_server_survives_churn_with_crashes", correct),
    Test::long("churn_that_serves_clients_in_only_one_turn_is_unknown", too_few_turns),
    Test::long("churn_that_removes_only_backups_has_not_exercised_a_change_of_the_primary", only_backups),
    Test::long("a_finding_of_churn_is_retested", search_and_retest),
];

const RUN: &str = "run raft.toml --world sim --workload append --rate 20 --seed 1";

fn manifest(bug: Option<Bug>) -> String {
    buggy_raft::manifest(&std::env::current_exe().expect("this binary has a path"), bug)
}

fn dialling_manifest(bug: Option<Bug>) -> String {
    buggy_raft::dialling_manifest(&std::env::current_exe().expect("this binary has a path"), bug)
}

fn with_manifest(manifest: String) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("raft.toml", manifest);
    workdir
}

fn real() {
    let workdir = with_manifest(manifest(None));
    workdir.run_until("-s raft.toml -w append -r 20 --nemesis churn", || {
        let journal = workdir.so_far("journal.jsonl");
        let ended = journal.lines().filter(|line| line.contains("stop-partition"));
        6 <= ended.filter(|line| line.contains(r#""verified":true"#)).count()
    });
    assert_ne!(workdir.json("store/latest/results.json")["verdict"], "invalid");
}

fn stale_log() {
    let workdir = with_manifest(manifest(Some(Bug::VoteByLength)));
    workdir.call(&format!("{RUN} --nemesis churn --time-limit 30s --runs 200 --jobs 1 --fail-fast")).exits(1);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}

fn without_primary() {
    let manifest = manifest(Some(Bug::AlwaysTruncate));
    let lines = manifest.lines().filter(|line| !line.starts_with("primary") && !line.starts_with("election"));
    let workdir = with_manifest(Vec::from_iter(lines).join("\n"));
    workdir.call(&format!("{RUN} --nemesis churn --time-limit 30s --runs 200 --jobs 1 --fail-fast")).exits(1);
}

fn held_connections() {
    for (manifest, has_holds) in [(dialling_manifest(None), true), (manifest(None), false)] {
        let workdir = with_manifest(manifest);
        workdir.call(&format!("{RUN} --nemesis churn --time-limit 10s")).exits(0);
        assert_eq!(workdir.so_far("schedule.toml").contains("hold-connection"), has_holds);
        workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
    }
}

/// The backups truncate their logs at the old request, just before the primary is lost.
fn outdated_request() {
    let schedule = "[[fault]]\nfrom = '1s'\nuntil = '2s'\nfault = 'hold-connection'\ntarget = 'primaries'\n\
                    [[fault]]\nfrom = '2001ms'\nuntil = '4s'\nfault = 'kill'\ntarget = 'primaries'";
    for (bug, code) in [(Some(Bug::AlwaysTruncate), 1), (None, 0)] {
        let workdir = with_manifest(dialling_manifest(bug));
        workdir.write("hold.toml", schedule);
        workdir.call(&format!("{RUN} --schedule hold.toml --time-limit 5s --runs 4 --jobs 1")).exits(code);
    }
}

fn finds(bug: Bug, nemesis: &str) {
    let workdir = with_manifest(manifest(Some(bug)));
    let options = "--concurrency 9 --time-limit 30s --runs 40 --jobs 1 --fail-fast";
    workdir.call(&format!("{RUN} --nemesis {nemesis} {options}")).exits(1);
}

fn correct() {
    let workdir = with_manifest(manifest(None));
    workdir.call(&format!("{RUN} --nemesis churn,kill,power --time-limit 20s --runs 6 --jobs 1")).exits(0);
}

fn too_few_turns() {
    let workdir = with_manifest(manifest(None));
    workdir.write(
        "one.toml",
        "[[fault]]\nfrom = '1s'\nuntil = '4s'\nfault = 'partition.one'\ntarget = 'primaries'",
    );
    workdir
        .call(&format!("{RUN} --nemesis churn --schedule one.toml --time-limit 5s"))
        .exits(2)
        .says(&["several turns of `churn`", "during 1 partition"]);
}

fn only_backups() {
    let workdir = with_manifest(manifest(None));
    let fault = |from, until| {
        format!(
            "[[fault]]\nfrom = '{from}s'\nuntil = '{until}s'\nfault = 'partition.one'\ntarget = 'backups'\n"
        )
    };
    // Each ends before the backup's election timeout.
    workdir.write("two.toml", fault(1.0, 1.2) + &fault(2.0, 2.2));
    workdir
        .call(&format!("{RUN} --nemesis churn --schedule two.toml --time-limit 3s"))
        .exits(0)
        .says(&["a change of the primary", "acknowledged writes"]);
}

/// The budgets are far above the need, so that a busy machine changes no verdict. Most runs show this bug, so few attempts must pass.
fn search_and_retest() {
    let workdir = with_manifest(manifest(Some(Bug::VoteByLength)));
    let cell = "search = true\nsystem = 'raft.toml'\nworkload = 'append'\nnemesis = 'churn'\nnodes = 3\ntime-limit = '10s'";
    workdir.write("search.toml", format!("fail-fast = 1\nshrink = '10s'\n[[cells]]\n{cell}"));
    workdir.call("campaign search.toml --seed 1 --jobs 1 --budget 1h").exits(1).says(&["raft append churn"]);
    workdir.call("retest --jobs 1 --budget 1h").exits(1);
    workdir.write("raft.toml", manifest(None));
    workdir.call("retest --jobs 1 --budget 1h").exits(0).says(&["FIXED"]);
}
