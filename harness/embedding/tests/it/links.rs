//! Ordered links behave like TCP connections under every fault.

use std::collections::BTreeMap;
use std::time::Duration;

use tribunal_test::{Io, Links, NodeId, Protocol, Request};

use crate::cell::{self, CellOp};
use crate::{assert_contains, failure};

/// Each node sends consecutive numbers to the others, which check them. Clients can only read.
struct Numbers<const IS_ORDERED: bool> {
    sent: u64,
    /// The last number from each peer, unless there has been a new connection since.
    last: BTreeMap<NodeId, u64>,
    /// The greatest number from each peer.
    greatest: BTreeMap<NodeId, u64>,
}

impl<const IS_ORDERED: bool> Protocol<CellOp> for Numbers<IS_ORDERED> {
    type Message = u64;
    type Record = u64;
    type Timer = ();

    const NAME: &'static str = "numbers";
    const HAS_LEADER: bool = false;
    const LINKS: Links = if IS_ORDERED { Links::Ordered } else { Links::Unordered };
    const SOMETIMES: &'static [&'static str] = &["a loss at a new connection", "a hundred numbers"];

    fn start(records: Vec<u64>, io: &mut Io<'_, Self, CellOp>) -> Self {
        io.arm((), Duration::ZERO);
        Self { sent: records.last().copied().unwrap_or(0), last: BTreeMap::new(), greatest: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request<CellOp>, io: &mut Io<'_, Self, CellOp>) {
        io.answer(&request, 0);
    }

    fn on_connect(&mut self, peer: NodeId, _: &mut Io<'_, Self, CellOp>) {
        self.last.remove(&peer);
    }

    fn on_message(&mut self, from: NodeId, number: u64, io: &mut Io<'_, Self, CellOp>) {
        let greatest = self.greatest.insert(from, number);
        assert!(greatest < Some(number), "{number} is out of order");
        match self.last.insert(from, number) {
            Some(last) => assert_eq!(number, last + 1, "a number is missing"),
            None if greatest.is_some_and(|greatest| greatest + 1 < number) => {
                io.reached("a loss at a new connection")
            }
            None => {}
        }
        if number == 100 {
            io.reached("a hundred numbers");
        }
    }

    fn on_timeout(&mut self, (): (), io: &mut Io<'_, Self, CellOp>) {
        self.sent += 1;
        io.replace_records(vec![self.sent]);
        io.broadcast(&self.sent);
        io.arm((), Duration::from_millis(30));
    }
}

#[test]
fn ordered_links_lose_messages_only_with_their_connection() {
    cell::reads(skipped::by_size(4, 500)).check::<Numbers<true>>();
}

#[test]
#[ignore = "long"]
fn other_links_lose_and_reorder() {
    assert_contains(&failure(|| cell::reads(50).check::<Numbers<false>>()), &["it panicked"]);
}
