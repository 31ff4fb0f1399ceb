//! A failure is told in the terms of the user's protocol.
#![expect(clippy::disallowed_types, reason = "one mistake is to iterate over a HashSet")]

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};

use tribunal_test::{ClientTable, Family, Faults, Io, NodeId, Protocol, Request, TestPlan};

use crate::cell::{self, CellOp};
use crate::{assert_contains, failure};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mistake {
    StoresLate,
    Panics,
    IteratesOverHashSet,
}

/// Every client is sent to the first node.
#[derive(Default)]
pub(crate) struct Single {
    mistake: Option<Mistake>,
    cell: u64,
    clients: ClientTable<u64>,
}

impl Single {
    fn new(mistake: Option<Mistake>, records: &[Request<CellOp>]) -> Self {
        let mut node = Self { mistake, cell: 0, clients: ClientTable::default() };
        for request in records {
            node.apply(request);
        }
        node
    }

    pub(crate) fn apply(&mut self, request: &Request<CellOp>) -> Option<u64> {
        self.clients.apply(request, |op| op.apply(&mut self.cell))
    }
}

impl Protocol<CellOp> for Single {
    type Message = u64;
    type Record = Request<CellOp>;
    type Timer = ();

    const NAME: &'static str = "single";
    const SPARES: Option<usize> = Some(0);
    const HAS_LEADER: bool = false;

    fn start(records: Vec<Request<CellOp>>, _: &mut Io<'_, Self, CellOp>) -> Self {
        Self::new(None, &records)
    }

    fn on_request(&mut self, request: Request<CellOp>, io: &mut Io<'_, Self, CellOp>) {
        let first = io.nodes()[0];
        if io.me() != first {
            return io.refuse(&request, Some(first));
        }
        tracing::debug!(cell = self.cell, "applying");
        assert!(self.mistake != Some(Mistake::Panics) || self.cell < 20, "the cell is too large");
        if self.mistake == Some(Mistake::IteratesOverHashSet) {
            let any = *(0..1_000).collect::<HashSet<u64>>().iter().next().expect("it is not empty");
            io.broadcast(&any);
            self.cell += any % 2;
        }
        if self.mistake != Some(Mistake::StoresLate) {
            io.persist(request.clone());
        }
        if let Some(answer) = self.apply(&request) {
            io.answer(&request, answer);
        }
        if self.mistake == Some(Mistake::StoresLate) {
            io.persist(request);
        }
    }

    fn on_message(&mut self, _: NodeId, _: u64, _: &mut Io<'_, Self, CellOp>) {}

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self, CellOp>) {}
}

fn story_of(mistake: Mistake) -> String {
    let plan = TestPlan { faults: Faults::Families(vec![Family::Kill]), ..cell::plan(200) };
    failure(|| plan.check_with(move |records, _| Single::new(Some(mistake), &records)))
}

#[test]
#[ignore = "long"]
fn a_kill_is_placed_between_two_effects() {
    let story = story_of(Mistake::StoresLate);
    assert_contains(
        &story,
        &[
            "n1  crashes\n",
            "The last records of each node",
            "stores Request { client: ClientId(",
            "The last steps",
        ],
    );
    let is_cut = story.contains("before it stores Request") || story.contains("not durable yet");
    assert!(is_cut, "{story}");
    let transcript = story.split("transcript  ").nth(1).expect("it names the transcript").trim();
    assert_contains(&std::fs::read_to_string(transcript).unwrap(), &["starts with 0 stored records"]);
}

#[test]
fn a_panic_has_its_file_and_line() {
    let source = include_str!("story.rs");
    let line = 1 + source.lines().position(|line| line.contains("the cell is too large")).unwrap();
    assert_contains(&story_of(Mistake::Panics), &[&format!("the cell is too large (at {}:{line})", file!())]);
}

/// Counts the events that reach the subscriber of the whole program.
struct Counter(&'static AtomicU64);

impl tracing::Subscriber for Counter {
    fn enabled(&self, _: &tracing::Metadata<'_>) -> bool {
        true
    }

    fn event(&self, _: &tracing::Event<'_>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn new_span(&self, _: &tracing::span::Attributes<'_>) -> tracing::span::Id {
        tracing::span::Id::from_u64(1)
    }

    fn record(&self, _: &tracing::span::Id, _: &tracing::span::Record<'_>) {}

    fn record_follows_from(&self, _: &tracing::span::Id, _: &tracing::span::Id) {}

    fn enter(&self, _: &tracing::span::Id) {}

    fn exit(&self, _: &tracing::span::Id) {}
}

#[test]
#[ignore = "long"]
fn tracing_output_appears_only_in_the_story() {
    static EVENTS: AtomicU64 = AtomicU64::new(0);
    tracing::subscriber::set_global_default(Counter(&EVENTS)).unwrap();
    assert_contains(&story_of(Mistake::Panics), &["DEBUG it::story: applying cell="]);
    assert_eq!(EVENTS.load(Ordering::Relaxed), 0);
}

#[test]
#[ignore = "long"]
fn a_protocol_that_is_not_deterministic_is_told_where_its_runs_differ() {
    let story = story_of(Mistake::IteratesOverHashSet);
    assert_contains(
        &story,
        &["no order explains ", "not deterministic", "Then in one\n", "n1  sends to n2: "],
    );
}
