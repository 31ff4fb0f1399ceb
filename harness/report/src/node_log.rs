//! The event log of a node. It may have a million lines, so a line is parsed only when it is needed.

use std::collections::BTreeMap;

use memchr::{memchr, memchr_iter, memmem};
use record::Moment;

use crate::event::{Event, Position, moment};

/// An event that happens more often than this is routine, such as executing an operation. The others are worth showing.
const ROUTINE_MIN: usize = 400;

/// Lines of the server's own log have this name.
const SAID: &[u8] = b"said";

/// Reports of the values that a manifest names have this name.
const REPORTED: &[u8] = b"reported";

/// Assertions that did not fail, the lists of a node's test commands, and what the results tell better.
const ALWAYS_ROUTINE: [&[u8]; 5] =
    [b"exited", b"crash-report", b"assertion", b"listed-tests", b"found-templates"];

/// At most this many lines are searched for the state of a node.
const LOOK_BACK_MAX: usize = 4_000;

/// The event log of a node.
#[derive(Debug, Clone)]
pub struct NodeLog {
    pub name: String,
    text: Vec<u8>,
    lines: Vec<Line>,
    began_ns: u64,
}

#[derive(Debug, Clone, Copy)]
struct Line {
    /// Its offset in the text.
    begin: usize,
    kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Routine,
    Notable,
    /// A server's own log may be the best hint, however verbose it is. So it is never routine.
    Said,
    /// A report of values. These are shown apart from the events.
    Report,
}

impl NodeLog {
    /// The log `text` of the node `name`, whose clock showed `began_ns` when the load began.
    pub(crate) fn new(name: String, text: Vec<u8>, began_ns: u64) -> Self {
        Self { name, lines: lines(&text), text, began_ns }
    }

    fn parse(&self, line: &Line) -> Option<Event> {
        let rest = &self.text[line.begin..];
        Event::parse(&rest[..memchr(b'\n', rest)?], self.began_ns)
    }

    /// The lines up to `moment`, this included. Lines of one node are in chronological order.
    fn until(&self, moment: Moment) -> &[Line] {
        &self.lines[..self.lines.partition_point(|line| self.time(line).is_some_and(|at| at <= moment))]
    }

    /// The time of a line, without parsing the rest.
    fn time(&self, line: &Line) -> Option<Moment> {
        let digits = self.text[line.begin..].strip_prefix(b"{\"t\":")?;
        let length = digits.iter().position(|byte| !byte.is_ascii_digit())?;
        Some(moment(str::from_utf8(&digits[..length]).ok()?.parse().ok()?, self.began_ns))
    }

    /// All events that are not routine, in chronological order, without the lines of the server's own log.
    pub(crate) fn notable(&self) -> impl Iterator<Item = Event> {
        self.lines.iter().filter(|line| line.kind == Kind::Notable).filter_map(|line| self.parse(line))
    }

    /// The `count` events around `moment` that are not routine, in chronological order.
    pub(crate) fn notable_around(&self, moment: Moment, count: usize) -> impl Iterator<Item = Event> {
        let [before, all] = [self.until(moment), &self.lines].map(|lines| unusual(lines).count());
        let from = before.saturating_sub(count / 2).min(all.saturating_sub(count));
        unusual(&self.lines).skip(from).take(count).filter_map(|line| self.parse(line))
    }

    /// The last `count` events up to `moment` that are not routine, the last first.
    pub(crate) fn notable_before(&self, moment: Moment, count: usize) -> impl Iterator<Item = Event> {
        unusual(self.until(moment)).rev().take(count).filter_map(|line| self.parse(line))
    }

    /// Every event between the two moments, routine or not.
    pub(crate) fn between(&self, from: Moment, to: Moment) -> impl Iterator<Item = Event> {
        self.until(to).iter().skip(self.until(from.minus(1)).len()).filter_map(|line| self.parse(line))
    }

    /// The role and the view of the node at `moment`, according to its events since its last start.
    pub(crate) fn position(&self, moment: Moment) -> Option<Position> {
        let events = self.until(moment).iter().rev().take(LOOK_BACK_MAX).map_while(|line| self.parse(line));
        // An external node can take a role before it is ready.
        let mut if_no_role = None;
        for event in events {
            let position = event.position(&self.name);
            if event.name == "ready" {
                if_no_role = if_no_role.or(position);
            } else if position.is_some() || event.name == "started" {
                return position.or(if_no_role);
            }
        }
        if_no_role
    }

    /// Whether the node considered itself primary at `moment`.
    pub(crate) fn leads(&self, moment: Moment) -> bool {
        self.position(moment).is_some_and(|position| position.leads())
    }

    /// Whether the node considered itself primary at any time.
    pub(crate) fn has_led(&self) -> bool {
        self.notable().any(|event| event.position(&self.name).is_some_and(|position| position.leads()))
    }

    /// When the node began to consider itself primary.
    pub(crate) fn takeovers(&self) -> Vec<Moment> {
        let leading = self
            .notable()
            .filter(|event| event.position(&self.name).is_some_and(|position| position.leads()));
        let mut times = Vec::from_iter(leading.map(|event| event.at).filter(|at| !self.leads(at.minus(1))));
        times.dedup();
        times
    }

    /// When the node last started before `moment`, if it has logged little since then.
    pub(crate) fn started(&self, moment: Moment) -> Option<Moment> {
        let mut events =
            self.until(moment).iter().rev().take(LOOK_BACK_MAX).filter_map(|line| self.parse(line));
        events.find(|event| event.name == "started").map(|event| event.at)
    }

    /// The starts and ends of test commands, in chronological order.
    pub(crate) fn of_test_commands(&self) -> impl Iterator<Item = Event> {
        let found = memmem::find_iter(&self.text, b"\"event\":{\"test-");
        let positions =
            found.filter_map(|at| self.lines.partition_point(|line| line.begin <= at).checked_sub(1));
        positions.filter_map(|position| self.parse(&self.lines[position]))
    }

    /// All reports of values, in chronological order.
    pub(crate) fn reports(&self) -> impl Iterator<Item = Event> {
        self.lines.iter().filter(|line| line.kind == Kind::Report).filter_map(|line| self.parse(line))
    }

    /// The last value of each name that the node has reported between its last start and `moment`.
    pub(crate) fn values(&self, moment: Moment) -> BTreeMap<String, String> {
        let lines =
            self.until(moment).iter().rev().filter(|line| matches!(line.kind, Kind::Report | Kind::Notable));
        let events = lines.take(LOOK_BACK_MAX).filter_map(|line| self.parse(line));
        let mut values = BTreeMap::new();
        for event in events.take_while(|event| event.name != "started") {
            for (name, value) in event.values() {
                values.entry(name.to_owned()).or_insert_with(|| value.to_owned());
            }
        }
        values
    }

    /// About `count` events that are spread evenly over the log.
    pub(crate) fn samples(&self, count: usize) -> impl Iterator<Item = Event> {
        self.lines.iter().step_by((self.lines.len() / count).max(1)).filter_map(|line| self.parse(line))
    }
}

fn unusual(lines: &[Line]) -> impl DoubleEndedIterator<Item = &Line> {
    lines.iter().filter(|line| matches!(line.kind, Kind::Notable | Kind::Said))
}

/// The whole lines of `text` that have an event.
fn lines(text: &[u8]) -> Vec<Line> {
    let finder = memmem::Finder::new(b"\"event\":");
    let mut named = Vec::new();
    let mut counts = BTreeMap::new();
    let mut begin = 0;
    for end in memchr_iter(b'\n', text) {
        let line = &text[begin..end];
        if let Some(name) = finder.find(line).and_then(|at| name_of(&line[at + finder.needle().len()..])) {
            *counts.entry(name).or_insert(0) += 1;
            named.push((begin, name));
        }
        begin = end + 1;
    }
    // `vr` has an event of that name, too.
    let has_values = memmem::find(text, b"\"event\":{\"reported\":").is_some();
    let kind = |name| match name {
        SAID => Kind::Said,
        REPORTED if has_values => Kind::Report,
        _ if ALWAYS_ROUTINE.contains(&name) || ROUTINE_MIN < counts[name] => Kind::Routine,
        _ => Kind::Notable,
    };
    named.into_iter().map(|(begin, name)| Line { begin, kind: kind(name) }).collect()
}

/// The name of an event: `ready` of `"ready"` and of `{"event":"ready",..}`, `alarm` of `{"alarm":..}`.
fn name_of(event: &[u8]) -> Option<&[u8]> {
    let named = event.strip_prefix(b"{\"event\":").or_else(|| event.strip_prefix(b"{")).unwrap_or(event);
    let name = named.strip_prefix(b"\"")?;
    Some(&name[..memchr(b'"', name)?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_becomes_ready_keeps_the_role_that_it_took_since_its_start() {
        let role = |events: &[&str]| {
            let line = |event: &&str| {
                format!("{{\"t\":1,\"node\":\"n1\",\"incarnation\":1,\"event\":\"{event}\"}}\n")
            };
            let log =
                NodeLog::new("n1".to_owned(), events.iter().map(line).collect::<String>().into_bytes(), 0);
            log.position(Moment(1)).and_then(|position| position.role)
        };
        assert_eq!(role(&["started", "became-primary", "ready"]).as_deref(), Some("primary"));
        assert_eq!(role(&["became-primary", "started", "ready"]).as_deref(), Some("ready"));
        assert_eq!(role(&["ready", "started"]), None);
    }
}
