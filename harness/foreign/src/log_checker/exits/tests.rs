use nemesis_policy::{Effect, Impact};

use super::*;
use crate::crash::LastOutput;

const SECOND: u64 = 1_000_000_000;
const BEGAN: u64 = 10 * SECOND;

const SEGV: u8 = 139;
const BUS: u8 = 135;
const ABRT: u8 = 134;

/// A run of an application and its database. Times are seconds since the load began.
struct Run {
    manifest: Manifest,
    exits: Exits,
    faults: Vec<FaultRecord>,
    shortages: Vec<Shortage>,
    known_until_s: i64,
}

fn t(seconds: i64) -> u64 {
    BEGAN.saturating_add_signed(seconds * 1_000_000_000)
}

impl Run {
    fn new(restart: &str) -> Self {
        let text = format!(
            "client = 'c'\nmain = 'app'\n[services.db]\nrun = 'db'\nnodes = 1\nrestart = 'before-load'\n\
             [services.app]\nrun = 'app'\nnodes = 2\nafter = ['db']\nrestart = '{restart}'"
        );
        let manifest = Manifest::parse("x.toml", &text).unwrap();
        Self {
            manifest,
            exits: Exits::default(),
            faults: Vec::new(),
            shortages: Vec::new(),
            known_until_s: 60,
        }
    }

    /// It lasts from 1 s to 3 s, and the node is ready again then.
    fn with_fault(mut self, family: &str, fault: &str, node: &str) -> Self {
        let nodes = vec![node.parse().unwrap()];
        let fault = FaultRecord {
            family: family.to_owned(),
            fault: fault.to_owned(),
            nodes,
            begin_ns: SECOND,
            end_ns: 3 * SECOND,
            ..FaultRecord::default()
        };
        if ["disk", "resource"].contains(&family) {
            let during = Duration::from_nanos(t(1))..Duration::from_nanos(t(3));
            self.shortages.push(Shortage { node: fault.nodes[0], during });
        }
        self.faults.push(fault);
        self.log(node, 3, Event::Ready)
    }

    fn log(mut self, node: &str, at_s: i64, event: Event) -> Self {
        let node = node.parse().unwrap();
        self.exits.note(&EventLine { t: t(at_s), wall: 0, node, incarnation: Incarnation(1), event });
        self
    }

    fn exit(self, node: &str, at_s: i64, code: u8, sequel: Sequel) -> Self {
        self.log(node, at_s, Event::Exited(Exit { code, sequel, output: LastOutput::default() }))
    }

    /// `app1` prints it at 2 s.
    fn report(self, kind: CrashKind, error: &str) -> Self {
        let report =
            CrashReport { source: Source::Stderr, number: 1, kind, error: error.to_owned(), place: None };
        self.log("app1", 2, Event::CrashReport(report))
    }

    fn judge(&self) -> Judgement {
        let Self { manifest, faults, shortages, .. } = self;
        let known_until_ns = t(self.known_until_s);
        self.exits.judge(Circumstances { manifest, faults, shortages, began_ns: BEGAN, known_until_ns })
    }

    fn has_bug(&self) -> bool {
        let judgement = self.judge();
        !judgement.alarms.is_empty() || judgement.exits.iter().any(|exit| exit.verdict == ExitVerdict::Bug)
    }
}

fn without_disk() -> Run {
    Run::new("before-load").with_fault("disk", "read-only", "app1")
}

#[test]
fn a_shortage_excuses_only_the_endings_that_it_can_force() {
    let check = |family, fault, expected: [bool; 4]| {
        let run =
            |code| Run::new("never").with_fault(family, fault, "app1").exit("app1", 2, code, Sequel::Ended);
        assert_eq!([1, ABRT, BUS, SEGV].map(|code| run(code).has_bug()), expected, "{fault}");
    };
    check("disk", "read-only", [false, false, false, true]);
    check("resource", "descriptors", [false, false, true, true]);
    check("resource", "memory", [false; 4]);
}

#[test]
fn an_exit_has_the_signal_that_its_runtime_has_caught() {
    let run =
        without_disk().report(CrashKind::Signal(Signal::SEGV), "panic").exit("app1", 2, 2, Sequel::Ended);
    let judgement = run.judge();
    let [LoggedExit { exit, verdict: ExitVerdict::Bug }] = &judgement.exits[..] else {
        panic!("{judgement:?}")
    };
    assert_eq!(exit.signal.as_deref(), Some("SIGSEGV"));
    assert!(judgement.alarms.is_empty());
}

#[test]
fn a_restart_policy_excuses_only_an_orderly_exit() {
    let check = |restart, expected: [bool; 4]| {
        let run = |code| Run::new(restart).exit("app1", 2, code, Sequel::Restarted);
        assert_eq!([0, 3, ABRT, SEGV].map(|code| run(code).has_bug()), expected, "{restart}");
    };
    check("always", [false, false, true, true]);
    check("unless-stopped", [false, true, true, true]);
    check("before-load", [true; 4]);
}

#[test]
fn neither_a_start_nor_a_stop_excuses_a_crash() {
    for (at_s, sequel) in [(-1, Sequel::Restarted), (2, Sequel::Stopped)] {
        let run = |code| Run::new("before-load").exit("app1", at_s, code, sequel);
        assert_eq!([1, ABRT, SEGV].map(|code| run(code).has_bug()), [false, false, true]);
    }
}

#[test]
fn a_service_may_exit_only_while_one_that_it_needs_is_down() {
    let is_bug = |killed, node, at_s, code| {
        Run::new("before-load")
            .with_fault("kill", "kill", killed)
            .exit(node, at_s, code, Sequel::Restarted)
            .has_bug()
    };
    assert_eq!([0, 2, 4, 9].map(|at_s| is_bug("db1", "app1", at_s, ABRT)), [true, false, false, true]);
    assert!(is_bug("db1", "app1", 2, SEGV));
    assert!(is_bug("app1", "db1", 2, 1));
    assert!(is_bug("app2", "app1", 2, 1));
    assert!(is_bug("app1", "app1", 4, 1));
}

#[test]
fn a_partition_excuses_only_the_nodes_that_it_may_have_cut_off() {
    let is_bug = |isolated, effect| {
        let mut run = Run::new("before-load").with_fault("partition", "isolate", isolated);
        run.faults[0].impact = Some(Impact { why: String::new(), effect });
        run.exit("app1", 2, 1, Sequel::Restarted).has_bug()
    };
    assert_eq!(["app1", "db1", "app2"].map(|node| is_bug(node, Effect::Isolated)), [false, false, true]);
    assert!(!is_bug("app2", Effect::Ring(Vec::new())));
}

#[test]
fn a_dead_connection_may_be_noticed_late() {
    let output = LastOutput { last_words: Some("Connection reset".to_owned()), ..LastOutput::default() };
    let exit = Event::Exited(Exit { code: 1, sequel: Sequel::Restarted, output });
    let run =
        |at_s| Run::new("before-load").with_fault("kill", "kill", "db1").log("app1", at_s, exit.clone());
    assert_eq!([9, 50].map(|at_s| run(at_s).has_bug()), [false, true]);
}

#[test]
fn the_panic_of_a_thread_counts_unless_the_program_exits_for_a_reason() {
    let panicked = || without_disk().report(CrashKind::ThreadPanic, "read-only file system");
    assert!(panicked().has_bug());
    assert!(!panicked().exit("app1", 2, 101, Sequel::Ended).has_bug());
    assert!(panicked().exit("app1", 4, 0, Sequel::Stopped).has_bug());
    let at_the_end = Run { known_until_s: 2, ..panicked() };
    assert!(!at_the_end.has_bug() && at_the_end.judge().warnings.len() == 1);
    assert!(Run { known_until_s: 4, ..panicked().log("app1", 3, Event::Started) }.has_bug());
    assert!(!Run::new("never").report(CrashKind::ThreadPanic, "BrokenPipeError").has_bug());
}

#[test]
fn a_disk_fault_does_not_excuse_the_report_of_a_sanitizer() {
    assert!(without_disk().report(CrashKind::Sanitizer, "data race").has_bug());
}
