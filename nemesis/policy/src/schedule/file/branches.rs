//! The tables `[[branch]]` of a schedule file.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use replication::NodeId;
use serde::Deserialize;

use crate::episode::FaultId;
use crate::schedule::{Branch, Continuation, Remainder};
use crate::span::Span;
use crate::{Link, Roster};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawBranch {
    at: String,
    interrupt: Option<String>,
    seed: Option<u64>,
    until: Option<String>,
    #[serde(default)]
    ends: BTreeMap<String, String>,
    #[serde(default, rename = "keeps-faults")]
    keeps_faults: bool,
    delay: Option<RawDelay>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawDelay {
    sender: NodeId,
    receiver: NodeId,
    from: String,
    until: String,
}

pub(super) struct WrittenBranch<'a>(pub(super) &'a Branch);

fn time(text: &str) -> Result<Duration, String> {
    text.parse::<Span>().map(|span| span.0).map_err(|error| error.to_string())
}

impl RawDelay {
    fn parse(self, roster: &Roster) -> Result<Continuation, String> {
        let nodes = roster.all_nodes();
        if let Some(unknown) = [self.sender, self.receiver].into_iter().find(|node| !nodes.contains(node)) {
            return Err(format!("{unknown} is not a node of the cluster"));
        }
        let link = Link { from: self.sender, to: self.receiver };
        Ok(Continuation::Delay { link, sent: time(&self.from)?..time(&self.until)? })
    }
}

impl RawBranch {
    pub(super) fn parse(self, roster: &Roster) -> Result<Branch, String> {
        let at = time(&self.at)?;
        if let Some(delay) = self.delay {
            let has_values = self.interrupt.is_some() || self.seed.is_some() || self.until.is_some();
            if has_values || self.keeps_faults || !self.ends.is_empty() {
                return Err("with `delay`, its only other key is `at`".to_owned());
            }
            return Ok(Branch { at, continuation: delay.parse(roster)? });
        }
        match (self.interrupt, self.seed, self.until) {
            (Some(how), None, None) if self.ends.is_empty() && !self.keeps_faults => {
                let how =
                    how.parse().map_err(|_| format!("{how:?} is not kill, power, stall or stall-thread"))?;
                Ok(Branch::interrupting(at, how))
            }
            (None, Some(seed), Some(until)) if self.keeps_faults => {
                if !self.ends.is_empty() {
                    return Err("with `keeps-faults`, it has no `ends`".to_owned());
                }
                Ok(Branch::with_new_timing(at, seed, time(&until)?))
            }
            (None, Some(seed), Some(until)) => {
                let end = |(id, end): (&String, &String)| {
                    let id = id.parse().map_err(|_| format!("{id:?} is not the id of a fault"))?;
                    Ok((FaultId(id), time(end)?))
                };
                let ends = self.ends.iter().map(end).collect::<Result<_, String>>()?;
                Ok(Branch::without_new_faults(at, seed, ends, time(&until)?))
            }
            _ => Err("it needs either `interrupt`, or `seed` and `until`".to_owned()),
        }
    }
}

impl fmt::Display for WrittenBranch<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "[[branch]]\nat = \"{}\"", Span(self.0.at))?;
        match &self.0.continuation {
            Continuation::Interrupt(how) => writeln!(f, "interrupt = \"{how}\""),
            Continuation::NewTiming { seed, until } => {
                writeln!(f, "seed = {seed}\nuntil = \"{}\"\nkeeps-faults = true", Span(*until))
            }
            Continuation::Delay { link: Link { from, to }, sent } => writeln!(
                f,
                "delay = {{ sender = \"{from}\", receiver = \"{to}\", from = \"{}\", until = \"{}\" }}",
                Span(sent.start),
                Span(sent.end)
            ),
            Continuation::WithoutNewFaults(Remainder { seed, ends, until }) => {
                writeln!(f, "seed = {seed}\nuntil = \"{}\"", Span(*until))?;
                ends.iter().try_for_each(|(id, end)| writeln!(f, "ends.{id} = \"{}\"", Span(*end)))
            }
        }
    }
}
