//! TCP and UDP between hosts, without the kernel's, whose timers run in real time.

mod link;
mod packet;
mod socket;
mod stack;
mod stream;

pub use link::{Hold, LinkConditions, Traffic};
pub(crate) use link::{LATENCY_MIN, Network};
pub(crate) use socket::{Family, Protocol, SocketOption, SocketRef};
pub(crate) use stack::{Connecting, Stack};
