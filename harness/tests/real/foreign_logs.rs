//! What a run makes of the logs and the start of a user's programs.

use super::program::{Ended, Workdir};
use super::results::results;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("an_alarm_counts_as_the_first_line_and_without_a_newline", || {
        for server in ["echo PANIC; echo up", "printf PANIC >&2; echo up"] {
            let manifest = format!("run = '{server}; exec sleep 1000'\nalarms = ['PANIC']\n{READY}");
            run(&Workdir::new(), &manifest, "", "").exits(1).says(&["n1 logged an alarm: PANIC"]);
        }
    }),
    Test::long("a_node_with_its_own_clock_ends_with_its_last_process", || {
        for server in ["true", "(sleep 1; echo the last one) &"] {
            let manifest = format!("run = '{server}'\nready = 'false'\nstarts-within = '5m'");
            let ended = run(&Workdir::new(), &manifest, "", "--nemesis clock").says(&["n1 ended while"]);
            assert_eq!(ended.said.contains("the last one"), server != "true", "{}", ended.said);
        }
    }),
    Test::long("logs_are_limited_during_the_start_and_for_clients", || {
        let workdir = Workdir::new();
        // Holes make the logs long without filling the disk. The server is ready only when its log has been truncated.
        let server = "python3 -c \"import os; os.ftruncate(1, 300 << 20)\"; exec sleep 1000";
        let manifest = format!("run = '{server}'\nready = 'head -c 100 ../stdout.log | grep -aq truncated'");
        let client = "python3 -c 'import os; os.ftruncate(2, 300 << 20)'";
        let warnings = ["n1/stdout.log was longer than 256 MiB", "clients/n1-1.log was truncated"];
        run(&workdir, &manifest, &format!("{client};"), "").says(&warnings);
        assert!(workdir.read("store/latest/system/clients/n1-1.log").len() < 1_000);
    }),
    Test::short("a_client_that_reads_chunks_instead_of_lines_gets_whole_questions", || {
        let workdir = Workdir::new();
        let script = "import json, os\nwhile chunk := os.read(0, 4096): print(json.dumps({'ok': json.loads(chunk)['value']}), flush=True)";
        workdir.write("chunks.py", script);
        let manifest = "run = 'exec sleep 1000'\ntimeout = '1m'";
        let ended = run(&workdir, manifest, "exec python3 chunks.py;", "").finds_nothing();
        assert_eq!(results(&workdir.latest())["ops"]["info"], 0, "{}", ended.said);
    }),
    Test::long("try_does_the_operations_that_a_program_draws", || {
        let workdir = Workdir::new();
        let client = r#"while read -r line; do echo '{"ok": 7}'; done"#;
        workdir.write("one.toml", format!("nodes = 1\nrun = 'exec sleep 1000'\nclient = '''{client}'''"));
        let draw = r#"while read -r line; do case $line in *ok*) f=second ;; *) f=first ;; esac; echo "{\"f\": \"$f\"}"; done"#;
        workdir.write("draw.sh", draw);
        workdir.write("drawn.toml", "program = 'sh draw.sh'\nlast = [{ f = 'end' }]");
        let tried = "try one.toml --workload drawn.toml";
        workdir
            .call(tried)
            .exits(0)
            .says(&["first     null = 7\n  second    null = 7\n  end       null = 7\n"]);
        workdir.write("draw.sh", "read -r line; echo nonsense");
        workdir.call(tried).exits(254).says(&["printed \"nonsense\""]);
    }),
    Test::long("a_server_or_a_client_that_cannot_start_is_no_failure_of_the_harness", || {
        let server = "run = 'echo no licence; exit 3'\nready = 'false'";
        run(&Workdir::new(), server, "", "").exits(2).says(&["no licence"]);
        let workdir = Workdir::new();
        run(&workdir, "run = 'exec sleep 1000'", "exec no-such-client;", "")
            .exits(2)
            .says(&["no-such-client: not found"]);
        assert_eq!(results(&workdir.latest())["cause"], "broken-program");
    }),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("an_alarm_of_a_node_that_aborts_under_a_disk_fault_does_not_count", || {
        let workdir = Workdir::new();
        workdir.write(
            "full.toml",
            "format = 2\n[[fault]]\nfrom = '200ms'\nuntil = '1800ms'\nfault = 'disk-full'\ntarget = ['n1']",
        );
        let server = "echo up; while head -c 4096 /dev/zero >> wal; do sleep 0.05; done; echo PANIC cannot write; exit 1";
        let manifest = format!("run = '{server}'\nalarms = ['PANIC']\n{READY}");
        let ended = run(&workdir, &manifest, "", "--world sim --schedule full.toml");
        ended.exits(0).says(&["does not count: PANIC cannot write"]);
    }),
    Test::long("a_client_that_starts_slowly_does_not_use_up_the_time_limit", || {
        let workdir = Workdir::new();
        let ended = run(&workdir, "run = 'exec sleep 1000'", "sleep 2.5;", "--world sim").exits(0);
        assert!(Some(5) < results(&workdir.latest())["ops"]["ok"].as_u64(), "{}", ended.said);
    }),
    Test::long("the_check_before_the_load_sends_only_what_the_manifest_offers", || {
        let workdir = Workdir::new();
        let client = r#"while read -r line; do case $line in *cas*) echo '{"info": "no"}' ;; *) echo '{"ok": null}' ;; esac; done"#;
        let manifest =
            "nodes = 1\nrun = 'exec sleep 1000'\noffers = ['read', 'write']\nstarts-within = '20s'";
        workdir.write("one.toml", format!("{manifest}\nclient = '''{client}'''"));
        let ended = workdir
            .run("--world sim --system one.toml --workload register --time-limit 1s -c 1 -r 20 --seed 1");
        assert!(Some(0) < results(&workdir.latest())["ops"]["ok"].as_u64(), "{}", ended.said);
    }),
];

const READY: &str = "ready = 'grep -q up {log}'";

/// Runs one node of `manifest` with a workload file. The client executes `prelude`, and then answers everything correctly.
fn run(workdir: &Workdir, manifest: &str, prelude: &str, options: &str) -> Ended {
    let client = format!(r#"{prelude} while read -r line; do echo '{{"ok": 1}}'; done"#);
    workdir.write("one.toml", format!("nodes = 1\n{manifest}\nclient = '''{client}'''"));
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    workdir
        .run(&format!("--system one.toml --workload echo.toml --time-limit 2s -c 1 -r 20 --seed 1 {options}"))
}
