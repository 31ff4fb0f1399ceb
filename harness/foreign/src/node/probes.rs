//! All probes of a node: which of them run when, and the events that they cause.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

use rustix::event::PollFd;

use super::launcher::Launcher;
use super::output::shortened;
use super::probe::{Method, Pace, Prober, Reply, Requester, Shell};
use super::query::Query;
use super::wakeup::Woken;
use crate::event::{Event, EventLog};
use crate::manifest::{Check, CommandLine, Probe, Request, Service, Time, ValueProbe};
use crate::template::Template;

/// Time limit for one run of a probe of `ready`, `primary` or `values`.
const TIME_MAX: Duration = Duration::from_secs(5);

const READY_INTERVAL: Duration = Duration::from_millis(100);
const READY: Pace = Pace::steady(READY_INTERVAL, TIME_MAX);
const PRIMARY: Pace = Pace::steady(Duration::from_millis(300), TIME_MAX);

/// The longest interval of a health check after a restart. The data is initialised by then, and the next fault may wait for the node.
const RESTART_INTERVAL: Duration = Duration::from_millis(500);

/// Time between two attempts of `setup`.
const SETUP_INTERVAL: Duration = Duration::from_millis(250);

/// The file in a node's home that says that `setup` has succeeded.
const SETUP_DONE: &str = "setup.done";

/// The same for the node's first start, if that is probed in another way than later ones.
const READY_DONE: &str = "ready.done";

/// The most ports that are probed.
const PORTS_MAX: usize = 8;

/// The same for the end of `version`.
const VERSION_DONE: &str = "version.done";

/// The directory in a node's home with the last output of each probe of `values`.
const VALUES: &str = "values";

pub(super) struct Probes<'a> {
    /// Runs until it has succeeded once, before `ready`.
    setup: Option<Prober>,
    /// Run until one has succeeded.
    ready: Vec<Prober>,
    /// When the node counts as ready although they fail. A port in a Compose file may have no server.
    ports_deadline: Option<Instant>,
    /// `None` if all starts are probed alike.
    ready_done: Option<PathBuf>,
    /// Runs once the node is ready.
    primary: Option<Prober>,
    /// Run once the node is ready. A server that is still starting may show values that it has not loaded yet.
    queries: Vec<Query<'a>>,
    /// Runs until it has ended once, so not after a restart.
    version: Option<Prober>,
    /// Whether the event log says that the node is ready.
    is_ready: bool,
    setup_done: PathBuf,
    version_done: PathBuf,
}

/// Whether a program that speaks a protocol has answered its first message, and whether a job has succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Handshake {
    Pending,
    Done,
}

/// The node on which probes run.
pub(super) struct Context<'a> {
    pub(super) template: &'a Template,
    pub(super) launcher: &'a Launcher<'a>,
    /// Its home, writable.
    pub(super) records: &'a Path,
    /// The first node of a service sets the cluster up, and records the version.
    pub(super) is_first: bool,
    /// The time limit of `setup`.
    pub(super) starts_within: Duration,
}

impl<'a> Probes<'a> {
    pub(super) fn new(service: &'a Service, context: &Context<'_>) -> io::Result<Self> {
        let on_first = |command: Option<&CommandLine>, log: &str, pace| {
            let shell = context.shell(command?, &context.records.join(log));
            context.is_first.then(|| Prober::new(Box::new(shell), None, pace))
        };
        let check = |check: Option<&Check>, log: &str, pace: Pace| {
            check.map(|check| context.check(check, log, pace.slowing())).transpose()
        };
        let setup_done = context.records.join(SETUP_DONE);
        let setup = if setup_done.exists() { None } else { service.setup.as_ref() };
        let version_done = context.records.join(VERSION_DONE);
        let version = if version_done.exists() { None } else { service.version.as_ref() };
        let queries = service.value_probes().zip(1..).map(|(values, number)| context.query(values, number));
        let interval = service.healthcheck.settings().and_then(|settings| settings.interval);
        let ready_done =
            (interval.is_some() || service.ports.is_some()).then(|| context.records.join(READY_DONE));
        let is_first_start = ready_done.as_ref().is_some_and(|done| !done.exists());
        let health_check = || {
            context.health_check(
                interval.map(|Time(it)| if is_first_start { it } else { it.min(RESTART_INTERVAL) }),
            )
        };
        let mut ready =
            Vec::from_iter(check(service.ready.as_ref(), "ready.log", READY)?.or_else(health_check));
        let mut ports_deadline = None;
        if ready.is_empty() && is_first_start {
            ready = context.ports()?;
            ports_deadline = Some(Instant::now() + context.starts_within / 2);
        }
        Ok(Self {
            setup: on_first(setup, "setup.log", Pace::steady(SETUP_INTERVAL, context.starts_within)),
            ready,
            ports_deadline,
            ready_done,
            primary: check(service.primary_check(), "primary.log", PRIMARY)?,
            queries: queries.collect::<io::Result<_>>()?,
            version: on_first(version, "version.log", READY),
            is_ready: false,
            setup_done,
            version_done,
        })
    }

    /// Begins or continues the probes whose turn it is, and logs what they show. A node without `setup` and `ready` is ready as soon as
    /// its `handshake` is done.
    pub(super) fn poll(&mut self, woken: &Woken, handshake: Handshake, log: &mut EventLog) -> io::Result<()> {
        if woken.written.logs {
            self.ready.iter_mut().chain(&mut self.primary).for_each(Prober::reset_interval);
            self.queries.iter_mut().for_each(|query| query.prober.reset_interval());
        }
        self.note_version(woken, log)?;
        if !self.is_ready {
            self.is_ready = self.has_become_ready(woken, handshake, log)?;
            if !self.is_ready {
                return Ok(());
            }
            self.ready_done.iter().try_for_each(|done| fs::write(done, ""))?;
            log.write(Event::Ready)?;
        }
        if let Some(primary) = &mut self.primary
            && let Some(is_primary) = primary.poll(woken)?
        {
            log.write_changes([if is_primary { Event::BecamePrimary } else { Event::LostPrimary }])?;
        }
        log.write_changes(self.queries.iter_mut().flat_map(|query| query.poll(woken)))
    }

    pub(super) const fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Ends the probes of `values`.
    pub(super) fn end_queries(&mut self) {
        self.queries.clear();
    }

    /// Ends all probes, because there is no server any more.
    pub(super) fn end(&mut self) {
        self.setup = None;
        self.ready.clear();
        self.primary = None;
        self.end_queries();
    }

    /// When they must be polled again, unless something happens before.
    pub(super) fn due(&self) -> Option<Instant> {
        self.active().map(Prober::due).min()
    }

    pub(super) fn sockets(&self) -> Vec<PollFd<'_>> {
        self.active().filter_map(Prober::socket).collect()
    }

    fn active(&self) -> impl Iterator<Item = &Prober> {
        let probers: Vec<&Prober> = if self.is_ready {
            self.primary.iter().chain(self.queries.iter().map(|query| &query.prober)).collect()
        } else if let Some(setup) = &self.setup {
            vec![setup]
        } else {
            self.ready.iter().collect()
        };
        probers.into_iter().chain(&self.version)
    }

    fn has_become_ready(
        &mut self,
        woken: &Woken,
        handshake: Handshake,
        log: &mut EventLog,
    ) -> io::Result<bool> {
        if self.setup.is_none() && self.ready.is_empty() {
            return Ok(handshake == Handshake::Done);
        }
        if let Some(setup) = &mut self.setup {
            if setup.poll(woken)? != Some(true) {
                return Ok(false);
            }
            self.setup = None;
            fs::write(&self.setup_done, "")?;
        }
        for ready in &mut self.ready {
            let result = ready.poll(woken)?;
            if result == Some(true) {
                self.ready.clear();
                return Ok(true);
            }
        }
        if !self.ready.is_empty() && self.ports_deadline.is_some_and(|deadline| deadline <= Instant::now()) {
            self.ready.clear();
            let warning = "it accepted no connection on its ports; give it a health check, or `ready`";
            log.write(Event::Warning(warning.to_owned()))?;
        }
        Ok(self.ready.is_empty())
    }

    /// Logs the first line that the version command prints.
    fn note_version(&mut self, woken: &Woken, log: &mut EventLog) -> io::Result<()> {
        let Some(version) = &mut self.version else { return Ok(()) };
        if version.poll(woken)?.is_none() {
            return Ok(());
        }
        let printed = version.output()?;
        self.version = None;
        let printed = String::from_utf8_lossy(&printed);
        let line = printed.lines().map(str::trim).find(|line| !line.is_empty());
        line.map_or(Ok(()), |line| log.write(Event::Version(shortened(line))))?;
        fs::write(&self.version_done, "")
    }
}

impl Context<'_> {
    fn check(&self, check: &Check, log: &str, pace: Pace) -> io::Result<Prober> {
        let log = self.records.join(log);
        let pattern = check.pattern_on(self.template).map_err(io::Error::other)?;
        let method: Box<dyn Method> = match &check.probe {
            Probe::Command(command) => Box::new(self.shell(command, &log)),
            Probe::Request(request) => {
                Box::new(self.requester(request, pattern.clone().map_or(Reply::None, Reply::Until), &log)?)
            }
        };
        Ok(Prober::new(method, pattern, pace))
    }

    /// With an `interval`, it runs as in Docker.
    fn health_check(&self, interval: Option<Duration>) -> Option<Prober> {
        let (command, timeout) = self.launcher.health_check()?;
        let shell = Box::new(Shell::new(command, &self.records.join("ready.log")));
        Some(match interval {
            Some(interval) => Prober::new(shell, None, Pace::steady(interval, timeout)).delayed(),
            None => Prober::new(shell, None, Pace::steady(READY_INTERVAL, timeout).slowing()),
        })
    }

    fn ports(&self) -> io::Result<Vec<Prober>> {
        let connect = |port: u16| {
            let probe = Probe::Request(Request::Tcp { address: format!("{{ip}}:{port}"), send: None });
            self.check(&Check { probe, pattern: None }, "ready.log", READY.slowing())
        };
        self.launcher.ports().into_iter().take(PORTS_MAX).map(connect).collect()
    }

    fn query<'a>(&self, values: &'a ValueProbe, number: usize) -> io::Result<Query<'a>> {
        fs::create_dir_all(self.records.join(VALUES))?;
        let log = self.records.join(VALUES).join(format!("{number}.log"));
        let method: Box<dyn Method> = match &values.probe {
            Probe::Command(command) => Box::new(self.shell(command, &log).with_new_files()),
            Probe::Request(request) => {
                Box::new(self.requester(request, Reply::LinesUntil(values.pattern.clone()), &log)?)
            }
        };
        let pace = Pace::steady(values.every.0, TIME_MAX).slowing();
        Ok(Query::new(Prober::new(method, None, pace), number, &values.pattern))
    }

    fn shell(&self, command: &CommandLine, log: &Path) -> Shell {
        Shell::new(self.launcher.command(command), log)
    }

    fn requester(&self, request: &Request, over_tcp: Reply, log: &Path) -> io::Result<Requester> {
        let reply = match request {
            Request::Tcp { .. } => over_tcp,
            Request::Http { .. } => Reply::Http,
        };
        Requester::new(request.prepare(self.template).map_err(io::Error::other)?, reply, log)
    }
}
