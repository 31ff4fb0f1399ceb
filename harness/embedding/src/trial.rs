//! Runs clusters in simulations until one breaks a promise.
#![expect(clippy::disallowed_methods, reason = "runs are independent, so each processor does some")]

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, Once};
use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::Duration;
use std::{env, panic};

use nemesis::Selection;
use record::aggregate::tally::{Conclusion, Tally, Thresholds};
use record::results::{Cause, VerdictKind};
use record::text::quantity::Count;
use trials::Test;
use trials::config::swarm::{Choice, Randomized};
use trials::config::template::CaseTemplate;
use trials::config::test::{SystemUnderTest, WorldKind, families};

use crate::explanation::explain;
use crate::protocol::Protocol;
use crate::seed::{SEED, simulate};
use crate::system;

/// The name of the threads that run simulations.
const WORKER: &str = "tribunal";

/// What is run. Each run draws its own faults, load, network and timeouts from its seed.
#[derive(Debug, Clone)]
pub struct Trial {
    /// What clients do: `register`, `append`, `set`, `queue`, `counter`, `lock`, `kv` or `txn`.
    pub workload: &'static str,
    /// Faults, as `tribunal run --nemesis` takes them.
    pub nemesis: &'static str,
    /// Number of nodes. By default each run draws it.
    pub nodes: Option<u64>,
    pub runs: u64,
    /// The seed of the first run; each of the others has the next one.
    pub first_seed: u64,
    /// How long clients send operations, in simulated time.
    pub time_limit: Duration,
}

impl Default for Trial {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl Trial {
    /// 200 runs of the workload `register` with all faults.
    pub const DEFAULT: Self = Self {
        workload: "register",
        nemesis: "all",
        nodes: None,
        runs: 200,
        first_seed: 1,
        time_limit: Duration::from_secs(10),
    };

    /// Runs clusters of `P`.
    ///
    /// # Panics
    /// When one of them breaks a promise, with the story of the smallest run that does; when a run cannot be judged, or none shows
    /// anything; and when there is no such workload or fault.
    pub fn check<P: Protocol>(&self) {
        let template = self.template::<P>().unwrap_or_else(|error| panic!("{error}"));
        let (first, runs) = match env::var(SEED).map(|seed| seed.parse()) {
            Ok(Ok(seed)) => (seed, 1),
            Ok(Err(_)) => panic!("{SEED} is not a number"),
            Err(_) => (self.first_seed, self.runs),
        };
        quiet();
        let Series { tally, failed, undecided } = run(&template, first, runs);
        match tally.conclusion(Thresholds::LIBRARY) {
            Conclusion::Valid => {}
            Conclusion::Invalid => {
                let seed = failed.expect("a run was invalid");
                let test = thread::current().name().unwrap_or_default().to_owned();
                let explained =
                    thread::scope(|scope| worker(scope, || explain(&template, seed, &test)).join());
                panic!("{}", explained.expect("the run was judged before"));
            }
            Conclusion::HarnessFailed | Conclusion::TooManyUnknown => {
                let (seed, reason) = undecided.first_key_value().expect("a run was unknown");
                panic!(
                    "{} of {runs} runs could not be judged, such as {SEED}={seed}: {reason}",
                    undecided.len()
                );
            }
            Conclusion::NothingTested => {
                panic!(
                    "none of {runs} runs showed anything: no operation succeeded under a fault, or something essential was not exercised"
                );
            }
        }
    }

    fn template<P: Protocol>(&self) -> Result<CaseTemplate, String> {
        let system = SystemUnderTest::of(system::<P>());
        let workload = self.workload.parse().map_err(|error| format!("workload: {error}"))?;
        let nemeses =
            Selection::within(self.nemesis, &families(&*system)).map_err(|error| error.to_string())?;
        let defaults = Test::new(system, workload, WorldKind::Sim);
        let nodes = self.nodes.map(|nodes| i64::try_from(nodes).unwrap_or(i64::MAX));
        let nodes = nodes.map(Count::try_from).transpose().map_err(|error| format!("nodes: {error}"))?;
        let test = Test {
            nemesis: nemeses.names().into_iter().map(str::to_owned).collect(),
            time_limit: self.time_limit,
            nodes: nodes.unwrap_or(defaults.nodes),
            ..defaults
        };
        test.check().map_err(|error| error.to_string())?;
        let free = Randomized {
            nodes: if nodes.is_some() { Choice::Given } else { Choice::Drawn },
            ..Randomized::ALL
        };
        let template = CaseTemplate { test, nemeses, free: Some(free), schedule: None };
        template.case(self.first_seed, 0).map_err(|error| error.to_string())?;
        Ok(template)
    }
}

/// The outcomes of all runs.
#[derive(Default)]
struct Series {
    tally: Tally,
    /// The smallest seed of a run that broke a promise.
    failed: Option<u64>,
    /// Why runs could not be judged, by seed.
    undecided: BTreeMap<u64, String>,
}

/// Runs the cases of `runs` seeds on all CPUs. Ends when one has failed.
fn run(template: &CaseTemplate, first: u64, runs: u64) -> Series {
    let next = AtomicU64::new(0);
    let has_failed = AtomicBool::new(false);
    let series = Mutex::new(Series::default());
    let work = || {
        while !has_failed.load(Ordering::Relaxed) {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if runs <= number {
                return;
            }
            let seed = first.wrapping_add(number);
            let results = simulate(template, seed).judgement.results;
            let mut series = series.lock().expect("no run panics while it holds this");
            series.tally.add(results.verdict, results.cause);
            match results.verdict {
                VerdictKind::Valid => {}
                VerdictKind::Unknown if results.cause == Some(Cause::Vacuous) => {}
                VerdictKind::Unknown => {
                    drop(series.undecided.insert(seed, results.reason.unwrap_or_default()))
                }
                VerdictKind::Invalid => {
                    series.failed = Some(series.failed.map_or(seed, |failed| failed.min(seed)));
                    has_failed.store(true, Ordering::Relaxed);
                }
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            worker(scope, work);
        }
    });
    series.into_inner().expect("no run panicked")
}

/// Starts a thread that runs simulations.
fn worker<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    work: impl FnOnce() -> T + Send + 'scope,
) -> ScopedJoinHandle<'scope, T> {
    let thread = thread::Builder::new().name(WORKER.to_owned());
    thread.spawn_scoped(scope, work).expect("the machine has room for a thread")
}

/// A panic in a node counts as an exit, which its run reports. Thousands of them would flood the screen, so they are silenced. Every other
/// panic is shown.
fn quiet() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if thread::current().name() != Some(WORKER) || !worlds::sim::is_in_step() {
                usual(info);
            }
        }));
    });
}
