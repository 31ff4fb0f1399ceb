//! Logs the functions that the programs under test enter, with the one-shot breakpoints of [`code`](super).

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use binaries::coverage::CODE_BYTES_MAX;
use binaries::{Binary, Function, Origin, SourceFrame};

use super::Loaded;
use super::coverage::set_breakpoints;
use crate::HostId;
use crate::buffered::trampoline::BREAKPOINT;
use crate::host::Step;
use crate::time::Time;
use crate::tracee::Tracee;

/// The log ends after so many entries.
const ENTRIES_MAX: usize = 1 << 20;

/// Only a few processes of a failing run are watched after arrivals, so they may be as large as the debug build of a big server.
const WATCHED_CODE_BYTES_MAX: u64 = 256 << 20;

/// A function gets no breakpoint if the code so near its start has been rewritten for a trampoline.
const REWRITTEN_BYTES_MAX: usize = 16;

/// Which entries into functions are logged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entries {
    /// The first one of each of the program's own functions in each process.
    First,
    /// Within these periods, the first one, and the first after each arrival of data at the host. A library may implement the
    /// protocol, so the functions of dependencies are logged too.
    AfterArrivals(Vec<Range<Duration>>),
}

#[derive(Debug, Clone)]
pub struct EnteredFunction {
    /// Since the start of the simulation.
    pub time: Duration,
    pub host: HostId,
    /// False if it is of a dependency.
    pub is_own: bool,
    binary: Rc<Binary>,
    code: Range<u64>,
}

#[derive(Debug)]
pub(crate) struct FunctionLog {
    entries: Entries,
    /// For each host, the arrivals within the periods.
    arrivals: BTreeMap<HostId, u64>,
    pub(crate) entered: Vec<EnteredFunction>,
}

/// The breakpoints of the log in one process.
#[derive(Debug, Clone, Default)]
pub(super) struct EntryBreakpoints {
    /// 0 until they are first set.
    round: u64,
    /// The addresses of those that threads have met since, and the bytes that belong there.
    removed: Vec<(u64, u8)>,
}

/// The programs and functions that get breakpoints.
#[derive(Clone, Copy)]
struct Selection {
    code_bytes_max: u64,
    is_logged: fn(&Binary, &Function) -> bool,
}

impl Entries {
    fn selection(&self) -> Selection {
        match self {
            Self::First => Selection { code_bytes_max: CODE_BYTES_MAX, is_logged: Binary::is_own },
            Self::AfterArrivals(_) => {
                Selection { code_bytes_max: WATCHED_CODE_BYTES_MAX, is_logged: is_own_or_of_dependency }
            }
        }
    }
}

impl EnteredFunction {
    pub fn name(&self) -> Option<String> {
        self.binary.symbol(self.code.start).map(|(name, _)| name)
    }

    /// The same with the line at which it begins.
    pub fn source(&self) -> SourceFrame {
        self.binary.source(self.code.start).pop().unwrap_or_default()
    }

    /// The bytes of its code.
    pub const fn size(&self) -> u64 {
        self.code.end - self.code.start
    }
}

impl FunctionLog {
    pub(crate) fn new(hosts: impl IntoIterator<Item = HostId>, entries: Entries) -> Self {
        Self { entries, arrivals: hosts.into_iter().map(|host| (host, 0)).collect(), entered: Vec::new() }
    }

    pub(crate) fn note_arrival(&mut self, now: Time, host: HostId) {
        if self.entries != Entries::First
            && self.covers(now)
            && let Some(arrivals) = self.arrivals.get_mut(&host)
        {
            *arrivals += 1;
        }
    }

    /// How often the breakpoints of `host` were to be set. `None` unless its entries are logged `now`.
    fn round(&self, now: Time, host: HostId) -> Option<u64> {
        if !self.covers(now) {
            return None;
        }
        let arrivals = *self.arrivals.get(&host)?;
        let begun = match &self.entries {
            Entries::First => 1,
            Entries::AfterArrivals(periods) => {
                periods.iter().filter(|period| period.start <= now.since_start()).count()
            }
        };
        Some(arrivals + begun as u64)
    }

    fn covers(&self, now: Time) -> bool {
        match &self.entries {
            Entries::First => true,
            Entries::AfterArrivals(periods) => {
                periods.iter().any(|period| period.contains(&now.since_start()))
            }
        }
    }
}

impl Step<'_> {
    /// Before the thread runs.
    pub(crate) fn set_entry_breakpoints(&mut self) -> io::Result<()> {
        let Some(log) = &self.shared.function_log else { return Ok(()) };
        let Some(round) = log.round(self.host.now, self.host.id) else { return Ok(()) };
        let selection = log.entries.selection();
        let process = self.process();
        // After `vfork`, the memory is also that of the parent.
        if process.code.entries.round == round || process.vfork_parent.is_some() {
            return Ok(());
        }
        let before =
            std::mem::replace(&mut process.code.entries, EntryBreakpoints { round, removed: Vec::new() });
        for (address, original) in before.removed {
            self.thread.tracee.replace_code_byte(address, original, BREAKPOINT);
        }
        if before.round == 0
            && let Some(program) = self.observed_code()?.iter().find(|loaded| loaded.is_program)
        {
            set_breakpoints(&self.thread.tracee, &program.entries(&self.thread.tracee, selection))?;
        }
        Ok(())
    }

    /// The thread has met a breakpoint at the start of the `function` with this position, where the file has the byte `original`.
    pub(super) fn log_entry(&mut self, loaded: &Loaded, function: usize, original: u8) {
        let Some(log) = &mut self.shared.function_log else { return };
        let code = loaded.binary.functions()[function].code.clone();
        let address = code.start.wrapping_add(loaded.bias);
        if log.covers(self.host.now) && log.entered.len() < ENTRIES_MAX {
            let time = self.host.now.since_start();
            log.entered.push(EnteredFunction {
                time,
                host: self.host.id,
                is_own: loaded.binary.is_own(&loaded.binary.functions()[function]),
                binary: Rc::clone(&loaded.binary),
                code,
            });
        }
        self.process().code.entries.removed.push((address, original));
    }
}

impl Loaded {
    /// The first addresses of the logged functions in the process of `tracee`. A stripped program has none.
    fn entries(&self, tracee: &Tracee, selection: Selection) -> Vec<u64> {
        let Selection { code_bytes_max, is_logged } = selection;
        let text = self.binary.text();
        let logged = self.binary.functions().iter().filter(|function| is_logged(&self.binary, function));
        let has_names = logged.clone().any(|function| self.binary.symbol(function.code.start).is_some());
        if code_bytes_max < text.end - text.start || !has_names {
            return Vec::new();
        }
        let original = self.binary.read(text.clone()).unwrap_or_default();
        let present = tracee.read(text.start.wrapping_add(self.bias), original.len()).unwrap_or_default();
        let is_unchanged = |start: &u64| {
            let offset = (start - text.start) as usize;
            let near =
                offset.saturating_sub(REWRITTEN_BYTES_MAX)..present.len().min(offset + REWRITTEN_BYTES_MAX);
            offset < present.len()
                && near.into_iter().all(|at| [original[at], BREAKPOINT].contains(&present[at]))
        };
        logged
            .map(|function| function.code.start)
            .filter(is_unchanged)
            .map(|start| start.wrapping_add(self.bias))
            .collect()
    }
}

fn is_own_or_of_dependency(binary: &Binary, function: &Function) -> bool {
    function.origin == Origin::Dependency || binary.is_own(function)
}
