//! The settings that a user gives, and the systems that they can name.

pub mod as_processes;
pub(crate) mod registry;
pub mod settings;
