//! What the owner of a simulation can do inside the programs under test.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use super::Simulation;
use nemesis_policy::fault::FunctionName;

use crate::time::Time;
use crate::{Availability, Binaries, FullSpeed, HostId, IdleLoops, Site, StallId, StalledThread};

impl Simulation {
    /// Only the programs that are started with this environment variable are under test, and those that they start.
    pub const fn test_programs_with(&mut self, variable: &'static str) {
        self.shared.variable_under_test = Some(variable);
    }

    /// Go programs under test see so many CPUs. Their threads still take turns.
    ///
    /// Returns false, and changes nothing, if one of them has seen another number already.
    pub const fn set_cpus_of_go(&mut self, cpus: u8) -> bool {
        if !self.shared.has_go_counted_cpus {
            self.shared.cpus_of_go = cpus;
        }
        self.shared.cpus_of_go == cpus
    }

    /// The programs and libraries that have been parsed. A new simulation starts sooner if it gets those of an earlier one.
    pub const fn binaries(&mut self) -> &mut Binaries {
        &mut self.shared.binaries
    }

    /// It is [`IdleLoops::Simulated`] by default.
    pub const fn set_idle_loops(&mut self, idle_loops: IdleLoops) {
        self.shared.idle_loops = idle_loops;
        self.network.storms.idle_loops = idle_loops;
    }

    pub const fn set_full_speed(&mut self, full_speed: Option<FullSpeed>) {
        self.shared.full_speed = full_speed;
        self.network.storms.full_speed = full_speed;
    }

    pub const fn full_speed(&self) -> Option<FullSpeed> {
        self.shared.full_speed
    }

    /// When a shortcut has last made something take longer than it would have.
    pub fn last_shortcut(&self) -> Option<Duration> {
        let redials = self.hosts.iter().map(|host| host.network.last_held_syn());
        redials
            .chain([self.shared.last_shortcut, self.network.storms.last_delay])
            .max()?
            .map(Time::since_start)
    }

    /// Tells whether the users of the programs have been waiting in vain. Messages that never pause are then taken for a storm even if
    /// each one is new.
    pub const fn note_availability(&mut self, availability: Availability) {
        self.network.storms.availability = availability;
    }

    /// The programs under test that start from now on note the functions that they enter in `directory`, for [`binaries::coverage`].
    pub fn measure_coverage(&mut self, directory: PathBuf) {
        self.shared.coverage.directory = Some(directory);
    }

    /// Notes for the coverage that the programs which run now are servers.
    pub fn note_servers(&self) -> io::Result<()> {
        let mut processes = self.hosts.iter().flat_map(|host| host.processes.values());
        processes.try_for_each(|process| self.shared.coverage.note_server(&process.code))
    }

    /// Whether a program under test that runs on the host has code in which a thread can be stalled.
    pub fn can_stall(&mut self, host: HostId) -> io::Result<bool> {
        let host = &mut self.hosts[usize::from(host.0)];
        for thread in host.threads.values() {
            let process = host.processes.get_mut(&thread.process).expect("a thread belongs to a process");
            let has_sites = process.code.has_sites(thread.tracee.tid(), &mut self.shared.binaries)?;
            if has_sites || process.jvm.as_ref().is_some_and(|jvm| jvm.has_sites()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Stalls the next thread of a host that reaches `site`, or else one at a site that `seed` chooses among those that run. That causes
    /// [`Event::Stalled`](crate::Event::Stalled). The other threads go on. The request outlasts a restart of the host.
    pub fn request_stall(&mut self, host: HostId, id: StallId, site: Option<Site>, seed: u64) {
        self.host_at_present(host).stalls.request(id, site, seed);
    }

    /// The same for a site that `seed` chooses in a `function` of the program, or of the library or class `file`.
    pub fn request_stall_in(
        &mut self,
        host: HostId,
        id: StallId,
        file: &str,
        function: FunctionName,
        seed: u64,
    ) {
        self.host_at_present(host).stalls.request_in(id, file, function, seed);
    }

    /// The thread that a request has stalled, if it has. It may have been killed since.
    pub fn stalled_thread(&self, host: HostId, id: StallId) -> Option<&StalledThread> {
        self.host(host).stalls.begun(id)
    }

    /// Lets that thread go on, or withdraws the request.
    pub fn end_stall(&mut self, host: HostId, id: StallId) {
        self.host_at_present(host).end_stall(id);
    }
}
