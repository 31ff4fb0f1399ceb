//! The file of a workload. `docs/reference/workloads.md` describes its keys.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use contract::user_file::{MAELSTROM_WORKLOADS, ManifestError};
use histories::ModelName;
use histories::kafka::Phenomenon;
use nemesis_policy::{TomlError, UnknownName};
use record::text::duration;
use record::text::quantity::{Rate, weight};
use serde::{Deserialize, Deserializer, de};
use serde_json::Value;
use strum::IntoStaticStr;

use super::rules::model;
use super::template;
use crate::workload::mix::Mix;

/// Version of the format.
const FORMAT: u32 = 1;

/// The largest sum of all weights. Drawing needs some room below the largest float.
const WEIGHTS_MAX: f64 = 1e300;

/// What clients do, and what must hold.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct File {
    /// [`FORMAT`].
    #[serde(default = "current")]
    format: u32,
    /// What the workload is, in one line.
    #[serde(default)]
    pub summary: String,
    /// Operations per second, unless the command line says otherwise.
    pub rate: Option<f64>,
    /// Whether it has clients. Otherwise only the test commands of the system run.
    #[serde(default = "yes")]
    clients: bool,
    /// Operations that one client does in this order before all others.
    #[serde(default)]
    pub before: Vec<Step>,
    /// Time between the end of the last fault and the last operations.
    #[serde(default, deserialize_with = "span")]
    pub settle: Duration,
    /// Operations that every client does at the end.
    #[serde(default)]
    pub last: Vec<Step>,
    /// Shell command of a program that draws the operations.
    pub program: Option<String>,
    /// Further files and directories that its programs need.
    #[serde(default)]
    pub include: Vec<PathBuf>,
    /// The workload of Maelstrom whose schema the replies of its programs must follow.
    maelstrom_schema: Option<String>,
    #[serde(default)]
    pub operations: BTreeMap<String, Operation>,
    /// What names in braces stand for.
    #[serde(default)]
    pub draw: BTreeMap<String, Choice>,
    #[serde(default)]
    pub rules: Vec<Rule>,
    /// The workloads that take the place of all operations and rules.
    mix: Option<Mix>,
}

/// An operation that clients draw.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Operation {
    /// Share of all operations, compared with others.
    #[serde(default = "one", deserialize_with = "weight")]
    pub weight: f64,
    /// Its argument, in which names in braces are replaced.
    #[serde(default)]
    pub value: Value,
    /// Whether a run can be valid although it never succeeded.
    #[serde(default)]
    pub optional: bool,
    /// Whether the answer null means that there was nothing to return. Rules do not judge such answers.
    #[serde(default)]
    pub nullable: bool,
}

/// An operation at a certain time: its name, or its name and its argument.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(from = "NameOrStep")]
pub struct Step {
    pub f: String,
    pub value: Value,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum NameOrStep {
    Name(String),
    Step {
        f: String,
        #[serde(default)]
        value: Value,
    },
}

/// What is drawn for a name in braces.
#[derive(Debug, Clone, Deserialize)]
#[serde(untagged, expecting = "expected a list, a range such as { from = 1, to = 9 }, or \"unique\"")]
pub enum Choice {
    /// `"unique"`: an integer that no other operation of the run has.
    Unique(Unique),
    /// One of these.
    OneOf(Vec<Value>),
    /// An integer between these, both included.
    Range { from: i64, to: i64 },
}

/// The word `unique`.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unique {
    Unique,
}

/// What must hold for the answers.
#[derive(Debug, Clone, Deserialize, IntoStaticStr)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[strum(serialize_all = "kebab-case")]
pub enum Rule {
    /// The sum of all numbers in an answer of this operation never changes.
    Total(String),
    /// No two answers of this operation are equal.
    Unique(String),
    /// The answer of this operation is never smaller than one that came before the operation was called.
    Grows(String),
    /// Every argument of `added` that was acknowledged is in each answer of `read` that was asked for after the last addition and `settle`.
    Keeps(Additions),
    /// Every answer of `read` that was asked for after the last addition and `settle` is the sum of all arguments of `added`.
    Sum(Additions),
    /// Every answer of this operation is its argument.
    Echoes(String),
    /// The operations are those of this kind of object, and are linearizable.
    Model(#[serde(deserialize_with = "model_name")] ModelName),
    /// Shell command of a program that judges the history.
    Program(String),
    /// The operations are those of Kafka-style logs, and show none of their anomalies.
    Kafka(LogRule),
    /// Watches get every change once and in order. The rule generates its operations.
    Watch(WatchRule),
    /// A lease does not expire while it is renewed. The rule generates its operations.
    Lease(LeaseRule),
}

/// The settings of the rule `watch`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { progress = true }")]
pub struct WatchRule {
    /// Whether some polls ask for a progress notification.
    #[serde(default)]
    pub progress: bool,
    /// As in [`LogRule`].
    #[serde(default, deserialize_with = "phenomena")]
    pub allow: BTreeSet<Phenomenon>,
    #[serde(default, deserialize_with = "phenomena")]
    pub forbid: BTreeSet<Phenomenon>,
}

/// The settings of the rule `lease`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { ttl = \"2s\" }")]
pub struct LeaseRule {
    /// How long a lease lasts without a renewal.
    #[serde(deserialize_with = "whole_seconds")]
    pub ttl: Duration,
}

/// The settings of the rule `kafka`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { generate = \"assign\" }")]
pub struct LogRule {
    /// The operations that tribunal generates, if neither `operations` nor `program` does.
    pub generate: Option<LogOperations>,
    /// Anomalies that are legal in this system.
    #[serde(default, deserialize_with = "phenomena")]
    pub allow: BTreeSet<Phenomenon>,
    /// Anomalies that are illegal in this system, although Kafka has them.
    #[serde(default, deserialize_with = "phenomena")]
    pub forbid: BTreeSet<Phenomenon>,
}

/// The operations that a client of logs gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LogOperations {
    /// Maelstrom's: each poll names its offsets, and consumers commit them.
    Offsets,
    /// Jepsen's: a consumer is assigned some logs, and keeps its positions in them.
    Assign,
    /// The same, with transactions of several sends and polls.
    Transactions,
}

/// The names of two operations: one adds something, the other reads what was added.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { added = \"add\", read = \"read\" }")]
pub struct Additions {
    pub added: String,
    pub read: String,
}

impl File {
    /// Reads the `text` of the file called `name`.
    ///
    /// # Errors
    /// When it has an error; the message says which.
    pub fn parse(name: &str, text: &str) -> Result<Self, ManifestError> {
        let refused = |line, message| ManifestError { file: name.to_owned(), line, message };
        let file: Self = toml::from_str(text).map_err(|error| {
            let TomlError { line, message } = TomlError::of(text, &error);
            refused(line, message)
        })?;
        match file.first_error() {
            None => Ok(file),
            Some((word, message)) => {
                let line = text.lines().position(|line| line.contains(&word)).map(|index| index + 1);
                Err(refused(line, message))
            }
        }
    }

    /// A file without rules, whose only operations are the `last` ones.
    pub(super) fn with_only(last: Vec<Step>) -> Self {
        Self {
            format: FORMAT,
            summary: String::new(),
            rate: None,
            clients: true,
            before: Vec::new(),
            settle: Duration::ZERO,
            last,
            program: None,
            include: Vec::new(),
            maelstrom_schema: None,
            operations: BTreeMap::new(),
            draw: BTreeMap::new(),
            rules: Vec::new(),
            mix: None,
        }
    }

    /// Whether clients send operations.
    pub const fn has_clients(&self) -> bool {
        self.clients
    }

    /// Its workloads, if it is a mix.
    pub const fn mix(&self) -> Option<&Mix> {
        self.mix.as_ref()
    }

    /// Every shell command.
    pub fn commands(&self) -> impl Iterator<Item = &str> {
        let rules = self.rules.iter().filter_map(|rule| {
            let Rule::Program(command) = rule else { return None };
            Some(command)
        });
        rules.chain(&self.program).map(String::as_str)
    }

    /// The workload of Maelstrom whose schema the replies of its programs must follow.
    pub fn maelstrom_schema(&self) -> Option<&'static str> {
        MAELSTROM_WORKLOADS.into_iter().find(|name| self.maelstrom_schema.as_deref() == Some(name))
    }

    /// Whether a run can be valid although the operation `name` never succeeded.
    pub(crate) fn is_optional(&self, name: &str) -> bool {
        // Jepsen's tests of logs replace a client with a `crash`, which never succeeds.
        let is_housekeeping = matches!(name, "crash" | "debug-topic-partitions");
        self.operations.get(name).is_some_and(|operation| operation.optional)
            || is_housekeeping && self.log_rules().next().is_some()
    }

    /// Whether its operations come from a program or a rule, so that they depend on earlier results.
    pub fn has_generator(&self) -> bool {
        self.program.is_some() || self.rules.iter().any(Rule::generates)
    }

    /// Whether a rule generates its operations on as many keys as the test says.
    pub fn generates_keys(&self) -> bool {
        self.generates_logs() || self.has_watches() || self.has_leases()
    }

    /// Whether the rule `kafka` generates its operations.
    pub fn generates_logs(&self) -> bool {
        self.log_operations().is_some()
    }

    pub(super) fn watch_rule(&self) -> Option<&WatchRule> {
        self.rules.iter().find_map(|rule| {
            let Rule::Watch(rule) = rule else { return None };
            Some(rule)
        })
    }

    pub(crate) fn has_watches(&self) -> bool {
        self.watch_rule().is_some()
    }

    /// Whether it has the rule `lease`.
    pub fn has_leases(&self) -> bool {
        self.lease_rule().is_some()
    }

    pub(super) fn lease_rule(&self) -> Option<&LeaseRule> {
        self.rules.iter().find_map(|rule| {
            let Rule::Lease(rule) = rule else { return None };
            Some(rule)
        })
    }

    /// The operations that the rule `kafka` generates.
    pub(super) fn log_operations(&self) -> Option<LogOperations> {
        self.log_rules().find_map(|rule| rule.generate)
    }

    pub(super) fn log_rules(&self) -> impl Iterator<Item = &LogRule> {
        self.rules.iter().filter_map(|rule| {
            let Rule::Kafka(rule) = rule else { return None };
            Some(rule)
        })
    }

    /// Whether it promises that all nodes end with the same data.
    pub(crate) fn converges(&self) -> bool {
        !self.settle.is_zero() || self.rules.iter().any(|rule| matches!(rule, Rule::Keeps(_) | Rule::Sum(_)))
    }

    /// The first error: a word from its line, and a message.
    fn first_error(&self) -> Option<(String, String)> {
        if self.format != FORMAT {
            let message = format!("format {} is unknown; this program reads format {FORMAT}", self.format);
            return Some(("format".to_owned(), message));
        }
        let needs_clients = self.names().next().is_some() || self.program.is_some() || !self.rules.is_empty();
        let has_own_settings = !self.clients || !self.settle.is_zero() || self.maelstrom_schema.is_some();
        if self.mix.is_some() && (needs_clients || has_own_settings) {
            let message = "the workloads of a mix have their own operations and rules; keep only `mix`, `rate` and `summary`";
            return Some(("mix".to_owned(), message.to_owned()));
        }
        if !self.clients && needs_clients {
            return Some((
                "clients".to_owned(),
                "without clients there are no operations and no rules".to_owned(),
            ));
        }
        if self.clients && self.operations.is_empty() && !self.has_generator() && self.mix.is_none() {
            let message = "there is no operation, such as [operations.read], and no program that draws them";
            return Some((String::new(), message.to_owned()));
        }
        if let Some(Err(error)) = self.rate.map(Rate::try_from) {
            return Some(("rate".to_owned(), error.to_string()));
        }
        let weights: f64 = self.operations.values().map(|operation| operation.weight).sum();
        if WEIGHTS_MAX < weights {
            return Some(("weight".to_owned(), format!("the weights add up to more than {WEIGHTS_MAX:e}")));
        }
        if let (Some(name), None) = (&self.maelstrom_schema, self.maelstrom_schema()) {
            let error = UnknownName::new("workload of Maelstrom", name, MAELSTROM_WORKLOADS);
            return Some(("maelstrom-schema".to_owned(), error.to_string()));
        }
        let problem = self.wrong_choice().or_else(|| self.unknown_name());
        problem
            .or_else(|| self.late_name())
            .or_else(|| self.unknown_operation())
            .or_else(|| self.outside_model())
            .or_else(|| self.wrong_log_rule())
            .or_else(|| self.wrong_generating_rule())
    }

    fn wrong_generating_rule(&self) -> Option<(String, String)> {
        let name: &str =
            self.rules.iter().find(|rule| matches!(rule, Rule::Watch(_) | Rule::Lease(_)))?.into();
        let generators = self.rules.iter().filter(|rule| rule.generates()).count();
        if 1 < generators || self.program.is_some() || !self.operations.is_empty() {
            let message = format!(
                "the rule `{name}` generates all operations; remove [operations], `program` and other rules that do"
            );
            return Some((format!("{name} ="), message));
        }
        let rule = self.watch_rule()?;
        let both = rule.allow.intersection(&rule.forbid).next()?;
        Some(("forbid =".to_owned(), format!("{both} is both allowed and forbidden")))
    }

    fn wrong_log_rule(&self) -> Option<(String, String)> {
        let mut rules = self.log_rules();
        let rule = rules.next()?;
        let (word, message) = if rules.next().is_some() {
            ("kafka =", "there is more than one rule `kafka`".to_owned())
        } else if rule.generate.is_some() && (self.program.is_some() || !self.operations.is_empty()) {
            ("generate =", "`generate` takes the place of [operations] and `program`; remove one".to_owned())
        } else {
            let both = rule.allow.intersection(&rule.forbid).next()?;
            ("forbid =", format!("{both} is both allowed and forbidden"))
        };
        Some((word.to_owned(), message))
    }

    fn wrong_choice(&self) -> Option<(String, String)> {
        self.draw.iter().find_map(|(name, choice)| match choice {
            Choice::OneOf(values) if values.is_empty() => {
                Some((name.clone(), format!("{name} has nothing to choose from")))
            }
            Choice::Range { from, to } if to < from => {
                Some((name.clone(), format!("{name} has no number from {from} to {to}")))
            }
            Choice::OneOf(_) | Choice::Range { .. } | Choice::Unique(_) => None,
        })
    }

    /// A name in braces that stands for nothing.
    fn unknown_name(&self) -> Option<(String, String)> {
        let steps = self.before.iter().map(|step| &step.value);
        let values = self.operations.values().map(|operation| &operation.value).chain(steps);
        let unknown = values.flat_map(template::names).find(|name| !self.draw.contains_key(name))?;
        let error = UnknownName::new("name to draw", &unknown, self.draw.keys().cloned());
        Some((format!("{{{unknown}}}"), error.to_string()))
    }

    /// A name in braces in `last`, whose operations are the same for every client.
    fn late_name(&self) -> Option<(String, String)> {
        let name = self.last.iter().flat_map(|step| template::names(&step.value)).next()?;
        let name = format!("{{{name}}}");
        let message = format!("{name} is not drawn in `last`: every client does the same operations there");
        Some((name, message))
    }

    /// A rule about an operation that nobody does.
    fn unknown_operation(&self) -> Option<(String, String)> {
        if self.has_generator() {
            return None;
        }
        let named = self.rules.iter().flat_map(Rule::operations);
        let known = || self.names().cloned();
        let unknown = named.into_iter().find(|name| known().all(|known| known != **name))?;
        Some((unknown.to_owned(), UnknownName::new("operation", unknown, known()).to_string()))
    }

    /// An operation that the model of a rule does not have.
    fn outside_model(&self) -> Option<(String, String)> {
        self.rules.iter().find_map(|rule| {
            let Rule::Model(model) = rule else { return None };
            self.names()
                .find_map(|name| Some((name.clone(), model::function(*model, name).err()?.to_string())))
        })
    }

    /// The names of all operations.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.operations.keys().chain(self.before.iter().chain(&self.last).map(|step| &step.f))
    }
}

impl Rule {
    const fn generates(&self) -> bool {
        matches!(self, Self::Kafka(LogRule { generate: Some(_), .. }) | Self::Watch(_) | Self::Lease(_))
    }

    /// The operations that it is about.
    fn operations(&self) -> Vec<&str> {
        match self {
            Self::Total(f) | Self::Unique(f) | Self::Grows(f) | Self::Echoes(f) => vec![f],
            Self::Keeps(Additions { added, read }) | Self::Sum(Additions { added, read }) => {
                vec![added, read]
            }
            Self::Model(_) | Self::Program(_) | Self::Kafka(_) | Self::Watch(_) | Self::Lease(_) => {
                Vec::new()
            }
        }
    }
}

impl From<NameOrStep> for Step {
    fn from(step: NameOrStep) -> Self {
        match step {
            NameOrStep::Name(f) => Self { f, value: Value::Null },
            NameOrStep::Step { f, value } => Self { f, value },
        }
    }
}

const fn current() -> u32 {
    FORMAT
}

const fn yes() -> bool {
    true
}

const fn one() -> f64 {
    1.0
}

fn model_name<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ModelName, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
}

fn phenomena<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeSet<Phenomenon>, D::Error> {
    let names = Vec::<String>::deserialize(deserializer)?;
    names.iter().map(|name| name.parse().map_err(de::Error::custom)).collect()
}

fn span<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    duration::parse(&String::deserialize(deserializer)?).map_err(de::Error::custom)
}

fn whole_seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    let span = span(deserializer)?;
    if span.is_zero() || span.subsec_nanos() != 0 {
        return Err(de::Error::custom("expected a whole number of seconds, such as \"2s\""));
    }
    Ok(span)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_told_with_its_line() {
        let check = |text: &str, expected: &str| {
            let error = File::parse("w.toml", text).expect_err("it has a mistake").to_string();
            assert!(error.contains(expected), "{error}");
        };
        check("summary = \"nothing\"", "there is no operation");
        check("[operations.read]\nvalue = \"{kee}\"\n[draw]\nkey = [1]", "line 2: unknown name to draw");
        check("[operations.read]\n[[rules]]\ntotal = \"raed\"", "line 3: unknown operation");
        let late = "last = [{ f = \"read\", value = \"{key}\" }]\n[operations.read]\n[draw]\nkey = [1]";
        check(late, "line 1: {key} is not drawn in `last`");
        check("rate = 2000000\n[operations.read]", "line 1: 2000000 is not a rate");
        check("operations = { a = { weight = 1e308 }, b = { weight = 1e308 } }", "the weights add up");
        check("maelstrom-schema = 'ecko'\n[operations.read]", "line 1: unknown workload of Maelstrom");
        check("[operations.read]\nweight = nan", "is not a number above 0");
        check("[operations.read]\n[draw]\nx = { from = 3, to = 2 }", "x has no number from 3 to 2");
        check("[operations.read]\n[[rules]]\nsumm = \"read\"", "unknown variant `summ`");
        check("[operations.get]\n[[rules]]\nmodel = \"set\"", "line 1: unknown operation of the model");
        check("[operations.read]\n[draw]\nx = \"uniq\"", "line 3: expected a list, a range");
        check("[[rules]]\nkafka = {}", "there is no operation");
        check("[[rules]]\nkafka = { generate = 'assign', allow = ['G2'] }", "line 2: unknown anomaly `G2`");
        check("[operations.poll]\n[[rules]]\nkafka = { generate = 'assign' }", "line 3: `generate` takes");
        let both = "[[rules]]\nkafka = { generate = 'assign', allow = ['G0'], forbid = ['G0'] }";
        check(both, "line 2: G0 is both allowed and forbidden");
        check("[operations.put]\n[[rules]]\nwatch = {}", "line 3: the rule `watch` generates all operations");
        check(
            "rules = [{ lease = { ttl = '2s' } }, { watch = {} }]",
            "the rule `lease` generates all operations",
        );
        check("[[rules]]\nwatch = { allow = ['G0'], forbid = ['G0'] }", "G0 is both allowed and forbidden");
        check("[[rules]]\nlease = { ttl = '1500ms' }", "line 2: expected a whole number of seconds");
        check("summary = ''\nmix = ['set', 'bank']", "line 2: `bank` cannot be part of a mix");
        check("mix = ['set', 'lock']\n[operations.read]", "line 1: the workloads of a mix have their own");
        let sum = "[operations.read]\n[[rules]]\nsum = \"read\"";
        check(sum, "line 3: invalid type: string \"read\", expected a table such as { added = ");
    }
}
