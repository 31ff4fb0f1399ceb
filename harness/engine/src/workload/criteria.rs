//! What the history of a run is judged by. `run` takes it from its test and `check` from the header of the journal, so both use the same
//! checkers. Reading it neither looks up the system under test nor executes a command.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use contract::{Delivery, Object};
use histories::format::read_text;
use histories::journal::Header;
use histories::promise::Consistency;
use histories::transactions::Level;
use histories::verify::{VerifyError, verify};
use histories::{Checker, History, Limits, ModelName, Report, Verdict};
use record::results::Gap;
use record::store::RunDirectory;
use serde::Deserialize;

use crate::config::migrate::Generator;
use crate::workload::Workload;
use crate::workload::coverage::{self, Coverage};
use crate::workload::custom::CustomWorkload;
use crate::workload::mix::Part;

/// The settings of a run that decide the verdict on its history.
#[derive(Debug, Clone)]
pub struct Criteria {
    pub workload: Workload,
    /// The file of a workload that a user wrote.
    pub own: Option<CustomWorkload>,
    pub consistency: Consistency,
    pub delivery: Delivery,
    /// Whether a valid run must have exercised its workload.
    pub needs_coverage: bool,
}

/// The operations of one workload of a run, and what they are judged by.
#[derive(Debug)]
pub struct WorkloadHistory<'a> {
    /// The name of the workload, if the run has several.
    pub name: Option<String>,
    pub criteria: Criteria,
    pub history: Cow<'a, History>,
}

/// The result of one checker.
#[derive(Debug, Clone)]
pub struct Checked {
    pub report: Report,
    /// The result of verifying its certificates. `None` unless the history is valid and the checker has some.
    pub verified: Option<Result<(), VerifyError>>,
}

/// Why a recorded run cannot be judged as it was when it ran.
#[derive(Debug, thiserror::Error)]
pub enum CriteriaError {
    #[error("its header has a setting that this version does not know: {0}")]
    Header(#[from] serde_json::Error),
    #[error("its header says that a {workload} history is judged for {consistency}, which is impossible")]
    Consistency { workload: Workload, consistency: Consistency },
    #[error("the rules of its workload are unavailable: {0}")]
    Rules(String),
    #[error(
        "its workload is judged by the program `{0}`, which runs only in the directory of the run; check that directory, and unpack it first if it is in an archive"
    )]
    Program(String),
}

/// The fields of a journal's header that matter here.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Recorded {
    workload: Workload,
    workload_file: Option<PathBuf>,
    workload_text: Option<String>,
    #[serde(default)]
    consistency: Consistency,
    #[serde(default)]
    delivery: Delivery,
    #[serde(default = "Generator::first")]
    generator: Generator,
    #[serde(default)]
    shrunk: bool,
}

impl Criteria {
    /// The criteria of the run that wrote `header`. The journal is in `directory`, which may lead into an archive. `None`
    /// if the header names no workload, as in converted histories.
    ///
    /// # Errors
    /// If the header names something unknown, or the rules of the workload are unavailable.
    pub fn recorded(header: &Header, directory: &Path) -> Result<Option<Self>, CriteriaError> {
        if header.test["workload"].is_null() {
            return Ok(None);
        }
        let recorded = Recorded::deserialize(&header.test)?;
        let Recorded { workload, consistency, delivery, .. } = recorded;
        if !(workload.definition().can_show)(consistency) {
            return Err(CriteriaError::Consistency { workload, consistency });
        }
        let custom =
            if workload == Workload::Own { Some(recorded.custom_workload(directory)?) } else { None };
        let needs_coverage = !recorded.shrunk && recorded.generator.provoked_conflicts();
        Ok(Some(Self { workload, own: custom, consistency, delivery, needs_coverage }))
    }

    /// The `history` of a run, divided by its workloads. Run the checkers of each result: those of a mix itself have no rules, so
    /// their verdict would be unknown.
    pub fn by_workload<'a>(&self, history: &'a History) -> Vec<WorkloadHistory<'a>> {
        let Some(mix) = self.own.as_ref().and_then(|custom| custom.file().mix()) else {
            return vec![WorkloadHistory {
                name: None,
                criteria: self.clone(),
                history: Cow::Borrowed(history),
            }];
        };
        let of_part = |part: &Part| {
            let workload = part.workload();
            WorkloadHistory {
                name: Some(workload.to_string()),
                criteria: Self { workload: workload.kind(), own: workload.own().cloned(), ..self.clone() },
                history: Cow::Owned(part.history_in(history)),
            }
        };
        mix.parts().iter().map(of_part).collect()
    }

    /// Every checker that judges the history. The first one decides the consistency itself.
    pub fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let mut checkers = self.workload_checkers();
        checkers.push(Box::new(Coverage(self.clone())));
        checkers
    }

    /// The same without [`Coverage`], for a run, which knows more than its history about what it has exercised.
    pub fn workload_checkers(&self) -> Vec<Box<dyn Checker>> {
        (self.workload.definition().checkers)(self)
    }

    /// What `history` did not exercise of the workload.
    pub fn gaps(&self, history: &History) -> Vec<Gap> {
        let mut gaps = Vec::new();
        for WorkloadHistory { name, criteria, history } in self.by_workload(history) {
            for mut gap in coverage::gaps(criteria.workload, criteria.own.as_ref(), &history) {
                if let Some(name) = &name {
                    gap.situation = format!("{} in the workload {name}", gap.situation);
                }
                gaps.push(gap);
            }
        }
        gaps
    }

    /// Runs one of the [checkers](Self::checkers), and verifies its certificates.
    pub fn check(&self, checker: &dyn Checker, history: &History, limits: &Limits<'_>) -> Checked {
        let report = checker.check(history, limits);
        let is_certified = report.verdict == Verdict::Valid && !report.certificates.is_empty();
        let verified = is_certified.then(|| verify(history, self.model(), &report.certificates));
        Checked { report, verified }
    }

    /// The same criteria with another `consistency`. `None` if the workload cannot be judged for it.
    pub fn with_consistency(self, consistency: Consistency) -> Option<Self> {
        (self.workload.definition().can_show)(consistency).then_some(Self { consistency, ..self })
    }

    /// The kind of the objects in the history.
    pub const fn model(&self) -> ModelName {
        self.workload.model(self.delivery)
    }

    /// The isolation level that the transactions must keep, if the workload has any.
    pub fn level(&self) -> Option<Level> {
        let is_database = self.workload.definition().object == Object::Database;
        is_database.then(|| self.consistency.level().unwrap_or(Level::StrictSerializable))
    }
}

impl Recorded {
    /// The copy of the workload in the directory of the run, or else the text in the header.
    fn custom_workload(&self, directory: &Path) -> Result<CustomWorkload, CriteriaError> {
        let Some(name) = self.workload_file.as_deref().and_then(Path::file_name) else {
            return Err(CriteriaError::Rules("the header names no workload-file".to_owned()));
        };
        let copy = RunDirectory::open(directory).workload().join(name);
        if copy.is_file() {
            return CustomWorkload::load(&copy).map_err(|error| CriteriaError::Rules(error.to_string()));
        }
        let text = match (read_text(&copy, |text| std::io::read_to_string(text)), &self.workload_text) {
            (Ok(archived), _) => archived,
            (Err(_), Some(recorded)) => recorded.clone(),
            (Err(error), None) => return Err(CriteriaError::Rules(error.to_string())),
        };
        let custom =
            CustomWorkload::of_text(&copy, text).map_err(|error| CriteriaError::Rules(error.to_string()))?;
        let program = custom.judging_programs().next().map(str::to_owned);
        match program {
            Some(command) => Err(CriteriaError::Program(command)),
            None => Ok(custom),
        }
    }
}
