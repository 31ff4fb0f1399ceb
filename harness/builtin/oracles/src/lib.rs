//! The oracles of the built-in systems. [`contract::oracle`] explains what an oracle is.

mod applied_log;
mod catch_up;
mod elections;
mod instance;
mod latest_views;
mod leaders;
pub mod paxos;
pub mod pb;
mod quorum;
mod requests;
pub mod rsm;
mod view_change_votes;
mod view_changes;
mod votes;
pub mod vr;

use contract::oracle::{anomaly, time};
