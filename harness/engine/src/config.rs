//! What to run: a test and its schedule, and how each seed derives them from a template.

pub mod case;
pub mod fail_fast;
pub mod field_names;
pub mod migrate;
pub mod swarm;
pub(crate) mod system_name;
pub mod template;
pub mod test;
pub mod test_file;
