//! Why a crash test ends without a verdict on the engine.

use std::io;

use record::results::Cause;

/// Why a crash test ends without a verdict on the engine.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Abort {
    /// A command of the user does not work even without a crash.
    #[error("{0}")]
    Broken(String),
    /// There is nothing to test.
    #[error("{0}")]
    Vacuous(String),
    #[error("the test was interrupted")]
    Interrupted,
    #[error(transparent)]
    Harness(#[from] io::Error),
}

impl Abort {
    pub(crate) const fn cause(&self) -> Cause {
        match self {
            Self::Broken(_) => Cause::BrokenProgram,
            Self::Vacuous(_) => Cause::Vacuous,
            Self::Interrupted => Cause::Interrupted,
            Self::Harness(_) => Cause::Harness,
        }
    }
}
