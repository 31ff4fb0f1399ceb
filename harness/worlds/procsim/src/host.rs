//! One simulated machine: its processes, its clock, its sockets and its disk.

mod buffering;
mod exec;
mod exit;
mod guest;
mod idle_loops;
pub(crate) mod monitor;
mod process;
mod scheduler;
mod shortcuts;
mod snapshot;
mod step;
mod timers;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::Ipv4Addr;
use std::num::NonZeroU32;
use std::process::ExitStatus;
use std::rc::Rc;
use std::time::Duration;

use disks::Filter;
use nemesis_policy::clock::Shift;
use nemesis_policy::disk::FileOp;
use rand_chacha::ChaCha8Rng;

use self::idle_loops::UnpausedRounds;
use self::shortcuts::Shortcuts;
use crate::buffered::Buffer;
use crate::buffered::extended::MachineDevices;
use crate::calls::FutexQueue;
use crate::clock::{Clock, Readings};
use crate::code::coverage::Coverage;
use crate::code::entries::FunctionLog;
use crate::code::files::Binaries;
use crate::code::stalls::{Site, Stalls};
use crate::descriptor::{Descriptor, DescriptorsVersion, FlagsVersion, Inode};
use crate::devices::Devices;
use crate::disk::Disk;
use crate::error::{Error, StepError};
use crate::file_times::FileTimes;
use crate::hardware_rng::Sites;
use crate::inputs::Inputs;
use crate::launch::{self, Boot, Program, Role};
use crate::namespaces::Namespaces;
use crate::net::Stack;
use crate::procfs;
use crate::profile::Profiler;
use crate::random::{Purpose, stream};
use crate::readiness::Change;
use crate::root_inodes::{LAYER_DEVICE, LayerInodes, SharedInodes};
use crate::segments::Segments;
use crate::snapshot::Image;
use crate::software::Software;
use crate::spin::Detector;
use crate::time::Time;
use crate::trace::Trace;
use crate::vdso::Vdso;
use crate::watch::CallWatch;

pub use idle_loops::IdleLoops;
pub(crate) use process::{AfterStop, Groups, Priority, Process, ProcessId, Thread, ThreadId, open_pidfd};
pub(crate) use scheduler::{Scheduler, Wait};
pub use shortcuts::{Availability, FullSpeed};
pub(crate) use step::{Outcome, Step};
pub(crate) use timers::{AtClockStep, Setting, Target, TimerId, TimerSignal, Timers};

/// The virtual time that a step takes.
const STEP_TIME: Duration = Duration::from_micros(2);

/// A host that has not been idle for so many steps is polling. Its steps then take longer, so that the simulation still advances.
const BUSY_STEPS: u64 = 50_000;
const BUSY_STEP_TIME: Duration = Duration::from_micros(50);

/// A host, by its position in [`Config::hosts`](crate::Config::hosts).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostId(pub u16);

impl HostId {
    /// Where packets go whose address no host has any more.
    pub(crate) const NOWHERE: Self = Self(u16::MAX);
}

/// How to set up a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostConfig {
    pub name: String,
    /// What its programs see as its name.
    pub hostname: String,
    pub address: Ipv4Addr,
    pub preemption: Preemption,
    pub software: Software,
}

/// Whether threads are stalled for a moment without a fault, as if they had lost their CPU.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preemption {
    /// Threads are switched only at system calls, and never stalled.
    Never,
    /// They are stalled at system calls, as often as the seed decides.
    Seeded,
    /// They are also stalled between calls. Each round of the search for such a place lasts for so many calls.
    OneIn(NonZeroU32),
}

/// Something that the owner of a simulation may want to react to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The first program of a host has ended by itself. The host's other processes were killed.
    Exited { host: HostId, status: ExitStatus },
    /// A program has written to a file that is watched.
    Wrote { host: HostId },
    /// A program is about to do something to a file on its disk. It waits a moment, so that a fault can come first.
    AboutTo { host: HostId, operation: FileOp, name: String },
    /// A program has sent data to another host, and both are watched.
    Sent { host: HostId },
    /// A program has sent data on a connection that the watched host `caller` has opened.
    Replied { caller: HostId, follows_sync: bool },
    /// A stall has begun.
    Stalled { host: HostId, site: Site },
}

/// What all hosts share.
pub(crate) struct Shared {
    pub(crate) trace: Trace,
    pub(crate) inputs: Inputs,
    pub(crate) hardware_rng: Sites,
    pub(crate) shared_inodes: SharedInodes,
    pub(crate) events: Vec<Event>,
    /// Selects the operations on disks that cause [`Event::AboutTo`].
    pub(crate) file_filter: Option<Box<dyn Filter>>,
    pub(crate) spins: Detector,
    pub(crate) profiler: Profiler,
    pub(crate) binaries: Binaries,
    pub(crate) coverage: Coverage,
    pub(crate) function_log: Option<FunctionLog>,
    pub(crate) call_watch: Option<CallWatch>,
    /// `None` unless they are logged.
    pub(crate) outputs: Option<Vec<crate::Output>>,
    /// The environment variable that marks the programs under test. Without one, all are.
    pub(crate) variable_under_test: Option<&'static str>,
    pub(crate) cpus_of_go: u8,
    pub(crate) has_go_counted_cpus: bool,
    pub(crate) idle_loops: IdleLoops,
    pub(crate) full_speed: Option<FullSpeed>,
    /// When a thread or a host was last slowed down.
    pub(crate) last_shortcut: Option<Time>,
}

pub(crate) struct Host {
    pub(crate) id: HostId,
    pub(crate) name: String,
    pub(crate) hostname: String,
    pub(crate) address: Ipv4Addr,
    pub(crate) software: Software,
    /// Hosts run in parallel in virtual time, so each has its own present.
    pub(crate) now: Time,
    pub(crate) cpu_time: Duration,
    pub(crate) clock: Clock,
    pub(crate) is_paused: bool,
    pub(crate) processes: BTreeMap<ProcessId, Process>,
    /// Without the thread that makes a step.
    pub(crate) threads: BTreeMap<ThreadId, Box<Thread>>,
    pub(crate) scheduler: Scheduler,
    pub(crate) stalls: Stalls,
    pub(crate) futexes: FutexQueue,
    pub(crate) segments: Segments,
    pub(crate) timers: Timers,
    pub(crate) network: Stack,
    pub(crate) disk: Option<Disk>,
    pub(crate) entropy: ChaCha8Rng,
    pub(crate) flags_version: FlagsVersion,
    /// Writes to these files cause [`Event::Wrote`].
    pub(crate) watched: BTreeSet<Inode>,
    pub(crate) devices: Devices,
    pub(crate) file_times: FileTimes,
    pub(crate) layer_inodes: LayerInodes,
    /// Whether a program has made a FIFO, so that an `open` may block.
    pub(crate) has_fifos: bool,
    /// That of process 1, which is not traced.
    pub(crate) init_priority: Priority,
    /// How often its power has failed.
    pub(crate) power_losses: u64,
    pub(crate) vdso: Vdso,
    pub(crate) namespaces: Namespaces,
    /// That of the newest thread.
    pub(crate) last_id: ThreadId,
    /// The options of `prctl` that programs have passed to the kernel.
    pub(crate) settings: Vec<i32>,
    /// All events for which programs have asked inotify.
    pub(crate) watched_events: u32,
    /// Whether a program other than an observer has asked inotify for the reads, opens or closes of files.
    pub(crate) watches_accesses: bool,
    /// The instances of inotify of the programs that were killed. [`crate::inotify`] says why they stay open until the next start.
    unwatched: Vec<Rc<Descriptor>>,
    /// What programs have used that a snapshot cannot copy.
    pub(crate) uncopied: Option<&'static str>,
    /// Kept for further snapshots of the same moment.
    pub(crate) image: Option<Rc<Image>>,
    /// The highest inode number that programs have used, by device.
    last_inodes: BTreeMap<u64, u64>,
    buffer: Buffer,
    /// Counts the calls of [`Host::end_buffering`]. Each one invalidates the tables of buffered descriptors of all processes.
    revocations: u64,
    pub(crate) machine_devices: MachineDevices,
    pub(crate) first_role: Role,
    boot: Option<Boot>,
    steps_since_idle: u64,
    shortcuts: Shortcuts,
    unpaused_rounds: UnpausedRounds,
    /// The thread of the last step.
    last_thread: ThreadId,
    stall: Option<Stall>,
}

/// A thread that makes no step for a while, whatever wakes it.
#[derive(Debug, Clone, Copy)]
struct Stall {
    thread: ThreadId,
    until: Time,
}

impl Host {
    /// `addresses` are those of all hosts.
    pub(crate) fn new(
        id: HostId,
        config: &HostConfig,
        addresses: Vec<Ipv4Addr>,
        seed: u64,
    ) -> io::Result<Self> {
        let preempt_one_in = match config.preemption {
            Preemption::OneIn(calls) => Some(calls),
            Preemption::Never | Preemption::Seeded => None,
        };
        Ok(Self {
            id,
            name: config.name.clone(),
            hostname: config.hostname.clone(),
            address: config.address,
            software: config.software,
            now: Time(0),
            cpu_time: Duration::ZERO,
            clock: Clock::CORRECT,
            is_paused: false,
            processes: BTreeMap::new(),
            threads: BTreeMap::new(),
            scheduler: Scheduler::new(stream(seed, Purpose::Scheduling(id)), config.preemption),
            stalls: Stalls::new(stream(seed, Purpose::Stalls(id)), preempt_one_in),
            futexes: FutexQueue::default(),
            segments: Segments::default(),
            timers: Timers::default(),
            network: Stack::new(id, addresses)?,
            disk: None,
            entropy: stream(seed, Purpose::Entropy(id)),
            flags_version: FlagsVersion::default(),
            watched: BTreeSet::new(),
            devices: Devices::default(),
            file_times: FileTimes::default(),
            layer_inodes: LayerInodes::default(),
            has_fifos: false,
            init_priority: Priority::default(),
            power_losses: 0,
            vdso: Vdso::new()?,
            namespaces: Namespaces::create(&config.hostname, config.address, config.software)?,
            last_id: ThreadId::FIRST,
            settings: Vec::new(),
            watched_events: 0,
            watches_accesses: false,
            unwatched: Vec::new(),
            uncopied: None,
            image: None,
            last_inodes: BTreeMap::new(),
            buffer: Buffer::default(),
            revocations: 0,
            machine_devices: MachineDevices::default(),
            first_role: Role::Ordinary,
            boot: None,
            steps_since_idle: 0,
            shortcuts: Shortcuts::default(),
            unpaused_rounds: UnpausedRounds::default(),
            last_thread: ThreadId::FIRST,
            stall: None,
        })
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.scheduler.reseed(stream(seed, Purpose::Scheduling(self.id)));
        self.stalls.reseed(stream(seed, Purpose::Stalls(self.id)));
        self.entropy = stream(seed, Purpose::Entropy(self.id));
        self.unpaused_rounds = UnpausedRounds::draw(stream(seed, Purpose::IdleLoops(self.id)));
    }

    pub(crate) const fn is_running(&self) -> bool {
        self.boot.is_some()
    }

    pub(crate) fn start(&mut self, program: Program<'_>, shared: &mut Shared) -> Result<(), Error> {
        assert!(!self.is_running(), "a host runs one first program at a time");
        self.first_role = program.role;
        let (boot, tracee) = launch::start(&self.namespaces, self.vdso.file(), program)?;
        self.boot = Some(boot);
        let mut thread = Thread::new(ThreadId::FIRST, ProcessId::FIRST, tracee);
        self.processes.insert(ProcessId::FIRST, Process::first(thread.tracee.tid())?);
        self.devices = Devices::of(thread.tracee.tid())?;
        // Its other file systems are new.
        let lasting = self.namespaces.lasting_devices()?;
        self.file_times.keep_only(&[&lasting[..], &[LAYER_DEVICE]].concat());
        self.last_inodes.retain(|device, _| lasting.contains(device));
        self.segments = Segments::default();
        self.unwatched.clear();
        self.settings.clear();
        self.watched_events = 0;
        self.watches_accesses = false;
        self.uncopied = None;
        self.image = None;
        self.stall = None;
        self.shortcuts = Shortcuts::default();
        let prepared = Step::new(self, &mut thread, shared).prepare_first_program();
        let prepared = prepared.map_err(|error| self.explain(error, &thread));
        self.add_thread(thread);
        self.scheduler.delay_start(ThreadId::FIRST, self.now);
        prepared
    }

    pub(crate) const fn readings(&self) -> Readings {
        Readings { now: self.now, clock: self.clock, cpu_time: self.cpu_time }
    }

    pub(crate) fn set_clock(&mut self, shift: Shift) {
        let before = self.clock.time_of_day(self.now);
        self.clock.set(self.now, shift);
        if let Some(disk) = &mut self.disk {
            disk.set_clock(self.clock);
        }
        if self.clock.time_of_day(self.now) != before {
            self.timers.note_clock_step();
            // The next read of a timerfd may have to fail.
            self.end_buffering();
        }
        self.timers.check_all_at(self.now);
        for thread in self.threads.values().filter(|thread| thread.progress.clock_deadline.is_some()) {
            self.scheduler.wake(thread.id);
        }
    }

    /// Some calls end after their process was stopped, even without a signal handler (signal(7)).
    pub(crate) fn interrupt_waits(&mut self, is_stopped: impl Fn(ProcessId) -> bool) {
        for thread in self.threads.values_mut().filter(|thread| is_stopped(thread.process)) {
            let is_waiting = self.scheduler.deadline_of(thread.id).is_some();
            if is_waiting && thread.progress.after_stop == AfterStop::Ends {
                thread.progress.after_stop = AfterStop::WasStopped;
                self.scheduler.wake(thread.id);
            }
        }
    }

    /// When it has something to do next.
    pub(crate) fn next_time(&self) -> Time {
        if self.is_paused {
            Time::NEVER
        } else if self.scheduler.has_work() {
            self.now
        } else {
            self.scheduler.next_deadline().min(self.timers.next_due()).max(self.now)
        }
    }

    /// Wakes the threads whose time has come, and lets one thread make a step.
    pub(crate) fn step(&mut self, shared: &mut Shared) -> Result<(), Error> {
        self.image = None;
        self.scheduler.wake_due(self.now);
        if self.timers.next_due() <= self.now {
            self.fire_timers()?;
        }
        if let Some(id) = self.scheduler.choose(self.now)? {
            self.run(id, shared)?;
        }
        if let Some(scheduler::Stall { thread: id, length, site }) = self.scheduler.stall.take()
            && shared.trace.is_listing(self.now)
            && let Some(thread) = self.threads.get(&id)
        {
            let how = site.map_or_else(|| "stalled".to_owned(), |site| format!("preempted at {site}"));
            let thread = format!("{} {} {}", self.name, id.0, procfs::name(thread.tracee.tid()));
            shared.trace.list(self.now, thread, &format!("{how} for {} us", length.as_micros()))?;
        }
        if !self.scheduler.has_runnable() {
            self.steps_since_idle = 0;
            self.scheduler.poll_descriptors()?;
        }
        Ok(())
    }

    /// Stalls the thread of the last step. Returns its name, unless it has ended.
    pub(crate) fn stall_last_thread(&mut self, duration: Duration) -> Option<String> {
        let thread = self.threads.get(&self.last_thread)?;
        self.stall = Some(Stall { thread: thread.id, until: self.now + duration });
        let name = procfs::name(thread.tracee.tid());
        self.wake_monitor(thread.process);
        Some(name)
    }

    fn run(&mut self, id: ThreadId, shared: &mut Shared) -> Result<(), Error> {
        if let Some(Stall { thread, until }) = self.stall
            && thread == id
            && self.now < until
        {
            self.scheduler.park(id, Wait::until(until));
            return Ok(());
        }
        let mut thread = self.threads.remove(&id).expect("the scheduler knows only threads that exist");
        if self.processes[&thread.process].is_stopped || thread.stall.is_some() {
            self.scheduler.park(id, Wait::FOREVER);
            self.threads.insert(id, thread);
            return Ok(());
        }
        self.shortcuts.advance(self.now, shared.full_speed);
        self.network.set_idle_loops(if self.shortcuts.are_allowed() {
            shared.idle_loops
        } else {
            IdleLoops::Simulated
        });
        if let Some(pause) = self.pause_of_idle_loop(&mut thread, shared.idle_loops) {
            shared.last_shortcut = Some(self.now + pause);
            self.skip_rounds(&thread, pause);
            self.threads.insert(id, thread);
            return Ok(());
        }
        self.last_thread = id;
        self.steps_since_idle += 1;
        self.spend_call();
        if self.has_slow_steps() {
            shared.last_shortcut = Some(self.now);
        }
        shared.profiler.begin_step();
        let stepped = Step::new(self, &mut thread, shared).run();
        shared.profiler.end_step(thread.program);
        let stepped = stepped.and_then(|exit| self.check_async_sockets().map(|()| exit));
        let stepped = stepped.map_err(|error| self.explain(error, &thread));
        // An `execve` may have changed it.
        let id = thread.id;
        self.threads.insert(id, thread);
        if let Some(exit) = stepped? {
            self.finish_exit(id, exit, shared);
        }
        if let Some(disk) = &mut self.disk {
            disk.catch_up(self.now)?;
        }
        if self.network.has_activity() {
            self.scheduler.changes.note(Change::SocketsAndEpoll);
        }
        Ok(self.network.collect(self.now)?)
    }

    fn pause_of_idle_loop(&mut self, thread: &mut Thread, idle_loops: IdleLoops) -> Option<Duration> {
        let Thread { polling, tracee, .. } = thread;
        let pause = match idle_loops {
            IdleLoops::Simulated => None,
            IdleLoops::Skipped => {
                polling.take_pause(tracee.pending_call()).or_else(|| polling.take_pause_at_end_of_stream())
            }
        }?;
        if !self.shortcuts.are_allowed() {
            self.shortcuts.note_idle_round();
            return None;
        }
        let is_left_out = self.unpaused_rounds.leaves_out_pause();
        (!is_left_out).then_some(pause)
    }

    /// Parks a thread that would have gone round its idle loop all the time.
    fn skip_rounds(&mut self, thread: &Thread, pause: Duration) {
        self.scheduler.park(thread.id, Wait::until(self.now + pause));
        self.cpu_time += pause;
        self.shortcuts.note_cpu_time(pause);
        if thread.polling.keeps_reading_clock() {
            self.shortcuts.note_clock_reads(pause);
        }
    }

    fn has_slow_steps(&self) -> bool {
        BUSY_STEPS <= self.steps_since_idle && self.shortcuts.are_allowed()
    }

    pub(crate) const fn descriptors_version(&self) -> DescriptorsVersion {
        DescriptorsVersion {
            revocations: self.revocations,
            connection_failures: self.network.broken_connections(),
        }
    }

    /// The inode that stands for a file throughout the run. A power loss gives it a new one in the storage.
    pub(crate) fn identity(&self, inode: Inode) -> Inode {
        self.disk.as_ref().and_then(|disk| disk.first_inode(inode)).unwrap_or(inode)
    }

    fn spend_call(&mut self) {
        self.stalls.note_call();
        self.spend(if self.has_slow_steps() { BUSY_STEP_TIME } else { STEP_TIME });
    }

    pub(crate) fn spend(&mut self, time: Duration) {
        self.now += time;
        self.cpu_time += time;
        self.shortcuts.note_cpu_time(time);
    }

    fn add_thread(&mut self, thread: Box<Thread>) {
        self.last_id = thread.id;
        self.scheduler.add(thread.id);
        self.threads.insert(thread.id, thread);
    }

    fn explain(&self, error: StepError, thread: &Thread) -> Error {
        match error {
            StepError::Obstacle(obstacle) => Error::Program {
                host: self.name.clone(),
                program: procfs::name(thread.tracee.tid()),
                obstacle,
            },
            StepError::Interrupted => Error::Interrupted,
            StepError::Errno(errno) => Error::Io(errno.into()),
            StepError::Io(error) => {
                Error::Io(io::Error::new(error.kind(), format!("on {}: {error}", self.name)))
            }
        }
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.kill();
    }
}
