//! What to run: a test and its schedule, and how each seed derives them from a template.

pub mod case;
pub mod consistency;
pub mod fail_fast;
pub mod field_names;
mod legacy_kills;
pub mod swarm;
pub(crate) mod system_name;
pub mod template;
pub mod test;
pub mod test_file;
