//! Shrinks a failing run of a campaign, and explains the smallest one.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use processes::host::machine_time;
use record::aggregate::failure::Failure;
use record::aggregate::identity::IdentitySet;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Shrunk;
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::causality::Jump;
use record::results::Results;
use record::store::scratch::Scratch;
use record::store::{RunDirectory, Store};
use trials::explain::Question;
use trials::judge::analyzed_run::rewrite_page;
use trials::shrink::{self, Attempts, End, Shrinker, exact_schedule};
use trials::{Case, Registry, StoredRun};

use crate::excuse;
use crate::job::ShrinkOptions;

/// The most smaller cases that are tried for a failure.
const TRIES_MAX: u64 = 10_000;

/// The faults of other failures are tried for this part of the time.
const OTHER_FAULTS_DIVISOR: u32 = 4;

pub(super) struct Reducer<'a> {
    pub(super) registry: &'a Registry,
    pub(super) known: &'a IdentitySet,
    pub(super) store: &'a Store,
}

/// A run to shrink, and what a smaller one must show.
struct Original {
    directory: RunDirectory,
    case: Case,
    results: Results,
    failure: Failure,
    signature: Option<Signature>,
    symptoms: Symptoms,
}

/// The smallest run of a failure.
struct Smallest {
    run: StoredRun,
    shrunk: shrink::Shrunk,
    same_faults_as: Option<Signature>,
}

impl Reducer<'_> {
    /// Keeps the smallest case that fails like the run of these `options`, with the same signature.
    pub(super) fn reduce(&self, options: &ShrinkOptions) -> io::Result<Shrunk> {
        let ShrinkOptions { run, nemeses, others, within_s, explain_s } = options;
        let original = self.original(RunDirectory::open(run))?;
        let time = Duration::from_secs_f64(*within_s);
        let end = machine_time() + time;
        let Smallest { run, shrunk, same_faults_as } =
            match self.with_faults_of(others, &original, time / OTHER_FAULTS_DIVISOR)? {
                Some(smallest) => smallest,
                None => self.shrink(&original, end.saturating_sub(machine_time()))?,
            };
        original.directory.link_shrunk(&run.folder)?;
        rewrite_page(&run.folder)?;
        rewrite_page(&original.directory)?;

        let faults = shrunk.case.schedule.episodes().len();
        let clients = shrunk.case.test.concurrency;
        let injected = run.results.injected().filter(|fault| !fault.is_final());
        let families = BTreeSet::from_iter(injected.map(|fault| fault.family.clone()));
        let is_deterministic = shrunk.case.test.execution().is_deterministic();
        let decided = if 0.0 < *explain_s && is_deterministic && same_faults_as.is_none() {
            self.explain(&run, &original.failure, Duration::from_secs_f64(*explain_s))?
        } else {
            None
        };
        Ok(Shrunk {
            record: run.folder.path().to_owned(),
            size: format!("faults {faults}, clients {clients}, operations {}", run.results.ops.invoked),
            needs: Some(needs(&families, &run.results, shrunk.end)),
            nemeses: (!nemeses.is_empty()).then(|| {
                // A nemesis that the user has named may be only a part of its family.
                if families.is_subset(nemeses) { families } else { nemeses.clone() }
            }),
            decided,
            same_faults_as,
        })
    }

    fn original(&self, directory: RunDirectory) -> io::Result<Original> {
        let results = Results::read(&directory.results())?;
        let valid = || io::Error::other("the run is valid");
        let mut new = Outcome::of(&results, None).failure.ok_or_else(valid)?;
        excuse::apply(self.known, &mut new);
        // Beside a known failure, a smaller case only has to show a new one.
        let mut without_known = results.clone();
        without_known
            .anomalies
            .retain(|anomaly| new.symptoms.iter().any(|symptom| symptom.kind == anomaly.kind));
        Ok(Original {
            case: Case::load(&directory, self.registry)?,
            failure: Failure::of(&without_known).ok_or_else(valid)?,
            signature: Signature::of(&results).filter(|signature| *signature == new.signature),
            symptoms: new.symptoms,
            directory,
            results,
        })
    }

    /// A run that has the faults of one of these smallest runs of `others`, and fails like the `original`.
    fn with_faults_of(
        &self,
        others: &BTreeMap<Signature, PathBuf>,
        original: &Original,
        time: Duration,
    ) -> io::Result<Option<Smallest>> {
        let mut attempts = self.attempts(original, time);
        for (signature, run) in others {
            let other = Case::load(&RunDirectory::open(run), self.registry)?;
            let shrinker = Shrinker::new(&mut attempts, original.failure.clone(), TRIES_MAX);
            if let Some(shrunk) = shrinker.with_faults_of(&original.case, &other)? {
                let run = attempts.keep(&shrunk, self.store)?;
                return Ok(Some(Smallest { run, shrunk, same_faults_as: Some(signature.clone()) }));
            }
        }
        Ok(None)
    }

    fn shrink(&self, original: &Original, time: Duration) -> io::Result<Smallest> {
        let Original { directory, case, results, failure, .. } = original;
        let mut attempts = self.attempts(original, time);
        let shrinker = Shrinker::new(&mut attempts, failure.clone(), TRIES_MAX)
            .with_exact_schedule(exact_schedule(case, directory)?);
        let shrunk = shrinker.shrink_failing(case.clone(), results.clone(), |_, _| {})?;
        Ok(Smallest { run: attempts.keep(&shrunk, self.store)?, shrunk, same_faults_as: None })
    }

    fn attempts(&self, original: &Original, time: Duration) -> Attempts {
        Attempts { signature: original.signature.clone(), ..Attempts::new(self.store.clone(), Some(time)) }
            .with_symptoms(original.symptoms.clone())
    }

    /// When the failure of `run` became inevitable, if that is found within `budget`. Its page then shows that too.
    fn explain(&self, run: &StoredRun, failure: &Failure, budget: Duration) -> io::Result<Option<String>> {
        let case = Case::load(&run.folder, self.registry)?;
        let scratch = Scratch::create(self.store.root(), "explain")?;
        let question = Question { run, case: &case, failure, scratch: &scratch.store, jobs: 1, budget };
        let causality = match question.answer(|_, _| {}) {
            Ok(causality) => causality,
            Err(error) => return Ok(Some(format!("unknown: {error}"))),
        };
        let Some(Jump { before, after }) = causality.jump else { return Ok(None) };
        trials::explain::keep(&causality, &run.folder)?;
        Ok(Some(format!("between {} and {}", before.at, after.at)))
    }
}

/// The `families` of the faults of a smallest run, in words. Unless shrinking has come to its `end`, fewer may be enough.
fn needs(families: &BTreeSet<String>, results: &Results, end: End) -> String {
    let failed_at = results.story.as_ref().and_then(|story| story.at);
    let follows_final_kill =
        results.faults.iter().any(|fault| fault.is_final() && Some(fault.begin()) <= failed_at);
    let families = Vec::from_iter(families.iter().map(String::as_str)).join(" and ");
    match (families.as_str(), end) {
        ("", _) if follows_final_kill => "only the final kill of the primary".to_owned(),
        ("", _) => "no fault".to_owned(),
        (_, End::LocalMinimum) => families,
        (_, End::OutOfTime | End::OutOfTries | End::Interrupted) => format!("at most {families}"),
    }
}
