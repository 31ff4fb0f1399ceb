//! The processes in which copies of a simulation run. Each returns a value or an error to its parent.
#![expect(clippy::disallowed_methods, reason = "a fork must exit, and never return to its callers")]

use std::io::{self, PipeWriter};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::time::Duration;

use processes::pool::{Answered, Pool, Worker, send};
use processes::runner::{Reply, cpu_time_of_childrens_programs};
use processes::{interrupt, stopwatch};
use record::aggregate::time_use::Activity;
use record::exit_code::HARNESS_FAILURE;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::world::{Forked, TracedWorld};

/// With the value `off`, every run begins at its start.
const SNAPSHOTS_VARIABLE: &str = "TRIBUNAL_SNAPSHOTS";

/// A signal that arrives just before a wait is noticed after this time.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// On which side of [`fork`] a process is.
pub(crate) enum Side {
    Parent(Worker),
    Child(Parent),
    /// There is no child, for this reason.
    Refused(String),
}

/// A process that waits for a value from this one.
pub(crate) struct Parent {
    reply: PipeWriter,
    cpu_time_at_fork: Duration,
}

/// Forks `world`, unless the user has turned that off.
pub(crate) fn fork(world: &mut TracedWorld) -> io::Result<Side> {
    if std::env::var_os(SNAPSHOTS_VARIABLE).is_some_and(|value| value == "off") {
        return Ok(Side::Refused(format!("{SNAPSHOTS_VARIABLE} is off")));
    }
    let (answers, reply) = io::pipe()?;
    let _span = stopwatch::enter(Activity::Snapshots);
    Ok(match world.fork()? {
        Forked::Parent(pid) => Side::Parent(Worker::forked(pid, answers)),
        Forked::Child => {
            // The parent reports the time so far.
            stopwatch::take();
            Side::Child(Parent { reply, cpu_time_at_fork: cpu_time_of_ended_programs() })
        }
        Forked::Refused(reason) => Side::Refused(reason),
    })
}

/// Of the programs that this process and its finished children have simulated.
pub(crate) fn cpu_time_of_ended_programs() -> Duration {
    procsim::cpu_time_of_ended_programs() + cpu_time_of_childrens_programs()
}

/// The value of a child that has ended. It waits for one while there are more than `count_max`. An interruption of this process is passed
/// on to them.
pub(crate) fn next_ended<P, T: DeserializeOwned>(
    children: &mut Pool<P>,
    count_max: usize,
) -> io::Result<Option<(P, io::Result<T>)>> {
    let _span = stopwatch::pause();
    while !children.is_empty() {
        if interrupt::shared_flag()?.load(Ordering::Relaxed) {
            children.interrupt();
        }
        let must_wait = count_max < children.len();
        match children.wait(if must_wait { WAIT_MAX } else { Duration::ZERO })? {
            Some(Answered { purpose, answer, .. }) => return Ok(Some((purpose, answer.and_then(value_of)))),
            None if must_wait => {}
            None => break,
        }
    }
    Ok(None)
}

/// Waits for the value of a single child.
pub(crate) fn wait<T: DeserializeOwned>(child: Worker) -> io::Result<T> {
    let mut children = Pool::EMPTY;
    children.add((), child);
    next_ended(&mut children, 0)?.expect("it waits for the child").1
}

fn value_of<T>(reply: Reply<T>) -> io::Result<T> {
    stopwatch::add(&reply.time);
    reply.into_result()
}

impl Parent {
    /// Ends this process with the result of `work`. It must never return to the callers that it shares with its parent, not even by a panic.
    pub(crate) fn exit_after<T: Serialize>(mut self, work: impl FnOnce() -> io::Result<T>) -> ! {
        let result = match catch_unwind(AssertUnwindSafe(work)) {
            Ok(result) => result.map_err(|error| error.to_string()),
            Err(_) => Err("the harness has panicked".to_owned()),
        };
        let cpu_time_of_programs = cpu_time_of_ended_programs().saturating_sub(self.cpu_time_at_fork);
        let sent = send(&mut self.reply, &Reply { result, cpu_time_of_programs, time: stopwatch::take() });
        std::process::exit(if sent.is_ok() { 0 } else { HARNESS_FAILURE.into() })
    }
}
