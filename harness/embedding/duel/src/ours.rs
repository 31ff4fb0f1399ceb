//! tribunal.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::{Conditions, Recording};
use nemesis_policy::Schedule;
use record::text::quantity::{Count, Rate};
use record::results::VerdictKind;
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::{Case, Test};
use tribunal_test::{BuiltinWorkload, Io, NodeId, Op, Operation, Protocol, Request, Store, TestPlan, Workload};

use crate::own_service::{self, Cell};
use crate::{CLIENTS, COPIES, NODES};

/// What the nodes replicate.
pub(crate) trait Service: Default + Send + 'static {
    type Op: Operation;

    fn apply(&mut self, request: &Request<Self::Op>) -> Option<<Self::Op as Operation>::Answer>;
}

impl Service for Store {
    type Op = Op;

    fn apply(&mut self, request: &Request) -> Option<<Op as Operation>::Answer> {
        Self::apply(self, request)
    }
}

struct Copies<S: Service> {
    service: S,
    waiting: BTreeMap<(u64, u64), (Request<S::Op>, usize)>,
}

#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
enum Message {
    Copy(u64, u64),
    Known(u64, u64),
}

impl<S: Service> Protocol<S::Op> for Copies<S> {
    type Message = Message;
    type Record = ();
    type Timer = ();

    const NAME: &'static str = "copies";
    const SPARES: Option<usize> = Some(0);

    fn start(_: Vec<()>, io: &mut Io<'_, Self, S::Op>) -> Self {
        if io.me() == io.nodes()[0] {
            io.lead();
        }
        Self { service: S::default(), waiting: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request<S::Op>, io: &mut Io<'_, Self, S::Op>) {
        let leader = io.nodes()[0];
        if io.me() != leader {
            return io.refuse(&request, Some(leader));
        }
        let id = (request.client.0, request.number.0);
        io.broadcast(&Message::Copy(id.0, id.1));
        self.waiting.insert(id, (request, 0));
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self, S::Op>) {
        match message {
            Message::Copy(client, number) => io.send(from, Message::Known(client, number)),
            Message::Known(client, number) => {
                let Some((_, known)) = self.waiting.get_mut(&(client, number)) else { return };
                *known += 1;
                if *known == COPIES
                    && let Some((request, _)) = self.waiting.remove(&(client, number))
                    && let Some(answer) = self.service.apply(&request)
                {
                    io.answer(&request, answer);
                }
            }
        }
    }

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self, S::Op>) {}
}

/// A built-in workload and its checkers.
pub(crate) fn run_builtin(seed: u64) -> u64 {
    run::<Store>(Workload::builtin(BuiltinWorkload::Register), seed)
}

/// Operations and a model of a user's own.
pub(crate) fn run_own(seed: u64) -> u64 {
    run::<Cell>(own_service::workload(), seed)
}

/// Returns how many operations were answered. The history is recorded and judged.
fn run<S: Service>(workload: Workload<S::Op>, seed: u64) -> u64 {
    let test = Test {
        seed,
        nodes: Count::new(NODES as u64),
        concurrency: Count::new(CLIENTS),
        rate: Rate::new(500.0),
        time_limit: Duration::from_secs(10),
        conditions: Some(Conditions::default()),
        ..TestPlan::new(workload).undrawn_test::<Copies<S>>()
    };
    let schedule = Schedule::new(Vec::new(), &test.roster()).expect("there is no fault");
    let options = SimRunOptions::recording(Recording::Nothing);
    let results = SimRun::run(&Case { test, schedule }, &options, &mut NoProgress).judgement.results;
    assert_eq!(results.verdict, VerdictKind::Valid, "{:?}", results.reason);
    // A compare-and-set that finds another value is answered, too.
    results.ops.ok + results.ops.fail
}
