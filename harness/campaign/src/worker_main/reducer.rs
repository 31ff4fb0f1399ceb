//! Shrinks a failing run of a campaign, and explains the smallest one.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use record::aggregate::failure::Failure;
use record::aggregate::identity::IdentitySet;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Shrunk;
use record::aggregate::signature::Signature;
use record::causality::Jump;
use record::results::Results;
use record::store::scratch::Scratch;
use record::store::{RunDirectory, Store};
use trials::explain::Question;
use trials::judge::analyzed_run::rewrite_page;
use trials::shrink::{Attempts, End, Shrinker, exact_schedule};
use trials::{Case, Registry, StoredRun};

use crate::excuse;

/// The most smaller cases that are tried for a failure.
const TRIES_MAX: u64 = 10_000;

pub(super) struct Reducer<'a> {
    pub(super) registry: &'a Registry,
    pub(super) known: &'a IdentitySet,
    pub(super) store: &'a Store,
}

impl Reducer<'_> {
    /// Keeps the smallest case that fails like the run in `directory`, with the same signature. A search had chosen these `nemeses`.
    pub(super) fn reduce(
        &self,
        directory: &RunDirectory,
        nemeses: &BTreeSet<String>,
        shrink_time: Duration,
        explain_time: Duration,
    ) -> io::Result<Shrunk> {
        let results = Results::read(&directory.results())?;
        let valid = || io::Error::other("the run is valid");
        let mut new = Outcome::of(&results, None).failure.ok_or_else(valid)?;
        excuse::apply(self.known, &mut new);
        // Beside a known failure, a smaller case only has to show a new one.
        let mut without_known = results.clone();
        without_known
            .anomalies
            .retain(|anomaly| new.symptoms.iter().any(|symptom| symptom.kind == anomaly.kind));
        let failure = Failure::of(&without_known).ok_or_else(valid)?;
        let signature = Signature::of(&results).filter(|signature| *signature == new.signature);
        let mut tries = Attempts { signature, ..Attempts::new(self.store.clone(), Some(shrink_time)) }
            .with_symptoms(new.symptoms);
        let case = Case::load(directory, self.registry)?;
        let shrinker = Shrinker::new(&mut tries, failure.clone(), TRIES_MAX)
            .with_exact_schedule(exact_schedule(&case, directory)?);
        let shrunk = shrinker.shrink_failing(case, results, |_, _| {})?;
        let smaller = tries.keep(&shrunk, self.store)?;
        directory.link_shrunk(&smaller.folder)?;
        rewrite_page(&smaller.folder)?;
        rewrite_page(directory)?;

        let faults = shrunk.case.schedule.episodes().len();
        let clients = shrunk.case.test.concurrency;
        let injected = smaller.results.injected().filter(|fault| !fault.is_final());
        let families = BTreeSet::from_iter(injected.map(|fault| fault.family.clone()));
        let can_explain = !explain_time.is_zero() && shrunk.case.test.execution().is_deterministic();
        Ok(Shrunk {
            record: smaller.folder.path().to_owned(),
            size: format!("faults {faults}, clients {clients}, operations {}", smaller.results.ops.invoked),
            needs: Some(needs(&families, shrunk.end)),
            nemeses: (!nemeses.is_empty()).then(|| {
                // A nemesis that the user has named may be only a part of its family.
                if families.is_subset(nemeses) { families } else { nemeses.clone() }
            }),
            decided: if can_explain { self.explain(&smaller, &failure, explain_time)? } else { None },
        })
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
fn needs(families: &BTreeSet<String>, end: End) -> String {
    let families = Vec::from_iter(families.iter().map(String::as_str)).join(" and ");
    match (families.as_str(), end) {
        ("", _) => "no fault".to_owned(),
        (_, End::LocalMinimum) => families,
        (_, End::OutOfTime | End::OutOfTries | End::Interrupted) => format!("at most {families}"),
    }
}
