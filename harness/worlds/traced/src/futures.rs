//! The futures of simulated processes, for `explain`. The run is replayed, and each future continues a copy of it.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use contract::World;
use engine::Case;
use nemesis_policy::safe_open;
use nemesis_policy::schedule::Branch;
use processes::cluster::OUTPUTS;
use processes::runner::{CausalityError, FuturePlan, Futures, Past, Round};
use procsim::HostId;
use record::causality::{Excerpt, Jump};
use record::features::Features;
use record::store::RunDirectory;
use record::store::tidy::remove_run;
use replication::NodeId;

use crate::branches::{Branches, Plan, Trial};
use crate::run::{SimulationProgress, Simulator};
use crate::stored_cases::StoredCases;
use crate::world::{Observing, TracedWorld};

/// The limits of an excerpt of a node's output.
const LINES_BEFORE_MAX: usize = 2;
const LINES_DURING_MAX: usize = 8;
const EXCERPT_BYTES_MAX: u64 = 16 << 10;

pub(crate) struct FromSnapshots<'a> {
    cases: StoredCases,
    past: Past<'a>,
    /// With the schedule that repeats the run exactly.
    case: Case,
    lengths: LogLengths,
}

/// Branches at the times of one round.
struct Points {
    times: VecDeque<Duration>,
    plan: FuturePlan,
    nodes: Vec<NodeId>,
    lengths: LogLengths,
}

/// For each time of a branch, the length of each output of each node.
#[derive(Debug, Default)]
struct LogLengths(BTreeMap<Duration, BTreeMap<(NodeId, &'static str), u64>>);

impl<'a> FromSnapshots<'a> {
    pub(crate) fn new(cases: StoredCases, past: Past<'a>) -> io::Result<Self> {
        Ok(Self { case: cases.load_exact(&past.run.folder)?, cases, past, lengths: LogLengths::default() })
    }
}

impl Futures for FromSnapshots<'_> {
    /// Replays the run up to the last of the `times`.
    fn run(&mut self, times: Vec<Duration>, plan: &mut FuturePlan) -> Result<Round, CausalityError> {
        let Past { run, scratch, jobs, .. } = self.past;
        let mut simulator = Simulator::new(&self.case, SimulationProgress::silent())?;
        simulator.compare_with(&run.folder)?;
        simulator.world.observing = Observing::Features;
        let nodes = self.case.test.roster().all_nodes();
        let points =
            Points { times: times.into(), plan: plan.clone(), nodes, lengths: LogLengths::default() };
        let branches = Branches::new(&self.cases, &simulator, &self.case, scratch, jobs, points);
        let (world, simulated) = branches.simulate(simulator);
        drop(world);
        branches.with_plan(|points| {
            plan.clone_from(&points.plan);
            self.lengths.0.append(&mut points.lengths.0);
        });
        let summary = simulated.map(|simulated| simulated.trace.summary);
        // A replay that ends early lacks the next call of the run.
        let divergence = summary.map(|summary| summary.divergence.filter(|it| it.number <= summary.calls));
        let is_exact = matches!(divergence, Ok(None));
        let finished = branches.finish(|_| is_exact && !plan.is_over())?;
        if let Some(divergence) = divergence? {
            return Err(CausalityError::NotExact(divergence.to_string()));
        }
        let features = finished.trials.iter().map(|future| Features::of(&future.directory())).collect();
        finished.trials.iter().for_each(|future| _ = remove_run(&future.directory()));
        let futures =
            finished.trials.into_iter().map(|future| (future.branched_at, future.results)).collect();
        Ok(Round { futures, features, refusal: finished.refusal })
    }

    fn excerpts(&self, jump: Option<Jump>) -> Option<BTreeMap<String, Excerpt>> {
        Some(jump.map(|jump| self.lengths.excerpts(&self.past.run.folder, jump)).unwrap_or_default())
    }
}

impl Plan for Points {
    fn branches(&mut self, world: &mut TracedWorld, _: Option<Branch>, _: &[Trial]) -> Option<Vec<Branch>> {
        if self.times.is_empty() || self.plan.is_over() {
            return None;
        }
        let now = world.now();
        let mut branches = Vec::new();
        while self.times.pop_front_if(|at| *at <= now).is_some() {
            branches.push(self.plan.next(now));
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
