//! Receives the system calls that a filter has blocked, and responds to them.

use std::fs;
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};

use libc::{seccomp_notif, seccomp_notif_addfd, seccomp_notif_resp};
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

/// A seccomp notification descriptor.
#[derive(Debug)]
pub struct Listener(pub OwnedFd);

/// A blocked system call.
#[derive(Debug, Clone, Copy)]
pub struct Call {
    id: u64,
    /// The thread that makes it.
    pub thread: i32,
    pub number: u32,
    pub args: [u64; 6],
    /// The address after the `syscall` instruction.
    pub instruction: u64,
}

impl Listener {
    /// Asks the kernel to switch directly between a calling thread and the listener. Linux can since 6.6.
    pub fn wake_on_same_cpu(&self) {
        const SYNC_WAKE_UP: libc::c_ulong = 1;
        // SAFETY: this request takes a number.
        unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SET_FLAGS, SYNC_WAKE_UP) };
    }

    /// The next call. `None` when its thread was interrupted or killed meanwhile.
    pub fn next(&self) -> Option<Call> {
        // SAFETY: the kernel requires a zeroed struct, and all zeros are a valid value.
        let mut held: seccomp_notif = unsafe { std::mem::zeroed() };
        self.control(libc::SECCOMP_IOCTL_NOTIF_RECV, &mut held).ok()?;
        Some(Call {
            id: held.id,
            thread: held.pid.cast_signed(),
            number: held.data.nr.cast_unsigned(),
            args: held.data.args,
            instruction: held.data.instruction_pointer,
        })
    }

    /// Lets the kernel run the call.
    pub fn pass(&self, call: Call) {
        let flags = libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32;
        self.respond(seccomp_notif_resp { id: call.id, val: 0, error: 0, flags });
    }

    /// Makes the call return this value.
    pub fn return_value(&self, call: Call, value: i64) {
        self.respond(seccomp_notif_resp { id: call.id, val: value, error: 0, flags: 0 });
    }

    /// Makes the call fail.
    pub fn refuse(&self, call: Call, errno: i32) {
        self.respond(seccomp_notif_resp { id: call.id, val: 0, error: -errno, flags: 0 });
    }

    /// Installs `file` in the calling process, and returns the new descriptor as the result of the call.
    pub fn hand_over(&self, call: Call, file: BorrowedFd) {
        let mut file = seccomp_notif_addfd {
            id: call.id,
            flags: 0,
            srcfd: file.as_raw_fd().cast_unsigned(),
            newfd: 0,
            newfd_flags: libc::O_CLOEXEC.cast_unsigned(),
        };
        match self.control(libc::SECCOMP_IOCTL_NOTIF_ADDFD, &mut file) {
            Ok(number) => self.return_value(call, number.into()),
            Err(error) => self.refuse(call, error.raw_os_error().unwrap_or(libc::EMFILE)),
        }
    }

    fn respond(&self, mut response: seccomp_notif_resp) {
        // Fails only when the thread was interrupted or killed meanwhile.
        let _ = self.control(libc::SECCOMP_IOCTL_NOTIF_SEND, &mut response);
    }

    fn control<T>(&self, request: libc::Ioctl, argument: &mut T) -> io::Result<i32> {
        // SAFETY: every caller passes the structure of its request.
        match unsafe { libc::ioctl(self.0.as_raw_fd(), request, std::ptr::from_mut(argument)) } {
            result if result < 0 => Err(io::Error::last_os_error()),
            result => Ok(result),
        }
    }
}

impl Call {
    /// Duplicates the descriptor in this argument of the call.
    pub fn descriptor(&self, argument: usize) -> io::Result<OwnedFd> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.thread))?;
        let process = status.lines().find_map(|line| line.strip_prefix("Tgid:")?.trim().parse::<i32>().ok());
        let process = process.and_then(Pid::from_raw).ok_or(io::ErrorKind::NotFound)?;
        let process = pidfd_open(process, PidfdFlags::empty())?;
        Ok(pidfd_getfd(process, self.args[argument] as RawFd, PidfdGetfdFlags::empty())?)
    }
}

impl AsRawFd for Listener {
    fn as_raw_fd(&self) -> RawFd {
        self.0.as_raw_fd()
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
