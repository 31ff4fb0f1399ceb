//! Nodes: started, paused, killed, and started again.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::time::{Duration, Instant};

use nemesis::lab::{Lab, LabError, NodeCommand};
use nemesis_policy::link::Link;
use nemesis_policy::node_files::{Access, Directory, Files};
use nemesis_policy::trigger::{Event, Trigger};
use nemesis_policy::{Loss, NodeState};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, geteuid};
use replication::NodeId;

use super::engine::{clients, connect, lab_of, ping, scratch, server};
use super::marks::{LIMIT, await_some, await_that};

fn n1() -> NodeId {
    NodeId::replica(1)
}

/// The daemon's processes and their states, found from outside the node by their arguments.
fn daemons() -> Vec<(String, char)> {
    let entries = fs::read_dir("/proc").unwrap().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let daemon = |pid: u32| {
        let arguments = fs::read_to_string(format!("/proc/{pid}/cmdline")).ok()?;
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let state = stat.rsplit_once(") ")?.1.chars().next()?;
        let name = arguments.strip_prefix("/proc/self/exe\0test-server\0")?.trim_end_matches('\0');
        (state != 'Z').then(|| (name.to_owned(), state))
    };
    pids.filter_map(daemon).collect()
}

/// Whether exactly the daemon and its grandchild run, both in this state.
fn both_daemons_are(wanted: char) -> bool {
    let mut daemons = daemons();
    daemons.sort_unstable();
    daemons == [("daemon".to_owned(), wanted), ("daemon-grandchild".to_owned(), wanted)]
}

fn start_daemons() -> Lab {
    let mut lab = lab_of(2);
    lab.start(n1(), &server("daemon")).unwrap();
    assert!(await_that(LIMIT, || both_daemons_are('S')), "{:?}", daemons());
    lab
}

pub(crate) fn pause_stops_daemons() {
    let mut lab = start_daemons();
    assert_eq!(lab.state(n1()).unwrap(), NodeState::Running);
    lab.pause(n1()).unwrap();
    assert!(both_daemons_are('T'), "{:?}", daemons());
    assert_eq!(lab.state(n1()).unwrap(), NodeState::Paused);
    lab.resume(n1()).unwrap();
    assert!(await_that(LIMIT, || both_daemons_are('S')), "{:?}", daemons());
    assert_eq!(lab.state(n1()).unwrap(), NodeState::Running);
}

/// A parent that waits for the `exec` of a stopped child is never seen stopped, although it cannot run.
pub(crate) fn pause_at_any_moment() {
    pause_while_starting(&mut lab_of(1));
}

pub(crate) fn pause_while_starting(lab: &mut Lab) {
    for _ in 0..50 {
        lab.start(n1(), &server("daemon")).unwrap();
        lab.pause(n1()).unwrap();
        // If that `exec` has just ended, the parent is runnable until it gets a CPU and takes its pending SIGSTOP.
        assert_eq!(lab.settled(n1(), NodeState::Paused).unwrap(), NodeState::Paused, "{:?}", daemons());
        assert!(lab.awaits_resume(n1()));
        lab.resume(n1()).unwrap();
        assert!(!lab.awaits_resume(n1()));
        assert!(await_that(LIMIT, || both_daemons_are('S')), "{:?}", daemons());
        lab.kill(n1()).unwrap();
    }
}

pub(crate) fn kill_takes_daemons() {
    for paused in [false, true] {
        let mut lab = start_daemons();
        if paused {
            lab.pause(n1()).unwrap();
        }
        lab.kill(n1()).unwrap();
        assert_eq!(daemons(), []);
        assert_eq!(lab.state(n1()).unwrap(), NodeState::Down);
        assert!(lab.exits().try_recv().is_err(), "a killed node has not exited by itself");
    }
}

pub(crate) fn start_while_ending() {
    let mut lab = lab_of(1);
    let short = NodeCommand { program: "true".into(), ..server("") };
    for _ in 0..100 {
        lab.start(n1(), &short).unwrap();
        let begin = Instant::now();
        while lab.state(n1()).unwrap() != NodeState::Down {
            assert!(begin.elapsed() < LIMIT);
        }
    }
}

pub(crate) fn restart() {
    let mut lab = lab_of(1);
    let diary = || fs::read_to_string(scratch().join("diary")).unwrap_or_default();
    for times in 1..=5 {
        lab.start(n1(), &server("diary")).unwrap();
        assert!(await_that(LIMIT, || diary() == "started\n".repeat(times)), "{:?}", diary());
        lab.kill(n1()).unwrap();
    }
}

/// Syncs a file, writes more to it, and waits.
const WRITER: &str = "echo synced >disk/file && sync disk/file && echo lost >>disk/file && echo lost >disk/other && exec sleep 600";

pub(crate) fn power_loss() {
    let mut lab = lab_of(1);
    let disk = scratch().join("disk");
    fs::create_dir_all(&disk).unwrap();
    match lab.add_disk(n1(), std::slice::from_ref(&disk)) {
        Err(LabError::Missing(missing)) => return skipped::because("fuse", missing),
        added => added.unwrap(),
    }
    let view =
        Files::Isolated(vec![Directory { path: scratch(), source: scratch(), access: Access::Writable }]);
    for files in [Files::Shared, view] {
        let args = vec!["-c".into(), WRITER.into()];
        lab.start(n1(), &NodeCommand { program: "/bin/sh".into(), args, files, ..server("") }).unwrap();
        assert!(
            await_that(LIMIT, || disk.join("other").exists()),
            "{:?}",
            fs::read_to_string(scratch().join("stderr"))
        );
        assert_eq!(lab.lose_power(&BTreeSet::from([n1()]), Loss::Whole).unwrap(), BTreeSet::new());
        assert_eq!(lab.state(n1()).unwrap(), NodeState::Down);
        assert_eq!(fs::read_to_string(disk.join("file")).unwrap(), "synced\n");
        assert!(!disk.join("other").exists());
    }
    drop(lab);
    assert_eq!(
        fs::read_to_string(disk.join("file")).unwrap(),
        "synced\n",
        "the directory has what the disk had"
    );
}

/// Syncs the whole disk, writes another file, and waits.
const SYNCFS: &str = "echo synced >slow/file && sync -f slow/file && echo lost >slow/other && exec sleep 600";

pub(crate) fn power_loss_during_a_sync() {
    let mut lab = lab_of(1);
    let disk = scratch().join("slow");
    fs::create_dir_all(&disk).unwrap();
    match lab.add_disk(n1(), std::slice::from_ref(&disk)) {
        Err(LabError::Missing(missing)) => return skipped::because("fuse", missing),
        added => added.unwrap(),
    }
    let run = |script: &str| NodeCommand {
        program: "/bin/sh".into(),
        args: vec!["-c".into(), script.into()],
        ..server("")
    };
    lab.start(n1(), &run(SYNCFS)).unwrap();
    assert!(await_that(LIMIT, || disk.join("other").exists()));
    lab.lose_power(&BTreeSet::from([n1()]), Loss::Whole).unwrap();
    assert_eq!(fs::read_to_string(disk.join("file")).unwrap(), "synced\n");
    lab.watch_files(&[Trigger::next(Event::FileSync)]);
    for _ in 0..10 {
        lab.start(n1(), &run("while :; do sync slow/file 2>>sync-errors; done")).unwrap();
        assert!(await_that(LIMIT, || !lab.file_events().is_empty()));
        lab.lose_power(&BTreeSet::from([n1()]), Loss::Whole).unwrap();
        drop(lab.file_events());
    }
    assert_eq!(fs::read_to_string(scratch().join("sync-errors")).unwrap(), "");
}

pub(crate) fn leaving() {
    let mut lab = lab_of(2);
    lab.start(n1(), &server("leaver")).unwrap();
    let exit = lab.exits().recv_timeout(LIMIT).expect("it exits at once");
    assert_eq!((exit.node, exit.status.and_then(|status| status.code())), (n1(), Some(3)));
    assert_eq!(lab.state(n1()).unwrap(), NodeState::Down);
    assert!(matches!(lab.pause(n1()), Err(LabError::Down(_))));
    // A server that is killed from outside, and the process it leaves behind.
    lab.start(n1(), &server("daemon")).unwrap();
    assert!(await_that(LIMIT, || both_daemons_are('S')), "{:?}", daemons());
    kill(pid_of("/proc/self/exe\0test-server\0daemon\0"), Signal::SIGKILL).unwrap();
    let exit = lab.exits().recv_timeout(LIMIT).expect("its end is reported");
    assert_eq!((exit.node, exit.status.and_then(|status| status.signal())), (n1(), Some(9)));
    assert_eq!(daemons(), []);
    // And a node whose supervisor is killed.
    lab.start(n1(), &server("daemon")).unwrap();
    kill(pid_of("lab-test\0lab-node\0n1\0"), Signal::SIGKILL).unwrap();
    let exit = lab.exits().recv_timeout(LIMIT).expect("its end is reported");
    assert_eq!((exit.node, exit.status), (n1(), None));
    assert_eq!(daemons(), []);
}

/// The process whose arguments begin with these.
fn pid_of(arguments: &str) -> Pid {
    let found = await_some(LIMIT, || {
        let entries = fs::read_dir("/proc").unwrap().flatten();
        let mut pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok());
        pids.find(|pid| {
            fs::read_to_string(format!("/proc/{pid}/cmdline")).is_ok_and(|all| all.starts_with(arguments))
        })
    });
    Pid::from_raw(found.expect("there is such a process"))
}

pub(crate) fn own_environment() {
    let mut lab = lab_of(1);
    lab.start(n1(), &server("environment")).unwrap();
    let privileges = || fs::read_to_string(scratch().join("stderr")).ok().filter(|text| text.ends_with('\n'));
    let privileges = await_some(LIMIT, privileges).expect("it writes its capabilities");
    let message = fs::read_to_string(scratch().join("stdout")).unwrap();
    assert_eq!(message, "host n1\npid 2\nblocked 0\nprocesses 2\ndescriptors true\ngreeting hello\n");
    assert_eq!(privileges == "privileges 0000000000000000\n", !geteuid().is_root(), "{privileges}");
}

pub(crate) fn refusals() {
    let mut lab = lab_of(1);
    let unknown = NodeId::replica(9);
    assert!(matches!(lab.start(unknown, &server("echo")), Err(LabError::Unknown(node)) if node == unknown));
    assert!(matches!(lab.cut(Link { from: n1(), to: unknown }), Err(LabError::Unknown(_))));
    assert!(matches!(lab.kill(n1()), Err(LabError::Down(_))));
    let mut nothing = server("echo");
    nothing.program = "/no/such/program".into();
    let refused = lab.start(n1(), &nothing).unwrap_err().to_string();
    assert_eq!(refused, "n1 could not be started: /no/such/program: No such file or directory (os error 2)");
    let mut nowhere = server("echo");
    nowhere.directory = "/no/such/folder".into();
    let refused = lab.start(n1(), &nowhere).unwrap_err().to_string();
    assert_eq!(refused, "n1 could not be started: /no/such/folder: not a directory");
    assert_eq!(lab.state(n1()).unwrap(), NodeState::Down);
    lab.start(n1(), &server("echo")).unwrap();
    assert!(matches!(lab.start(n1(), &server("echo")), Err(LabError::Runs(_))));
    assert!(lab.exits().try_recv().is_err(), "a node that never ran has not exited");
    assert!(lab.address(clients()).is_ok());
}

pub(crate) fn busy_processors() {
    let mut lab = lab_of(1);
    let before = lab.processor_waits(n1());
    let mut busy = server("echo");
    busy.program = "sh".into();
    // Twice as many processes as CPUs.
    let script = "for i in $(seq $(($(nproc) * 2))); do yes > /dev/null & done; wait";
    busy.args = ["-c", script].map(Into::into).to_vec();
    lab.start(n1(), &busy).unwrap();
    let waited = || lab.processor_waits(n1()).longest_since(&before);
    assert!(await_that(LIMIT, || Duration::from_millis(100) < waited()), "{:?}", waited());
    lab.kill(n1()).unwrap();
    assert_eq!(lab.processor_waits(n1()), before, "a node that is down has no threads");
}

pub(crate) fn reopen() {
    for _ in 0..3 {
        let mut lab = lab_of(5);
        for node in (1..=5).map(NodeId::replica) {
            lab.start(node, &server("echo")).unwrap();
        }
        ping(&mut connect(&lab, n1())).unwrap();
        drop(lab);
        assert!(await_that(LIMIT, || daemons().is_empty()), "{:?}", daemons());
    }
}
