//! Tries the smaller cases that the shrinker of `engine` proposes, several runs of processes at a time.

mod attempts;
mod jobs;

pub use attempts::{Attempts, Repeated};
pub use engine::shrink::{End, Reproducer, Shrinker, Shrunk};
pub use jobs::Jobs;
pub(crate) use jobs::run_directory;

#[doc(hidden)]
pub use crate::compat::in_shrink::*;
