//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `report`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `report::progress_bar`")]
    pub mod gauge {
        pub use crate::progress_bar::ProgressMode;

        #[doc(hidden)]
        #[deprecated(note = "use `report::progress_bar::ProgressDisplay`")]
        pub use crate::progress_bar::ProgressDisplay as Gauge;
    }
}

impl crate::Run {
    /// The former name of `in_progress`.
    #[doc(hidden)]
    #[deprecated(note = "use `in_progress`")]
    pub fn going_on(self) -> Self {
        self.in_progress()
    }
}
