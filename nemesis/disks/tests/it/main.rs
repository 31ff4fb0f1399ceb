//! Tests of the pure part.
#![cfg(target_os = "linux")]
#![expect(clippy::unwrap_used, reason = "a test that cannot continue has failed")]

mod file_systems;
mod groups;
mod import;
mod invariants;
mod losses;
mod model;
mod specification;
