//! Starts a program with a separate clock.

use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus};

use calls::Interceptor;
use nix::cmsg_space;
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, SigmaskHow, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::socket::{ControlMessage, ControlMessageOwned, MsgFlags, recvmsg, sendmsg};
use nix::sys::wait::waitpid;
use nix::time::{ClockId, clock_gettime};
use nix::unistd::{ForkResult, Pid, fork, write};

use crate::clock::Clock;
use crate::exit::exit_like;
use crate::x86_64::filter;
use crate::x86_64::tracer::Tracer;
use crate::x86_64::vdso::Vdso;

/// The exit code of a tracer whose program could not be executed. Its parent has the reason.
const NOT_EXECUTED: u8 = 127;

/// See [`crate::spawn_with`].
pub(crate) fn spawn(
    clock: &Clock,
    program: &mut Command,
    other: Option<&dyn Interceptor>,
) -> io::Result<Pid> {
    let (ours, theirs) = UnixStream::pair()?;
    // SAFETY: there is only one thread, so the child may do anything.
    match unsafe { fork() }? {
        ForkResult::Parent { child } => {
            drop(theirs);
            if let Err(error) = receive_failure(ours) {
                waitpid(child, None)?;
                return Err(error);
            }
            Ok(child)
        }
        ForkResult::Child => {
            drop(ours);
            let ended = run(clock, program, other, theirs);
            leave(ended.map_or(NOT_EXECUTED, exit_like))
        }
    }
}

/// Runs in the tracer: starts the program, and returns how it ended.
fn run(
    clock: &Clock,
    program: &mut Command,
    other: Option<&dyn Interceptor>,
    parent: UnixStream,
) -> io::Result<ExitStatus> {
    let start = || {
        let vdso = Vdso::copy()?;
        let image = memfd_create(c"vdso", MFdFlags::MFD_CLOEXEC)?;
        write(&image, &vdso.image)?;
        prctl::set_child_subreaper(true)?;
        let mask = SigSet::all().thread_swap_mask(SigmaskHow::SIG_SETMASK)?;
        let flags = SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK;
        let children = SignalFd::with_flags(&SigSet::from(Signal::SIGCHLD), flags)?;
        Ok((vdso, image, mask, children, UnixStream::pair()?))
    };
    let (vdso, image, mask, children, (ours, theirs)) =
        start().inspect_err(|error| send_failure(&parent, error))?;
    // SAFETY: there is only one thread, so the child may do anything.
    let child = match unsafe { fork() }.inspect_err(|error| send_failure(&parent, &(*error).into()))? {
        ForkResult::Parent { child } => child.as_raw(),
        ForkResult::Child => {
            send_failure(&parent, &become_program(program, other, &mask, &theirs));
            leave(NOT_EXECUTED)
        }
    };
    // The parent waits until this end is closed everywhere. The program closes it on `execve`.
    drop((parent, theirs));
    Tracer::of(child, clock, vdso, image, receive_listener(&ours)?).watch(&children, other)
}

/// Runs in the child: installs the filter and executes the program. Returns only if that fails.
fn become_program(
    program: &mut Command,
    other: Option<&dyn Interceptor>,
    mask: &SigSet,
    tracer: &UnixStream,
) -> io::Error {
    let install = || {
        mask.thread_set_mask()?;
        prctl::set_pdeathsig(Signal::SIGKILL)?;
        // A process that has dropped privileges is not dumpable, and so could not be traced.
        prctl::set_dumpable(true)?;
        let filter = [other.map(Interceptor::filter).unwrap_or_default(), filter::filter()].concat();
        send_listener(tracer, calls::filter::install(filter)?)?;
        // The tracer is notified of this only if the vDSO makes a system call.
        clock_gettime(ClockId::CLOCK_REALTIME)?;
        Ok(())
    };
    install().map_or_else(|error| error, |()| program.exec())
}

fn send_listener(tracer: &UnixStream, listener: OwnedFd) -> io::Result<()> {
    let text = [IoSlice::new(&[0])];
    let file = [listener.as_raw_fd()];
    let message = [ControlMessage::ScmRights(&file)];
    sendmsg::<()>(tracer.as_raw_fd(), &text, &message, MsgFlags::empty(), None)?;
    Ok(())
}

fn receive_listener(program: &UnixStream) -> io::Result<OwnedFd> {
    let mut byte = [0];
    let mut space = cmsg_space!(RawFd);
    let mut text = [IoSliceMut::new(&mut byte)];
    let flags = MsgFlags::MSG_CMSG_CLOEXEC;
    let message = recvmsg::<()>(program.as_raw_fd(), &mut text, Some(&mut space), flags)?;
    match message.cmsgs()?.next() {
        // SAFETY: the kernel just opened it for us.
        Some(ControlMessageOwned::ScmRights(files)) => Ok(unsafe { OwnedFd::from_raw_fd(files[0]) }),
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

/// Tells the parent why the program does not start: the errno, or 0 and its text.
fn send_failure(mut parent: &UnixStream, error: &io::Error) {
    let number = error.raw_os_error().unwrap_or(0).to_le_bytes();
    let message = [&number, error.to_string().as_bytes()].concat();
    // If this fails, the parent has ended.
    let _ = parent.write_all(&message);
}

/// Waits until the program is executed.
fn receive_failure(mut tracer: UnixStream) -> io::Result<()> {
    let mut message = Vec::new();
    tracer.read_to_end(&mut message)?;
    match message.split_first_chunk() {
        None => Ok(()),
        Some(([0, 0, 0, 0], text)) => Err(io::Error::other(String::from_utf8_lossy(text))),
        Some((number, _)) => Err(io::Error::from_raw_os_error(i32::from_le_bytes(*number))),
    }
}

/// Exits a forked process with `_exit`, because buffers and exit handlers belong to its parent.
fn leave(code: u8) -> ! {
    // SAFETY: passes a number only.
    unsafe { libc::_exit(code.into()) }
}
