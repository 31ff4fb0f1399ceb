//! Flaws that a campaign must find.

use serde::{Deserialize, Serialize};
use trials::Registry;
use trials::config::settings::SettingsError;

/// A flaw that the campaign must find, to show that it can find bugs at all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Canary {
    pub system: String,
    pub flaw: String,
    /// Maximum number of runs until it is found.
    #[serde(default = "within")]
    pub within: u64,
    /// Maximum number of runs until clients see it, too. 0 ends the search once it is found.
    #[serde(default)]
    pub clients_within: u64,
    /// The first seed, relative to that of the campaign.
    #[serde(default)]
    pub start: u64,
}

impl Canary {
    /// Checks that `registry` has the system, and the system has the flaw.
    pub(crate) fn check(&self, registry: &Registry) -> Result<(), SettingsError> {
        let system = registry
            .look_up(&self.system.as_str().into())
            .map_err(|error| SettingsError::new("system", &error))?;
        let flaws: Vec<&str> = system.flaws().iter().map(|flaw| flaw.name).collect();
        if !flaws.contains(&self.flaw.as_str()) {
            let reason = format!("{system} has no flaw {:?}; `tribunal list flaws` lists them", self.flaw);
            return Err(SettingsError::new("flaw", &reason));
        }
        if self.within == 0 {
            return Err(SettingsError::new("within", &"\"within\" must be at least 1"));
        }
        Ok(())
    }
}

const fn within() -> u64 {
    1_000
}
