//! Builds a history from its events.

use crate::lookup::Lookup;
use crate::transactions::history::{
    Access, Clock, History, Key, List, Row, Span, Status, TxnId, Version, hash, id,
};

/// Collects transactions in the order of their events.
#[derive(Debug, Default)]
pub struct Builder {
    history: History,
    versions: Lookup<Version>,
    events: u32,
    /// The time of the current event, and its place in the order.
    now: Option<String>,
    moment: u32,
    /// Where the accesses of the current transaction begin.
    from: u32,
    list: OpenList,
}

/// A list whose elements are being added.
#[derive(Debug, Clone, Copy, Default)]
struct OpenList {
    key: Key,
    /// Number of its elements, as long as they are those of the longest list.
    same: Option<u32>,
}

impl Builder {
    /// A builder for a history with this much knowledge of the order.
    #[must_use]
    pub fn new(clock: Clock) -> Self {
        let history = History { clock, ..History::default() };
        Self { history, ..Self::default() }
    }

    /// The next session is that of the client with this name.
    pub fn client(&mut self, name: &str) {
        self.history.clients.push(name.to_owned());
    }

    /// A client calls a transaction. `event` is the number of the event for people.
    pub fn call(&mut self, session: u32, event: u32) -> TxnId {
        let span = Span { call: self.moment, end: u32::MAX };
        let row = Row { from: 0, to: 0, session, span, status: Status::Unknown, event };
        self.history.rows.push(row);
        TxnId(id(self.history.rows.len() - 1))
    }

    /// A transaction ends. What was added since the last end is what it did.
    pub fn end(&mut self, txn: TxnId, status: Status) {
        let end = self.tick();
        let to = id(self.history.accesses.len());
        let row = &mut self.history.rows[txn.0 as usize];
        row.from = self.from;
        row.to = to;
        row.status = status;
        if status != Status::Unknown {
            row.span.end = end;
        }
        self.from = to;
    }

    /// The next event happens at `t`. Calls at the same time as earlier ends are concurrent with them; without times, the order of the
    /// events counts.
    pub fn time(&mut self, t: Option<&str>) {
        if t.is_none() || t != self.now.as_deref() {
            self.events += 1;
            self.moment = self.events;
            self.now = t.map(str::to_owned);
        }
    }

    fn tick(&mut self) -> u32 {
        self.events += 1;
        self.events
    }

    /// The key with this name.
    pub fn key(&mut self, name: &str) -> Key {
        let key = self.history.keys.number(name);
        if self.history.longest.len() <= key as usize {
            self.history.longest.push(Vec::new());
        }
        Key(key)
    }

    /// The version of `key` with this value.
    pub fn version(&mut self, key: Key, value: &str) -> Version {
        let value = self.history.values.number(value);
        let versions = &mut self.history.versions;
        let hash = hash(&(key, value));
        if let Some(known) = self.versions.find(hash, |version| versions[version.0 as usize] == (key, value))
        {
            return known;
        }
        let version = Version(id(versions.len()));
        versions.push((key, value));
        self.versions.insert(hash, version);
        version
    }

    /// The current transaction does this, too.
    pub fn access(&mut self, access: Access) {
        self.history.accesses.push(access);
    }

    /// The current transaction read a list of `key`. Its elements follow, and then [`Self::end_list`].
    pub fn begin_list(&mut self, key: Key) {
        self.list = OpenList { key, same: Some(0) };
    }

    /// The next element of the list.
    pub fn element(&mut self, value: &str) {
        let OpenList { key, same } = self.list;
        let longest = &self.history.longest[key.0 as usize];
        let expected = same.and_then(|position| longest.get(position as usize));
        if expected.is_some_and(|version| self.history.value(*version) == value) {
            self.list.same = same.map(|position| position + 1);
            return;
        }
        let length = longest.len();
        let version = self.version(key, value);
        let History { longest, elements, .. } = &mut self.history;
        match same {
            Some(position) if position as usize == length => {
                longest[key.0 as usize].push(version);
                self.list.same = Some(position + 1);
            }
            Some(position) => {
                elements.extend(&longest[key.0 as usize][..position as usize]);
                elements.push(version);
                self.list.same = None;
            }
            None => elements.push(version),
        }
    }

    /// The list is complete.
    pub fn end_list(&mut self) {
        let OpenList { key, same } = self.list;
        let list = same.unwrap_or_else(|| {
            self.history.ends.push(self.history.elements.len() as u64);
            List::NOT_A_PREFIX + id(self.history.ends.len() - 1)
        });
        self.access(Access::List(key, List(list)));
    }

    /// The history.
    #[must_use]
    pub fn finish(self) -> History {
        self.history
    }
}
