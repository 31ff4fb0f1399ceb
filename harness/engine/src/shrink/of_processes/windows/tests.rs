use histories::AnomalyKind;
use nemesis_policy::NodeLoss;
use nemesis_policy::disk::{Call, FileOp, PowerLoss};
use record::aggregate::failure::Failure;
use record::fault::FaultRecord;
use record::results::{Cause, Results};
use record::story::{EvidenceSource, Finding, Story};
use record::text::duration::nanos;
use replication::NodeId;

use super::*;
use crate::config::test::WorldKind;
use crate::{Test, fixtures};

/// A failing run of an external system, in which each fault has begun at the earliest time.
struct Run {
    case: Case,
    results: Results,
    failure: Failure,
}

impl Run {
    /// The report suspects the faults with these numbers.
    fn new(faults: &str, suspects: &[u64]) -> Self {
        let test =
            Test { world: WorldKind::Sim, time_limit: Duration::from_secs(20), ..fixtures::external() };
        let schedule =
            test.parse_schedule("faults", &format!("fault = [{faults}]")).expect("it is a schedule");
        let record = |episode: &Episode| FaultRecord {
            id: episode.id.0,
            nodes: episode.target.nodes().expect("they are named").to_vec(),
            begin_ns: nanos(episode.from),
            end_ns: nanos(episode.triggers.lasts.map_or(episode.until, |lasts| episode.from + lasts)),
            ..FaultRecord::default()
        };
        let finding = Finding {
            seen: EvidenceSource::Inside,
            kind: AnomalyKind::Alarm,
            sentence: String::new(),
            count: 1,
            keys: 0,
            at: None,
            ops: Vec::new(),
        };
        let results = Results {
            faults: schedule.episodes().iter().map(record).collect(),
            story: Some(Story { findings: vec![finding], fault_ids: suspects.to_vec(), ..Story::default() }),
            ..Results::default()
        };
        let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
        Self { case: Case { test, schedule }, results, failure }
    }

    fn windows(&self) -> Windows<'_> {
        let evidence = Evidence { results: &self.results, failure: &self.failure };
        Windows::of(&self.case, evidence).expect("a node has crashed")
    }

    /// The faults of this `attempt` in `window`, with their times in milliseconds.
    fn faults(&self, window: Window, attempt: u64) -> Vec<String> {
        let describe = |Episode { from, until, fault, target, triggers, .. }: &Episode| {
            let on = triggers.on.as_ref().map_or(String::new(), |on| format!(" on {on}"));
            format!("{}..{} {fault} of {target}{on}", from.as_millis(), until.as_millis())
        };
        let case = self.windows().case(window, attempt);
        case.iter().flat_map(|case| case.schedule.episodes()).map(describe).collect()
    }
}

const DEFRAGMENTATION: &str = "
    { from = '2s', until = '2.1s', fault = 'action.defragment', target = ['n1'] },
    { from = '4s', until = '4.1s', fault = 'action.compact', target = ['n3'] },
    { from = '8s', until = '8.1s', fault = 'action.defragment', target = ['n2'] },
    { from = '9s', until = '9.5s', fault = 'power', target = ['n2'] },";

const BARE_QUORUM: &str = "
    { from = '1s', until = '2s', fault = 'pause', target = ['n3'] },
    { from = '6s', until = '9s', fault = 'kill', target = ['n1'] },
    { from = '8s', until = '9.2s', fault = 'kill', target = ['n3'] },
    { from = '9.2s', until = '12s', on = 'file-write *.wal at n1', lasts = '1ms', fault = 'kill', target = ['n1'] },
    { from = '9.2s', until = '12s', on = 'file-write *.wal at n1', lasts = '1s', fault = 'kill', target = ['n2'] },";

#[test]
fn a_task_of_the_node_comes_first_and_each_kind_of_task_once() {
    assert_eq!(
        Run::new(DEFRAGMENTATION, &[2, 4]).windows().candidates(),
        [Window::Task(FaultId(3)), Window::Task(FaultId(2)), Window::CatchUp { meanwhile: None }]
    );
}

#[test]
fn each_attempt_strikes_at_another_moment_of_a_task() {
    let run = Run::new(DEFRAGMENTATION, &[3, 4]);
    let check = |attempt, task: &str, crash: &str| {
        let expected = [format!("{task} action.defragment of n2"), crash.to_owned()];
        assert_eq!(run.faults(Window::Task(FaultId(3)), attempt), expected);
    };
    check(0, "500..600", "2600..2601 power of all");
    check(1, "8000..8100", "9000..9500 power of n2");
    check(2, "8000..8100", "8500..9000 power of n2");
    check(3, "1351..1451", "9000..9500 power of n2");
    check(5, "585..685", "1585..2085 power of n2");
    check(13, "8000..8100", "8000..10600 power of n2 on 2 file-sync at n2");
}

#[test]
fn the_load_and_the_crash_keep_their_seeds_until_every_moment_has_been_tried() {
    let run = Run::new(DEFRAGMENTATION, &[3, 4]);
    let window = Window::Task(FaultId(3));
    let seed_of_crash = |case: &Case| case.schedule.episodes().last().expect("it has faults").seed;
    let are_kept = |attempt| {
        let case = run.windows().case(window, attempt).expect("it is smaller");
        [case.test.seed == run.case.test.seed, seed_of_crash(&case) == seed_of_crash(&run.case)]
    };
    let attempts = run.windows().attempts(window);
    assert_eq!([1, attempts - 1, attempts].map(are_kept), [[true; 2], [true; 2], [false; 2]]);
}

#[test]
fn a_node_catches_up_while_a_quorum_depends_on_it() {
    let run = Run::new(BARE_QUORUM, &[3, 5]);
    let window = Window::CatchUp { meanwhile: Some(FaultId(3)) };
    assert_eq!(run.windows().candidates(), [Window::Load, window, Window::CatchUp { meanwhile: None }]);
    assert_eq!(
        run.faults(window, 0),
        [
            "500..2500 kill of n1",
            "1500..2700 kill of n3",
            "2500..4501 kill of n1 on file-write *.wal at n1",
            "2500..5500 kill of n2 on file-write *.wal at n1"
        ]
    );
    assert_eq!(run.faults(window, 1)[..2], ["1117..9000 kill of n1", "8000..9200 kill of n3"]);
}

#[test]
fn the_node_whose_call_was_interrupted_is_the_one_that_catches_up() {
    let faults = "
        { from = '1s', until = '2s', fault = 'pause', target = ['n3'] },
        { from = '3s', until = '4s', fault = 'pause', target = ['n3'] },
        { from = '5s', until = '6s', fault = 'power', target = ['n1', 'n2'] },";
    let mut run = Run::new(faults, &[3]);
    let call = Call { op: FileOp::Rename, path: "snap/12.snap".to_owned(), range: None };
    let loss = PowerLoss { in_flight: vec![call], ..PowerLoss::default() };
    run.results.faults[2].losses = vec![NodeLoss { node: NodeId::replica(2), loss, before_recovery: None }];
    assert_eq!(
        run.faults(Window::CatchUp { meanwhile: None }, 0),
        ["500..2500 power of n2", "2500..5500 power of n1, n2 on file-rename *.snap at n2"]
    );
}

#[test]
fn a_window_that_needs_as_many_faults_as_the_run_is_not_tried() {
    let faults = "
        { from = '1s', until = '2s', fault = 'pause', target = ['n1'] },
        { from = '5s', until = '6s', fault = 'kill', target = ['n1'] },";
    assert!(Run::new(faults, &[2]).windows().case(Window::CatchUp { meanwhile: None }, 0).is_none());
}
