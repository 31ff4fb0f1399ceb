//! A service: what a manifest says about the nodes of one kind.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::num::NonZeroU16;
use std::path::PathBuf;

use contract::system::NODES_MAX;
use nemesis_policy::Crashes;
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::naming::Naming;
use super::{
    Check, CommandLine, HealthCheck, Manifest, Pattern, Primary, Probe, Request, StopSignal, TestEntry,
    Ulimits, ValueProbe, ValueSource, Volume,
};
use crate::template::Template;

/// The nodes that run the same command. A manifest without `services` describes one, with keys at its top level.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Service {
    /// Its key in `services`, if the manifest has that table.
    #[serde(skip)]
    pub name: Option<String>,
    #[serde(skip)]
    pub(super) naming: Naming,
    /// Services with the same role count as one group of peers. By default it has a role of its own, with its name.
    pub(super) role: Option<String>,
    /// Number of its nodes, unless the command line says otherwise.
    pub(super) nodes: Option<usize>,
    /// Number of nodes of its role that may fail while the others still answer. By default any minority.
    pub(super) spares: Option<usize>,
    /// Whether the nemesis may touch its nodes.
    pub(super) faults: Option<bool>,
    /// Whether it runs the software of others, whose failures are reported as such.
    #[serde(default)]
    pub(crate) stock: bool,
    /// How far other services must have come before its nodes start for the first time.
    #[serde(default, deserialize_with = "dependencies")]
    pub after: BTreeMap<String, Stage>,
    #[serde(default)]
    pub lifetime: Lifetime,
    #[serde(default)]
    pub restart: Restart,
    /// Commands that run beside `run` after each start.
    #[serde(default)]
    pub post_start: Vec<CommandLine>,
    pub stop_signal: Option<StopSignal>,
    /// What its nodes call themselves. By default the name of the node.
    pub hostname: Option<String>,
    /// Further names that resolve to its nodes.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// The address of its only node.
    pub address: Option<Ipv4Addr>,
    /// Whether `{names}` are replaced in its variables and files, and in commands that are lists.
    #[serde(default = "yes")]
    pub placeholders: bool,
    /// Prints the version of the system.
    pub version: Option<CommandLine>,
    /// Whether a node still has its data when it restarts after a kill.
    #[serde(default = "yes")]
    pub durable: bool,
    /// Which crashes of the nodes of its role the system survives.
    #[serde(default)]
    pub crashes: Crashes,
    /// Runs one node. With an image, a list replaces only the arguments of the entrypoint.
    pub run: Option<CommandLine>,
    /// The archive, layout or name of the image that is the root directory of its programs.
    pub image: Option<String>,
    /// Replaces that of the image.
    pub entrypoint: Option<Vec<String>>,
    /// Replaces the working directory of the image.
    pub workdir: Option<PathBuf>,
    /// Further groups of its user in the image.
    #[serde(default)]
    pub groups: Vec<String>,
    #[serde(default)]
    pub volumes: Vec<Volume>,
    /// Directories in the image that are empty at each start.
    #[serde(default)]
    pub tmpfs: Vec<PathBuf>,
    #[serde(default)]
    pub ulimits: Ulimits,
    #[serde(default)]
    pub healthcheck: HealthCheck,
    /// Without a check, its first start is ready once one of these accepts a connection. An empty list stands for those of the image.
    pub ports: Option<Vec<NonZeroU16>>,
    /// Whether its standard input is a pipe that stays open, instead of an empty file.
    #[serde(default)]
    pub stdin_open: bool,
    /// Files by name, written to the node's data directory before its first start.
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    /// Text that is repeated for every node of its role.
    #[serde(default)]
    pub lists: BTreeMap<String, String>,
    /// Environment variables of the node.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Variables that it does not inherit.
    #[serde(default)]
    pub unset_env: Vec<String>,
    /// User that runs the node: one of the image, or one of the machine if tribunal was started by root.
    pub user: Option<String>,
    /// Directories of the machine that are replaced by a private one on each node.
    #[serde(default)]
    pub private: Vec<PathBuf>,
    /// Directories of the machine that nodes can read although they are below a directory that is private to each node, such as `/tmp`.
    #[serde(default)]
    pub readable: Vec<PathBuf>,
    /// What its first node runs until it succeeds once, to set the cluster up.
    pub setup: Option<CommandLine>,
    /// Succeeds when a node can serve.
    pub ready: Option<Check>,
    pub primary: Option<Primary>,
    /// Pattern of the log line with which a node stands for election.
    pub election: Option<Pattern>,
    /// Where nodes show values such as their term.
    #[serde(default)]
    pub values: Vec<ValueSource>,
    /// Patterns of log lines that report an internal error.
    #[serde(default)]
    pub alarms: Vec<Pattern>,
    /// Patterns of log lines that a thorough test must see on some node.
    #[serde(default)]
    pub must_log: Vec<Pattern>,
    /// The directory with the files of this version, if an upgrade replaces those beside the manifest.
    #[serde(skip)]
    pub(crate) directory: Option<PathBuf>,
    /// Test commands by name, which run on its nodes.
    #[serde(default)]
    pub tests: BTreeMap<String, TestEntry>,
    /// Directories beside the manifest with test commands, named as Antithesis names them.
    #[serde(default)]
    pub templates: Vec<PathBuf>,
}

/// How far the nodes of a service have come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    Started,
    /// A job is ready when it has succeeded.
    Ready,
}

/// Whether the command of a service is meant to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Lifetime {
    /// Any exit is a failure.
    #[default]
    Server,
    /// It must succeed before the load begins.
    Job,
    /// It may succeed at any time, and is not started again after that.
    Any,
    /// It is a test command, and runs only as that.
    Test,
}

impl Lifetime {
    /// Whether a node has no server that could be probed, or be hit by a fault.
    pub(crate) const fn must_end(self) -> bool {
        matches!(self, Self::Job | Self::Test)
    }
}

/// Whether a command that has ended by itself is started again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Restart {
    #[default]
    Never,
    /// An exit is harmless only before the load, or while a service that it needs is out of reach.
    BeforeLoad,
    /// The same, but it may also exit with 0 at any time, and is then started again whatever its lifetime.
    UnlessStopped,
    OnFailure,
    Always,
}

impl Service {
    /// Whether the nemesis may touch its nodes.
    pub fn gets_faults(&self) -> bool {
        self.faults.unwrap_or(!self.lifetime.must_end())
    }

    /// Whether only the process that `run` started is signalled when a node is asked to stop, as in a container.
    pub(crate) const fn passes_stop_on(&self) -> bool {
        self.image.is_some() || self.stop_signal.is_some()
    }

    /// Every shell command and text in which `{names}` are replaced.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &String> {
        self.commands().chain(self.files.values()).chain(self.env.values())
    }

    /// The texts in which a misspelt placeholder is an error.
    pub(super) fn checked_texts(&self) -> impl Iterator<Item = &String> {
        let requests = self.probes().filter_map(|(_, probe)| probe.request()).flat_map(Request::texts);
        let patterns = self.checks().filter_map(|(_, check)| check.pattern.as_ref());
        self.commands().chain(requests).chain(patterns).chain(self.env.values()).chain(self.lists.values())
    }

    /// Every shell command and word of a command that runs on its nodes, with its key.
    pub(crate) fn keyed_commands(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let optional = [("run", &self.run), ("setup", &self.setup), ("version", &self.version)];
        let optional = optional.into_iter().filter_map(|(key, command)| Some((key, command.as_ref()?)));
        let of_probes = self.probes().filter_map(|(key, probe)| Some((key, probe.command()?)));
        let tests = self.tests.values().filter_map(|entry| Some(("tests", entry.run.as_ref()?)));
        let health_check = self.healthcheck.settings().and_then(|settings| settings.test.as_ref());
        let tests = tests.chain(health_check.into_iter().flatten().map(|word| ("healthcheck", word)));
        let texts = optional
            .chain(self.post_start.iter().map(|hook| ("post-start", hook)))
            .chain(of_probes)
            .flat_map(|(key, command)| command.texts().iter().map(move |text| (key, text)));
        self.entrypoint.iter().flatten().map(|word| ("entrypoint", word)).chain(texts).chain(tests)
    }

    pub(crate) fn value_probes(&self) -> impl Iterator<Item = &ValueProbe> {
        self.values.iter().filter_map(ValueSource::probe)
    }

    pub(crate) fn value_patterns(&self) -> impl Iterator<Item = &Pattern> {
        self.values.iter().filter_map(ValueSource::log_pattern)
    }

    /// The probe that succeeds on the primary, if there is one.
    pub(crate) const fn primary_check(&self) -> Option<&Check> {
        match &self.primary {
            Some(Primary::Check(check)) => Some(check),
            Some(Primary::Log(_)) | None => None,
        }
    }

    /// The first value that is not allowed: its key, and a sentence that says why.
    pub(super) fn first_invalid_value(&self) -> Option<(&'static str, String)> {
        let nodes = self.count();
        Some(if nodes == 0 {
            ("nodes", "a system has at least 1 node, such as nodes = 3".to_owned())
        } else if NODES_MAX < nodes {
            ("nodes", format!("{nodes} nodes are too many: the maximum is {NODES_MAX}"))
        } else {
            return self
                .first_invalid_container_key()
                .or_else(|| self.relative_directory())
                .or_else(|| self.first_invalid_test());
        })
    }

    /// The first probe with an address or a pattern that is invalid once its placeholders are replaced.
    pub(super) fn first_invalid_probe(&self, manifest: &Manifest) -> Option<(&'static str, String)> {
        let example = LazyCell::new(|| Template::example(manifest));
        let of_request = |(key, probe): (_, &Probe)| Some((key, probe.request()?.prepare(&example).err()?));
        let mut with_patterns = self.checks().filter(|(_, check)| check.pattern.is_some());
        self.probes()
            .find_map(of_request)
            .or_else(|| with_patterns.find_map(|(key, check)| Some((key, check.pattern_on(&example).err()?))))
    }

    fn relative_directory(&self) -> Option<(&'static str, String)> {
        [("private", &self.private), ("readable", &self.readable)].into_iter().find_map(
            |(key, directories)| {
                let relative = directories.iter().find(|directory| !directory.is_absolute())?;
                let advice = "write its absolute path, such as \"/var/lib/x\"";
                Some((key, format!("{relative:?} is not a directory of the machine; {advice}")))
            },
        )
    }

    fn commands(&self) -> impl Iterator<Item = &String> {
        self.keyed_commands().map(|(_, command)| command)
    }

    /// Every probe, with its key.
    fn probes(&self) -> impl Iterator<Item = (&'static str, &Probe)> {
        let of_values = self.value_probes().map(|values| ("values", &values.probe));
        self.checks().map(|(key, check)| (key, &check.probe)).chain(of_values)
    }

    fn checks(&self) -> impl Iterator<Item = (&'static str, &Check)> {
        let checks = [("ready", self.ready.as_ref()), ("primary", self.primary_check())];
        checks.into_iter().filter_map(|(key, check)| Some((key, check?)))
    }
}

fn yes() -> bool {
    true
}

/// Reads `after`: a table of stages, or a list of services that must be ready.
fn dependencies<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, Stage>, D::Error> {
    struct ListOrTable;

    impl<'de> Visitor<'de> for ListOrTable {
        type Value = BTreeMap<String, Stage>;

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("a list of services such as [\"db\"], or a table such as { db = \"started\" }")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
            let mut stages = BTreeMap::new();
            while let Some(name) = list.next_element()? {
                stages.insert(name, Stage::Ready);
            }
            Ok(stages)
        }

        fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Self::Value, A::Error> {
            BTreeMap::deserialize(MapAccessDeserializer::new(table))
        }
    }

    deserializer.deserialize_any(ListOrTable)
}
