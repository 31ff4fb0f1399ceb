//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `explorer`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `explorer::StartingPoint`")]
    pub use crate::StartingPoint as Past;

    #[doc(hidden)]
    #[deprecated(note = "use `explorer::SearchGoal`")]
    pub use crate::SearchGoal as Question;
}
