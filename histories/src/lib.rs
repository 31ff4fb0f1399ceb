#![doc = include_str!("../README.md")]

pub mod assumption;
pub mod bank;
pub mod check;
pub mod checker;
mod cursor;
pub mod etcd;
pub mod format;
pub mod history;
pub mod instance_log;
pub mod journal;
pub mod judge;
pub mod kafka;
mod lookup;
mod micro_op;
pub mod model;
mod names;
pub mod op;
mod parts;
pub mod plain;
pub mod promise;
pub mod proof;
pub mod recorder;
pub mod recording;
pub mod report;
mod shared_sort;
pub mod transactions;
pub mod values;
pub mod verdict;
pub mod verify;

pub use check::{
    Call, CallRecorder, Checked, Evidence, Explanation, Model, NondeterministicModel, PendingCall, PowerSet,
    Violation, WrongEffect, check, check_effects, check_within, explain, explain_sequential,
    explain_sequential_within, explain_within,
};
pub use checker::certificate::Certificate;
pub use checker::exactly_once::ExactlyOnce;
pub use checker::linearizable::Linearizable;
pub use checker::protected_counter::ProtectedCounter;
pub use checker::{Checker, Limits, Report};
pub use history::{History, HistoryError, Operation};
pub use judge::{Judged, judge};
pub use model::ModelName;
pub use model::searchable::Effect;
pub use op::{Completion, Function, Invocation, Key, Outcome, Process};
pub use plain::plain;
pub use promise::Promise;
pub use proof::{Proof, verify};
pub use recorder::Recorder;
pub use recording::{Recording, read, read_from};
pub use verdict::{Anomaly, AnomalyKind, Verdict};
