//! Writes and prints the results of a campaign.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use campaign::format::{Format, page};
use campaign::plan::Goals;
use campaign::{CampaignDirectory, Summary};
use clap::Args;
use fs_err::OpenOptions;
use record::store::{Store, files};
use record::text::quoting::path;
use report::terminal;
use trials::Registry;

use super::super::CliError;
use super::base::{Bases, Repeater};
use crate::cli::output::json::JsonArg;
use crate::cli::output::kind::Kind;

/// GitHub refuses longer summaries.
const STEP_SUMMARY_BYTES_MAX: usize = 1 << 20;

/// Options for the results.
#[derive(Debug, Default, Args)]
#[command(about = None, long_about = None)]
pub(in crate::cli) struct ResultArgs {
    /// Also write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    junit: Option<PathBuf>,
    /// Another build of tribunal, or the manifest of another build of your system, such as that of the base branch: failures that it also
    /// shows do not count. Repeat it for several systems
    #[arg(long, help_heading = "Earlier failures")]
    base: Vec<PathBuf>,
    #[command(flatten)]
    pub(in crate::cli) json: JsonArg,
}

/// [`ResultArgs`] that are known to be usable, so that no budget is spent on a campaign whose results would be lost.
pub(super) struct Output<'a> {
    junit: Option<&'a Path>,
    bases: Bases,
    json: JsonArg,
}

impl ResultArgs {
    pub(in crate::cli) const fn has_base(&self) -> bool {
        !self.base.is_empty()
    }

    #[cfg(feature = "schedulers")]
    pub(super) const fn has_junit_or_base(&self) -> bool {
        self.junit.is_some() || self.has_base()
    }

    /// The file of `--junit`, once it is known to be writable.
    pub(in crate::cli) fn junit(&self) -> Result<Option<&Path>, CliError> {
        if let Some(junit) = &self.junit {
            Kind::JUnit.check(junit)?;
            files::check_writable(junit).map_err(|error| CliError::arguments(format!("--junit: {error}")))?;
        }
        Ok(self.junit.as_deref())
    }

    /// Checks the options against what the campaign is to do.
    pub(super) fn check(&self, goals: &Goals, registry: &Registry) -> Result<Output<'_>, CliError> {
        self.json.reserve_stdout();
        Ok(Output { junit: self.junit()?, bases: Bases::of(&self.base, goals, registry)?, json: self.json })
    }

    /// The same for the campaign that was planned in `directory`.
    pub(super) fn check_planned(
        &self,
        directory: &CampaignDirectory,
        registry: &Registry,
    ) -> Result<Output<'_>, CliError> {
        self.check(&directory.plan().map_err(CliError::arguments)?.goals, registry)
    }
}

impl Output<'_> {
    pub(super) fn has_base(&self) -> bool {
        !self.bases.is_empty()
    }

    /// Merges the shards of a campaign, writes the results, and prints them.
    pub(super) fn conclude(&self, directory: &CampaignDirectory) -> Result<Summary, CliError> {
        let mut summary = Summary::of(directory).map_err(CliError::arguments)?;
        if self.has_base() {
            let repeater = Repeater { bases: &self.bases, store: directory.path().join("base") };
            repeater.announce(&summary)?;
            summary.compare_with(&repeater);
        }
        let markdown = Format::Markdown.of(&summary);
        let xml = Format::JUnit.of(&summary);
        let json = summary.json()?;
        directory.write("summary.json", &json)?;
        directory.write("summary.md", &markdown)?;
        directory.write("junit.xml", &xml)?;
        directory.write("report.html", &page(&summary, directory.path()))?;
        record::store::campaigns::list(directory.path())?;
        if let Some(run) = summary.first_run() {
            Store::at(directory.path()).point_latest_to(run)?;
        }
        if std::env::var_os("GITHUB_ACTIONS").is_some() && !self.json.is_given() {
            terminal::print_exactly(&Format::Annotations.of(&summary))?;
        }
        terminal::print(&format!(
            "{}  results     {}\n\n",
            Format::Terminal.of(&summary),
            path(directory.path())
        ))?;
        if self.json.is_given() {
            terminal::print_exactly(&json)?;
        }
        // These come after the verdict, because their files may have become unwritable.
        if let Some(path) = self.junit {
            files::write(path, &xml)?;
        }
        if let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY") {
            add(Path::new(&path), &markdown)?;
        }
        Ok(summary)
    }
}

/// Adds to a summary that other steps of a job may have begun.
fn add(path: &Path, markdown: &str) -> io::Result<()> {
    let end = markdown.floor_char_boundary(STEP_SUMMARY_BYTES_MAX);
    OpenOptions::new().create(true).append(true).open(path)?.write_all(&markdown.as_bytes()[..end])
}
