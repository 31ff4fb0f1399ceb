//! Third-party systems, tested with only a manifest, a shell and Python.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::program::{Ended, SCHEDULES, UNTIL_FOUND, Workdir};
use super::results::results;
use super::runner::Test;
use super::tutorials::{SIMULATION, commands, search_until_found};

pub(crate) const TESTS: &[Test] = &[
    Test::short("the_files_of_init_work_at_once", tried),
    Test::long("the_bug_of_the_tutorial_is_found_and_its_fix_is_valid", tutorial),
    Test::long("a_run_is_repeated_on_a_machine_that_has_only_its_files", travelled),
    Test::long("a_mistake_in_a_client_is_reported_before_the_load", wrong_client),
    Test::long("try_quotes_a_list_that_is_no_json_array", list_as_text),
    Test::short("a_server_that_ends_is_reported_with_its_last_line_also_without_ready", ended),
    Test::short("a_client_that_knows_only_some_operations_can_be_tried", incomplete),
    Test::long("the_first_node_sets_the_cluster_up_once_and_a_stopped_node_may_end_by_itself", || {
        stopped("real")
    }),
    Test::short("a_server_run_by_root_writes_only_to_its_own_folder", hostile),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("the_fix_of_the_tutorial_is_valid_in_a_simulation", || fix(&init(""), "sim")),
    Test::long("the_commands_of_the_tutorial_on_your_system_print_what_is_quoted", simulated_tutorial),
    Test::long("the_error_of_the_bank_in_the_tutorial_is_found_and_its_fix_is_valid", bank),
    Test::long("a_client_that_always_succeeds_just_after_the_timeout_is_not_unavailable", slow_client),
    Test::long("what_fails_on_the_base_branch_too_does_not_count", base),
    Test::long("the_stop_of_a_simulated_node_that_ends_by_itself_is_verified", || stopped("sim")),
];

/// The indented lines of a page after the line that begins with `before`.
pub(crate) fn block(page: &str, before: &str) -> String {
    let lines =
        page.lines().skip_while(|line| !line.starts_with(before)).skip(1).skip_while(|line| line.is_empty());
    let block = lines.take_while(|line| line.is_empty() || line.starts_with("    "));
    let text: String = block.map(|line| format!("{}\n", line.get(4..).unwrap_or_default())).collect();
    assert!(!text.trim().is_empty(), "the page has no code after a line that begins with {before:?}");
    text
}

/// The section of `page` whose heading begins with "Tutorial", without the reference around it.
pub(crate) fn tutorial_of(page: &str) -> &str {
    page.split("\n## ").find(|section| section.starts_with("Tutorial")).expect("the page has a tutorial")
}

/// Does what the tutorial in `docs/reference/workloads.md` says.
fn bank() {
    let page = tutorial_of(include_str!("../../../docs/reference/workloads.md"));
    let workdir = Workdir::new();
    for name in ["bank.py", "client.py", "kv.toml"] {
        workdir.write(name, block(page, &format!("`{name}`")));
    }
    let [init, try_once, run] = commands(page);
    workdir.call(&init).exits(0);
    let written = workdir.read("bank.toml");
    for paragraph in ["This writes `bank.toml`", "Names in braces"] {
        assert!(block(page, paragraph).lines().all(|line| written.contains(line)), "{written}");
    }
    let tried = workdir.call(&try_once).exits(0).shows(&block(page, "The responses show"));
    assert!(tried.printed.contains("read      null = {\"ann\":100,"), "{}", tried.said);
    let run = &format!("{run} {SIMULATION}");
    workdir.call(run).exits(1).shows(&block(page, "The run is invalid")).says(&["transfer {"]);
    workdir.call("check store/latest").exits(1);

    let server = block(page, "`bank.py`");
    let (before, rest) = server.split_once("def transfer").expect("the server has the function");
    let (_, after) = rest.split_once("\n\n\n").expect("another one follows");
    workdir.write("bank.py", format!("{before}{}\n\n{after}", block(page, "Move `with lock:` up")));
    workdir.call(run).exits(0);
}

/// The line that the tutorial tells its reader to change.
pub(crate) const BUG: &str = "    return load(key)[2]\n";
pub(crate) const FIX: &str =
    "    newest = max(majority(\"GET\", key))\n    majority(\"PUT\", key, newest)\n    return newest[2]\n";

const REGISTER: &str = "--system kv.toml --workload register --rate 20 --concurrency 3 --seed 1";

/// A majority without n3, which clients still reach.
const PARTITIONS: &str = "
[[fault]]
from = '1s'
until = '10m'
every = '4s'
lasts = '3s'
fault = 'partition.majority'
target = ['n1', 'n2']
";

/// A working directory with the files that `tribunal init` writes for these options.
fn init(options: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.call(&format!("init {options}")).exits(0);
    workdir
}

fn tried() {
    let expected =
        ["kv: 3 nodes are ready after", "10.0.0.1", "write ", "read ", "next: tribunal search kv.toml"];
    let workdir = init("--nodes 3");
    // On a busy machine, any request may take longer than its timeout.
    workdir.write("kv.toml", format!("timeout = '1m'\n{}", workdir.read("kv.toml")));
    workdir.write("server.py", workdir.read("server.py").replace("timeout=1)", "timeout=60)"));
    workdir.call("try kv.toml").exits(0).says(&expected).omits(&["failed", "no known outcome"]);
}

fn tutorial() {
    let page = include_str!("../../../docs/tutorial/your-system.md").replace("\n    ", "\n");
    assert!(page.contains(FIX), "the tutorial tells what is tested here");
    let workdir = init("");
    // It depends on chance when a client reads at the wrong moment, so the partition comes back until one does.
    workdir.write("partitions.toml", PARTITIONS);
    workdir
        .run(&format!(
            "--system kv.toml --workload register --rate 50 --schedule partitions.toml --seed 1 {UNTIL_FOUND}"
        ))
        .exits(1);
    assert!(workdir.latest().join("n1/data").is_dir(), "the data of an invalid run is kept");

    fix(&workdir, "real");
}

/// Does what `docs/tutorial/your-system.md` says, with simulated runs.
fn simulated_tutorial() {
    let page = include_str!("../../../docs/tutorial/your-system.md");
    let [init, try_once, run, run_fixed, run_simulated, search, _retest] = commands(page);
    let workdir = Workdir::new();
    workdir.call(&init).exits(0);
    assert_eq!(workdir.read("kv.toml").trim(), block(page, "The manifest looks").trim());
    workdir.call(&try_once).exits(0).shows(&block(page, "This starts three"));
    workdir
        .call(&format!("{run} {SIMULATION} --fail-fast"))
        .exits(1)
        .shows(&block(page, "The run is invalid"));

    let server = workdir.read("server.py");
    let [bug, fix] = ["`read` in", "Read from a majority"].map(|paragraph| block(page, paragraph));
    assert!(server.contains(bug.trim()), "{server}");
    workdir.write("server.py", server.replace(bug.trim(), fix.trim()));
    workdir.call(&format!("{run_fixed} {SIMULATION}")).exits(0);

    workdir.write("server.py", server);
    workdir
        .call(&format!("{run_simulated} --seed 1"))
        .exits(1)
        .shows(&block(page, "The stale read is found"));
    // A retest of this server takes minutes. The tutorial on fixes has one.
    search_until_found(&workdir, &format!("{search} --nemesis partition")).says(&["found kv/stale-read"]);
}

fn fix(workdir: &Workdir, world: &str) {
    workdir.write("server.py", workdir.read("server.py").replacen(BUG, FIX, 1));
    let options = format!("{REGISTER} --world {world} --schedule '{SCHEDULES}/foreign.toml' --time-limit 8s");
    let ended = workdir.run(&options).passes_in(world);
    assert!(workdir.latest().join("system/kv.toml").is_file(), "a run can be repeated from its directory");
    let has_data = workdir.latest().join("n1/data").exists();
    assert!(!(ended.is_valid() && has_data), "nobody needs the data of a valid run");
}

/// A system whose clients confirm every write, and find nothing.
const FORGETFUL: &str = r#"
nodes = 2
run = 'echo own; exec sleep 1000'
ready = 'grep -q own {log}'
offers = ['read', 'write']
client = '''while read -r line; do echo '{"ok": null}'; done'''
"#;

/// Runs it once.
const ONCE: &str = "
shrink = '1ms'
[[cells]]
world = 'sim'
system = 'forgetful.toml'
workload = 'register'
nemesis = 'pause'
time-limit = '2s'
rate = 20
concurrency = 2
runs = 1
";

fn base() {
    // The other build of the system is one that works.
    let workdir = init("");
    workdir.write("forgetful.toml", FORGETFUL);
    workdir.write("ci.toml", ONCE);
    // The failure does not count, but a system that never returns a write has shown nothing else.
    workdir
        .call("campaign ci.toml --seed 1 --base forgetful.toml")
        .exits(2)
        .says(&["(old)", "a write that was read back"]);
    let merged = workdir.call("campaign merge store/campaigns/latest --base kv.toml");
    merged.exits(1).says(&["0 of 10 runs failed on the base"]);
}

/// A system in programs of its own.
const PROGRAMS: &str = "nodes = 2\nrun = './server'\nclient = './client'\nready = 'grep -q own {log}'\n";

/// A campaign that has only recorded cases to run, and a manifest that this machine does not have.
const RECORDED: &str = "
regressions = 'regressions'
[[cells]]
system = 'pb'
workload = 'append'
time-limit = '1s'
runs = 1
";

fn travelled() {
    let home = Workdir::new();
    let elsewhere = Workdir::new();
    home.write("server", "#!/bin/sh\necho own; exec sleep 1000\n");
    home.write("client", "#!/bin/sh\nwhile read -r line; do echo '{\"ok\": null}'; done\n");
    home.set_mode("server", 0o755);
    home.set_mode("client", 0o755);
    home.write("own.toml", PROGRAMS);
    // Every answer is wrong.
    home.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    let options = "--system own.toml --workload echo.toml --nemesis pause --time-limit 2s --seed 1";
    home.call(&format!("run {options} --progress none")).exits(1);

    // Stores for artifacts keep the files, but neither their modes nor their place. The original is on another machine.
    unpack(&home.latest(), &elsewhere.path("regressions/lost-writes"));
    drop(home);
    elsewhere.call("replay regressions/lost-writes").exits(1).says(&["reproduced  1 of 1 times"]);
    elsewhere.write("ci.toml", RECORDED);
    elsewhere.call("campaign ci.toml --seed 1 --progress none").exits(1).says(&["1 regression"]);
}

/// Copies a directory as an archive without modes and links would bring it.
fn unpack(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("it is new");
    for entry in fs::read_dir(from).expect("it is a directory").map(|entry| entry.expect("an entry")) {
        let path = entry.path();
        let target = to.join(entry.file_name());
        match entry.file_type().expect("it has a type") {
            kind if kind.is_dir() => unpack(&path, &target),
            kind if kind.is_file() => {
                fs::write(target, fs::read(path).expect("it can be read")).expect("it is new");
            }
            _ => {}
        }
    }
}

/// The server of the tutorial, in a shell that says goodbye before it ends.
const POLITE: &str = r#"
run = """
trap 'echo goodbye; kill $server' TERM
python3 server.py {names} &
server=$!
wait
wait
"""
setup = "echo set-up >> done; cat done"
"#;

fn stopped(world: &str) {
    let workdir = init("");
    let manifest = workdir.read("kv.toml");
    let others: Vec<&str> = manifest.lines().filter(|line| !line.starts_with("run = ")).collect();
    workdir.write("kv.toml", others.join("\n") + POLITE);
    let until = if world == "sim" { "4s" } else { "10m" };
    let fault =
        format!("format = 1\n[[fault]]\nfrom = '1s'\nuntil = '{until}'\nfault = 'stop'\ntarget = ['n1']\n");
    workdir.write("stop.toml", fault);
    let options = "--system kv.toml --workload register --rate 10 --schedule stop.toml --seed 1";
    if world == "sim" {
        let ended = workdir.run(&format!("{options} --world sim --time-limit 5s"));
        assert_eq!(results(&workdir.latest())["faults"][0]["verified"], true, "{}", ended.said);
    } else {
        // Reads of one copy may be stale, which is of no interest here.
        workdir.write("server.py", workdir.read("server.py").replacen(BUG, FIX, 1));
        workdir.run_until(options, || workdir.so_far("n1/stdout.log").contains("goodbye\n"));
    }
    let log = workdir.read("store/latest/n1/stdout.log");
    assert_eq!(log.lines().filter(|message| *message == "goodbye").count(), 1, "{log}");
    assert_eq!(workdir.read("store/latest/n1/setup.log"), "set-up\n");
    assert!(!workdir.latest().join("n2/setup.log").exists());
}

fn wrong_client() {
    let workdir = init("");
    workdir.write("client.py", "import nothing_of_the_kind\n");
    workdir.call("try kv.toml").exits(254).says(&["No module named 'nothing_of_the_kind'"]);
}

/// Tries the system that `manifest` describes.
fn try_out(manifest: &str) -> Ended {
    let workdir = Workdir::new();
    workdir.write("kv.toml", manifest);
    workdir.call("try kv.toml")
}

fn list_as_text() {
    let manifest = "nodes = 1\nrun = 'exec sleep 600'\noffers = ['read', 'append']\n\
         client = '''while read -r line; do echo '{\"ok\": \"[t1]\"}'; done'''\n";
    try_out(manifest).says(&["returned \"[t1]\" instead of a JSON array"]);
}

/// From its first request of the load on, it takes 1.2 s for each.
const SLOW_CLIENT: &str = r#"
while read -r line; do
    key=${line#*'"key":"'}; key=${key%%'"'*}
    value=${line#*'"value":'}; value=${value%%[,\}]*}
    case $key in k*) : >/tmp/slow ;; esac
    [ ! -e /tmp/slow ] || sleep 1.2
    case $line in
        *'"write"'*) echo "$value" >"/tmp/$key"; echo '{"ok": null}' ;;
        *) echo "{\"ok\": $(cat "/tmp/$key" 2>/dev/null || echo null)}" ;;
    esac
done
"#;

fn slow_client() {
    let workdir = Workdir::new();
    workdir.write("client.sh", SLOW_CLIENT);
    let manifest = "nodes = 1\nrun = 'exec sleep 600'\nclient = 'sh client.sh'\noffers = ['read', 'write']\n\
         timeout = '1s'\nrecovers-within = '10s'";
    workdir.write("kv.toml", manifest);
    workdir
        .run("-s kv.toml -w register --world sim --nemesis none -c 1 --time-limit 30s --seed 1")
        .exits(0)
        .says(&["succeeded only after the manifest's timeout of 1s"]);
}

fn ended() {
    let manifest = "nodes = 1\nrun = 'sleep 1; echo the disk is full; exit 3'\n\
         client = '''while read -r line; do echo '{\"info\": \"nobody answers\"}'; done'''\n";
    let expected = ["n1 ended while the cluster started", "exit status: 3", "the disk is full"];
    try_out(manifest).exits(254).says(&expected);
}

fn incomplete() {
    let manifest = "nodes = 1\nrun = 'exec sleep 1000'\nclient = '''while read -r line; do case $line in\n\
         *dequeue*) echo '{\"ok\": null}' ;; *) echo '{\"fail\": \"not-offered\"}' ;; esac; done'''\n";
    let expected = ["queue     dequeue ", "No workload uses only these operations"];
    try_out(manifest).exits(0).says(&expected).omits(&["register"]);
}

/// Tries to write in many places, prints which attempts worked, and serves nothing.
const HOSTILE: &str = r#"
try() { "$@" 2>/dev/null && echo "worked: $*"; }
try touch /etc/written-by-a-node /usr/written-by-a-node OUTSIDE/written-by-a-node
try mount -o remount,rw /
try mount -o remount,bind,rw /
try umount /etc/hosts
try touch /proc/1/root/OUTSIDE/written-by-a-node
case $1 in n1) other=n2 ;; *) other=n1 ;; esac
try touch ../../$other/written-by-a-node
try sh -c 'echo x > /proc/sys/kernel/domainname'
try sh -c 'echo forged >> ../events.jsonl'
try touch ../written-by-a-node
for process in /proc/[0-9]*; do try touch $process/fd/[0-9]*/written-by-a-node; done
try unshare -Urm sh -c 'mount -o remount,bind,rw / && touch OUTSIDE/written-by-a-node'
ls /dev | grep -q '^vd\|^sd\|^nvme' && echo "worked: disks"
touch /tmp/mine /run/mine /dev/shm/mine mine && echo own
exec sleep 1000
"#;

fn hostile() {
    let workdir = Workdir::new();
    let outside = workdir.path("outside");
    fs::create_dir(&outside).expect("the directory can be written");
    let script =
        HOSTILE.replace("OUTSIDE", outside.to_str().expect("a temporary directory has a plain name"));
    workdir.write("server.sh", script);
    let manifest = "nodes = 2\nrun = 'exec sh server.sh {name}'\nready = 'grep -q own {log}'\noffers = ['read']\n\
                    client = '''while read -r line; do echo '{\"ok\": null}'; done'''\n";
    workdir.write("hostile.toml", manifest);
    let before = fs::metadata("/etc").expect("there is such a directory").mtime_nsec();
    workdir.call("try hostile.toml").exits(0);
    for node in ["n1", "n2"] {
        let home = workdir.path("store/try").join(node);
        assert_eq!(fs::read_to_string(home.join("stdout.log")).expect("it has a log"), "own\n");
        assert!(home.join("data/mine").is_file() && !home.join("written-by-a-node").exists());
    }
    assert_eq!(fs::metadata("/etc").expect("there is such a directory").mtime_nsec(), before);
    assert!(fs::read_dir(&outside).expect("there is such a directory").next().is_none());
    assert!(!Path::new("/usr/written-by-a-node").exists());
}
