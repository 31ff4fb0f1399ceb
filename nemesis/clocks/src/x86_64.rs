//! Traces a program, and replaces the code with which it reads the time.

mod code;
mod filter;
mod injection;
mod memory;
mod program;
mod reading;
mod timeout;
mod tracee;
mod tracer;
mod vdso;
mod wait;
mod waits;

pub(crate) use program::spawn;
