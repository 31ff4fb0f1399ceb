//! Faults, their targets and schedules, and the scenarios that choose them.
//!
//! All of it is pure: seeded, printable and without a clock. A [`Cluster`] applies the faults. This crate knows the names of nodes, but no
//! protocol.

pub mod action;
pub mod agenda;
pub mod change;
pub mod clock;
pub mod cluster;
pub mod cluster_state;
pub mod crashes;
pub mod damage;
pub mod disk;
mod disturbance;
pub mod effect;
pub mod episode;
pub mod fault;
pub mod grudge;
pub mod in_root;
pub mod layout;
pub mod limit;
pub mod link;
mod listed;
pub mod machine;
pub mod node_files;
mod node_state;
pub mod observer;
pub mod profile;
pub mod reactive;
pub mod renaming;
pub mod resolution;
pub mod roster;
pub mod run_choices;
pub mod runbook;
pub mod safe_open;
pub mod schedule;
mod shuffle_bag;
pub mod span;
pub mod target;
pub mod toml_error;
pub mod trigger;
pub mod unknown_name;

pub use action::{Action, Plan};
pub use agenda::{Agenda, Edge};
pub use change::{Change, MEMBERS_MIN};
pub use clock::Shift;
pub use cluster::{Cluster, OperatorNews, Verification};
pub use cluster_state::ClusterState;
pub use crashes::{CrashPromise, CrashState, Crashes};
pub use damage::{Damage, NodeLoss};
pub use disk::{Ext4, Failure, FileSystem, LinuxFileSystem, Loss, PowerLoss};
pub use disturbance::{Breakage, Disturbance, Fate, Release};
pub use effect::{Effect, Impact};
pub use episode::{Episode, FaultId, Triggers};
pub use fault::{
    ClockFault, ConnectionFault, DiskFault, Families, Fault, FaultFamily, PacketFault, Phase,
    Reconfiguration, ResourceFault, Rollout, Shape, Site, StalledThread,
};
pub use grudge::Grudge;
pub use layout::Layout;
pub use limit::{Limit, Limits};
pub use link::Link;
pub use listed::listed;
pub use node_state::NodeState;
pub use profile::{
    CHURN, COMMON_NODE, KILL_CALLERS, KILL_ONE, LATE_VOTES, NEW_ADDRESS, Nemesis, OUTAGE, PAUSE_CLIENTS,
    PAUSE_ONE, Profile, QUICK_RESTARTS, ROUND, SPLITS, STOP, Selection, TURNS, UNRELIABLE_NETWORK, catalogue,
};
pub use reactive::Reactive;
pub use renaming::Renaming;
pub use resolution::resolve;
pub use roster::Roster;
pub use run_choices::{Branching, FaultPattern, Pacing, RunChoices, StatedChoices};
pub use runbook::Runbook;
pub use schedule::Schedule;
pub use target::Target;
pub use toml_error::TomlError;
pub use trigger::{Event, Occurrence, Trigger, Visibility};
pub use unknown_name::UnknownName;
