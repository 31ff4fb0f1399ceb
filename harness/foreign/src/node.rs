//! Runs one node of an external system: starts its server and writes an event log about it.
//!
//! This process belongs to the node: it is paused and killed with the server, and has the server's network. A server that moves into the
//! background still belongs to the node, which ends with its last process.
#![expect(clippy::disallowed_methods, reason = "it watches real processes, with a clock")]

pub(crate) mod assertions;
mod daemons;
mod launcher;
mod limited_log;
pub(crate) mod output;
mod probe;
mod probes;
mod query;
pub(crate) mod round_robin;
mod server;
mod test_commands;
mod wakeup;

use std::fs;
use std::io;
#[cfg(feature = "maelstrom")]
use std::io::Write;
use std::os::unix::fs::{chown, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use contract::NodeConfig;
use contract::system::SUPERVISOR_ERROR;
use nemesis::lab::private_mount;
use nix::unistd::User;
use replication::NodeId;
use signal_hook::consts::SIGTERM;

use self::assertions::Assertions;
use self::launcher::Launcher;
use self::output::{Output, catch_up};
use self::probes::{Context, Handshake, Probes};
use self::round_robin::RoundRobin;
use self::server::{Server, Start};
use self::test_commands::{Catalogue, SdkFiles, TestCommands};
use self::wakeup::{Wakeup, Watcher, Woken, Written};
use crate::event::{Event, EventLog};
#[cfg(feature = "maelstrom")]
use crate::maelstrom::relay::Relay;
#[cfg(feature = "maelstrom")]
use crate::manifest::Protocol;
use crate::manifest::{HOME_IN_ROOT, Restart, Service};
use crate::template::Template;
use crate::{Package, antithesis, is_simulated};
use contract::program_files::create_parent;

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
    let service = manifest.service_of(node);
    let data = &config.data;
    let home = data.parent().unwrap_or(data);
    // The servers can only read it.
    let records = private_mount()?.unwrap_or_else(|| home.to_owned());
    let named = if service.image.is_some() { HOME_IN_ROOT.into() } else { without_quotes(home)? };
    let named_data = named.join(data.file_name().unwrap_or_default());
    let template = Template::new(manifest, node, &config.addresses).with_paths(&named, &named_data);
    let sdk_directory = manifest.may_have_tests().then(|| named.join(assertions::DIRECTORY));
    let launcher = Launcher::new(service, &template, data, sdk_directory)?;
    set_up(&package, service, &template.for_commands_of(service), launcher.data())?;
    let user = find_user(service)?;
    if let Some(user) = &user {
        change_owner(data, user)?;
        change_owner(&home.join(assertions::DIRECTORY), user)?;
    }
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
    };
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
}

impl Node<'_> {
    /// Runs the command as often as `restart` says.
    fn run(&self) -> io::Result<u8> {
        let mut delay = RESTART_DELAY_MIN;
        loop {
            let mut watch = self.start()?;
            let code = watch.until_end()?;
            let restarts = match self.service.restart {
                Restart::Never => false,
                Restart::OnFailure => code != 0,
                Restart::BeforeLoad | Restart::Always => true,
            };
            if !restarts || self.is_stopping.load(Ordering::Relaxed) {
                return Ok(code);
            }
            let is_allowed_under_load = self.service.restart != Restart::BeforeLoad;
            watch
                .log
                .write_changes([Event::LostPrimary, Event::Restarted { code, is_allowed_under_load }])?;
            watch.tests.iter_mut().for_each(TestCommands::kill_all);
            drop(watch);
            std::thread::sleep(delay);
            if self.is_stopping.load(Ordering::Relaxed) {
                return Ok(code);
            }
            delay = RESTART_DELAY_MAX.min(2 * delay);
        }
    }

    /// Begins a new incarnation.
    fn start(&self) -> io::Result<Watch<'_>> {
        let Self { config, service, home, records, named, launcher, .. } = self;
        let manifest = &self.package.manifest;
        let events = records.join(config.events.file_name().unwrap_or_default());
        catch_up(service, self.id, &events)?;
        let mut log = EventLog::open(&events, self.id)?;
        let output = Output::open(service, home, records, &log)?;
        let watcher = watcher(home, records)?;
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
            output,
            round_robin: RoundRobin::of(manifest, self.id, &config.addresses),
            records,
            wakeup,
            log,
        })
    }

    fn server_command(&self, log: &EventLog) -> Command {
        let mut command = self.with_sdk_file(self.launcher.server(), log);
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
        if let Some(user) = &self.user {
            command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        }
        command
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

/// Writes the manifest's `files` to the data directory and links the other files there. Only before the first start, because servers
/// rewrite their files.
fn set_up(package: &Package, service: &Service, template: &Template, data: &Path) -> io::Result<()> {
    let directory = package.directory.as_deref().expect("a node's manifest is a file");
    for (name, text) in service.files.iter().filter(|(name, _)| !data.join(name).exists()) {
        fs::write(create_parent(data, name)?, template.fill(text))?;
    }
    if service.image.is_some() {
        return Ok(());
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
    /// Carries the messages of a program that speaks a protocol, and knows whether it is ready.
    #[cfg(feature = "maelstrom")]
    relay: Option<Arc<Relay>>,
    server: Server<'a>,
    probes: Probes<'a>,
    tests: Option<TestCommands<'a>>,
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
            if let Some(code) = ended {
                self.tests.iter_mut().try_for_each(|tests| tests.drain(&mut self.log))?;
                self.output.drain(&mut self.log)?;
                return Ok(code);
            }
            if self.server.is_done() {
                self.probes.end();
            }
            self.probes.poll(&woken, self.handshake(), &mut self.log)?;
            let output_due = self.output.is_behind().then(Instant::now);
            if self.server.has_succeeded() {
                self.tests.iter_mut().try_for_each(|tests| tests.note_finish(&mut self.log))?;
            }
            let tests_due = self.tests.as_ref().and_then(TestCommands::due);
            let rotation_due = self.round_robin.as_ref().map(RoundRobin::due);
            let due = [next_check, rotation_due, self.server.due(), output_due, tests_due, self.probes.due()];
            let mut sockets = self.probes.sockets();
            sockets.extend(self.tests.as_ref().map(TestCommands::socket));
            woken = self.wakeup.wait(due.into_iter().flatten().min(), sockets);
        }
    }

    fn handshake(&self) -> Handshake {
        #[cfg(feature = "maelstrom")]
        if self.relay.as_ref().is_some_and(|relay| !relay.is_ready()) {
            return Handshake::Pending;
        }
        if self.server.may_be_ready() { Handshake::Done } else { Handshake::Pending }
    }
}
