//! The scripts of `testdata/pb/view-service`, played ping by ping.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write as _;

use goldenscript::{Command, Context, Runner};
use replication::NodeId;
use systems::pb::event::Acknowledgement;
use systems::pb::{Event, Member, Stamp, View};

use super::ViewServiceDriver;
use crate::script::{Words, run_all};

/// A single view service that a script controls.
///
/// `ping n1 2`: n1 pings with the number of the view that it has acknowledged. `wait 6 n1=2 n3=0`: six intervals pass, and these servers
/// ping in each. `reborn n1`: from now on n1 pings as a new incarnation (shown with a dash: `n1'`). `remember n1`: stores the last answer
/// to n1, so that `ghost n1 2` can send a late ping of its first incarnation that echoes it (or, with `echo=none`, nothing). `restart`,
/// `lose-disk`, `stand-still 100`: restarts the view service, deletes its disk, pauses it. `look`: it checks which servers are silent.
/// `ask`: the answer to a client. `open`: another view service; `open two`: one in view 2(n1, n2), which is acknowledged.
struct Counter {
    driver: ViewServiceDriver,
    ghosts: BTreeMap<NodeId, Stamp>,
}

impl Counter {
    fn open() -> Self {
        Self { driver: ViewServiceDriver::open(), ghosts: BTreeMap::new() }
    }

    fn carry_out(&mut self, name: &str, words: &mut Words<'_>) -> Result<String, Box<dyn Error>> {
        match name {
            "open" => self.open_anew(words)?,
            "ping" => return self.ping(words),
            "ghost" => return self.ghost(words),
            "remember" => self.remember(words)?,
            "reborn" => self.driver.reborn(words.parse("node")?),
            "wait" => return self.wait(words),
            "restart" => self.driver.restart(),
            "lose-disk" => self.driver.disk.clear(),
            "stand-still" => self.driver.stand_still(words.parse("number of intervals")?),
            "look" => self.driver.check_servers(),
            "ask" => return Ok(self.asked()),
            other => return Err(format!("{other} is no command").into()),
        }
        Ok(self.events())
    }

    fn open_anew(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        *self = Self::open();
        match words.next() {
            None => return Ok(()),
            Some("two") => {}
            Some(other) => return Err(format!("{other} is not a way to open a view service").into()),
        }
        let n1 = "n1".parse()?;
        let n2 = "n2".parse()?;
        for (node, acknowledged) in [(n1, 0), (n1, 1), (n2, 0), (n2, 2), (n1, 2)] {
            self.driver.ping(node, acknowledged);
        }
        self.driver.events.clear();
        Ok(())
    }

    fn ping(&mut self, words: &mut Words<'_>) -> Result<String, Box<dyn Error>> {
        let node: NodeId = words.parse("node")?;
        let told = self.driver.ping(node, words.parse("number")?);
        Ok(self.events() + &answer(node, told.as_ref()))
    }

    fn ghost(&mut self, words: &mut Words<'_>) -> Result<String, Box<dyn Error>> {
        let node: NodeId = words.parse("node")?;
        let echo = match words.key::<String>("echo")?.as_deref() {
            None => Some(*self.ghosts.get(&node).ok_or("no answer was stored with `remember`")?),
            Some("none") => None,
            Some(other) => return Err(format!("{other} cannot be echoed").into()),
        };
        let told = self.driver.ping_once(node, 0, words.parse("number")?, echo);
        Ok(self.events() + &answer(node, told.as_ref()))
    }

    fn remember(&mut self, words: &mut Words<'_>) -> Result<(), Box<dyn Error>> {
        let node: NodeId = words.parse("node")?;
        let life = self.driver.life(node);
        let echo = self.driver.echo(node, life).ok_or("it was never answered")?;
        self.ghosts.insert(node, echo);
        Ok(())
    }

    fn wait(&mut self, words: &mut Words<'_>) -> Result<String, Box<dyn Error>> {
        let intervals: u32 = words.parse("number of intervals")?;
        let mut pings = Vec::new();
        for (node, number) in words.pairs() {
            pings.push((node.parse()?, number.parse()?));
        }
        let mut seen = String::new();
        for interval in 1..=intervals {
            self.driver.wait(&pings);
            for line in self.events().lines() {
                writeln!(seen, "interval {interval}: {line}")?;
            }
        }
        Ok(seen)
    }

    fn asked(&mut self) -> String {
        let view = self.driver.view();
        let state = match self.driver.acknowledgement() {
            None => "",
            Some(Acknowledgement::Pending) => ", not acknowledged",
            Some(Acknowledgement::Given) => ", acknowledged",
        };
        view.as_ref().map_or("no view".to_owned(), |view| shown(view) + state)
    }

    /// The events of the view service since the last command.
    fn events(&mut self) -> String {
        let events = std::mem::take(&mut self.driver.events);
        let lines = events.iter().filter_map(|event| match event {
            Event::ViewAnnounced { view } => Some(format!("announces {}\n", shown(view))),
            Event::ViewAcknowledged { view } => Some(format!("view {view} is acknowledged\n")),
            Event::ViewRecovered { view, .. } => Some(format!("recovers {}\n", shown(view))),
            Event::StoodStill { ms } => Some(format!("stood still for {ms} ms\n")),
            Event::Ignored { from, reason } => Some(format!("ignores {from}: {reason:?}\n")),
            _ => None,
        });
        lines.collect()
    }
}

impl Runner for Counter {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut words = Words::of(command);
        let said = self.carry_out(&command.name, &mut words)?;
        words.end()?;
        Ok(said)
    }
}

fn answer(node: NodeId, told: Option<&Option<View>>) -> String {
    match told {
        None => format!("{node} gets no answer"),
        Some(None) => format!("{node} gets no view"),
        Some(Some(view)) => format!("{node} gets {}", shown(view)),
    }
}

/// `2(n1, n2')`: a dash for every earlier incarnation.
fn shown(view: &View) -> String {
    let member = |member: Member| format!("{}{}", member.node, "'".repeat(member.incarnation.0 as usize));
    let backup = view.backup.map_or("-".to_owned(), member);
    format!("{}({}, {backup})", view.number, member(view.primary))
}

#[test]
fn every_script_of_the_view_service_has_the_expected_output() {
    run_all("pb/view-service", Counter::open);
}
