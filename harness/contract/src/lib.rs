//! The contract between tribunal and a system on trial.
//!
//! A [`System`] says which nodes take part, which command starts each of them, and how clients reach them. A [`Witness`] reads the nodes'
//! event logs, so that the nemesis knows the primary even while the network is cut. A [`World`] is the place where a trial happens.
//!
//! Nothing here imports a simulator or names a system of ours: ours are in `adapters`.

mod broken;
pub mod chance;
pub mod client;
pub mod conditions;
pub mod copies;
pub mod delivery;
pub mod event_log;
pub mod examination;
mod flaw_trial;
pub mod membership;
pub mod message;
pub mod oracle;
pub mod place;
pub mod simulation;
pub mod system;
pub mod testimony;
pub mod witness;
pub mod world;

pub use broken::BrokenProgram;
pub use client::{Client, Clients, ClientsConfig, Lifetime, Locks, MALFORMED_REPLY, Object, Pause};
pub use conditions::Conditions;
pub use copies::Copies;
pub use delivery::Delivery;
pub use flaw_trial::FlawTrial;
pub use membership::{Administration, Administrator, Group};
pub use message::{Framed, Message, MessageTotals};
pub use place::{NodeOptions, Place};
pub use record::crash::error_line;
pub use simulation::{Recording, SimConfig, Simulation};
pub use system::{Addresses, FlawNote, NodeProgram, OwnNode, Setting, System};
pub use witness::{Health, LogWitness, Observing, Witness};
pub use world::World;
