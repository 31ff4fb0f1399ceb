//! Plays the scripts of `testdata/rsm` with whole clusters.

use std::error::Error;

use serde_json::Value;
use systems::paxos::Ballot;
use systems::rsm::{Config, View, Viewstamp};

use super::Rsm;
use super::cluster::config;
use crate::script::{Scripted, Stage, Words, run_all, shown_as};
use crate::world::{System, World};

impl Scripted for Rsm {
    const NOISE: &'static [&'static str] = &["node", "incarnation", "digest", "value"];
    const FIRST: &'static [&'static str] = &["view", "ballot", "next", "stamp", "from"];

    /// `cluster nodes=5 flaw=rsm-minority-view`; three nodes by default.
    fn config(words: &mut Words<'_>) -> Result<Config, Box<dyn Error>> {
        let nodes = words.key("nodes")?.unwrap_or(3);
        let usual = config(nodes, words.key("flaw")?);
        Ok(Config {
            failure_timeout: words.duration("patience")?.unwrap_or(usual.failure_timeout),
            stall_after: words.duration("stall-after")?.unwrap_or(usual.stall_after),
            resend_after: words.duration("resend-after")?.unwrap_or(usual.resend_after),
            ..usual
        })
    }

    /// `wait members 3` (of a view that serves clients).
    fn holds(world: &World<Self>, words: &[&str]) -> Result<bool, Box<dyn Error>> {
        match words {
            ["members", members] => Ok(world.serves(members.parse()?)),
            other => Err(format!("{other:?} cannot be waited for: {}", Self::shown(&world.observer)).into()),
        }
    }

    fn abbreviate(value: &Value) -> Option<String> {
        if let Some(short) = shown_as::<Ballot>(value).or_else(|| shown_as::<Viewstamp>(value)) {
            return Some(short);
        }
        let View { number, members, primary } = serde_json::from_value(value.clone()).ok()?;
        let members =
            members.iter().map(|node| if *node == primary { format!("{node}*") } else { node.to_string() });
        Some(format!("{number}{{{}}}", members.collect::<Vec<_>>().join(" ")))
    }
}

#[test]
fn every_script_has_the_expected_output() {
    run_all("rsm", || Stage::<Rsm>::new(config(3, None)));
}
