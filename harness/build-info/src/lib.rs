//! The commit from which this program was built.
//!
//! Cargo rebuilds this crate and its dependents after each commit, so only crates at the top depend on it.

/// The commit this program was built from; `unknown` outside a checkout.
pub const COMMIT: &str = env!("TRIBUNAL_COMMIT");

/// The version and the commit, as `tribunal --version` prints them.
pub const VERSION_AND_COMMIT: &str =
    concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("TRIBUNAL_COMMIT"), ")");
