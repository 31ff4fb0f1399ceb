//! Measures the cost of the harness itself: it draws operations, hands them to clients that do nothing, and records them.
//!
//! `cargo bench -p tribunal --bench overhead` prints operations per second through the real client thread and a real journal file, for each
//! workload. The goal is at least 20,000; a run at the default rate needs 500.
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

use std::future::ready;
use std::io::BufWriter;
use std::pin::Pin;
use std::time::{Duration, Instant};

use contract::observations::UnexpectedExit;
use contract::rng::{Purpose, stream};
use contract::{Client, Clients, World};
use engine::Case;
use engine::config::test::{Test, WorldKind};
use engine::generator::Until;
use engine::interpreter::Interpreter;
use engine::interpreter::faults::{FaultContext, Faults};
use engine::runner::progress::{Phase, Progress};
use engine::workload::Workload;
use histories::journal::{Header, Journal};
use histories::{Completion, Invocation, Outcome, Process};
use nemesis_policy::{Cluster, Roster, Schedule};
use real_world::world::clients::ClientThread;
use record::results::OpCounts;
use record::text::quantity::Count;

const LOAD: Duration = Duration::from_secs(3);
const CONCURRENCY: u64 = 10;

/// A client that answers each operation at once with its argument.
struct EchoClient;

/// It is its own cluster, without nodes.
struct EmptyWorld {
    start: Instant,
    clients: ClientThread,
    roster: Roster,
}

impl Clients for EchoClient {
    fn open(&self, _: Process) -> Box<dyn Client> {
        Box::new(Self)
    }
}

impl Client for EchoClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> Pin<Box<dyn Future<Output = Outcome> + 'a>> {
        Box::pin(ready(Outcome::Ok(invocation.value.clone())))
    }
}

impl Cluster for EmptyWorld {
    fn roster(&self) -> &Roster {
        &self.roster
    }

    fn cluster_state(&mut self) -> nemesis_policy::ClusterState {
        nemesis_policy::ClusterState::default()
    }

    fn inject(&mut self, _: nemesis_policy::FaultId, _: &nemesis_policy::Action) -> std::io::Result<()> {
        Ok(())
    }

    fn verify(
        &mut self,
        _: nemesis_policy::FaultId,
        _: &nemesis_policy::Action,
    ) -> nemesis_policy::Verification {
        nemesis_policy::Verification::Holds
    }

    fn heal(&mut self, _: nemesis_policy::FaultId, _: &nemesis_policy::Action) -> std::io::Result<()> {
        Ok(())
    }
}

impl World for EmptyWorld {
    fn now(&self) -> Duration {
        self.start.elapsed()
    }

    fn invoke(&mut self, invocation: &Invocation) {
        self.clients.invoke(invocation.clone());
    }

    fn wait(&mut self, until: Duration) -> Vec<Completion> {
        self.clients.wait(until.saturating_sub(self.now()))
    }

    fn retire(&mut self, process: Process) {
        self.clients.retire(process);
    }

    fn cluster(&mut self) -> &mut dyn Cluster {
        self
    }

    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit> {
        Vec::new()
    }

    fn interrupted(&self) -> bool {
        false
    }

    fn excuse(&mut self) -> Option<String> {
        None
    }
}

fn main() {
    for workload in Workload::ALL.iter().copied() {
        let recorded = record(workload).expect("a temporary journal can be written");
        let name = workload.name();
        let per_second = recorded / LOAD.as_secs_f64();
        println!("{name:<9} {per_second:>9.0} operations a second generated, sent and recorded");
    }
}

/// Operations recorded within [`LOAD`].
fn record(workload: Workload) -> std::io::Result<f64> {
    let file = tempfile::tempfile()?;
    let recorder = &mut Journal::create(BufWriter::new(file), &Header::default())?;
    let test = Test::new(
        trials::Registry::builtin().look_up(&"pb".into()).expect("it is one of ours"),
        workload,
        WorldKind::Sim,
    );
    let test = Test { concurrency: Count::new(CONCURRENCY), recovery: Duration::ZERO, ..test };
    let mut world = EmptyWorld {
        start: Instant::now(),
        clients: ClientThread::start(Box::new(EchoClient))?,
        roster: test.system.roster(0),
    };
    let mut load = Until::new((workload.definition().generator)(&test, stream(1, Purpose::Operations)), LOAD);
    let mut counter = Counter(0);
    let case = Case { test, schedule: Schedule::default() };
    Interpreter::new(&case, FaultContext { world: &mut world, recorder }, &mut counter).run(&mut load)?;
    Ok(counter.0 as f64)
}

/// The number of successful operations when the load ended.
struct Counter(u64);

impl Progress for Counter {
    fn tick(&mut self, phase: Phase, _: Duration, tally: OpCounts, _: &Faults) {
        if phase == Phase::Load {
            self.0 = tally.ok;
        }
    }
}
