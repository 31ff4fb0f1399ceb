//! Makes the commands that start the programs of a node: on the machine, or inside the root directory of its image.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{fs, io};

use contract::system::{SIMULATED_VARIABLE, UNDER_TEST_VARIABLE};
use nemesis::lab::{OpenFiles, RootEntry};
use nemesis::programs::Variables;
use nemesis_policy::in_root::resolve;
use nemesis_policy::node_files::ROOT;
use nemesis_policy::runbook::Version;
use rustix::process::Signal;

use crate::antithesis::DIRECTORY_VARIABLE;
use crate::container::{Container, SHELL};
use crate::is_simulated;
use crate::manifest::{CommandLine, HOME_IN_ROOT, Service, StopSignal, Time, VolumeContents};
use crate::template::Template;

/// The `PATH` of an image that sets none.
const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Without these, Rust and UndefinedBehaviorSanitizer do not name the function that has failed. The second keeps Rust from taking a
/// backtrace for every error value.
const BACKTRACE_VARIABLES: [(&str, &str); 3] =
    [("RUST_BACKTRACE", "1"), ("RUST_LIB_BACKTRACE", "0"), ("UBSAN_OPTIONS", "print_stacktrace=1")];

/// Docker's.
const HEALTH_TIMEOUT_DEFAULT: Duration = Duration::from_secs(30);

pub(super) struct Launcher<'a> {
    service: &'a Service,
    template: &'a Template,
    /// For variables and for commands that are lists. It has no names if the service wants no placeholders.
    optional_template: Template,
    /// The node's data directory, for this process.
    data: PathBuf,
    /// Where programs see the directory for their assertions. `None` if the system cannot have test commands.
    sdk_directory: Option<PathBuf>,
    root: Option<Root>,
    /// Those of `pass-env`. The programs of an image inherit no others.
    passed: Variables,
}

struct Root {
    container: Container,
    entry: RootEntry,
}

impl<'a> Launcher<'a> {
    /// For the node with the data directory `data`. No other program may have been started.
    pub(super) fn new(
        service: &'a Service,
        version: Version,
        template: &'a Template,
        data: &Path,
        sdk_directory: Option<PathBuf>,
        passed: Variables,
    ) -> io::Result<Self> {
        let optional_template = template.for_commands_of(service);
        if service.image.is_none() {
            return Ok(Self {
                service,
                template,
                optional_template,
                data: data.to_owned(),
                sdk_directory,
                root: None,
                passed,
            });
        }
        let container = Container::read(data.parent().unwrap_or(data), version)?;
        let workdir = container.workdir(service);
        fs::create_dir_all(resolve(ROOT.as_ref(), &workdir)?).map_err(|error| {
            io::Error::other(format!("cannot create its working directory {workdir:?}: {error}"))
        })?;
        let open_files = service.ulimits.nofile.map(|limit| OpenFiles { soft: limit.soft, hard: limit.hard });
        let entry = RootEntry::new(&workdir, container.account.identity(), open_files)?;
        Ok(Self {
            service,
            template,
            optional_template,
            data: resolve(
                ROOT.as_ref(),
                &Path::new(HOME_IN_ROOT).join(data.file_name().unwrap_or_default()),
            )?,
            sdk_directory,
            root: Some(Root { container, entry }),
            passed,
        })
    }

    /// The node's data directory, for this process.
    pub(super) fn data(&self) -> &Path {
        &self.data
    }

    /// Every directory of the node alone that survives a restart, for this process.
    pub(super) fn data_directories(&self) -> io::Result<Vec<PathBuf>> {
        let mut directories = [std::slice::from_ref(&self.data), &self.service.private].concat();
        for volume in self.root.iter().flat_map(|root| root.container.volumes(self.service)) {
            if !volume.is_read_only && !matches!(volume.contents, VolumeContents::Shared(_)) {
                directories.push(self.resolve(&volume.target)?);
            }
        }
        directories.retain(|path| path.is_dir());
        Ok(directories)
    }

    pub(super) const fn has_image(&self) -> bool {
        self.root.is_some()
    }

    /// Where this process finds what programs see at `path`.
    pub(super) fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        if self.has_image() { resolve(ROOT.as_ref(), path) } else { Ok(path.to_owned()) }
    }

    /// The command that runs the node.
    pub(super) fn server(&self) -> Command {
        match &self.root {
            Some(root) => self
                .words(&root.container.command(self.service, self.template_for(self.service.run.as_ref()))),
            None => {
                self.command(self.service.run.as_ref().expect("a service without an image has a command"))
            }
        }
    }

    /// Sets the variables for that, unless the manifest or the image has its own values.
    pub(super) fn ask_for_backtraces(&self, command: &mut Command) {
        for (name, value) in BACKTRACE_VARIABLES {
            let is_unset = self.service.unset_env.iter().any(|unset| unset == name);
            if !is_unset && command.get_envs().all(|(set, _)| set != name) {
                command.env(name, value);
            }
        }
    }

    /// The command and the timeout of the node's health check, unless the node has no use for one.
    pub(super) fn health_check(&self) -> Option<(Command, Duration)> {
        let config = &self.root.as_ref()?.container.config;
        let settings = self.service.healthcheck.settings()?;
        let words = config.health_check(settings.test.as_deref())?;
        let timeout = settings.timeout.map(|Time(timeout)| timeout).or_else(|| config.health_timeout());
        (!self.service.lifetime.must_end())
            .then(|| (self.words(&words), timeout.unwrap_or(HEALTH_TIMEOUT_DEFAULT)))
    }

    /// The ports on which the server is expected to listen. Those of the image say little about another command.
    pub(super) fn ports(&self) -> Vec<u16> {
        let service = self.service;
        match (&service.ports, &self.root) {
            _ if service.lifetime.must_end() => Vec::new(),
            (Some(ports), Some(root))
                if ports.is_empty() && service.run.is_none() && service.entrypoint.is_none() =>
            {
                root.container.config.tcp_ports().collect()
            }
            (ports, _) => ports.iter().flatten().map(|port| port.get()).collect(),
        }
    }

    /// A command of the manifest.
    pub(super) fn command(&self, line: &CommandLine) -> Command {
        self.command_with(line, self.template_for(Some(line)))
    }

    /// The same with other values for its placeholders.
    pub(super) fn command_with(&self, line: &CommandLine, template: &Template) -> Command {
        let texts = Vec::from_iter(line.texts().iter().map(|text| template.fill(text)));
        match line {
            CommandLine::Words(_) => self.words(&texts),
            CommandLine::Shell(_) => {
                let mut command = self.program(if self.root.is_some() { SHELL } else { "sh" });
                command.arg("-c").args(texts);
                command
            }
        }
    }

    /// Starts `program` with the variables, the working directory and, in an image, the user of the node. There it is looked up inside
    /// the root, which this process sees at [`ROOT`].
    pub(super) fn program(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command.stdin(Stdio::null());
        match &self.root {
            Some(root) => root.prepare(&mut command),
            None => _ = command.current_dir(&self.data).env("HOME", &self.data),
        }
        command.envs(&self.passed.0);
        for name in &self.service.unset_env {
            command.env_remove(name);
        }
        command.envs(self.service.env.iter().map(|(name, value)| (name, self.optional_template.fill(value))));
        if let Some(directory) = &self.sdk_directory {
            command.env(DIRECTORY_VARIABLE, directory);
        }
        command
    }

    /// The signal that the server gets when the node is asked to stop. `None` if every process gets SIGTERM.
    pub(super) fn stop_signal(&self) -> io::Result<Option<Signal>> {
        let signal = match (self.service.stop_signal, &self.root) {
            (Some(signal), _) => signal,
            (None, None) => return Ok(None),
            (None, Some(root)) => match root.container.config.stop_signal.as_str() {
                "" => return Ok(Some(Signal::TERM)),
                name => name
                    .parse::<StopSignal>()
                    .map_err(|error| io::Error::other(format!("in its image, {error}")))?,
            },
        };
        Ok(Signal::from_named_raw(signal.number()))
    }

    const fn template_for(&self, line: Option<&CommandLine>) -> &Template {
        match line {
            Some(CommandLine::Shell(_)) => self.template,
            Some(CommandLine::Words(_)) | None => &self.optional_template,
        }
    }

    fn words(&self, words: &[String]) -> Command {
        let (program, arguments) = words.split_first().expect("an empty command is refused");
        let mut command = self.program(program);
        command.args(arguments);
        command
    }
}

impl Root {
    fn prepare(&self, command: &mut Command) {
        command.env_clear().env("PATH", DEFAULT_PATH).env("HOME", &self.container.account.home);
        command.env("HOSTNAME", &*rustix::system::uname().nodename().to_string_lossy());
        if is_simulated() {
            command.env(SIMULATED_VARIABLE, "1");
        }
        command.envs(self.container.config.env.iter().filter_map(|variable| variable.split_once('=')));
        self.entry.apply(command);
    }
}

/// Tells a simulation that `command` is a part of the system, and no probe.
pub(super) fn put_under_test(command: &mut Command) {
    if is_simulated() {
        command.env(UNDER_TEST_VARIABLE, "1");
    }
}

/// Starts `command`. An error names its program.
pub(super) fn spawn(command: &mut Command) -> io::Result<Child> {
    let spawned = command.spawn();
    spawned.map_err(|error| {
        io::Error::new(error.kind(), format!("cannot start {:?}: {error}", command.get_program()))
    })
}
