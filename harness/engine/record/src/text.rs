//! Numbers, durations and quoted strings, as users write and read them.

pub(crate) mod counted;
pub mod duration;
pub mod quantity;
pub mod quoting;
