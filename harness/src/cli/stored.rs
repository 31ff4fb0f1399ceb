//! The commands that work on stored runs: `inspect`, `replay`, `shrink`, `serve` and `tidy`.

pub mod inspect;
pub mod replay;
#[cfg(feature = "serve")]
pub mod serve;
pub mod shrink;
pub mod tidy;
