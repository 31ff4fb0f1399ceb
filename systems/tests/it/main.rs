//! Tests of the systems in virtual time: whole clusters in one thread, with the same result for the same seed.
#![expect(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod cluster;
mod flaws;
mod group;
mod kv;
mod patience;
mod paxos;
mod pb;
mod reads;
mod rsm;
mod script;
mod storm;
mod vr;
mod world;
