//! Operations whose invocations were not recorded. Their start is unknown, so each is called as early as possible: right after the
//! previous operation of its process, or before everything else.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::history::row::Row;
use crate::history::{FOREVER, Time};
use crate::op::Process;
use crate::shared_sort::SharedSort;

/// Moves the calls of the rows at the indexes `uncalled`, and sorts and numbers all events anew.
pub(super) fn call_early(rows: &mut [Row], uncalled: &[usize]) {
    let mut previous: HashMap<Process, (u32, Time), FxBuildHasher> = HashMap::default();
    let mut uncalled = uncalled.iter().peekable();
    // Twice the rank leaves room for the calls that are moved behind an event.
    let mut events: Vec<(u64, usize, Side)> = Vec::with_capacity(2 * rows.len());
    for (row_index, row) in rows.iter_mut().enumerate() {
        let position = |rank: u32| 2 * u64::from(rank) + 1;
        let last = if row.order.ret == FOREVER { row.order.call } else { row.order.ret };
        let before = previous.insert(row.process, (last, row.end));
        let mut call = position(row.order.call);
        if uncalled.next_if_eq(&&row_index).is_some() {
            call = before.map_or(0, |(rank, _)| call.min(position(rank) + 1));
            row.call = before.map_or(Time(0), |(_, end)| row.end.min(Time(end.0.saturating_add(1))));
        }
        events.push((call, row_index, Side::Call));
        if row.order.ret != FOREVER {
            events.push((position(row.order.ret), row_index, Side::Return));
        }
    }
    events.sort_unstable();
    for (rank, (_, row_index, side)) in (0..).zip(events) {
        match side {
            Side::Call => rows[row_index].order.call = rank,
            Side::Return => rows[row_index].order.ret = rank,
        }
    }
    rows.shared_sort_by_key(|row| row.order.call);
    // The times of the calls have to grow with their ranks.
    let mut latest = Time(0);
    for row in rows {
        latest = latest.max(row.call);
        row.call = latest;
        row.end = row.end.max(latest);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Side {
    Call,
    Return,
}
