//! Judges transactions: which isolation levels they keep, and the shortest proof of those that they break.
//!
//! [`crate::judge()`] is the usual way here. This module has the parts: a compact [`History`], the search for cycles of ww, wr and rw edges
//! ([`judge()`]), the [`Explanation`] of a [`Finding`], and [certificates](certify()) with a [verifier](verify()) of their own.

mod anomaly;
pub(crate) mod budget;
mod builder;
mod certificate;
pub(crate) mod certify;
mod components;
pub(crate) mod decision;
mod explanation;
mod finding;
mod graph;
mod guess;
mod history;
mod index;
pub(crate) mod judge;
mod knot;
mod knowledge;
mod level;
mod lineup;
mod lists;
mod moments;
mod order;
mod orders;
mod past;
mod phenomenon;
mod quick;
mod registers;
mod seen;
mod sessions;
mod solver;
pub(crate) mod sources;
pub(crate) mod starts;
mod succession;
mod sweep;
pub(crate) mod verify;
mod version_table;
mod way_back;
mod weighing;

pub use builder::Builder;
pub use certificate::{Certificate, Unreadable};
pub use certify::certify;
pub use explanation::{Drawing, Explanation, Part, Party, Shown};
pub use finding::{Because, Finding, Loss, Proof, Step};
pub use history::{Access, Clock, History, Key, List, Span, Start, Status, TxnId, Version};
pub use judge::{Judgement, Unjudgeable, judge, judge_to, judge_while};
pub use level::{Level, UnknownLevel};
pub use phenomenon::{Phenomenon, Reach};
pub use verify::{Doubt, verify};

pub use crate::micro_op::WAIT;
