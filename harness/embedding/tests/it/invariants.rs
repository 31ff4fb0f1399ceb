//! Invariants over all nodes, and situations that a test must reach.

use std::time::Duration;

use tribunal_test::{Family, Faults, Io, NodeId, Nodes, Protocol, Request, TestPlan};

use crate::cell::{self, CellOp};
use crate::story::Single;
use crate::{assert_contains, failure};

/// The first node counts, and tells the others. No node may be ahead of it.
struct Counting {
    service: Single,
    count: u64,
    stores_count: bool,
}

impl Protocol<CellOp> for Counting {
    type Message = u64;
    type Record = Record;
    type Timer = ();

    const NAME: &'static str = "counting";
    const SPARES: Option<usize> = Some(0);
    const HAS_LEADER: bool = false;
    const SOMETIMES: &'static [&'static str] = &["a restart"];

    fn start(records: Vec<Record>, io: &mut Io<'_, Self, CellOp>) -> Self {
        let mut node = Self { service: Single::default(), count: 0, stores_count: true };
        if !records.is_empty() {
            io.reached("a restart");
        }
        for record in records {
            match record {
                Record::Count(count) => node.count = count,
                Record::Request(request) => drop(node.service.apply(&request)),
            }
        }
        if io.me() == io.nodes()[0] {
            io.arm((), Duration::from_millis(100));
        }
        node
    }

    fn on_request(&mut self, request: Request<CellOp>, io: &mut Io<'_, Self, CellOp>) {
        let first = io.nodes()[0];
        if io.me() != first {
            return io.refuse(&request, Some(first));
        }
        io.persist(Record::Request(request.clone()));
        if let Some(answer) = self.service.apply(&request) {
            io.answer(&request, answer);
        }
    }

    fn on_message(&mut self, _: NodeId, count: u64, _: &mut Io<'_, Self, CellOp>) {
        self.count = count;
    }

    fn on_timeout(&mut self, (): (), io: &mut Io<'_, Self, CellOp>) {
        self.count += 1;
        if self.stores_count {
            io.persist(Record::Count(self.count));
        }
        io.broadcast(&self.count);
        io.arm((), Duration::from_millis(100));
    }

    fn check_invariants(nodes: &Nodes<'_, Self>) -> Result<(), String> {
        let Some((_, first)) = nodes.iter().find(|(id, _)| *id == NodeId::replica(1)) else { return Ok(()) };
        match nodes.iter().find(|(_, node)| first.count < node.count) {
            Some((id, _)) => Err(format!("{id} is ahead")),
            None => Ok(()),
        }
    }
}

#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
enum Record {
    Count(u64),
    Request(Request<CellOp>),
}

fn plan(family: Family) -> TestPlan<CellOp> {
    TestPlan { faults: Faults::Families(vec![family]), ..cell::plan(8) }
}

#[test]
fn an_invariant_fails_although_no_client_notices() {
    plan(Family::Kill).check::<Counting>();
    let message = failure(|| {
        plan(Family::Kill)
            .check_with(|records, io| Counting { stores_count: false, ..Counting::start(records, io) })
    });
    assert_contains(
        &message,
        &["an invariant was broken after a step of n1: n2 is ahead", "n1  starts with"],
    );
}

#[test]
fn a_situation_that_no_run_reaches_fails_the_test() {
    assert_eq!(failure(|| plan(Family::Pause).check::<Counting>()), "none of 8 runs reached [\"a restart\"]");
}
