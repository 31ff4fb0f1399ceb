//! `tribunal doctor`: checks whether this machine can run real clusters.

use anstyle::{AnsiColor, Style};
use clap::Args;
use contract::System;
use nemesis::lab::{Feature, FeatureUse, Outcome, Probe, check, probe_all};
use record::exit_code::HARNESS_FAILURE;
use report::terminal::print;
use serde_json::json;

use crate::cli::CliError;
use crate::cli::output::json::JsonArg;

/// Options of `tribunal doctor`.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal doctor")]
pub struct DoctorArgs {
    #[command(flatten)]
    json: JsonArg,
}

impl DoctorArgs {
    /// Probes every feature and prints the results. Returns 0 if real runs are possible.
    pub fn execute(self) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        let probes = probe_all().map_err(CliError::harness)?;
        let missing = check().is_err();
        print(&probes.iter().map(row).collect::<String>())?;
        print(&tracing_row())?;
        print(&format!(
            "\nSystems that come with a manifest:\n{}",
            trials::Registry::shipped().iter().map(|system| installed(&**system)).collect::<String>()
        ))?;
        print(if missing {
            "\nThis machine cannot run real clusters yet: enable what is missing above.\n"
        } else {
            "\nThis machine can run real clusters: tribunal run --system pb --workload append --nemesis partition,pause,kill\n"
        })?;
        let feature = |probe: &Probe| json!({"name": probe.part.name(), "works": matches!(probe.outcome, Outcome::Works)});
        self.json.print(&json!({
            "real": !missing,
            "sim": real_world::host::check_tracing().is_ok(),
            "features": Vec::from_iter(probes.iter().map(feature)),
        }))?;
        Ok(if missing { HARNESS_FAILURE } else { 0 })
    }
}

/// Whether a shipped system is installed here, or how to install it.
fn installed(system: &dyn System) -> String {
    match system.missing_program() {
        None => format!("works    {}: {}\n", system.name(), system.summary()),
        Some(missing) => format!("missing  {missing}\n"),
    }
}

fn tracing_row() -> String {
    let (colour, mark, details) = match real_world::host::check_tracing() {
        Ok(()) => (AnsiColor::Green, "works  ", String::new()),
        Err(error) => (AnsiColor::Red, "MISSING", format!("         {error}\n")),
    };
    let style = Style::new().fg_color(Some(colour.into()));
    format!("{style}{mark}{style:#}  traced processes (only for --world sim with a manifest)\n{details}")
}

fn row(probe: &Probe) -> String {
    let (colour, mark, details) = match &probe.outcome {
        Outcome::Works => (AnsiColor::Green, "works  ", String::new()),
        Outcome::Missing(missing) => {
            let details = format!("         {}\n         to enable it: {}\n", missing.why, missing.remedy);
            (AnsiColor::Red, "MISSING", details)
        }
        Outcome::Untried(needed) => {
            (AnsiColor::Yellow, "untried", format!("         it needs {}\n", needed.name()))
        }
    };
    let style = Style::new().fg_color(Some(colour.into()));
    let purpose = match probe.part.needed_for() {
        FeatureUse::SomeFaults(names) if probe.part == Feature::Disks => {
            format!(" (only for tribunal crash and --nemesis {names})")
        }
        FeatureUse::SomeFaults(names) => format!(" (only for --nemesis {names})"),
        FeatureUse::Replaceable(other) => format!(" (otherwise {other})"),
        FeatureUse::Without(missing) => format!(" (only for machines without {missing})"),
        FeatureUse::Option(option) => format!(" (only for {option})"),
    };
    format!("{style}{mark}{style:#}  {}{purpose}\n{details}", probe.part.name())
}
