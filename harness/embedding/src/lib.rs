//! Tests your replication protocol from an ordinary Rust test.
//!
//! You write a node as a sans-IO state machine. This crate simulates hundreds of clusters of it under partitions, pauses, kills and
//! disturbed messages, and checks that the answers are linearizable. When a run fails, it is shrunk, and the test panics with its story.
//!
//! ```toml
//! [dev-dependencies]
//! tribunal-test = { version = "0.1", default-features = false }
//!
//! [profile.test]
//! opt-level = 1
//! debug = false
//! lto = "off"
//! ```
//!
//! # Example: a service that hands out ids
//!
//! An [`Operation`] is what clients ask for, and a [`Model`] says which answers are right. A [`Protocol`] handles requests, messages and
//! timeouts, and acts only through [`Io`]. This one has a bug: it answers before it stores.
//!
//! ```should_panic
//! use serde::{Deserialize, Serialize};
//! use tribunal_test::{ClientTable, Io, Model, NodeId, Operation, Protocol, Request, TestPlan, Workload};
//!
//! #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
//! enum IdOp {
//!     Next,
//! }
//!
//! impl Operation for IdOp {
//!     type Answer = u64;
//! }
//!
//! /// Ids count up from 1.
//! struct Ids;
//!
//! impl Model for Ids {
//!     type Input = IdOp;
//!     type Output = u64;
//!     type State = u64;
//!
//!     fn init(&self) -> u64 {
//!         0
//!     }
//!
//!     fn step(&self, last: &mut u64, _: &IdOp, answer: Option<&u64>) -> bool {
//!         *last += 1;
//!         answer.is_none_or(|id| id == last)
//!     }
//! }
//!
//! #[derive(Debug, Clone, Default, Serialize, Deserialize)]
//! struct Server {
//!     last: u64,
//!     /// Clients retry, and a retry must get the same id.
//!     clients: ClientTable<u64>,
//! }
//!
//! impl Protocol<IdOp> for Server {
//!     type Message = ();
//!     type Record = Self;
//!     type Timer = ();
//!
//!     const NAME: &'static str = "ids";
//!
//!     fn start(mut records: Vec<Self>, _: &mut Io<'_, Self, IdOp>) -> Self {
//!         records.pop().unwrap_or_default()
//!     }
//!
//!     fn on_request(&mut self, request: Request<IdOp>, io: &mut Io<'_, Self, IdOp>) {
//!         let next = |_: &IdOp| {
//!             self.last += 1;
//!             self.last
//!         };
//!         if let Some(id) = self.clients.apply(&request, next) {
//!             io.answer(&request, id);
//!             io.replace_records(vec![self.clone()]);
//!         }
//!     }
//!
//!     fn on_message(&mut self, _: NodeId, (): (), _: &mut Io<'_, Self, IdOp>) {}
//!
//!     fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self, IdOp>) {}
//! }
//!
//! let workload = Workload::of_model(Ids, |_| IdOp::Next, &[IdOp::Next]);
//! let faults = tribunal_test::Faults::Families(vec![tribunal_test::Family::Kill]);
//! TestPlan { nodes: Some(1), faults, ..TestPlan::new(workload) }.check::<Server>();
//! ```
//!
//! The story says that an id was handed out twice, and that the node crashed after it had answered and before it had stored. Effects
//! happen in the order in which the node asks for them, so swapping the two calls fixes it.
//!
//! # Going further
//!
//! * Nodes talk with [`Io::send`] and keep time with [`Io::arm`]. If they elect a leader, [`Io::lead`] lets faults aim at it.
//! * A key-value store needs no model: use the default operation [`Op`], the state machine [`Store`] and [`Workload::builtin`].
//! * [`Io::decide`], [`Protocol::check_invariants`] and [`Protocol::SOMETIMES`] check what clients cannot see.
//! * [`Links::Ordered`] is for libraries that assume TCP, and [`Protocol::CHANGES_MEMBERS`] tests reconfiguration.
//! * [`TestPlan`] chooses the [`Faults`], and [`TestPlan::check_with`] passes a configuration to the nodes.
//! * With the default features, `run` turns a protocol into a program that also tests it as real processes.
//! * To judge a history that you have recorded yourself, with threads, turmoil or madsim, use [`histories`].

mod client_table;
mod clients;
mod connections;
mod decisions;
mod draw;
mod event;
mod excerpt;
mod explanation;
mod hosted;
mod inspector;
mod installed;
mod io;
mod log_capture;
mod model_workload;
mod observer;
mod operation;
mod panics;
mod plan;
#[cfg(feature = "program")]
mod program;
mod protocol;
mod series;
mod setup;
mod store;
mod system;
mod transcript;
mod variants;
mod wire;
mod workload;

pub use client_table::ClientTable;
pub use contract::BuiltinNode;
pub use draw::Draw;
pub use engine::workload::Workload as BuiltinWorkload;
pub use histories::promise::Consistency;
pub use histories::{self, Effect, Model};
pub use installed::real;
pub use io::Io;
pub use nemesis_policy::FaultFamily as Family;
pub use operation::Operation;
pub use plan::{Faults, TestPlan};
#[cfg(feature = "program")]
pub use program::{run, run_service, system};
pub use protocol::{Links, Nodes, Protocol, Request};
pub use record::results::{Results, VerdictKind};
pub use replication::service::RequestNumber;
pub use replication::service::kv::{Access, Answer, Op, Rule};
pub use replication::service::lock;
pub use replication::{ClientId, NodeId, Time};
pub use store::Store;
pub use workload::Workload;
