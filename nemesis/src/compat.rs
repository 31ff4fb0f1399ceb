//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `nemesis::lab`.
pub(crate) mod in_lab {
    /// The former name of [`crate::lab::Directory`].
    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::Directory`")]
    pub type Folder = crate::lab::Directory;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::program_directories`")]
    pub use crate::lab::program_directories as program_folders;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::probe_all`")]
    pub use crate::lab::probe_all as examine;

    /// The former name of [`crate::lab::NodeFileEvent`].
    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::NodeFileEvent`")]
    pub type FileNotice = crate::lab::NodeFileEvent;

    /// The former name of [`crate::lab::MissingFeature`].
    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::MissingFeature`")]
    pub type Missing = crate::lab::MissingFeature;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::Feature`")]
    pub use crate::lab::Feature as Part;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::CpuWaits`")]
    pub use crate::lab::CpuWaits as ProcessorWaits;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::FeatureUse`")]
    pub use crate::lab::FeatureUse as Use;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::private_mount`")]
    pub use crate::lab::private_mount as entrusted_folder;

    #[doc(hidden)]
    #[deprecated(note = "use `nemesis::lab::safe_open`")]
    pub mod plain {
        pub use crate::lab::safe_open::{open_with, read_begin, read_end};
    }
}

impl crate::lab::Lab {
    /// The former name of `file_events`.
    #[doc(hidden)]
    #[deprecated(note = "use `file_events`")]
    pub fn file_notices(&self) -> Vec<crate::lab::NodeFileEvent> {
        self.file_events()
    }
}
