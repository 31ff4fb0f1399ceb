//! Plays the scripts of `testdata/vr` with whole groups.

use std::error::Error;

use replication::NodeId;
use replication::group::{Epoch, Members};
use serde_json::Value;
use systems::vr::{Config, View};

use super::Vr;
use super::cluster::{config, with_reserve};
use crate::script::{Scripted, Stage, Words, run_all};
use crate::world::World;

impl Scripted for Vr {
    const NOISE: &'static [&'static str] =
        &["node", "incarnation", "digest", "prefix", "nonce", "snapshot", "beat", "at", "echo"];
    const FIRST: &'static [&'static str] = &["view", "role", "op", "after", "client", "number"];

    /// `cluster replicas=5 reserve=2 flaw=vr-dvc-longest-log`; three replicas and no reserve by default.
    fn config(words: &mut Words<'_>) -> Result<Config, Box<dyn Error>> {
        let replicas = words.key("replicas")?.unwrap_or(3);
        let reserve: usize = words.key("reserve")?.unwrap_or(0);
        let usual = with_reserve(config(replicas, words.key("flaw")?), reserve);
        Ok(Config {
            suspect_after_beats: words.key("suspect-beats")?.unwrap_or(usual.suspect_after_beats),
            batching: words.key("batching")?.unwrap_or(usual.batching),
            checkpoint_ops: words.key("snapshot-ops")?.unwrap_or(usual.checkpoint_ops),
            ..usual
        })
    }

    /// `reconfigure n1 epoch=0 n2 n3 n4` asks n1 to make these the members after that epoch.
    fn act(world: &mut World<Self>, name: &str, words: &mut Words<'_>) -> Result<bool, Box<dyn Error>> {
        if name != "reconfigure" {
            return Ok(false);
        }
        let via: NodeId = words.parse("node")?;
        let epoch = Epoch(words.key("epoch")?.unwrap_or(0));
        let members = Members::of(words.rest()?).ok_or("a group has a member")?;
        world.ask_for_members(via, epoch, members);
        Ok(true)
    }

    /// `wait primary`, `wait normal n2 1`, `wait view n2 1`. A view outside the first epoch has its epoch in front: `1.0`.
    fn holds(world: &World<Self>, words: &[&str]) -> Result<bool, Box<dyn Error>> {
        match words {
            ["primary"] => Ok(world.primary().is_some()),
            ["normal", node, view] => Ok(world.is_in_view(node.parse()?, view.parse()?)),
            ["view", node, view] => {
                let view: View = view.parse()?;
                let replica = world.node(node.parse()?);
                Ok(replica.is_some_and(|replica| replica.view() == view))
            }
            other => Err(format!("{other:?} cannot be waited for").into()),
        }
    }

    fn abbreviate(_: &Value) -> Option<String> {
        None
    }
}

#[test]
fn every_script_has_the_expected_output() {
    run_all("vr", || Stage::<Vr>::new(config(3, None)));
}
