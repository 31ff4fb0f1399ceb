//! Tests of the systems in virtual time: whole clusters in one thread, with the same result for the same seed.
#![expect(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod cluster;
mod flaws;
mod group;
mod kv;
mod oracle_rules;
mod paxos;
mod pb;
mod random_runs;
mod reads;
mod rsm;
mod script;
mod timeouts;
mod vr;
mod world;
