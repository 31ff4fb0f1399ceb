//! The order in which power losses are tested, which matters when the budget ends first.
//!
//! It is a stratified sample. Crash points with the same kind of call in flight and the same kinds of unsynced operations form a stratum,
//! and the strata take turns. So the one checkpoint of a workload gets as many tests as its thousand appends. Within a stratum, the crash
//! points take turns in a random order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use record::crash_test::Coverage;

use crate::cause::OperationClass;
use crate::choices::patterns;
use crate::point::{CrashPoint, PowerCut};

/// The power losses that have not been tested yet.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    strata: BTreeMap<Stratum, VecDeque<Task>>,
    /// The strata that are not empty, the next one first.
    turns: VecDeque<Stratum>,
    points: usize,
    coverage: Coverage,
}

/// One of the power losses at a crash point.
#[derive(Debug, Clone)]
pub(crate) struct Task {
    point: Arc<CrashPoint>,
    seed: u64,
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
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Stratum {
    in_flight: Option<OperationClass>,
    unsynced: BTreeSet<OperationClass>,
}

impl Plan {
    pub(crate) fn new(points: Vec<CrashPoint>, seed: u64) -> Self {
        let crash_points = points
            .first()
            .zip(points.last())
            .map_or(0, |(first, last)| (last.completed - first.completed + 1) as u64);
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut tasks = Vec::new();
        for point in points {
            let unsynced = point.volume.unsynced();
            let stratum = Stratum {
                in_flight: point.in_flight().map(|call| OperationClass::new(call.kind.name(), &call.path)),
                unsynced: OperationClass::all(unsynced.operations().iter()),
            };
            let seed = rng.random();
            let count = patterns(unsynced.operations(), seed).len();
            tasks.push((stratum, Task { point: Arc::new(point), seed, index: 0, count }));
        }
        tasks.shuffle(&mut rng);
        Self { tasks, crash_points }
    }
}

impl Queue {
    pub(crate) fn add(&mut self, Plan { tasks, crash_points }: Plan) {
        let planned: u64 = tasks.iter().map(|(_, task)| task.count as u64).sum();
        // Crash points without a snapshot are assumed to be like the others.
        self.coverage.power_losses += (planned * crash_points).checked_div(tasks.len() as u64).unwrap_or(0);
        self.coverage.crash_points += crash_points;
        self.points += tasks.len();
        for (stratum, task) in tasks {
            let tasks = self.strata.entry(stratum.clone()).or_default();
            if tasks.is_empty() {
                self.turns.push_back(stratum);
            }
            tasks.push_back(task);
        }
    }

    pub(crate) fn pop(&mut self) -> Option<Task> {
        let stratum = self.turns.pop_front()?;
        let tasks = self.strata.get_mut(&stratum).expect("every turn has a stratum");
        let task = tasks.pop_front().expect("an empty stratum has no turn");
        if task.index + 1 < task.count {
            tasks.push_back(Task { index: task.index + 1, ..task.clone() });
        } else {
            self.points -= 1;
        }
        if !tasks.is_empty() {
            self.turns.push_back(stratum);
        }
        Some(task)
    }

    pub(crate) fn count_tested(&mut self, task: &Task) {
        self.coverage.power_losses_tested += 1;
        self.coverage.crash_points_tested += u64::from(task.index == 0);
    }

    /// Number of crash points that have untested power losses.
    pub(crate) fn points(&self) -> usize {
        self.points
    }

    pub(crate) fn coverage(&self) -> Coverage {
        self.coverage
    }
}

impl Task {
    pub(crate) fn power_cut(&self) -> PowerCut {
        let unsynced = self.point.volume.unsynced();
        let choice = patterns(unsynced.operations(), self.seed).nth(self.index).choice(&unsynced);
        PowerCut { point: Arc::clone(&self.point), unsynced: Arc::new(unsynced), choice }
    }

    pub(crate) fn is_in_recovery(&self) -> bool {
        self.point.is_in_recovery()
    }
}
