//! One line of a node's event log, whichever system wrote it.
//!
//! A line has `t`, the node's monotonic clock in nanoseconds, and `event`, an object with its name in `event` and any other fields. Some
//! names of fields have a meaning here: `role`; `view`, `ballot` or `term`; `op`, `slot`, `sequence`, `committed` or `executed` for a
//! position of the log. A `view` that names its `primary` also gives the role of each node. Less is known of an external system: `event` is
//! the name alone, or an object with the name and one string.

use record::Moment;
use serde::Deserialize;
use serde_json::{Map, Value};

/// An event that a node logged.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Event {
    pub at: Moment,
    /// Its name, with dashes: `view-installed`.
    pub name: String,
    fields: Map<String, Value>,
}

/// The role and the view of a node, according to its own log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Position {
    /// `primary`, `backup`, ...; `None` for a node that knows the view but is not part of it.
    pub role: Option<String>,
    /// `view 6`; if the node is not part of it, with its members.
    pub term: Option<String>,
    /// Position of the log.
    pub op: Option<u64>,
}

#[derive(Deserialize)]
pub(crate) struct Line {
    pub t: u64,
    pub event: Value,
}

const TERMS: [&str; 3] = ["view", "ballot", "term"];
const OPS: [&str; 5] = ["op", "slot", "sequence", "committed", "executed"];
/// Objects that have some of these fields.
const NESTED_OBJECTS: [&str; 2] = ["stamp", "state"];
/// The role that an external node believes it has after an event.
const FOREIGN_ROLES: [(&str, &str); 3] =
    [("ready", "ready"), ("became-primary", "primary"), ("lost-primary", "no longer primary")];
/// The role of a node after events that have a ballot or a view, but no role.
const ROLES_AFTER: [(&str, &str, &str); 6] = [
    ("promised", "ballot", "follower"),
    ("preparing", "ballot", "preparing to lead"),
    ("took-over", "ballot", "leader"),
    ("stepped-down", "ballot", "follower"),
    ("view-entered", "view", "not yet active"),
    ("unfit", "view", "without data"),
];
/// Longer lists are only counted.
const ITEMS_MAX: usize = 7;
/// Fields whose text needs no name.
const TEXTS: [&str; 2] = ["why", "line"];
/// Fields that mean nothing to people.
const HIDDEN: [&str; 8] = ["event", "node", "incarnation", "digest", "prefix", "snapshot", "nonce", "values"];
/// The fields of a client's request, which are described together.
const OF_REQUESTS: [&str; 5] = ["client", "request", "number", "value", "command"];

impl Event {
    /// The event of a line, if the line is whole and the clock showed `began_ns` when the load began.
    pub(crate) fn parse(line: &[u8], began_ns: u64) -> Option<Self> {
        let Line { t, event } = serde_json::from_slice(line).ok()?;
        let fields = fields(event)?;
        let name = fields.get("event")?.as_str()?.to_owned();
        Some(Self { at: moment(t, began_ns), name, fields })
    }

    /// The role and the view of the node `name`, which logged this event, if it contains them.
    pub(crate) fn position(&self, name: &str) -> Option<Position> {
        let term = self.field(&TERMS, |term, value| Some(format!("{term} {}", number(value)?)));
        let op = self.field(&OPS, |_, value| value.as_u64());
        if let Some(role) = self.fields.get("role") {
            return Some(Position { role: Some(role.as_str()?.to_owned()), term, op });
        }
        if let Some(view) = self.fields.get("view").filter(|view| view.get("primary").is_some()) {
            let role = role_in(view, name).map(str::to_owned);
            let term = if role.is_some() { term } else { Some(format!("view {}", brief(view))) };
            return Some(Position { role, term, op });
        }
        let role = self.implied_role(term.as_deref())?;
        Some(Position { role: Some(role.to_owned()), term, op })
    }

    /// The role that the node believes it has after this event, which names none.
    fn implied_role(&self, term: Option<&str>) -> Option<&'static str> {
        match term {
            Some(term) => {
                let mut roles = ROLES_AFTER.iter().filter(|(_, kind, _)| term.starts_with(kind));
                roles.find(|(event, ..)| *event == self.name).map(|(.., role)| *role)
            }
            None if self.fields.len() == 1 => {
                FOREIGN_ROLES.iter().find(|(event, _)| *event == self.name).map(|(_, role)| *role)
            }
            None => None,
        }
    }

    /// The values by name that an external node has reported with this event.
    pub(crate) fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        let values = self.fields.get("line").and_then(|report| report["values"].as_object());
        values.into_iter().flatten().filter_map(|(name, value)| Some((name.as_str(), value.as_str()?)))
    }

    /// Why the node stopped, if this event says so.
    pub(crate) fn reason(&self) -> Option<&str> {
        self.fields.get("why")?.as_str()
    }

    /// The line of a server's own log that this event quotes.
    pub(crate) fn line(&self) -> Option<&str> {
        self.fields.get("line")?.as_str()
    }

    /// What `read` makes of the first of the fields `names`.
    fn field<T>(&self, names: &[&str], read: impl Fn(&str, &Value) -> Option<T>) -> Option<T> {
        let objects = NESTED_OBJECTS.iter().filter_map(|&key| self.fields.get(key)?.as_object());
        std::iter::once(&self.fields)
            .chain(objects)
            .find_map(|fields| names.iter().find_map(|&name| read(name, fields.get(name)?)))
    }

    /// The request of a client that this event is about: `request 12 of client 3`.
    fn request(&self) -> Option<String> {
        let fields = self.fields.get("command").and_then(Value::as_object).unwrap_or(&self.fields);
        let number = fields.get("request").or_else(|| fields.get("number"))?.as_u64()?;
        Some(format!("request {number} of client {}", fields.get("client")?.as_u64()?))
    }

    /// What the start or the end of a test command has recorded.
    pub(crate) fn test_command(&self) -> Option<&Value> {
        if ["test-started", "test-ended"].contains(&self.name.as_str()) {
            self.fields.get("line")
        } else {
            None
        }
    }

    /// The same in words: `main/anytime_check succeeded`.
    fn of_test_command(&self) -> Option<String> {
        let test = self.test_command()?;
        let how = match test.get("outcome") {
            Some(outcome) => brief(outcome["failed"].get("status").unwrap_or(outcome)),
            None => "started".to_owned(),
        };
        Some(format!("`{}` {how}", brief(&test["name"])))
    }

    /// The event in words: `view installed: view 6 (primary n2, backup n1), role backup`.
    pub(crate) fn words(&self) -> String {
        let values: Vec<String> = self.values().map(|(name, value)| format!("{name} {value}")).collect();
        if !values.is_empty() {
            return format!("{}: {}", self.name, values.join(", "));
        }
        if let Some(words) = self.of_test_command() {
            return words;
        }
        let shown = self.fields.iter().filter(|(name, _)| is_shown(name));
        let text = |(name, value): (&String, _)| {
            if TEXTS.contains(&name.as_str()) { brief(value) } else { named(name, value) }
        };
        let fields: Vec<String> = self.request().into_iter().chain(shown.map(text)).collect();
        let name = spaced(&self.name);
        if fields.is_empty() { name } else { format!("{name}: {}", fields.join(", ")) }
    }
}

impl Position {
    /// Whether the node considers itself primary.
    pub(crate) fn leads(&self) -> bool {
        matches!(self.role.as_deref(), Some("primary" | "leader"))
    }
}

/// When a node's clock showed `t`, if it showed `began_ns` when the load began.
pub(crate) fn moment(t: u64, began_ns: u64) -> Moment {
    Moment::after_begin(t).minus(Moment::after_begin(began_ns).0)
}

/// The fields of an event, whichever form it has.
fn fields(event: Value) -> Option<Map<String, Value>> {
    match event {
        Value::Object(fields) if fields.contains_key("event") => Some(fields),
        Value::Object(fields) => {
            let (name, text) = fields.into_iter().next()?;
            Some(Map::from_iter([("event".to_owned(), name.into()), ("line".to_owned(), text)]))
        }
        Value::String(name) => Some(Map::from_iter([("event".to_owned(), name.into())])),
        _ => None,
    }
}

/// The role of `node` in a view that names its members.
fn role_in(view: &Value, node: &str) -> Option<&'static str> {
    let is = |member: &Value| member.as_str().or_else(|| member.get("node")?.as_str()) == Some(node);
    if view.get("primary").is_some_and(is) {
        return Some("primary");
    }
    let members = view.get("members").and_then(Value::as_array).into_iter().flatten();
    members.chain(view.get("backup")).any(is).then_some("backup")
}

fn spaced(name: &str) -> String {
    name.replace(['-', '_'], " ")
}

/// The number of a view or ballot: `6`, `1.2` or `67.n3`.
fn number(value: &Value) -> Option<String> {
    match value {
        Value::Number(number) => Some(number.to_string()),
        Value::String(text) => Some(text.clone()),
        Value::Object(fields) => match (fields.get("round"), fields.get("node"), fields.get("number")) {
            (Some(round), Some(Value::String(node)), _) => Some(format!("{round}.{node}")),
            (_, _, Some(number)) => Some(number.to_string()),
            _ => None,
        },
        Value::Null | Value::Bool(_) | Value::Array(_) => None,
    }
}

/// A value in a few words.
fn brief(value: &Value) -> String {
    match value {
        Value::Null => "none".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(items) if items.len() <= ITEMS_MAX && items.iter().all(Value::is_string) => {
            items.iter().map(brief).collect::<Vec<_>>().join(" ")
        }
        Value::Array(items) => format!("({})", record::counted(items.len() as u64, "item")),
        Value::Object(fields) => object(fields, value),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

fn object(fields: &Map<String, Value>, value: &Value) -> String {
    // A node with its incarnation is known by its name.
    if let (Some(Value::String(node)), None) = (fields.get("node"), fields.get("round")) {
        return node.clone();
    }
    let others = fields.iter().filter(|(name, _)| *name != "round" && is_shown(name));
    let others: Vec<String> = others.map(|(name, value)| named(name, value)).collect();
    match (number(value).unwrap_or_default(), others.join(", ")) {
        (number, others) if others.is_empty() => number,
        (number, others) if number.is_empty() => format!("({others})"),
        (number, others) => format!("{number} ({others})"),
    }
}

fn named(name: &str, value: &Value) -> String {
    format!("{} {}", spaced(name), brief(value))
}

fn is_shown(field: &str) -> bool {
    !HIDDEN.contains(&field) && !OF_REQUESTS.contains(&field)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(fields: &str) -> Event {
        let line = format!(r#"{{"t":2500000000,"node":"n1","event":{fields}}}"#);
        Event::parse(line.as_bytes(), 500_000_000).unwrap()
    }

    #[test]
    fn events_of_any_system_are_told_in_words() {
        let installed = event(
            r#"{"event":"view-installed","view":{"number":6,"primary":{"node":"n2","incarnation":77},"backup":null},"role":"backup"}"#,
        );
        assert_eq!(installed.at.to_string(), "2.000 s");
        assert_eq!(installed.words(), "view installed: view 6 (primary n2, backup none), role backup");
        let promised = event(r#"{"event":"promised","ballot":{"round":67,"node":"n3"},"committed":9}"#);
        assert_eq!(promised.words(), "promised: ballot 67.n3, committed 9");
        assert_eq!(event(r#"{"event":"halted"}"#).words(), "halted");
    }

    #[test]
    fn an_executed_command_is_told_with_its_request_and_its_outcome() {
        let backup = r#"{"event":"executed","view":2,"sequence":9,"client":3,"request":12,"outcome":"now","digest":"c0"}"#;
        let words = event(backup).words();
        assert_eq!(words, "executed: request 12 of client 3, view 2, sequence 9, outcome now");
        let again = event(&backup.replace("now", "before")).words();
        assert!(again.ends_with("outcome before"), "{again}");
        let applied = r#"{"event":"applied","slot":1,"command":{"client":0,"number":7},"outcome":"now"}"#;
        assert_eq!(event(applied).words(), "applied: request 7 of client 0, slot 1, outcome now");
    }

    #[test]
    fn an_event_with_a_role_tells_where_the_node_is() {
        let applied =
            event(r#"{"event":"applied","slot":12,"ballot":{"round":3,"node":"n2"},"role":"leader"}"#);
        let expected =
            Position { role: Some("leader".into()), term: Some("ballot 3.n2".into()), op: Some(12) };
        assert_eq!(applied.position("n2"), Some(expected));
        assert_eq!(event(r#"{"event":"suspected","view":4}"#).position("n2"), None);
        let left = event(r#"{"event":"stepped-down","ballot":{"round":3,"node":"n2"},"cause":"no-quorum"}"#);
        let role = left.position("n2").and_then(|position| position.role);
        assert_eq!(role.as_deref(), Some("follower"), "it no longer leads");
    }

    #[test]
    fn a_view_with_its_members_tells_the_role_of_each_node() {
        let started = event(
            r#"{"event":"started","view":{"number":3,"members":["n1","n2"],"primary":"n2"},"state":{"executed":9}}"#,
        );
        let position = |role: Option<&str>, term: &str| {
            Some(Position { role: role.map(str::to_owned), term: Some(term.to_owned()), op: Some(9) })
        };
        assert_eq!(started.position("n2"), position(Some("primary"), "view 3"));
        assert_eq!(started.position("n1"), position(Some("backup"), "view 3"));
        assert_eq!(started.position("n5"), position(None, "view 3 (members n1 n2, primary n2)"));
    }

    #[test]
    fn a_foreign_node_tells_whether_it_is_primary() {
        let primary = event(r#""became-primary""#);
        assert_eq!(primary.position("n1").and_then(|position| position.role).as_deref(), Some("primary"));
        assert_eq!(primary.words(), "became primary");
        assert_eq!(event(r#"{"alarm":"PANIC: disk"}"#).words(), "alarm: PANIC: disk");
        let report = r#"{"reported":{"values":{"role":"leader","term":"5"},"text":"..","source":"stderr","number":9}}"#;
        assert_eq!(event(report).words(), "reported: role leader, term 5");
    }

    #[test]
    fn a_torn_line_is_no_event() {
        assert_eq!(Event::parse(br#"{"t":25,"event":{"event":"hal"#, 0), None);
    }
}
