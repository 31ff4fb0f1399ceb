//! `tribunal tidy`: frees disk space in a store.

use std::path::PathBuf;

use bytesize::ByteSize;
use clap::Args;
use record::counted;
use record::exit_code::VALID;
use record::store::tidy::{Extent, tidy};
use record::text::quoting;
use report::terminal;
use serde_json::json;

use crate::cli::output::json::JsonArg;
use crate::cli::{CliError, memory};

/// Which store, and how large it may be.
#[derive(Debug, Args)]
#[command(
    after_help = "First the data directories of databases are removed, then valid runs, then searches and campaigns, the oldest first.\n\
                  Single runs that failed, the runs of open findings and undiagnosed failures, the latest run of each kind, the latest search or campaign,\n\
                  and files that you added stay.\n\n\
                  Example: tribunal tidy --to 2GB"
)]
pub struct TidyArgs {
    /// Where runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    /// The size to which the store is reduced
    #[arg(long, default_value = "1GB", value_parser = parse_size)]
    to: u64,
    #[command(flatten)]
    json: JsonArg,
}

impl TidyArgs {
    /// Removes old files, and says how many.
    pub fn execute(self) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        if !self.store.is_dir() {
            return Err(CliError::arguments(format!("there is no store {}", quoting::path(&self.store))));
        }
        let tidied = tidy(&self.store, self.to, Extent::ValidRuns).map_err(CliError::harness)?;
        let size = |bytes: u64| ByteSize::b(bytes).display().si().to_string();
        terminal::print(&format!(
            "removed   {}: {}, {}, and the data directories of {}\n{} now has {}\n",
            size(tidied.bytes_removed),
            counted(tidied.runs as u64, "valid run"),
            counted(tidied.campaigns as u64, "campaign"),
            counted(tidied.data as u64, "run"),
            quoting::path(&self.store),
            size(tidied.bytes_left()),
        ))?;
        self.json.print(&json!({
            "runs_removed": tidied.runs,
            "campaigns_removed": tidied.campaigns,
            "bytes_removed": tidied.bytes_removed,
            "bytes_left": tidied.bytes_left(),
        }))?;
        Ok(VALID)
    }
}

/// A bare `2` would mean two bytes, and remove all that may be removed.
fn parse_size(text: &str) -> Result<u64, &'static str> {
    let has_unit = text.trim_end().ends_with(char::is_alphabetic);
    match memory::parse(text) {
        Ok(bytes) if has_unit => Ok(bytes),
        Ok(_) | Err(_) => Err("a size is a number with a unit, such as 2GB or 500MB"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_needs_a_unit() {
        assert_eq!(
            ["2GB", "1B", "2", "2.5"].map(|text| parse_size(text).ok()),
            [Some(2_000_000_000), Some(1), None, None]
        );
    }
}
