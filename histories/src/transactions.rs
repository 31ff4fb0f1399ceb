//! Judges transactions: which isolation levels they keep, and the shortest proof of those that they break.
//!
//! [`crate::judge()`] is the usual way here. This module has the parts: a compact [`History`], the search for cycles of ww, wr and rw edges
//! ([`judge()`]), the [`Explanation`] of a [`Finding`], and [certificates](certify()) with a [verifier](verify()) of their own.

mod anomaly;
pub(crate) mod budget;
mod builder;
mod certificate;
pub(crate) mod certify;
pub(crate) mod decision;
mod explanation;
mod finding;
mod graph;
mod history;
mod index;
pub(crate) mod initial_values;
pub(crate) mod judge;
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
pub use judge::{Judgement, Unjudgeable, judge, judge_to, judge_while};
pub use level::{Level, UnknownLevel};
pub use phenomenon::{Phenomenon, Reach};
pub use verify::{VerifyError, verify};

pub use crate::micro_op::WAIT;
