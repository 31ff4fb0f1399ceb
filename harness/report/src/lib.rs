//! Explains what happened in a run to people who have never seen the bug.
//!
//! A [`Run`] is a record with the nodes' event logs, from a directory or from memory. From it come the [`story`] (cause first, then what
//! clients saw of it), which the terminal, the page, `results.json` and JUnit files all show in the same words, and the page itself.
//!
//! This crate knows only records, so it works for old runs and for any system. It judges nothing.

mod campaign;
mod compat;
pub mod crash_test;
mod event;
mod explanation;
mod folder;
pub mod index;
mod legacy_clock;
pub mod node_log;
pub mod page;
pub mod power_losses;
pub mod progress_bar;
pub mod run;
pub mod story;
pub mod terminal;
pub mod timeline;
pub mod wording;

pub use index::Index;
pub use page::page;
pub use run::Run;
pub use timeline::{Selection, Timeline};

#[doc(hidden)]
pub use crate::compat::in_root::*;
