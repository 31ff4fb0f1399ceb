//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `tribunal`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::summary`")]
    pub mod screen {
        pub use crate::summary::verdict;
    }
}

/// Re-exported by `tribunal::cli`.
pub(crate) mod in_cli {
    /// The former name of [`crate::cli::CliError`].
    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::CliError`")]
    pub type Refusal = crate::cli::CliError;

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::history::check`")]
    pub mod check {
        pub use crate::cli::history::check::CheckArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::manual::completions`")]
    pub mod completions {
        pub use crate::cli::manual::completions::CompletionsArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::history::convert`")]
    pub mod convert {
        pub use crate::cli::history::convert::ConvertArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::setup::doctor`")]
    #[cfg(target_os = "linux")]
    pub mod doctor {
        pub use crate::cli::setup::doctor::DoctorArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::manual::help`")]
    pub mod help {
        pub use crate::cli::manual::help::HelpArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::setup::init`")]
    pub mod init {
        pub use crate::cli::setup::init::InitArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::stored::inspect`")]
    pub mod inspect {
        pub use crate::cli::stored::inspect::InspectArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::setup::list`")]
    pub mod list {
        pub use crate::cli::setup::list::ListArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::manual::man`")]
    pub mod man {
        pub use crate::cli::manual::man::ManArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::error`")]
    pub mod refusal {

        /// The former name of [`crate::cli::error::CliError`].
        #[doc(hidden)]
        #[deprecated(note = "use `tribunal::cli::error::CliError`")]
        pub type Refusal = crate::cli::error::CliError;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::stored::replay`")]
    pub mod replay {
        pub use crate::cli::stored::replay::ReplayArgs;
    }

    #[cfg(feature = "serve")]
    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::stored::serve`")]
    pub mod serve {
        pub use crate::cli::stored::serve::ServeArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::stored::shrink`")]
    pub mod shrink {
        pub use crate::cli::stored::shrink::ShrinkArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::stored::tidy`")]
    pub mod tidy {
        pub use crate::cli::stored::tidy::TidyArgs;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::setup::try_system`")]
    #[cfg(target_os = "linux")]
    pub mod try_system {
        pub use crate::cli::setup::try_system::{TryArgs, TryInsideArgs};
    }

    #[doc(hidden)]
    #[deprecated(note = "use `tribunal::cli::history::verify`")]
    pub mod verify {
        pub use crate::cli::history::verify::VerifyArgs;
    }
}
