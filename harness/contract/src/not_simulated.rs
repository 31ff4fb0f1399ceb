//! The end of a run that only the real world can do.

use std::io;

/// The error of a run in which a program did something that cannot be simulated.
#[derive(Debug, thiserror::Error)]
#[error("{0}; test this system with --world real")]
pub struct NotSimulated(pub String);

impl NotSimulated {
    /// Whether `error` is of this type.
    pub fn caused(error: &io::Error) -> bool {
        error.get_ref().is_some_and(|inner| inner.is::<Self>())
    }
}
