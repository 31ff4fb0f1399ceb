//! Follows a file at which a crash must strike, if the build under test has given it another name.

use std::collections::BTreeMap;
use std::io;

use engine::Case;
use engine::shrink::with_each_fault;
use nemesis_policy::Episode;
use record::store::RunDirectory;

use super::at_fork::with_build_of;
use super::progress::{Stage, Watch};
use super::{Plan, Retest};
use crate::RunOptions;
use crate::finding::experiments::Experiments;
use crate::runner::executors::runner;

/// The new name of each file, by its old one.
#[derive(Debug, Default)]
pub(super) struct RenamedFiles(BTreeMap<String, String>);

impl Retest<'_> {
    pub(super) fn follow_renamed_files(
        self,
        plan: &mut Plan,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<()> {
        let Some(recorded) = self.recorded_build() else { return Ok(()) };
        let renamed = self.renamed_files(recorded, &plan.template, experiments)?;
        let template = renamed.apply_to(&plan.template);
        if template != plan.template {
            let note = "your build has renamed the file at which a fault strikes, and the fault follows it";
            watch.report(Stage::Note(note.to_owned()));
            plan.template = template;
            plan.renamed = renamed;
        }
        Ok(())
    }

    /// Runs the `recorded` case with both builds, if a fault of the `template` waits for a file.
    fn renamed_files(
        self,
        recorded: &RunDirectory,
        template: &Case,
        experiments: &mut Experiments<'_>,
    ) -> io::Result<RenamedFiles> {
        let old = Case::load(recorded, self.registry)?;
        let are_simulated = old.test.execution().has_snapshots() && template.test.execution().has_snapshots();
        if !are_simulated || !template.schedule.episodes().iter().any(Episode::waits_for_file) {
            return Ok(RenamedFiles::default());
        }
        experiments.jobs.cancel_all();
        let new = with_build_of(&old, &template.test);
        let runner = runner(new.test.execution(), RunOptions::SILENT)?;
        match runner.find_renamed_files(&old, &new, &experiments.scratch.store) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(RenamedFiles::default()),
            renamed => renamed.map(RenamedFiles),
        }
    }
}

impl RenamedFiles {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `case`, whose faults wait for the files under their new names.
    pub(super) fn apply_to(&self, case: &Case) -> Case {
        let renamed = with_each_fault(case, |mut episode| {
            if let Some(trigger) = &mut episode.triggers.on
                && let Some((_, new_name)) = self.0.iter().find(|(old_name, _)| trigger.names_file(old_name))
            {
                *trigger = trigger.with_file(new_name);
            }
            Some(episode)
        });
        // Faults that are drawn during the run name no file in advance.
        renamed
            .filter(|renamed| renamed.schedule.episodes() != case.schedule.episodes())
            .unwrap_or_else(|| case.clone())
    }
}
