//! Maelstrom's network, its options and its figures.

use serde_json::Value;

use super::program::{Ended, Running, Workdir};
use super::results::{list, results};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_program_for_maelstrom_may_ask_a_service_before_init_ok", || {
        let workdir = Workdir::new();
        test(&workdir, "--node-count 2 asks-first").finds_nothing();
        assert!(workdir.read("store/latest/n1/stderr.log").contains("read_ok intact"));
        assert!(workdir.read("store/latest/report.html").contains("1180591620717411303425"));
    }),
    Test::long("a_broken_program_for_maelstrom_is_blamed_for_what_it_did", || {
        for (mode, expected) in [
            ("exit", "no configuration"),
            ("no-src", "whose `src` is not a string"),
            ("stranger", "whose `dest` is not a node"),
        ] {
            let workdir = Workdir::new();
            test(&workdir, &format!("--node-count 1 {mode}")).exits(2).says(&[expected]);
            assert_eq!(results(&workdir.latest())["cause"], "broken-program");
        }
        let workdir = Workdir::new();
        workdir.write(
            "mute.toml",
            "protocol = 'maelstrom'\nnodes = 1\nrun = 'exec sleep 1000'\nstarts-within = '1s'",
        );
        workdir
            .run("--world sim --seed 1 --system mute.toml --workload register")
            .exits(2)
            .says(&["n0 did not answer `init`"]);
    }),
    Test::short("nodes_have_the_given_names_and_arguments_and_log_to_the_terminal", || {
        let workdir = Workdir::new();
        let ended = test(
            &workdir,
            "--nodes a,n7 --max-txn-length 2 --log-stderr --log-net-send plain '{name}' -- -x",
        );
        let ended = ended.finds_nothing().omits(&["recv {"]).says(&[
            "n7: arguments plain {name} -x nodes a n7",
            "a: send {",
            "--max-txn-length has no effect on the workload echo",
        ]);
        let written = workdir.read("store/latest/written.json");
        assert!(written.contains("a/net.log") && written.contains("a/message-counts.json"), "{written}");
        let has_data = workdir.latest().join("a/data").exists();
        assert!(!(ended.is_valid() && has_data), "nobody needs the data of a valid run");
    }),
    Test::short("a_test_without_load_tests_no_workload", || {
        let workdir = Workdir::new();
        start(&workdir, "-w lin-kv --node-count 1 --rate 0 plain").end().exits(2).says(&["without load"]);
        assert_eq!(results(&workdir.latest())["ops"]["invoked"], 0);
    }),
    Test::long("tests_of_one_program_in_one_store_keep_their_own_arguments", || {
        let workdir = Workdir::new();
        let liar = start(&workdir, "-w echo --node-count 1 --rate 20 --seed 1 liar");
        start(&workdir, "-w echo --node-count 1 --rate 20 --seed 2 plain").end().finds_nothing();
        liar.end().exits(1);
        let runs = workdir.runs();
        let failed =
            runs.iter().find(|run| run.to_string_lossy().ends_with("Z-1")).expect("the run was kept");
        workdir.start("replay", &format!("{failed:?}")).end().exits(1);
    }),
    Test::short("an_impossible_option_of_maelstrom_is_refused_in_one_line", || {
        let workdir = Workdir::new();
        for option in [
            "--rate=NaN",
            "--rate=-1",
            "--rate=1e300",
            "--nemesis-interval=0",
            "--nemesis-interval=inf",
            "--concurrency=0n",
            "--runs=0",
            "--username=root",
            "--consistency-models=fast",
        ] {
            let name = option.split('=').next().expect("it has a name");
            let ended =
                start(&workdir, &format!("{option} plain")).end().exits(254).says(&[name]).omits(&["\\n"]);
            assert_eq!(ended.said.trim().lines().count(), 1, "{}", ended.said);
        }
    }),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("bodies_reach_peers_and_services_byte_for_byte_and_are_counted", || {
        let workdir = Workdir::new();
        test(&workdir, "--world sim --seed 1 --node-count 2 wide").exits(0).says(&["between servers 10 ("]);
        let log = workdir.read("store/latest/n1/stderr.log");
        assert!(log.contains("read_ok intact") && log.contains("note intact"), "{log}");
        // Each node sends a note, and gets two replies of a service. Clients send `init` and the operations.
        let results = results(&workdir.latest());
        let operations = results["ops"]["invoked"].as_u64().expect("it is a number");
        assert_eq!(results["net"]["clients"]["msg_count"], 2 * (2 + operations));
        let per_op = results["net"]["servers"]["msgs_per_op"].as_f64().expect("there were operations");
        assert!((per_op - 10.0 / operations as f64).abs() < 1e-9, "{per_op}");
    }),
    Test::long("messages_of_peers_wait_for_init_ok", || {
        let workdir = Workdir::new();
        test(&workdir, "--world sim --seed 1 --node-count 2 slow").exits(0);
        assert!(workdir.read("store/latest/n1/stderr.log").contains("note intact at n1"));
    }),
    Test::short("transactions_have_the_given_length_and_keep_every_listed_model", || {
        let workdir = Workdir::new();
        let models = "--consistency-models snapshot-isolation,PL-2.99,read-committed";
        let options = format!(
            "--world sim --seed 1 -w txn-list-append --node-count 1 --rate 30 --max-txn-length 9 {models} plain"
        );
        start(&workdir, &options).end().exits(0).says(&["snapshot-isolation", "repeatable-read"]);
        let journal = workdir.read("store/latest/journal.jsonl");
        let events = journal.lines().map(|line| serde_json::from_str::<Value>(line).expect("it is JSON"));
        let longest =
            events.filter(|event| event["f"] == "txn").map(|event| list(&event["value"]).len()).max();
        assert!(longest.is_some_and(|longest| (5..=9).contains(&longest)), "{longest:?}");
    }),
];

fn test(workdir: &Workdir, options: &str) -> Ended {
    start(workdir, &format!("-w echo --rate 20 {options}")).end()
}

fn start(workdir: &Workdir, options: &str) -> Running {
    if !workdir.path("node.py").exists() {
        workdir.write("node.py", include_str!("maelstrom_protocol.py"));
        workdir.set_mode("node.py", 0o755);
    }
    workdir.start("maelstrom test", &format!("--bin node.py --time-limit 2 {options}"))
}
