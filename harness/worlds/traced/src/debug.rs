//! Replays a run up to a moment, in order to look inside its nodes. The replay writes no file, and is thrown away.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engine::config::case::Case;
use processes::interrupt;
use procsim::MONOTONIC_AT_START;
use record::Moment;
use record::store::RunDirectory;
use record::text::duration::nanos;
use replication::NodeId;
use report::progress_bar::ProgressMode;

use crate::run::{SimulationProgress, Simulator};
use crate::world::TracedWorld;
use crate::world::debug::{Look, Stop, Stopped};

/// A replay that is to find out why a node has exited stops this much later.
const AFTER_EXIT: Duration = Duration::from_micros(1);

/// The moment at which a replay stops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// It is exact for `node`, or else for the node that reaches it first.
    Time { at: Moment, node: Option<NodeId> },
    /// Just before the end of the process that made `node` exit `at` this time.
    Exit { at: Moment, node: NodeId },
    /// Where the run was given up, because the cluster did not start or a program could not be simulated.
    Abort,
}

/// A recorded run that can be replayed.
pub struct Replayer<'a> {
    case: &'a Case,
    directory: &'a RunDirectory,
    /// What the clock of the event logs showed when the load began, if it did.
    began_ns: Option<u64>,
}

/// Converts between the times of a simulation and those of its report.
#[derive(Debug, Clone, Copy)]
pub struct Origin(Duration);

impl<'a> Replayer<'a> {
    /// `case` is that of the run in `directory`, with the schedule with which it began. `began_ns` is from its results.
    pub const fn new(case: &'a Case, directory: &'a RunDirectory, began_ns: Option<u64>) -> Self {
        Self { case, directory, began_ns }
    }

    /// The time that the report calls zero.
    pub fn origin(&self) -> Origin {
        Origin(Duration::from_nanos(self.began_ns.unwrap_or_default()).saturating_sub(MONOTONIC_AT_START))
    }

    /// Replays the run up to `target`, and returns what `look` makes of it.
    pub fn look<T: 'static>(
        &self,
        target: Target,
        look: impl FnOnce(&mut Stopped<'_>) -> T + 'static,
    ) -> io::Result<T> {
        let origin = self.origin();
        // Which process has ended a node is known only afterwards, so that takes a replay of its own.
        let stop = match target {
            Target::Time { at, node } => Stop::At { time: origin.since_start(at), node },
            Target::Exit { at, node } => {
                let after = Stop::At { time: origin.since_start(at) + AFTER_EXIT, node: Some(node) };
                let (world, _) = self.replay("looking for the exit, simulated", after, |_| {})?;
                world.cause_of_exit(Some(node)).map_or(after, Stop::Before)
            }
            Target::Abort if self.began_ns.is_none() => {
                let (world, _) = self.replay("looking for an exit, simulated", Stop::Abort, |_| {})?;
                world.cause_of_exit(None).map_or(Stop::Abort, Stop::Before)
            }
            Target::Abort => Stop::Abort,
        };
        let seen = Rc::new(Cell::new(None));
        let result = Rc::clone(&seen);
        let (mut world, error) =
            self.replay("replayed", stop, move |stopped| result.set(Some(look(stopped))))?;
        seen.take().ok_or_else(|| {
            let end = origin.moment(world.simulation().now());
            let divergence =
                world.simulation().divergence().map(|call| format!("it differs from the run since {call}"));
            let reason = error.map(|error| error.to_string()).into_iter().chain(divergence);
            let reason: String = reason.map(|reason| format!("; {reason}")).collect();
            io::Error::new(
                io::ErrorKind::UnexpectedEof,
                format!("the replay has ended at {end}, before that moment{reason}"),
            )
        })
    }

    /// Returns the world after its end, and what has ended it early.
    fn replay(
        &self,
        label: &'static str,
        stop: Stop,
        look: impl Look + 'static,
    ) -> io::Result<(TracedWorld, Option<io::Error>)> {
        let progress = SimulationProgress::new(ProgressMode::Auto, label, self.case.test.time_limit);
        let mut simulator = Simulator::new(self.case, progress.clone())?;
        simulator.compare_with(self.directory)?;
        let has_stopped = Rc::new(Cell::new(false));
        let note_stop = Rc::clone(&has_stopped);
        let look = move |stopped: &mut Stopped<'_>| {
            progress.end();
            note_stop.set(true);
            look(stopped);
        };
        simulator.world.stop_at(stop, Box::new(look));
        let simulated = simulator.simulate(self.case)?;
        if !has_stopped.get() && interrupt::shared_flag()?.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::Interrupted.into());
        }
        Ok((simulator.world, simulated.error))
    }
}

impl Origin {
    /// What the report calls this time since the nodes were started.
    pub fn moment(self, since_start: Duration) -> Moment {
        Moment::after_begin(nanos(since_start)).minus(Moment::after_begin(nanos(self.0)).0)
    }

    fn since_start(self, at: Moment) -> Duration {
        Duration::from_nanos(nanos(self.0).saturating_add_signed(at.0))
    }
}

/// The flag that the user sets by interrupting a replay.
pub fn interrupted() -> io::Result<Arc<AtomicBool>> {
    interrupt::shared_flag()
}
