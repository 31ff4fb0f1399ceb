//! The system calls that only snapshots need.

use std::arch::global_asm;
use std::io;
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::ptr;

use nix::unistd::{ForkResult, Pid};

use super::{SignalInfo, check};

pub(crate) const SCRIPT_CODE_BYTES: usize = 64;

/// More than the registers of any CPU take.
const EXTENDED_STATE_BYTES_MAX: usize = 16 << 10;
const NT_X86_XSTATE: usize = 0x202;

const KCMP_FILE: i32 = 0;
const KCMP_EPOLL_TFD: i32 = 7;

/// What two threads may have in common, by its number in `kcmp`.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Resource {
    Memory = 1,
    WorkingDirectory = 3,
    SignalActions = 4,
}

/// The two queues of pending signals.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Queue {
    OfThread = 0,
    OfProcess = 1,
}

/// Forks this process, which must have one thread. Returns `None` in the child.
pub(crate) fn fork_and_return() -> io::Result<Option<Pid>> {
    // SAFETY: no other thread can hold a lock.
    Ok(match unsafe { nix::unistd::fork() }? {
        ForkResult::Parent { child } => Some(child),
        ForkResult::Child => None,
    })
}

/// A duplicate of the descriptor `number` of this process, with a number from `first` on.
pub(crate) fn duplicate(number: RawFd, first: RawFd) -> io::Result<OwnedFd> {
    // SAFETY: the new descriptor has no other owner.
    unsafe { check(libc::fcntl(number, libc::F_DUPFD_CLOEXEC, first)).map(|new| OwnedFd::from_raw_fd(new)) }
}

/// Makes the open descriptor `number` of this process refer to `file`.
pub(crate) fn replace(number: RawFd, file: impl AsFd) -> io::Result<()> {
    // SAFETY: the number stays open, so its owner can still use and close it.
    unsafe {
        let is_inherited = check(libc::fcntl(number, libc::F_GETFD))? & libc::FD_CLOEXEC == 0;
        let flags = if is_inherited { 0 } else { libc::O_CLOEXEC };
        check(libc::dup3(file.as_fd().as_raw_fd(), number, flags)).map(drop)
    }
}

/// `epoll_ctl` for `file` under the descriptor `number`, which is part of an entry's key. This process must have one thread.
pub(crate) fn control_epoll(
    epoll: &OwnedFd,
    operation: i32,
    (file, number): (&OwnedFd, RawFd),
    events: &[libc::epoll_event],
) -> io::Result<()> {
    let moved = (epoll.as_raw_fd() == number).then(|| epoll.try_clone()).transpose()?;
    let epoll = moved.as_ref().unwrap_or(epoll).as_raw_fd();
    let control = || {
        let operations = [operation].into_iter().chain(std::iter::repeat(libc::EPOLL_CTL_MOD));
        operations.zip(events.iter().copied()).try_for_each(|(operation, mut event)| {
            // SAFETY: `event` outlives the call.
            check(unsafe { libc::epoll_ctl(epoll, operation, number, &raw mut event) }).map(drop)
        })
    };
    if file.as_raw_fd() == number {
        return control();
    }
    match duplicate(number, 0) {
        Ok(saved) => {
            replace(number, file)?;
            let result = control();
            replace(number, saved).and(result)
        }
        Err(error) if error.raw_os_error() == Some(libc::EBADF) => {
            let _placed = duplicate(file.as_raw_fd(), number)?;
            control()
        }
        Err(error) => Err(error),
    }
}

/// Whether two descriptors refer to one open file description.
pub(crate) fn is_same_file(one: &OwnedFd, other: &OwnedFd) -> io::Result<bool> {
    let own = Pid::this();
    compare([own, own], KCMP_FILE, one.as_raw_fd() as usize, other.as_raw_fd() as usize)
}

/// Whether `file` is what `epoll` watches in the entry at `index` among those with the descriptor `number`.
pub(crate) fn is_watched(file: &OwnedFd, epoll: &OwnedFd, number: RawFd, index: usize) -> io::Result<bool> {
    let own = Pid::this();
    let slot = [epoll.as_raw_fd(), number, index as i32];
    compare([own, own], KCMP_EPOLL_TFD, file.as_raw_fd() as usize, slot.as_ptr().expose_provenance())
}

pub(crate) fn share(threads: [Pid; 2], resource: Resource) -> io::Result<bool> {
    compare(threads, resource as i32, 0, 0)
}

fn compare([one, other]: [Pid; 2], kind: i32, first: usize, second: usize) -> io::Result<bool> {
    // SAFETY: the call writes nothing.
    check(unsafe { libc::syscall(libc::SYS_kcmp, one.as_raw(), other.as_raw(), kind, first, second) })
        .map(|order| order == 0)
}

/// The floating-point and vector registers of a stopped thread.
pub(crate) fn extended_state(tid: Pid) -> io::Result<Vec<u8>> {
    let mut state = vec![0_u8; EXTENDED_STATE_BYTES_MAX];
    let mut vector = libc::iovec { iov_base: state.as_mut_ptr().cast(), iov_len: state.len() };
    // SAFETY: the kernel writes at most `iov_len` bytes.
    check(unsafe { libc::ptrace(libc::PTRACE_GETREGSET, tid.as_raw(), NT_X86_XSTATE, &raw mut vector) })?;
    state.truncate(vector.iov_len);
    Ok(state)
}

pub(crate) fn set_extended_state(tid: Pid, state: &[u8]) -> io::Result<()> {
    let mut vector = libc::iovec { iov_base: state.as_ptr().cast_mut().cast(), iov_len: state.len() };
    // SAFETY: the kernel only reads `state`.
    check(unsafe { libc::ptrace(libc::PTRACE_SETREGSET, tid.as_raw(), NT_X86_XSTATE, &raw mut vector) })
        .map(drop)
}

/// The pending signals of a stopped thread, in their order.
pub(crate) fn pending_signals(tid: Pid, queue: Queue) -> io::Result<Vec<SignalInfo>> {
    let mut signals = Vec::new();
    loop {
        let mut info: SignalInfo = [0; _];
        let which = libc::ptrace_peeksiginfo_args { off: signals.len() as u64, flags: queue as u32, nr: 1 };
        // SAFETY: `info` has the size of one `siginfo_t`.
        let count =
            unsafe { libc::ptrace(libc::PTRACE_PEEKSIGINFO, tid.as_raw(), &raw const which, &raw mut info) };
        if check(count)? == 0 {
            return Ok(signals);
        }
        signals.push(info);
    }
}

/// The address and the size of the head of a thread's list of robust futexes.
pub(crate) fn robust_list(tid: Pid) -> io::Result<[u64; 2]> {
    let mut head = 0_u64;
    let mut size = 0_u64;
    // SAFETY: the kernel writes one word to each.
    check(unsafe { libc::syscall(libc::SYS_get_robust_list, tid.as_raw(), &raw mut head, &raw mut size) })?;
    Ok([head, size])
}

/// Chooses the number of the next watch of an instance of inotify.
pub(crate) fn set_next_watch(inotify: &OwnedFd, number: i32) -> io::Result<()> {
    const INOTIFY_IOC_SETNEXTWD: libc::Ioctl = 0x4004_4900;
    // SAFETY: the request takes no pointer.
    check(unsafe { libc::ioctl(inotify.as_raw_fd(), INOTIFY_IOC_SETNEXTWD, number as usize) }).map(drop)
}

/// The file to which a Unix socket is bound, opened with `O_PATH`.
pub(crate) fn file_of_socket(socket: &OwnedFd) -> io::Result<OwnedFd> {
    const SIOCUNIXFILE: libc::Ioctl = 0x89e0;
    // SAFETY: the request takes no pointer, and the new descriptor has no other owner.
    unsafe { check(libc::ioctl(socket.as_raw_fd(), SIOCUNIXFILE, 0)).map(|file| OwnedFd::from_raw_fd(file)) }
}

/// An option of the level `SOL_SOCKET`, padded with zeros.
pub(crate) fn socket_option(socket: &OwnedFd, name: i32) -> io::Result<[u8; 16]> {
    let mut value = [0_u8; _];
    let mut length = value.len() as u32;
    let address = value.as_mut_ptr().cast();
    // SAFETY: the kernel writes at most `length` bytes.
    check(unsafe { libc::getsockopt(socket.as_raw_fd(), libc::SOL_SOCKET, name, address, &raw mut length) })?;
    Ok(value)
}

pub(crate) fn set_socket_option(socket: &OwnedFd, name: i32, value: &[u8]) -> io::Result<()> {
    let length = value.len() as u32;
    // SAFETY: the kernel reads at most `length` bytes.
    check(unsafe {
        libc::setsockopt(socket.as_raw_fd(), libc::SOL_SOCKET, name, value.as_ptr().cast(), length)
    })
    .map(drop)
}

/// The memory that the unread messages of a Unix socket take from its send buffer.
pub(crate) fn send_buffer_use(socket: &OwnedFd) -> io::Result<usize> {
    let mut bytes = 0_i32;
    // SAFETY: the request writes one `int`.
    check(unsafe { libc::ioctl(socket.as_raw_fd(), libc::TIOCOUTQ, &raw mut bytes) })?;
    Ok(bytes as usize)
}

/// The length of the whole messages of a Unix stream socket that fit in `buffer`, which is shorter than its queue. The byte after the
/// buffer is given an invalid address, and the kernel does not count the message that it fails to copy.
pub(crate) fn peek_whole_messages(socket: &OwnedFd, buffer: &mut [u8]) -> io::Result<usize> {
    let mut vectors = [
        libc::iovec { iov_base: buffer.as_mut_ptr().cast(), iov_len: buffer.len() },
        libc::iovec { iov_base: ptr::null_mut(), iov_len: 1 },
    ];
    // SAFETY: zeros are a valid header, and the kernel cannot write to address 0.
    let length = unsafe {
        let mut header: libc::msghdr = std::mem::zeroed();
        header.msg_iov = vectors.as_mut_ptr();
        header.msg_iovlen = vectors.len() as _;
        libc::recvmsg(socket.as_raw_fd(), &raw mut header, libc::MSG_PEEK | libc::MSG_DONTWAIT)
    };
    match check(length) {
        Err(error) if error.raw_os_error() == Some(libc::EFAULT) => Ok(0),
        length => length.map(|length| length as usize),
    }
}

// Makes one system call after the other. `rbx` points at a table whose rows have a number, six arguments, and room for the result.
global_asm!(
    ".pushsection .rodata.procsim_script, \"a\"",
    ".globl PROCSIM_SCRIPT_CODE",
    ".hidden PROCSIM_SCRIPT_CODE",
    "PROCSIM_SCRIPT_CODE:",
    "2:",
    "mov rax, [rbx]",
    "mov rdi, [rbx + 8]",
    "mov rsi, [rbx + 16]",
    "mov rdx, [rbx + 24]",
    "mov r10, [rbx + 32]",
    "mov r8, [rbx + 40]",
    "mov r9, [rbx + 48]",
    "syscall",
    "mov [rbx + 56], rax",
    "add rbx, 64",
    "jmp 2b",
    ".org PROCSIM_SCRIPT_CODE + {bytes}",
    ".popsection",
    bytes = const SCRIPT_CODE_BYTES,
);

// SAFETY: the assembly above defines the symbol, with this many bytes.
unsafe extern "C" {
    pub(crate) safe static PROCSIM_SCRIPT_CODE: [u8; SCRIPT_CODE_BYTES];
}
