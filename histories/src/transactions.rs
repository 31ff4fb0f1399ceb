//! Checks transactions for isolation levels, with a short counterexample for each level that is violated.
//!
//! Most callers want [`crate::judge()`]. This module has its parts: a compact [`History`], the search for cycles of ww, wr and rw
//! dependencies ([`judge()`]), the [`Explanation`] of a [`Finding`], and [certificates](certify()) with an independent
//! [verifier](verify()). Internally, `lists` and `registers` hold the two checkers, and `graph` the algorithms that they share.

mod anomaly;
pub(crate) mod budget;
mod builder;
mod certificate;
pub(crate) mod certify;
pub(crate) mod decision;
mod explanation;
mod finding;
pub(crate) mod graph;
mod history;
mod index;
pub(crate) mod initial_values;
pub(crate) mod judge;
mod judgement;
mod level;
mod lists;
mod phenomenon;
mod registers;
mod sessions;
pub(crate) mod sources;
pub(crate) mod verify;
mod version_order;
mod version_table;

pub use builder::Builder;
pub use certificate::{Certificate, Unreadable};
pub use certify::certify;
pub use explanation::{Drawing, DrawnAccess, DrawnTxn, Explanation, Relevance};
pub use finding::{Dependency, Finding, Loss, Proof, Step};
pub use history::{Access, Clock, History, Key, List, Span, Start, Status, TxnId, Version};
pub use judge::{Unjudgeable, judge, judge_to, judge_while};
pub use judgement::Judgement;
pub use level::{Level, UnknownLevel};
pub use phenomenon::{Phenomenon, Reach};
pub use verify::{VerifyError, verify};

pub use crate::micro_op::WAIT;
