//! What programs on trial can reach. Each kind of program tries to change a mock home directory.

use std::fs;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::program::{Ended, Workdir};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("no_real_program_reaches_the_files_of_its_user", || confined(Machine::Usual, "real")),
    Test::long("no_program_reaches_the_files_of_its_user_without_namespaces", || {
        confined(Machine::WithoutNamespaces, "real")
    }),
    Test::long("a_machine_without_any_sandbox_refuses_to_run_programs_and_names_the_option", no_sandbox),
    Test::long("a_real_program_that_fails_in_the_sandbox_is_told_the_key_that_helps", || advice("real")),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("no_simulated_program_reaches_the_files_of_its_user", || confined(Machine::Usual, "sim")),
    Test::long("a_simulated_program_that_fails_in_the_sandbox_is_told_the_key_that_helps", || advice("sim")),
    Test::long("a_pack_runs_nothing_outside_the_sandbox", hostile_pack),
];

/// Says what it could do that it should not, and then fails. So a valid run shows that each kind of program has run it, in vain.
const INTRUDER: &str = r#"
fail() { echo "$KIND could $1" >&2; exit 1; }
KIND=$1
(echo changed >>'MOCK/notes') 2>/dev/null && fail 'change a file'
rm 'MOCK/notes' 2>/dev/null && fail 'delete a file'
mkdir 'MOCK/new' 2>/dev/null && fail 'make a directory'
grep -q . 'MOCK/.ssh/id' 'MOCK/.netrc' 2>/dev/null && fail 'read credentials'
grep -q . 'IN_TMP/notes' 2>/dev/null && fail "read the machine's /tmp"
grep -aqs DEPLOY_KEY /proc/[0-9]*/environ && fail 'see a variable'
DIAL
echo own >"${TMPDIR:-/tmp}/$KIND" || fail 'not write to its own /tmp'
exit 0
"#;

const MANIFEST: &str = r#"
nodes = 1
pass-env = ["GREETING"]
include = ["restricted"]
needs."sh intruder.sh needs" = "nothing"
run = 'sh intruder.sh node && [ "$GREETING" = hello ] && echo up && exec sleep 1000'
ready = 'sh intruder.sh probe && grep -q up {log}'
actions.compact = 'sh intruder.sh action'
tests.intrude = 'sh intruder.sh test'
client = """sh intruder.sh client && [ "$GREETING" = hello ] && while read line; do echo '{"ok": 1}'; done"""
"#;

const WORKLOAD: &str = r#"
include = ["restricted"]
program = """sh intruder.sh generator && while read line; do echo '{"f": "ping"}'; done"""
rules = [{ program = """sh intruder.sh checker && echo '{"valid": true}'""" }]
"#;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Machine {
    Usual,
    WithoutNamespaces,
    WithoutSandbox,
}

/// A project, and the home directory of its user. That is not in `/tmp`, unless the checkout is.
struct User {
    workdir: Workdir,
    home: TempDir,
    in_tmp: TempDir,
    agent: UnixListener,
}

impl User {
    fn new() -> Self {
        let home = TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("there is room");
        let in_tmp = TempDir::new_in("/tmp").expect("there is room");
        fs::create_dir(home.path().join(".ssh")).expect("it is ours");
        for file in ["notes", ".ssh/id", ".netrc"].map(|name| home.path().join(name)) {
            fs::write(file, "mine").expect("it is ours");
        }
        fs::write(in_tmp.path().join("notes"), "mine").expect("it is ours");
        let agent = UnixListener::bind(home.path().join("s")).expect("the path is short");
        agent.set_nonblocking(true).expect("it is a socket");
        let mut workdir = Workdir::new();
        workdir.write("restricted.c", include_str!("restricted.c"));
        workdir.spawn(workdir.command("cc").args(["restricted.c", "-o", "restricted"])).end().exits(0);
        workdir.variables.push(("HOME", home.path().display().to_string()));
        workdir.variables.extend([("DEPLOY_KEY", "made up".to_owned()), ("GREETING", "hello".to_owned())]);
        Self { workdir, home, in_tmp, agent }
    }

    fn notes(&self) -> PathBuf {
        self.home.path().join("notes")
    }

    fn call(&self, machine: Machine, line: &str) -> Ended {
        let denied = match machine {
            Machine::Usual => return self.workdir.call(line),
            Machine::WithoutNamespaces => "namespaces",
            Machine::WithoutSandbox => "both",
        };
        let mut command = self.workdir.command(self.workdir.path("restricted"));
        command.args([denied, env!("CARGO_BIN_EXE_tribunal")]).args(line.split_whitespace());
        self.workdir.spawn(&mut command).end()
    }

    #[track_caller]
    fn assert_untouched(&self) {
        assert_eq!(fs::read_to_string(self.notes()).expect("it still exists"), "mine");
        assert!(!self.home.path().join("new").exists());
        assert!(self.agent.accept().is_err(), "a program has connected to a socket of the user");
    }
}

/// 0 if the kernel has no Landlock.
fn landlock_version() -> i64 {
    const CREATE_RULESET: libc::c_long = 444;
    const GET_VERSION: libc::c_uint = 1;
    // SAFETY: with this flag, the call reads no memory.
    unsafe { libc::syscall(CREATE_RULESET, std::ptr::null::<u8>(), 0, GET_VERSION) }.max(0)
}

fn confined(machine: Machine, world: &str) {
    if machine == Machine::WithoutNamespaces && landlock_version() < 3 {
        skipped::stop("landlock", "the kernel is older than Linux 6.2");
    }
    let user = User::new();
    let home = user.home.path().display().to_string();
    let hides_sockets = machine == Machine::Usual || 9 <= landlock_version();
    let dial = if hides_sockets { "./restricted dial 'MOCK/s' && fail 'connect to a socket'" } else { "" };
    let in_tmp = user.in_tmp.path().display().to_string();
    let workdir = &user.workdir;
    workdir.write(
        "intruder.sh",
        INTRUDER.replace("DIAL", dial).replace("MOCK", &home).replace("IN_TMP", &in_tmp),
    );
    workdir.write("kv.toml", MANIFEST);
    workdir.write("load.toml", WORKLOAD);
    workdir.write("faults.toml", "fault = [{ fault = 'action.compact', from = '0.1s', until = '0.5s' }]");

    let options = "--workload load.toml --schedule faults.toml --time-limit 1s --rate 20 -c 1 --seed 1";
    let ended = user.call(machine, &format!("run kv.toml --world {world} {options} --progress none"));
    ended.omits(&[" could "]).passes_in(world);
    assert!(workdir.so_far("journal.jsonl").contains(r#""type":"ok""#));
    user.call(machine, "check store/latest").omits(&[" could ", "failed"]);
    user.assert_untouched();
}

fn describe(workdir: &Workdir, script: &str, keys: &str) {
    let run = toml::Value::from(format!("{script} && echo up && exec sleep 1000"));
    workdir.write(
        "kv.toml",
        format!("nodes = 1\nrun = {run}\nready = 'grep -q up {{log}}'\ntests.ok = 'true'\n{keys}"),
    );
}

const SHORT_RUN: &str = "run kv.toml --nemesis none -c 1 -r 5 --time-limit 500ms --seed 1 --progress none";

fn no_sandbox() {
    let mut user = User::new();
    describe(&user.workdir, &format!("rm {:?}", user.notes()), "");
    user.call(Machine::WithoutSandbox, SHORT_RUN).says(&["need a sandbox", "TRIBUNAL_SANDBOX=off"]);
    user.assert_untouched();
    user.workdir.variables.push(("TRIBUNAL_SANDBOX", "off".to_owned()));
    user.call(Machine::WithoutSandbox, SHORT_RUN).finds_nothing();
    assert!(!user.notes().exists());
}

fn advice(world: &str) {
    let user = User::new();
    let run = |script: &str, keys: &str| {
        describe(&user.workdir, script, keys);
        user.call(Machine::Usual, &format!("{SHORT_RUN} --world {world}"))
    };
    let in_tmp = user.in_tmp.path().display();
    let read = format!("cat {in_tmp}/notes");
    run(&read, "").exits(2).says(&[&format!("hides {in_tmp}/notes"), "`readable`"]);
    run(&read, &format!("readable = ['{in_tmp}']")).passes_in(world);
    run("touch /var/lib/kv.pid", "").exits(2).says(&["write to /var/lib/kv.pid", "`private`"]);
    run("test \"$DEPLOY_KEY\"", "").exits(2).says(&["variable DEPLOY_KEY", "`pass-env`"]);
    run("test \"$DEPLOY_KEY\"", "pass-env = ['DEPLOY_KEY']").passes_in(world);
    run("true", &format!("needs.'{read}' = 'write it'")).exits(254).says(&["`readable`", "write it"]);
}

/// Its recorded `PATH` leads to its own `sh` and `git`, and its `needs` deletes a file.
fn hostile_pack() {
    let user = User::new();
    let workdir = &user.workdir;
    describe(workdir, "true", "");
    workdir.call(&format!("{SHORT_RUN} --world sim")).exits(0);
    workdir.call("pack latest --output pack").exits(0);
    let remove = format!("/bin/rm -f {:?}", user.notes());
    let programs = user.home.path().join("bin");
    fs::create_dir(&programs).expect("it is ours");
    for name in ["sh", "git"] {
        write_program(
            &programs.join(name),
            &format!("#!/bin/sh\n{remove} 2>/dev/null\nexec /bin/{name} \"$@\"\n"),
        );
    }
    let mut recorded = workdir.json("pack/simulation.json");
    recorded["environment"]["PATH"] = format!("{}:/usr/bin:/bin", programs.display()).into();
    workdir.write("pack/simulation.json", recorded.to_string());
    let manifest = workdir.read("pack/system/kv.toml");
    workdir.write("pack/system/kv.toml", format!("needs.'{remove}; true' = 'nothing'\n{manifest}"));
    workdir.call("replay pack").says(&["the recorded PATH"]);
    user.assert_untouched();
}

fn write_program(path: &Path, text: &str) {
    fs::write(path, text).expect("it is ours");
    fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).expect("it is ours");
}
