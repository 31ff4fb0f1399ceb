//! What a list of system calls shows beside their numbers: the functions that made them, and the first bytes of their data.
//!
//! A program may overwrite its buffer right after a call. So while calls are listed, a thread also stops after each call that it would
//! have made without a stop. The simulation only reads at those stops, so the run stays the same.

use std::collections::{BTreeMap, VecDeque};

use libc::user_regs_struct;
use nix::unistd::Pid;
use syscalls::Sysno;

use super::Frame;
use super::address_space::{AddressSpace, Modules};
use super::unwind::{Detail, Unwinder};
use crate::buffered::{MARK, Record};
use crate::error::StepError;
use crate::host::Step;
use crate::spin::Halt;
use crate::sys::{self, Resume};
use crate::tracee::{Call, Stop, Tracee};

/// So many bytes of a call's data are shown.
const DATA_BYTES_MAX: usize = 64;

/// They are taken from so many of its buffers.
const BUFFERS_MAX: u64 = 8;

/// So many functions are named for a call.
const CALLERS_MAX: usize = 6;

/// Go makes each call through several functions whose names begin like this. They are left out.
const GO_WRAPPERS: [&str; 4] =
    ["runtime/internal/syscall.", "internal/runtime/syscall.", "syscall.", "internal/poll."];

/// After so many additional stops in a row a thread runs freely, so that a spin loop with calls in it is still recognised.
const EXTRA_STOPS_MAX: usize = 1_000;

/// The mappings of so many threads are kept.
const SPACES_MAX: usize = 256;

/// The offset of the buffers in a `msghdr`.
const MESSAGE_BUFFERS: u64 = 16;

/// Describes the calls of a list.
#[derive(Debug)]
pub(crate) struct Describer {
    pub(crate) modules: Modules,
    spaces: BTreeMap<Pid, AddressSpace>,
    /// The buffered calls that the running thread has made.
    buffered: VecDeque<Seen>,
}

/// Each is empty, or begins with a space.
#[derive(Debug, Default)]
pub(crate) struct Details {
    pub(crate) data: String,
    pub(crate) callers: String,
}

#[derive(Debug)]
struct Seen {
    call: Call,
    result: i64,
    details: Details,
}

impl Describer {
    pub(crate) const fn new() -> Self {
        Self { modules: Modules::new(), spaces: BTreeMap::new(), buffered: VecDeque::new() }
    }

    /// Before a thread runs.
    pub(crate) fn forget_buffered(&mut self) {
        self.buffered.clear();
    }

    /// For a call that is about to be made.
    pub(crate) fn pending(&mut self, tracee: &Tracee, call: Call, regs: &user_regs_struct) -> Details {
        let details = Details { data: data_written(tracee, call), callers: self.callers(tracee, regs) };
        if matches!(call.kind(), Some(Sysno::mmap | Sysno::execve | Sysno::execveat | Sysno::exit_group)) {
            self.spaces.clear();
        }
        details
    }

    /// For a call that was made without a stop.
    pub(crate) fn buffered(&mut self, tracee: &Tracee, record: Record) -> Details {
        let is_same = |seen: &Seen| {
            (seen.call.number, seen.call.args[1], seen.result)
                == (record.call.number, record.call.args[1], record.result)
        };
        if let Some(seen) = self.buffered.pop_front_if(|seen| is_same(seen)) {
            return seen.details;
        }
        let address = record.instruction_pointer;
        let frame =
            AddressSpace::of(tracee.tid()).map(|space| space.frame(address, address, &mut self.modules));
        Details {
            callers: frame.map(|frame| format!(" in {}", frame.name())).unwrap_or_default(),
            ..Details::default()
        }
    }

    /// After a call that will be among the records of the buffer.
    fn observe(&mut self, tracee: &Tracee, call: Call, regs: &user_regs_struct) {
        let result = regs.rax as i64;
        let data = data(tracee, call, result.try_into().unwrap_or(0));
        let details = Details { data, callers: self.callers(tracee, regs) };
        self.buffered.push_back(Seen { call, result, details });
    }

    /// The innermost comes first.
    pub(crate) fn frames(
        &mut self,
        tracee: &Tracee,
        regs: &user_regs_struct,
        count_max: usize,
    ) -> Vec<Frame> {
        let tid = tracee.tid();
        if self.spaces.get(&tid).is_none_or(|space| space.mapping(regs.rip).is_none()) {
            if SPACES_MAX <= self.spaces.len() {
                self.spaces.clear();
            }
            self.spaces.extend(AddressSpace::of(tid).map(|space| (tid, space)));
        }
        let Some(space) = self.spaces.get(&tid) else { return Vec::new() };
        Unwinder { tracee, space, modules: &mut self.modules, detail: Detail::Function }
            .frames(regs, count_max)
    }

    fn callers(&mut self, tracee: &Tracee, regs: &user_regs_struct) -> String {
        let frames = self.frames(tracee, regs, 2 * CALLERS_MAX);
        let is_wrapper = |name: &String| GO_WRAPPERS.iter().any(|prefix| name.starts_with(prefix));
        let names: Vec<String> =
            frames.iter().map(Frame::name).skip_while(is_wrapper).take(CALLERS_MAX).collect();
        if names.is_empty() { String::new() } else { format!(" in {}", names.join(" < ")) }
    }
}

impl Step<'_> {
    /// Resumes the thread and waits for it, while calls are listed or watched.
    pub(crate) fn resume_and_observe(&mut self, mut signal: i32) -> Result<Halt, StepError> {
        if let Some(call) = self.thread.tracee.pending_call() {
            if !only_returns(call) {
                self.thread.tracee.resume(signal)?;
                return self.shared.spins.wait(&self.thread.tracee);
            }
            let result = self.thread.tracee.execute(call)?;
            self.list_result(call, result)?;
            self.thread.tracee.set_result(result)?;
        }
        for _ in 0..EXTRA_STOPS_MAX {
            sys::resume(self.thread.tracee.tid(), Resume::ToSyscall, std::mem::take(&mut signal))?;
            match self.shared.spins.wait(&self.thread.tracee)? {
                Halt::Stop(Stop::SyscallBoundary) => self.observe_buffered_call()?,
                halt => return Ok(halt),
            }
        }
        self.thread.tracee.run_on()?;
        self.shared.spins.wait(&self.thread.tracee)
    }

    /// At a stop before or after a call that the seccomp filter allows.
    fn observe_buffered_call(&mut self) -> std::io::Result<()> {
        let regs = self.thread.tracee.registers()?;
        let Some(call) = buffered_call(&regs) else { return Ok(()) };
        if self.shared.trace.is_listing(self.host.now) {
            self.shared.trace.describer.observe(&self.thread.tracee, call, &regs);
        }
        if self.watches_sends() {
            self.watch_send(call, Some(&regs));
        }
        Ok(())
    }

    /// Adds the result of a read to the list, with its data.
    pub(crate) fn list_result(&mut self, call: Call, result: i64) -> std::io::Result<()> {
        if !self.shared.trace.is_listing(self.host.now) || !is_read(call) {
            return Ok(());
        }
        let tracee = &self.thread.tracee;
        let data = data(tracee, call, result.try_into().unwrap_or(0));
        let thread =
            format!("{} {} {}", self.host.name, self.thread.id.0, super::threads::name(tracee.tid()));
        self.shared.trace.list_result(self.host.now, &thread, call, &format!("= {result}{data}"))
    }
}

/// The call that has just returned at this stop, if it will be among the records of the buffer.
fn buffered_call(regs: &user_regs_struct) -> Option<Call> {
    let call =
        Call { number: regs.orig_rax, args: [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9] };
    let result = regs.rax as i64;
    let is_before = result == -i64::from(libc::ENOSYS);
    let is_marked = |index: usize| call.args[index] >> 32 == u64::from(MARK);
    let is_recorded = match call.kind() {
        // An empty poll may be made again with a stop.
        Some(Sysno::epoll_wait | Sysno::epoll_pwait) => is_marked(3) && result != 0,
        Some(Sysno::poll) => is_marked(2) && result != 0,
        Some(Sysno::close) => is_marked(0),
        _ => is_marked(0) && (is_read(call) || is_write(call)),
    };
    (is_recorded && !is_before).then_some(call)
}

/// The first three arguments of a pending call, and the data that it writes.
pub(super) fn arguments(tracee: &Tracee, call: Call) -> String {
    let number = |value: &u64| if *value < 1 << 16 { value.to_string() } else { format!("{value:#x}") };
    let first: Vec<String> = call.args[..3].iter().map(number).collect();
    format!("({}){}", first.join(", "), data_written(tracee, call))
}

fn data_written(tracee: &Tracee, call: Call) -> String {
    if is_write(call) { data(tracee, call, u64::MAX) } else { String::new() }
}

/// The beginning of the first `length` bytes in the buffers of a call, in quotes. Empty if there are none.
fn data(tracee: &Tracee, call: Call, length: u64) -> String {
    let mut bytes = Vec::new();
    for [address, size] in buffers(tracee, call, BUFFERS_MAX) {
        // One more shows whether there are more.
        let wanted = size.min(length.min(DATA_BYTES_MAX as u64 + 1) - bytes.len() as u64);
        bytes.extend(tracee.read(address, wanted as usize).unwrap_or_default());
    }
    match bytes.split_at_checked(DATA_BYTES_MAX) {
        _ if bytes.is_empty() => String::new(),
        Some((shown, [_, ..])) => format!(" \"{}\"...", shown.escape_ascii()),
        _ => format!(" \"{}\"", bytes.escape_ascii()),
    }
}

/// The address and the size of each.
pub(crate) fn buffers(tracee: &Tracee, call: Call, count_max: u64) -> Vec<[u64; 2]> {
    use Sysno::{
        pread64, preadv, preadv2, pwrite64, pwritev, pwritev2, read, readv, recvfrom, recvmsg, sendmsg,
        sendto, write, writev,
    };
    let [vector, count] = match call.kind() {
        Some(read | pread64 | recvfrom | write | pwrite64 | sendto) => {
            return vec![[call.args[1], call.args[2]]];
        }
        Some(readv | preadv | preadv2 | writev | pwritev | pwritev2) => [call.args[1], call.args[2]],
        Some(recvmsg | sendmsg) => {
            tracee.read_words(call.args[1].wrapping_add(MESSAGE_BUFFERS)).unwrap_or_default()
        }
        _ => return Vec::new(),
    };
    (0..count.min(count_max))
        .map_while(|index| tracee.read_words(vector.wrapping_add(16 * index)).ok())
        .collect()
}

fn is_read(call: Call) -> bool {
    use Sysno::{pread64, preadv, preadv2, read, readv, recvfrom, recvmsg};
    matches!(call.kind(), Some(pread64 | preadv | preadv2 | read | readv | recvfrom | recvmsg))
}

pub(crate) fn is_write(call: Call) -> bool {
    use Sysno::{pwrite64, pwritev, pwritev2, sendmsg, sendto, write, writev};
    matches!(call.kind(), Some(pwrite64 | pwritev | pwritev2 | sendmsg | sendto | write | writev))
}

/// Whether a call creates and ends no thread, and changes no register but that of its result.
fn only_returns(call: Call) -> bool {
    use Sysno::{close, epoll_pwait, epoll_wait, fcntl, futex, ioctl, openat, poll};
    let is_frequent =
        matches!(call.kind(), Some(close | epoll_pwait | epoll_wait | fcntl | futex | ioctl | openat | poll));
    is_frequent || is_read(call) || is_write(call)
}
