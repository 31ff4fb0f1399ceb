//! Why a simulation cannot go on.

use std::io;

/// Why a simulation cannot go on. None of these is a fault of the programs in it.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A program did something that cannot be simulated.
    #[error("{program} on {host} {obstacle}")]
    Program { host: String, program: String, obstacle: Obstacle },
    #[error("the simulation was interrupted")]
    Interrupted,
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// What cannot be simulated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("made a system call that the simulation does not support: {0}")]
    Unsupported(String),
    #[error("kept running without a system call after {0}, in a long computation or a spin loop")]
    Spin(String),
    #[error("blocked in the kernel in {0}")]
    Hang(String),
    #[error("overwrote the page that it shares with the simulation")]
    Overwrite,
}

/// Why a step did not end as its handler intended.
#[derive(Debug)]
pub(crate) enum StepError {
    /// The system call fails. Only the program learns of it.
    Errno(nix::errno::Errno),
    Obstacle(Obstacle),
    /// The simulation was interrupted while the thread computed.
    Interrupted,
    /// One of the simulation's own system calls failed.
    Io(io::Error),
}

impl StepError {
    pub(crate) fn unsupported(call: impl Into<String>) -> Self {
        Self::Obstacle(Obstacle::Unsupported(call.into()))
    }
}

impl From<nix::errno::Errno> for StepError {
    fn from(errno: nix::errno::Errno) -> Self {
        Self::Errno(errno)
    }
}

impl From<io::Error> for StepError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<rustix::io::Errno> for StepError {
    fn from(errno: rustix::io::Errno) -> Self {
        Self::Io(errno.into())
    }
}
