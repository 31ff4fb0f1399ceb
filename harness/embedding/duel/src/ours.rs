//! tribunal.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::{Conditions, Recording};
use nemesis::Schedule;
use record::text::quantity::{Count, Rate};
use record::results::VerdictKind;
use trials::runner::progress::NoProgress;
use trials::config::test::{SystemUnderTest, WorldKind};
use trials::runner::sim::{SimRun, SimRunOptions};
use trials::workload::Workload;
use trials::{Case, Test};
use tribunal_test::{Io, NodeId, Protocol, Request, Store};

use crate::{CLIENTS, COPIES, NODES};

struct Copies {
    store: Store,
    waiting: BTreeMap<(u64, u64), (Request, usize)>,
}

#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
enum Message {
    Copy(u64, u64),
    Known(u64, u64),
}

impl Protocol for Copies {
    type Message = Message;
    type Record = ();
    type Timer = ();

    const NAME: &'static str = "copies";
    const SPARES: Option<usize> = Some(0);

    fn start(_: Vec<()>, io: &mut Io<'_, Self>) -> Self {
        if io.me() == io.nodes()[0] {
            io.lead();
        }
        Self { store: Store::default(), waiting: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request, io: &mut Io<'_, Self>) {
        let leader = io.nodes()[0];
        if io.me() != leader {
            return io.refuse(&request, Some(leader));
        }
        let id = (request.client.0, request.number.0);
        io.broadcast(&Message::Copy(id.0, id.1));
        self.waiting.insert(id, (request, 0));
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self>) {
        match message {
            Message::Copy(client, number) => io.send(from, Message::Known(client, number)),
            Message::Known(client, number) => {
                let Some((_, known)) = self.waiting.get_mut(&(client, number)) else { return };
                *known += 1;
                if *known == COPIES
                    && let Some((request, _)) = self.waiting.remove(&(client, number))
                    && let Some(answer) = self.store.apply(&request)
                {
                    io.answer(&request, answer);
                }
            }
        }
    }

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self>) {}
}

/// Returns how many operations were answered. The history is recorded and judged.
pub(crate) fn run(seed: u64) -> u64 {
    let system = SystemUnderTest::of(tribunal_test::system::<Copies>());
    let test = Test {
        seed,
        nodes: Count::new(NODES as u64),
        concurrency: Count::new(CLIENTS),
        rate: Rate::new(500.0),
        time_limit: Duration::from_secs(10),
        conditions: Some(Conditions::default()),
        ..Test::new(system, Workload::Register, WorldKind::Sim)
    };
    let schedule = Schedule::new(Vec::new(), &test.roster()).expect("there is no fault");
    let options = SimRunOptions::recording(Recording::Nothing);
    let results = SimRun::run(&Case { test, schedule }, &options, &mut NoProgress).judgement.results;
    assert_eq!(results.verdict, VerdictKind::Valid, "{:?}", results.reason);
    // A compare-and-set that finds another value is answered, too.
    results.ops.ok + results.ops.fail
}
