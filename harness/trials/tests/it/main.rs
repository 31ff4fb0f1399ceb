//! The interpreter, its record, and simulated trials.

mod event_logs;
mod interpreter;
mod record;
mod run_log;
mod script;
mod stage;
