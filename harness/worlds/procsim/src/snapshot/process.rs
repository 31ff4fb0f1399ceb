//! What the kernel keeps for each process, beside its memory and its descriptors.

use std::collections::BTreeMap;
use std::io;

use nix::unistd::Pid;
use rustix::thread::CapabilitySet;
use syscalls::Sysno;

use super::descriptions::Descriptions;
use super::family::Control;
use super::memory::{MappedFiles, Memory};
use super::script::{Script, WORKSPACE_ADDRESS, WORKSPACE_BYTES};
use super::thread::{ThreadImage, pending_signals, visit};
use super::{Budget, Failure, number, refuse};
use crate::filter;
use crate::host::{Host, ProcessId, ThreadId};
use crate::launch::first_capabilities;
use crate::procfs::{self, Status};
use crate::software::Software;
use crate::sys::SignalInfo;
use crate::sys::snapshot::{Queue, Resource, share};

/// The size of the kernel's `sigaction`.
const ACTION_BYTES: usize = 32;
const SIGNALS: u64 = 64;
const LIMITS: u64 = 16;

#[derive(Debug)]
pub(super) struct ProcessImage {
    id: i32,
    /// Of the original, on the machine.
    pub(super) pid: Pid,
    /// The first thread comes first.
    pub(super) threads: Vec<ThreadImage>,
    pub(super) memory: Memory,
    pub(super) is_dumpable: bool,
    /// What `PR_GET_THP_DISABLE` returns.
    without_huge_pages: u64,
    actions: Vec<(u64, [u8; ACTION_BYTES])>,
    limits: Vec<[u8; size_of::<libc::rlimit64>()]>,
    umask: u64,
    pending: Vec<SignalInfo>,
    software: Software,
    is_in_root: bool,
}

impl ProcessImage {
    pub(super) fn of(host: &mut Host, id: ProcessId) -> Result<Self, Failure> {
        let pid = host.processes[&id].pid;
        check(host, id)?;
        let mut scripts = [Script::in_page(), Script::in_page(), Script::in_page()];
        let signals = (1..=SIGNALS).filter(|signal| !matches!(*signal as i32, libc::SIGKILL | libc::SIGSTOP));
        let mut ask_action = |signal| {
            let half = usize::from(SIGNALS / 2 < signal);
            let address = scripts[half].reserve(ACTION_BYTES);
            scripts[half].call(Sysno::rt_sigaction, &[signal, 0, address, 8]);
            (signal, half, address)
        };
        let actions: Vec<_> = signals.map(&mut ask_action).collect();
        let others = &mut scripts[2];
        let ask_limit = |resource| {
            let address = others.reserve(size_of::<libc::rlimit64>());
            others.call(Sysno::prlimit64, &[0, resource, 0, address]);
            address
        };
        let limits: Vec<u64> = (0..LIMITS).map(ask_limit).collect();
        let heap_end = others.call(Sysno::brk, &[0]);
        let personality = others.call(Sysno::personality, &[u32::MAX.into()]);
        let dumpable = others.call(Sysno::prctl, &[libc::PR_GET_DUMPABLE as u64]);
        let without_huge_pages = others.call(Sysno::prctl, &[libc::PR_GET_THP_DISABLE as u64]);
        let (_, answers) = visit(&host.threads[&ThreadId(id.0)].tracee, scripts)?;
        let others = &answers[2];
        if others.result(personality) != libc::ADDR_NO_RANDOMIZE as u64 {
            return refuse("a process that has changed its personality");
        }
        let is_dumpable = others.result(dumpable) == 1;
        if !is_dumpable {
            set_dumpable(host, id, 1)?;
        }
        let memory = Memory::of(pid, others.result(heap_end));
        if !is_dumpable {
            set_dumpable(host, id, 0)?;
        }
        let mut threads = Vec::from_iter(host.threads.values().filter(|thread| thread.process == id));
        threads.sort_by_key(|thread| !thread.is_leader());
        let threads = threads.into_iter().map(|thread| ThreadImage::of(thread, &host.settings));
        Ok(Self {
            id: id.0,
            pid,
            memory: memory?,
            threads: threads.collect::<Result<_, _>>()?,
            is_dumpable,
            without_huge_pages: others.result(without_huge_pages),
            actions: actions
                .into_iter()
                .map(|(signal, half, at)| (signal, answers[half].bytes(at)))
                .collect(),
            limits: limits.into_iter().map(|address| others.bytes(address)).collect(),
            umask: number(Status::of(pid)?.field("Umask"), 8)?,
            pending: pending_signals(pid, Queue::OfProcess)?,
            software: host.software,
            is_in_root: host.processes[&id].credentials.is_some(),
        })
    }

    /// Turns an empty process with the right threads into the copy. `tids` has their ids on the machine.
    pub(super) fn fill(
        &self,
        tids: &BTreeMap<i32, Pid>,
        control: &Control,
        (descriptions, mapped): (&Descriptions, &MappedFiles),
        budget: &mut Budget,
    ) -> Result<(), Failure> {
        let pid = tids[&self.id];
        let mut script = Script::in_workspace();
        let disable = self.without_huge_pages;
        script.call(Sysno::prctl, &[libc::PR_SET_THP_DISABLE as u64, disable & 1, disable & !1]);
        let (program, directory) = descriptions.program_and_directory(ProcessId(self.id));
        let mut files = vec![program, directory];
        let first_mapped = files.len();
        files.extend(self.memory.files(self.pid, mapped));
        control.pass(&files, &mut script)?;
        script.call(Sysno::fchdir, &[1]);
        self.memory.map(&mut script, control, 0, first_mapped)?;
        script.call(Sysno::close_range, &[0, files.len() as u64 - 1]);
        descriptions.install(ProcessId(self.id), control, &mut script)?;
        script.call(Sysno::umask, &[self.umask]);
        // This discards what the ends of temporary and dead children have sent.
        let default = script.reserve(ACTION_BYTES);
        script.call(Sysno::rt_sigaction, &[libc::SIGCHLD as u64, default, 0, 8]);
        for (signal, action) in self.actions.iter().filter(|(_, action)| *action != [0; _]) {
            let action = script.put(action);
            script.call(Sysno::rt_sigaction, &[*signal, action, 0, 8]);
        }
        for (resource, limit) in (0..).zip(&self.limits) {
            let limit = script.put(limit);
            script.call(Sysno::prlimit64, &[0, resource, limit, 0]);
        }
        let mut capabilities = first_capabilities(self.software);
        if let (Some(root), true) = (self.software.root(), self.is_in_root) {
            let path = script.put(&[root.path.as_bytes(), &[0]].concat());
            script.call(Sysno::chroot, &[path]);
            capabilities = CapabilitySet::empty();
        }
        self.threads[0].set_up(&mut script, capabilities);
        script.run_unfiltered(pid, self.id, &control.regs)?;
        self.memory.copy_pages([self.pid, pid], budget)?;
        for thread in &self.threads[1..] {
            let mut script = Script::in_workspace();
            thread.set_up(&mut script, capabilities);
            script.run_unfiltered(tids[&thread.id], thread.id, &control.regs)?;
        }
        self.last_settings().run_filtered(pid, &control.regs)?;
        Ok(self.finish_threads(tids)?)
    }

    fn last_settings(&self) -> Script {
        let mut script = Script::in_workspace();
        self.memory.finish(&mut script);
        script.call(Sysno::prctl, &[libc::PR_SET_DUMPABLE as u64, self.is_dumpable.into()]);
        let word = |libc::sock_filter { code, jt, jf, k }| {
            u64::from(code) | u64::from(jt) << 16 | u64::from(jf) << 24 | u64::from(k) << 32
        };
        let instructions: Vec<u64> = filter::instructions(self.software).into_iter().map(word).collect();
        let address = script.put_words(&instructions);
        let program = script.put_words(&[instructions.len() as u64, address]);
        let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW | libc::SECCOMP_FILTER_FLAG_TSYNC;
        script.call(Sysno::seccomp, &[libc::SECCOMP_SET_MODE_FILTER.into(), flags, program]);
        script
    }

    fn finish_threads(&self, tids: &BTreeMap<i32, Pid>) -> io::Result<()> {
        for thread in &self.threads[1..] {
            thread.finish(tids[&thread.id], self.id, &[], Script::in_page())?;
        }
        let mut last = Script::in_page();
        last.call(Sysno::munmap, &[WORKSPACE_ADDRESS, 2 * WORKSPACE_BYTES]);
        self.threads[0].finish(tids[&self.id], self.id, &self.pending, last)
    }
}

pub(super) fn set_dumpable(host: &mut Host, id: ProcessId, dumpable: u64) -> Result<(), Failure> {
    let mut script = Script::in_page();
    script.call(Sysno::prctl, &[libc::PR_SET_DUMPABLE as u64, dumpable]);
    visit(&host.threads[&ThreadId(id.0)].tracee, [script]).map(drop)
}

/// Refuses what a process shares with others, or does not share among its threads.
fn check(host: &Host, id: ProcessId) -> Result<(), Failure> {
    let process = &host.processes[&id];
    if host.processes.values().any(|process| process.vfork_parent.is_some()) {
        return refuse("a process between vfork and execve");
    }
    if !host.threads.contains_key(&ThreadId(id.0)) {
        return refuse(format!("{:?}, whose main thread has exited", procfs::name(process.pid)));
    }
    if let Some(parent) = host.processes.get(&process.parent) {
        for resource in [Resource::Memory, Resource::WorkingDirectory, Resource::SignalActions] {
            if share([parent.pid, process.pid], resource)? {
                return refuse("a process that shares its memory or its working directory with its parent");
            }
        }
    }
    for thread in host.threads.values().filter(|thread| thread.process == id) {
        if !share([process.pid, thread.tracee.tid()], Resource::WorkingDirectory)? {
            return refuse("a thread with a working directory of its own");
        }
    }
    Ok(())
}
