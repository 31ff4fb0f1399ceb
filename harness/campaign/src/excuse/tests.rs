//! Whole campaigns of generated runs, from the results of each run to the exit code.

use std::collections::{BTreeMap, BTreeSet};

use histories::AnomalyKind::{
    Alarm, Chatter, Departed, FailedAssertion, Hole, LostAppend, StaleAnswer, StaleRead, TwoValues,
    Unavailable, ValueChanged,
};
use histories::{Anomaly, AnomalyKind};
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Shard;
use record::aggregate::signature::Signature;
use record::exit_code::{INVALID, UNKNOWN, VALID};
use record::results::{AnomalyDetail, Cause, Results, Undecided, VerdictKind};
use trials::Settings;

use super::apply;
use crate::base::Base;
use crate::buckets::count_run;
use crate::known::Known;
use crate::plan::{Cell, Goals, Plan};
use crate::summary::Summary;

const SYSTEMS: [&str; 2] = ["cache", "ledger"];

/// The runs of a campaign, by the index of their system. The seed of a run is its index.
#[derive(Debug, Default)]
struct Campaign {
    runs: Vec<Run>,
    known: BTreeSet<Signature>,
    /// What the base of a system shows with each seed. Other systems have no base.
    bases: BTreeMap<&'static str, Vec<Vec<AnomalyKind>>>,
}

#[derive(Debug)]
struct Run {
    system: usize,
    results: Results,
}

impl Campaign {
    fn of(runs: &[&[AnomalyKind]]) -> Self {
        let run = |kinds: &&[AnomalyKind]| Run { system: 0, results: showing(SYSTEMS[0], kinds) };
        Self { runs: runs.iter().map(run).collect(), ..Self::default() }
    }

    fn knowing(self, signatures: &[&str]) -> Self {
        let signature = |text: &&str| serde_json::from_value((*text).into()).expect("it is a string");
        Self { known: signatures.iter().map(signature).collect(), ..self }
    }

    fn with_base(mut self, system: &'static str, runs: &[&[AnomalyKind]]) -> Self {
        self.bases.insert(system, runs.iter().map(|kinds| kinds.to_vec()).collect());
        self
    }

    fn summary(&self) -> Summary {
        let cell =
            |system: &str| Cell::new(system.to_owned(), "kv".to_owned(), 1.0, None, Settings::default());
        let known = |signature: &Signature| Known {
            signature: Some(signature.clone()),
            finding: None,
            detail: None,
            issue: None,
            until: jiff::civil::Date::MAX,
        };
        let plan = Plan::of_goals(Goals {
            cells: SYSTEMS.map(cell).into(),
            known: self.known.iter().map(known).collect(),
            ..Goals::default()
        });
        let mut shard = Shard::new(SYSTEMS.len());
        for (seed, Run { system, results }) in (0..).zip(&self.runs) {
            let mut outcome = Outcome::of(results, None);
            outcome.failures_mut().for_each(|failure| apply(&plan.goals.known_failures(), failure));
            count_run(&mut shard, &plan, *system, &Outcome { seed, ..outcome });
        }
        // A cell without a run would make every campaign unknown.
        let valid = Results { verdict: VerdictKind::Valid, ..Results::default() };
        (0..SYSTEMS.len()).for_each(|cell| shard.cells[cell].add(&Outcome::of(&valid, None)));
        let mut summary = Summary::new(plan, shard, BTreeMap::new());
        summary.compare_with(self);
        summary
    }

    fn exit_code(&self) -> u8 {
        self.summary().exit_code
    }
}

impl Base for Campaign {
    fn repetitions(&self, cell: &Cell) -> u64 {
        u64::from(self.bases.contains_key(cell.system.as_str()))
    }

    fn repeat(&self, cell: &Cell, seed: u64) -> Option<Results> {
        Some(showing("another-name", &self.bases[cell.system.as_str()][seed as usize]))
    }
}

fn showing(system: &str, kinds: &[AnomalyKind]) -> Results {
    let anomaly =
        |&kind| Anomaly { kind, key: None, ops: Vec::new(), sentence: String::new(), at_ns: Some(1) };
    let is_valid = kinds.is_empty();
    Results {
        system: system.to_owned(),
        verdict: if is_valid { VerdictKind::Valid } else { VerdictKind::Invalid },
        cause: if is_valid { None } else { Some(Cause::Violation) },
        anomalies: kinds.iter().map(anomaly).collect(),
        ..Results::default()
    }
}

#[test]
fn a_known_symptom_excuses_no_other() {
    for symptom in [ValueChanged, FailedAssertion, Alarm, Chatter, Departed, LostAppend] {
        let known = format!("cache/{symptom}");
        assert_eq!(Campaign::of(&[&[symptom]]).knowing(&[&known]).exit_code(), VALID);
        let summary = Campaign::of(&[&[symptom, StaleRead]]).knowing(&[&known]).summary();
        let new: Vec<String> = summary.new_failures().map(|failure| failure.signature.to_string()).collect();
        assert_eq!((summary.exit_code, new), (INVALID, vec!["cache/stale-read".to_owned()]), "{symptom}");
    }
    let stale = Campaign::of(&[&[StaleAnswer, StaleRead, LostAppend]]);
    assert_eq!(stale.knowing(&["cache/stale-read"]).exit_code(), INVALID);
}

#[test]
fn a_known_cause_excuses_its_effects_in_the_same_run_only() {
    let check = |runs: &[&[AnomalyKind]], known: &str, expected: u8| {
        assert_eq!(Campaign::of(runs).knowing(&[known]).exit_code(), expected, "{runs:?} with {known}");
    };
    check(&[&[Hole, LostAppend]], "cache/hole", VALID);
    check(&[&[Hole, LostAppend], &[LostAppend]], "cache/hole", INVALID);
    check(&[&[Hole, TwoValues]], "cache/two-values", INVALID);
    check(&[&[Departed, Unavailable]], "cache/departed", VALID);
    check(&[&[Departed], &[Unavailable]], "cache/departed", INVALID);
    check(&[&[Hole]], "ledger/hole", INVALID);
}

#[test]
fn a_base_excuses_only_what_it_shows_itself() {
    let check = |runs: &[&[AnomalyKind]], system, base: &[&[AnomalyKind]], expected: u8| {
        assert_eq!(Campaign::of(runs).with_base(system, base).exit_code(), expected, "{runs:?} on {base:?}");
    };
    check(&[&[StaleRead]], "cache", &[&[StaleRead]], VALID);
    check(&[&[StaleRead]], "ledger", &[&[StaleRead]], INVALID);
    check(&[&[StaleRead, Alarm]], "cache", &[&[StaleRead]], INVALID);
    check(&[&[StaleRead], &[StaleRead, Alarm]], "cache", &[&[StaleRead], &[StaleRead]], INVALID);
    check(&[&[StaleRead], &[StaleRead, Alarm]], "cache", &[&[StaleRead], &[Alarm]], VALID);
    let both = Campaign::of(&[&[StaleRead, Alarm]]).knowing(&["cache/alarm"]);
    assert_eq!(both.with_base("cache", &[&[StaleRead]]).exit_code(), VALID);
}

#[test]
fn an_excused_failure_does_not_make_an_undecided_run_count() {
    let undecided = |cause| {
        let mut results = showing("cache", &[Alarm]);
        results.otherwise_unknown = Some(Undecided { cause, reason: String::new() });
        results
    };
    let stopped = Results { stopped_early_ns: Some(1), ..showing("cache", &[Alarm]) };
    for results in [undecided(Cause::CheckerLimit), undecided(Cause::Vacuous), stopped] {
        let campaign =
            || Campaign { runs: vec![Run { system: 0, results: results.clone() }], ..Campaign::default() };
        assert_eq!(campaign().knowing(&["cache/alarm"]).exit_code(), UNKNOWN);
        assert_eq!(campaign().with_base("cache", &[&[Alarm]]).exit_code(), UNKNOWN);
    }
}

#[test]
fn a_known_signature_covers_all_its_alarms_with_a_warning() {
    let run = |words: &str| {
        let mut results = showing("cache", &[Alarm]);
        results.details = vec![AnomalyDetail::of(&results.anomalies[0], words.to_owned())];
        Run { system: 0, results }
    };
    let summary = |alarms: [&str; 2]| {
        Campaign { runs: alarms.map(run).into(), ..Campaign::default() }.knowing(&["cache/alarm"]).summary()
    };
    assert_eq!(summary(["slow disk", "slow disk"]).warnings, [""; 0]);
    let several = summary(["slow disk", "checksum mismatch"]);
    assert_eq!(several.exit_code, VALID);
    assert!(several.warnings[0].contains(r#""checksum mismatch", "slow disk""#), "{:?}", several.warnings);
}

const KINDS: [AnomalyKind; 8] =
    [Hole, ValueChanged, FailedAssertion, Departed, LostAppend, StaleRead, Unavailable, Alarm];

fn some_kinds(rng: &mut fastrand::Rng, one_in: u8) -> Vec<AnomalyKind> {
    KINDS.into_iter().filter(|_| rng.u8(..one_in) == 0).collect()
}

fn generated(seed: u64) -> Campaign {
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut campaign = Campaign::default();
    for _ in 0..rng.usize(1..4) {
        let system = rng.usize(..SYSTEMS.len());
        campaign.runs.push(Run { system, results: showing(SYSTEMS[system], &some_kinds(&mut rng, 4)) });
    }
    for system in SYSTEMS {
        campaign
            .known
            .extend(some_kinds(&mut rng, 3).into_iter().map(|kind| Signature::of_kind(system, kind)));
        if rng.bool() {
            campaign.bases.insert(system, campaign.runs.iter().map(|_| some_kinds(&mut rng, 2)).collect());
        }
    }
    campaign
}

/// Whether each anomaly of each run is named by an excuse, or is the effect of one that is. `on_base` gives what the base shows for a run.
fn is_all_named(
    campaign: &Campaign,
    on_base: impl Fn(&[Vec<AnomalyKind>], usize) -> Vec<AnomalyKind>,
) -> bool {
    campaign.runs.iter().enumerate().all(|(seed, run)| {
        let system = SYSTEMS[run.system];
        let shown: Vec<AnomalyKind> = run.results.anomalies.iter().map(|anomaly| anomaly.kind).collect();
        let of_base = campaign.bases.get(system).map(|base| on_base(base, seed)).unwrap_or_default();
        let is_named = |kind: AnomalyKind| {
            shown.contains(&kind)
                && (campaign.known.contains(&Signature::of_kind(system, kind)) || of_base.contains(&kind))
        };
        shown
            .iter()
            .all(|kind| is_named(*kind) || is_named(Hole) || (*kind == Unavailable && is_named(Departed)))
    })
}

#[test]
#[ignore = "long"]
fn a_generated_campaign_is_valid_only_if_every_anomaly_is_named_by_an_excuse() {
    let mut excused_by_base = 0;
    let mut invalid = 0;
    for seed in 0..3_000 {
        let campaign = generated(seed);
        let is_known = is_all_named(&campaign, |_, _| Vec::new());
        let is_named = is_all_named(&campaign, |base, _| base.concat());
        let is_named_in_every_repetition = is_all_named(&campaign, |base, _| {
            KINDS.into_iter().filter(|kind| base.iter().all(|run| run.contains(kind))).collect()
        });
        match campaign.exit_code() {
            VALID => assert!(is_named, "seed {seed} is valid: {campaign:#?}"),
            INVALID => assert!(!is_named_in_every_repetition, "seed {seed} is invalid: {campaign:#?}"),
            code => panic!("seed {seed} exits with {code}"),
        }
        excused_by_base += u32::from(!is_known && is_named_in_every_repetition);
        invalid += u32::from(!is_named);
    }
    assert!(100 < excused_by_base && 100 < invalid, "{excused_by_base} excused by a base, {invalid} invalid");
}
