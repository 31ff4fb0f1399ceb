//! Runs one node of an external system: starts its server and writes an event log about it.
//!
//! This process belongs to the node: it is paused and killed with the server, and has the server's network. A server that moves into the
//! background still belongs to the node, which ends with its last process.
#![expect(clippy::disallowed_methods, reason = "it watches real processes, with a clock")]

pub(crate) mod assertions;
pub(crate) mod output;
mod probe;
mod query;
mod wakeup;

use std::fs;
use std::io;
#[cfg(feature = "maelstrom")]
use std::io::Write;
use std::os::unix::fs::{chown, symlink};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use contract::NodeConfig;
use nemesis::lab::private_mount;
use nix::unistd::User;
use replication::NodeId;
use signal_hook::consts::SIGTERM;

use self::assertions::Assertions;
use self::output::{Output, catch_up, shortened};
use self::probe::{Pace, Probe};
use self::query::Query;
use self::wakeup::POLL_INTERVAL;
use crate::event::{Event, EventLog};
#[cfg(feature = "maelstrom")]
use crate::maelstrom::relay::Relay;
#[cfg(feature = "maelstrom")]
use crate::manifest::Protocol;
use crate::template::Template;
use crate::{Manifest, Package, antithesis};
use contract::program_files::create_parent;

/// The longest time between two checks of a server that prints nothing.
const IDLE_TIME_MAX: Duration = Duration::from_millis(250);

/// Time limit for one run of `ready`, `primary` or a command of `values`.
const PROBE_TIME_MAX: Duration = Duration::from_secs(5);

const READY: Pace = Pace::steady(Duration::from_millis(100), PROBE_TIME_MAX);
const PRIMARY: Pace = Pace::steady(Duration::from_millis(300), PROBE_TIME_MAX);

/// Time between two attempts of `setup`.
const SETUP_INTERVAL: Duration = Duration::from_millis(250);

/// The file in a node's home that says that `setup` has succeeded.
const SETUP_DONE: &str = "setup.done";

/// The file in a node's home with the output of the manifest's version command.
const VERSION: &str = "version.log";

/// The exit code of a node whose program has broken its protocol: `EX_PROTOCOL` of `sysexits.h`.
#[cfg(feature = "maelstrom")]
const PROTOCOL_ERROR: u8 = 76;

/// Runs `node` until its last process ends. Returns the exit code of its command. The parent of its data directory is its home, with its
/// logs.
///
/// # Errors
/// When the manifest or a file cannot be read, or the command cannot be started.
pub fn run(manifest: &Path, node: NodeId, config: &NodeConfig) -> io::Result<u8> {
    let package = Package::load(manifest).map_err(io::Error::other)?;
    let manifest = &package.manifest;
    let data = &config.data;
    let home = data.parent().unwrap_or(data);
    // The servers can only read it.
    let records = private_mount()?.unwrap_or_else(|| home.to_owned());
    let named = without_quotes(home)?;
    let template = Template::new(manifest, node, &config.addresses)
        .with_paths(&named, &named.join(data.file_name().unwrap_or_default()));
    let user = manifest.user.as_deref().map(find_user).transpose()?.flatten();
    set_up(&package, &template, data)?;
    let mut server = command(&manifest.run, manifest, &template, data);
    if let Some(user) = &user {
        change_owner(data, user)?;
        change_owner(&home.join(assertions::DIRECTORY), user)?;
        server.uid(user.uid.as_raw()).gid(user.gid.as_raw());
    }
    if manifest.protocol.is_some() {
        server.stdin(Stdio::piped()).stdout(Stdio::piped());
    }
    let is_stopping = Arc::<AtomicBool>::default();
    signal_hook::flag::register(SIGTERM, Arc::clone(&is_stopping))?;
    let events = records.join(config.events.file_name().unwrap_or_default());
    catch_up(manifest, node, &events)?;
    let mut log = EventLog::open(&events, node)?;
    let output = Output::open(manifest, home, &records, &log)?;
    // Only the server gets the file, because another program with the same SDK could truncate it.
    if !manifest.env.contains_key(antithesis::OUTPUT_VARIABLE) {
        server.env(antithesis::OUTPUT_VARIABLE, Assertions::path(&named, log.incarnation()));
    }
    log.write(Event::Started)?;
    let without_shell =
        |error: io::Error| io::Error::new(error.kind(), format!("failed to start a shell: {error}"));
    #[cfg_attr(not(feature = "maelstrom"), expect(unused_mut, reason = "only a relay takes its pipes"))]
    let mut server = server.spawn().map_err(without_shell)?;
    #[cfg(feature = "maelstrom")]
    let relay = manifest
        .protocol
        .map(|Protocol::Maelstrom| Relay::start(&mut server, node, config, &manifest.maelstrom, &records));
    let probe = |text: Option<&String>, name: &str, pace| {
        text.map(|text| Probe::new(command(text, manifest, &template, data), &records.join(name), pace))
    };
    let queries = manifest.value_commands().zip(1..).map(|(values, number)| {
        Query::new(number, values, command(&values.command, manifest, &template, data), &records)
    });
    // The first node sets the cluster up.
    let is_first = config.addresses.0.keys().next() == Some(&node);
    let needs_setup = is_first && !home.join(SETUP_DONE).exists();
    let setup = if needs_setup { manifest.setup.as_ref() } else { None };
    let watch = Watch {
        #[cfg(feature = "maelstrom")]
        relay: relay.transpose()?,
        setup: probe(setup, "setup.log", Pace::steady(SETUP_INTERVAL, manifest.starts_within.0)),
        ready: probe(manifest.ready.as_ref(), "ready.log", READY.slowing()),
        primary: probe(manifest.primary_command(), "primary.log", PRIMARY.slowing()),
        version: probe(if is_first { manifest.version.as_ref() } else { None }, VERSION, READY),
        queries: queries.collect::<io::Result<_>>()?,
        records: &records,
        output,
        is_stopping,
        log,
    };
    watch.until_end(server)
}

/// A name for the node's home that commands can use without quotes, even if the store is in a directory with a space.
fn without_quotes(home: &Path) -> io::Result<PathBuf> {
    let is_plain = |char: char| char.is_alphanumeric() || "/._-+,:@%=".contains(char);
    if home.to_str().is_some_and(|path| path.chars().all(is_plain)) {
        return Ok(home.to_owned());
    }
    // The node has this directory for itself. The link is still there when it starts again.
    let link = PathBuf::from("/run/tribunal-node");
    if !link.is_symlink() {
        symlink(home, &link)?;
    }
    Ok(link)
}

/// A shell that runs `text` in the node's data directory.
fn command(text: &str, manifest: &Manifest, template: &Template, data: &Path) -> Command {
    let mut command = Command::new("sh");
    command.arg("-c").arg(template.fill(text)).current_dir(data).stdin(Stdio::null()).env("HOME", data);
    command.envs(manifest.env.iter().map(|(name, value)| (name, template.fill(value))));
    command
}

/// Looks up a user. `None` if this process may not change its user.
fn find_user(name: &str) -> io::Result<Option<User>> {
    if !nix::unistd::geteuid().is_root() {
        return Ok(None);
    }
    let unknown = || io::Error::other(format!("there is no user {name:?} on this machine"));
    User::from_name(name)?.ok_or_else(unknown).map(Some)
}

/// Writes the manifest's `files` to the data directory and links the other files there. Only before the first start, because servers
/// rewrite their files.
fn set_up(package: &Package, template: &Template, data: &Path) -> io::Result<()> {
    let directory = package.directory.as_deref().expect("a node's manifest is a file");
    for (name, text) in package.manifest.files.iter().filter(|(name, _)| !data.join(name).exists()) {
        fs::write(create_parent(data, name)?, template.fill(text))?;
    }
    for name in package.files().filter(|name| !data.join(name).exists()) {
        symlink(directory.join(name), create_parent(data, name)?)?;
    }
    Ok(())
}

/// Makes `user` the owner of `path` and everything in it.
fn change_owner(path: &Path, user: &User) -> io::Result<()> {
    if path.is_symlink() {
        return Ok(());
    }
    chown(path, Some(user.uid.as_raw()), Some(user.gid.as_raw()))?;
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            change_owner(&entry?.path(), user)?;
        }
    }
    Ok(())
}

/// What is monitored of a running server.
struct Watch<'a> {
    /// The directory of its logs, and of what it remembers.
    records: &'a Path,
    /// Carries the messages of a program that speaks a protocol, and knows whether it is ready.
    #[cfg(feature = "maelstrom")]
    relay: Option<Arc<Relay>>,
    /// Runs until it has succeeded once, before `ready`.
    setup: Option<Probe>,
    /// Runs until it has succeeded once.
    ready: Option<Probe>,
    primary: Option<Probe>,
    /// Runs once.
    version: Option<Probe>,
    /// Run once the node is ready.
    queries: Vec<Query<'a>>,
    output: Output<'a>,
    /// Whether the node got SIGTERM, like every process in it. This one waits for the others.
    is_stopping: Arc<AtomicBool>,
    log: EventLog,
}

impl Watch<'_> {
    fn until_end(mut self, mut server: Child) -> io::Result<u8> {
        let mut is_silent = self.setup.is_none() && self.ready.is_none();
        loop {
            self.output.read(&mut self.log)?;
            let ended = server.try_wait()?.filter(|status| self.has_ended(*status));
            #[cfg(feature = "maelstrom")]
            if let Some(relay) = &self.relay {
                if ended.is_some() {
                    relay.await_end_of_output();
                }
                if let Some(error) = relay.protocol_error() {
                    // First the kill, so that the protocol violation is the last line of the log.
                    server.kill()?;
                    server.wait()?;
                    self.output.drain(&mut self.log)?;
                    writeln!(io::stderr(), "\n{error}")?;
                    return Ok(PROTOCOL_ERROR);
                }
            }
            if let Some(status) = ended {
                self.output.drain(&mut self.log)?;
                return Ok(code(status));
            }
            #[cfg(feature = "maelstrom")]
            let has_answered_init = self.relay.as_deref().is_none_or(Relay::is_ready);
            #[cfg(not(feature = "maelstrom"))]
            let has_answered_init = true;
            if is_silent && has_answered_init {
                self.log.write(Event::Ready)?;
                is_silent = false;
            }
            self.probe()?;
            if !is_silent {
                self.query()?;
            }
            self.note_version()?;
            let has_printed = self.output.wait(if is_silent { POLL_INTERVAL } else { self.idle_time() });
            if has_printed {
                self.ready.iter_mut().chain(&mut self.primary).for_each(Probe::reset_interval);
                self.queries.iter_mut().for_each(Query::reset_interval);
            }
        }
    }

    /// How long nothing needs to be checked, unless the server prints something or a child process ends.
    fn idle_time(&self) -> Duration {
        if self.is_stopping.load(Ordering::Relaxed) {
            return POLL_INTERVAL;
        }
        let idle_times: Vec<Duration> = match self.setup.as_ref().or(self.ready.as_ref()) {
            Some(starting) => vec![starting.idle_time()],
            None => self
                .primary
                .iter()
                .map(Probe::idle_time)
                .chain(self.queries.iter().map(Query::idle_time))
                .collect(),
        };
        idle_times
            .into_iter()
            .chain(self.version.as_ref().map(Probe::idle_time))
            .fold(IDLE_TIME_MAX, Duration::min)
    }

    /// Whether the node ends, given that its command has ended. A shell that got SIGTERM leaves its server alone for a moment.
    fn has_ended(&self, status: ExitStatus) -> bool {
        let has_failed = !status.success() && !self.is_stopping.load(Ordering::Relaxed);
        has_failed || !leaves_daemons()
    }

    fn probe(&mut self) -> io::Result<()> {
        if let Some(setup) = &mut self.setup {
            if setup.poll()? == Some(true) {
                self.setup = None;
                fs::write(self.records.join(SETUP_DONE), "")?;
                if self.ready.is_none() {
                    self.log.write(Event::Ready)?;
                }
            }
        } else if let Some(ready) = &mut self.ready {
            if ready.poll()? == Some(true) {
                self.ready = None;
                self.log.write(Event::Ready)?;
            }
        } else if let Some(primary) = &mut self.primary
            && let Some(is_primary) = primary.poll()?
        {
            self.log.write_change(if is_primary { Event::BecamePrimary } else { Event::LostPrimary })?;
        }
        Ok(())
    }

    /// Logs the values that commands have printed. A server that is still starting may show values that it has not loaded yet.
    fn query(&mut self) -> io::Result<()> {
        if self.setup.is_some() || self.ready.is_some() {
            return Ok(());
        }
        self.queries.iter_mut().flat_map(Query::poll).try_for_each(|event| self.log.write_change(event))
    }

    /// Logs the first line that the version command prints.
    fn note_version(&mut self) -> io::Result<()> {
        let Some(true | false) = self.version.as_mut().map(Probe::poll).transpose()?.flatten() else {
            return Ok(());
        };
        self.version = None;
        let printed = fs::read(self.records.join(VERSION))?;
        let printed = String::from_utf8_lossy(&printed);
        let line = printed.lines().map(str::trim).find(|line| !line.is_empty());
        line.map_or(Ok(()), |line| self.log.write(Event::Version(shortened(line))))
    }
}

/// Whether the server has left background processes: those that process 1 of the node has adopted.
fn leaves_daemons() -> bool {
    let me = std::process::id();
    let Ok(processes) = fs::read_dir("/proc") else { return false };
    let pids = processes.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u32>().ok());
    pids.filter(|pid| *pid != me && *pid != 1).any(is_adopted)
}

fn is_adopted(pid: u32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The name is in parentheses and may contain any character; state and parent follow it.
    let mut fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let state = fields.next();
    let parent = fields.next();
    state != Some("Z") && parent == Some("1")
}

/// The exit code that a shell would report: 128 and the signal's number for a process that was killed.
fn code(status: ExitStatus) -> u8 {
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal));
    code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)
}
