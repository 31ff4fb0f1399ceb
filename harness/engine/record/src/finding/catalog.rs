//! Gives each bug one name, and follows its state.

use std::collections::BTreeMap;
use std::path::PathBuf;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use twox_hash::XxHash64;

use super::{Diagnosis, Evidence, Finding, RetestVerdict, Retested};

/// The findings that are known, by their names.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Catalog(pub(super) BTreeMap<String, Entry>);

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    pub state: State,
    /// The commit at which the finding got its state, or else the date.
    pub since: String,
    /// When the latest command began that has tested the finding.
    pub tested_ms: i64,
    /// The run of the `evidence`. It may have been deleted.
    pub run: Option<PathBuf>,
    pub evidence: Evidence,
    pub finding: Finding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    New,
    Ongoing,
    Fixed,
    /// It has failed after it was fixed.
    Back,
}

/// The command that has tested a finding. It may report the same result again, or after a later command, without any effect.
#[derive(Debug, Clone)]
pub struct Observation {
    pub began: Timestamp,
    /// The commit of the system under test.
    pub commit: Option<String>,
}

impl Catalog {
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.0.values()
    }

    /// The finding called `name`, which may begin with its system and a slash.
    pub fn get(&self, name: &str) -> Option<&Entry> {
        let Some((system, name)) = name.split_once('/') else { return self.0.get(name) };
        self.0.get(name).filter(|entry| entry.finding.system() == system)
    }

    /// Notes that a bug has shown. If the catalog has no finding with the same cause, the bug gets the name of one of the `committed`
    /// findings, or else a new name.
    pub fn note_failure(
        &mut self,
        diagnosis: &Diagnosis,
        committed: &[Finding],
        observation: &Observation,
    ) -> &Entry {
        let Diagnosis { finding, evidence, run } = diagnosis;
        let name = self.name_of(finding, committed);
        let named = Finding { name: name.clone(), ..finding.clone() };
        let began_ms = observation.began.as_millisecond();
        let entry = self.0.entry(name).or_insert_with(|| Entry {
            state: if committed.iter().any(|it| it.name == named.name) { State::Ongoing } else { State::New },
            since: observation.label(),
            tested_ms: began_ms,
            run: None,
            evidence: evidence.clone(),
            finding: named.clone(),
        });
        if began_ms < entry.tested_ms {
            return entry;
        }
        match entry.state {
            State::New if entry.tested_ms < began_ms => entry.state = State::Ongoing,
            State::Fixed => {
                entry.state = State::Back;
                entry.since = observation.label();
                // The old case no longer fails.
                entry.finding = named.clone();
            }
            State::New | State::Ongoing | State::Back => {}
        }
        entry.tested_ms = began_ms;
        let mut symptoms = entry.finding.other_symptoms.clone();
        if finding.reduced && finding.symptom != entry.finding.symptom {
            symptoms.insert(finding.symptom.clone());
        }
        let is_same_case =
            (&finding.schedule, &finding.test) == (&entry.finding.schedule, &entry.finding.test);
        if is_same_case
            || (finding.symptom == entry.finding.symptom && entry.finding.quality() < finding.quality())
        {
            entry.finding = named;
            entry.evidence = evidence.clone();
            entry.run = Some(run.clone());
        }
        entry.finding.other_symptoms.extend(symptoms);
        entry
    }

    /// Adds the `diagnosis` of a recorded run, and returns its name. Such a run does not change the state of a known finding.
    pub fn describe(&mut self, diagnosis: &Diagnosis, observation: &Observation) -> &str {
        let name = self.name_of(&diagnosis.finding, &[]);
        let before = self.0.get(&name).cloned();
        self.note_failure(diagnosis, &[], observation);
        let entry = self.0.get_mut(&name).expect("it has just been noted");
        if let Some(Entry { state, since, .. }) = before {
            entry.state = state;
            entry.since = since;
        }
        &entry.finding.name
    }

    /// Notes that the finding called `name` is fixed, if the catalog has it.
    pub fn note_fix(&mut self, name: &str, observation: &Observation) {
        let began_ms = observation.began.as_millisecond();
        let Some(entry) = self.0.get_mut(name).filter(|entry| entry.tested_ms < began_ms) else { return };
        entry.tested_ms = began_ms;
        if entry.state != State::Fixed {
            entry.state = State::Fixed;
            entry.since = observation.label();
        }
    }

    /// Notes the result of a retest of `finding`. Its failing run may be on another machine.
    pub fn note_retest(&mut self, finding: &Finding, retested: &Retested, observation: &Observation) {
        match (retested.verdict, &retested.run) {
            (RetestVerdict::Fixed, _) => self.note_fix(&finding.name, observation),
            (RetestVerdict::StillFails, Some(run)) => {
                let without_evidence = |_| Diagnosis {
                    finding: finding.clone(),
                    evidence: Evidence::default(),
                    run: run.clone(),
                };
                let diagnosis = Diagnosis::of_run(finding, run).unwrap_or_else(without_evidence);
                self.note_failure(&diagnosis, std::slice::from_ref(finding), observation);
            }
            (
                RetestVerdict::StillFails
                | RetestVerdict::Passed
                | RetestVerdict::OtherFailure
                | RetestVerdict::Unknown,
                _,
            ) => {}
        }
    }

    fn name_of(&self, finding: &Finding, committed: &[Finding]) -> String {
        let of_files = committed.iter().filter(|known| !self.0.contains_key(&known.name));
        let known = Vec::from_iter(self.entries().map(|entry| &entry.finding).chain(of_files));
        let likeness = |known: &&&Finding| {
            let is_open = self.0.get(&known.name).is_none_or(Entry::is_open);
            (
                known.name == finding.name,
                known.needs.are_met_by(&finding.needs),
                known.symptom == finding.symptom,
                is_open,
            )
        };
        if let Some(same) = known.iter().filter(|known| finding.has_same_cause(known)).max_by_key(likeness) {
            return same.name.clone();
        }
        let is_free = |name: &String| !name.is_empty() && known.iter().all(|known| known.name != *name);
        let mut names =
            [finding.name.clone()].into_iter().chain((0..).map(|attempt| proposed_name(finding, attempt)));
        names.find(is_free).expect("there is no last proposal")
    }
}

impl Entry {
    pub fn is_open(&self) -> bool {
        self.state != State::Fixed
    }

    /// `ongoing since 8ab1c2`.
    pub fn state_in_words(&self) -> String {
        match self.state {
            State::New => "new".to_owned(),
            State::Ongoing => format!("ongoing since {}", self.since),
            State::Fixed => format!("fixed since {}", self.since),
            State::Back => format!("back again since {}", self.since),
        }
    }
}

impl Observation {
    fn label(&self) -> String {
        self.commit.clone().unwrap_or_else(|| self.began.strftime("%F").to_string())
    }
}

/// The first proposal depends only on what every search finds alike, so that other stores choose it too.
fn proposed_name(finding: &Finding, attempt: u64) -> String {
    let strongest = finding.needs.classes().pop_last();
    let mut text = format!("{} {:?} {strongest:?}", finding.symptom, finding.setting("flaw"));
    if 0 < attempt {
        text += &finding.needs.to_string();
    }
    format!(
        "{}-{:04x}",
        finding.symptom.signature.failure(),
        XxHash64::oneshot(attempt, text.as_bytes()) as u16
    )
}
