//! Finds when the failure of a simulated run became inevitable, by branching futures from points along it.
//!
//! In a future, threads, latencies and random bytes follow another seed. Active faults end when they did in the run, and no other begins.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering;
use std::time::Duration;

use contract::World;
use engine::bisection::{Bisection, Ending};
use engine::future;
use nemesis::safe_open;
use nemesis::schedule::Branch;
use procsim::HostId;
use record::Moment;
use record::aggregate::failure::Failure;
use record::aggregate::symptoms::Symptoms;
use record::causality::{Causality, Excerpt, Jump};
use record::fault::FaultRecord;
use record::results::Cause;
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store};
use record::text::duration::nanos;
use replication::NodeId;
use worlds::host::machine_time;
use worlds::traced::TracedWorld;

use super::branches::{Branches, Finished, Plan, Trial};
use super::progress::SimulationProgress;
use super::simulator::Simulator;
use super::{exact_case, interrupted};
use crate::{Case, StoredRun};

/// The load of a future goes on for this long after the time at which the run showed its failure.
const AFTER_SHOWN: Duration = Duration::from_secs(2);

const ROUNDS_MAX: usize = 12;

/// The files to which a node prints.
const OUTPUTS: [&str; 2] = ["stdout.log", "stderr.log"];

/// The limits of an excerpt of one of them.
const LINES_BEFORE_MAX: usize = 2;
const LINES_DURING_MAX: usize = 8;
const EXCERPT_BYTES_MAX: u64 = 16 << 10;

/// What to explain, and with which means.
#[derive(Debug)]
pub struct Question<'a> {
    pub run: &'a StoredRun,
    pub failure: &'a Failure,
    /// Where the futures are run. They are removed again.
    pub scratch: &'a Store,
    /// How many run at a time.
    pub jobs: usize,
    /// No future begins after this time.
    pub budget: Duration,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CausalityError {
    #[error(
        "the run does not replay exactly, so its futures would say nothing about it; the first difference is {0}"
    )]
    NotExact(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The futures of one round.
struct Round {
    times: VecDeque<Duration>,
    next_seed: u64,
    faults: Vec<FaultRecord>,
    load_end: Duration,
    nodes: Vec<NodeId>,
    /// By the machine's clock.
    deadline: Duration,
    lengths: LogLengths,
}

/// For each time of a branch, the length of each output of each node.
#[derive(Debug, Default)]
struct LogLengths(BTreeMap<Duration, BTreeMap<(NodeId, &'static str), u64>>);

impl Question<'_> {
    /// Searches until the jump is found or the budget is spent. `watch` gets the answer so far after each round, and the reason why
    /// futures had no snapshot, if they had none.
    ///
    /// # Errors
    /// When the run cannot be repeated.
    pub fn answer(
        &self,
        mut watch: impl FnMut(&Causality, Option<&str>),
    ) -> Result<Causality, CausalityError> {
        let StoredRun { folder: directory, results } = self.run;
        let case = exact_case(directory)?;
        let deadline = machine_time() + self.budget;
        let load = Duration::from_secs_f64(results.durations_ms.load / 1e3).min(case.test.time_limit);
        let shown = self.failure.shown_in(results).unwrap_or(load).min(load);
        let faults: Vec<FaultRecord> = results.injected().cloned().collect();
        let edges = faults.iter().flat_map(|fault| [fault.begin_ns, fault.end_ns]).map(Duration::from_nanos);
        let mut bisection = Bisection::new(shown, edges);
        let symptoms = Symptoms::of(results);
        let mut round = Round {
            times: VecDeque::new(),
            next_seed: 1,
            faults,
            load_end: load.min(shown + AFTER_SHOWN),
            nodes: case.test.roster().all_nodes(),
            deadline,
            lengths: LogLengths::default(),
        };
        let mut causality = Causality::new(self.failure.to_string(), Vec::new(), None);
        causality.until = Some(Moment::after_begin(nanos(shown)));
        let is_over =
            || Ok::<_, io::Error>(deadline <= machine_time() || interrupted()?.load(Ordering::Relaxed));
        for _ in 0..ROUNDS_MAX {
            round.times = bisection.next_round().into();
            let planned = round.times.len();
            if planned == 0 {
                break;
            }
            let Finished { trials, refusal, .. } =
                if is_over()? { Finished::default() } else { self.run_round(&case, &mut round)? };
            causality.is_unfinished = is_over()? && trials.len() < planned;
            for future in &trials {
                match future.results.cause {
                    Some(Cause::Interrupted) => causality.is_unfinished = true,
                    Some(Cause::Harness | Cause::Unsupported | Cause::BrokenProgram) => {
                        causality.undecided += 1
                    }
                    _ if self.failure.recurs_in(&symptoms, &future.results) => {
                        bisection.record(future.branched_at, Ending::Failed)
                    }
                    _ => bisection.record(future.branched_at, Ending::Passed),
                }
                remove_run(&future.directory());
            }
            causality.points = bisection.points();
            causality.jump = bisection.jump();
            if causality.is_unfinished {
                break;
            }
            watch(&causality, refusal.as_deref());
        }
        if let Some(jump) = causality.jump {
            causality.logs = round.lengths.excerpts(directory, jump);
        }
        Ok(causality)
    }

    /// Replays the run up to the last time of the `round`.
    fn run_round(&self, case: &Case, round: &mut Round) -> Result<Finished, CausalityError> {
        let mut simulator = Simulator::new(case, SimulationProgress::silent())?;
        simulator.compare_with(&self.run.folder)?;
        let branches = Branches::new(&simulator, case, self.scratch, self.jobs, round.take());
        let (world, simulated) = branches.simulate(simulator);
        drop(world);
        *round = branches.with_plan(Round::take);
        let summary = simulated.map(|simulated| simulated.trace.summary);
        // A replay that ends early lacks the next call of the run.
        let divergence = summary.map(|summary| summary.divergence.filter(|it| it.number <= summary.calls));
        let is_exact = matches!(divergence, Ok(None));
        let futures = branches.finish(|_| is_exact && machine_time() < round.deadline)?;
        match divergence? {
            Some(divergence) => Err(CausalityError::NotExact(divergence.to_string())),
            None => Ok(futures),
        }
    }
}

impl Round {
    /// Moves it, and leaves one without times.
    fn take(&mut self) -> Self {
        Self {
            times: std::mem::take(&mut self.times),
            faults: self.faults.clone(),
            nodes: self.nodes.clone(),
            lengths: std::mem::take(&mut self.lengths),
            ..*self
        }
    }

    fn future(&mut self, now: Duration) -> Branch {
        self.next_seed += 1;
        future::without_new_faults(&self.faults, now, self.next_seed, self.load_end)
    }
}

impl Plan for Round {
    fn branches(&mut self, world: &mut TracedWorld, _: Option<Branch>, _: &[Trial]) -> Option<Vec<Branch>> {
        if self.times.is_empty() || self.deadline <= machine_time() {
            return None;
        }
        let now = world.now();
        let mut branches = Vec::new();
        while self.times.pop_front_if(|at| *at <= now).is_some() {
            branches.push(self.future(now));
        }
        if !branches.is_empty() {
            self.lengths.measure(world, &self.nodes);
        }
        Some(branches)
    }
}

impl LogLengths {
    fn measure(&mut self, world: &mut TracedWorld, nodes: &[NodeId]) {
        let lengths = self.0.entry(world.now()).or_default();
        for (host, node) in (0..).map(HostId).zip(nodes) {
            let home = world.simulation().storage(host).join(node.as_str());
            for name in OUTPUTS {
                lengths
                    .insert((*node, name), home.join(name).symlink_metadata().map_or(0, |file| file.len()));
            }
        }
    }

    /// From the logs that the run in `directory` has kept.
    fn excerpts(&self, directory: &RunDirectory, jump: Jump) -> BTreeMap<String, Excerpt> {
        let lengths = [jump.before, jump.after]
            .map(|point| self.0.get(&Duration::from_nanos(point.at.0.unsigned_abs())));
        let [Some(before), Some(after)] = lengths else { return BTreeMap::new() };
        let mut excerpts: BTreeMap<String, Excerpt> = BTreeMap::new();
        for (&(node, name), &from) in before {
            let path = directory.node(node).join(name);
            let Ok(file) = safe_open::open_with(&path, File::options().read(true)) else { continue };
            let lines = |from: u64, to: u64| {
                let mut bytes = vec![0; to.saturating_sub(from).min(EXCERPT_BYTES_MAX) as usize];
                let length = file.read_at(&mut bytes, from).unwrap_or(0);
                Vec::from_iter(String::from_utf8_lossy(&bytes[..length]).lines().map(str::to_owned))
            };
            let excerpt = excerpts.entry(node.to_string()).or_default();
            let earlier = lines(from.saturating_sub(EXCERPT_BYTES_MAX), from);
            excerpt.before.extend_from_slice(&earlier[earlier.len().saturating_sub(LINES_BEFORE_MAX)..]);
            excerpt.during.extend(lines(from, after[&(node, name)]).into_iter().take(LINES_DURING_MAX));
        }
        excerpts
    }
}
