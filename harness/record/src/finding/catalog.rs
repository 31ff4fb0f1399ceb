//! Gives each bug one name, and follows its state.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use twox_hash::XxHash64;

use super::{Diagnosis, Evidence, FaultClass, Finding, Need, Relation, RetestVerdict, Retested, checkout};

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
    /// When the campaign began that has found the failure, if that has not diagnosed it. A diagnosis may give it another name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provisional_since_ms: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    New,
    Ongoing,
    Fixed,
    /// It has failed after it was fixed.
    Back,
    /// It is committed among the regressions, and has not failed in this store. No store has an entry in this state.
    Kept,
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

    /// Notes that a bug has shown. The bug gets the name of a related finding in the catalog or among the
    /// `committed` ones, or else a new name. The `known` findings excuse failures, so they never change.
    pub fn note_failure(
        &mut self,
        diagnosis: &Diagnosis,
        committed: &[Finding],
        known: &[Finding],
        observation: &Observation,
    ) -> &Entry {
        let Diagnosis { finding, evidence, run } = diagnosis;
        let name = self.name_of(finding, committed, known);
        let named = Finding { name: name.clone(), ..finding.clone() };
        let began_ms = observation.began.as_millisecond();
        let is_committed = committed.iter().chain(known).any(|earlier| earlier.name == name);
        let is_known = known.iter().any(|known| known.name == name);
        let entry = self.0.entry(name).or_insert_with(|| Entry {
            state: if is_committed { State::Ongoing } else { State::New },
            since: observation.label(),
            tested_ms: began_ms,
            run: None,
            evidence: evidence.clone(),
            finding: named.clone(),
            provisional_since_ms: None,
        });
        entry.provisional_since_ms = None;
        if began_ms < entry.tested_ms {
            return entry;
        }
        let is_same_case = finding.schedule == entry.finding.schedule && finding.test == entry.finding.test;
        // The case of a fixed finding no longer fails.
        let is_better = entry.state == State::Fixed
            || (may_replace(finding, &entry.finding)
                && finding.quality_with(evidence) > entry.finding.quality_with(&entry.evidence));
        if is_same_case || (is_better && !is_known) {
            entry.finding = named;
            entry.evidence = evidence.clone();
            entry.run = Some(run.clone());
        }
        match entry.state {
            State::New if began_ms > entry.tested_ms => entry.state = State::Ongoing,
            State::Fixed => {
                entry.state = State::Back;
                entry.since = observation.label();
            }
            State::New | State::Ongoing | State::Back | State::Kept => {}
        }
        entry.tested_ms = began_ms;
        entry
    }

    /// Notes a failure that still awaits its diagnosis, unless it may be of an open finding.
    pub fn note_provisionally(
        &mut self,
        diagnosis: &Diagnosis,
        committed: &[Finding],
        observation: &Observation,
    ) {
        let Diagnosis { finding, evidence, run } = diagnosis;
        let is_listed =
            |entry: &Entry| entry.is_open() && Relation::between(&entry.finding, finding).may_be_same();
        if self.entries().any(is_listed) {
            return;
        }
        let is_taken =
            |name: &String| self.0.contains_key(name) || committed.iter().any(|other| other.name == *name);
        let mut names = (0..).map(|attempt| proposed_name(finding, attempt));
        let name = names.find(|name| !is_taken(name)).expect("proposals never end");
        let began_ms = observation.began.as_millisecond();
        let entry = Entry {
            state: State::New,
            since: observation.label(),
            tested_ms: began_ms,
            run: Some(run.clone()),
            evidence: evidence.clone(),
            finding: Finding { name: name.clone(), ..finding.clone() },
            provisional_since_ms: Some(began_ms),
        };
        self.0.insert(name, entry);
    }

    /// Removes what the campaign that `began` then has noted provisionally, so that its diagnoses can take the place.
    pub fn forget_provisional(&mut self, began: Timestamp) {
        self.0.retain(|_, entry| {
            !entry.is_open() || entry.provisional_since_ms != Some(began.as_millisecond())
        });
    }

    /// Adds the `diagnosis` of a recorded run, and returns its name. Such a run does not change the state of a
    /// finding.
    pub fn describe(
        &mut self,
        diagnosis: &Diagnosis,
        committed: &[Finding],
        observation: &Observation,
    ) -> &str {
        let name = self.name_of(&diagnosis.finding, committed, &[]);
        let before = self.0.get(&name).cloned();
        self.note_failure(diagnosis, committed, &[], observation);
        let entry = self.0.get_mut(&name).expect("it has just been noted");
        if let Some(Entry { state, since, .. }) = before {
            entry.state = state;
            entry.since = since;
        }
        &entry.finding.name
    }

    /// The entry of `finding`. An entry with the same name may be of another bug, if another clone has named it.
    pub fn entry_for(&self, finding: &Finding) -> Option<&Entry> {
        self.0.get(&finding.name).filter(|entry| Relation::between(&entry.finding, finding).may_be_same())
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

    /// Notes the result of a retest of `finding`. Its failing run may be on another machine. Returns the name of another failure that has
    /// ended the retest.
    pub fn note_retest(
        &mut self,
        finding: &Finding,
        retested: &Retested,
        observation: &Observation,
    ) -> Option<String> {
        if retested.verdict == RetestVerdict::Fixed && self.entry_for(finding).is_some() {
            self.note_fix(&finding.name, observation);
        }
        if retested.verdict == RetestVerdict::StillFails
            && let Some(run) = &retested.run
        {
            // Only a run with the old name of the file lets the next retest follow it again.
            let earlier = self.entry_for(finding).and_then(|entry| entry.run.as_ref());
            let run = if retested.has_renamed_file { earlier.unwrap_or(run) } else { run };
            let diagnosis = Diagnosis::of_run(finding, run).unwrap_or_else(|_| Diagnosis {
                finding: finding.clone(),
                evidence: Evidence::default(),
                run: run.clone(),
            });
            self.note_failure(&diagnosis, std::slice::from_ref(finding), &[], observation);
        }
        if let Some(measured) = &retested.measured {
            self.note_measurement(finding, measured);
        }
        let other = retested.other_failure.as_ref()?;
        Some(self.note_failure(other, std::slice::from_ref(finding), &[], observation).finding.name.clone())
    }

    /// Keeps what a retest has `measured`, so that the next retest of `finding` need not do that again.
    fn note_measurement(&mut self, finding: &Finding, measured: &Finding) {
        let Some(entry) = self.0.get_mut(&finding.name) else { return };
        let stored = &entry.finding;
        let has_same_case = measured.schedule == stored.schedule && measured.test == stored.test;
        let has_more_attempts = has_same_case && measured.rate.attempts > stored.rate.attempts;
        let is_better = Relation::between(stored, finding).may_be_same()
            && may_replace(measured, stored)
            && measured.quality() > stored.quality();
        if has_more_attempts || is_better {
            entry.finding = Finding { name: finding.name.clone(), ..measured.clone() };
        }
    }

    fn name_of(&self, finding: &Finding, committed: &[Finding], known: &[Finding]) -> String {
        // The first description with each name counts.
        let mut earlier: BTreeMap<&str, &Finding> = BTreeMap::new();
        for other in known.iter().chain(self.entries().map(|entry| &entry.finding)).chain(committed) {
            earlier.entry(&other.name).or_insert(other);
        }
        let mut related = Vec::new();
        for (&name, &other) in &earlier {
            let relation = Relation::between(other, finding);
            let is_open = self.0.get(name).is_none_or(Entry::is_open);
            let is_known = known.iter().any(|known| known.name == name);
            let has_name = name == finding.name;
            let accepts_doubt = has_name || (is_open && !is_known);
            if relation.is_same() || (accepts_doubt && relation.may_be_same()) {
                let has_symptom = other.symptom == finding.symptom;
                related.push(((has_name, relation.is_same(), has_symptom, is_open), name));
            }
        }
        if let Some((_, name)) = related.into_iter().max() {
            return name.to_owned();
        }
        let proposals = (0..).map(|attempt| proposed_name(finding, attempt));
        let mut names = [finding.name.clone()].into_iter().chain(proposals);
        names
            .find(|name| !name.is_empty() && !earlier.contains_key(name.as_str()))
            .expect("proposals never end")
    }
}

/// Whether a better `finding` may replace the `stored` description. Needs that experiments have left are replaced
/// only by the same needs.
fn may_replace(finding: &Finding, stored: &Finding) -> bool {
    finding.symptom.matches(&stored.symptom)
        && (!stored.is_complete() || Relation::between(stored, finding).is_same())
}

impl Entry {
    /// What is known of a committed `finding` that has not failed in this store.
    pub fn of_kept(finding: Finding) -> Self {
        let evidence = Evidence { reason: finding.headline.clone(), ..Evidence::default() };
        Self {
            state: State::Kept,
            since: String::new(),
            tested_ms: 0,
            run: None,
            evidence,
            finding,
            provisional_since_ms: None,
        }
    }

    pub fn is_open(&self) -> bool {
        self.state != State::Fixed
    }

    /// `ongoing since 8ab1c2`.
    pub fn state_in_words(&self) -> String {
        match self.state {
            State::New => "new".to_owned(),
            State::Kept => "kept".to_owned(),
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

/// The first proposal depends only on what every search finds alike, so that other stores choose the same
/// name. That excludes the moment of a crash, which a short diagnosis does not find.
fn proposed_name(finding: &Finding, attempt: u64) -> String {
    let strongest = finding.needs.iter().max_by_key(|need| need.class());
    let mut text =
        format!("{} {:?} {:?}", finding.symptom, finding.setting("flaw"), strongest.map(Need::class));
    if let Some(need) = strongest {
        if matches!(need.class(), FaultClass::Action | FaultClass::Connection | FaultClass::Disk) {
            text += &need.fault;
        }
        text.extend(need.role.as_deref());
    }
    text.extend(finding.setting("system").map(Path::new).and_then(checkout::directory_of));
    if attempt > 0 {
        text += &finding.needs.to_string();
    }
    let hash = XxHash64::oneshot(attempt, text.as_bytes()) as u16;
    format!("{}-{hash:04x}", finding.symptom.signature.failure())
}
