//! The interpreter, its record, and simulated runs.

mod event_logs;
mod interpreter;
mod mock_world;
mod record;
mod run_log;
mod script;
