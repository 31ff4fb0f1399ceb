//! The hosts of a simulation, the network between them, and the loop that runs them.

mod code;
mod debug;
mod fork;
mod recording;

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::Ipv4Addr;
use std::ops::Range;
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use disks::{Evidence, Filter, PowerCut, Volume};
use nemesis_policy::clock::Shift;
use nemesis_policy::disk::{Failure, FileSystem, Loss};
use nix::sys::resource::{Resource, getrlimit, setrlimit};

use crate::calls::signals::Recipients;
use crate::code::coverage::Coverage;
use crate::code::files::Binaries;
use crate::cpu::Pin;
use crate::descriptor::Inode;
use crate::disk::Disk;
use crate::host::{Host, Shared};
use crate::inputs::Inputs;
use crate::net::{Capture, LATENCY_MIN, Network, Packet};
use crate::outputs::{Effect, Output, digest};
use crate::profile::Profiler;
use crate::readiness::Change;
use crate::spin::Detector;
use crate::sys::Ticker;
use crate::time::Time;
use crate::trace::Trace;
use crate::tracee::WATCHDOG_PERIOD;
use crate::watch::stacks;
use crate::{
    CallLog, Error, Event, HostConfig, HostId, IdleLoops, Input, LinkConditions, LinkProbe, Obstacle,
    Profile, Program, Summary, Traffic,
};

pub use fork::{Forked, Surroundings};

/// How to set up a simulation.
#[derive(Debug, Clone)]
pub struct Config {
    pub seed: u64,
    pub hosts: Vec<HostConfig>,
    /// A thread that uses more CPU time than this between two system calls ends the simulation, unless it waits in a spin loop.
    pub spin_limit: Duration,
    /// Ends the simulation when it is set.
    pub interrupted: Arc<AtomicBool>,
}

/// Hosts that run programs in virtual time. Dropping it kills all programs, and so does the death of this process.
///
/// It belongs to the thread that created it, which is the tracer of the programs and is pinned to one CPU meanwhile. No other thread
/// may start a process meanwhile: until its `execve`, that process would keep the programs' sockets and pipes open.
pub struct Simulation {
    now: Time,
    hosts: Vec<Host>,
    network: Network,
    shared: Shared,
    capture: Option<Capture>,
    /// Data between these causes [`Event::Sent`].
    watched_senders: BTreeSet<HostId>,
    /// Replies to these cause [`Event::Replied`].
    watched_callers: BTreeSet<HostId>,
    interrupted: Arc<AtomicBool>,
    watchdog: Ticker,
    /// `None` after a fork, until programs run again.
    pin: Option<Pin>,
}

impl Drop for Simulation {
    /// All hosts remove their watches before any host closes an instance of [inotify](crate::inotify).
    fn drop(&mut self) {
        for host in &mut self.hosts {
            host.disk.iter().for_each(Disk::stop_watching);
            host.kill();
        }
    }
}

impl Simulation {
    /// Creates the hosts, on which nothing runs yet.
    pub fn new(config: &Config) -> io::Result<Self> {
        // The simulation has a copy of most descriptors that its programs have.
        let (_, descriptors_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
        setrlimit(Resource::RLIMIT_NOFILE, descriptors_max, descriptors_max)?;
        let pin = Pin::new()?;
        let count = u16::try_from(config.hosts.len()).map_err(io::Error::other)?;
        let addresses = Vec::from_iter(config.hosts.iter().map(|host| host.address));
        let host = |(id, host)| Host::new(HostId(id), host, addresses.clone(), config.seed);
        Ok(Self {
            now: Time(0),
            hosts: (0..).zip(&config.hosts).map(host).collect::<io::Result<_>>()?,
            network: Network::new(count, config.seed),
            shared: Shared {
                trace: Trace::new(),
                inputs: Inputs::default(),
                hardware_rng: crate::hardware_rng::Sites::default(),
                shared_inodes: crate::root_inodes::SharedInodes::default(),
                events: Vec::new(),
                file_filter: None,
                spins: Detector::new(config.spin_limit, Arc::clone(&config.interrupted)),
                profiler: Profiler::new(),
                binaries: Binaries::new(),
                coverage: Coverage::default(),
                function_log: None,
                call_watch: None,
                outputs: None,
                variable_under_test: None,
                cpus_of_go: 1,
                has_go_counted_cpus: false,
                idle_loops: IdleLoops::Simulated,
                full_speed: None,
                last_shortcut: None,
            },
            capture: None,
            watched_senders: BTreeSet::new(),
            watched_callers: BTreeSet::new(),
            interrupted: Arc::clone(&config.interrupted),
            watchdog: Ticker::new()?,
            pin: Some(pin),
        })
    }

    /// The virtual time since the start.
    pub const fn now(&self) -> Duration {
        self.now.since_start()
    }

    /// Runs the programs until the time `until`, or until something happens. Returns what has happened.
    pub fn run_until(&mut self, until: Duration) -> Result<Vec<Event>, Error> {
        self.pin()?;
        self.watchdog.set_period(WATCHDOG_PERIOD)?;
        let result = self.run_hosts(Time::at(until));
        self.watchdog.set_period(Duration::ZERO)?;
        result.map(|()| std::mem::take(&mut self.shared.events))
    }

    /// From now on, threads, links and random bytes follow `seed`. What programs have drawn already stays.
    pub fn reseed(&mut self, seed: u64) {
        self.hosts.iter_mut().for_each(|host| host.reseed(seed));
        self.network.reseed(seed);
    }

    /// A path of a host's storage, for this process. The storage outlives the host's programs.
    pub fn storage(&self, host: HostId) -> PathBuf {
        self.host(host).namespaces.storage()
    }

    /// Starts the first program of a host that does not run. The host ends with this program.
    pub fn start(&mut self, host: HostId, program: Program<'_>) -> Result<(), Error> {
        self.pin()?;
        self.check_all_connections();
        self.network.switch_on(self.now, host);
        self.host_at_present(host);
        self.hosts[usize::from(host.0)].start(program, &mut self.shared)
    }

    /// Whether the first program of a host has been started and has not ended.
    pub fn is_running(&self, host: HostId) -> bool {
        self.host(host).is_running()
    }

    /// Whether a host runs and is paused.
    pub fn is_paused(&self, host: HostId) -> bool {
        self.host(host).is_paused
    }

    /// Kills all programs of a host. Their connections are closed.
    pub fn kill(&mut self, host: HostId) -> io::Result<()> {
        let killed = self.host_at_present(host);
        killed.kill();
        killed.network.collect(killed.now)?;
        self.send_packets(host);
        Ok(())
    }

    /// Sends SIGTERM to all programs of a host, or to the first.
    pub fn terminate(&mut self, host: HostId, recipients: Recipients) -> io::Result<()> {
        self.host_at_present(host).terminate(recipients)
    }

    /// The programs of a host make no step until it is resumed. It still accepts connections and bytes, as a kernel does.
    pub fn pause(&mut self, host: HostId) {
        let host = self.host_at_present(host);
        host.is_paused = host.is_running();
        host.interrupt_waits(|_| true);
    }

    /// Ends a pause.
    pub fn resume(&mut self, host: HostId) {
        self.host_at_present(host).is_paused = false;
    }

    pub fn set_clock(&mut self, host: HostId, shift: Shift) {
        self.host_at_present(host).set_clock(shift);
    }

    /// How the clock of a host was set last.
    pub fn clock(&self, host: HostId) -> Shift {
        self.host(host).clock.shift()
    }

    /// The time of day that the programs of a host will read `later`, unless its clock is set before.
    pub fn read_clock(&self, host: HostId, later: Duration) -> Duration {
        self.host(host).clock.time_of_day(self.now + later)
    }

    /// Gives a host that does not run another address. Packets to its former address are lost from now on.
    pub fn set_address(&mut self, host: HostId, address: Ipv4Addr) -> io::Result<()> {
        let moved = self.host_at_present(host);
        moved.address = address;
        moved.namespaces.set_address(address)?;
        self.check_all_connections();
        self.hosts.iter_mut().for_each(|other| other.network.note_move(host, address));
        self.network.note_move(host);
        Ok(())
    }

    /// Adds to the time of every packet in one direction of a link. Probes do not count that as a fault.
    pub fn set_latency(&mut self, from: HostId, to: HostId, latency: Duration) {
        self.network.set_latency(from, to, latency);
    }

    /// The data that is `sent` in one direction of a link within that period of the simulation arrives only after its end.
    pub fn delay(&mut self, from: HostId, to: HostId, sent: Range<Duration>) {
        self.network.delay(from, to, Time(0) + sent.start..Time(0) + sent.end);
    }

    /// Cuts one direction of a link.
    pub fn cut(&mut self, from: HostId, to: HostId) {
        self.check_connections_of([from, to]);
        self.network.cut(from, to);
    }

    /// Ends a cut. TCP continues at once.
    pub fn heal(&mut self, from: HostId, to: HostId) {
        self.check_connections_of([from, to]);
        self.network.heal(self.now, from, to);
    }

    /// Whether a host has power. Without it, it neither sends nor receives.
    pub fn has_power(&self, host: HostId) -> bool {
        self.network.has_power(host)
    }

    /// Whether one direction of a link is cut.
    pub fn is_cut(&self, from: HostId, to: HostId) -> bool {
        self.network.is_cut(from, to)
    }

    /// Sets how one direction of a link treats packets.
    pub fn set_conditions(&mut self, from: HostId, to: HostId, conditions: LinkConditions) {
        self.check_connections_of([from, to]);
        self.network.set_conditions(self.now, from, to, conditions);
    }

    /// How one direction of a link treats packets.
    pub fn conditions(&self, from: HostId, to: HostId) -> LinkConditions {
        self.network.conditions(from, to)
    }

    /// Tests what one direction of a link does to datagrams. That does not change the run.
    pub fn probe_link(&self, from: HostId, to: HostId) -> LinkProbe {
        self.network.probe(self.now, from, to)
    }

    /// What has been sent in one direction of a link.
    pub fn traffic(&self, from: HostId, to: HostId) -> Traffic {
        self.network.traffic(from, to)
    }

    /// The same as one number, with the packets that carry no data.
    pub fn packets_sent(&self, from: HostId, to: HostId) -> u64 {
        self.network.packets_sent(from, to)
    }

    /// Puts these directories of a host's storage on a disk that can lose power and fail.
    pub fn add_disk(&mut self, host: HostId, directories: Vec<PathBuf>) -> io::Result<()> {
        self.host_at_present(host).disk = Some(Disk::new(directories)?);
        Ok(())
    }

    pub fn set_file_system(&mut self, file_system: FileSystem) {
        self.hosts
            .iter_mut()
            .filter_map(|host| host.disk.as_mut())
            .for_each(|disk| disk.set_file_system(file_system));
    }

    /// Makes everything on all disks durable.
    pub fn sync_disks(&mut self) -> io::Result<()> {
        self.hosts
            .iter_mut()
            .filter_map(|host| host.disk.as_mut())
            .try_for_each(|disk| disk.sync_all(self.now))
    }

    /// Kills the programs of a host, whose disk loses what was not synced. The host is silent until it is started again.
    ///
    /// # Errors
    /// When it has no disk, or its files cannot be written.
    /// If the disk has missed a change of its files, the error contains an [`Error::Program`].
    pub fn lose_power(&mut self, host: HostId, loss: Loss) -> io::Result<PowerCut> {
        let in_flight =
            self.host(host).threads.values().filter_map(|thread| thread.progress.on_disk.clone()).collect();
        self.check_all_connections();
        self.network.switch_off(self.now, host);
        self.kill(host)?;
        self.host_at_present(host).network.lose_power();
        self.host_at_present(host).power_losses += 1;
        let now = self.now;
        if let Some(change) = self.disk(host)?.missed_change(now)? {
            let host = self.host(host).name.clone();
            let obstacle = Obstacle::Unsupported(change);
            return Err(io::Error::other(Error::Program { host, program: "a program".to_owned(), obstacle }));
        }
        self.disk(host)?.lose_power(loss, in_flight)
    }

    /// Replaces everything that the disk of a host does wrong. The evidence is missing if a rollback or a truncation ends without effect.
    pub fn set_disk_failures(&mut self, host: HostId, failures: Vec<Failure>) -> io::Result<Evidence> {
        let now = self.now;
        // Reads may have to be corrupted.
        self.host_at_present(host).end_buffering();
        self.disk(host)?.set_failures(failures, now)
    }

    /// Tests whether the disk of a host fails like this.
    pub fn test_disk(&self, host: HostId, failure: Failure) -> Evidence {
        self.host(host).disk.as_ref().map_or(Evidence::Missing, |disk| disk.test(failure))
    }

    /// A number that grows whenever a failure of a host's disk makes a sync wait. `None` if the host has no disk.
    pub fn delayed_syncs(&self, host: HostId) -> Option<u64> {
        Some(self.host(host).disk.as_ref()?.delayed_syncs)
    }

    /// A cheap copy of the state of a host's disk.
    pub fn disk_volume(&self, host: HostId) -> Option<Volume> {
        self.host(host).disk.as_ref().map(Disk::volume)
    }

    /// What the disk of a host does wrong.
    pub fn disk_failures(&self, host: HostId) -> &[Failure] {
        self.host(host).disk.as_ref().map_or(&[], Disk::failures)
    }

    /// From now on, a write of the host's programs to this file or pipe causes [`Event::Wrote`].
    pub fn watch_writes(&mut self, host: HostId, file: impl AsFd) -> io::Result<()> {
        self.hosts[usize::from(host.0)].watched.insert(Inode::of(&rustix::fs::fstat(file)?));
        Ok(())
    }

    /// Replaces the filter that selects the operations on disks that cause [`Event::AboutTo`].
    pub fn watch_disks(&mut self, filter: Option<Box<dyn Filter>>) {
        self.shared.file_filter = filter;
    }

    /// Replaces the hosts that cause [`Event::Sent`] when one of them sends data to another.
    pub fn watch_sends(&mut self, hosts: BTreeSet<HostId>) {
        self.watched_senders = hosts;
    }

    /// Replaces the hosts that cause [`Event::Replied`] when another host sends them a reply.
    pub fn watch_replies(&mut self, callers: BTreeSet<HostId>) {
        self.watched_callers = callers;
    }

    /// The time until each timer or timeout of a host's programs is due.
    pub fn timers(&self, host: HostId) -> impl Iterator<Item = Duration> {
        self.host(host).deadlines().map(|due| due.since(self.now))
    }

    /// Stalls the thread of a host that has made the last step, such as the one that has caused an event. The other threads go on.
    /// Returns its name, unless it has ended.
    pub fn stall_thread(&mut self, host: HostId, duration: Duration) -> Option<String> {
        self.host_at_present(host).stall_last_thread(duration)
    }

    /// Tells a host that this process has read from or written to a pipe of its programs.
    pub fn notify(&mut self, host: HostId) -> io::Result<()> {
        let scheduler = &mut self.host_at_present(host).scheduler;
        scheduler.poll_after(Change::Local);
        scheduler.poll_descriptors()
    }

    /// Writes two bytes for each system call to `out`, for [`Self::compare_checksums`] of a later run.
    pub fn record_checksums(&mut self, out: Box<dyn Write>) {
        self.shared.trace.checksums = Some(out);
    }

    /// Compares each system call with that of an earlier run. [`Summary::divergence`] has the first that differs.
    pub fn compare_checksums(&mut self, earlier: Box<dyn Read>) {
        self.shared.trace.expected_checksums = Some(earlier);
    }

    /// Lists the system calls of a period.
    pub fn log_calls(&mut self, log: CallLog) {
        self.shared.trace.log = Some(log);
    }

    /// The files of the machine that programs have opened or tried to open.
    pub fn inputs(&self) -> Vec<Input> {
        self.shared.inputs.list()
    }

    /// What the programs have cost so far.
    pub fn profile(&self) -> Profile {
        self.shared.profiler.profile()
    }

    /// The CPU time of the programs that have not ended. See also [`cpu_time_of_ended_programs`](crate::cpu_time_of_ended_programs).
    pub fn cpu_time_of_running_programs(&self) -> Duration {
        self.hosts.iter().map(Host::cpu_time).sum()
    }

    /// Kills all programs, and completes the trace. The storage can still be read.
    pub fn finish(&mut self) -> io::Result<Summary> {
        self.note_servers()?;
        self.hosts.iter_mut().for_each(Host::kill);
        self.shared.trace.finish()
    }

    fn run_hosts(&mut self, until: Time) -> Result<(), Error> {
        while self.shared.events.is_empty() {
            if self.interrupted.load(Ordering::Relaxed) {
                return Err(Error::Interrupted);
            }
            let next = self.hosts.iter().map(|host| (self.next_time(host), host.id)).min();
            stacks::sample_before(
                next.map_or(until, |(time, _)| time.min(until)),
                &self.hosts,
                &mut self.shared,
            );
            let Some((time, host)) = next.filter(|(time, _)| *time < until) else {
                self.now = self.now.max(until);
                break;
            };
            // Nothing that another host does from `time` on can reach this one earlier.
            self.run_host(host, until.min(time + LATENCY_MIN))?;
        }
        Ok(())
    }

    /// Runs one host up to `horizon`, or until something happens.
    fn run_host(&mut self, id: HostId, horizon: Time) -> Result<(), Error> {
        loop {
            let time = self.next_time(self.host(id));
            if horizon <= time {
                return Ok(());
            }
            let host = &mut self.hosts[usize::from(id.0)];
            host.now = time;
            if self.network.next_arrival(id) <= time {
                while let Some((from, body)) = self.network.receive(time, id) {
                    if let Some(capture) = &mut self.capture
                        && !host.network.would_refuse(&body)
                    {
                        capture.note_arrival(time, &body);
                    }
                    if let Some(log) = &mut self.shared.function_log
                        && !body.payload().is_empty()
                    {
                        log.note_arrival(time, id);
                    }
                    host.network.receive(time, from, body)?;
                }
                host.network.collect(time)?;
                host.scheduler.poll_after(Change::SocketsAndEpoll);
                host.scheduler.poll_descriptors()?;
            } else if host.network.next_check() <= time {
                self.check_connections(id);
            } else {
                host.step(&mut self.shared)?;
                self.report_send(id);
                self.report_reply(id);
            }
            self.send_packets(id);
            if !self.shared.events.is_empty() {
                self.now = self.now.max(self.host(id).now);
                return Ok(());
            }
        }
    }

    fn next_time(&self, host: &Host) -> Time {
        let of_network = self.network.next_arrival(host.id).min(host.network.next_check());
        host.next_time().min(of_network.max(host.now))
    }

    /// Before a link changes, connections learn how it has been.
    fn check_connections_of(&mut self, hosts: impl IntoIterator<Item = HostId>) {
        for id in hosts {
            self.host_at_present(id);
            self.check_connections(id);
            self.send_packets(id);
        }
    }

    fn check_all_connections(&mut self) {
        self.check_connections_of((0..).map(HostId).take(self.hosts.len()));
    }

    fn check_connections(&mut self, id: HostId) {
        let host = &mut self.hosts[usize::from(id.0)];
        let failures = host.network.failures();
        host.network.check_connections(host.now, |other, endpoint| {
            other != HostId::NOWHERE
                && self.network.connects(id, other)
                && !self.network.is_silent(id, other, endpoint)
        });
        if failures < host.network.failures() {
            host.scheduler.poll_after(Change::Local);
        }
    }

    fn report_send(&mut self, id: HostId) {
        let is_watched = |packet: &Packet| {
            packet.to != id && self.watched_senders.contains(&packet.to) && !packet.body.payload().is_empty()
        };
        if self.watched_senders.contains(&id) && self.host(id).network.outbox.iter().any(is_watched) {
            self.shared.events.push(Event::Sent { host: id });
        }
    }

    fn report_reply(&mut self, id: HostId) {
        let host = &mut self.hosts[usize::from(id.0)];
        let Some(reply) = host.network.outbox.iter().find(|packet| packet.to != id && packet.body.is_reply())
        else {
            return;
        };
        let follows_sync =
            host.disk.as_mut().is_some_and(|disk| std::mem::take(&mut disk.has_unreported_sync));
        if self.watched_callers.contains(&reply.to) {
            self.shared.events.push(Event::Replied { caller: reply.to, follows_sync });
        }
    }

    fn send_packets(&mut self, id: HostId) {
        let host = &mut self.hosts[usize::from(id.0)];
        for packet in host.network.outbox.drain(..).filter(|packet| packet.to != HostId::NOWHERE) {
            self.shared.trace.add_bytes(packet.body.payload());
            if let Some(capture) = &mut self.capture {
                capture.note_departure(host.now, id, &packet);
            }
            if packet.to != id
                && let Some(outputs) = &mut self.shared.outputs
            {
                let send = Effect::Send { to: packet.to, digest: digest(packet.body.payload()) };
                outputs.push(Output::new(host.now, id, send));
            }
            self.network.send(host.now, id, packet);
        }
        for (remote, endpoint) in
            host.network.abandoned.drain(..).filter(|(remote, _)| *remote != HostId::NOWHERE)
        {
            self.network.withdraw(id, remote, endpoint);
        }
        for (remote, endpoint) in
            host.network.orphaned.drain(..).filter(|(remote, _)| *remote != HostId::NOWHERE)
        {
            self.network.note_close(host.now, id, remote, endpoint);
        }
    }

    fn host(&self, id: HostId) -> &Host {
        &self.hosts[usize::from(id.0)]
    }

    /// The host, for its owner to change. If it was idle, it has not followed the time.
    fn host_at_present(&mut self, id: HostId) -> &mut Host {
        let host = &mut self.hosts[usize::from(id.0)];
        host.now = host.now.max(self.now);
        host.scheduler.changes.note(Change::Local);
        host
    }

    fn disk(&mut self, id: HostId) -> io::Result<&mut Disk> {
        let host = self.host_at_present(id);
        host.disk.as_mut().ok_or_else(|| io::Error::other(format!("{} has no disk that can fail", host.name)))
    }
}
