//! Explains what happened in a run to people who have never seen the bug.
//!
//! A [`Run`] is a record with the nodes' event logs, from a directory or from memory. From it come the [`story`] (cause first, then what
//! clients saw of it), which the terminal, the page, `results.json` and JUnit files all show in the same words, and the page itself.
//!
//! This crate knows only records, so it works for old runs and for any system. It judges nothing.
#![cfg_attr(not(feature = "terminal"), expect(dead_code, reason = "some of it is only for the command line"))]

#[cfg(feature = "terminal")]
mod campaign;
#[cfg(feature = "terminal")]
pub mod campaign_history;
pub mod causality;
pub mod clues;
#[cfg(feature = "terminal")]
pub mod crash_test;
#[cfg(feature = "terminal")]
mod directory;
mod event;
mod exit_message;
mod explanation;
#[cfg(feature = "terminal")]
pub mod index;
mod messages;
pub mod node_log;
pub mod page;
pub mod power_losses;
#[cfg(feature = "terminal")]
pub mod progress_bar;
pub mod run;
pub mod services;
#[cfg(feature = "terminal")]
pub mod shrink;
pub mod story;
#[cfg(feature = "terminal")]
pub mod summary;
#[cfg(feature = "terminal")]
pub mod terminal;
mod test_commands;
#[cfg(feature = "terminal")]
pub mod timeline;
pub mod wording;

#[cfg(feature = "terminal")]
pub use index::Index;
pub use page::page;
pub use run::Run;
#[cfg(feature = "terminal")]
pub use timeline::{Selection, Timeline};
