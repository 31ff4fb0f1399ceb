//! The messages that have arrived for a program. Each waits for its latency, and requests also wait until the program is initialised.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use super::message::Message;
use super::names::{SERVICES, is_client};
use super::settings::Settings;

/// The longest wait for a message while none is due.
const IDLE: Duration = Duration::from_secs(60);

/// What the thread of the inbox gets.
#[derive(Debug)]
pub(super) enum Incoming {
    /// A message that the program needs during its initialisation: `init` itself, or one that it has sent itself.
    Own(Message),
    /// A message from the network.
    Arrived(Message),
    /// Requests wait no longer than until this time.
    OpenAt(Instant),
}

/// Messages by the time at which they are due, and by their number.
#[derive(Debug)]
pub(super) struct Inbox {
    settings: Settings,
    rng: ChaCha8Rng,
    waiting: BTreeMap<(Instant, u64), Message>,
    /// The same for requests that have arrived before the program was initialised.
    held: BTreeMap<(Instant, u64), Message>,
    /// When it stops holding requests. `None` while that is not known.
    opens: Option<Instant>,
    arrived: u64,
}

impl Inbox {
    pub(super) fn new(settings: Settings, seed: u64) -> Self {
        let rng = ChaCha8Rng::seed_from_u64(seed);
        Self { settings, rng, waiting: BTreeMap::new(), held: BTreeMap::new(), opens: None, arrived: 0 }
    }

    /// Passes each message to `deliver` as a line, when it is due.
    pub(super) fn run(mut self, arrivals: &Receiver<Incoming>, mut deliver: impl FnMut(&str)) {
        loop {
            match arrivals.recv_timeout(self.until_due()) {
                Ok(inward) => self.add(Instant::now(), inward),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            while let Some(line) = self.take(Instant::now()) {
                deliver(&line);
            }
        }
    }

    fn until_due(&self) -> Duration {
        let release = if self.held.is_empty() { None } else { self.opens };
        let due = self.waiting.keys().next().map(|(due, _)| *due).into_iter().chain(release).min();
        due.map_or(IDLE, |due| due.saturating_duration_since(Instant::now()))
    }

    fn add(&mut self, now: Instant, inward: Incoming) {
        match inward {
            Incoming::Own(message) => {
                let key = self.key(now, &message);
                self.waiting.insert(key, message);
            }
            Incoming::Arrived(message) => {
                let key = self.key(now, &message);
                let is_reply = message.in_reply_to.is_some() || SERVICES.contains(&message.src.as_str());
                let queue = if is_reply || self.is_open(now) { &mut self.waiting } else { &mut self.held };
                queue.insert(key, message);
            }
            Incoming::OpenAt(time) => self.opens = Some(self.opens.map_or(time, |opens| opens.min(time))),
        }
    }

    /// Messages of clients take no time. The answer of a service takes the time of the request, too.
    fn key(&mut self, now: Instant, message: &Message) -> (Instant, u64) {
        let ways = match message.src.as_str() {
            src if is_client(src) => 0,
            src if SERVICES.contains(&src) => 2,
            _ => 1,
        };
        let latency: Duration = (0..ways).map(|_| self.settings.draw_latency(&mut self.rng)).sum();
        self.arrived += 1;
        (now + latency, self.arrived)
    }

    fn is_open(&self, now: Instant) -> bool {
        self.opens.is_some_and(|opens| opens <= now)
    }

    /// The next message that is due, as a line.
    fn take(&mut self, now: Instant) -> Option<String> {
        if self.is_open(now) {
            self.waiting.append(&mut self.held);
        }
        let next = self.waiting.first_entry().filter(|next| next.key().0 <= now)?;
        let ((_, id), message) = next.remove_entry();
        Some(message.line(id))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::manifest::Time;

    /// The senders of the messages that are due.
    fn senders(inbox: &mut Inbox, now: Instant) -> Vec<Value> {
        let lines = std::iter::from_fn(|| inbox.take(now));
        lines.map(|line| serde_json::from_str::<Value>(&line).unwrap()["src"].take()).collect()
    }

    #[test]
    fn clients_are_heard_at_once_nodes_after_the_latency_and_services_after_both_ways() {
        let now = Instant::now();
        let latency = Duration::from_millis(100);
        let mut inbox = Inbox::new(Settings { latency: Some(Time(latency)), ..Settings::default() }, 1);
        inbox.add(now, Incoming::OpenAt(now));
        for src in ["lin-kv", "carol", "c1"] {
            inbox.add(now, Incoming::Arrived(Message::new(src, "n0", &json!({}))));
        }
        assert_eq!(senders(&mut inbox, now), ["c1"]);
        assert_eq!(senders(&mut inbox, now + latency), ["carol"]);
        assert_eq!(senders(&mut inbox, now + 2 * latency), ["lin-kv"]);
    }

    #[test]
    fn requests_wait_for_the_initialisation_in_their_order_but_replies_do_not() {
        let now = Instant::now();
        let mut inbox = Inbox::new(Settings::default(), 1);
        inbox.add(now, Incoming::Own(Message::new("c0", "n0", &json!({"type": "init"}))));
        for (src, body) in
            [("n1", json!({})), ("c1", json!({})), ("n2", json!({"in_reply_to": 1})), ("seq-kv", json!({}))]
        {
            inbox.add(now, Incoming::Arrived(Message::new(src, "n0", &body)));
        }
        assert_eq!(senders(&mut inbox, now), ["c0", "n2", "seq-kv"]);
        inbox.add(now, Incoming::OpenAt(now + IDLE));
        assert_eq!(inbox.take(now), None);
        inbox.add(now, Incoming::OpenAt(now));
        inbox.add(now, Incoming::Arrived(Message::new("n3", "n0", &json!({}))));
        assert_eq!(senders(&mut inbox, now), ["n1", "c1", "n3"]);
    }
}
