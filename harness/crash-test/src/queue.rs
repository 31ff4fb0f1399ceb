//! The order in which power losses are tested, which matters when the budget ends first.
//!
//! Crash points with the same kind of call in flight and the same kinds of unsynced operations form a stratum. The last point of each
//! stratum leads: it loses everything, then all data, then nothing. The end of the workload goes first, then the points right after a line.
//!
//! The rest is a stratified sample, in which the strata take turns. So the one checkpoint of a workload gets as many tests as its thousand
//! appends. Within a stratum, the crash points take turns in a random order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use disks::Operation;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use record::crash_test::Coverage;

use crate::cause::OperationClass;
use crate::choices::{LEADING, patterns};
use crate::point::{CrashPoint, PowerCut};

/// The most crash points that lead.
const LEADERS_MAX: usize = 100;

/// A sample must include the leading power losses, but its size need not be outside of these bounds.
const SAMPLE_MIN: u64 = 30;
const SAMPLE_REQUIRED_MAX: u64 = 100;

/// The power losses that have not been tested yet.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// The tasks that go before all others.
    leading: VecDeque<(Stratum, Task)>,
    strata: BTreeMap<Stratum, VecDeque<Task>>,
    /// The strata that are not empty, the next one first.
    turns: VecDeque<Stratum>,
    points: usize,
    /// For each crash point that was ever added, whether a power loss has been tested there.
    is_tested: Vec<bool>,
    coverage: Coverage,
    /// The fewest power losses that make a test valid.
    required: u64,
}

/// One of the power losses at a crash point.
#[derive(Debug, Clone)]
pub(crate) struct Task {
    point: Arc<CrashPoint>,
    /// The number of the point in its queue.
    number: usize,
    seed: u64,
    is_leader: bool,
    /// Which of its patterns, and how many it has.
    index: usize,
    count: usize,
}

/// The crash points of one recording, ready to be added to a queue.
#[derive(Debug)]
pub(crate) struct Plan {
    tasks: Vec<(Stratum, Task)>,
    /// Number of crash points, including those of which the recording has kept no snapshot.
    crash_points: u64,
    /// Whether some operation stands for a group of pages.
    pub(crate) has_groups: bool,
    /// Whether most crash points of the recording are left out. The others are then only a sample.
    pub(crate) omits_most: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Stratum {
    in_flight: Option<OperationClass>,
    follows_line: bool,
    unsynced: BTreeSet<OperationClass>,
}

impl Plan {
    /// `points` are those of `crash_points` that have a snapshot.
    pub(crate) fn new(points: &[Arc<CrashPoint>], crash_points: u64, seed: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut tasks = Vec::new();
        let mut has_groups = false;
        for point in points {
            let unsynced = point.unsynced();
            let stratum = Stratum {
                in_flight: point.in_flight().map(|call| OperationClass::new(call.kind.name(), &call.path)),
                follows_line: point.follows_line,
                unsynced: OperationClass::all(unsynced.operations().iter()),
            };
            has_groups |= unsynced.has_large_write() && unsynced.operations().iter().any(Operation::is_group);
            if unsynced.has_large_write() || point.in_flight().is_none() {
                // Each page is hashed once, and all states share that. Here it does not count against the budget.
                let _ = point.volume.content_hash();
            }
            let seed = rng.random();
            let count = patterns(unsynced.operations(), seed).len();
            tasks.push((
                stratum,
                Task { point: Arc::clone(point), number: 0, seed, is_leader: false, index: 0, count },
            ));
        }
        tasks.shuffle(&mut rng);
        Self { tasks, crash_points, has_groups, omits_most: false }
    }

    /// Number of power losses. Crash points without a snapshot are assumed to be like the others.
    pub(crate) fn power_losses(&self) -> u64 {
        (self.planned() * self.crash_points).checked_div(self.tasks.len() as u64).unwrap_or(self.crash_points)
    }

    fn planned(&self) -> u64 {
        self.tasks.iter().map(|(_, task)| task.count as u64).sum()
    }

    /// Makes the last crash point of each stratum a leader, and puts the leaders in their order.
    fn choose_leaders(&mut self) {
        let mut last: BTreeMap<&Stratum, usize> = BTreeMap::new();
        for (stratum, task) in &self.tasks {
            let completed = last.entry(stratum).or_default();
            *completed = task.point.completed.max(*completed);
        }
        let leaders: BTreeSet<usize> = last.into_values().collect();
        self.tasks.sort_by_key(|(stratum, task)| {
            if leaders.contains(&task.point.completed) {
                (false, stratum.in_flight.is_some(), !stratum.follows_line)
            } else {
                (true, true, true)
            }
        });
        for (_, task) in self.tasks.iter_mut().take(leaders.len().min(LEADERS_MAX)) {
            task.is_leader = true;
        }
    }
}

impl Queue {
    /// The queue for the crash points of the workload.
    pub(crate) fn with_leaders(mut plan: Plan) -> Self {
        plan.choose_leaders();
        let leaders = plan.tasks.iter().filter(|(_, task)| task.is_leader);
        let leading: usize = leaders.map(|(_, task)| task.count.min(LEADING.len())).sum();
        let required = if plan.omits_most {
            SAMPLE_REQUIRED_MAX
        } else {
            (leading as u64).clamp(SAMPLE_MIN, SAMPLE_REQUIRED_MAX).min(plan.planned())
        };
        let mut queue = Self { required, ..Self::default() };
        queue.add(plan);
        queue
    }

    pub(crate) fn add(&mut self, plan: Plan) {
        self.coverage.power_losses += plan.power_losses();
        self.coverage.crash_points += plan.crash_points;
        for (stratum, task) in plan.tasks {
            self.push(stratum, Task { number: self.is_tested.len(), ..task });
            self.is_tested.push(false);
        }
    }

    pub(crate) fn pop(&mut self) -> Option<Task> {
        let (stratum, task) = self.leading.pop_front().or_else(|| self.pop_in_turn())?;
        self.points -= 1;
        if task.index + 1 < task.count {
            self.push(stratum, Task { index: task.index + 1, ..task.clone() });
        }
        Some(task)
    }

    pub(crate) fn count_tested(&mut self, task: &Task) {
        let was_tested = std::mem::replace(&mut self.is_tested[task.number], true);
        self.coverage.power_losses_tested += 1;
        self.coverage.crash_points_tested += u64::from(!was_tested);
    }

    /// Number of crash points that have untested power losses.
    pub(crate) fn points(&self) -> usize {
        self.points
    }

    pub(crate) fn coverage(&self) -> Coverage {
        self.coverage
    }

    /// The size that the sample must have.
    pub(crate) fn required(&self) -> u64 {
        self.required
    }

    fn push(&mut self, stratum: Stratum, task: Task) {
        self.points += 1;
        if task.is_leader && task.index < LEADING.len() {
            return self.leading.push_back((stratum, task));
        }
        let tasks = self.strata.entry(stratum.clone()).or_default();
        if tasks.is_empty() {
            self.turns.push_back(stratum);
        }
        tasks.push_back(task);
    }

    fn pop_in_turn(&mut self) -> Option<(Stratum, Task)> {
        let stratum = self.turns.pop_front()?;
        let tasks = self.strata.get_mut(&stratum).expect("every turn has a stratum");
        let task = tasks.pop_front().expect("an empty stratum has no turn");
        if !tasks.is_empty() {
            self.turns.push_back(stratum.clone());
        }
        Some((stratum, task))
    }
}

impl Task {
    pub(crate) fn power_cut(&self) -> PowerCut {
        let unsynced = self.point.unsynced();
        let patterns = patterns(unsynced.operations(), self.seed);
        let pattern =
            if self.is_leader { patterns.nth_leading_first(self.index) } else { patterns.nth(self.index) };
        PowerCut { point: Arc::clone(&self.point), choice: pattern.choice(&unsynced), unsynced }
    }

    pub(crate) fn is_in_recovery(&self) -> bool {
        self.point.is_in_recovery()
    }
}
