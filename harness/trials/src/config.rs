//! What to run: the settings that a user gives, and the test and schedule that each seed derives from them.

pub mod case;
pub mod consistency;
pub mod fail_fast;
mod field_names;
#[cfg(feature = "processes")]
mod legacy_kills;
#[cfg(feature = "processes")]
pub(crate) mod registry;
#[cfg(feature = "processes")]
pub mod settings;
pub mod swarm;
pub(crate) mod system_name;
pub mod template;
pub mod test;
pub mod test_file;
