//! Searches every interleaving of a small cluster: all orders in which messages arrive, timers run out, and nodes die and come back.
//!
//! Random runs find bugs, but cannot show that there is none. For a few nodes and operations, this crate can, up to the [`Bounds`].

mod atlas;
mod bounds;
mod caller;
mod cause;
mod clock;
mod collection;
mod explored;
mod fingerprint;
mod host;
mod judge;
mod kind;
mod ladder;
mod opening;
mod packet;
mod plan;
mod reaction;
mod script;
mod search;
mod story;

pub use bounds::Bounds;
pub use explored::Explored;
pub use ladder::detect;
pub use opening::Past;
pub use plan::{Plan, Question};
pub use search::{End, Found};
