//! Notes where all threads and goroutines of some hosts are at given times.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Action, WatchedCall};
use crate::HostId;
use crate::code::ProcessCode;
use crate::debug::{Frame, goroutines, threads};
use crate::host::{Host, ProcessId, Shared, Thread};
use crate::time::Time;

/// A stack with one of these in the name of a function waits for a mutex, in Go, Rust or C.
const LOCK_FUNCTIONS: [&str; 5] =
    ["SemacquireMutex", "SemacquireRWMutex", "lock_contended", "pthread_mutex_lock", "pthread_rwlock_"];

/// Whose stacks are noted, and when.
#[derive(Debug, Clone, Default)]
pub struct StackSamples {
    /// Hosts whose servers are sampled.
    pub of_servers: Vec<HostId>,
    /// A host on which all programs but the first are sampled. Their functions can then be logged, too.
    pub of_clients: Option<HostId>,
    /// Since the start of the simulation.
    pub times: BTreeSet<Duration>,
}

/// Takes the samples that are due before `next`. No host must be in a step.
pub(crate) fn sample_before(next: Time, hosts: &[Host], shared: &mut Shared) {
    while let Some(watch) = &mut shared.call_watch
        && let Some(time) = watch.samples.times.first().copied().filter(|time| *time < next.since_start())
    {
        watch.samples.times.remove(&time);
        let samples = watch.samples.clone();
        for host in hosts {
            for process in host.processes.keys().filter(|process| samples.includes(host, **process)) {
                sample_process(time, host, *process, shared);
            }
        }
    }
}

impl StackSamples {
    pub(crate) fn has_client(&self, host: &Host, process: ProcessId) -> bool {
        self.of_clients == Some(host.id) && process != ProcessId::FIRST
    }

    fn includes(&self, host: &Host, process: ProcessId) -> bool {
        self.of_servers.contains(&host.id) && host.is_server(process) || self.has_client(host, process)
    }
}

/// Equal stacks are noted once.
fn sample_process(time: Duration, host: &Host, process: ProcessId, shared: &mut Shared) {
    let threads = Vec::from_iter(host.threads.values().map(AsRef::as_ref).filter(|it| it.process == process));
    let Some(first) = threads.first() else { return };
    let Ok(code) = ProcessCode::of(first.tracee.tid(), &mut shared.binaries) else { return };
    let mut seen = BTreeSet::new();
    for frames in stacks_of(&threads, shared) {
        // A return address may belong to the next line.
        let addresses = Vec::from_iter(frames.iter().map(|frame| frame.address.saturating_sub(1)));
        if !seen.insert(addresses.clone()) {
            continue;
        }
        let stack = code.own_functions_at(&addresses);
        if !stack.is_empty()
            && let Some(watch) = &mut shared.call_watch
        {
            let action = Action::Sampled { waits_for_lock: frames.iter().any(is_of_lock) };
            watch.note(WatchedCall { time, host: host.id, action, stack });
        }
    }
}

fn stacks_of(threads: &[&Thread], shared: &mut Shared) -> Vec<Vec<Frame>> {
    let describer = &mut shared.trace.describer;
    let mut stacks = Vec::new();
    for Thread { tracee, .. } in threads {
        if let Ok(regs) = threads::registers(tracee) {
            stacks.push(describer.frames(tracee, &regs, threads::FRAMES_MAX));
        }
    }
    if let Some(Thread { tracee, .. }) = threads.first() {
        stacks.extend(goroutines::parked_stacks(tracee, &mut describer.modules).unwrap_or_default());
    }
    stacks
}

fn is_of_lock(frame: &Frame) -> bool {
    frame.function.as_ref().is_some_and(|name| LOCK_FUNCTIONS.iter().any(|part| name.contains(part)))
}
