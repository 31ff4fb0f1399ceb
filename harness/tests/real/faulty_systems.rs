//! Systems and clients that each have one fault, and what a run says about them.

use serde_json::Value;

use super::program::{Ended, UNTIL_FOUND, Workdir};
use super::results::{list, results};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_lock_whose_lease_ends_while_its_holder_sleeps_is_found", || {
        run("none", "plain", &format!("{PAUSED_HOLDERS} {UNTIL_FOUND}")).0.exits(1);
    }),
    Test::long("a_system_that_never_accepts_a_write_again_is_not_valid", || {
        let (ended, results) = run("read-only", "plain", READ_ONLY);
        let has_refused = results["ops"]["ok"].as_u64() > Some(100);
        assert!(!(has_refused && ended.is_valid()), "{}", ended.said);
    }),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("the_lease_of_a_simulated_holder_that_sleeps_is_named", || {
        let (ended, _) = run("none", "plain", &format!("{PAUSED_HOLDERS} {UNTIL_FOUND} --world sim"));
        ended.exits(1).says(&["its lease ended while its client was paused"]);
    }),
    Test::long("a_line_that_is_no_answer_shifts_no_answers", || {
        let (ended, results) =
            run("none", "chatty", "--world sim --workload register -c 2 --rate 50 --time-limit 3s");
        assert_eq!(results["verdict"], "valid", "{}", ended.said);
        assert!(results["ops"]["info"].as_u64() > Some(0), "{}", ended.said);
    }),
    Test::long("a_simulated_system_that_never_accepts_a_write_again_is_unavailable", || {
        let (ended, results) = run("read-only", "plain", &format!("{READ_ONLY} --world sim"));
        assert_eq!(results["cause"], "unavailable", "{}", ended.said);
        let is_last_write =
            |it: &Value| it["sentence"].as_str().is_some_and(|it| it.contains("no write was accepted"));
        assert!(list(&results["anomalies"]).iter().any(is_last_write), "{}", ended.said);
        ended.says(&["longest downtime of writes", "no write was answered"]);
    }),
    Test::long("a_system_that_refuses_nearly_everything_gets_a_warning", || {
        let options = "--world sim --workload register --nemesis none --time-limit 3s";
        let (ended, results) = run("strict", "plain", options);
        assert_eq!(results["refused"]["reason"], "too many requests", "{}", ended.said);
        assert!(results["called_per_s"].as_f64().is_some_and(|rate| rate < 50.0), "{}", ended.said);
        ended.says(&["operations were refused (9"]);
    }),
];

/// Nearly always every client has a lock, so also those that are paused.
const PAUSED_HOLDERS: &str =
    "--workload lock --nemesis pause-clients --concurrency 2 --keys 2 --ops-per-key 10000 --hold 300ms";

const READ_ONLY: &str = "--workload register --nemesis none --rate 100 --time-limit 5s";

/// Runs a system with this fault once, whose clients have this habit. `check` must give the same verdict.
fn run(fault: &str, habit: &str, options: &str) -> (Ended, Value) {
    let workdir = Workdir::new();
    let manifest = format!(
        "nodes = 1\nrun = 'exec python3 faulty.py {fault} 8000'\nready = 'grep -q serving {{log}}'\nrecovers-within = '3s'\n\
         client = 'exec python3 faulty_client.py {{name}} {habit}'\noffers = ['read', 'write', 'acquire', 'release']\n"
    );
    let manifest = workdir.write("system/faulty.toml", manifest);
    workdir.write("system/faulty.py", include_str!("faulty.py"));
    workdir.write("system/faulty_client.py", include_str!("faulty_client.py"));
    let ended = workdir.run(&format!("--system {manifest:?} --seed 1 {options}"));
    let results = results(&workdir.latest());
    let verdict = results["verdict"].as_str().expect("it was judged").to_uppercase();
    let checked = workdir.call(&format!("check {:?} --certificate none", workdir.latest()));
    assert!(checked.said.starts_with(&verdict), "the run was {verdict}, but: {}", checked.said);
    (ended, results)
}
