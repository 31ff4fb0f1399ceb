//! Tests of the crate's public interface.

mod agreement;
#[cfg(feature = "archives")]
mod archives;
mod claims;
mod cross_check;
mod edn;
mod eventual;
mod exactly_once;
mod explanations;
mod files;
mod generate;
mod hostile;
mod jepsen_forms;
mod journal;
mod judge;
mod kafka;
mod late_values;
mod limits;
mod locks;
mod log;
mod long_history;
mod mutations;
mod oracle;
mod own_model;
mod own_model_sequential;
mod proofs;
mod queues;
mod recorded_forms;
mod script;
mod seconds;
mod sequential;
mod tally;
mod transactions;
mod verify;
mod work_list;
