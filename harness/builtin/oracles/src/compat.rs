//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `oracles`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `oracles::LogFileChecker`")]
    pub use crate::LogFileChecker as FromLines;
}
