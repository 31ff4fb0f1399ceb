//! Actions, changes of the members and upgrades of external systems.

use serde_json::json;

use super::image_builder::ImageBuilder;
use super::program::{Ended, Workdir};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("try_performs_each_task_of_the_operator_once", try_each),
    Test::long("a_real_upgrade_replaces_the_image_and_keeps_the_volumes", real_images),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("an_action_is_undone_and_one_that_never_succeeds_is_a_gap", actions),
    Test::long(
        "every_short_run_with_actions_and_kills_restarts_all_nodes_after_each_action",
        restart_after_actions,
    ),
    Test::long("an_action_that_a_crash_has_interrupted_is_repeated_before_a_restart", repeated_action),
    Test::long("members_join_and_leave_although_commands_fail_and_nodes_are_killed", members),
    Test::long("a_join_that_never_ends_is_a_failure_unless_the_manifest_may_be_wrong", stuck_join),
    Test::long("a_server_may_exit_while_it_leaves_but_must_not_crash", exit_while_leaving),
    Test::long("a_node_that_leaves_is_not_asked_for_its_values", values_while_leaving),
    Test::long("a_node_joins_with_the_files_of_its_manifest_as_they_were", wiped_files),
    Test::long("a_node_with_an_image_joins_without_its_writable_layer", wiped_image),
    Test::long("two_manifests_are_enough_for_an_upgrade", two_manifests),
    Test::long("a_simulated_upgrade_replaces_the_image_and_keeps_the_volumes", simulated_images),
    Test::long("a_backup_lags_until_it_needs_a_snapshot", lag),
];

/// A client that is always right.
const CLIENT: &str = r#"client = '''while read -r line; do echo '{"ok": 1}'; done'''"#;

/// Prints its name, its members and its files, and leaves one more file.
const SERVER: &str = "run = 'echo {name} of {names} has $(ls); touch data; exec sleep 1000'";

/// Removing a member works, but reports a failure.
const MEMBERSHIP: &str = "membership.join = 'sleep 0.2; touch joined'\n\
    membership.leave = 'touch left; exit 1'\n\
    membership.list = '[ -e left ] || echo {name}'";

/// Writes `app.toml` with these `keys`, and a workload for it.
fn app(keys: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("app.toml", format!("{CLIENT}\nrecovers-within = '30s'\n{keys}"));
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    workdir
}

/// Simulates the app under `faults`, the inline tables of a schedule.
fn simulate(workdir: &Workdir, faults: &[&str], options: &str) -> Ended {
    workdir.write("faults.toml", format!("fault = [{}]", faults.join(",")));
    let common = "--system app.toml --workload echo.toml --world sim -c 4 -r 20 --seed 1";
    workdir.call(&format!("run {common} --schedule faults.toml {options}"))
}

fn printed(workdir: &Workdir, node: &str) -> String {
    workdir.read(&format!("store/latest/{node}/stdout.log"))
}

fn actions() {
    let workdir = app("run = 'touch log; exec tail -s 0.05 -f log'\nmust-log = ['resumed', 'snapshot']\n\
        actions.drain = { run = 'echo drained >>log', undo = 'echo resumed >>log' }\n\
        actions.compact = 'echo no space; exit 1'");
    let compact = "{ from = '1s', until = '1.1s', fault = 'action.compact' }";
    let drain = "{ from = '0.2s', until = '0.6s', fault = 'action.drain', target = ['n2'] }";
    simulate(&workdir, &[drain, compact], "--time-limit 2s")
        .exits(0)
        .says(&["the action `compact` (it never succeeded: no space)", "log line `snapshot`"])
        .omits(&["`drain`", "`resumed`"]);
    assert_eq!(printed(&workdir, "n2"), "drained\nresumed\n");
    let brief = "{ from = '0.201s', until = '0.202s', fault = 'action.drain', target = ['n2'] }";
    simulate(&workdir, &[brief], "--time-limit 2s").exits(0);
    simulate(&workdir, &[compact], "--time-limit 2s")
        .exits(2)
        .says(&["the operator's commands did not succeed"]);
    simulate(&workdir, &[&compact.replace("compact", "compcat")], "")
        .exits(254)
        .says(&["did you mean \"compact\""]);
}

fn restart_after_actions() {
    let harmless = String::from_iter((1..=7).map(|number| format!("actions.check-{number} = 'true'\n")));
    let run = "run = '[ ! -e compacted ] || exit 3; exec sleep 1000'";
    let workdir = app(&format!("{run}\nnodes = 5\n{harmless}actions.compact = 'touch compacted'"));
    let line =
        "run --system app.toml --workload echo.toml --world sim -r 20 --nemesis action,kill --time-limit 8s";
    for seed in 1..=3 {
        workdir.call(&format!("{line} --seed {seed} --fail-fast")).exits(1).says(&["exited by itself"]);
    }
}

/// The action appends to what an interrupted one has left, and the server cannot read the result.
fn repeated_action() {
    let run = "run = '[ ! -e db ] || [ $(wc -l <db) = 1 ] || exit 3; exec sleep 1000'";
    let line =
        "run --system app.toml --workload echo.toml --world sim -r 20 --nemesis action,kill --time-limit 4s";
    for (redirection, code) in [(">>", 1), (">", 0)] {
        let rewrite = format!("actions.rewrite = 'echo data {redirection}new; mv new db'");
        let workdir = app(&format!("{run}\nnodes = 5\n{rewrite}"));
        workdir.call(&format!("{line} --branching any-moment --seed 4 --runs 2 --jobs 1")).exits(code);
    }
}

fn members() {
    let workdir = app(&format!("{SERVER}\n{MEMBERSHIP}\nactions.resolve = 'getent hosts n3'"));
    let faults = [
        "{ from = '0.2s', until = '1.5s', fault = 'replace', target = ['n1'] }",
        "{ from = '0.2s', until = '1.5s', on = 'task join', lasts = '100ms', fault = 'power', target = 'that-node' }",
        "{ from = '3s', until = '4s', fault = 'wipe', target = ['n2'] }",
        "{ from = '4.5s', until = '6s', fault = 'move', target = ['n3'] }",
        "{ from = '5.5s', until = '5.6s', fault = 'action.resolve', target = ['n1'] }",
    ];
    simulate(&workdir, &faults, "--time-limit 6.2s").exits(0).says(&["5 faults, 5 verified"]);
    assert_eq!(printed(&workdir, "n1"), "n1 of n1 n2 n3 has\nn1 of n1 n2 n3 n4 has joined\n");
    assert_eq!(printed(&workdir, "n2"), "n2 of n1 n2 n3 has\nn2 of n1 n2 n3 has joined\n");
    assert_eq!(printed(&workdir, "n4"), "n4 of n1 n2 n3 n4 has joined\nn3 of n1 n2 n3 has joined\n");
    assert!(workdir.read("store/latest/n1/tasks/resolve.log").starts_with("10.0.0.4"));
    let journal = workdir.read("store/latest/journal.jsonl");
    assert!(journal.contains(r#""node":"n4""#), "clients use a new member");
    workdir.call("replay latest").exits(0);
}

fn stuck_join() {
    let grow = "{ from = '0.2s', until = '1s', fault = 'grow' }";
    let keys = format!("{SERVER}\nmembership.leave = 'true'\n");
    let workdir = app(&format!("{keys}membership.admit = 'echo refused; exit 1'"));
    let late_kill = "{ from = '0.5s', until = '0.6s', fault = 'kill', target = ['n1'] }";
    simulate(&workdir, &[grow, late_kill], "--time-limit 2s --recovery 1s")
        .exits(2)
        .says(&["n4 had not joined the group: refused"]);

    // A fault of another node does not make a mistyped command the system's failure.
    let workdir = app(&format!("{keys}membership.admit = 'sleep 0.5; echo unknown flag; exit 1'"));
    simulate(&workdir, &[grow, late_kill], "--time-limit 2s --recovery 1s").exits(2).says(&["unknown flag"]);

    // A join that was interrupted is refused from then on.
    let workdir = app(&format!("{keys}membership.admit = 'mkdir pending && sleep 0.2'"));
    simulate(&workdir, &[grow], "--time-limit 2s --recovery 1s").exits(0);
    let kill = "{ from = '0.3s', until = '0.4s', fault = 'kill', target = ['n4'] }";
    simulate(&workdir, &[grow, kill], "--time-limit 2s --recovery 1s")
        .exits(1)
        .says(&["n4 had not joined the group: mkdir"]);
}

fn exit_while_leaving() {
    let shrink = "{ from = '0.2s', until = '1s', fault = 'shrink', target = ['n3'] }";
    for (end, code) in [("exit 1", 0), ("kill -SEGV $$", 1), ("echo panic: no such peer; exit 2", 1)] {
        let run = format!("run = 'until [ -e removed ]; do sleep 0.1; done; {end}'");
        let workdir = app(&format!("{run}\nnodes = 4\nmembership.leave = 'touch removed; sleep 0.3'"));
        simulate(&workdir, &[shrink], "--time-limit 2s").exits(code);
    }
}

fn values_while_leaving() {
    let workdir = app("nodes = 4\nmembership.leave = 'sleep 0.1; touch removed; sleep 1'\n\
        run = 'until [ -e asked ]; do sleep 0.1; done; echo panic: not a member; exit 2'\n\
        values = [{ command = '[ ! -e removed ] || touch asked; echo 1', pattern = '(?<term>1)', every = '0.1s' }]");
    let shrink = "{ from = '0.5s', until = '2s', fault = 'shrink', target = ['n3'] }";
    simulate(&workdir, &[shrink], "--time-limit 3s").exits(0);
    assert_eq!(workdir.read("store/latest/n3/values/1.log"), "1\n");
}

fn wiped_files() {
    let workdir = app(
        "run = 'cat conf; echo rewritten >conf; exec sleep 1000'\nfiles.conf = 'first '\nmembership = {}",
    );
    let wipe = "{ from = '0.3s', until = '1s', fault = 'wipe', target = ['n1'] }";
    simulate(&workdir, &[wipe], "--time-limit 1.5s").exits(0);
    assert_eq!(printed(&workdir, "n1").trim_end(), "first first");
}

fn wiped_image() {
    let workdir = two_images("membership = {}");
    workdir.write("app.toml", workdir.read("app.toml").replace("nodes = 1", "nodes = 3"));
    let wipe = "{ from = '0.3s', until = '1s', fault = 'wipe', target = ['n1'] }";
    simulate(&workdir, &[wipe], "--time-limit 1.5s").exits(0);
    assert!(printed(&workdir, "n1").starts_with("1\n1\n"), "{}", printed(&workdir, "n1"));
}

/// The new version cannot read the file of the old one. Both programs have the same name.
fn two_manifests() {
    let workdir = app("run = 'exec sh server'");
    workdir.write("server", "echo new; ! grep -q old format && echo new >format && exec sleep 1000");
    workdir.write("release/app.toml", workdir.read("app.toml"));
    workdir.write("release/server", "echo old | tee format; exec sleep 1000");
    let line = "run --system app.toml --workload echo.toml --world sim -r 20 --time-limit 3s --seed 1";
    workdir
        .call(&format!("{line} --upgrade-from release/app.toml"))
        .exits(1)
        .says(&["exited by itself", "upgraded"]);
    workdir.call("replay latest").exits(1);
    workdir.write("server", "echo new; exec sleep 1000");
    workdir.call(&format!("{line} --upgrade-from release/app.toml")).exits(0);
    assert!(["n1", "n2", "n3"].iter().any(|node| printed(&workdir, node) == "old\nnew\n"));
}

/// An app with the image `app:1`, and the image `app:2` beside it.
fn two_images(keys: &str) -> Workdir {
    let workdir = app(&format!("nodes = 1\nimage = 'app:1'\n{keys}"));
    for version in 1..=2 {
        let server = format!(
            "#!/bin/sh\necho {version} $(cat /data/file /layer); echo kept >/data/file; echo lost >/layer; exec sleep 1000"
        );
        let image = ImageBuilder::with(&["sh", "cat", "sleep"])
            .file("/usr/local/bin/server", server)
            .directory("/data");
        let config = json!({ "Cmd": ["server"], "Volumes": { "/data": {} } });
        workdir.write(&format!("{version}.tar"), image.config(config).archive(&format!("app:{version}")));
    }
    workdir
}

fn simulated_images() {
    let workdir = two_images("");
    let upgrade = "{ from = '0.5s', until = '0.6s', fault = 'upgrade.rolling' }";
    simulate(&workdir, &[upgrade], "--time-limit 1.5s --upgrade-to app:2").exits(0);
    assert_eq!(printed(&workdir, "n1"), "1\n2 kept\n");
}

fn real_images() {
    let workdir = two_images("upgrade = { image = 'app:2', downgrade = true }\nready = '[ -e /layer ]'");
    workdir.call("try app.toml --workload echo.toml").exits(0);
    assert_eq!(workdir.read("store/try/n1/stdout.log"), "1\n2 kept\n1 kept\n");
}

fn try_each() {
    let keys = format!("{SERVER}\n{MEMBERSHIP}\nupgrade.env.VERSION = '2'\n");
    let rows =
        ["action.compact on", "membership.grow on n4 succeeded", "membership.wipe on", "upgrade.rolling on"];
    app(&format!("{keys}actions.compact = 'true'"))
        .call("try app.toml --workload echo.toml")
        .exits(0)
        .says(&rows);
    let workdir = app(&format!("{keys}actions.compact = 'echo no space; exit 1'"));
    workdir.call("try app.toml --workload echo.toml").exits(254).says(&["action.compact failed: no space"]);
}

fn lag() {
    let workdir = app(&format!("{SERVER}\nprimary = '[ {{name}} = n1 ]'\nsnapshot-after = 30"));
    workdir.call(
        "run --system app.toml --workload echo.toml --world sim -r 20 --time-limit 9s --seed 2 --nemesis lag",
    );
    let fault = &workdir.json("store/latest/results.json")["faults"][0];
    let ms = |time: &str| fault[time].as_u64().expect("it is a time") / 1_000_000;
    let length_ms = ms("end_ns") - ms("begin_ns");
    assert!(
        fault["nodes"] != json!(["n1"]) && (2_000..4_200).contains(&length_ms),
        "60 writes take 3 s: {fault}"
    );
}
