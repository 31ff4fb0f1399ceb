//! `tribunal detect`: the earlier name of `tribunal campaign` with a flaw.

use clap::Args;
use engine::SystemName;
use record::text::quantity::Count;
use trials::Registry;

use super::CliError;
use super::campaign::{CampaignArgs, STARTS_MAX};
use super::warning::no_effect;

/// Which flaws to search for.
#[derive(Debug, Args)]
pub struct DetectArgs {
    #[arg(long)]
    system: SystemName,
    /// [default: all of the system]
    #[arg(long)]
    flaw: Option<String>,
    /// Number of searches for each flaw
    #[arg(long, default_value = "1", alias = "starts")]
    repetitions: Count<STARTS_MAX>,
    /// Ignored: every search also runs the system without the flaw
    #[arg(long)]
    correct: Option<u64>,
}

impl DetectArgs {
    /// Runs the campaign.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        if self.correct.is_some() {
            no_effect("correct", "any more: every search also runs the system without the flaw");
        }
        CampaignArgs::for_flaws(&self.system, self.flaw, self.repetitions).execute(registry)
    }
}
