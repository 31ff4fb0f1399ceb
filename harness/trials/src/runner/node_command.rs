//! The command that runs a node. [`contract::NodeConfig::arguments`] writes it.

use clap::Subcommand;
use real_world::node_args::{NodeConfigArgs, NodeError, log_to_stderr};

use crate::Registry;

/// The arguments after `tribunal node`.
#[derive(Debug, Subcommand)]
pub enum NodeCommand {
    /// A node of a built-in system
    Own {
        /// Name of the system
        system: String,
        #[command(flatten)]
        config: NodeConfigArgs,
    },
    /// A node of a system that a manifest describes
    #[cfg(target_os = "linux")]
    Foreign {
        /// Path of the manifest
        #[arg(long)]
        manifest: std::path::PathBuf,
        #[command(flatten)]
        config: NodeConfigArgs,
    },
}

impl NodeCommand {
    /// Runs the node until it receives a signal to stop. Returns the exit code.
    pub fn run(self, registry: &Registry) -> Result<u8, NodeError> {
        match self {
            Self::Own { system: name, config } => {
                let system = registry.compiled(&name).ok_or(NodeError::System(name))?;
                log_to_stderr();
                system.serve(config.name, &config.checked()?)?;
                Ok(0)
            }
            #[cfg(target_os = "linux")]
            Self::Foreign { manifest, config } => {
                Ok(foreign::node::run(&manifest, config.name, &config.checked()?)?)
            }
        }
    }
}
