//! Keeps the smallest run, and writes down what the experiments have shown.

use std::io;

use engine::StoredRun;
use engine::judge::analyzed_run::{add_comparison, rewrite_page};
use record::aggregate::symptoms::Symptoms;
use record::causality::{Causality, Window};
use record::fault::promise::advice_on_crashes;
use record::finding::{Diagnosis, Evidence, FORMAT, FaultClass, Finding, Need, Needs};
use record::store::RunDirectory;

use super::{Investigation, Step};
use crate::finding::experiments::Attempt;
use crate::finding::file::{schedule_text, settings};
use crate::finding::statistics::RELIABLE_FAILURES;
use crate::shrink::exact_schedule;

impl Investigation<'_> {
    pub(super) fn is_best_run(&self, run: &RunDirectory) -> bool {
        self.run.directory.as_ref().is_some_and(|best| best.path() == run.path())
    }

    /// Stores the best run, unless that is the `original`.
    pub(super) fn keep_smallest(&mut self, original: &RunDirectory) -> io::Result<Option<StoredRun>> {
        self.begin(Step::Report);
        let smallest =
            if self.is_best_run(original) { None } else { Some(self.experiments.keep(&self.run)?) };
        if let Some(StoredRun { folder, results }) = &smallest {
            self.run.directory = Some(folder.clone());
            self.run.results = results.clone();
            original.link_shrunk(folder)?;
            rewrite_page(folder)?;
        }
        if let Some((run, comparison)) =
            self.run.directory.as_ref().zip(self.experiments.spectrum.comparison())
        {
            add_comparison(run, comparison)?;
        }
        Ok(smallest)
    }

    /// Stores the `window` with its `run`, beside what `explain` may have found.
    pub(super) fn keep_window(&self, window: Window, run: &RunDirectory) -> io::Result<()> {
        let earlier = Causality::read(run)
            .unwrap_or_else(|_| Causality::new(self.failure.to_string(), Vec::new(), None));
        crate::explain::keep(&Causality { window: Some(window), ..earlier }, run)
    }

    /// `workload` is the value of `--workload`, if it is known.
    pub(super) fn conclude(&self, workload: Option<&str>) -> io::Result<Diagnosis> {
        let Attempt { case, results, directory } = &self.run;
        let directory = directory.as_ref().expect("the best run has been stored");
        let is_reliable = self.rate.failed >= RELIABLE_FAILURES;
        let symptoms = Symptoms::of(results);
        let mut other_symptoms = &self.other_symptoms | &symptoms.identities();
        other_symptoms.retain(|other| !other.matches(&self.symptom));
        let headline = match symptoms.iter().find(|shown| shown.identity.matches(&self.symptom)) {
            Some(shown) => shown.kind.meaning().headline.to_owned(),
            None => self.symptom.failure(),
        };
        let test = if is_reliable { &self.template.test } else { &case.test };
        let time_limit = self.template.test.time_limit;
        let finding = Finding {
            format: FORMAT,
            name: String::new(),
            headline,
            reduced: self.is_reduced,
            schedule: schedule_text(&self.template.schedule),
            exact_schedule: if is_reliable {
                None
            } else {
                Some(schedule_text(&exact_schedule(case, directory)?))
            },
            variations_time_limit_ms: (time_limit != test.time_limit)
                .then_some(time_limit.as_millis() as u64),
            symptom: self.symptom.clone(),
            other_symptoms,
            needs: self.needs(),
            rate: self.rate,
            test: settings(test, workload)?,
        };
        let roster = case.test.roster();
        let stock = &roster.layout.stock;
        let promise = case.test.system.manifest().and_then(|_| advice_on_crashes(&results.faults, &roster));
        let stock_node =
            results.exits.iter().find(|exit| stock.contains(&exit.node)).map(|exit| exit.node.to_string());
        Ok(Diagnosis {
            finding,
            evidence: Evidence { stock_node, promise, ..Evidence::of(&self.symptom, directory, results)? },
            run: directory.path().to_owned(),
        })
    }

    /// The faults of the best run, with what the experiments have shown about each.
    fn needs(&self) -> Needs {
        let faults = self.run.faults_before(&self.failure);
        let mut needs = Vec::new();
        for fault in faults.iter() {
            // Every run ends with the final kill, so it may only have come before the read that showed the failure.
            if fault.family().is_none() && faults.iter().count() > 1 {
                continue;
            }
            let has_moment =
                fault.class() == FaultClass::Stall || fault.at == self.moment || !self.is_reduced;
            needs.push(Need {
                at: if has_moment { fault.at.clone() } else { None },
                confirmed: self.confirmed.iter().any(|need| need.is_like(fault)),
                ..fault.clone()
            });
        }
        needs.into_iter().collect()
    }
}
