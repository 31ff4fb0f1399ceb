//! The state of a running script: one world, and the names of its clients and rules.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;

use goldenscript::{Command, Context, Runner};
use replication::{ClientId, Conclusion, Replica, Session, Time};
use serde_json::Value;

use super::Words;
use super::kinds::{content, packet_kind};
use super::printer::Printer;
use crate::cluster::Cluster;
use crate::world::{Endpoint, Observation, Packet, RuleId, Way, World};

/// What a system must implement for scripts.
pub(crate) trait Scripted: Cluster {
    /// Fields of messages and events that are left out.
    const NOISE: &'static [&'static str];
    /// Fields that are shown before the others, in this order.
    const FIRST: &'static [&'static str];

    /// The configuration for `cluster ...`.
    fn config(words: &mut Words<'_>) -> Result<<Self::Replica as Replica>::Config, Box<dyn Error>>;

    /// Executes a command that only this system has. Returns whether there is such a command.
    fn act(_: &mut World<Self>, _name: &str, _: &mut Words<'_>) -> Result<bool, Box<dyn Error>> {
        Ok(false)
    }

    /// Whether the condition of `wait ...` holds now.
    fn holds(world: &World<Self>, words: &[&str]) -> Result<bool, Box<dyn Error>>;

    /// A shorter form of a value, if there is one.
    fn abbreviate(value: &Value) -> Option<String>;
}

/// The world of one script, and the names in it.
pub(crate) struct Stage<S: Scripted> {
    pub(super) world: World<S>,
    pub(super) clients: BTreeMap<String, ClientId>,
    pub(super) rules: BTreeMap<String, RuleId>,
    pub(super) watched: BTreeSet<String>,
    /// Whether the script has checked the invariants itself. Otherwise all of them must hold at its end.
    pub(super) is_checked: bool,
}

/// Every kind of packet is shown.
pub(super) const EVERYTHING: &str = "everything";

impl<S: Scripted> Stage<S> {
    /// The default cluster.
    pub(crate) fn new(config: <S::Replica as Replica>::Config) -> Self {
        let mut world = World::of(1, config);
        world.watch();
        Self {
            world,
            clients: BTreeMap::new(),
            rules: BTreeMap::new(),
            watched: BTreeSet::new(),
            is_checked: false,
        }
    }

    /// Replaces the cluster.
    pub(super) fn set_up(&mut self, config: <S::Replica as Replica>::Config) -> Result<(), Box<dyn Error>> {
        self.judge()?;
        *self = Self::new(config);
        Ok(())
    }

    /// Checks all invariants, unless the script has done so itself.
    fn judge(&self) -> Result<(), Box<dyn Error>> {
        let found = self.world.violations();
        if self.is_checked || found.is_empty() { Ok(()) } else { Err(found.join("\n").into()) }
    }

    /// The output since the last command.
    fn seen(&mut self) -> String {
        let seen = self.world.seen();
        let line = |(at, observation)| Some(format!("{:>9}  {}\n", shown_time(at), self.line(&observation)?));
        seen.into_iter().filter_map(line).collect()
    }

    fn line(&self, observation: &Observation<S>) -> Option<String> {
        let printer = Self::printer();
        match observation {
            Observation::Event { node, event } => Some(format!("{node}  {}", printer.variant(event))),
            Observation::Sent { packet, way } => self.packet_line(packet, *way),
            Observation::Died { node } => Some(format!("{node}  dies")),
            Observation::Called { call } => {
                let call = &self.world.calls[call.0];
                Some(format!("c{}  {}", call.client.0, printer.variant(&call.op)))
            }
            Observation::Ended { call } => {
                let call = &self.world.calls[call.0];
                let (_, conclusion) = call.ended.as_ref()?;
                Some(format!("c{}  => {}", call.client.0, Self::conclusion(conclusion)))
            }
        }
    }

    fn packet_line(&self, packet: &Packet<S::Replica>, way: Way) -> Option<String> {
        let is_watched = self.watched.contains(&packet_kind(packet)) || self.watched.contains(EVERYTHING);
        let fate = match way {
            Way::Usual => "",
            Way::Lost => "  (lost)",
            Way::Held => "  (held)",
            Way::Doubled => "  (twice)",
            Way::Released => "  (released)",
        };
        let content = Self::printer().variant(&content(packet));
        let from = shown_endpoint(packet.from);
        let to = shown_endpoint(packet.to);
        is_watched.then(|| format!("{from} -> {to}  {content}{fate}"))
    }

    fn conclusion(conclusion: &Conclusion<<S::Session as Session>::Answer>) -> String {
        match conclusion {
            Conclusion::Answered(answer) => Self::printer().variant(answer),
            Conclusion::NeverSent => "never sent".to_owned(),
            Conclusion::Unknown => "unknown".to_owned(),
        }
    }

    fn printer() -> Printer {
        Printer { noise: S::NOISE, first: S::FIRST, abbreviate: S::abbreviate }
    }
}

impl<S: Scripted> Runner for Stage<S> {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut words = Words::of(command);
        let said = self.carry_out(&command.name, &mut words)?;
        words.end()?;
        Ok(self.seen() + &said)
    }

    fn end_script(&mut self) -> Result<(), Box<dyn Error>> {
        self.judge()
    }
}

fn shown_endpoint(endpoint: Endpoint) -> String {
    match endpoint {
        Endpoint::Node(node) => node.to_string(),
        Endpoint::Client(client) => format!("c{}", client.0),
    }
}

fn shown_time(at: Time) -> String {
    format!("{:.1} ms", at.as_nanos() as f64 / 1e6)
}
