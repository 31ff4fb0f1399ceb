//! Plays the scripts of `testdata/paxos` with whole clusters.

use std::error::Error;

use serde_json::Value;
use systems::paxos::{Ballot, Config};

use super::Paxos;
use super::cluster::config;
use crate::script::{Scripted, Stage, Words, run_all, shown_as};
use crate::world::{System, World};

impl Scripted for Paxos {
    const NOISE: &'static [&'static str] = &["node", "incarnation", "digest", "value", "values"];
    const FIRST: &'static [&'static str] = &["ballot", "round", "slot", "first", "from"];

    /// `cluster nodes=5 flaw=px-hole-skipped`; three nodes by default.
    fn config(words: &mut Words<'_>) -> Result<Config, Box<dyn Error>> {
        let nodes = words.key("nodes")?.unwrap_or(3);
        let usual = config(nodes, words.key("flaw")?);
        Ok(Config {
            election_timeout: words.duration("patience")?.unwrap_or(usual.election_timeout),
            election_timeout_max: words.duration("patience-max")?.unwrap_or(usual.election_timeout_max),
            resend_after: words.duration("resend-after")?.unwrap_or(usual.resend_after),
            ..usual
        })
    }

    /// `wait led`, `wait leader 2.n3`.
    fn holds(world: &World<Self>, words: &[&str]) -> Result<bool, Box<dyn Error>> {
        match words {
            ["led"] => Ok(world.leader().is_some()),
            ["leader", ballot] => Ok(Self::shown(&world.observer).split(", ").any(|shown| shown == *ballot)),
            other => Err(format!("{other:?} cannot be waited for").into()),
        }
    }

    fn abbreviate(value: &Value) -> Option<String> {
        shown_as::<Ballot>(value)
    }
}

#[test]
fn every_script_has_the_expected_output() {
    run_all("paxos", || Stage::<Paxos>::new(config(3, None)));
}
