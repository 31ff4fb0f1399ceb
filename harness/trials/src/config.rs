//! The settings that a user gives, and the systems that they can name. The test that follows from them is re-exported from `engine`.

pub mod as_processes;
pub(crate) mod registry;
pub mod settings;

pub use engine::config::*;
