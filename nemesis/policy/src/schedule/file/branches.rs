//! The tables `[[branch]]` of a schedule file.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

use crate::episode::FaultId;
use crate::schedule::{Branch, Continuation, Remainder};
use crate::span::Span;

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
}

pub(super) struct WrittenBranch<'a>(pub(super) &'a Branch);

impl RawBranch {
    pub(super) fn parse(self) -> Result<Branch, String> {
        let time = |text: &str| text.parse::<Span>().map(|span| span.0).map_err(|error| error.to_string());
        let at = time(&self.at)?;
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
            Continuation::WithoutNewFaults(Remainder { seed, ends, until }) => {
                writeln!(f, "seed = {seed}\nuntil = \"{}\"", Span(*until))?;
                ends.iter().try_for_each(|(id, end)| writeln!(f, "ends.{id} = \"{}\"", Span(*end)))
            }
        }
    }
}
