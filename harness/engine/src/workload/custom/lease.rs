//! Generates the load on leases. A lease is renewed for several TTLs and then abandoned, and its key is read until it is gone.
//!
//! Any client renews any lease, so the renewals continue through other nodes while one does not answer.

mod final_expiry;

use std::collections::VecDeque;
use std::time::Duration;

use histories::{Invocation, Outcome};
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use serde_json::{Value, json};

use self::final_expiry::FinalExpiry;
use super::kafka::Sizes;
use crate::generator::Op;

/// A lease is renewed for a number of TTLs between these.
const LIFETIME_TTLS_MIN: f64 = 2.0;
const LIFETIME_TTLS_MAX: f64 = 8.0;

/// The most abandoned leases whose keys are still read. A system may never let them expire.
const ABANDONED_MAX: usize = 8;

/// One lease of so many is never renewed, so that leases also expire during a short run.
const UNRENEWED_ONE_IN: usize = 3;

/// The share of the reads that ask for the key of any recent lease, which may have expired and must not return.
const REREAD_PROBABILITY: f64 = 0.3;
const RECENT_LEASES: usize = 16;

#[derive(Debug)]
pub(super) struct LeaseLoad {
    ttl: Duration,
    leases_in_use: u64,
    /// The number of grants that were drawn, and of those that have no outcome yet.
    grants: u64,
    open_grants: u64,
    /// The next to be renewed comes first.
    renewed: VecDeque<Lease>,
    /// The keys of the other leases, the oldest first.
    abandoned: VecDeque<Value>,
    /// The keys of all acknowledged grants, the oldest first.
    granted: Vec<Value>,
}

#[derive(Debug)]
struct Lease {
    key: Value,
    id: Value,
    /// When it is abandoned. It is drawn at the first renewal.
    until: Option<Duration>,
}

impl LeaseLoad {
    pub(super) const fn new(ttl: Duration, sizes: Sizes) -> Self {
        Self {
            ttl,
            leases_in_use: sizes.logs_in_use,
            grants: 0,
            open_grants: 0,
            renewed: VecDeque::new(),
            abandoned: VecDeque::new(),
            granted: Vec::new(),
        }
    }

    pub(super) fn next(&mut self, now: Duration, rng: &mut ChaCha12Rng) -> Op {
        while let Some(old) = self.renewed.pop_front_if(|it| it.until.is_some_and(|until| until <= now)) {
            self.abandon(old.key);
        }
        let ttl = self.ttl.as_secs();
        if self.renewed.is_empty() || self.renewed.len() as u64 + self.open_grants < self.leases_in_use {
            self.grants += 1;
            self.open_grants += 1;
            return Op::custom("grant", json!({"key": format!("lease/{}", self.grants), "ttl": ttl}));
        }
        if rng.random_bool(0.5) {
            if rng.random_bool(REREAD_PROBABILITY) {
                let first = self.granted.len().saturating_sub(RECENT_LEASES);
                return exists(&self.granted[rng.random_range(first..self.granted.len())]);
            }
            let index = rng.random_range(0..self.renewed.len() + self.abandoned.len());
            return exists(self.keys().nth(index).expect("the index is in range"));
        }
        let lifetime = self.ttl.mul_f64(rng.random_range(LIFETIME_TTLS_MIN..LIFETIME_TTLS_MAX));
        let lease = &mut self.renewed[0];
        lease.until.get_or_insert(now + lifetime);
        let renewal = Op::custom("renew", json!({"key": lease.key, "ttl": ttl, "lease": lease.id}));
        self.renewed.rotate_left(1);
        renewal
    }

    pub(super) fn learn(&mut self, request: &Invocation, outcome: &Outcome) {
        let name = &*request.key.0;
        let key = &request.value["key"];
        if name == "grant" {
            self.open_grants = self.open_grants.saturating_sub(1);
        }
        match (name, outcome) {
            ("grant", Outcome::Ok(id)) => {
                if self.granted.len().is_multiple_of(UNRENEWED_ONE_IN) {
                    self.abandon(key.clone());
                } else {
                    self.renewed.push_back(Lease { key: key.clone(), id: id.clone(), until: None });
                }
                self.granted.push(key.clone());
            }
            ("renew", Outcome::Ok(Value::Bool(false))) => {
                if let Some(index) = self.renewed.iter().position(|lease| lease.key == *key) {
                    self.renewed.remove(index);
                    self.abandon(key.clone());
                }
            }
            ("exists", Outcome::Ok(Value::Bool(false))) => {
                self.renewed.retain(|lease| lease.key != *key);
                self.abandoned.retain(|abandoned| abandoned != key);
            }
            _ => {}
        }
    }

    /// A change of primary may restart a TTL, so the leases get two TTLs to expire.
    pub(super) fn final_expiry(&self, recovery: Duration) -> FinalExpiry {
        // The expired keys come first, because a key that has returned would soon expire again.
        let mut keys = self.granted.clone();
        keys.sort_by_key(|key| self.keys().any(|live| live == key));
        FinalExpiry::new(keys, 2 * self.ttl + recovery)
    }

    /// The keys that may still exist, beginning with the one that was abandoned first.
    fn keys(&self) -> impl Iterator<Item = &Value> {
        self.abandoned.iter().chain(self.renewed.iter().map(|lease| &lease.key))
    }

    fn abandon(&mut self, key: Value) {
        self.abandoned.push_back(key);
        if ABANDONED_MAX < self.abandoned.len() {
            self.abandoned.pop_front();
        }
    }
}

fn exists(key: &Value) -> Op {
    Op::custom("exists", json!({"key": key}))
}
