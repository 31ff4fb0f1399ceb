//! `tribunal inspect`: what happened in a recorded run, in the terminal.

mod json;

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use record::Moment;
use record::store::{SHRUNK, Store};
use record::text::quoting::shell;
use report::{Run, Selection, Timeline, terminal};

use super::replay;
use crate::cli::CliError;
use crate::cli::duration::{nanos, parse};
use crate::cli::output::next_steps;

/// Which run, and what of it.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  tribunal inspect latest\n  tribunal inspect latest --key k1\n  \
    tribunal inspect latest --node n2 --around 9.4s")]
pub struct InspectArgs {
    /// A run's directory, its name in the store, or latest
    run: String,
    /// Show the operations on this key
    #[arg(long)]
    key: Option<String>,
    /// Show the operations of this client process
    #[arg(long)]
    process: Option<u64>,
    /// Show everything this node logged, and the operations it answered
    #[arg(long)]
    node: Option<String>,
    /// Show what happened around this time [default: when it went wrong]
    #[arg(long, value_parser = parse)]
    around: Option<Duration>,
    /// Print the whole story as one JSON document, with the operations that prove it and the next commands
    #[arg(long, conflicts_with_all = ["key", "process", "node", "around"])]
    json: bool,
    /// Where runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
}

impl InspectArgs {
    /// Prints the story of the run, or the part of its timeline that was asked for.
    ///
    /// # Errors
    /// When there is no such run, or its files cannot be read.
    pub fn execute(self) -> Result<u8, CliError> {
        let is_whole =
            self.key.is_none() && self.process.is_none() && self.node.is_none() && self.around.is_none();
        if is_whole && let Some((directory, results)) = Store::at(&self.store).find_crash_test(&self.run) {
            if self.json {
                terminal::print_json(&results)?;
            } else {
                terminal::print(&report::crash_test::summary(&results, directory.path()))?;
            }
            return Ok(0);
        }
        let directory = replay::find(&self.store, &self.run)?;
        let run = Run::read(directory.path()).map_err(CliError::arguments)?;
        if self.json {
            terminal::print_json(&json::of(directory.path(), &run, &run.story()))?;
            return Ok(0);
        }
        if is_whole {
            terminal::print(&terminal::story(run.results.verdict, &run.story()))?;
            terminal::print(&format!("\n  replay    {}\n", next_steps::replay(directory.path())))?;
            let smallest = directory.path().join(SHRUNK);
            if smallest.exists() {
                terminal::print(&format!("  smallest  tribunal inspect {}\n", shell(smallest)))?;
            }
        } else {
            let around = self.around.map(|at| Moment::after_begin(nanos(at)));
            let selection = Selection { key: self.key, process: self.process, node: self.node, around };
            terminal::print(&Timeline::of(&run, &selection).to_string())?;
        }
        Ok(0)
    }
}
