//! Generates the load on watches. Every process changes keys of one prefix, and watches all of them.
//!
//! A value is written once and a key is deleted once, so each event identifies its operation. A watcher sometimes resumes, goes back to a
//! recent revision, or stops reading for a while. It does so only after it has got events, so a watch that has stalled stays open.

mod final_polls;
mod watcher;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use histories::{Invocation, Outcome, Process};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use serde_json::{Value, json};

use self::final_polls::FinalPolls;
use self::watcher::{PREFIX, Watcher};
use super::amount::integer;
use super::file::WatchRule;
use super::kafka::Sizes;
use crate::generator::Op;

/// What a watcher does after a poll with events, in percent. Otherwise it continues. Only every third client is ever slow.
const RESUME_PERCENT: u32 = 3;
const REWIND_PERCENT: u32 = 3;
const SLOW_PERCENT: u32 = 10;

/// A slow watcher lets one of these numbers of writes pass. The largest fills the buffers of a server.
const SLOW_WRITES: [u64; 4] = [10, 30, 100, 400];

/// A watcher goes back by at most this many changes.
const REWIND_MAX: usize = 100;

/// The share of polls that ask for a progress notification, if any do.
const PROGRESS_PROBABILITY: f64 = 0.2;

#[derive(Debug)]
pub(super) struct WatchLoad {
    sizes: Sizes,
    asks_for_progress: bool,
    /// The number of writes so far.
    writes: u64,
    /// The keys whose first put was acknowledged, and that no delete was drawn for.
    keys: Vec<String>,
    /// Those of the last acknowledged changes.
    revisions: VecDeque<i64>,
    /// By client index. The successor of a process resumes where that has ended.
    watchers: BTreeMap<u64, Watcher>,
    /// By client index: the number of writes before which it does not poll.
    slow_until: BTreeMap<u64, u64>,
}

impl WatchLoad {
    pub(super) fn new(rule: &WatchRule, sizes: Sizes) -> Self {
        Self {
            sizes,
            asks_for_progress: rule.progress,
            writes: 0,
            keys: Vec::new(),
            revisions: VecDeque::new(),
            watchers: BTreeMap::new(),
            slow_until: BTreeMap::new(),
        }
    }

    pub(super) fn next(&mut self, process: Process, rng: &mut ChaCha12Rng) -> Op {
        let client = process.0 % self.sizes.clients;
        let is_slow = self.slow_until.get(&client).is_some_and(|until| self.writes < *until);
        let watcher = self.watchers.entry(client).or_default();
        if is_slow || rng.random_bool(0.5) && watcher.is_open_for(process) {
            return self.write(rng);
        }
        if !watcher.is_open_for(process) {
            return watcher.watch();
        }
        if self.asks_for_progress && rng.random_bool(PROGRESS_PROBABILITY) {
            return Op::custom("poll", json!({"progress": true}));
        }
        Op::custom("poll", Value::Null)
    }

    pub(super) fn learn(&mut self, request: &Invocation, outcome: &Outcome, rng: &mut ChaCha12Rng) {
        let client = request.process.0 % self.sizes.clients;
        let has_advanced = self.watchers.entry(client).or_default().learn(request, outcome);
        if has_advanced {
            self.vary(client, rng);
        }
        let (Outcome::Ok(result), Some(key)) = (outcome, request.value["key"].as_str()) else { return };
        self.revisions.extend(integer(result));
        if REWIND_MAX < self.revisions.len() {
            self.revisions.pop_front();
        }
        if key == new_key(&request.value["value"]) {
            self.keys.push(key.to_owned());
        }
    }

    /// A client gives up if the system has not let it make progress for the time `recovery`.
    pub(super) fn final_polls(&self, recovery: Duration) -> FinalPolls {
        FinalPolls::new(&self.watchers, self.sizes.clients, recovery)
    }

    pub(super) fn polls_of_open_watches(&self, recovery: Duration) -> FinalPolls {
        FinalPolls::of_open_watches(&self.watchers, self.sizes.clients, recovery)
    }

    /// Creates, replaces or deletes a key. The more keys there are, the likelier is a delete.
    fn write(&mut self, rng: &mut ChaCha12Rng) -> Op {
        self.writes += 1;
        let value = json!(self.writes);
        let drawn = rng.random_range(0..2 * self.sizes.logs_in_use);
        let Some(index) = usize::try_from(drawn).ok().filter(|index| *index < self.keys.len()) else {
            return Op::custom("put", json!({"key": new_key(&value), "value": value}));
        };
        if rng.random_bool(0.5) {
            Op::custom("delete", json!({"key": self.keys.swap_remove(index)}))
        } else {
            Op::custom("put", json!({"key": self.keys[index], "value": value}))
        }
    }

    fn vary(&mut self, client: u64, rng: &mut ChaCha12Rng) {
        let watcher = self.watchers.entry(client).or_default();
        // A watcher that was told of a compaction begins exactly at its revision.
        if watcher.is_closed() {
            return;
        }
        let die = rng.random_range(0..100);
        if die < RESUME_PERCENT {
            watcher.close();
        } else if die < RESUME_PERCENT + REWIND_PERCENT {
            if let Some(revision) = self.revisions.make_contiguous().choose(rng) {
                watcher.rewind(*revision);
            }
        } else if die < RESUME_PERCENT + REWIND_PERCENT + SLOW_PERCENT && client % 3 == 2 {
            let writes = SLOW_WRITES.choose(rng).expect("there are some");
            self.slow_until.insert(client, self.writes + writes);
        }
    }
}

/// A key is named after the first `value` that it gets.
fn new_key(value: &Value) -> String {
    format!("{PREFIX}{value}")
}
