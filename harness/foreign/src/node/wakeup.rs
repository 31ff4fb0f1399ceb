//! Waits until a server prints something, so that a fault can follow a log line at once.

use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};

/// The shortest wait, so that a server that prints without a pause costs little.
const WAIT_MIN: Duration = Duration::from_millis(2);

#[derive(Debug)]
pub(super) enum Wakeup {
    /// When the time is up.
    Timer,
    /// Also when inotify reports a write.
    Writes(OwnedFd),
}

impl Wakeup {
    /// Watches `files`, unless the machine's limit of inotify instances is reached.
    pub(super) fn on_writes_to(files: &[PathBuf]) -> Self {
        let watch = || {
            let watcher = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
            for file in files {
                inotify::add_watch(&watcher, file, WatchFlags::MODIFY)?;
            }
            rustix::io::Result::Ok(watcher)
        };
        watch().map_or(Self::Timer, Self::Writes)
    }

    /// Waits for at most `limit`.
    pub(super) fn wait(&self, limit: Duration) {
        let Self::Writes(watcher) = self else { return sleep(limit) };
        sleep(WAIT_MIN);
        let left = Timespec::try_from(limit.saturating_sub(WAIT_MIN)).expect("the limit is short");
        if poll(&mut [PollFd::new(watcher, PollFlags::IN)], Some(&left)) == Ok(1) {
            // Which file was written does not matter.
            let _ = rustix::io::read(watcher, &mut [0; 4096]);
        }
    }
}
