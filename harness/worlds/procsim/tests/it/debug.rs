//! A simulation that is stopped shows the stacks and the memory of its programs, and runs guests.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use procsim::debug::{Breakpoint, Cause, Console, Stack};
use procsim::{CallLog, Event, Preemption};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::cluster::{A, B, Cluster, ECHO, alone, built, config, source};

/// The id of the first program of a host.
const FIRST: i32 = 2;

static STACKS: LazyLock<PathBuf> = LazyLock::new(|| {
    build("stacks", Command::new("cc").args(["-O1", "-w", "-pthread"]), "stacks.c")
        .expect("there is a C compiler")
});

/// The input of a guest, line by line, and what it has written.
#[derive(Default)]
struct Script {
    lines: Vec<&'static str>,
    output: String,
    errors: String,
}

impl Console for Script {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        Ok(if self.lines.is_empty() { Vec::new() } else { format!("{}\n", self.lines.remove(0)).into() })
    }

    fn write_output(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.output += &String::from_utf8_lossy(bytes);
        Ok(())
    }

    fn write_error(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.errors += &String::from_utf8_lossy(bytes);
        Ok(())
    }
}

/// `None` if the compiler is not installed.
pub(crate) fn build(name: &str, compiler: &mut Command, file: &str) -> Option<PathBuf> {
    let _alone = alone();
    // Another test process may be running the program of an earlier build.
    let fresh = built(name).with_extension(std::process::id().to_string());
    assert!(compiler.arg("-o").arg(&fresh).arg(source(file)).status().ok()?.success());
    fs::rename(fresh, built(name)).expect("both are in one directory");
    Some(built(name))
}

fn started(program: &Path, args: &[&str]) -> Option<Cluster> {
    let mut cluster = Cluster::new(&config(1, Preemption::Never))?;
    cluster.start(A, program, args);
    Some(cluster)
}

fn at(seconds: f64) -> Breakpoint {
    Breakpoint::Time { at: Duration::from_secs_f64(seconds), hosts: vec![A] }
}

fn run_to(cluster: &mut Cluster, breakpoint: Breakpoint) {
    cluster.simulation.set_breakpoint(breakpoint);
    while cluster
        .simulation
        .run_to_breakpoint(Duration::from_secs(60))
        .expect("it can be simulated")
        .is_some()
    {
        assert!(cluster.simulation.now() < Duration::from_secs(60), "it has missed the breakpoint");
    }
}

fn stacks(cluster: &mut Cluster, process: i32) -> Vec<Stack> {
    cluster.simulation.stacks(A, process).expect("the process exists")
}

/// Checks that the functions in `expected` are on the stack, in this order from the innermost.
#[track_caller]
fn check(stack: &Stack, expected: &[&str]) {
    let mut functions = stack.frames.iter().filter_map(|frame| frame.function.as_deref());
    assert!(expected.iter().all(|name| functions.any(|function| function == *name)), "{stack:#?}");
}

/// What gdb prints for `commands`. `None` if it is not installed.
fn gdb(target: &[&str], commands: &[&str]) -> Option<String> {
    let commands = commands.iter().flat_map(|command| ["-ex", command]);
    let mut gdb = Command::new("gdb");
    gdb.args(["-nx", "-batch", "-iex", "set auto-load off", "-iex", "set debug-file-directory"])
        .args(commands)
        .args(target);
    match gdb.output() {
        Ok(output) => Some(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()),
        Err(error) => {
            skipped::because("gdb", error);
            None
        }
    }
}

/// The cluster just before the process ends that ends its host, and the id of that process.
fn before_end(how: &str, expected: Cause) -> Option<(Cluster, i32)> {
    let script = format!("false; '{}' {how}; exit $?", STACKS.display());
    let start = || started(Path::new("sh"), &["-c", &script]);
    let mut first = start()?;
    first.simulation.set_breakpoint(Breakpoint::Never);
    let events = first.simulation.run_until(Duration::from_secs(60)).expect("it can be simulated");
    assert!(matches!(events[..], [Event::Exited { host: A, .. }]), "{events:?}");
    let ending = first.simulation.cause_of_exit(A).expect("it has exited");
    assert_eq!(ending.cause, expected);
    drop(first);
    let mut second = start()?;
    run_to(&mut second, Breakpoint::Before(ending));
    Some((second, ending.process))
}

#[test]
#[ignore = "long"]
fn each_thread_shows_its_functions_and_its_call() {
    let Some(mut cluster) = started(&STACKS, &["wait"]) else { return };
    run_to(&mut cluster, at(0.905));
    let [main, reader, handler] = &stacks(&mut cluster, FIRST)[..] else { panic!("it has three threads") };
    check(main, &["usleep", "main", "_start"]);
    check(reader, &["read", "read_forever"]);
    assert_eq!((&*reader.name, reader.call.as_deref(), reader.is_waiting), ("reader", Some("read"), true));
    check(handler, &["pause", "in_handler", "<signal handler called>", "raise", "signal_self"]);
    assert_eq!(handler.name, "\\u{1b}[2Jhandler");
}

#[test]
fn a_stack_has_lines_and_inlined_functions() {
    let mut compiler = Command::new("cc");
    compiler.args(["-O2", "-g", "-w", "-pthread", "-Dnoinline=always_inline"]);
    let program = build("stacks-inlined", &mut compiler, "stacks.c").expect("there is a C compiler");
    let Some(mut cluster) = started(&program, &["wait"]) else { return };
    run_to(&mut cluster, at(1.5));
    let frames = Vec::from_iter(stacks(&mut cluster, FIRST)[0].frames.iter().map(ToString::to_string));
    let line_of =
        |text| 1 + include_str!("../programs/stacks.c").lines().position(|it| it.contains(text)).unwrap();
    let file = source("stacks.c");
    let expected = [
        format!("fail (inlined)  {}:{}", file.display(), line_of("*nowhere : pause()")),
        format!("main  {}:{}", file.display(), line_of("1 + fail(")),
    ];
    assert!(frames.windows(2).any(|pair| pair == expected), "{frames:#?}");
}

#[test]
#[ignore = "long"]
fn a_stack_leads_through_the_vdso() {
    let Some(mut cluster) = started(&STACKS, &["watch", "clock"]) else { return };
    for step in 0..6 {
        run_to(&mut cluster, at(0.002 + f64::from(step) * 0.000_01));
        check(&stacks(&mut cluster, FIRST)[0], &["clock_gettime", "watch_clock", "main"]);
    }
}

#[test]
#[ignore = "long"]
fn a_process_is_alive_at_its_exit_and_at_its_fatal_signal() {
    for (how, cause, call) in
        [("exit", Cause::Exit(3), Some("exit_group")), ("crash", Cause::Signal(libc::SIGSEGV), None)]
    {
        let Some((mut cluster, process)) = before_end(how, cause) else { return };
        let stack = &stacks(&mut cluster, process)[0];
        check(stack, &["fail", "main"]);
        assert_eq!(stack.call.as_deref(), call);
    }
}

#[test]
fn the_crash_of_a_daemon_is_the_cause_of_a_later_exit() {
    let script = "(sh -c 'sleep 0.1; kill -SEGV $$' & sleep 0.2 &); sleep 0.25; exit 0";
    let Some(mut cluster) = started(Path::new("sh"), &["-c", script]) else { return };
    cluster.simulation.set_breakpoint(Breakpoint::Never);
    cluster.run_until(1.0);
    assert_eq!(
        cluster.simulation.cause_of_exit(A).map(|ending| ending.cause),
        Some(Cause::Signal(libc::SIGSEGV))
    );
}

#[test]
fn gdb_opens_a_core_file() {
    let Some((cluster, process)) = before_end("crash", Cause::Signal(libc::SIGSEGV)) else { return };
    let directory = tempfile::tempdir().unwrap();
    let core = cluster.simulation.write_core(A, process, directory.path()).unwrap();
    let target = [&core.program, &core.path].map(|path| path.to_str().unwrap());
    let Some(text) = gdb(&target, &["thread apply all bt", "print **(int **)&on_heap"]) else { return };
    for expected in ["SIGSEGV", " in fail ()", " in read_forever ()", " in signal_self ()", "$1 = 41"] {
        assert!(text.contains(expected), "{expected} is not in {text}");
    }
}

#[test]
#[ignore = "long"]
fn gdb_attaches_to_a_process_that_was_about_to_exit() {
    let Some((mut cluster, process)) = before_end("exit", Cause::Exit(3)) else { return };
    let pid = cluster.simulation.detach(A, process).unwrap().to_string();
    let commands = ["thread apply all bt", "set var **(int **)&on_heap = 7", "print **(int **)&on_heap"];
    let Some(text) = gdb(&["-iex", "set sysroot /", "-p", &pid], &commands) else { return };
    for expected in [" in fail ()", " in read_forever ()", "$1 = 7"] {
        assert!(text.contains(expected), "{expected} is not in {text}");
    }
}

#[test]
fn a_guest_reaches_a_server_and_time_stands_still_between_its_commands() {
    let Some(mut cluster) = started(Path::new("sleep"), &["0.6"]) else { return };
    cluster.start(B, &ECHO, &[]);
    run_to(&mut cluster, at(0.5));
    let lines = vec![
        "uname -n >&2",
        "\"$0\" 10.0.0.2 | head -n 1",
        "date +%S.%1N",
        "sleep 2",
        "date +%S.%1N; exit 7",
    ];
    let mut script = Script { lines, ..Script::default() };
    let mut shell = Command::new("sh");
    std::os::unix::process::CommandExt::arg0(&mut shell, &*ECHO).env_clear().env("PATH", "/usr/bin:/bin");
    assert_eq!(cluster.simulation.run_guest(A, shell, &mut script).unwrap(), 7);
    let lines: Vec<&str> = script.output.lines().collect();
    assert!(lines[0].starts_with("0.50") && lines[0].contains(" ok "), "{lines:?}");
    assert_eq!((&lines[1..], &*script.errors), (&["00.5", "02.5"][..], "a\n"));
}

#[test]
fn a_guest_of_a_paused_host_runs_alone() {
    let Some(mut cluster) = started(Path::new("sh"), &["-c", "sleep 1; echo awake"]) else { return };
    run_to(&mut cluster, at(0.5));
    cluster.simulation.pause(A);
    let mut guest = Command::new("sh");
    guest.args(["-c", "sleep 1; kill -TERM $$"]);
    assert_eq!(cluster.simulation.run_guest(A, guest, &mut Script::default()).unwrap(), 143);
    assert_eq!(cluster.output(A), "");
    let error =
        cluster.simulation.run_guest(A, Command::new("/missing"), &mut Script::default()).unwrap_err();
    assert!(error.to_string().starts_with("cannot start /missing"), "{error}");
}

#[test]
#[ignore = "long"]
fn a_breakpoint_reports_only_a_difference_before_it() {
    let checksums = tempfile::NamedTempFile::new().unwrap();
    let start = |how| {
        let mut cluster = started(&STACKS, &["wait"])?;
        cluster.start(B, &STACKS, &[how]);
        Some(cluster)
    };
    let Some(mut first) = start("wait") else { return };
    first.simulation.record_checksums(Box::new(checksums.reopen().unwrap()));
    first.run_until(1.5);
    drop(first);
    for (seconds, differs) in [(0.001_2, false), (0.5, false), (1.4, true)] {
        let Some(mut second) = start("exit") else { return };
        second.simulation.compare_checksums(Box::new(checksums.reopen().unwrap()));
        run_to(&mut second, at(seconds));
        assert_eq!(second.simulation.divergence().is_some(), differs, "at {seconds}");
    }
}

#[test]
fn a_list_of_calls_has_functions_and_data_and_does_not_change_the_run() {
    let log = tempfile::NamedTempFile::new().unwrap();
    let program = &*STACKS;
    let run = |out: Option<File>| {
        let mut cluster = Cluster::new(&config(3, Preemption::Seeded))?;
        if let Some(out) = out {
            let period = Duration::ZERO..Duration::MAX;
            cluster.simulation.log_calls(CallLog { period, origin: Duration::ZERO, out: Box::new(out) });
        }
        cluster.start(A, program, &["crash"]);
        cluster.run_until(2.0);
        Some(cluster.simulation.finish().unwrap())
    };
    let Some(unlisted) = run(None) else { return };
    assert_eq!(run(Some(log.reopen().unwrap())), Some(unlisted));
    let text = fs::read_to_string(log.path()).unwrap();
    let count = |part: &str| text.matches(part).count();
    assert_eq!([count("= 4 \"ping\""), count("= 4 \"pong\"")], [100; 2], "{text}");
    assert_eq!(count("= 3 \"ELF\""), 100, "{text}");
    assert!(0 < count("= 3 \"ELF\" at "), "some reads are buffered: {text}");
    // The call at which a site is rewritten is listed twice.
    assert_eq!([count("\"pingpong\""), count(" in write < main < ")], [101; 2], "{text}");
}

#[test]
#[ignore = "long"]
fn the_log_of_calls_shows_where_a_thread_was_preempted() {
    // It cannot be compiled while a cluster exists.
    LazyLock::force(&STACKS);
    let log = tempfile::NamedTempFile::new().unwrap();
    let Some(mut cluster) = Cluster::new(&config(3, Preemption::OneIn(20.try_into().unwrap()))) else {
        return;
    };
    let out = Box::new(log.reopen().unwrap());
    cluster.simulation.log_calls(CallLog {
        period: Duration::ZERO..Duration::MAX,
        origin: Duration::ZERO,
        out,
    });
    cluster.start(A, &STACKS, &["crash"]);
    cluster.run_until(2.0);
    cluster.simulation.finish().unwrap();
    let text = fs::read_to_string(log.path()).unwrap();
    assert!(
        text.lines()
            .any(|line| line.contains(" preempted at ") && line.contains("+0x") && line.ends_with(" us")),
        "{text}"
    );
}

#[test]
#[ignore = "long"]
fn a_damaged_program_has_stacks_too() {
    // The kernel and the loader read neither the tables at the end of a program nor its `.eh_frame`.
    let whole = fs::read(&*STACKS).unwrap();
    let word = |offset: usize| u64::from_le_bytes(*whole[offset..].first_chunk().unwrap()) as usize;
    let sections = (word(0x28)..whole.len()).step_by(64);
    let unloaded = sections.filter(|header| word(header + 16) == 0).map(|header| word(header + 24));
    let tables = unloaded.filter(|offset| *offset != 0).min().unwrap()..whole.len();
    let frames = memchr::memmem::find(&whole, b"\x01zR\0").unwrap() - 8;
    let damaged = built("damaged").with_extension(std::process::id().to_string());
    for seed in 0..12 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut bytes = whole.clone();
        for range in [tables.clone(), frames..frames + 256] {
            for _ in 0..range.len() >> (2 + seed % 6) {
                bytes[rng.random_range(range.clone())] =
                    [0, 0x7f, 0xff, rng.random()][rng.random_range(0..4)];
            }
        }
        let Some(mut cluster) = Cluster::new(&config(1, Preemption::Never)) else { return };
        fs::copy(&*STACKS, &damaged).unwrap();
        fs::write(&damaged, bytes).unwrap();
        cluster.start(A, &damaged, &["wait"]);
        run_to(&mut cluster, at(0.015));
        check(&stacks(&mut cluster, FIRST)[1], &["read"]);
        fs::remove_file(&damaged).unwrap();
    }
}

#[test]
#[ignore = "long"]
fn a_stripped_go_program_shows_functions_and_lines() {
    let mut go = Command::new("go");
    go.args(["build", "-ldflags=-s -w"]).env("CGO_ENABLED", "0");
    let Some(program) = build("stripped-go", &mut go, "echo.go") else {
        return skipped::because("go", "it is not installed");
    };
    let Some(mut cluster) = started(&program, &[]) else { return };
    run_to(&mut cluster, at(1.0));
    let stacks = stacks(&mut cluster, FIRST);
    let poller =
        stacks.iter().find(|stack| stack.call.as_ref().is_some_and(|call| call.starts_with("epoll")));
    let poller = poller.expect("a thread waits for the network");
    check(poller, &["runtime.netpoll", "runtime.schedule", "runtime.mcall"]);
    assert!(poller.frames.iter().any(|frame| frame.to_string().contains("runtime/proc.go:")), "{poller:#?}");
}
