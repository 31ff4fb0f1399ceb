//! Turns the packets of a run into messages that people can read: `AppendEntries term=3 prev=7`.
//!
//! 1. `streams` puts the packets of each TCP connection in order, and knows when each byte was sent and when it arrived.
//! 2. `protocols` recognises the protocol of a stream by its bytes, and splits the stream into messages.
//! 3. `payload` decodes the body of a message, and the bodies within that.
//! 4. `content` names the message and writes its fields as text, without the `secrets`.
//!
//! Real and simulated runs both provide IP packets, so they share all of this. A system on trial writes these bytes: every parser
//! has a limit of size and depth, and what none of them recognises is shown as its printable text. This crate reads no file and
//! knows no run.

mod capture;
mod content;
mod decoded;
mod needle;
mod payload;
mod pcap;
mod protobuf;
mod protocols;
pub mod resp;
mod streams;

pub use capture::{Capture, Packet};
pub use decoded::{Channel, Decoded, Decoding, KnownMessage, KnownProtocol};
pub use needle::Needle;
pub use protobuf::schema::{Schema, SchemaError};
