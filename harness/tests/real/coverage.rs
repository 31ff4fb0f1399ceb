//! Programs that lie, or that let a run test nothing, from the command line. `trials` tries every lie against every workload in memory.

use super::program::{Ended, Workdir};
use super::results::results;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_malformed_reply_ends_the_run_and_is_shown", || {
        let ended = maelstrom("-w txn-list-append --time-limit 1000", "empty-txn").exits(1);
        ended
            .says(&["A reply does not match its request", "has different accesses than the transaction: []"]);
        maelstrom("-w echo --time-limit 1000", "wrong-field").exits(1).says(&["has no field `echo`"]);
    }),
    Test::long("a_program_that_draws_may_start_slowly_and_need_not_read", || {
        let workdir = with_manifest("none", 1);
        let program = r#"program = '''sleep 1.5; yes '{"f": "echo", "value": "{text}"}' '''"#;
        workdir.write("w.toml", format!("{program}\nrules = [{{ echoes = 'echo' }}]"));
        // More operations than a pipe holds requests, which the program never reads.
        let drawn = || workdir.so_far("journal.jsonl").matches(r#""value":"{text}""#).count();
        workdir.run_until("--system liar.toml --workload w.toml --rate 1000 --seed 1", || 4_000 < drawn());
    }),
    Test::long("a_program_that_draws_a_handful_of_operations_or_garbage_makes_the_run_unknown", || {
        let workdir = with_manifest("none", 1);
        let workload = |program: &str| format!("program = '''{program}'''\nrules = [{{ echoes = 'echo' }}]");
        workdir.write(
            "w.toml",
            workload(r#"while read -r _; do sleep 0.3; echo '{"f": "echo", "value": 1}'; done"#),
        );
        run(&workdir, "--rate 5000").exits(2).says(&["enough operations"]);
        workdir.write("w.toml", workload("echo 7"));
        let ended = workdir.run("--system liar.toml --workload w.toml --time-limit 10m --seed 1");
        ended.exits(2).says(&["program that draws operations printed \"7\""]);
        assert_eq!(results(&workdir.latest())["cause"], "broken-program");
    }),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("a_cas_that_never_compares_is_invalid", || {
        maelstrom("--world sim -w lin-kv --time-limit 4", "blind-cas").exits(1);
    }),
    Test::long("an_operation_that_is_not_offered_is_named_and_counted_over_all_runs", || {
        let once = maelstrom("--world sim -w lin-kv", "no-cas");
        once.exits(0).says(&["not exercised: a successful `cas` ("]);
        let series = maelstrom("--world sim -w lin-kv --runs 2", "no-cas");
        series.exits(0).says(&["not exercised: a successful `cas` in 2 of 2 runs"]);
    }),
    Test::short("transactions_that_store_nothing_are_not_valid_at_any_level", || {
        let ended =
            maelstrom("--world sim -w txn-rw-register --consistency-models read-committed", "stores-nothing");
        ended.omits(&["Every promise was kept"]).says(&["own writes"]);
    }),
    Test::long("a_bank_that_refuses_every_transfer_is_unknown", || {
        let workdir = with_manifest("refuses-transfers", 1);
        workdir.write("w.toml", "operations = { transfer = {}, read = {} }\nrules = [{ total = 'read' }]");
        run(&workdir, "--world sim --rate 50").exits(2).says(&["Not exercised: a successful `transfer`"]);
        let results = results(&workdir.latest());
        assert_eq!(results["cause"], "vacuous");
        assert_eq!(results["not_exercised"][0]["situation"], "a successful `transfer`");
        workdir.call("check store/latest").exits(2).says(&["not exercised: "]);
    }),
    Test::long("a_node_that_never_answers_the_final_reads_makes_the_run_unknown", || {
        let workdir = with_manifest("n1-refuses", 2);
        let operations = "operations = { add.value = '{n}', read = {} }\ndraw.n = 'unique'\nlast = ['read']";
        workdir.write(
            "w.toml",
            format!("{operations}\nrules = [{{ keeps = {{ added = 'add', read = 'read' }} }}]"),
        );
        run(&workdir, "--world sim --rate 50 --recovery 1s")
            .exits(2)
            .says(&["final reads from every node (none from n1)"]);
    }),
];

fn with_program() -> Workdir {
    let workdir = Workdir::new();
    workdir.write("liar.py", include_str!("liar.py"));
    workdir.set_mode("liar.py", 0o755);
    workdir
}

fn maelstrom(options: &str, lie: &str) -> Ended {
    let limit = if options.contains("--time-limit") { "" } else { "--time-limit 1" };
    let options = format!("--node-count 1 --rate 100 --seed 1 {limit} {options} --bin liar.py -- {lie}");
    with_program().start("maelstrom test", &options).end()
}

fn with_manifest(lie: &str, nodes: usize) -> Workdir {
    let workdir = with_program();
    let claims = "durable = false\nspares = 0\navailability = 0";
    workdir.write(
        "liar.toml",
        format!("protocol = 'maelstrom'\nnodes = {nodes}\n{claims}\nrun = 'exec ./liar.py {lie}'"),
    );
    workdir
}

fn run(workdir: &Workdir, options: &str) -> Ended {
    workdir.run(&format!("--system liar.toml --workload w.toml --time-limit 1s --seed 1 {options}"))
}
