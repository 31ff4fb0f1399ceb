//! Searches that fit into a test. The nightly workflow runs larger ones.

mod flaws;
mod right;
