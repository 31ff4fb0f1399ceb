//! Searches every interleaving of a small cluster: all orders in which messages arrive, timers expire, and nodes die and come back.
//!
//! Random runs find bugs, but cannot show that there is none. For a few nodes and operations, this crate can, up to the [`Bounds`].

mod bounds;
mod client;
mod client_history;
mod clock;
mod deepening;
mod explored;
mod fingerprint;
mod host;
mod initial_state;
mod interner;
mod judge;
mod kind;
mod packet;
mod plan;
mod reaction;
mod script;
mod search;
mod state_table;
mod stimulus;

pub use bounds::Bounds;
pub use deepening::detect;
pub use explored::Explored;
pub use initial_state::StartingPoint;
pub use plan::{Plan, SearchGoal};
pub use search::{End, Found};
