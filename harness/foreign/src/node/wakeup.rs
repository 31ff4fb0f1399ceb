//! Waits until a server prints something, a child process ends or a probe gets a reply. So a fault can follow at once, and an idle node
//! costs nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use signal_hook::consts::{SIGCHLD, SIGTERM};
use signal_hook::low_level::pipe;

/// Time between two reads of files that cannot be watched.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug)]
pub(super) struct Wakeup {
    /// `None` if the machine's limit of inotify instances is reached.
    watcher: Option<Watcher>,
    /// Gets a byte for each SIGCHLD and SIGTERM, and from other threads.
    signals: UnixStream,
    sender: UnixStream,
    handlers: [signal_hook::SigId; 2],
    /// The shortest time between two writes that are reported, so that a server that prints without a pause costs little.
    spacing: Duration,
    /// No write is reported before this.
    quiet_until: Instant,
}

/// An inotify instance that watches the files of a server.
#[derive(Debug)]
pub(super) struct Watcher {
    inotify: OwnedFd,
    /// The watch descriptors of its logs.
    logs: Vec<i32>,
    /// The files of assertions that a writer has closed, and that nobody has written to since.
    closed: BTreeSet<String>,
}

/// When a file was written again, after a writer had closed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reopened {
    AfterRead,
    /// The last lines of the earlier writer may not have been read yet.
    BeforeRead,
}

/// What has happened during a wait.
#[derive(Debug, Default)]
pub(super) struct Woken {
    pub(super) written: Written,
    /// Whether a child process may have ended.
    pub(super) has_signal: bool,
    /// By the names of the files.
    pub(super) reopened: BTreeMap<String, Reopened>,
    sockets: Vec<RawFd>,
}

/// Which files of a server may have been written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Written {
    pub(super) logs: bool,
    pub(super) assertions: bool,
}

impl Wakeup {
    pub(super) fn new(watcher: Option<Watcher>, spacing: Duration) -> io::Result<Self> {
        let (signals, sender) = UnixStream::pair()?;
        let handlers =
            [pipe::register(SIGCHLD, sender.try_clone()?)?, pipe::register(SIGTERM, sender.try_clone()?)?];
        Ok(Self { watcher, handlers, signals, sender, spacing, quiet_until: Instant::now() })
    }

    /// A byte that is written to this stream ends a wait.
    #[cfg_attr(not(feature = "maelstrom"), expect(dead_code, reason = "only a relay has threads"))]
    pub(super) fn sender(&self) -> io::Result<UnixStream> {
        self.sender.try_clone()
    }

    /// Waits until something happens, also on one of the `sockets`, or `until` has come. It may return earlier.
    pub(super) fn wait(&mut self, until: Option<Instant>, sockets: Vec<PollFd<'_>>) -> Woken {
        let now = Instant::now();
        let (watcher, limit) = match &self.watcher {
            Some(watcher) if self.quiet_until <= now => (Some(watcher), None),
            Some(_) => (None, Some(self.quiet_until)),
            None => (None, Some(now + POLL_INTERVAL)),
        };
        let timeout = until.into_iter().chain(limit).min().map(|end| end.saturating_duration_since(now));
        let timeout = timeout.map(|timeout| Timespec::try_from(timeout).expect("it is at most a day"));
        let mut sources = sockets;
        sources.push(PollFd::new(&self.signals, PollFlags::IN));
        sources.extend(watcher.map(|watcher| PollFd::new(&watcher.inotify, PollFlags::IN)));
        // A signal that interrupts this ends the next wait too.
        let _ = poll(&mut sources, timeout.as_ref());
        let ready = sources.iter().filter(|source| !source.revents().is_empty());
        let mut woken =
            Woken { sockets: ready.map(|source| source.as_fd().as_raw_fd()).collect(), ..Woken::default() };
        if woken.is_ready(&self.signals) {
            // Which signal it was does not matter.
            let _ = rustix::io::read(&self.signals, &mut [0; 256]);
            woken.has_signal = true;
        }
        match &mut self.watcher {
            Some(watcher) if woken.is_ready(&watcher.inotify) => {
                watcher.read(&mut woken);
                self.quiet_until = Instant::now() + self.spacing;
            }
            Some(_) => {}
            None => woken.written = Written::ALL,
        }
        woken
    }
}

impl Drop for Wakeup {
    fn drop(&mut self) {
        for handler in self.handlers {
            signal_hook::low_level::unregister(handler);
        }
    }
}

impl Watcher {
    /// Watches the `logs`, and the files in the directory `assertions`.
    pub(super) fn new(logs: &[PathBuf], assertions: &Path) -> io::Result<Self> {
        let inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
        inotify::add_watch(&inotify, assertions, WatchFlags::MODIFY | WatchFlags::MOVED_TO)?;
        let logs = logs.iter().map(|log| inotify::add_watch(&inotify, log, WatchFlags::MODIFY));
        Ok(Self { logs: logs.collect::<Result<_, _>>()?, inotify, closed: BTreeSet::new() })
    }

    /// Also watches the file with the `orders` of test commands, and new links in the directory `assertions`.
    pub(super) fn watch_orders(&self, orders: &Path, assertions: &Path) -> io::Result<()> {
        inotify::add_watch(&self.inotify, orders, WatchFlags::MODIFY)?;
        let flags = WatchFlags::MODIFY | WatchFlags::MOVED_TO | WatchFlags::CREATE;
        inotify::add_watch(&self.inotify, assertions, flags)?;
        Ok(())
    }

    /// Also watches the file with the `orders` of the operator.
    pub(super) fn watch_operator(&self, orders: &Path) -> io::Result<()> {
        inotify::add_watch(&self.inotify, orders, WatchFlags::MODIFY)?;
        Ok(())
    }

    /// Also reports which files in the directory `assertions` get another writer.
    pub(super) fn watch_writers(&self, assertions: &Path) -> io::Result<()> {
        let flags = WatchFlags::MODIFY | WatchFlags::MOVED_TO | WatchFlags::CREATE | WatchFlags::CLOSE_WRITE;
        inotify::add_watch(&self.inotify, assertions, flags)?;
        Ok(())
    }

    /// Takes the events that one read returns.
    fn read(&mut self, woken: &mut Woken) {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut events = inotify::Reader::new(&self.inotify, &mut buffer);
        let mut just_closed = BTreeSet::new();
        while let Ok(event) = events.next() {
            if self.logs.contains(&event.wd()) {
                woken.written.logs = true;
            } else {
                // This may also be the event that says that others were lost.
                woken.written = Written::ALL;
            }
            if let Some(name) = event.file_name().and_then(|name| name.to_str().ok())
                && name.ends_with(".jsonl")
            {
                let was_closed = self.closed.remove(name);
                if event.events().contains(ReadFlags::CLOSE_WRITE) {
                    just_closed.insert(name.to_owned());
                } else if just_closed.contains(name) {
                    woken.reopened.insert(name.to_owned(), Reopened::BeforeRead);
                } else if was_closed {
                    woken.reopened.insert(name.to_owned(), Reopened::AfterRead);
                }
            }
            if events.is_buffer_empty() {
                break;
            }
        }
        self.closed.append(&mut just_closed);
    }
}

impl Woken {
    pub(super) fn is_ready(&self, socket: impl AsFd) -> bool {
        self.sockets.contains(&socket.as_fd().as_raw_fd())
    }
}

impl Written {
    pub(super) const ALL: Self = Self { logs: true, assertions: true };
}
