//! Which calls can make a descriptor ready. The module `readiness` says why that matters.

use syscalls::Sysno;

use super::Handled;
use crate::descriptor::Kind;
use crate::host::{Outcome, Step};
use crate::readiness::Change;
use crate::tracee::Call;

/// The events of inotify that a call can cause without changing a file. The last two also follow a `munmap`, which is not trapped.
const ACCESSES: u32 = libc::IN_ACCESS | libc::IN_OPEN | libc::IN_CLOSE | libc::IN_DELETE_SELF;

impl Step<'_> {
    /// `inotify_add_watch`. An observer looks at closes only when a file is written again.
    pub(super) fn add_watch(&mut self, call: Call) -> Handled {
        let events = call.args[2] as u32;
        self.host.watched_events |= events;
        self.host.watches_accesses |= events & ACCESSES != 0 && !self.is_observer();
        Ok(Outcome::Pass)
    }

    /// What the thread may have changed with `call`, and with the untrapped calls that follow it.
    #[cfg_attr(not(test), expect(clippy::enum_glob_use, reason = "it names dozens of calls"))]
    pub(crate) fn change_by(&mut self, call: Call) -> Change {
        use Sysno::*;
        if self.host.watches_accesses {
            return Change::Local;
        }
        let is_harmless = match call.kind() {
            Some(
                futex | nanosleep | clock_nanosleep | sched_yield | clock_gettime | epoll_wait | epoll_pwait
                | epoll_pwait2 | poll | ppoll | select | pselect6 | stat | lstat | fstat | newfstatat | statx
                | fsync | fdatasync | mprotect | getrandom | sysinfo | sched_getaffinity | getsockname
                | getpeername,
            ) => true,
            Some(read | readv | pread64 | recvfrom | recvmsg) => {
                matches!(self.known_kind(call), Some(Kind::Internet(_) | Kind::File))
            }
            Some(write | writev | sendto | sendmsg | getsockopt | setsockopt) => {
                matches!(self.known_kind(call), Some(Kind::Internet(_)))
            }
            _ => false,
        };
        if is_harmless { Change::SocketsAndEpoll } else { Change::Local }
    }

    /// The kind of the descriptor in the first argument of `call`, if the simulation has a copy of it.
    fn known_kind(&mut self, call: Call) -> Option<&Kind> {
        Some(&self.process().descriptors.get(&call.int(0))?.kind)
    }
}
