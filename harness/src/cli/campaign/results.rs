//! Writes and prints the results of a campaign.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use campaign::format::Format;
use campaign::plan::Cell;
use campaign::summary::Compared;
use campaign::{CampaignFolder, Summary};
use clap::Args;
use fs_err::OpenOptions;
use record::aggregate::shard::Group;
use record::aggregate::signature::Signature;
use record::counted;
use record::results::Results;
use record::store::RunFolder;
use record::text::quoting::path;
use report::terminal;
use trials::Registry;
use trials::config::test::{SystemUnderTest, WorldKind};

use super::super::CliError;

/// GitHub refuses longer summaries.
const STEP_SUMMARY_BYTES_MAX: usize = 1 << 20;

/// Options for the results.
#[derive(Debug, Default, Args)]
pub(super) struct ResultArgs {
    /// Also write the results as JUnit XML to this file
    #[arg(long)]
    junit: Option<PathBuf>,
    /// Another build of tribunal, or the manifest of another build of your system, such as that of the base branch: failures that it also
    /// shows do not count
    #[arg(long)]
    base: Option<PathBuf>,
}

/// What a campaign is compared with.
enum Base {
    /// Another build of this program, for systems that are part of it.
    Program(PathBuf),
    /// Another build of a system.
    System(SystemUnderTest),
}

/// How often a run of real processes is repeated with another build of its system: it may fail only sometimes.
const REPLAYS: u64 = 3;

impl ResultArgs {
    /// Merges the shards of a campaign, writes the results, and prints them.
    pub(super) fn conclude(&self, folder: &CampaignFolder, registry: &Registry) -> Result<Summary, CliError> {
        let mut summary = Summary::of(folder).map_err(CliError::arguments)?;
        if let Some(base) = &self.base {
            let base = Base::at(base, registry)?;
            base.announce(&summary)?;
            summary.compare(|group, cell| base.compare(group, cell, folder));
        }
        let markdown = Format::Markdown.of(&summary);
        let xml = Format::JUnit.of(&summary);
        folder.write("summary.json", &serde_json::to_string_pretty(&summary).map_err(io::Error::from)?)?;
        folder.write("summary.md", &markdown)?;
        folder.write("junit.xml", &xml)?;
        if let Some(path) = &self.junit {
            record::store::files::write(path, &xml)?;
        }
        if let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY") {
            add(Path::new(&path), &markdown)?;
        }
        if std::env::var_os("GITHUB_ACTIONS").is_some() {
            terminal::print_exactly(&Format::Annotations.of(&summary))?;
        }
        terminal::print(&format!(
            "{}  results   {}\n\n",
            Format::Terminal.of(&summary),
            path(folder.path())
        ))?;
        Ok(summary)
    }
}

impl Base {
    /// Refuses what cannot be started, so that it is not errorn for a base under which nothing fails.
    fn at(path: &Path, registry: &Registry) -> Result<Self, CliError> {
        let refused = |reason: String| CliError::arguments(format!("--base {}: {reason}", path.display()));
        if foreign::is_manifest(path) {
            let system = registry.installed(&path.into());
            return system.map(Self::System).map_err(|error| refused(format!("{error}")));
        }
        let version =
            Command::new(path).arg("--version").output().map_err(|error| refused(error.to_string()))?;
        if version.status.success() {
            Ok(Self::Program(path.to_owned()))
        } else {
            Err(refused("it is not a build of tribunal".to_owned()))
        }
    }

    /// Says how long the comparison takes, because the budget does not cover it.
    fn announce(&self, summary: &Summary) -> io::Result<()> {
        let examples = summary.new_failures().map(|failure| failure.groups.len() as u64).sum();
        if examples == 0 {
            return Ok(());
        }
        let runs = examples * self.repetitions();
        let real = summary.plan.goals.cells.iter().zip(&summary.total.cells);
        let real = real.filter(|(cell, counts)| cell.settings.world == WorldKind::Real && 0 < counts.runs);
        let longest_s = real.map(|(_, counts)| counts.length_s / counts.runs as f64).fold(0.0, f64::max);
        terminal::print(&format!(
            "compares {} with the base: at most {}, {:.0} s\n",
            counted(examples, "signature"),
            counted(runs, "run"),
            (runs as f64 * longest_s).max(1.0)
        ))
    }

    const fn repetitions(&self) -> u64 {
        match self {
            Self::Program(_) => 1,
            Self::System(_) => REPLAYS,
        }
    }

    /// Repeats the first run of `group`, which is of `cell`, with this base until it fails in the same way. The repetitions are kept in the
    /// directory of the `campaign`.
    fn compare(&self, group: &Group, cell: &Cell, campaign: &CampaignFolder) -> Compared {
        let store = campaign.path().join("base");
        let repeat = || match self {
            Self::Program(program) => run(program, cell, group.first().seed, &store),
            Self::System(system) => replay(group.red.record.as_ref()?, system, &store),
        };
        // The manifest of the base may have another name, which is part of its signatures.
        let is_same = |shown: &Signature| shown.failure() == group.red.signature.failure();
        let shows = |results: Results| Signature::all_of(&results).iter().any(is_same);
        match (1..=self.repetitions()).find(|_| repeat().is_some_and(shows)) {
            Some(runs) => Compared { runs, failed: 1 },
            None => Compared { runs: self.repetitions(), failed: 0 },
        }
    }
}

/// The results of the same run by another build of this program.
fn run(program: &Path, cell: &Cell, seed: u64, store: &Path) -> Option<Results> {
    let mut command = Command::new(program);
    command.arg("run").args(cell.settings.arguments()).args(["--seed", &seed.to_string()]);
    let output = command.arg("--store").arg(store).arg("--json").output().ok()?;
    serde_json::from_slice(&output.stdout).ok()
}

/// The results of the run in the directory `record` when it is repeated with `system`.
fn replay(record: &Path, system: &SystemUnderTest, store: &Path) -> Option<Results> {
    let latest = || std::fs::read_link(store.join("latest")).ok();
    let before = latest();
    let mut command = Command::new("/proc/self/exe");
    command.arg("replay").arg(record).args(["--system", &String::from(system.clone())]);
    command.arg("--store").arg(store).output().ok()?;
    // A replay that could not start leaves the link at the run before.
    let run = latest().filter(|run| Some(run) != before.as_ref())?;
    Results::read(&RunFolder::open(store.join(run)).results()).ok()
}

/// Adds to a summary that other steps of a job may have begun.
fn add(path: &Path, markdown: &str) -> io::Result<()> {
    let end = markdown.floor_char_boundary(STEP_SUMMARY_BYTES_MAX);
    OpenOptions::new().create(true).append(true).open(path)?.write_all(&markdown.as_bytes()[..end])
}
