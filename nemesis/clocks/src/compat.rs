//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `clocks`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `clocks::exit_like`")]
    pub use crate::exit_like as end_like;
}
