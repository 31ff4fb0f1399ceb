//! The contract between tribunal and a system under test.
//!
//! A [`System`] says which nodes take part, and a [`ProcessSystem`] which command starts each of them and how clients reach them. A [`ClusterObserver`] reads the
//! nodes' event logs, so that the nemesis knows the primary even while the network is cut. A [`World`] is where a run takes place.
//!
//! Nothing here imports a simulator or names a built-in system: those are in `adapters`.

mod broken_program;
pub mod client;
pub mod conditions;
pub mod delivery;
pub mod event_log;
mod flaw_settings;
pub mod json;
pub mod line_protocol;
pub mod log_checker;
pub mod membership;
pub mod message;
pub mod node_config;
mod not_simulated;
pub mod observations;
pub mod observer;
pub mod oracle;
mod os;
pub mod process_system;
pub mod program_files;
pub mod replica_states;
pub mod rng;
pub mod shell;
pub mod simulation;
pub mod system;
pub mod test_commands;
pub mod user_file;
pub mod world;

pub use broken_program::BrokenProgram;
pub use client::{Client, Clients, ClientsConfig, Lifetime, Locks, MALFORMED_REPLY, Object, Pause};
pub use conditions::Conditions;
pub use delivery::Delivery;
pub use flaw_settings::FlawSettings;
pub use membership::{Administration, Administrator};
pub use message::{Framed, MessageTotals};
pub use node_config::{NodeConfig, NodeOptions};
pub use not_simulated::NotSimulated;
pub use observer::{EventObserver, LogObserver};
pub use process_system::{ManifestCommand, ProcessSystem};
pub use replica_states::ReplicaStates;
pub use simulation::{Recording, SimConfig, SimulatedSystem, Simulation};
pub use system::{Addresses, BuiltinNode, ClusterConfig, FlawNote, NodeProgram, System};
pub use world::World;
