//! Numbers, durations and quoted strings, as users write and read them.

pub(crate) mod counted;
pub mod duration;
mod numbers;
pub mod pace;
pub mod quantity;
pub mod quoting;

pub use numbers::{without_numbers, wording};
