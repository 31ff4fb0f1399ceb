//! Runs of processes side by side. A process can wait for only one lab or simulation, so each run has a process of its own.
#![expect(clippy::disallowed_methods, reason = "it polls its child processes")]

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use record::aggregate::symptoms::Symptoms;
use record::results::Results;
use record::store::layout;
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store};
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
use crate::runner::traced::Snapshots;
use crate::{Case, Registry, RunOptions, StoredRun, executor};

/// Time between two checks whether a run has ended. The name of a run has milliseconds, so it also separates two starts.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
thread_local! {
    /// A simulation belongs to the thread that traces it, whereas [`Jobs`] can move to another.
    static SNAPSHOTS: std::cell::RefCell<Snapshots> = std::cell::RefCell::default();
}

/// The real runs that are in progress. They are cancelled and removed when this is dropped.
#[derive(Debug)]
pub struct Jobs {
    /// Those of the original run. A smaller run must show the same alarm, exit, invariant or assertion.
    pub(super) symptoms: Option<Symptoms>,
    count_max: usize,
    running: Vec<Job>,
    /// Those that were asked to end.
    cancelled: Vec<Job>,
}

#[derive(Debug)]
struct Job {
    case: Case,
    directory: RunDirectory,
    /// `None` once it has been waited for.
    process: Option<Pid>,
}

impl Jobs {
    /// Makes at most this many runs at a time.
    pub const fn new(count_max: usize) -> Self {
        Self { symptoms: None, count_max, running: Vec::new(), cancelled: Vec::new() }
    }

    pub(super) const fn has_room(&self) -> bool {
        self.running.len() < self.count_max
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// Starts a run of `case` in `store`.
    pub(super) fn start(&mut self, case: Case, store: &Store) -> io::Result<()> {
        let directory = case.create_in(store)?;
        let process = match resume(&case, &directory)? {
            Some(process) => process,
            None => spawn(&directory)?,
        };
        self.running.push(Job { case, directory, process: Some(process) });
        Ok(())
    }

    /// Waits for a moment. Returns a run that has ended, if there is one.
    pub(super) fn poll(&mut self) -> io::Result<Option<(Case, StoredRun)>> {
        std::thread::sleep(POLL_INTERVAL);
        self.cancelled.extract_if(.., Job::has_ended).for_each(Job::remove);
        let Some(Job { case, directory, .. }) = self.running.extract_if(.., Job::has_ended).next() else {
            return Ok(None);
        };
        let results = Results::read(&directory.results())
            .map_err(|error| io::Error::other(format!("a run has left no results: {error}")))?;
        Ok(Some((case, StoredRun { folder: directory, results })))
    }

    /// Ends the runs whose case is `obsolete`, without waiting for them.
    pub(super) fn cancel(&mut self, obsolete: impl Fn(&Case) -> bool) {
        for job in self.running.extract_if(.., |job| obsolete(&job.case)) {
            // The process has not been waited for, so this fails only if it has ended.
            let _ = job.process.map(|process| kill_process(process, Signal::TERM));
            self.cancelled.push(job);
        }
    }

    /// Ends all runs, and waits until they are gone.
    pub(super) fn cancel_all(&mut self) {
        self.cancel(|_| true);
        self.cancelled.drain(..).for_each(Job::remove);
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        drop(SNAPSHOTS.take());
    }
}

impl Drop for Jobs {
    fn drop(&mut self) {
        self.cancel_all();
    }
}

impl Job {
    fn has_ended(&mut self) -> bool {
        self.process =
            self.process.filter(|pid| matches!(waitpid(Some(*pid), WaitOptions::NOHANG), Ok(None)));
        self.process.is_none()
    }

    fn remove(self) {
        let wait = |process| rustix::io::retry_on_intr(|| waitpid(Some(process), WaitOptions::empty()));
        let has_ended = self.process.is_none_or(|process| wait(process).is_ok());
        // A run that is cancelled at its very start has not listed its files.
        if has_ended && layout::list(self.directory.path()).is_ok() {
            remove_run(&self.directory);
        }
    }
}

/// Begins a simulated run at the snapshot of its start, if there can be one.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn resume(case: &Case, directory: &RunDirectory) -> io::Result<Option<Pid>> {
    if case.test.execution() != crate::config::test::Execution::Traced {
        return Ok(None);
    }
    let mut snapshots = SNAPSHOTS.take();
    let child = snapshots.spawn(case, directory);
    SNAPSHOTS.set(snapshots);
    child
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
fn resume(_: &Case, _: &RunDirectory) -> io::Result<Option<Pid>> {
    Ok(None)
}

/// Runs the case in `directory` in a new process.
fn spawn(directory: &RunDirectory) -> io::Result<Pid> {
    let mut command = Command::new(worlds::host::this_program()?);
    command.arg("run-folder").arg(fs_err::canonicalize(directory.path())?);
    // In a group of its own, because Ctrl-C is this process's to handle.
    Ok(Pid::from_child(&command.stdin(Stdio::null()).process_group(0).spawn()?))
}

/// The process of a job: runs the case in `directory`, and returns its exit code.
pub(crate) fn run_directory(directory: &Path, registry: &Registry) -> io::Result<u8> {
    worlds::host::end_with_parent()?;
    let directory = RunDirectory::open(directory);
    let case = Case::load(&directory, registry)?;
    let results = executor(case.test.execution(), RunOptions::SILENT)?.run_in(&case, &directory)?;
    Ok(results.exit_code())
}

#[cfg(test)]
mod tests {
    use nemesis::Schedule;

    use super::*;
    use crate::Test;
    use crate::config::test::WorldKind;
    use crate::workload::Workload;

    #[test]
    fn a_run_that_is_cancelled_at_its_start_leaves_nothing() {
        let store = tempfile::tempdir().unwrap();
        let case = Case {
            test: Test::new("pb".parse().unwrap(), Workload::Append, WorldKind::Real),
            schedule: Schedule::default(),
        };
        let directory = case.create_in(&Store::at(store.path())).unwrap();
        fs_err::create_dir_all(directory.system()).unwrap();
        fs_err::write(directory.system().join("client.py"), "").unwrap();
        fs_err::write(directory.path().join(".tmp0123456789abcdef"), "half of the results")
            .expect("it is writable");
        Job { case, directory: directory.clone(), process: None }.remove();
        assert!(!directory.path().exists());
    }
}
