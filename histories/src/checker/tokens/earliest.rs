//! Finds the first read that shows an anomaly.
//!
//! The checkers compare reads with the longest one, or go through them by length, so they often notice an anomaly at the end of the
//! history. A report that begins there shows the wrong moment.

use super::{AppendIndex, Read};
use crate::values::Symbol;

impl<'a> AppendIndex<'a> {
    /// Among the reads that returned before `known` and for which `shows` holds, the one that returned first. `known` if there is none.
    pub(super) fn first_read(&self, known: Read<'a>, shows: impl Fn(&Read<'a>) -> bool) -> Read<'a> {
        let mut first = known;
        for read in &self.reads {
            if first.ret < read.call {
                break;
            }
            if read.ret < first.ret && shows(read) {
                first = *read;
            }
        }
        first
    }

    /// The first read that was called after the event `since` and lacks `token`, as `known` does. If no read after `known` has the token,
    /// that also holds for the result, so that a stale read does not stand for a later loss.
    pub(super) fn first_lacking(&self, token: Symbol, since: u32, known: Read<'a>) -> Read<'a> {
        let last_seen =
            self.reads.iter().rfind(|read| read.tokens.contains(&token)).map_or(0, |read| read.call);
        let is_lost = last_seen <= known.ret;
        self.first_read(known, |read| {
            since < read.call && (!is_lost || last_seen <= read.ret) && !read.tokens.contains(&token)
        })
    }
}
