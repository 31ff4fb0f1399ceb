//! The settings that a user gives, and the systems that they can name. The test that follows from them is re-exported from `engine`.

pub mod as_processes;
pub(crate) mod registry;
pub mod settings;

pub use engine::config::*;

/// The settings of one run.
pub mod test {
    pub use build_info::{COMMIT, VERSION_AND_COMMIT};
    pub use engine::config::test::*;
}
