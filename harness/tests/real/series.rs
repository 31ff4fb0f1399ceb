//! Series and campaigns of small simulated systems: every branch is counted, and no failure hides another.

use std::collections::BTreeSet;
use std::time::Duration;

use rustix::process::Signal;

use super::program::Workdir;
use super::runner::Test;
use super::wait::await_that;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_branch_that_cannot_be_simulated_makes_its_series_unknown", unsupported_branch),
    Test::long("a_frequent_failure_hides_no_other_of_its_kind", frequent_and_rare),
    Test::long("an_excuse_names_its_alarm_or_its_exit_message", excuses),
    Test::long("a_series_gives_up_a_system_that_never_starts", never_starts),
    Test::long("a_failure_that_needs_a_snapshot_is_not_blamed_on_the_system", copied_state),
    Test::long("a_campaign_counts_the_cpu_time_of_simulated_programs", cpu_time),
    Test::long("a_killed_series_leaves_no_process", killed_series),
    Test::long("a_series_that_is_killed_while_it_copies_sockets_leaves_no_process", killed_among_sockets),
    Test::long("a_search_makes_no_branch_after_one_with_a_new_failure", new_failure_in_search),
    Test::long("a_series_branches_as_it_is_asked_to_whatever_its_seeds", stated_branching),
    Test::long("a_schedule_decides_the_start_and_the_load_whatever_the_seed", stated_start_and_load),
];

/// With `kill`, seed 3 has a branch that leaves the file `tmp` behind.
const KILLS: &str = "--system kv.toml --world sim --nemesis kill --time-limit 10s --rate 2 --seed 3 --runs 2";

const CELL: &str = "shrink = '1ms'\n[[cells]]\nsystem = 'kv.toml'\nworld = 'sim'\nnemesis = 'none'\ntime-limit = '2s'\nrate = 2\nruns = 1\n";

fn manifest(run: &str) -> String {
    format!("nodes = 1\nrun = '''{run}; exec sleep 1000'''\ntests.ok = 'true'\nalarms = ['^ALARM']\n")
}

fn system(run: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("kv.toml", manifest(run));
    workdir
}

/// A system that replaces a file at each start, after this `recovery`.
fn recovering(recovery: &str) -> Workdir {
    let workdir = system(&format!("{recovery}; echo a > tmp; sync tmp; mv tmp state; sync .; echo up"));
    workdir.write("kv.toml", workdir.read("kv.toml") + "ready = 'test -e state'\n");
    workdir
}

fn unsupported_branch() {
    let workdir = recovering("if [ -e tmp ]; then ipcmk -Q; fi");
    workdir
        .call(&format!("run {KILLS}"))
        .exits(2)
        .says(&["UNKNOWN (unsupported) in a branch of seed 3", "msgget"]);
    assert_eq!(workdir.json("store/latest/results.json")["cause"], "unsupported");
}

fn frequent_and_rare() {
    let workdir = recovering("echo ALARM frequent; if [ -e tmp ]; then echo ALARM rare; fi");
    workdir.call(&format!("run {KILLS}")).exits(1).says(&["alarm: ALARM frequent", "alarm: ALARM rare"]);
    let cell = CELL.replace("'none'", "'kill'").replace("'2s'", "'10s'");
    workdir.write("ci.toml", cell);
    workdir
        .call("campaign ci.toml --seed 3")
        .exits(1)
        .says(&["\"ALARM frequent\", in", "\"ALARM rare\", in"]);
}

fn excuses() {
    let workdir = system("echo ALARM slow disk 7; sleep 1; echo ALARM bad checksum");
    workdir.write("base/kv.toml", manifest("echo ALARM slow disk 12"));
    workdir.write("ci.toml", CELL);
    workdir
        .call("campaign ci.toml --base base/kv.toml")
        .exits(1)
        .says(&["none with alarm \"ALARM bad checksum\""]);

    let known = format!("{CELL}[[known]]\nsignature = 'kv/alarm'\nuntil = '2999-01-01'\n");
    workdir.write("ci.toml", &known);
    workdir.call("campaign ci.toml").exits(0).says(&["covers 2 different failures"]);
    workdir.write("ci.toml", known + "detail = 'ALARM slow disk'\n");
    workdir
        .call("campaign ci.toml")
        .exits(1)
        .says(&["in addition to a known failure: n1 logged an alarm: ALARM bad"]);

    let exits = |message: &str| manifest(&format!("sleep 1; echo {message} >&2; exit 3"));
    workdir.write("ci.toml", CELL);
    workdir.write("kv.toml", exits("corrupt page 7"));
    workdir.write("base/kv.toml", exits("disk is full"));
    workdir.call("campaign ci.toml --base base/kv.toml").exits(1).says(&["(new)"]);
    workdir.write("base/kv.toml", exits("corrupt page 12"));
    workdir.call("campaign merge store/campaigns/latest --base base/kv.toml").says(&["(old)"]);
}

fn never_starts() {
    let workdir = recovering("exit 1");
    let options = "--system kv.toml --world sim --nemesis none --runs 100 --jobs 1";
    workdir.call(&format!("run {options}")).exits(2).says(&["given up after 3 runs"]);
    workdir.call(&format!("campaign {options}")).exits(2).says(&["given up after 3 runs"]);
}

/// A snapshot does not keep the priority of a Unix socket.
fn copied_state() {
    let workdir = system("exec python3 -S server.py");
    let server = "import socket, time\nends = socket.socketpair()\nends[0].setsockopt(socket.SOL_SOCKET, socket.SO_PRIORITY, 2)\n\
                  open('up', 'w').close()\nwhile ends[0].getsockopt(socket.SOL_SOCKET, socket.SO_PRIORITY) == 2:\n    time.sleep(0.5)\n\
                  raise SystemExit(4)\n";
    workdir.write("server.py", server);
    workdir.write("kv.toml", workdir.read("kv.toml") + "ready = 'test -e up'\n");
    let run = "run --system kv.toml --world sim --nemesis none --time-limit 2s --rate 2 --seed 2";
    workdir.call(run).exits(0);
    workdir
        .call(&format!("{run} --runs 2"))
        .exits(2)
        .says(&["failed after a snapshot, but not from its start"]);
}

fn cpu_time() {
    let workdir = system("true");
    let cpu_s = |loops: u32| {
        let work = format!("sleep 1; awk 'BEGIN {{ for (i = 0; i < {loops}; i++); }}'");
        workdir.write("kv.toml", manifest(&work));
        workdir
            .call("campaign --system kv.toml --world sim --nemesis none --time-limit 2s --runs 1")
            .exits(0);
        let summary = workdir.json("store/campaigns/latest/summary.json");
        let total = &summary["total"];
        let cpu_s = total["cells"][0]["cpu_s"].as_f64().expect("it is a number");
        assert!(cpu_s <= 2.0 * total["seconds"].as_f64().expect("it is a number"), "{total}");
        cpu_s
    };
    // No CPU interprets a loop in less than 4 ns.
    assert!(cpu_s(0) + 0.2 < cpu_s(50_000_000));
}

/// The series starts and copies clusters all the time, and is killed after a growing number of looks at its processes.
fn killed_series() {
    let workdir = recovering("true");
    for attempt in 0..50 {
        let series = workdir.begin(&format!("run {}", KILLS.replace("--runs 2", "--runs 1000")));
        let mark = series.mark.clone();
        await_that(Duration::from_mins(1), || 3 + attempt % 10 < mark.processes().len());
        (0..attempt / 10 * 5).for_each(|_| drop(mark.processes()));
        series.signal(Signal::KILL);
        series.end();
        let is_clean = await_that(Duration::from_mins(1), || mark.processes().is_empty());
        assert!(is_clean, "attempt {attempt} has left {:#?}", mark.processes());
    }
}

/// A child process binds each socket of a snapshot, and with so many of them one is nearly always there.
fn killed_among_sockets() {
    let workdir = system("python3 -S sockets.py");
    workdir.write(
        "sockets.py",
        "import signal, socket\nsockets = [socket.socket(socket.AF_UNIX) for _ in range(300)]\n\
         for number, one in enumerate(sockets):\n    one.bind(str(number))\nopen('up', 'w')\nsignal.pause()",
    );
    workdir.write("kv.toml", workdir.read("kv.toml") + "ready = 'test -e up'\n");
    for _ in 0..3 {
        let series = workdir.begin("run --system kv.toml --world sim --time-limit 1s --runs 100000 --jobs 1");
        let mark = series.mark.clone();
        let mut seen = BTreeSet::new();
        await_that(Duration::from_mins(1), || {
            seen.extend(mark.processes());
            20 < seen.len()
        });
        series.signal(Signal::KILL);
        series.end();
        assert!(
            await_that(Duration::from_mins(1), || mark.processes().is_empty()),
            "{:#?}",
            mark.processes()
        );
    }
}

/// Each branch restarts the node, and so fails. The second cell of the search has the kills, and an odd seed.
fn new_failure_in_search() {
    let workdir = recovering("if [ -e state ]; then echo ALARM again; fi");
    let cell = CELL.replace("'none'", "'partition,kill'").replace("'2s'", "'10s'");
    let branches = |cell: &str, index: usize| {
        workdir.write("ci.toml", format!("fail-fast = 1\n{cell}"));
        workdir.call("campaign ci.toml --seed 3 --jobs 1 --budget 1h").exits(1);
        // Otherwise the search would begin with this finding, and end there.
        std::fs::remove_file(workdir.path("store/findings.json")).expect("the campaign has a finding");
        workdir.json("store/campaigns/latest/summary.json")["total"]["cells"][index]["branches"].as_u64()
    };
    assert!(Some(1) < branches(&cell, 0));
    assert_eq!(branches(&cell.replace("runs = 1", "search = true"), 1), Some(1));
}

/// By default, only the first of the two seeds branches.
fn stated_branching() {
    let workdir = system("echo a >> state; sync state");
    let branches = |options: &str| {
        workdir.call(&format!("run {KILLS} --budget 1h {options}")).exits(0);
        workdir.json("store/campaigns/latest/summary.json")["total"]["cells"][0]["branches"].as_u64()
    };
    assert_eq!(branches("--branching never"), Some(0));
    assert!(branches("--branching any-moment") > branches(""));
}

fn stated_start_and_load() {
    let workdir = system("echo drawn $(od -An -N8 -tx8 /dev/urandom)");
    // The start ends when the node is ready. What a program draws later follows from the seed.
    workdir.write("kv.toml", workdir.read("kv.toml") + "ready = 'grep -q drawn {log}'\n");
    let run = |seed: u64, schedule: &str| {
        workdir.write("faults.toml", schedule);
        let options = "--system kv.toml --world sim --time-limit 20s --rate 2 --schedule faults.toml";
        workdir.call(&format!("run {options} --seed {seed}")).exits(0);
        assert!(workdir.read("store/latest/schedule.toml").contains(schedule));
        workdir.read("store/latest/n1/stdout.log")
    };
    let of_third_start = run(32, "");
    assert_ne!(run(0, ""), of_third_start);
    assert_eq!(run(0, "start = 2"), of_third_start);
    let commands = |schedule: &str| {
        run(0, schedule);
        workdir.json("store/latest/run-log.json")["observed"]["commands"]["runs"]
            .as_array()
            .map_or(0, Vec::len)
    };
    assert!(2 * commands("load = \"sparse\"") < commands(""));
}
