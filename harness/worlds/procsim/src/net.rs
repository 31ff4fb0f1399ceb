//! TCP and UDP between hosts, without the kernel's, whose timers run in real time.

mod capture;
mod end;
mod link;
mod liveness;
mod options;
mod packet;
mod socket;
mod stack;
mod status;
mod stream;
mod table;

pub(crate) use capture::Capture;
pub use capture::{CapturedPacket, PacketKind};
pub use link::{Hold, LinkConditions, LinkProbe, Traffic};
pub(crate) use link::{LATENCY_MIN, Network};
pub(crate) use options::SocketOption;
pub(crate) use packet::{Header, Packet};
pub(crate) use socket::{Family, Phase, Protocol, SocketRef};
pub(crate) use stack::{Connecting, Stack};
