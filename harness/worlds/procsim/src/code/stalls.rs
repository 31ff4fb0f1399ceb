//! Stalls a thread at an instruction of its program: a given one, or a random one among those that run.
//!
//! Few of a program's instructions ever run, and which do changes with what it is doing. So the search for a random one has *rounds*. In
//! each, a process that runs gets breakpoints at a new sample of all its sites. Each breakpoint that a thread meets stalls it with a small
//! probability, so that the sites late in the handling of a request have nearly the same chance as the early ones. A breakpoint is met only
//! once, so a loop has no better chance than other code. Those that stay accumulate in the code for rare events.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU32;
use std::rc::Rc;
use std::time::Duration;

use binaries::{Binary, Function, Origin, SiteKind};
use nemesis_policy::fault::{FunctionName, UNNAMED_FUNCTION};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::{AfterTrap, Loaded};
use crate::buffered::trampoline::BREAKPOINT;
use crate::error::StepError;
use crate::host::{Event, Host, Step, Wait};
use crate::time::Time;

/// A round ends after this time, or after so many system calls of its host.
const ROUND_TIME: Duration = Duration::from_millis(30);
const ROUND_CALLS: u32 = 1_000;

/// A sample has so many sites of each of so many functions.
const SAMPLED_FUNCTIONS: usize = 32;
const SITES_PER_FUNCTION: usize = 4;

/// Most of a large program never runs. So the sample of a request doubles with every second round without a hit, at most so often.
const SAMPLE_DOUBLINGS_MAX: u32 = 4;

/// One in so many of these functions is from a dependency.
const DEPENDENCY_ONE_IN: u32 = 8;

/// With preemptions, one in so many functions of a sample is one that has run, of which so many are remembered.
const KNOWN_ONE_IN: u32 = 4;
const KNOWN_SITES_MAX: usize = 1_024;

/// So many addresses are drawn to find a function of some origin.
const DRAWS_MAX: usize = 64;

/// The guess of [`Stalls::usual_hits`] before the first round.
const FIRST_USUAL_HITS: u32 = 8;

/// A preemption lasts up to 2 to the power of this many microseconds.
const PREEMPTION_DOUBLINGS_MAX: u32 = 14;

/// The owner of a simulation numbers its stalls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct StallId(pub u64);

/// An instruction of a program, a library or a Java class.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    /// The beginning of its name, with `_` for characters other than ASCII letters, digits, `.` and `-`.
    pub file: String,
    /// For which the file was linked. In a Java class, it is a hash of the method, and 16 bits with an offset in its bytecode.
    pub address: u64,
}

/// A request for a stall in a function that no process has loaded yet.
#[derive(Debug)]
struct FunctionRequest {
    file: String,
    function: FunctionName,
    /// Chooses among the function's sites.
    seed: u64,
}

/// A stall that has begun.
#[derive(Debug, Clone)]
pub struct StalledThread {
    /// Since the start of the simulation.
    pub since: Duration,
    pub site: Site,
    place: Place,
}

/// Where a site is in the source code.
#[derive(Debug, Clone)]
pub(super) enum Place {
    /// Its tables are read only when the place is asked for.
    In(Rc<Binary>),
    Known {
        function: String,
        place: String,
    },
}

/// The stalls of one host.
#[derive(Debug)]
pub(crate) struct Stalls {
    rng: ChaCha8Rng,
    /// With this, the search never ends, and its stalls are short.
    preempt_one_in: Option<NonZeroU32>,
    /// Those that wait for a thread at a site, or at any.
    waiting: BTreeMap<StallId, Option<Site>>,
    in_function: BTreeMap<StallId, FunctionRequest>,
    begun: BTreeMap<StallId, StalledThread>,
    round: Round,
    /// How many breakpoints threads meet in a round in which they have work.
    usual_hits: u32,
    /// Since the last request or hit.
    rounds_without_hit: u32,
    /// Some that threads have met. Preemptions return to their functions, because their rounds are too short to find code that runs.
    known_sites: Vec<Site>,
}

#[derive(Debug)]
struct Round {
    number: u64,
    ends: Time,
    calls: u32,
    hits: u32,
}

impl StalledThread {
    /// `None` if its program has no symbols.
    pub fn function(&self) -> Option<FunctionName> {
        match &self.place {
            Place::In(binary) => FunctionName::of(&binary.own_source(self.site.address).function?),
            Place::Known { function, .. } => FunctionName::of(function),
        }
    }

    /// Where it is, such as `main.add (kv/store.go:12)`, as far as its program tells.
    pub fn place(&self) -> String {
        let source = match &self.place {
            Place::In(binary) => binary.own_source(self.site.address),
            Place::Known { place, .. } => return place.clone(),
        };
        let function = source.function.unwrap_or_else(|| UNNAMED_FUNCTION.to_owned());
        match source.line {
            Some(line) => {
                let start = line.file.rmatch_indices('/').nth(1).map_or(0, |(index, _)| index + 1);
                format!("{function} ({}:{})", &line.file[start..], line.number)
            }
            None => format!("{function} ({})", self.site),
        }
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{:#x}", self.file, self.address)
    }
}

impl Stalls {
    pub(crate) const fn new(rng: ChaCha8Rng, preempt_one_in: Option<NonZeroU32>) -> Self {
        Self {
            rng,
            preempt_one_in,
            waiting: BTreeMap::new(),
            in_function: BTreeMap::new(),
            begun: BTreeMap::new(),
            round: Round { number: 0, ends: Time(0), calls: 0, hits: 0 },
            usual_hits: FIRST_USUAL_HITS,
            rounds_without_hit: 0,
            known_sites: Vec::new(),
        }
    }

    pub(crate) fn reseed(&mut self, rng: ChaCha8Rng) {
        self.rng = rng;
    }

    pub(crate) fn request(&mut self, id: StallId, site: Option<Site>, seed: u64) {
        self.rng = ChaCha8Rng::seed_from_u64(seed);
        self.waiting.insert(id, site);
        self.round.ends = Time(0);
        self.rounds_without_hit = 0;
    }

    pub(crate) fn request_in(&mut self, id: StallId, file: &str, function: FunctionName, seed: u64) {
        self.in_function.insert(id, FunctionRequest { file: file.to_owned(), function, seed });
        self.round.ends = Time(0);
    }

    /// Gives each request for a function one of the sites that `sites_in` finds for its file and its function.
    pub(super) fn choose_sites(&mut self, sites_in: impl Fn(&str, FunctionName) -> Vec<Site>) {
        self.in_function.retain(|id, FunctionRequest { file, function, seed }| {
            let sites = sites_in(file, *function);
            if let Some(index) = (*seed as usize).checked_rem(sites.len()) {
                self.waiting.insert(*id, Some(sites[index].clone()));
            }
            sites.is_empty()
        });
    }

    /// The file or class of each request for a site or a function.
    pub(super) fn given_files(&self) -> impl Iterator<Item = (StallId, &str)> {
        let of_functions = self.in_function.iter().map(|(id, request)| (*id, request.file.as_str()));
        self.given_sites().map(|(id, site)| (id, site.file.as_str())).chain(of_functions)
    }

    pub(crate) fn begun(&self, id: StallId) -> Option<&StalledThread> {
        self.begun.get(&id)
    }

    pub(crate) const fn note_call(&mut self) {
        self.round.calls = self.round.calls.saturating_add(1);
    }

    pub(super) const fn rng(&mut self) -> &mut ChaCha8Rng {
        &mut self.rng
    }

    /// The requests that wait for a thread at a certain site.
    pub(super) fn given_sites(&self) -> impl Iterator<Item = (StallId, &Site)> {
        self.waiting.iter().filter_map(|(id, site)| Some((*id, site.as_ref()?)))
    }

    pub(super) fn is_searching(&self) -> bool {
        self.preempt_one_in.is_some() || self.waiting.values().any(Option::is_none)
    }

    /// The number of the round at `now`.
    fn round_at(&mut self, now: Time) -> u64 {
        let Round { number, ends, calls, hits } = self.round;
        if ends <= now || self.preempt_one_in.map_or(ROUND_CALLS, NonZeroU32::get) <= calls {
            self.usual_hits = hits.max(self.usual_hits * 3 / 4).max(1);
            let has_missed = hits == 0 && ends <= now && !self.waiting.is_empty();
            self.rounds_without_hit = if has_missed { self.rounds_without_hit.saturating_add(1) } else { 0 };
            self.round = Round { number: number + 1, ends: now + ROUND_TIME, calls: 0, hits: 0 };
        }
        self.round.number
    }

    /// The addresses of a sample of the sites in `code`.
    fn sample(&mut self, code: &[Loaded]) -> Vec<u64> {
        let mut addresses = Vec::new();
        for _ in 0..SAMPLED_FUNCTIONS << (self.rounds_without_hit / 2).min(SAMPLE_DOUBLINGS_MAX) {
            let is_known = !self.known_sites.is_empty() && self.rng.random_ratio(1, KNOWN_ONE_IN);
            let drawn = if is_known { self.draw_known_function(code) } else { self.draw_any_function(code) };
            let Some((loaded, function)) = drawn else { continue };
            let sites = loaded.binary.sites(function);
            for _ in 0..SITES_PER_FUNCTION.min(sites.len()) {
                let address = self.draw_site(sites.iter().map(|site| (site.address, site.kind)));
                addresses.extend(address.map(|address| address.wrapping_add(loaded.bias)));
            }
        }
        addresses
    }

    /// One of `sites`, by the weights of their kinds.
    pub(super) fn draw_site<T>(
        &mut self,
        mut sites: impl Iterator<Item = (T, SiteKind)> + Clone,
    ) -> Option<T> {
        let total: u32 = sites.clone().map(|(_, kind)| weight(kind)).sum();
        let drawn = self.rng.random_range(0..total.max(1));
        let mut passed = 0;
        let (site, _) = sites.find(|(_, kind)| {
            passed += weight(*kind);
            drawn < passed
        })?;
        Some(site)
    }

    fn draw_known_function<'a>(&mut self, code: &'a [Loaded]) -> Option<(&'a Loaded, &'a Function)> {
        let site = &self.known_sites[self.rng.random_range(0..self.known_sites.len())];
        let loaded = code.iter().find(|loaded| *loaded.name == site.file)?;
        Some((loaded, &loaded.binary.functions()[loaded.binary.function_at(site.address)?]))
    }

    fn draw_any_function<'a>(&mut self, code: &'a [Loaded]) -> Option<(&'a Loaded, &'a Function)> {
        let is_dependency = self.rng.random_ratio(1, DEPENDENCY_ONE_IN);
        let (loaded, origin) = match code.iter().find(|loaded| loaded.is_program) {
            Some(program) if !is_dependency => (program, Some(Origin::Own)),
            _ => (&code[self.rng.random_range(0..code.len())], None),
        };
        Some((loaded, self.draw_function(&loaded.binary, origin)?))
    }

    /// A function of this `origin`, or else any that a person has written for the system. Its chance grows with its size.
    fn draw_function<'a>(&mut self, binary: &'a Binary, origin: Option<Origin>) -> Option<&'a Function> {
        let text = binary.text();
        let is_wanted = |function: &&Function| match origin {
            Some(origin) => function.origin == origin,
            None => matches!(function.origin, Origin::Own | Origin::Dependency),
        };
        let by_address = (0..DRAWS_MAX).find_map(|_| {
            let index = binary.function_at(self.rng.random_range(text.start..=text.end))?;
            Some(&binary.functions()[index]).filter(is_wanted)
        });
        // A small program is mostly its runtime.
        by_address.or_else(|| {
            let wanted = Vec::from_iter(binary.functions().iter().filter(is_wanted));
            wanted.get(self.rng.random_range(0..wanted.len().max(1))).copied()
        })
    }

    fn remember(&mut self, site: &Site) {
        if self.preempt_one_in.is_none() || self.known_sites.contains(site) {
            return;
        }
        if self.known_sites.len() == KNOWN_SITES_MAX {
            self.known_sites.swap_remove(self.rng.random_range(0..KNOWN_SITES_MAX));
        }
        self.known_sites.push(site.clone());
    }

    /// Whether the search ends at a breakpoint that a thread has just met.
    fn draw_stall(&mut self) -> bool {
        self.round.hits = self.round.hits.saturating_add(1);
        self.is_searching()
            && self.rng.random_ratio(1, self.round.hits.saturating_add(self.usual_hits.saturating_mul(2)))
    }

    /// Every order of magnitude is as likely as any other.
    fn preemption_length(&mut self) -> Duration {
        let longest = 1 << self.rng.random_range(4..=PREEMPTION_DOUBLINGS_MAX);
        Duration::from_micros(self.rng.random_range(longest / 2..=longest))
    }
}

impl Host {
    /// Ends a stall, whether or not it has begun.
    pub(crate) fn end_stall(&mut self, id: StallId) {
        self.stalls.waiting.remove(&id);
        self.stalls.in_function.remove(&id);
        self.stalls.begun.remove(&id);
        for thread in self.threads.values_mut().filter(|thread| thread.stall == Some(id)) {
            thread.stall = None;
            self.scheduler.wake(thread.id);
        }
    }
}

impl Step<'_> {
    /// Gives the thread's process the breakpoints of this round, unless it has them.
    pub(crate) fn set_breakpoints(&mut self) -> Result<(), StepError> {
        if self.host.stalls.given_files().next().is_none() && !self.host.stalls.is_searching() {
            return Ok(());
        }
        let round = self.host.stalls.round_at(self.host.now);
        let process = self.process();
        // After `vfork`, the memory is also that of the parent.
        if process.code.round == round || process.vfork_parent.is_some() {
            return Ok(());
        }
        process.code.round = round;
        self.sample_jvm();
        let code = self.complete_code()?;
        let stalls = &mut self.host.stalls;
        let mut addresses =
            if stalls.is_searching() && !code.is_empty() { stalls.sample(&code) } else { Vec::new() };
        stalls.choose_sites(|file, function| {
            let files = code.iter().filter(|loaded| *loaded.name == *file || loaded.is_program);
            files.flat_map(|loaded| loaded.sites_in(function)).collect()
        });
        for (_, Site { file, address }) in stalls.given_sites() {
            let files = code.iter().filter(|loaded| *loaded.name == *file && loaded.is_site(*address));
            addresses.extend(files.map(|loaded| address.wrapping_add(loaded.bias)));
        }
        addresses.sort_unstable();
        addresses.dedup();
        let code = &self.host.processes[&self.thread.process].code;
        for address in addresses {
            // The library may have been unloaded, and something else be in its place.
            if let Some((_, original)) = code.original(address) {
                self.thread.tracee.replace_code_byte(address, original, BREAKPOINT);
            }
        }
        Ok(())
    }

    /// The thread has met a breakpoint at `site`.
    pub(super) fn reach_site(&mut self, site: Site, place: Place) -> AfterTrap {
        let stalls = &mut self.host.stalls;
        stalls.remember(&site);
        let is_drawn = stalls.draw_stall();
        let is_met = |wanted: &Option<Site>| wanted.as_ref().map_or(is_drawn, |wanted| *wanted == site);
        if let Some(id) = stalls.waiting.iter().find_map(|(id, wanted)| is_met(wanted).then_some(*id)) {
            stalls.waiting.remove(&id);
            let since = self.host.now.since_start();
            stalls.begun.insert(id, StalledThread { since, site: site.clone(), place });
            self.thread.stall = Some(id);
            self.host.scheduler.park(self.thread.id, Wait::FOREVER);
            self.shared.events.push(Event::Stalled { host: self.host.id, site });
        } else if is_drawn {
            let length = stalls.preemption_length();
            self.host.scheduler.stall_for(self.thread.id, self.host.now, length, Some(site));
        } else {
            return AfterTrap::GoesOn;
        }
        self.host.wake_monitor(self.thread.process);
        AfterTrap::IsStalled
    }
}

/// Locks are rare, and most races are next to one. Most stores are to memory that no other thread sees.
const fn weight(kind: SiteKind) -> u32 {
    match kind {
        SiteKind::Atomic => 8,
        SiteKind::Call => 2,
        SiteKind::Store => 1,
    }
}
