//! The commands of a script.

use std::error::Error;

use replication::{ClientId, Effect, NodeId, Replica};

use super::kinds::{kind, packet_kind};
use super::stage::EVERYTHING;
use super::words::duration;
use super::{Scripted, Stage, Words};
use crate::kv;
use crate::timeouts::{HASTY, PATIENT, STUBBORN};
use crate::world::{Delivery, Endpoint, Moment, Packet, RuleId, World};

/// The packets that a rule applies to.
#[derive(Debug, Clone)]
struct PacketFilter {
    kind: String,
    from: Option<Endpoint>,
    to: Option<Endpoint>,
}

impl PacketFilter {
    fn matches<R: Replica>(&self, packet: &Packet<R>) -> bool {
        self.from.is_none_or(|from| from == packet.from)
            && self.to.is_none_or(|to| to == packet.to)
            && (self.kind == EVERYTHING || self.kind == packet_kind(packet))
    }
}

impl<S: Scripted> Stage<S> {
    /// Executes a command. Returns its own output, in addition to the events.
    pub(super) fn carry_out(&mut self, name: &str, words: &mut Words<'_>) -> Result<String, Box<dyn Error>> {
        match name {
            "cluster" => self.set_up(S::config(words)?)?,
            "client" => self.add_client(words)?,
            "start" => self.each_node(words.rest()?, World::start),
            "restart" => self.each_node(words.rest()?, World::restart),
            "kill" => self.kill(words)?,
            "pause" => self.each_node(words.rest()?, World::pause),
            "resume" => self.each_node(words.rest()?, World::resume),
            "lose-disk" => self.each_node(words.rest()?, World::lose_disk),
            "cut" => self.cut(words)?,
            "lose" | "hold" | "double" => self.rule(name, words)?,
            "end" | "keep" | "release" => self.end_rule(name, words)?,
            "heal" => self.heal(),
            "watch" => self.watched = words.rest()?.into_iter().collect(),
            "run" => self.world.run(duration(words.need("a time")?)?),
            "wait" => self.wait(words)?,
            "show" => return Ok(S::shown(&self.world.observer)),
            "check" => return self.check(words),
            "begin" => self.begin(words)?,
            "by-hand" => self.world.stand_still(),
            "deliver" => self.deliver(words)?,
            "time-out" => self.time_out(words)?,
            "idle" => self.each_node(words.rest()?, World::idle),
            own if S::act(&mut self.world, own, words)? => {}
            client => self.client_does(client, words)?,
        }
        Ok(String::new())
    }

    fn each_node(&mut self, nodes: Vec<NodeId>, what: fn(&mut World<S>, NodeId)) {
        nodes.into_iter().for_each(|node| what(&mut self.world, node));
    }

    /// `kill n1` at once, or `kill n1 before persist announced`, `kill n1 after send forward` at that effect.
    fn kill(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let node: NodeId = words.parse("node")?;
        let moment = match words.next() {
            None => {
                self.world.kill(node);
                return Ok(());
            }
            Some("before") => Moment::BeforeEffect,
            Some("after") => Moment::AfterEffect,
            Some(other) => return Err(format!("{other} must be before or after").into()),
        };
        let effect = words.need("an effect")?.to_owned();
        let wanted = words.next().map(str::to_owned);
        self.world.kill_point(node, moment, move |it| {
            let (name, kind) = effect_kind(it);
            name == effect && wanted.as_ref().is_none_or(|wanted| *wanted == kind)
        });
        Ok(())
    }

    /// `client c1` repeats a request until it is answered, `hasty` gives up after the first timeout, `patient` sends it once and waits.
    fn add_client(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let name = words.need("a name")?.to_owned();
        let client = self.world.client(match words.next() {
            None => STUBBORN,
            Some("hasty") => HASTY,
            Some("patient") => PATIENT,
            Some(other) => return Err(format!("a client cannot be {other}").into()),
        });
        if name != format!("c{}", client.0) {
            return Err(format!("the next client is c{}", client.0).into());
        }
        self.clients.insert(name, client);
        Ok(())
    }

    /// `c1 put x 1`: waits for its end.
    fn client_does(&mut self, name: &str, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let client = self.invoke(name, words)?;
        self.wait_until(|world| world.is_idle(client))
    }

    /// `begin c1 put x 1`: does not wait for its end.
    fn begin(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let name = words.need("client")?;
        self.invoke(name, words).map(drop)
    }

    fn invoke(&mut self, name: &str, words: &mut Words<'_>) -> Result<ClientId, Box<dyn Error>> {
        let client = self.clients.get(name);
        let client = *client.ok_or_else(|| format!("{name} is neither a command nor a client"))?;
        self.world.invoke(client, kv::script::op(words)?);
        Ok(client)
    }

    fn cut(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let one: NodeId = words.parse("node")?;
        let other: NodeId = words.parse("node")?;
        let rule = self.world.cut(one, other);
        self.rules.insert(format!("{one}-{other}"), rule);
        Ok(())
    }

    /// `hold sync from=n1 to=n2 next=1 as=late`.
    fn rule(&mut self, what: &str, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let kind = words.next().unwrap_or(EVERYTHING).to_owned();
        let name = words.key::<String>("as")?.unwrap_or_else(|| kind.clone());
        let next = words.key("next")?.unwrap_or(usize::MAX);
        let from = self.endpoint(words, "from")?;
        let to = self.endpoint(words, "to")?;
        let meant = PacketFilter { kind, from, to };
        let matches = move |packet: &Packet<S::Replica>| meant.matches(packet);
        let rule = match what {
            "lose" => self.world.lose_next(next, matches),
            "hold" => self.world.hold_next(next, matches),
            _ => self.world.double(next, matches),
        };
        match self.rules.insert(name.clone(), rule) {
            Some(_) => Err(format!("there is a rule {name} already").into()),
            None => Ok(()),
        }
    }

    fn endpoint(&self, words: &mut Words<'_>, key: &str) -> Result<Option<Endpoint>, Box<dyn Error>> {
        words.key::<String>(key)?.map(|name| self.endpoint_named(&name)).transpose()
    }

    fn endpoint_named(&self, name: &str) -> Result<Endpoint, Box<dyn Error>> {
        let client = self.clients.get(name).map(|&client| Endpoint::Client(client));
        let endpoint = client.map_or_else(|| name.parse().map(Endpoint::Node), Ok);
        Ok(endpoint.map_err(|_| format!("there is no node or client {name}"))?)
    }

    /// `end RULE` sends the held packets, `keep RULE` keeps holding them but no new ones, `release RULE [reversed]` then sends them.
    fn end_rule(&mut self, what: &str, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let name = words.need("a rule")?;
        let rule: RuleId = *self.rules.get(name).ok_or_else(|| format!("there is no rule {name}"))?;
        match (what, words.next()) {
            ("keep", None) => {
                self.world.end_keeping(rule);
                return Ok(());
            }
            (_, Some("reversed")) => self.world.end_reversed(rule),
            (_, Some("but-first")) => {
                self.world.lose_one_held(rule);
                self.world.end(rule);
            }
            (_, None) => self.world.end(rule),
            (_, Some(other)) => return Err(format!("{other} is no way to end a rule").into()),
        }
        self.rules.remove(name);
        Ok(())
    }

    /// `deliver prepare from=n1 to=n2`, `deliver from=c1 to=n1 number=2`. `deliver again ..` keeps a copy for later, and `deliver late ..`
    /// is a copy of one that was sent before `by-hand`.
    fn deliver(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let (copy, kind) = match words.next() {
            Some("again") => (Delivery::First, words.next()),
            Some("late") => (Delivery::Late, words.next()),
            kind => (Delivery::Only, kind),
        };
        let number = words.key("number")?.unwrap_or(1);
        let from = self.endpoint(words, "from")?;
        let to = self.endpoint(words, "to")?;
        let meant = PacketFilter { kind: kind.unwrap_or(EVERYTHING).to_owned(), from, to };
        let arrived = self.world.deliver_by_hand(number, copy, |packet| meant.matches(packet));
        if arrived { Ok(()) } else { Err(format!("no such packet is on its way: {meant:?}").into()) }
    }

    /// `time-out n1`, `time-out c1`: the next timer runs out.
    fn time_out(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let name = words.need("a node or client")?;
        let endpoint = self.endpoint_named(name)?;
        if self.world.time_out(endpoint) { Ok(()) } else { Err(format!("{name} has no timer").into()) }
    }

    fn heal(&mut self) {
        self.world.end_all_rules();
        self.rules.clear();
    }

    fn wait(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let said: Vec<&str> = std::iter::from_fn(|| words.next()).collect();
        match said[..] {
            ["held", name] => {
                let rule = *self.rules.get(name).ok_or_else(|| format!("there is no rule {name}"))?;
                self.wait_until(|world| world.held(rule) > 0)
            }
            ["dead", name] => {
                let node: NodeId = name.parse()?;
                self.wait_until(|world| !world.running().contains(&node))
            }
            ["agreed"] => self.wait_until(S::agrees),
            [name] if self.clients.contains_key(name) => {
                let client = self.clients[name];
                self.wait_until(|world| world.is_idle(client))
            }
            _ => {
                S::holds(&self.world, &said)?;
                self.wait_until(|world| S::holds(world, &said).is_ok_and(|holds| holds))
            }
        }
    }

    fn wait_until(&mut self, done: impl Fn(&World<S>) -> bool) -> Result<(), Box<dyn Error>> {
        if self.world.run_until(done) { Ok(()) } else { Err("it never came true".into()) }
    }

    /// `check copies` and `check run`.
    fn check(&mut self, words: &mut Words<'_>) -> Result<String, Box<dyn Error>> {
        match words.need("what to check")? {
            "copies" if S::agrees(&self.world) => Ok("the copies are equal".to_owned()),
            "copies" => Ok("the copies differ".to_owned()),
            "run" => {
                self.is_checked = true;
                let found = self.world.violations();
                Ok(if found.is_empty() { "nothing is wrong".to_owned() } else { found.join("\n") })
            }
            other => Err(format!("{other} cannot be checked").into()),
        }
    }
}

/// The name of an effect, and the kind of its content.
fn effect_kind<R: Replica>(effect: &Effect<R>) -> (&'static str, String) {
    match effect {
        Effect::Send { message, .. } => ("send", kind(message)),
        Effect::Reply { response, .. } => ("reply", kind(response)),
        Effect::Persist(record) => ("persist", kind(record)),
        Effect::Compact(_) => ("compact", String::new()),
        Effect::Observe(event) => ("observe", kind(event)),
        Effect::Arm { .. } => ("arm", String::new()),
        Effect::Disarm(_) => ("disarm", String::new()),
    }
}
