//! Runs one node of an external system: starts its server and writes an event log about it.
//!
//! This process belongs to the node: it is paused and killed with the server, and has the server's network. A server that moves into the
//! background still belongs to the node, which ends with its last process.
#![expect(clippy::disallowed_methods, reason = "it watches real processes, with a clock")]

pub(crate) mod assertions;
mod crash_reports;
mod daemons;
mod files;
mod launcher;
mod limited_log;
pub(crate) mod output;
mod own_address;
mod probe;
mod probes;
mod query;
pub(crate) mod round_robin;
mod sanitizer;
mod server;
mod tasks;
mod test_commands;
mod wakeup;

use std::fs;
use std::io;
#[cfg(feature = "maelstrom")]
use std::io::Write;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use contract::NodeConfig;
use contract::system::SUPERVISOR_ERROR;
use nemesis::lab::private_mount;
use nemesis::programs::Variables;
use nemesis_policy::runbook::{Member, ORDERS, Version};
use nix::unistd::User;
use replication::NodeId;
use signal_hook::consts::SIGTERM;

use self::assertions::Assertions;
use self::launcher::Launcher;
use self::output::{Output, catch_up};
use self::probes::{Context, Handshake, Probes};
use self::round_robin::RoundRobin;
use self::server::{Server, Start};
use self::tasks::{Data, Orders, ServerState, Tasks};
use self::test_commands::{Catalogue, SdkFiles, TestCommands};
use self::wakeup::{Wakeup, Watcher, Woken, Written};
use crate::crash::{Ending, Exit, Sequel};
use crate::event::{Event, EventLog};
#[cfg(feature = "maelstrom")]
use crate::maelstrom::relay::Relay;
#[cfg(feature = "maelstrom")]
use crate::manifest::Protocol;
use crate::manifest::{HOME_IN_ROOT, Restart, Service};
use crate::template::Template;
use crate::{Package, antithesis, is_simulated};

/// Time between two checks of what causes no event, such as the end of a daemon.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The first and the longest wait before a command that has ended is started again.
const RESTART_DELAY_MIN: Duration = Duration::from_millis(100);
const RESTART_DELAY_MAX: Duration = Duration::from_secs(5);

/// The exit code of a node whose program has broken its protocol: `EX_PROTOCOL` of `sysexits.h`.
#[cfg(feature = "maelstrom")]
const PROTOCOL_ERROR: u8 = 76;

/// Runs `node` until its last process ends. Returns the exit code of its command. The parent of its data directory is its home, with its
/// logs.
pub fn run(manifest: &Path, node: NodeId, config: &NodeConfig) -> io::Result<u8> {
    let package = Package::load_without_mounts(manifest).map_err(io::Error::other)?;
    let manifest = &package.manifest;
    let data = &config.data;
    let home = data.parent().unwrap_or(data);
    // The servers can only read it.
    let records = private_mount()?.unwrap_or_else(|| home.to_owned());
    let orders = manifest.has_tasks().then(|| Orders::read(home, &records)).transpose()?;
    let version = orders.as_ref().map_or(Version::Old, Orders::version);
    let service = manifest.service_at(node, version);
    let named = if service.image.is_some() { HOME_IN_ROOT.into() } else { without_quotes(home)? };
    let named_data = named.join(data.file_name().unwrap_or_default());
    let template = match &orders {
        Some(orders) => {
            Template::of_members(manifest, node, &config.addresses, &orders.members(manifest, config))
        }
        None => Template::new(manifest, node, &config.addresses),
    };
    let template = template.with_paths(&named, &named_data);
    let sdk_directory = manifest.may_have_tests().then(|| named.join(assertions::DIRECTORY));
    let passed = Variables::named(&manifest.pass_env);
    let launcher = Launcher::new(service, version, &template, data, sdk_directory, passed)?;
    let user = find_user(service)?;
    let is_stopping = Arc::<AtomicBool>::default();
    signal_hook::flag::register(SIGTERM, Arc::clone(&is_stopping))?;
    let template = &template;
    let node = Node {
        id: node,
        config,
        package: &package,
        service,
        home,
        records,
        named,
        template,
        launcher,
        user,
        is_stopping,
        tasks_at_start: orders.map_or(0, |orders| orders.tasks.len()),
    };
    node.prepare()?;
    node.run()
}

/// What stays the same when the command of a node is started again.
struct Node<'a> {
    id: NodeId,
    config: &'a NodeConfig,
    package: &'a Package,
    service: &'a Service,
    home: &'a Path,
    /// Its home, writable.
    records: PathBuf,
    /// Its home, as its programs call it.
    named: PathBuf,
    template: &'a Template,
    launcher: Launcher<'a>,
    user: Option<User>,
    /// Whether it got SIGTERM.
    is_stopping: Arc<AtomicBool>,
    /// The number of tasks that the operator had ordered when this process started.
    tasks_at_start: usize,
}

impl Node<'_> {
    /// Sets up its files. A node that joins the group first loses its data, and then runs the command for that.
    fn prepare(&self) -> io::Result<()> {
        let has_membership = self.package.manifest.membership.is_some();
        let data = has_membership.then(|| Data::of(self)).transpose()?;
        let tasks = has_membership.then(|| Tasks::open(self)).transpose()?;
        let Some((data, mut tasks)) = data.zip(tasks.filter(Tasks::must_prepare)) else {
            return self.set_up_files();
        };
        let events = self.events();
        catch_up(self.service, self.id, &events)?;
        let mut log = EventLog::open(&events, self.id)?;
        log.write(Event::Erased)?;
        data.erase()?;
        self.remove_files()?;
        self.set_up_files()?;
        let mut wakeup = Wakeup::new(None, Duration::ZERO)?;
        tasks.poll(&Woken::default(), ServerState::NotStarted, &mut log)?;
        while tasks.must_prepare() && !self.is_stopping.load(Ordering::Relaxed) {
            let woken = wakeup.wait(tasks.due(), Vec::new());
            tasks.poll(&woken, ServerState::NotStarted, &mut log)?;
        }
        Ok(())
    }

    /// Runs the command as often as `restart` says.
    fn run(&self) -> io::Result<u8> {
        let mut delay = RESTART_DELAY_MIN;
        while !self.is_stopping.load(Ordering::Relaxed) {
            let mut watch = self.start()?;
            let code = watch.until_end()?;
            let restarts = match self.service.restart {
                Restart::Never => false,
                Restart::OnFailure => code != 0,
                Restart::BeforeLoad | Restart::UnlessStopped | Restart::Always => true,
            };
            let sequel = if self.is_stopping.load(Ordering::Relaxed) {
                Sequel::Stopped
            } else if restarts {
                Sequel::Restarted
            } else {
                Sequel::Ended
            };
            watch.log_exit(code, sequel)?;
            if sequel != Sequel::Restarted {
                return Ok(code);
            }
            watch.tests.iter_mut().for_each(TestCommands::kill_all);
            drop(watch);
            std::thread::sleep(delay);
            if self.is_stopping.load(Ordering::Relaxed) {
                return Ok(code);
            }
            delay = RESTART_DELAY_MAX.min(2 * delay);
        }
        Ok(0)
    }

    /// Begins a new incarnation.
    fn start(&self) -> io::Result<Watch<'_>> {
        let Self { config, service, home, records, named, launcher, .. } = self;
        let manifest = &self.package.manifest;
        let events = self.events();
        catch_up(service, self.id, &events)?;
        let mut log = EventLog::open(&events, self.id)?;
        let output = Output::open(service, home, records, &log)?;
        let watcher = watcher(home, records)?;
        if let Some(watcher) = &watcher
            && manifest.has_tasks()
        {
            watcher.watch_operator(&home.join(ORDERS))?;
        }
        let tasks = manifest.has_tasks().then(|| Tasks::open(self)).transpose()?;
        let mut tests = None;
        if manifest.may_have_tests() {
            let package = self.package.directory.as_deref().expect("a node's manifest is a file");
            let sdk = SdkFiles::open(home, named.join(assertions::DIRECTORY), log.incarnation())?;
            let catalogue = Catalogue { service, package, launcher, user: self.user.as_ref() };
            tests = Some(TestCommands::open(catalogue, sdk, home, records, watcher.as_ref())?);
        }
        // The next program may truncate what this one has written, so assertions are read at once.
        let expects_assertions = tests.as_ref().is_some_and(TestCommands::expects_assertions);
        let spacing = if expects_assertions { Duration::ZERO } else { output::spacing(service) };
        let wakeup = Wakeup::new(watcher, spacing)?;
        let context = Context {
            template: self.template,
            launcher,
            records,
            is_first: manifest.first_node_of(service, &config.addresses) == Some(self.id),
            starts_within: manifest.starts_within.0,
        };
        let probes = Probes::new(service, &context)?;
        let mut command = self.server_command(&log);
        log.write(Event::Started)?;
        if let Some(tests) = &mut tests {
            tests.prepare_server(&mut command, config.seed, &mut log)?;
        }
        let start = Start {
            command,
            hooks: service
                .post_start
                .iter()
                .map(|hook| self.with_sdk_file(launcher.command(hook), &log))
                .collect(),
            stop_signal: launcher.stop_signal()?,
            is_stopping: Arc::clone(&self.is_stopping),
            records,
        };
        #[cfg_attr(not(feature = "maelstrom"), expect(unused_mut, reason = "only a relay takes its pipes"))]
        let mut server = Server::start(service, start)?;
        #[cfg(feature = "maelstrom")]
        let relay = manifest.protocol.zip(server.process()).map(|(Protocol::Maelstrom, process)| {
            Relay::start(process, self.id, config, &manifest.maelstrom, records, wakeup.sender()?)
        });
        Ok(Watch {
            #[cfg(feature = "maelstrom")]
            relay: relay.transpose()?,
            server,
            probes,
            tests,
            tasks,
            has_left_with_server: false,
            output,
            round_robin: RoundRobin::of(manifest, self.id, &config.addresses),
            records,
            wakeup,
            log,
        })
    }

    fn server_command(&self, log: &EventLog) -> Command {
        let mut command = self.with_sdk_file(self.launcher.server(), log);
        launcher::put_under_test(&mut command);
        self.launcher.ask_for_backtraces(&mut command);
        if self.package.manifest.protocol.is_some() {
            command.stdin(Stdio::piped()).stdout(Stdio::piped());
        }
        if self.service.stdin_open {
            command.stdin(Stdio::piped());
        }
        command
    }

    /// Prepares the server or a hook. Probes do not get the file, because some SDKs would truncate it each time.
    fn with_sdk_file(&self, mut command: Command, log: &EventLog) -> Command {
        if self.service.env.get(antithesis::OUTPUT_VARIABLE).is_none_or(|path| path != "/dev/null") {
            command.env(antithesis::OUTPUT_VARIABLE, Assertions::path(&self.named, log.incarnation()));
        }
        self.as_user(command)
    }

    fn as_user(&self, mut command: Command) -> Command {
        if let Some(user) = &self.user {
            command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        }
        command
    }

    /// Its event log, writable.
    fn events(&self) -> PathBuf {
        self.records.join(self.config.events.file_name().unwrap_or_default())
    }

    /// Its placeholders, when the group has these `members`.
    fn template_with(&self, members: &[Member]) -> Template {
        let data = self.named.join(self.config.data.file_name().unwrap_or_default());
        Template::of_members(&self.package.manifest, self.id, &self.config.addresses, members)
            .with_paths(&self.named, &data)
    }
}

/// Watches the files of the server. `None` if the machine has no inotify instance left, so that they must be polled. A simulation ends
/// instead, because its calls would depend on other processes.
fn watcher(home: &Path, records: &Path) -> io::Result<Option<Watcher>> {
    match Watcher::new(&output::logs(home), &home.join(assertions::DIRECTORY)) {
        Err(error) if is_simulated() => {
            let advice = "make fewer runs at a time, or raise fs.inotify.max_user_instances";
            let message = format!("cannot watch its logs with inotify: {error}; {advice}");
            fs::write(records.join(SUPERVISOR_ERROR), &message)?;
            Err(io::Error::other(message))
        }
        watcher => Ok(watcher.ok()),
    }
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

/// Looks up the user of `service` on the machine. `None` if it has none there, or this process may not change its user.
fn find_user(service: &Service) -> io::Result<Option<User>> {
    let (Some(name), None) = (&service.user, &service.image) else { return Ok(None) };
    if !nix::unistd::geteuid().is_root() {
        return Ok(None);
    }
    let unknown = || io::Error::other(format!("there is no user {name:?} on this machine"));
    #[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
    look_up_users_only_in_files()?;
    User::from_name(name)?.ok_or_else(unknown).map(Some)
}

/// A static glibc crashes in the NSS modules that `/etc/nsswitch.conf` names, such as systemd's. Only `files` is built in.
#[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
fn look_up_users_only_in_files() -> io::Result<()> {
    use std::ffi::{c_char, c_int};

    unsafe extern "C" {
        fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
    }
    // SAFETY: both strings end with a null byte and are static, and no other thread looks up a user.
    nix::errno::Errno::result(unsafe { __nss_configure_lookup(c"passwd".as_ptr(), c"files".as_ptr()) })?;
    Ok(())
}

/// What is monitored of a running server.
struct Watch<'a> {
    /// Carries the messages of a program that speaks a protocol, and knows whether it is ready.
    #[cfg(feature = "maelstrom")]
    relay: Option<Arc<Relay>>,
    server: Server<'a>,
    probes: Probes<'a>,
    tests: Option<TestCommands<'a>>,
    tasks: Option<Tasks<'a>>,
    /// Whether the server has exited while the node was leaving the group.
    has_left_with_server: bool,
    output: Output<'a>,
    round_robin: Option<RoundRobin>,
    /// The node's home, writable.
    records: &'a Path,
    wakeup: Wakeup,
    log: EventLog,
}

impl Watch<'_> {
    fn until_end(&mut self) -> io::Result<u8> {
        let mut woken = Woken::default();
        // A real node is killed at an unknown time, so it regularly records that it still runs. A simulation records that for it.
        let mut next_check = (!is_simulated()).then(Instant::now);
        loop {
            if next_check.is_some_and(|due| due <= Instant::now()) {
                next_check = Some(Instant::now() + CHECK_INTERVAL);
                woken.written = Written::ALL;
                woken.has_signal = true;
                self.output.save_cursor(&self.log)?;
            }
            self.round_robin.iter_mut().for_each(|round_robin| round_robin.poll(self.records));
            self.output.note_writers(&woken, &mut self.log)?;
            self.output.read(woken.written, &mut self.log)?;
            if let Some(tests) = &mut self.tests {
                tests.poll(&woken, &mut self.log)?;
            }
            let ended = self.server.poll(&woken)?;
            #[cfg(feature = "maelstrom")]
            if let Some(relay) = &self.relay {
                if ended.is_some() {
                    relay.await_end_of_output();
                }
                if let Some(error) = relay.protocol_error() {
                    // First the kill, so that the protocol violation is the last line of the log.
                    if let Some(process) = self.server.process() {
                        process.kill()?;
                        process.wait()?;
                    }
                    self.output.drain(&mut self.log)?;
                    writeln!(io::stderr(), "\n{error}")?;
                    return Ok(PROTOCOL_ERROR);
                }
            }
            self.poll_tasks(&woken)?;
            if let Some(code) = ended
                && self.is_part_of_leaving(code)
            {
                self.note_exit_while_leaving(code)?;
            } else if let Some(code) = ended {
                self.tests.iter_mut().try_for_each(|tests| tests.drain(&mut self.log))?;
                self.output.drain(&mut self.log)?;
                return Ok(code);
            }
            if self.server.is_done() {
                self.probes.end();
            }
            let probes_due = self.poll_probes(&woken)?;
            let output_due = self.output.is_behind().then(Instant::now);
            if self.server.has_succeeded() {
                self.tests.iter_mut().try_for_each(|tests| tests.note_finish(&mut self.log))?;
            }
            let tests_due = self.tests.as_ref().and_then(TestCommands::due);
            let rotation_due = self.round_robin.as_ref().map(RoundRobin::due);
            let tasks_due = self.tasks.as_ref().and_then(Tasks::due);
            let due =
                [next_check, rotation_due, self.server.due(), output_due, tests_due, tasks_due, probes_due];
            let mut sockets = self.probes.sockets();
            sockets.extend(self.tests.as_ref().map(TestCommands::socket));
            woken = self.wakeup.wait(due.into_iter().flatten().min(), sockets);
        }
    }

    fn poll_tasks(&mut self, woken: &Woken) -> io::Result<()> {
        let server = if self.probes.is_ready() { ServerState::Ready } else { ServerState::Starting };
        self.tasks.iter_mut().try_for_each(|tasks| tasks.poll(woken, server, &mut self.log))
    }

    /// Returns when the probes are due again.
    fn poll_probes(&mut self, woken: &Woken) -> io::Result<Option<Instant>> {
        if self.has_left_with_server || self.tasks.as_ref().is_some_and(Tasks::awaits_admission) {
            return Ok(None);
        }
        // A server need not answer for a group that has removed it. etcd 3.4 panics at a request for its status.
        if self.tasks.as_ref().is_some_and(Tasks::is_leaving) {
            self.probes.end_queries();
        }
        let was_ready = self.probes.is_ready();
        self.probes.poll(woken, self.handshake(), &mut self.log)?;
        if self.probes.is_ready() && !was_ready {
            self.poll_tasks(&Woken::default())?;
        }
        Ok(self.probes.due())
    }

    /// Whether the server may have exited with `code` because it was removed. A crash is a failure even then.
    fn is_part_of_leaving(&self, code: u8) -> bool {
        let is_leaving = !self.server.is_stopping() && self.tasks.as_ref().is_some_and(Tasks::is_leaving);
        is_leaving
            && (self.has_left_with_server || Ending::of(code, &self.output.last_output()) == Ending::Orderly)
    }

    /// The node stays up without its server, until it has completed the task.
    fn note_exit_while_leaving(&mut self, code: u8) -> io::Result<()> {
        let is_known = std::mem::replace(&mut self.has_left_with_server, true);
        if is_known {
            return Ok(());
        }
        self.probes.end();
        self.output.drain(&mut self.log)?;
        self.log_exit(code, Sequel::Left)
    }

    fn log_exit(&mut self, code: u8, sequel: Sequel) -> io::Result<()> {
        if matches!(sequel, Sequel::Left | Sequel::Restarted) {
            self.log.write_changes([Event::LostPrimary])?;
        }
        self.log.write(Event::Exited(Exit { code, sequel, output: self.output.last_output() }))
    }

    fn handshake(&self) -> Handshake {
        #[cfg(feature = "maelstrom")]
        if self.relay.as_ref().is_some_and(|relay| !relay.is_ready()) {
            return Handshake::Pending;
        }
        if self.server.may_be_ready() { Handshake::Done } else { Handshake::Pending }
    }
}
