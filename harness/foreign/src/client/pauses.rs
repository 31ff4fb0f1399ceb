//! The programs that serve clients, and those that are stopped with SIGSTOP.

use std::collections::BTreeMap;

use contract::Pause;
use histories::Process;
use rustix::process::{Pid, Signal, kill_process_group};

#[derive(Debug, Default)]
pub(super) struct Pauses {
    /// The process group of each client's program.
    pub(super) serving: BTreeMap<Process, Pid>,
    stopped: BTreeMap<Process, Pid>,
    /// Number of pauses that have ended.
    pub(super) ended: u64,
}

impl Pauses {
    pub(super) fn set(&mut self, pause: Pause) {
        self.ended += u64::from(!self.stopped.is_empty());
        for group in std::mem::take(&mut self.stopped).into_values() {
            signal(group, Signal::CONT);
        }
        self.stopped = self.serving.clone();
        self.stopped.retain(|process, _| pause.includes(*process));
        self.stopped.values().for_each(|group| signal(*group, Signal::STOP));
    }

    /// Whether a program was stopped, and all that were are. The error says what runs.
    pub(super) fn verify(&self) -> Result<(), String> {
        match self.stopped.iter().find(|(_, group)| may_run(**group)) {
            Some((process, _)) => Err(format!("the client program of process {process} is still running")),
            None if self.stopped.is_empty() => Err("no client program was running".to_owned()),
            None => Ok(()),
        }
    }
}

/// Sends `signal` to a client program and everything that it has started.
pub(super) fn signal(group: Pid, signal: Signal) {
    // This fails only if all of them have ended.
    let _ = kill_process_group(group, signal);
}

/// Whether a process group was not seen to be stopped. Only Linux shows that.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "there is no /proc"))]
fn may_run(group: Pid) -> bool {
    #[cfg(target_os = "linux")]
    return nemesis::lab::group_state(group.as_raw_nonzero().get().unsigned_abs())
        == nemesis_policy::NodeState::Running;
    #[cfg(not(target_os = "linux"))]
    return true;
}
