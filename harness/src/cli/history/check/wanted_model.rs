//! The value of `--model`: what a history is about, or the rules of instance logs.

use std::str::FromStr;

use histories::model::UnknownModel;
use histories::promise::Subject;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum WantedModel {
    History(Subject),
    /// The logs of all nodes of a replicated log.
    Log,
}

impl FromStr for WantedModel {
    type Err = UnknownModel;

    fn from_str(name: &str) -> Result<Self, UnknownModel> {
        if name == "log" {
            return Ok(Self::Log);
        }
        name.parse().map(Self::History)
    }
}
