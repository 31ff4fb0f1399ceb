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
    pub(crate) fn change_by(&self, call: Call) -> Change {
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
                self.is_internet_socket(call.int(0)) || self.is_plain_file(call.int(0))
            }
            Some(write | writev | sendto | sendmsg | getsockopt | setsockopt) => {
                self.is_internet_socket(call.int(0))
            }
            _ => false,
        };
        if is_harmless { Change::SocketsAndEpoll } else { Change::Local }
    }

    fn is_internet_socket(&self, number: i32) -> bool {
        let known = self.host.processes[&self.thread.process].descriptors.get(&number);
        known.is_some_and(|descriptor| matches!(descriptor.kind, Kind::Internet(_)))
    }
}
