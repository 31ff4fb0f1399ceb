//! Starts a program with a clock of its own.

use std::io;
use std::process::Command;

use calls::Interceptor;
use nix::unistd::Pid;

use crate::clock::Clock;

/// Starts a program that uses this clock, as do its descendants. Returns once `execve` has succeeded.
///
/// The returned process is the program's tracer, which exits when and as the program does. It ignores all signals but SIGKILL and SIGSTOP,
/// and is the subreaper of the program's processes. The calling process must be single-threaded.
pub fn spawn(clock: &Clock, program: &mut Command) -> io::Result<Pid> {
    spawn_with(clock, program, None)
}

/// As [`spawn`]. The tracer also passes the calls of `other` to it, because a program can have only one seccomp listener.
///
/// # Errors
/// Those of [`spawn`].
#[cfg_attr(not(target_arch = "x86_64"), expect(unused_variables, reason = "no program is traced"))]
pub fn spawn_with(clock: &Clock, program: &mut Command, other: Option<&dyn Interceptor>) -> io::Result<Pid> {
    #[cfg(target_arch = "x86_64")]
    return crate::x86_64::spawn(clock, program, other);
    #[cfg(not(target_arch = "x86_64"))]
    return Err(io::Error::new(io::ErrorKind::Unsupported, "separate clocks are supported only on x86-64"));
}
