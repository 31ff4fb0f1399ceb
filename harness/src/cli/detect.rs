//! `tribunal detect`: the earlier name of `tribunal campaign` with a known bug.

use clap::Args;
use record::text::quantity::Count;
use trials::{Registry, SystemName};

use super::CliError;
use super::campaign::{CampaignArgs, STARTS_MAX};

/// Which bugs to search for.
#[derive(Debug, Args)]
pub struct DetectArgs {
    #[arg(long)]
    system: SystemName,
    /// [default: all of the system]
    #[arg(long)]
    flaw: Option<String>,
    /// Number of searches for each bug
    #[arg(long, default_value = "1")]
    starts: Count<STARTS_MAX>,
    /// Has no meaning any more: every search also tries the system without the bug
    #[arg(long)]
    correct: Option<u64>,
}

impl DetectArgs {
    /// Runs the campaign.
    ///
    /// # Errors
    /// When there is no such system or bug.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        CampaignArgs::for_flaws(&self.system, self.flaw, self.starts).execute(registry)
    }
}
