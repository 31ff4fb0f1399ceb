//! What to run: the settings that a user gives, and the test and schedule that each seed derives from them.

pub mod case;
pub mod consistency;
pub mod fail_fast;
mod field_names;
mod legacy_kills;
pub(crate) mod registry;
pub mod settings;
pub mod swarm;
pub mod template;
pub mod test;
pub mod test_file;
