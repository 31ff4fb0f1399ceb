//! Notes the few system calls that explain a failure, with the stacks of the threads that made them: what becomes of one value in the
//! files of a host, what is sent in some periods, and the signals of a crash. It also samples all stacks at some times.
//!
//! A watch only reads, from `/proc` and from the memory of stopped threads, so a run is the same without it.

mod file_change;
mod holders;
pub(crate) mod stacks;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use binaries::SourceFrame;
use libc::user_regs_struct;

pub(crate) use self::file_change::FileChange;
use self::holders::Holders;
use self::stacks::StackSamples;
use crate::HostId;
use crate::debug::call_details::is_write;
use crate::debug::threads;
use crate::descriptor::Kind;
use crate::host::{Outcome, Step, ThreadId};
use crate::time::Time;
use crate::tracee::Call;

/// Further calls are not noted.
const CALLS_MAX: usize = 50_000;

/// A server may write its whole state for each operation. Only so many writes of a host get a stack.
const WRITES_WITH_STACK_MAX: usize = 8;

const CRASH_SIGNALS: [i32; 5] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGFPE, libc::SIGILL, libc::SIGABRT];

/// Recognises the value that is followed.
pub trait ValueFinder {
    /// Where the value is in the `bytes` that are written to the file at `path`.
    fn find(&self, path: &str, bytes: &[u8]) -> Option<Range<usize>>;
}

/// What to watch.
pub struct WatchConfig {
    pub hosts: Vec<HostId>,
    pub value: Option<Box<dyn ValueFinder>>,
    /// In these periods since the start of the simulation, every write to a connection is noted.
    pub sends: Vec<Range<Duration>>,
    pub samples: StackSamples,
}

#[derive(Debug, Clone)]
pub struct WatchedCall {
    /// Since the start of the simulation.
    pub time: Duration,
    pub host: HostId,
    pub action: Action,
    /// The program's own functions on the stack, the innermost first. An interpreter has none.
    pub stack: Vec<SourceFrame>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    Wrote {
        path: String,
    },
    /// A sync has covered a write of the value.
    Synced {
        path: String,
    },
    /// The last copy of the value that the host had written is gone.
    Removed {
        path: String,
        how: Removal,
    },
    Sent {
        local_port: u16,
        peer_port: u16,
    },
    CrashSignal,
    /// A thread or a goroutine had this stack at the time of a sample.
    Sampled {
        waits_for_lock: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Removal {
    Truncated,
    Overwritten,
    /// Another file was renamed to its name.
    Replaced,
    Deleted,
}

pub(crate) struct CallWatch {
    value: Option<Box<dyn ValueFinder>>,
    sends: Vec<Range<Duration>>,
    /// Those that have not been taken yet.
    pub(crate) samples: StackSamples,
    hosts: BTreeMap<HostId, HostWatch>,
    pub(crate) calls: Vec<WatchedCall>,
}

#[derive(Default)]
struct HostWatch {
    holders: Holders,
    /// After a power loss, it is not known what the files hold.
    power_losses: u64,
    writes: usize,
    /// When the pending sync of each thread began.
    syncs: BTreeMap<ThreadId, Time>,
}

impl CallWatch {
    pub(crate) fn new(WatchConfig { hosts, value, sends, samples }: WatchConfig) -> Self {
        let hosts = hosts.into_iter().map(|host| (host, HostWatch::default())).collect();
        Self { value, sends, samples, hosts, calls: Vec::new() }
    }

    fn note(&mut self, call: WatchedCall) {
        if self.calls.len() < CALLS_MAX {
            self.calls.push(call);
        }
    }
}

impl Step<'_> {
    /// Whether the thread's writes to connections are noted now.
    pub(crate) fn watches_sends(&self) -> bool {
        let now = self.host.now.since_start();
        self.shared.call_watch.as_ref().is_some_and(|watch| {
            watch.hosts.contains_key(&self.host.id) && watch.sends.iter().any(|period| period.contains(&now))
        })
    }

    /// What `call` is about to do to a file, if a value is followed on this host.
    pub(crate) fn watched_change_by(&mut self, call: Call) -> Option<FileChange> {
        let watch = self.shared.call_watch.as_ref()?;
        if !watch.hosts.contains_key(&self.host.id) {
            return None;
        }
        let finder = watch.value.as_deref()?;
        let change = FileChange::of(self, call, finder)?;
        if matches!(change, FileChange::Sync { .. }) && !self.thread.progress.has_waited {
            let host = self.shared.call_watch.as_mut()?.hosts.get_mut(&self.host.id)?;
            host.syncs.insert(self.thread.id, self.host.now);
        }
        Some(change)
    }

    /// After the handler of `call` has decided on its `outcome`.
    pub(crate) fn watch_outcome(&mut self, call: Call, change: Option<FileChange>, outcome: &Outcome) {
        let result = match *outcome {
            Outcome::Pass => None,
            Outcome::Return(result @ 0..) | Outcome::Yield(result @ 0..) => Some(result.cast_unsigned()),
            Outcome::Return(_) | Outcome::Yield(_) | Outcome::Wait(_) | Outcome::Killed => return,
        };
        match change {
            Some(change) => self.watch_change(change, result),
            None if self.watches_sends() => self.watch_send(call, None),
            None => {}
        }
    }

    /// Notes `call` if it writes to a connection. A call that is made without a stop comes with its registers.
    pub(crate) fn watch_send(&mut self, call: Call, regs: Option<&user_regs_struct>) {
        let descriptor = self.process().descriptors.get(&call.int(0));
        if is_write(call)
            && let Some(Kind::Internet(socket)) = descriptor.map(|descriptor| &descriptor.kind)
            && let Some(peer) = socket.peer()
        {
            let action = Action::Sent { local_port: socket.local().port(), peer_port: peer.port() };
            let stack = self.own_stack(regs);
            self.note_call(action, stack);
        }
    }

    pub(crate) fn watch_signal(&mut self, signal: i32) {
        if CRASH_SIGNALS.contains(&signal) && self.shared.call_watch.is_some() {
            let stack = self.own_stack(None);
            if !stack.is_empty() {
                self.note_call(Action::CrashSignal, stack);
            }
        }
    }

    /// `result` is `None` if the kernel has not made the call yet.
    fn watch_change(&mut self, change: FileChange, result: Option<u64>) {
        let Some(host) = self.shared.call_watch.as_mut().and_then(|watch| watch.hosts.get_mut(&self.host.id))
        else {
            return;
        };
        if host.power_losses != self.host.power_losses {
            host.power_losses = self.host.power_losses;
            host.holders = Holders::default();
        }
        let began = host.syncs.remove(&self.thread.id).unwrap_or(self.host.now);
        let actions = host.holders.apply(change, result, began..self.host.now);
        host.writes += usize::from(matches!(actions.first(), Some(Action::Wrote { .. })));
        let writes = host.writes;
        for action in actions {
            let has_stack = matches!(action, Action::Removed { .. }) || writes <= WRITES_WITH_STACK_MAX;
            let stack = if has_stack { self.own_stack(None) } else { Vec::new() };
            self.note_call(action, stack);
        }
    }

    fn own_stack(&mut self, regs: Option<&user_regs_struct>) -> Vec<SourceFrame> {
        let Some(regs) = regs.copied().or_else(|| threads::registers(&self.thread.tracee).ok()) else {
            return Vec::new();
        };
        let frames = self.shared.trace.describer.frames(&self.thread.tracee, &regs, threads::FRAMES_MAX);
        // A return address may belong to the next line. The innermost frame of a crash is at its instruction.
        let is_at_call = self.thread.tracee.pending_call().is_some();
        let within =
            |(depth, address): (usize, u64)| address.saturating_sub(u64::from(is_at_call || 0 < depth));
        self.own_functions_at(&Vec::from_iter(
            frames.iter().map(|frame| frame.address).enumerate().map(within),
        ))
    }

    fn note_call(&mut self, action: Action, stack: Vec<SourceFrame>) {
        if let Some(watch) = self.shared.call_watch.as_mut() {
            watch.note(WatchedCall { time: self.host.now.since_start(), host: self.host.id, action, stack });
        }
    }
}
