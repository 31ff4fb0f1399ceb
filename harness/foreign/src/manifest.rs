//! The manifest: the description of a system, written by its user.
//!
//! `docs/reference/manifest.md` is the reference of its keys; `manifest.schema.json` describes them to editors.

mod client;
mod command_line;
mod consistency;
mod container;
mod document;
mod health_check;
mod invariant;
mod naming;
mod network;
mod probe;
mod request;
mod roles;
mod runbook;
mod service;
mod stop_signal;
mod test_commands;
mod test_entry;
mod value_source;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use contract::Delivery;
use contract::user_file::ManifestError;
use histories::Function;
use nemesis_policy::runbook::ActionName;
use nemesis_policy::span::Span;
use regex_lite::Regex;
use replication::NodeId;
use serde::de::Error;
use serde::{Deserialize, Deserializer};

pub use self::client::{Builtin, Client, EtcdSettings, HttpSettings, PostgresSettings, RedisSettings};
pub(crate) use self::client::{Encoding, HttpOperation, LOCAL_READ, Matcher, SentinelSettings};
pub use self::command_line::CommandLine;
pub use self::consistency::Consistencies;
pub(crate) use self::container::MODE_MAX;
pub(crate) use self::container::{HOME_IN_ROOT, check_target};
pub use self::container::{Ulimit, Ulimits, Volume, VolumeContents};
use self::document::Document;
pub(crate) use self::document::is_key_of_service;
pub use self::health_check::{HealthCheck, HealthSettings};
pub use self::invariant::{Condition, Invariant, InvariantError, NodeValue, Rule, Survives};
use self::network::Latencies;
pub use self::probe::{Check, Probe};
pub(crate) use self::request::Prepared;
pub use self::request::Request;
use self::roles::RoleError;
pub use self::runbook::{ActionEntry, Membership, Upgrade};
pub use self::service::{Lifetime, Restart, Service, Stage};
pub use self::stop_signal::StopSignal;
pub use self::test_entry::TestEntry;
pub use self::value_source::{ValueProbe, ValueSource};
use crate::maelstrom::{Settings, check_names};
use crate::template;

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
    /// What the program that `run` starts speaks, if it needs no client program.
    pub protocol: Option<Protocol>,
    /// The kinds of its nodes. There is at least one.
    #[serde(skip)]
    pub services: Vec<Service>,
    /// Those of the main role after an upgrade. `services` has the version with which nodes begin.
    #[serde(skip)]
    upgraded_services: Vec<Service>,
    /// Commands that an operator runs, such as a compaction.
    #[serde(default)]
    pub actions: BTreeMap<ActionName, ActionEntry>,
    pub membership: Option<Membership>,
    pub upgrade: Option<Upgrade>,
    /// A replica that has missed so many writes needs a snapshot.
    snapshot_after: Option<NonZeroU32>,
    /// The role whose nodes are the replicas. By default the only one that gets faults.
    main: Option<String>,
    /// The role whose nodes the clients talk to, such as a proxy. By default the main one.
    via: Option<String>,
    /// Further files and directories that the server or the client needs.
    #[serde(default)]
    pub include: Vec<PathBuf>,
    /// The files that name the fields of its messages in Protocol Buffers.
    #[serde(default)]
    pub proto: Vec<PathBuf>,
    /// The variables of a Compose file whose values are in this manifest. `pack` names them.
    #[serde(default)]
    pub replaced_variables: Vec<String>,
    /// The variables of the caller that all its programs get.
    #[serde(default)]
    pub pass_env: Vec<String>,
    /// What must hold for the values that nodes report.
    #[serde(default)]
    pub invariants: Vec<Invariant>,
    /// The names of the templates that runs choose from. By default all.
    pub only_templates: Option<Vec<String>>,
    /// Whether the load waits until a program has sent `setup_complete`. By default it does if the system was prepared for Antithesis.
    pub setup_complete: Option<bool>,
    pub client: Option<Client>,
    /// Operations that the client offers. [`Self::offered`] has the default.
    pub offers: Option<Vec<Function>>,
    /// The shipped workload files that a search runs too.
    workloads: Option<Vec<String>>,
    /// What it promises about its answers.
    #[serde(default)]
    pub consistency: Consistencies,
    /// What its queues promise.
    #[serde(default)]
    pub delivery: Delivery,
    /// How long a client may take for one operation.
    #[serde(default = "seconds::<2>")]
    pub timeout: Time,
    /// Whether clients can read one replica by itself. [`Self::has_replicas`] has the default.
    replicas: Option<bool>,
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
    #[serde(default)]
    latency: Latencies,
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
    pub fn parse(file: &str, text: &str) -> Result<Self, ManifestError> {
        let mut document = Document::read(file, text)?;
        let manifest = &document.manifest;
        if manifest.protocol.is_none() && manifest.client.is_none() && !manifest.may_have_tests() {
            return Err(document.error(None, "client", missing("client")));
        }
        for service in &manifest.services {
            if let Some((key, message)) = service.first_invalid_value() {
                return Err(document.error(Some(service), key, message));
            }
        }
        if let Some(RoleError { service, key, message }) = manifest.first_invalid_role() {
            return Err(document.error(service, key, message));
        }
        if let Some((key, message)) = manifest.first_invalid_value() {
            return Err(document.error(None, key, message));
        }
        if let Some((key, message)) =
            manifest.first_invalid_procedure().or_else(|| manifest.first_invalid_latency())
        {
            return Err(document.error(None, key, message));
        }
        document.manifest.split_versions();
        let manifest = &document.manifest;
        if let Some((word, name)) = manifest.misspelt() {
            let line = text.lines().position(|line| line.contains(&format!("{{{word}}}")));
            let message = format!("{{{word}}} is not a known placeholder, did you mean {{{name}}}?");
            return Err(ManifestError { file: file.to_owned(), line: line.map(|index| index + 1), message });
        }
        for service in &manifest.services {
            if let Some((key, message)) = service.first_invalid_probe(manifest) {
                return Err(document.error(Some(service), key, message));
            }
        }
        Ok(document.manifest)
    }

    /// The first word in braces that looks like a misspelt name, and the name. Files have words of their own, such as the `{date}` of a log.
    fn misspelt(&self) -> Option<(&str, &str)> {
        let lists = self.services.iter().flat_map(|service| service.lists.keys()).map(String::as_str);
        let of_peer = if self.has_tasks() { &template::NAMES_OF_PEER[..] } else { &[] };
        let names: Vec<&str> =
            template::NAMES.into_iter().chain(of_peer.iter().copied()).chain(lists).collect();
        let services = self.services_of_all_versions().filter(|service| service.placeholders);
        let of_operator = self.operator_commands().map(|(_, text)| text);
        let mut texts =
            services.flat_map(Service::checked_texts).chain(self.client_command()).chain(of_operator);
        texts.find_map(|text| template::misspelt(text, &names))
    }

    /// Every command and text that may name files beside the manifest. Those in an image name its own.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let on_machine = self.services_of_all_versions().filter(|service| service.image.is_none());
        let has_programs = self.services.iter().any(|service| service.image.is_none());
        let of_operator = self.operator_commands().filter(move |_| has_programs).map(|(_, text)| text);
        on_machine
            .flat_map(Service::texts)
            .chain(of_operator)
            .chain(self.client_command())
            .map(String::as_str)
    }

    /// Every shell command that runs on a node or as a client, with its key.
    pub(crate) fn keyed_commands(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let client = self.client_command().map(|command| ("client", command));
        let upgraded =
            self.upgraded_services.iter().flat_map(|service| &service.run).flat_map(CommandLine::texts);
        let of_services = self.services.iter().flat_map(Service::keyed_commands);
        of_services
            .chain(upgraded.map(|text| ("upgrade", text)))
            .chain(self.operator_commands())
            .chain(client)
    }

    /// The directories that any of its services may read although the sandbox hides them.
    pub(crate) fn readable(&self) -> impl Iterator<Item = &PathBuf> {
        self.services.iter().flat_map(|service| &service.readable)
    }

    /// How long all nodes may take to be ready. The waits for first health checks do not count against `starts-within`.
    pub(crate) fn startup_limit(&self) -> Duration {
        let intervals = self.services.iter().filter_map(|service| service.healthcheck.settings()?.interval);
        intervals.fold(self.starts_within.0, |sum, Time(interval)| sum + interval)
    }

    /// The names of all values that nodes report.
    pub fn value_names(&self) -> BTreeSet<&str> {
        self.services.iter().flat_map(|service| &service.values).flat_map(ValueSource::names).collect()
    }

    /// The first value that is not allowed: its key, and a sentence that says why.
    fn first_invalid_value(&self) -> Option<(&'static str, String)> {
        let format = self.format;
        let nodes = self.replica_count();
        let values: Vec<ValueSource> =
            self.services.iter().flat_map(|service| service.values.clone()).collect();
        let names: Vec<&str> = self.maelstrom.names.iter().map(NodeId::as_str).collect();
        let is_client_empty = self.client_command().is_some_and(|command| command.trim().is_empty());
        Some(if format != FORMAT {
            let known = format!("this version of tribunal, which reads format {FORMAT}");
            ("format", format!("format {format} is not known to {known}"))
        } else if self.protocol.is_some() && self.has_roles() {
            ("protocol", "programs written for Maelstrom are all alike, and have no `services`".to_owned())
        } else if self.protocol == Some(Protocol::Maelstrom) && !cfg!(feature = "maelstrom") {
            ("protocol", "this program was built without the feature `maelstrom`".to_owned())
        } else if self.protocol.is_some() && self.client.is_some() && !is_client_empty {
            ("client", "a program that speaks a protocol needs no client".to_owned())
        } else if self.protocol.is_none() && is_client_empty {
            ("client", "the command that runs a client is empty".to_owned())
        } else if let Some(name) = self.pass_env.iter().find(|name| !is_variable_name(name)) {
            ("pass-env", format!("{name:?} is not the name of a variable; list each name, without a value"))
        } else if let Some(share) = self.availability.filter(|share| !(0.0..=1.0).contains(share)) {
            ("availability", format!("{share} is not a fraction from 0 to 1, such as 0.99"))
        } else if let Some(error) = self.invariants.iter().find_map(|it| it.first_error(&values)) {
            ("invariants", error)
        } else if let Err(reason) = check_names(&names) {
            ("maelstrom.names", reason.to_string())
        } else if !names.is_empty() && names.len() < nodes {
            ("maelstrom.names", format!("{nodes} nodes need {nodes} names"))
        } else {
            return self.time_out_of_bounds().or_else(|| self.first_beyond_client());
        })
    }

    /// The first time that is too short or too long.
    fn time_out_of_bounds(&self) -> Option<(&'static str, String)> {
        let times = [
            ("timeout", self.timeout, TIMEOUT_MAX, "a minute"),
            ("maelstrom.latency", self.maelstrom.latency.unwrap_or(self.timeout), TIMEOUT_MAX, "a minute"),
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

fn is_variable_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|char| char.is_ascii_alphanumeric() || "_.-".contains(char))
}

fn current_format() -> u32 {
    FORMAT
}

fn seconds<const COUNT: u64>() -> Time {
    Time(Duration::from_secs(COUNT))
}

fn missing(key: &str) -> String {
    let example = match key {
        "run" => "the command that runs one node, such as run = \"./server --listen {ip}:7000\"",
        "client" => {
            "the command that runs a client, such as client = \"python3 client.py {ip}\", or a built-in one, such as client = { protocol = \"redis\" }"
        }
        "protocol" => "that of the built-in client, which is etcd, redis, postgres or http",
        "path" => "that of an operation's request, such as path = \"/kv/{key}\"",
        "gained" => "the log line with which a node becomes the primary, such as gained = \"became leader\"",
        "lost" => "the log line with which it stops being the primary, such as lost = \"became follower\"",
        "pattern" => r"what to find in the probe's output, such as pattern = 'offset:(?<offset>\d+)'",
        _ => "see: tribunal help manifest",
    };
    format!("the key {key:?} is missing: {example}")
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
        assert_eq!(
            (manifest.replica_count(), manifest.roster(3).spares, manifest.roster(5).spares),
            (3, 1, 2)
        );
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
}
