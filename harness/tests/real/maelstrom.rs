//! Programs written for Maelstrom.

use super::program::{Ended, Workdir};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_program_for_maelstrom_runs_unchanged", || {
        // It keeps its values in the service `lin-kv`. Maelstrom allows it to leave a request unanswered.
        test("-w lin-kv", "forgets").finds_nothing();
    }),
    Test::long("a_program_for_maelstrom_runs_with_latency_and_partitions", || {
        let ended = test("-w unique-ids --latency 50 --nemesis partition", "none").finds_nothing();
        if ended.is_valid() {
            ended.says(&["latency   generate: "]);
        }
    }),
    Test::long("a_program_for_maelstrom_may_use_an_antithesis_sdk", || {
        test("-w unique-ids", "asserts")
            .exits(1)
            .says(&["`unreachable: two leaders` failed on n"])
            .omits(&["the program printed"]);
    }),
    Test::long("a_program_for_maelstrom_that_prints_something_else_is_told_so", || {
        test("-w echo", "chatty").exits(2).says(&["the program printed \"hello\", which is not a message"]);
    }),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("a_program_for_maelstrom_may_leave_a_request_unanswered", || {
        test("--world sim -w lin-kv", "forgets").exits(0).says(&[" info"]).omits(&[" 0 info"]);
    }),
    Test::long("a_program_for_maelstrom_that_never_repeats_a_message_loses_some", || {
        let ended = test("--world sim -w broadcast --nemesis partition.majority", "no-retry");
        ended.exits(1).says(&["acknowledged values"]);
    }),
    Test::long("a_program_for_maelstrom_knows_its_neighbours_before_the_first_broadcast", || {
        let ended =
            test("--world sim -w broadcast --topology line --latency 50 --availability total", "no-retry");
        ended.exits(0).says(&["stable    latencies: min "]);
    }),
    Test::long("a_program_for_maelstrom_that_needs_n0_is_not_totally_available", || {
        let ended = test("--world sim -w unique-ids --nemesis partition --availability total", "ask-n0");
        ended.exits(1).says(&["(error 11: n0 is silent)"]);
    }),
];

/// Tests a program that makes this `error`, or `none`.
fn test(options: &str, error: &str) -> Ended {
    let workdir = Workdir::new();
    let program = workdir.write("bin/node.py", include_str!("maelstrom.py"));
    workdir.set_mode("bin/node.py", 0o755);
    let short = "--node-count 3 --time-limit 4 --rate 50 --nemesis-interval 2 --seed 1";
    workdir.start("maelstrom test", &format!("{short} {options} --bin {program:?} -- {error}")).end()
}
