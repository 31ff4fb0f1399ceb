//! The manifest: the description of a system, written by its user.
//!
//! `docs/reference/any-system.md` is the reference of its keys; `manifest.schema.json` describes them to editors.

mod invariant;
mod probe;
mod request;
mod value_source;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use contract::Delivery;
use histories::Function;
use nemesis::span::Span;
use nemesis::{TomlError, UnknownName};
use regex_lite::Regex;
use replication::NodeId;
use serde::de::Error;
use serde::{Deserialize, Deserializer};

pub use contract::system::NODES_MAX;
pub use contract::user_file::ManifestError;

pub use self::invariant::{Condition, Invariant, InvariantError, NodeValue, Rule, Survives};
pub use self::probe::{Check, Probe};
pub(crate) use self::request::Prepared;
pub use self::request::Request;
pub use self::value_source::{ValueProbe, ValueSource};
use crate::maelstrom::{Settings, check_names};
use crate::template::{self, Template};

#[doc(hidden)]
pub use crate::compat::in_manifest::*;

/// Describes the keys to editors, as a JSON schema.
pub const SCHEMA: &str = include_str!("../manifest.schema.json");

/// The version of the format that this program reads.
pub const FORMAT: u32 = 1;

/// The longest time that a client may take for an operation. The harness gives up on a client a little later.
const TIMEOUT_MAX: Duration = Duration::from_mins(1);

/// The longest time in which a system may start, recover or notice a failure.
const TIME_MAX: Duration = Duration::from_hours(24);

/// What tribunal knows about a system.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Manifest {
    #[serde(default = "current_format")]
    pub format: u32,
    /// What the system is, in one line.
    #[serde(default)]
    pub summary: String,
    /// Shell command that prints the version of the system.
    pub version: Option<String>,
    /// Number of nodes, unless the command line says otherwise.
    #[serde(default = "three")]
    pub nodes: usize,
    /// Number of nodes that may fail while the others still answer. By default any minority.
    pub spares: Option<usize>,
    /// Whether a node still has its data when it restarts after a kill.
    #[serde(default = "yes")]
    pub durable: bool,
    /// What the program that `run` starts speaks, if it needs no client program.
    pub protocol: Option<Protocol>,
    /// Shell command that runs one node.
    pub run: String,
    /// Files by name, written to the node's data directory before its first start.
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    /// Text that is repeated for every node.
    #[serde(default)]
    pub lists: BTreeMap<String, String>,
    /// Further files and directories that the server or the client needs.
    #[serde(default)]
    pub include: Vec<PathBuf>,
    /// Environment variables of the node.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// User that runs the node, if tribunal was started by root.
    pub user: Option<String>,
    /// Directories of the machine that are replaced by a private one on each node.
    #[serde(default)]
    pub private: Vec<PathBuf>,
    /// Directories of the machine that nodes can read although they are below a directory that is private to each node, such as `/tmp`.
    #[serde(default)]
    pub readable: Vec<PathBuf>,
    /// Shell command that the first node runs until it succeeds once, to set the cluster up.
    pub setup: Option<String>,
    /// Succeeds when a node can serve.
    pub ready: Option<Check>,
    pub primary: Option<Primary>,
    /// Pattern of the log line with which a node stands for election.
    pub election: Option<Pattern>,
    /// Where nodes show values such as their term.
    #[serde(default)]
    pub values: Vec<ValueSource>,
    /// What must hold for these values.
    #[serde(default)]
    pub invariants: Vec<Invariant>,
    /// Patterns of log lines that report an internal error.
    #[serde(default)]
    pub alarms: Vec<Pattern>,
    /// Shell command that runs a client.
    #[serde(default)]
    pub client: String,
    /// Operations that the client offers. By default all.
    pub offers: Option<Vec<Function>>,
    /// What its queues promise.
    #[serde(default)]
    pub delivery: Delivery,
    /// How long a client may take for one operation.
    #[serde(default = "seconds::<2>")]
    pub timeout: Time,
    /// Whether clients can read one replica by itself.
    #[serde(default)]
    pub replicas: bool,
    /// Programs that must be installed, each with the command that installs it.
    #[serde(default)]
    pub needs: BTreeMap<String, String>,
    /// How long all nodes may take to be ready after their start.
    #[serde(default = "seconds::<60>")]
    pub starts_within: Time,
    /// How long the system may take to answer again after a fault that it survives.
    #[serde(default = "seconds::<20>")]
    pub recovers_within: Time,
    /// How long nodes wait for a silent node before they replace it.
    #[serde(default = "seconds::<1>")]
    pub detects_within: Time,
    /// The share of all operations that the system serves under any fault, from 0 to 1.
    pub availability: Option<f64>,
    /// In a simulated run, a thread is stalled shortly after one in so many system calls. By default the seed decides.
    pub preempt_one_in: Option<NonZeroU32>,
    /// The network of programs written for Maelstrom.
    #[serde(default)]
    pub maelstrom: Settings,
}

/// A protocol that this program knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Protocol {
    /// Messages as JSON lines on standard input and output, as Maelstrom defines them.
    Maelstrom,
}

/// How to find out whether a node is the primary.
#[derive(Debug, Clone)]
pub enum Primary {
    /// A probe that succeeds there.
    Check(Check),
    /// Lines of its log.
    Log(LogRoles),
}

/// The log lines that report that a node became primary, or lost that role.
#[derive(Debug, Clone)]
pub struct LogRoles {
    pub gained: Pattern,
    pub lost: Pattern,
}

/// A regular expression.
#[derive(Debug, Clone)]
pub struct Pattern(pub Regex);

/// A duration such as `10s` or `250ms`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Time(pub Duration);

impl Manifest {
    /// Reads the manifest `text` of the file called `file`.
    ///
    /// # Errors
    /// When it is not valid TOML, has an unknown key, lacks a required one, or a value is not allowed.
    pub fn parse(file: &str, text: &str) -> Result<Self, ManifestError> {
        let manifest: Self = toml::from_str(text).map_err(|error| explain(file, text, &error))?;
        let refuse = |line, message| Err(ManifestError { file: file.to_owned(), line, message });
        if manifest.protocol.is_none() && line_of_key(text, "client").is_none() {
            return refuse(None, missing("client"));
        }
        if let Some((key, message)) = manifest.first_invalid_value() {
            return refuse(line_of_key(text, key), message);
        }
        if let Some((word, name)) = manifest.misspelt() {
            let line = text.lines().position(|line| line.contains(&format!("{{{word}}}")));
            let message = format!("{{{word}}} is not a known placeholder, did you mean {{{name}}}?");
            return refuse(line.map(|index| index + 1), message);
        }
        if let Some((key, message)) = manifest.first_invalid_probe() {
            return refuse(line_of_key(text, key), message);
        }
        Ok(manifest)
    }

    /// The first word in braces that looks like a misspelt name, and the name. Files have words of their own, such as the `{date}` of a log.
    fn misspelt(&self) -> Option<(&str, &str)> {
        let lists = self.lists.keys().map(String::as_str);
        let names: Vec<&str> = template::NAMES.into_iter().chain(lists).collect();
        let requests = self.probes().filter_map(|(_, probe)| probe.request()).flat_map(Request::texts);
        let patterns = self.checks().filter_map(|(_, check)| check.pattern.as_ref());
        let texts = self
            .commands()
            .chain(requests)
            .chain(patterns)
            .chain(self.env.values())
            .chain(self.lists.values());
        texts.map(String::as_str).find_map(|text| template::misspelt(text, &names))
    }

    /// Number of nodes of `nodes` that may fail while the others still answer.
    #[must_use]
    pub fn spares_of(&self, nodes: usize) -> usize {
        self.spares.unwrap_or(nodes.saturating_sub(1) / 2).min(nodes.saturating_sub(1))
    }

    /// Every shell command and text in which `{names}` are replaced.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.commands().chain(self.files.values()).chain(self.env.values()).map(String::as_str)
    }

    /// Every shell command that runs on a node or as a client, with its key.
    pub(crate) fn keyed_commands(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let optional = [("setup", &self.setup), ("version", &self.version)];
        let optional = optional.into_iter().filter_map(|(key, command)| Some((key, command.as_ref()?)));
        let of_probes = self.probes().filter_map(|(key, probe)| Some((key, probe.command()?)));
        [("run", &self.run), ("client", &self.client)].into_iter().chain(optional).chain(of_probes)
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

    /// The names of all values that nodes report.
    #[must_use]
    pub fn value_names(&self) -> BTreeSet<&str> {
        self.values.iter().flat_map(ValueSource::names).collect()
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
    fn first_invalid_value(&self) -> Option<(&'static str, String)> {
        let Self { format, nodes, .. } = *self;
        let names: Vec<&str> = self.maelstrom.names.iter().map(NodeId::as_str).collect();
        Some(if format != FORMAT {
            let known = format!("this version of tribunal, which reads format {FORMAT}");
            ("format", format!("format {format} is not known to {known}"))
        } else if nodes == 0 {
            ("nodes", "a system has at least 1 node, such as nodes = 3".to_owned())
        } else if NODES_MAX < nodes {
            ("nodes", format!("{nodes} nodes are too many: the maximum is {NODES_MAX}"))
        } else if self.spares.is_some_and(|spares| nodes <= spares) {
            ("spares", format!("at most {} of {nodes} nodes can be spared", nodes - 1))
        } else if self.run.trim().is_empty() {
            ("run", "the command that runs a node is empty".to_owned())
        } else if self.protocol == Some(Protocol::Maelstrom) && !cfg!(feature = "maelstrom") {
            ("protocol", "this program was built without the feature `maelstrom`".to_owned())
        } else if self.protocol.is_some() && !self.client.is_empty() {
            ("client", "a program that speaks a protocol needs no client".to_owned())
        } else if self.protocol.is_none() && self.client.trim().is_empty() {
            ("client", "the command that runs a client is empty".to_owned())
        } else if let Some(share) = self.availability.filter(|share| !(0.0..=1.0).contains(share)) {
            ("availability", format!("{share} is not a fraction from 0 to 1, such as 0.99"))
        } else if let Some(error) = self.invariants.iter().find_map(|it| it.first_error(&self.values)) {
            ("invariants", error)
        } else if let Err(reason) = check_names(&names) {
            ("names", reason.to_string())
        } else if !names.is_empty() && names.len() < nodes {
            ("names", format!("{nodes} nodes need {nodes} names"))
        } else {
            return self.time_out_of_bounds().or_else(|| self.relative_directory());
        })
    }

    /// The first probe with an address or a pattern that is invalid once its placeholders are replaced.
    fn first_invalid_probe(&self) -> Option<(&'static str, String)> {
        let example = LazyCell::new(|| Template::example(self));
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

    /// The first time that is too short or too long.
    fn time_out_of_bounds(&self) -> Option<(&'static str, String)> {
        let times = [
            ("timeout", self.timeout, TIMEOUT_MAX, "a minute"),
            ("latency", self.maelstrom.latency.unwrap_or(self.timeout), TIMEOUT_MAX, "a minute"),
            ("starts-within", self.starts_within, TIME_MAX, "a day"),
            ("recovers-within", self.recovers_within, TIME_MAX, "a day"),
            ("detects-within", self.detects_within, TIME_MAX, "a day"),
        ];
        let is_wrong = |Time(time): Time, most: Duration| time.is_zero() || most < time;
        let (key, Time(time), _, most) =
            times.into_iter().find(|(_, time, most, _)| is_wrong(*time, *most))?;
        Some((key, format!("{} is out of range: it must be above 0 and at most {most}", Span(time))))
    }
}

fn current_format() -> u32 {
    FORMAT
}

fn yes() -> bool {
    true
}

fn three() -> usize {
    3
}

fn seconds<const COUNT: u64>() -> Time {
    Time(Duration::from_secs(COUNT))
}

/// Every key of a manifest.
fn keys() -> Vec<String> {
    let schema: serde_json::Value = serde_json::from_str(SCHEMA).expect("the schema is JSON");
    schema["properties"].as_object().expect("it has properties").keys().cloned().collect()
}

/// Turns an error of the TOML parser into a sentence that says what to write.
fn explain(file: &str, text: &str, error: &toml::de::Error) -> ManifestError {
    let output = error.message();
    let problem = TomlError::of(text, error);
    let name = output.split('`').nth(1).unwrap_or_default();
    let is_key = keys().iter().any(|key| key == name);
    let message = if output.starts_with("unknown field") && output.contains("`run`") && !is_key {
        UnknownName::new("key", name, keys()).to_string()
    } else if output.starts_with("missing field") {
        missing(name)
    } else {
        problem.message
    };
    let line = if output.starts_with("missing field") { None } else { problem.line };
    ManifestError { file: file.to_owned(), line, message }
}

fn missing(key: &str) -> String {
    let example = match key {
        "run" => "the command that runs one node, such as run = \"./server --listen {ip}:7000\"",
        "client" => "the command that runs a client, such as client = \"python3 client.py {ip}\"",
        "gained" => "the log line with which a node becomes the primary, such as gained = \"became leader\"",
        "lost" => "the log line with which it stops being the primary, such as lost = \"became follower\"",
        "pattern" => r"what to find in the probe's output, such as pattern = 'offset:(?<offset>\d+)'",
        _ => "see: tribunal help manifest",
    };
    format!("the key {key:?} is missing: {example}")
}

/// The line of `text` that sets `key`.
fn line_of_key(text: &str, key: &str) -> Option<usize> {
    let gives = |line: &str| {
        let rest = line.trim_start().trim_start_matches("[[").strip_prefix(key);
        rest.is_some_and(|rest| rest.trim_start().starts_with(['=', '.', ']']))
    };
    text.lines().position(gives).map(|index| index + 1)
}

impl Pattern {
    fn new(text: &str) -> Result<Self, String> {
        Regex::new(text).map(Self).map_err(|error| format!("{text:?} is not a regular expression: {error}"))
    }
}

impl<'de> Deserialize<'de> for Pattern {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(&String::deserialize(deserializer)?).map_err(Error::custom)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map(|Span(time)| Self(time)).map_err(Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(text: &str) -> String {
        Manifest::parse("x.toml", text).expect_err("it is refused").to_string()
    }

    #[test]
    fn two_lines_are_a_manifest() {
        let manifest = Manifest::parse("x.toml", "run = 'server'\nclient = 'client'\n").expect("it is whole");
        assert_eq!((manifest.nodes, manifest.spares_of(3), manifest.spares_of(5)), (3, 1, 2));
        assert_eq!(manifest.timeout.0, Duration::from_secs(2));
    }

    #[test]
    fn an_error_names_the_line_and_what_to_write() {
        let check = |text: &str, expected: &str| {
            let description = refusal(text);
            assert!(description.starts_with(expected), "{description}");
        };
        check(
            "nodse = 3\nrun = 'a'\nclient = 'b'",
            "x.toml, line 1: unknown key \"nodse\", did you mean \"nodes\"?",
        );
        check(
            "run = 'a'\n",
            "x.toml: the key \"client\" is missing: the command that runs a client, such as",
        );
        check(
            "run = 'a'\nclient = 'b {nmae}'",
            "x.toml, line 2: {nmae} is not a known placeholder, did you mean {name}?",
        );
        check("run = 'a'\nclient = 'b'\nprotocol = 'maelstrom'", "x.toml, line 2: a program that speaks");
        check("format = 9\nrun = 'a'\nclient = 'b'", "x.toml, line 1: format 9 is not known");
        for (line, expected) in [
            ("nodes = 0", "a system has at least 1 node"),
            ("nodes = 'x'", "string \"x\" is not a whole number"),
            ("nodes = 51", "51 nodes are too many: the maximum is 50"),
            ("timeout = 'x'", "\"x\" is not a time"),
            ("timeout = '90s'", "90s is out of range"),
            ("detects-within = '0s'", "0ns is out of range: it must be above 0 and at most a day"),
            ("alarms = ['(']", "\"(\" is not a regular expression"),
            ("values = ['(']", "\"(\" is not a regular expression"),
            ("values = ['term (.)']", "the pattern names no value"),
            ("values = [{ command = 'c', pattern = '(?<a>.)', every = '1ms' }]", "1ms is out of range"),
            ("[[invariants]]\nequal = 'a'", "invariants need values"),
            ("primary = 3", "invalid type: integer `3`, expected a command, a table"),
            ("primary = { gained = 'a' }", "the key \"lost\" is missing"),
            ("primary = { http = 'http://{ip}', lost = 'a' }", "`gained` and `lost` belong to"),
            ("primary = { tcp = '{ip}:1', pattern = '({name}' }", "\"({name}\" is not a regular expression"),
            ("ready = { tcp = '{ip}:1', http = 'http://{ip}' }", "a probe has exactly one of the keys"),
            ("ready = { tcp = '{ip}:1', body = 'a' }", "`body` belongs to `http`"),
            ("ready = { tcp = '{ip}:1', every = '1s' }", "`every` belongs to"),
            ("ready = { tcp = '{ip}' }", "\"{ip}\" has no valid port"),
            ("ready = { tcp = '{nmae}:1' }", "{nmae} is not a known placeholder"),
            ("ready = { http = 'https://{ip}' }", "\"https://{ip}\" does not begin with http://"),
            ("ready = { http = 'http://{ip}/a b' }", "\"http://{ip}/a b\" has a character that must be"),
            ("values = [{ http = 'http://db', pattern = '(?<a>.)' }]", "\"http://db\" has an unknown host"),
            ("values = [{ http = 'http://{ip}' }]", "the key \"pattern\" is missing"),
            ("private = ['var']", "\"var\" is not a directory of the machine"),
            ("protocol = 'http'", "unknown variant `http`"),
            ("availability = nan", "NaN is not a fraction from 0 to 1"),
            ("nodes = -1", ""),
            ("starts-within = '1e300s'", ""),
            ("availability = 99", "99 is not a fraction from 0 to 1"),
        ] {
            check(&format!("run = 'a'\nclient = 'b'\n{line}"), &format!("x.toml, line 3: {expected}"));
        }
    }

    #[test]
    fn an_invariant_that_could_never_be_judged_is_refused() {
        let values = r"values = ['term (?<term>\d+)', { command = 'c', pattern = '(?<hash>.+)' }]";
        for (invariant, expected) in [
            ("{ equal = 'trem' }", "unknown value \"trem\", did you mean \"term\"?"),
            ("{ equal = 'term', where = { role = 'leader' } }", "unknown value \"role\""),
            (
                "{ equal = 'hash', per = 'term' }",
                "`hash per term is equal on all nodes` needs hash and term from one",
            ),
            ("{ never-decreases = 'term' }", "say what term survives"),
            ("{ never-changes = 'term', survives = 'kill' }", "unknown variant `kill`"),
            ("{ never-changes = 'term', survives = 'restart', stored-if.x = 'y' }", "unknown value \"x\""),
            ("{ equal = 'term', survives = 'restart' }", "`survives` and `stored-if` belong to"),
            ("{ equal = 'term', one-primary-per = 'term' }", "an invariant has exactly one of the keys"),
            ("{ one-primary-per = [] }", "`one-primary-per` needs a value"),
            ("{ grows = 'term' }", "unknown field `grows`"),
        ] {
            let text = refusal(&format!("run = 'a'\nclient = 'b'\n{values}\ninvariants = [{invariant}]"));
            assert!(text.starts_with(&format!("x.toml, line 4: {expected}")), "{text}");
        }
    }

    #[test]
    fn nodes_of_maelstrom_need_distinct_names_that_no_client_has() {
        let check = |names: &str, expected: &str| {
            let text = refusal(&format!("run = 'a'\nprotocol = 'maelstrom'\n[maelstrom]\nnames = {names}"));
            assert_eq!(text, format!("x.toml, line 4: {expected}"));
        };
        check("['a', 'b']", "3 nodes need 3 names");
        check("['a', 'b', 'a']", "two nodes are called \"a\"");
        check("['a', 'b', 'c1']", "the name \"c1\" is reserved");
    }

    #[test]
    fn a_file_may_have_words_in_braces_of_its_own() {
        let text = "run = 'a'\nclient = 'b'\nfiles.'log.conf' = 'format = {date} {nmae}'";
        assert!(Manifest::parse("x.toml", text).is_ok());
    }

    #[test]
    fn every_key_is_known_and_described_to_editors() {
        // The parser lists the fields, each in backticks, after the unknown one.
        let error = toml::from_str::<Manifest>("unknown = 1").expect_err("it is refused");
        let fields: BTreeSet<&str> = error.message().split('`').skip(3).step_by(2).collect();
        assert_eq!(fields, keys().iter().map(String::as_str).collect());
    }
}
