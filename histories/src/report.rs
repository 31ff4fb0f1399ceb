//! Shows the evidence for an anomaly as a timeline in the terminal ([`text`]): the operations that prove it, those around them, and the
//! faults at that time.
//!
//! This crate does not know faults: the caller passes them as plain [`Band`]s.

pub mod scene;
pub mod text;

pub use scene::{Band, Scene, describe};
