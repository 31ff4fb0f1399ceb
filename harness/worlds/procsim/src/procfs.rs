//! What the machine's `/proc` says about traced threads.

use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::time::Duration;

use nix::unistd::Pid;

use crate::descriptor::Inode;

/// The unit of CPU times in `/proc` and of `times`.
pub(crate) const CLOCK_TICK: Duration = Duration::from_millis(10);

/// The signals that do nothing unless a program handles them. Stop signals do nothing here, either: see `calls::signals`.
const HARMLESS: SignalSet = SignalSet::of(&[
    libc::SIGCHLD,
    libc::SIGCONT,
    libc::SIGURG,
    libc::SIGWINCH,
    libc::SIGSTOP,
    libc::SIGTSTP,
    libc::SIGTTIN,
    libc::SIGTTOU,
]);

/// Signals, as the kernel stores them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct SignalSet(pub(crate) u64);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunState {
    /// In an interruptible sleep.
    Asleep,
    Zombie,
    Other,
}

/// The text of `/proc/TID/status`.
#[derive(Debug)]
pub(crate) struct Status(String);

/// A line of `/proc/TID/maps`.
#[derive(Debug, Clone)]
pub(crate) struct Mapping {
    pub(crate) addresses: Range<u64>,
    /// Such as `r-xp`.
    pub(crate) permissions: String,
    pub(crate) offset: u64,
    /// `None` for anonymous private memory.
    pub(crate) inode: Option<Inode>,
    pub(crate) path: String,
}

impl SignalSet {
    pub(crate) const fn of(signals: &[i32]) -> Self {
        match signals {
            [] => Self(0),
            [signal, rest @ ..] => Self(1 << (*signal - 1) | Self::of(rest).0),
        }
    }

    pub(crate) const fn contains(self, signal: i32) -> bool {
        1 <= signal && signal <= 64 && self.0 & Self::of(&[signal]).0 != 0
    }

    pub(crate) const fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    pub(crate) const fn is_empty(self) -> bool {
        self.0 == 0
    }
}

impl Status {
    pub(crate) fn of(tid: Pid) -> io::Result<Self> {
        read(&format!("/proc/{tid}/status")).map(Self)
    }

    /// The value of a field. Of those that have one for each PID namespace, that of the innermost one.
    pub(crate) fn field(&self, name: &str) -> &str {
        let start = memchr::memmem::find(self.0.as_bytes(), format!("\n{name}:").as_bytes());
        let line = start.and_then(|start| self.0[start + 1..].lines().next());
        line.and_then(|line| line.rsplit('\t').next()).unwrap_or_default()
    }

    pub(crate) fn id(&self, name: &str) -> i32 {
        self.field(name).parse().unwrap_or(0)
    }

    pub(crate) fn is_leader_of_others(&self) -> bool {
        self.id("Pid") == self.id("Tgid") && 1 < self.id("Threads")
    }

    pub(crate) fn pending(&self) -> SignalSet {
        SignalSet(self.signals("SigPnd").0 | self.signals("ShdPnd").0)
    }

    pub(crate) fn blocked(&self) -> SignalSet {
        self.signals("SigBlk")
    }

    /// The signals whose delivery has no effect.
    pub(crate) fn ignored(&self) -> SignalSet {
        SignalSet(self.signals("SigIgn").0 | HARMLESS.without(self.signals("SigCgt")).0)
    }

    pub(crate) fn is_fatal(&self, signal: i32) -> bool {
        !self.ignored().contains(signal) && !self.signals("SigCgt").contains(signal)
    }

    fn signals(&self, name: &str) -> SignalSet {
        SignalSet(u64::from_str_radix(self.field(name), 16).unwrap_or(0))
    }
}

/// The state of a thread, and the CPU time that it has used outside the kernel.
pub(crate) fn run_state(tid: Pid) -> io::Result<(RunState, Duration)> {
    let stat = read(&format!("/proc/{tid}/task/{tid}/stat"))?;
    // The name before the state may contain any character.
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let state = match fields.first() {
        Some(&"S") => RunState::Asleep,
        Some(&"Z") => RunState::Zombie,
        _ => RunState::Other,
    };
    let ticks: u32 = fields.get(11).and_then(|ticks| ticks.parse().ok()).unwrap_or(0);
    Ok((state, CLOCK_TICK * ticks))
}

/// The fields of `/proc/PID/stat`. The first two, its id and its name, are left empty.
pub(crate) fn stat(pid: Pid) -> io::Result<Vec<String>> {
    let stat = read(&format!("/proc/{pid}/stat"))?;
    let after_name = stat.rsplit(')').next().unwrap_or_default().split_ascii_whitespace();
    Ok(["", ""].into_iter().chain(after_name).map(str::to_owned).collect())
}

/// The name of a thread's program.
pub(crate) fn name(tid: Pid) -> String {
    read(&format!("/proc/{tid}/comm")).unwrap_or_default().trim_end().to_owned()
}

/// Whether a thread's program was started with the environment variable `name`.
pub(crate) fn has_variable(tid: Pid, name: &str) -> bool {
    let variables = read(&format!("/proc/{tid}/environ")).unwrap_or_default();
    variables.split('\0').any(|variable| variable.split_once('=').is_some_and(|(found, _)| found == name))
}

pub(crate) fn is_watched_by_epoll(tid: Pid, descriptor: i32) -> io::Result<bool> {
    let watched = |line: &str| line.strip_prefix("tfd:")?.split_whitespace().next()?.parse::<i32>().ok();
    for entry in std::fs::read_dir(format!("/proc/{tid}/fdinfo"))? {
        if std::fs::read_to_string(entry?.path())?.lines().any(|line| watched(line) == Some(descriptor)) {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(crate) fn mappings(tid: Pid) -> io::Result<Vec<Mapping>> {
    Ok(read(&format!("/proc/{tid}/maps"))?.lines().filter_map(mapping).collect())
}

pub(crate) fn mapping(line: &str) -> Option<Mapping> {
    let hex = |text| u64::from_str_radix(text, 16).ok();
    let mut fields = line.splitn(6, ' ');
    let (start, end) = fields.next()?.split_once('-')?;
    let permissions = fields.next()?.to_owned();
    let offset = hex(fields.next()?)?;
    let (major, minor) = fields.next()?.split_once(':')?;
    let device = libc::makedev(hex(major)? as u32, hex(minor)? as u32);
    let number = fields.next()?.parse().ok()?;
    let path = fields.next().unwrap_or_default().trim_start().to_owned();
    let inode = (device != 0).then_some(Inode { device, number });
    Some(Mapping { addresses: hex(start)?..hex(end)?, permissions, offset, inode, path })
}

/// The devices of the tmpfs and proc file systems that a process sees, in the order of their mounts.
pub(crate) fn memory_file_systems(process: &str) -> io::Result<Vec<(u64, String)>> {
    let mount = |line: &str| {
        let (major, minor) = line.split(' ').nth(2)?.split_once(':')?;
        let kind = line.split_once(" - ")?.1.split(' ').next()?;
        let device = libc::makedev(major.parse().ok()?, minor.parse().ok()?);
        matches!(kind, "tmpfs" | "proc").then(|| (device, kind.to_owned()))
    };
    Ok(read(&format!("/proc/{process}/mountinfo"))?.lines().filter_map(mount).collect())
}

/// Names of programs and paths need not be UTF-8.
pub(crate) fn read(path: &str) -> io::Result<String> {
    let mut bytes = Vec::with_capacity(4096);
    // Through `take`, so that the size of the file, which is 0, is not asked for.
    File::open(path)?.take(u64::MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8(bytes)
        .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
}
