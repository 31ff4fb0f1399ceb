//! Public names of earlier versions.

/// The command that runs a node of a built-in or external system.
#[doc(hidden)]
#[deprecated(note = "use `node_command` of the crate `trials`, which takes a registry")]
pub mod command {
    use clap::Subcommand;
    pub use worlds::node_args::{NodeConfigArgs as PlaceArgs, NodeError, log_to_stderr};

    /// The words after `tribunal node`.
    #[derive(Debug, Subcommand)]
    pub enum NodeCommand {
        /// A node of a system that is part of this program
        Own {
            /// Name of the system
            system: String,
            #[command(flatten)]
            place: PlaceArgs,
        },
        /// A node of a system that a manifest describes
        #[cfg(target_os = "linux")]
        Foreign {
            /// Path of the manifest
            #[arg(long)]
            manifest: std::path::PathBuf,
            #[command(flatten)]
            place: PlaceArgs,
        },
        /// The earlier name of `own vr`
        #[command(hide = true)]
        Vr(PlaceArgs),
    }

    impl NodeCommand {
        /// Runs the node until it receives a signal to stop. Returns the exit code.
        pub fn run(self) -> Result<u8, NodeError> {
            match self {
                Self::Vr(place) => Self::Own { system: "vr".to_owned(), place }.run(),
                Self::Own { system: name, place } => {
                    let system = crate::builtin_systems().into_iter().find(|system| system.name() == name);
                    let system = system.ok_or(NodeError::System(name))?;
                    log_to_stderr();
                    system.serve(place.name, &place.checked()?)?;
                    Ok(0)
                }
                #[cfg(target_os = "linux")]
                Self::Foreign { manifest, place } => {
                    Ok(foreign::node::run(&manifest, place.name, &place.checked()?)?)
                }
            }
        }
    }
}

/// Re-exported by `adapters`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `adapters::Builtin`")]
    pub use crate::Builtin as Own;

    #[doc(hidden)]
    #[deprecated(note = "use `adapters::BuiltinNode`")]
    pub use crate::BuiltinNode as OwnNode;

    #[doc(hidden)]
    #[deprecated(note = "use `adapters::BuiltinSystem`")]
    pub use crate::BuiltinSystem as OwnSystem;

    #[doc(hidden)]
    #[deprecated(note = "use `adapters::builtin`")]
    pub mod own {
        pub use crate::builtin::replicas_in_turn;

        #[doc(hidden)]
        #[deprecated(note = "use `adapters::builtin::Builtin`")]
        pub use crate::builtin::Builtin as Own;
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `builtin_systems`")]
    pub use crate::builtin_systems as own_systems;
}

/// Re-exported by `adapters::paxos`.
pub(crate) mod in_paxos {
    #[doc(hidden)]
    #[deprecated(note = "use `adapters::paxos::PaxosObserver`")]
    pub use crate::paxos::PaxosObserver as PaxosWitness;
}

/// Re-exported by `adapters::pb`.
pub(crate) mod in_pb {
    /// The former name of [`crate::pb::PbObserver`].
    #[doc(hidden)]
    #[deprecated(note = "use `adapters::pb::PbObserver`")]
    pub type PbWitness = crate::pb::PbObserver;
}

/// Re-exported by `adapters::rsm`.
pub(crate) mod in_rsm {
    /// The former name of [`crate::rsm::RsmObserver`].
    #[doc(hidden)]
    #[deprecated(note = "use `adapters::rsm::RsmObserver`")]
    pub type RsmWitness = crate::rsm::RsmObserver;
}

/// Re-exported by `adapters::vr`.
pub(crate) mod in_vr {
    #[doc(hidden)]
    #[deprecated(note = "use `adapters::vr::VrObserver`")]
    pub use crate::vr::VrObserver as VrWitness;
}
