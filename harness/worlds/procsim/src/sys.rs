//! All `unsafe` code of this crate, behind safe functions.

pub(crate) mod cpuid;
pub(crate) mod debug;
pub(crate) mod snapshot;
mod trampoline;

use std::arch::global_asm;
use std::io;
use std::mem::MaybeUninit;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
use std::ptr::{self, NonNull};
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use nix::unistd::{ForkResult, Pid};

use crate::vdso;

pub(crate) use trampoline::{PROCSIM_TRAMPOLINE_CODE, TRAMPOLINE_BYTES};

/// A `siginfo_t`.
pub(crate) type SignalInfo = [u8; 128];

/// How a stopped thread is resumed.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Resume {
    /// Until the seccomp filter or a signal stops it.
    Continue,
    /// Until it enters or leaves a system call.
    ToSyscall,
    OneInstruction,
}

fn check<T: Default + PartialOrd>(result: T) -> io::Result<T> {
    if result < T::default() { Err(io::Error::last_os_error()) } else { Ok(result) }
}

/// Resumes a thread, and delivers `signal` unless it is 0. The functions of nix lack real-time signals.
pub(crate) fn resume(tid: Pid, how: Resume, signal: i32) -> io::Result<()> {
    let request = match how {
        Resume::Continue => libc::PTRACE_CONT,
        Resume::ToSyscall => libc::PTRACE_SYSCALL,
        Resume::OneInstruction => libc::PTRACE_SINGLESTEP,
    };
    // SAFETY: these requests take no pointer.
    check(unsafe { libc::ptrace(request, tid.as_raw(), 0_usize, signal as usize) }).map(drop)
}

/// Waits until a thread stops or ends, and returns its wait status.
pub(crate) fn wait(tid: Pid) -> io::Result<i32> {
    let mut status = 0;
    // SAFETY: `status` outlives the call.
    check(unsafe { libc::waitpid(tid.as_raw(), &raw mut status, libc::__WALL) })?;
    Ok(status)
}

/// The wait status of a thread, if it has stopped or ended.
pub(crate) fn try_wait(tid: Pid) -> io::Result<Option<i32>> {
    let mut status = 0;
    // SAFETY: `status` outlives the call.
    let found = check(unsafe { libc::waitpid(tid.as_raw(), &raw mut status, libc::__WALL | libc::WNOHANG) })?;
    Ok((found != 0).then_some(status))
}

/// Replaces the signal mask of a stopped thread, and returns the old one.
pub(crate) fn swap_signal_mask(tid: Pid, mask: u64) -> io::Result<u64> {
    let mut old = 0_u64;
    // SAFETY: each request accesses as many bytes at its pointer as its third argument says.
    unsafe {
        check(libc::ptrace(libc::PTRACE_GETSIGMASK, tid.as_raw(), size_of::<u64>(), &raw mut old))?;
        check(libc::ptrace(libc::PTRACE_SETSIGMASK, tid.as_raw(), size_of::<u64>(), &raw const mask))?;
    }
    Ok(old)
}

/// Changes the information about the signal that is being delivered to a thread.
pub(crate) fn edit_signal_info(tid: Pid, edit: impl FnOnce(&mut SignalInfo)) -> io::Result<()> {
    let mut info: SignalInfo = [0; _];
    // SAFETY: `info` has the size of a `siginfo_t`.
    check(unsafe { libc::ptrace(libc::PTRACE_GETSIGINFO, tid.as_raw(), 0_usize, &raw mut info) })?;
    edit(&mut info);
    // SAFETY: as above.
    check(unsafe { libc::ptrace(libc::PTRACE_SETSIGINFO, tid.as_raw(), 0_usize, &raw const info) }).map(drop)
}

/// Sends a signal with `info` to a process, or to one of its threads.
pub(crate) fn queue_signal(pid: Pid, tid: Option<Pid>, signal: i32, info: &SignalInfo) -> io::Result<()> {
    // SAFETY: `info` has the size of a `siginfo_t`.
    let result = unsafe {
        match tid {
            Some(tid) => {
                libc::syscall(libc::SYS_rt_tgsigqueueinfo, pid.as_raw(), tid.as_raw(), signal, info.as_ptr())
            }
            None => libc::syscall(libc::SYS_rt_sigqueueinfo, pid.as_raw(), signal, info.as_ptr()),
        }
    };
    check(result).map(drop)
}

/// Takes the ready events of an epoll instance without waiting, in the layout that programs expect. Returns their number.
pub(crate) fn epoll_take(epoll: impl AsFd, events: &mut [u8]) -> io::Result<usize> {
    let capacity = i32::try_from(events.len() / size_of::<libc::epoll_event>()).unwrap_or(i32::MAX);
    // SAFETY: `events` has room for `capacity` events, which are packed on x86-64.
    let count =
        unsafe { libc::epoll_wait(epoll.as_fd().as_raw_fd(), events.as_mut_ptr().cast(), capacity, 0) };
    check(count).map(|count| count as usize)
}

/// Makes `MSG_PEEK` skip this many bytes, and from then on those that it has returned.
pub(crate) fn set_peek_offset(socket: impl AsFd, bytes: usize) -> io::Result<()> {
    let value = i32::try_from(bytes).map_err(io::Error::other)?;
    let socket = socket.as_fd().as_raw_fd();
    // SAFETY: the option is an `int`, and `value` outlives the call.
    check(unsafe {
        libc::setsockopt(
            socket,
            libc::SOL_SOCKET,
            libc::SO_PEEK_OFF,
            (&raw const value).cast(),
            size_of::<i32>() as u32,
        )
    })
    .map(drop)
}

/// Sends a signal to one thread.
pub(crate) fn signal_thread(pid: Pid, tid: Pid, signal: i32) -> io::Result<()> {
    // SAFETY: it takes no pointer.
    check(unsafe { libc::syscall(libc::SYS_tgkill, pid.as_raw(), tid.as_raw(), signal) }).map(drop)
}

/// Detaches this process from its controlling terminal, if it has one.
pub(crate) fn leave_terminal() -> io::Result<()> {
    let Ok(terminal) = std::fs::File::open("/dev/tty") else { return Ok(()) };
    // SAFETY: the request takes no argument.
    check(unsafe { libc::ioctl(terminal.as_raw_fd(), libc::TIOCNOTTY) }).map(drop)
}

/// Runs `child` in a new process, which then exits with the code that `child` returns.
///
/// The child may allocate, because the allocators prepare for `fork`. It must take no other lock of this process.
pub(crate) fn fork(child: impl FnOnce() -> i32) -> io::Result<Pid> {
    // SAFETY: see above. The child never returns to the caller's frames, not even by a panic.
    match unsafe { nix::unistd::fork() }? {
        ForkResult::Parent { child } => Ok(child),
        ForkResult::Child => {
            exit(std::panic::catch_unwind(std::panic::AssertUnwindSafe(child)).unwrap_or(libc::EXIT_FAILURE))
        }
    }
}

/// Ends a child of [`fork`] without running destructors, which belong to its parent.
pub(crate) fn exit(code: i32) -> ! {
    // SAFETY: it has no preconditions.
    unsafe { libc::_exit(code) }
}

/// Closes every descriptor but those in `kept`. Only for a child of [`fork`] that neither uses nor drops another one afterwards.
pub(crate) fn close_all_but(kept: &[RawFd]) {
    let mut kept = kept.to_vec();
    kept.sort_unstable();
    let mut first = 0;
    for end in kept.into_iter().chain([RawFd::MAX]) {
        if first < end {
            // SAFETY: see above.
            unsafe { libc::syscall(libc::SYS_close_range, first, end - 1, 0) };
        }
        first = end.saturating_add(1);
    }
}

/// Marks every descriptor but the standard streams as close-on-exec.
pub(crate) fn close_all_on_exec() -> io::Result<()> {
    // SAFETY: it closes nothing.
    check(unsafe { libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_CLOEXEC) }).map(drop)
}

/// Gives every signal its default action, except that `ignored` is ignored.
pub(crate) fn reset_signal_actions(ignored: Option<i32>) {
    for signal in 1..=libc::SIGRTMAX() {
        let action = if Some(signal) == ignored { libc::SIG_IGN } else { libc::SIG_DFL };
        // SAFETY: neither action runs any code. It fails for the signals whose action is fixed.
        unsafe { libc::signal(signal, action) };
    }
}

pub(crate) fn install_seccomp_filter(instructions: &[libc::sock_filter]) -> io::Result<()> {
    let length = u16::try_from(instructions.len()).map_err(io::Error::other)?;
    let program = libc::sock_fprog { len: length, filter: instructions.as_ptr().cast_mut() };
    // Otherwise some kernels disable speculation for the process, which makes it much slower.
    let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // SAFETY: the kernel only reads `program` and `instructions`, during the call.
    check(unsafe {
        libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program)
    })
    .map(drop)
}

/// Brings the loopback interface of this network namespace up, with `address` as its second address.
pub(crate) fn configure_loopback(socket: impl AsFd, address: Ipv4Addr) -> io::Result<()> {
    // An `ifreq` is a name of 16 bytes, followed by a value.
    let request = |request, name: &[u8], value: &[u8]| {
        let mut bytes = [0_u8; size_of::<libc::ifreq>()];
        bytes[..name.len()].copy_from_slice(name);
        bytes[libc::IFNAMSIZ..][..value.len()].copy_from_slice(value);
        // SAFETY: `bytes` has the size of an `ifreq`, which both requests read.
        check(unsafe { libc::ioctl(socket.as_fd().as_raw_fd(), request, bytes.as_ptr()) }).map(drop)
    };
    request(libc::SIOCSIFFLAGS as _, b"lo", &(libc::IFF_UP as u16).to_ne_bytes())?;
    let family_and_port = [libc::AF_INET as u8, 0, 0, 0];
    request(libc::SIOCSIFADDR as _, b"lo:1", &[family_and_port, address.octets()].concat())
}

/// A part of a file, shared with the programs that map it. They may write to it at any time.
#[derive(Debug)]
pub(crate) struct SharedPage(NonNull<[AtomicU64; vdso::SHARED_BYTES / 8]>);

impl SharedPage {
    /// `file` must be sealed against shrinking.
    pub(crate) fn map(file: &OwnedFd, offset: usize) -> io::Result<Self> {
        let protection = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the kernel chooses the address.
        let address = unsafe {
            libc::mmap(
                ptr::null_mut(),
                vdso::SHARED_BYTES,
                protection,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                offset as i64,
            )
        };
        match NonNull::new(address.cast()) {
            Some(page) if address != libc::MAP_FAILED => Ok(Self(page)),
            _ => Err(io::Error::last_os_error()),
        }
    }

    pub(crate) fn words(&self) -> &[AtomicU64] {
        // SAFETY: the page is mapped as long as `self` lives, and atomics may be changed by others.
        unsafe { self.0.as_ref() }
    }
}

impl Drop for SharedPage {
    fn drop(&mut self) {
        // SAFETY: no reference to the page outlives `self`.
        unsafe { libc::munmap(self.0.as_ptr().cast(), vdso::SHARED_BYTES) };
    }
}

/// Interrupts the blocking system calls of the thread that created it, periodically while it runs.
#[derive(Debug)]
pub(crate) struct Ticker(libc::timer_t);

impl Ticker {
    pub(crate) fn new() -> io::Result<Self> {
        extern "C" fn ignore(_: i32) {}
        let signal = libc::SIGRTMIN() + 7;
        let mut timer = MaybeUninit::uninit();
        // SAFETY: zeros are valid for both structures, the handler does nothing, and `timer_create` initialises `timer`.
        unsafe {
            let mut action: libc::sigaction = std::mem::zeroed();
            action.sa_sigaction = ignore as extern "C" fn(i32) as usize;
            check(libc::sigaction(signal, &raw const action, ptr::null_mut()))?;
            let mut event: libc::sigevent = std::mem::zeroed();
            event.sigev_notify = libc::SIGEV_THREAD_ID;
            event.sigev_signo = signal;
            event.sigev_notify_thread_id = nix::unistd::gettid().as_raw();
            check(libc::timer_create(libc::CLOCK_MONOTONIC, &raw mut event, timer.as_mut_ptr()))?;
            Ok(Self(timer.assume_init()))
        }
    }

    /// A period of zero stops it.
    pub(crate) fn set_period(&self, period: Duration) -> io::Result<()> {
        let period = *nix::sys::time::TimeSpec::from_duration(period).as_ref();
        let setting = libc::itimerspec { it_interval: period, it_value: period };
        // SAFETY: the timer exists as long as `self`.
        check(unsafe { libc::timer_settime(self.0, 0, &raw const setting, ptr::null_mut()) }).map(drop)
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        // SAFETY: the timer exists until now.
        unsafe { libc::timer_delete(self.0) };
    }
}

// The code of the vDSO. It is data here, and runs only in traced programs. Each function begins at a multiple of `FUNCTION_BYTES`.
global_asm!(
    ".pushsection .rodata.procsim_vdso, \"a\"",
    ".globl PROCSIM_VDSO_CODE",
    ".hidden PROCSIM_VDSO_CODE",
    "PROCSIM_VDSO_CODE:",
    // clock_gettime(edi: clock, rsi: timespec)
    "2:",
    "cmp edi, 11",
    "ja 4f",
    "mov eax, {cpu_clocks}",
    "bt eax, edi",
    "jc 4f",
    "movabs r8, {page}",
    "sub qword ptr [r8 + 8 * {reads_left}], 1",
    "js 4f",
    "xor eax, eax",
    "cmp qword ptr [r8 + 8 * {reads_left}], {late_reads}",
    "cmovb rax, [r8 + 8 * {late_read_delay}]",
    "add rax, {read_ns}",
    "add [r8 + 8 * {monotonic}], rax",
    "mov rax, [r8 + 8 * {monotonic}]",
    "mov ecx, {time_of_day_clocks}",
    "bt ecx, edi",
    "jnc 3f",
    "add rax, [r8 + 8 * {time_of_day_offset}]",
    "3:",
    "xor edx, edx",
    "mov ecx, 1000000000",
    "div rcx",
    "mov [rsi], rax",
    "mov [rsi + 8], rdx",
    "xor eax, eax",
    "ret",
    "4:",
    "mov eax, {clock_gettime}",
    "syscall",
    "ret",
    // gettimeofday(rdi: timeval or null, rsi: timezone or null)
    ".org PROCSIM_VDSO_CODE + {function_bytes}",
    "test rsi, rsi",
    "jz 5f",
    "mov qword ptr [rsi], 0",
    "5:",
    "test rdi, rdi",
    "jz 6f",
    "mov rsi, rdi",
    "xor edi, edi",
    "call 2b",
    "mov rax, [rsi + 8]",
    "xor edx, edx",
    "mov ecx, 1000",
    "div rcx",
    "mov [rsi + 8], rax",
    "6:",
    "xor eax, eax",
    "ret",
    // time(rdi: time_t or null)
    ".org PROCSIM_VDSO_CODE + 2 * {function_bytes}",
    "push rdi",
    "sub rsp, 16",
    "mov rsi, rsp",
    "xor edi, edi",
    "call 2b",
    "pop rax",
    "pop rdx",
    "pop rdi",
    "test rdi, rdi",
    "jz 7f",
    "mov [rdi], rax",
    "7:",
    "ret",
    // getcpu(rdi: CPU or null, rsi: NUMA node or null). Rust's rustix panics without it.
    ".org PROCSIM_VDSO_CODE + 3 * {function_bytes}",
    "xor eax, eax",
    "test rdi, rdi",
    "jz 8f",
    "mov [rdi], eax",
    "8:",
    "test rsi, rsi",
    "jz 9f",
    "mov [rsi], eax",
    "9:",
    "ret",
    ".org PROCSIM_VDSO_CODE + 4 * {function_bytes}",
    ".popsection",
    cpu_clocks = const 1 << libc::CLOCK_PROCESS_CPUTIME_ID | 1 << libc::CLOCK_THREAD_CPUTIME_ID,
    time_of_day_clocks = const 1 << libc::CLOCK_REALTIME
        | 1 << libc::CLOCK_REALTIME_COARSE
        | 1 << libc::CLOCK_REALTIME_ALARM
        | 1 << libc::CLOCK_TAI,
    page = const vdso::PAGE_ADDRESS,
    monotonic = const vdso::MONOTONIC,
    time_of_day_offset = const vdso::TIME_OF_DAY_OFFSET,
    reads_left = const vdso::READS_LEFT,
    late_reads = const vdso::LATE_READS,
    late_read_delay = const vdso::LATE_READ_DELAY,
    read_ns = const vdso::READ_NS,
    clock_gettime = const libc::SYS_clock_gettime,
    function_bytes = const vdso::FUNCTION_BYTES,
);

// SAFETY: the assembly above defines the symbol, with this many bytes.
unsafe extern "C" {
    pub(crate) safe static PROCSIM_VDSO_CODE: [u8; 4 * vdso::FUNCTION_BYTES];
}
