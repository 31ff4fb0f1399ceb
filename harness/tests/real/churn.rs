//! The nemesis `churn`, against a Raft server whose bugs need several changes of the leader.

use buggy_raft::Bug;

use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] =
    &[Test::long("churn_changes_the_leader_of_real_processes_again_and_again", real)];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("churn_finds_figure_8_of_the_raft_paper_and_the_run_replays_exactly", figure_8),
    Test::long("churn_needs_no_primary_in_the_manifest", without_primary),
    Test::long("a_correct_raft_server_survives_churn_with_crashes", correct),
    Test::long("churn_that_serves_clients_in_only_one_turn_is_unknown", too_few_turns),
    Test::long("a_search_begins_with_churn_and_its_finding_is_retested", search_and_retest),
];

const RUN: &str = "run raft.toml --world sim --workload append --rate 20 --seed 1";

fn manifest(bug: Option<Bug>) -> String {
    buggy_raft::manifest(&std::env::current_exe().expect("this binary has a path"), bug)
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

fn figure_8() {
    let workdir = with_manifest(manifest(Some(Bug::CommitOldTerm)));
    workdir.call(&format!("{RUN} --nemesis churn --time-limit 30s --runs 200 --jobs 1 --fail-fast")).exits(1);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}

fn without_primary() {
    let manifest = manifest(Some(Bug::AlwaysTruncate));
    let lines = manifest.lines().filter(|line| !line.starts_with("primary") && !line.starts_with("election"));
    let workdir = with_manifest(Vec::from_iter(lines).join("\n"));
    workdir.call(&format!("{RUN} --nemesis churn --time-limit 30s --runs 200 --jobs 1 --fail-fast")).exits(1);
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

fn search_and_retest() {
    let workdir = with_manifest(manifest(Some(Bug::ReadBeforeCommit)));
    workdir.write(
        "search.toml",
        "fail-fast = 1\nshrink = '10s'\n[[cells]]\nsearch = true\nsystem = 'raft.toml'",
    );
    workdir.call("campaign search.toml --seed 1 --jobs 1 --budget 1h").exits(1).says(&["raft append churn"]);
    workdir.call("retest --jobs 1").exits(1);
    workdir.write("raft.toml", manifest(None));
    workdir.call("retest --jobs 1").exits(0).says(&["FIXED"]);
}
