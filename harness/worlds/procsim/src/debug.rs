//! Looks inside the programs of a simulation while they are stopped: their stacks, their memory, and programs that run beside them.
//!
//! A [`Breakpoint`] stops a simulation without changing anything before it. What follows is no longer the recorded run, and is meant to
//! be thrown away. Memory and files of programs are input like any other: what cannot be parsed is left out.

mod address_space;
pub(crate) mod breakpoint;
pub(crate) mod call_details;
pub(crate) mod core_file;
pub(crate) mod goroutines;
pub(crate) mod threads;
mod unwind;

use std::io;
use std::path::PathBuf;

use binaries::printable;
use nix::sys::signal::{SigSet, Signal};

pub(crate) use address_space::Modules;
pub use breakpoint::{Breakpoint, Cause, Ending};
pub use core_file::CoreFile;
pub use goroutines::Goroutine;
pub use threads::{Frame, Stack};

/// A process of a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessInfo {
    /// As the programs of the host see it.
    pub id: i32,
    pub parent: i32,
    pub name: String,
    /// Whether it is the first program of the host.
    pub is_first: bool,
    pub threads: usize,
    /// Its directory in the machine's `/proc`.
    pub directory: PathBuf,
}

/// The standard streams of a guest: a program that is started on a host that runs already.
pub trait Console {
    /// The guest waits for input. Virtual time stands still until this returns. No bytes mean the end of the input.
    fn read(&mut self) -> io::Result<Vec<u8>>;

    /// The guest has written to its standard output.
    fn write_output(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// The guest has written to its standard error.
    fn write_error(&mut self, bytes: &[u8]) -> io::Result<()>;
}

/// From now on, Ctrl-C does not reach the calling thread. It still reaches a debugger that the thread starts.
pub fn block_interrupts() -> io::Result<()> {
    Ok(SigSet::from(Signal::SIGINT).thread_block()?)
}
