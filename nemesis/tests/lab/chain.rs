//! The chain of processes: nothing is left behind, no matter which process is killed and when. Exit codes are passed on.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use libtest_mimic::Failed;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;

use super::engine::ENDED_IN_ORDER;
use super::marks::{LIMIT, MARK, await_some, await_that, holders, marked, marked_as, mounts, namespaces};
use super::runner::{SCRATCH, Scratch, User, this_binary};
use super::{ENGINE, OUTER, SERVER};

/// A lab takes about this long to open; kills come at random moments up to twice as late.
const SETUP_US: u64 = 30_000;

/// The processes of the chain, by their first argument.
const VICTIMS: [&str; 6] = [OUTER, "lab-gate", "lab-init", ENGINE, "lab-node", SERVER];

/// How often each of them is killed while the lab opens, and again when it is open.
const KILLS_EACH: u64 = 4;

type Test = fn(User) -> Result<(), Failed>;

pub(crate) const TESTS: &[(&str, Test)] = &[
    ("a_kill_while_the_lab_opens_leaves_nothing", kill_at_random),
    ("a_kill_in_an_open_lab_leaves_nothing", kill_when_ready),
    ("the_engines_exit_code_is_passed_on", exit_codes),
    ("the_first_signal_asks_the_engine_to_end_and_the_second_kills_it", signals),
];

/// A chain, and its outer process.
struct Chain {
    outer: Child,
    mark: String,
    _scratch: Scratch,
}

impl Chain {
    fn start(user: User, scenario: &str) -> Self {
        static CHAINS: AtomicU64 = AtomicU64::new(0);
        let mark = format!("{}-{}", std::process::id(), CHAINS.fetch_add(1, Ordering::Relaxed));
        let scratch = Scratch::new(&mark);
        let mut command: Command = this_binary(user);
        command.args([OUTER, scenario]).env(MARK, &mark).env(SCRATCH, &scratch.0);
        let outer = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
        Self { outer: outer.expect("this binary can be started"), mark, _scratch: scratch }
    }

    fn await_ready(&mut self) {
        let output = self.outer.stdout.as_mut().expect("it is a pipe");
        let mut line = String::new();
        BufReader::new(output).read_line(&mut line).expect("the engine writes a line");
        assert_eq!(line, "ready\n");
    }

    fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.outer.id().cast_signed()), signal).expect("it has not been waited for");
    }

    /// Kills a process of the chain, if it is there.
    fn kill(&self, victim: &str) {
        if let Some(victim) = marked_as(&self.mark, victim) {
            let _ = kill(Pid::from_raw(victim.pid), Signal::SIGKILL);
        }
    }

    /// Checks that all processes of the chain, and all others in its namespaces, end.
    fn expect_nothing_left(mut self, namespaces: &BTreeSet<PathBuf>) {
        let has_ended = await_that(LIMIT, || self.outer.try_wait().expect("it is our child").is_some());
        assert!(has_ended, "the outer process goes on: {:?}", marked(&self.mark));
        let gone = await_that(LIMIT, || {
            let inside = holders(&self.mark, namespaces);
            inside.iter().copied().for_each(reap);
            inside.is_empty() && marked(&self.mark).is_empty()
        });
        assert!(
            gone,
            "left: {:?}, in its namespaces: {:?}",
            marked(&self.mark),
            holders(&self.mark, namespaces)
        );
    }
}

/// Reaps a process that has ended, if this process has adopted it. The machine's own init might never do that.
fn reap(pid: i32) {
    let _ = waitpid(Pid::from_raw(pid), Some(WaitPidFlag::WNOHANG));
}

/// The namespaces of the chain that are not also ours.
fn own_namespaces(chain: &Chain) -> BTreeSet<PathBuf> {
    let ours = namespaces([std::process::id().cast_signed()]);
    let theirs = namespaces(marked(&chain.mark).into_iter().map(|process| process.pid));
    theirs.difference(&ours).cloned().collect()
}

/// A pseudo-random number below `bound`, the same in each run of the tests.
fn drawn(round: u64, bound: u64) -> u64 {
    (round + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(17) % bound
}

fn kill_at_random(user: User) -> Result<(), Failed> {
    let mounts_before = mounts();
    for round in 0..KILLS_EACH * VICTIMS.len() as u64 {
        let victim = VICTIMS[usize::try_from(round).unwrap() % VICTIMS.len()];
        let chain = Chain::start(user, "linger");
        std::thread::sleep(Duration::from_micros(drawn(round, SETUP_US * 2)));
        let there = await_some(LIMIT, || marked_as(&chain.mark, victim));
        assert!(there.is_some(), "no {victim}: {:?}", marked(&chain.mark));
        finish(chain, victim);
    }
    assert_eq!(mounts(), mounts_before);
    Ok(())
}

fn kill_when_ready(user: User) -> Result<(), Failed> {
    let mounts_before = mounts();
    for round in 0..KILLS_EACH * VICTIMS.len() as u64 {
        let victim = VICTIMS[usize::try_from(round).unwrap() % VICTIMS.len()];
        let mut chain = Chain::start(user, "linger");
        chain.await_ready();
        finish(chain, victim);
    }
    assert_eq!(mounts(), mounts_before);
    Ok(())
}

/// Kills the victim and checks that nothing is left. A killed node does not end the chain, so the outer process is killed as well.
fn finish(chain: Chain, victim: &str) {
    let namespaces = own_namespaces(&chain);
    chain.kill(victim);
    if ["lab-node", SERVER].contains(&victim) {
        chain.kill(OUTER);
    }
    chain.expect_nothing_left(&namespaces);
}

fn exit_codes(user: User) -> Result<(), Failed> {
    for (scenario, expected) in [("seven", 7), ("abort", 128 + 6)] {
        let mut chain = Chain::start(user, scenario);
        assert_eq!(chain.outer.wait()?.code(), Some(expected), "{scenario}");
    }
    Ok(())
}

fn signals(user: User) -> Result<(), Failed> {
    for signal in [Signal::SIGINT, Signal::SIGTERM] {
        let mut chain = Chain::start(user, "end-in-order");
        chain.await_ready();
        chain.signal(signal);
        assert_eq!(chain.outer.wait()?.code(), Some(i32::from(ENDED_IN_ORDER)), "{signal}");
    }
    let mut chain = Chain::start(user, "deaf");
    chain.await_ready();
    chain.signal(Signal::SIGINT);
    chain.signal(Signal::SIGTERM);
    let code = chain.outer.wait()?.code();
    assert_eq!(code, Some(128 + 9), "the second signal kills an engine that ignores the first");
    assert!(await_that(LIMIT, || marked(&chain.mark).is_empty()));
    Ok(())
}
