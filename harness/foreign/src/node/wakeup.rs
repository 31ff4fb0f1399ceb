//! Waits until a server prints something or a child process ends, so that a fault can follow at once and an idle node costs nothing.

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use signal_hook::consts::SIGCHLD;

/// Time between two checks of anything that causes no event.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug)]
pub(super) struct Wakeup {
    /// `None` if the machine's limit of inotify instances is reached.
    writes: Option<OwnedFd>,
    /// Gets a byte for each SIGCHLD.
    exits: UnixStream,
    /// The shortest time between two writes that are reported, so that a server that prints without a pause costs little.
    spacing: Duration,
    /// Whether a write has ended the last wait.
    was_written: bool,
}

impl Wakeup {
    /// Watches `paths`, each a file or a directory with files, and the children of this process.
    pub(super) fn new(paths: &[PathBuf], spacing: Duration) -> io::Result<Self> {
        let watch = || {
            let watcher = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
            for path in paths {
                inotify::add_watch(&watcher, path, WatchFlags::MODIFY)?;
            }
            rustix::io::Result::Ok(watcher)
        };
        let (exits, signals) = UnixStream::pair()?;
        signal_hook::low_level::pipe::register(SIGCHLD, signals)?;
        Ok(Self { writes: watch().ok(), exits, spacing, was_written: false })
    }

    /// Waits for at most `limit`. Returns whether a file may have been written.
    pub(super) fn wait(&mut self, mut limit: Duration) -> bool {
        let Some(writes) = &self.writes else {
            sleep(limit.min(POLL_INTERVAL));
            return true;
        };
        if self.was_written {
            sleep(self.spacing.min(limit));
            limit = limit.saturating_sub(self.spacing);
        }
        let limit = Timespec::try_from(limit).expect("the limit is short");
        let mut sources = [PollFd::new(writes, PollFlags::IN), PollFd::new(&self.exits, PollFlags::IN)];
        // After a signal, everything is checked as after a timeout.
        let _ = poll(&mut sources, Some(&limit));
        self.was_written = !sources[0].revents().is_empty();
        for source in sources.iter().filter(|source| !source.revents().is_empty()) {
            // Which file was written, or which child has ended, does not matter.
            let _ = rustix::io::read(source, &mut [0; 4096]);
        }
        self.was_written
    }
}
