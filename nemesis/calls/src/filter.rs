//! Building blocks of a seccomp BPF filter: which system calls pass, and which block until a [`Listener`](crate::Listener) responds.
//!
//! A filter is inherited by every process that a program starts, and cannot be removed. Calls that pass have no delay.

use std::io;
use std::os::fd::{FromRawFd, OwnedFd};

use libc::{
    BPF_ABS, BPF_ALU, BPF_AND, BPF_JA, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, SECCOMP_RET_ALLOW,
    SECCOMP_RET_ERRNO, SECCOMP_RET_USER_NOTIF, sock_filter, sock_fprog,
};

/// Offset of the system call number in `struct seccomp_data`.
pub const NUMBER: u32 = 0;
/// Offset of the architecture.
pub const ARCH: u32 = 4;
/// Offset of the instruction pointer, low half first.
pub const INSTRUCTION: u32 = 8;
/// Offset of the arguments, each with its low half first.
pub const ARGUMENTS: u32 = 16;

/// The architecture of native system calls, from `linux/audit.h`.
pub const NATIVE_ARCH: u32 = if cfg!(target_arch = "aarch64") { 0xC000_00B7 } else { 0xC000_003E };

/// Installs `filter` for the calling thread and its descendants, and returns the notification descriptor.
///
/// Without `CAP_SYS_ADMIN` the kernel requires `no_new_privs`, so setuid programs no longer gain privileges.
pub fn install(mut filter: Vec<sock_filter>) -> io::Result<OwnedFd> {
    // Signals interrupt a call only until the listener has received it. This flag needs Linux 5.19.
    let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    let mut install = |extra| match try_install(&mut filter, flags | extra) {
        Err(error) if error.raw_os_error() == Some(libc::EACCES) => {
            // SAFETY: passes numbers only.
            unsafe { libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) };
            try_install(&mut filter, flags | extra)
        }
        result => result,
    };
    match install(libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV) {
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => install(0),
        result => result,
    }
}

fn try_install(filter: &mut [sock_filter], flags: libc::c_ulong) -> io::Result<OwnedFd> {
    let length = u16::try_from(filter.len()).expect("the filter is short");
    let program = sock_fprog { len: length, filter: filter.as_mut_ptr() };
    // SAFETY: the program is valid for the call.
    let listener = unsafe {
        libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, std::ptr::from_ref(&program))
    };
    let listener = i32::try_from(listener).expect("a descriptor is an int");
    if listener < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the kernel just made it, and nothing else owns it.
    Ok(unsafe { OwnedFd::from_raw_fd(listener) })
}

/// The number of a system call, as a value to compare.
pub fn call(number: libc::c_long) -> [u32; 1] {
    [u32::try_from(number).expect("numbers of system calls are small")]
}

/// Runs `then` if this argument has one of these values, and lets all other calls pass.
pub fn argument(index: u32, values: &[u32], then: Vec<sock_filter>) -> Vec<sock_filter> {
    [vec![load(ARGUMENTS + 8 * index)], only_if(values, then), pass()].concat()
}

/// Runs `then` if the loaded value is one of these.
pub fn only_if(values: &[u32], then: Vec<sock_filter>) -> Vec<sock_filter> {
    let jump = |index: usize, value: &u32| {
        let over = u8::try_from(values.len() - index).expect("there are few values");
        sock_filter { code: (BPF_JMP | BPF_JEQ | BPF_K) as u16, jt: over, jf: 0, k: *value }
    };
    let jumps = values.iter().enumerate().map(|(index, value)| jump(index, value));
    let over = u32::try_from(then.len()).expect("the filter is short");
    jumps.chain([statement(BPF_JMP | BPF_JA, over)]).chain(then).collect()
}

/// Loads the value at this offset of `struct seccomp_data`.
pub fn load(offset: u32) -> sock_filter {
    statement(BPF_LD | BPF_W | BPF_ABS, offset)
}

/// Masks the loaded value with these bits.
pub fn and(mask: u32) -> sock_filter {
    statement(BPF_ALU | BPF_AND | BPF_K, mask)
}

/// Allows the call.
pub fn pass() -> Vec<sock_filter> {
    vec![statement(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)]
}

/// Blocks the call and notifies the listener.
pub fn hold() -> Vec<sock_filter> {
    vec![statement(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)]
}

/// Fails the call with an errno.
pub fn refuse(errno: i32) -> Vec<sock_filter> {
    vec![statement(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | errno.cast_unsigned())]
}

fn statement(code: u32, value: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k: value }
}
