//! The lifeline: a socket between the outer process and the chain. When its outer end closes, for any reason, the chain ends. The chain
//! reports its progress over it, and the outer process sends instructions.

use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::signal::Signal;

/// A step of entering the lab that can fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// Making the user namespace and mapping its ids.
    Users,
    /// Making the namespaces of processes, mounts, networks and names.
    Namespaces,
    /// Making mounts private and mounting a new /proc.
    Mounts,
    /// Starting the next process of the chain.
    Spawn,
}

#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) step: Step,
    pub(crate) error: io::Error,
}

/// A message of the chain to the outer process.
#[derive(Debug)]
pub(crate) enum Progress {
    /// The user namespace is made, and a process outside of it must map its ids now.
    MapIds,
    Failed(Failure),
}

/// An instruction from the outer process to the chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Instruction {
    /// The ids are mapped.
    Mapped,
    /// Forward this signal to the engine.
    Signal(Signal),
}

const PROGRESS_BYTES: usize = 5;
const PROGRESS_MAP_IDS: u8 = 0;
const ORDER_MAPPED: u8 = 0;
const STEPS: [Step; 4] = [Step::Users, Step::Namespaces, Step::Mounts, Step::Spawn];

/// One end of the lifeline.
#[derive(Debug)]
pub(crate) struct Lifeline(UnixStream);

impl Lifeline {
    /// Returns the outer process's end and the chain's end.
    pub(crate) fn pair() -> io::Result<(Self, Self)> {
        let (outer, chain) = UnixStream::pair()?;
        Ok((Self(outer), Self(chain)))
    }

    /// Lets the next child process inherit this end, under the number returned. The caller must be the only thread.
    pub(crate) fn hand_down(&self) -> io::Result<RawFd> {
        fcntl(&self.0, FcntlArg::F_SETFD(FdFlag::empty()))?;
        Ok(self.0.as_raw_fd())
    }

    /// The end inherited under this number. Children inherit neither it nor any other descriptor that the user's shell has left open.
    pub(crate) fn inherited(number: RawFd) -> io::Result<Self> {
        if number <= libc::STDERR_FILENO {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        // SAFETY: borrowed for one call, which fails when there is no such descriptor.
        fcntl(unsafe { BorrowedFd::borrow_raw(number) }, FcntlArg::F_SETFD(FdFlag::FD_CLOEXEC))?;
        // Before Linux 5.11 this fails, and nodes get those descriptors.
        // SAFETY: with this flag, the call closes nothing.
        unsafe {
            libc::syscall(libc::SYS_close_range, libc::STDERR_FILENO + 1, u32::MAX, libc::CLOSE_RANGE_CLOEXEC)
        };
        // SAFETY: it is open, and nothing else in this process, which has just started, owns it.
        Ok(Self(UnixStream::from(unsafe { OwnedFd::from_raw_fd(number) })))
    }

    /// Shuts down the direction to the chain, which ends the chain; its last messages can still be read.
    pub(crate) fn shut_down(&self) -> io::Result<()> {
        self.0.shutdown(Shutdown::Write)
    }

    pub(crate) fn limit_reads(&self, limit: Duration) -> io::Result<()> {
        self.0.set_read_timeout(Some(limit))
    }

    pub(crate) fn send_progress(&self, word: &Progress) -> io::Result<()> {
        let (tag, errno) = match word {
            Progress::MapIds => (PROGRESS_MAP_IDS, 0),
            Progress::Failed(Failure { step, error }) => (*step as u8 + 1, error.raw_os_error().unwrap_or(0)),
        };
        let mut bytes = [tag; PROGRESS_BYTES];
        bytes[1..].copy_from_slice(&errno.to_le_bytes());
        (&self.0).write_all(&bytes)
    }

    /// The chain's next message; an error when the chain has ended.
    pub(crate) fn receive_progress(&self) -> io::Result<Progress> {
        let mut bytes = [0; PROGRESS_BYTES];
        (&self.0).read_exact(&mut bytes)?;
        let [tag, errno @ ..] = bytes;
        let Some(step) = tag.checked_sub(1) else {
            return Ok(Progress::MapIds);
        };
        let step = *STEPS.get(usize::from(step)).ok_or(io::ErrorKind::InvalidData)?;
        let error = io::Error::from_raw_os_error(i32::from_le_bytes(errno));
        Ok(Progress::Failed(Failure { step, error }))
    }

    pub(crate) fn send_order(&self, order: Instruction) -> io::Result<()> {
        let byte = match order {
            Instruction::Mapped => ORDER_MAPPED,
            Instruction::Signal(signal) => {
                u8::try_from(signal as i32).expect("signals are numbered up to 64")
            }
        };
        (&self.0).write_all(&[byte])
    }

    /// The outer process's next instruction; an error when that process has ended.
    pub(crate) fn receive_order(&self) -> io::Result<Instruction> {
        let mut byte = [0];
        (&self.0).read_exact(&mut byte)?;
        match byte[0] {
            ORDER_MAPPED => Ok(Instruction::Mapped),
            number => Ok(Instruction::Signal(Signal::try_from(i32::from(number))?)),
        }
    }
}

impl AsFd for Lifeline {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl Failure {
    /// For `map_err`: the step that failed.
    pub(crate) fn at<E: Into<io::Error>>(step: Step) -> impl FnOnce(E) -> Self {
        move |error| Self { step, error: error.into() }
    }
}

#[cfg(test)]
mod tests {
    use super::{Failure, Instruction, Lifeline, Progress, STEPS, Signal};

    #[test]
    fn each_failure_arrives_as_it_was_sent() {
        let (outer, chain) = Lifeline::pair().unwrap();
        for step in STEPS {
            let error = std::io::Error::from_raw_os_error(libc::EPERM);
            chain.send_progress(&Progress::Failed(Failure { step, error })).unwrap();
            let Progress::Failed(heard) = outer.receive_progress().unwrap() else {
                panic!("no failure was heard")
            };
            assert_eq!((heard.step, heard.error.raw_os_error()), (step, Some(libc::EPERM)));
        }
        chain.send_progress(&Progress::MapIds).unwrap();
        assert!(matches!(outer.receive_progress().unwrap(), Progress::MapIds));
    }

    #[test]
    fn each_command_arrives_as_it_was_sent() {
        let (outer, chain) = Lifeline::pair().unwrap();
        for order in
            [Instruction::Mapped, Instruction::Signal(Signal::SIGINT), Instruction::Signal(Signal::SIGTERM)]
        {
            outer.send_order(order).unwrap();
            assert_eq!(chain.receive_order().unwrap(), order);
        }
    }

    #[test]
    fn a_closed_lifeline_ends_the_chain_whose_messages_can_still_be_read() {
        let (outer, chain) = Lifeline::pair().unwrap();
        outer.shut_down().unwrap();
        assert!(chain.receive_order().is_err());
        chain.send_progress(&Progress::MapIds).unwrap();
        assert!(matches!(outer.receive_progress().unwrap(), Progress::MapIds));
        drop(chain);
        assert!(outer.receive_progress().is_err());
    }
}
