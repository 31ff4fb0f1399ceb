//! Random histories of a simulated broker are valid, and each of its bugs is found.
//!
//! Operations overlap, fail and time out. One that times out takes effect at once, later, or never.

use std::collections::BTreeMap;

use fastrand::Rng;
use histories::history::{Builder, Time};
use histories::kafka::{self, Options};
use histories::{Function, History, Limits, Outcome};
use serde_json::{Value, json};

use super::names;

const LOGS: [&str; 2] = ["a", "b"];
const CLIENTS: u64 = 4;
const EVENTS: usize = 300;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bug {
    LosesMessage,
    LosesEnd,
    ReusesOffset,
    AppendsTwice,
    KeepsAbortedSends,
    ShowsOwnSends,
    SkipsMessage,
    Rewinds,
}

struct Broker {
    rng: Rng,
    bug: Option<Bug>,
    /// By log and offset.
    logs: BTreeMap<String, BTreeMap<u64, u64>>,
    next_offset: u64,
    /// By process and log.
    positions: BTreeMap<u64, BTreeMap<String, u64>>,
}

struct Run {
    broker: Broker,
    history: Builder,
    now: u64,
    last_message: u64,
    /// Requests whose clients have given up.
    delayed: Vec<(u64, Value)>,
}

enum Client {
    Idle,
    Waiting(Value),
    Answered(Outcome),
}

impl Broker {
    fn strikes(&mut self, bug: Bug) -> bool {
        self.bug == Some(bug) && self.rng.u8(..3) == 0
    }

    fn execute(&mut self, process: u64, accesses: &Value) -> Value {
        let committed = self.logs.clone();
        let mut results = Vec::new();
        for access in accesses.as_array().expect("it is a list") {
            results.push(match access[1].as_str() {
                Some(log) => json!([
                    "send",
                    log,
                    [self.send(log, access[2].as_u64().expect("it is a message")), access[2]]
                ]),
                None if self.strikes(Bug::ShowsOwnSends) => self.poll(process, &self.logs.clone()),
                None => self.poll(process, &committed),
            });
        }
        Value::Array(results)
    }

    fn send(&mut self, log: &str, message: u64) -> u64 {
        if !self.strikes(Bug::ReusesOffset) {
            self.next_offset += self.rng.u64(2..5);
        }
        let copies =
            if self.strikes(Bug::AppendsTwice) { 2 } else { u64::from(!self.strikes(Bug::LosesMessage)) };
        let offsets = self.next_offset..self.next_offset + copies;
        self.logs.entry(log.to_owned()).or_default().extend(offsets.map(|offset| (offset, message)));
        self.next_offset
    }

    fn poll(&mut self, process: u64, logs: &BTreeMap<String, BTreeMap<u64, u64>>) -> Value {
        let mut polled = json!({});
        for (name, log) in logs {
            let skipped = usize::from(self.strikes(Bug::SkipsMessage));
            let rewinds = self.strikes(Bug::Rewinds);
            let position = self.positions.entry(process).or_default().entry(name.clone()).or_default();
            let rest = log.range(if rewinds { 0 } else { *position }..);
            let entries: Vec<_> = rest.skip(skipped).take(self.rng.usize(1..30)).collect();
            *position = entries.last().map_or(*position, |(offset, _)| **offset + 1);
            polled[name] = json!(entries);
        }
        json!(["poll", polled])
    }
}

impl Run {
    fn history(seed: u64, bug: Option<Bug>) -> History {
        let rng = Rng::with_seed(seed);
        let broker = Broker { rng, bug, logs: BTreeMap::new(), next_offset: 0, positions: BTreeMap::new() };
        let mut run =
            Self { broker, history: History::builder(), now: 0, last_message: 0, delayed: Vec::new() };
        let mut clients: Vec<(u64, Client)> = (0..CLIENTS).map(|process| (process, Client::Idle)).collect();
        for _ in 0..EVENTS {
            let (process, client) = clients.swap_remove(run.broker.rng.usize(..clients.len()));
            clients.push(run.advance(process, client));
        }
        for (mut process, mut client) in clients {
            while !matches!(client, Client::Idle) {
                (process, client) = run.advance(process, client);
            }
        }
        run.read_everything();
        run.history.finish()
    }

    fn advance(&mut self, process: u64, client: Client) -> (u64, Client) {
        match client {
            Client::Idle => {
                let accesses: Value = (0..self.broker.rng.u8(1..4)).map(|_| self.access()).collect();
                self.ask(process, "txn", accesses.clone());
                (process, Client::Waiting(accesses))
            }
            Client::Waiting(accesses) => (process, Client::Answered(self.outcome(process, accesses))),
            Client::Answered(outcome) => {
                let next = if matches!(outcome, Outcome::Info { .. }) { process + CLIENTS } else { process };
                self.answer(process, outcome);
                (next, Client::Idle)
            }
        }
    }

    fn access(&mut self) -> Value {
        self.last_message += 1;
        let rng = &mut self.broker.rng;
        if rng.bool() { json!(["poll"]) } else { json!(["send", rng.choice(LOGS), self.last_message]) }
    }

    fn outcome(&mut self, process: u64, accesses: Value) -> Outcome {
        let broker = &mut self.broker;
        if broker.rng.u8(..5) == 0
            && let Some((process, accesses)) = self.delayed.pop()
        {
            broker.execute(process, &accesses);
        }
        let timeout = Outcome::Info { error: "timeout".to_owned() };
        match broker.rng.u8(..20) {
            0..3 => {
                if broker.bug == Some(Bug::KeepsAbortedSends) {
                    broker.execute(u64::MAX, &accesses);
                }
                Outcome::Fail { error: "aborted".to_owned(), saw: None }
            }
            3 => {
                broker.execute(process, &accesses);
                timeout
            }
            4 => {
                self.delayed.push((process, accesses));
                timeout
            }
            _ => Outcome::Ok(broker.execute(process, &accesses)),
        }
    }

    fn read_everything(&mut self) {
        let reader = 1_000_000;
        let last_send = json!([["send", "a", 0]]);
        self.ask(reader, "send", last_send.clone());
        let sent = self.broker.execute(reader, &last_send);
        self.answer(reader, Outcome::Ok(sent));
        if self.broker.bug.take() == Some(Bug::LosesEnd) {
            self.broker.logs.get_mut("a").expect("it has a message").pop_last();
        }
        self.ask(reader, "assign", json!(LOGS));
        self.answer(reader, Outcome::Ok(json!(LOGS)));
        loop {
            self.ask(reader, "poll", json!([["poll"]]));
            let result = self.broker.execute(reader, &json!([["poll"]]));
            let is_empty = LOGS.iter().all(|log| result[0][1][log][0].is_null());
            self.answer(reader, Outcome::Ok(result));
            if is_empty {
                return;
            }
        }
    }

    fn ask(&mut self, process: u64, name: &str, argument: Value) {
        self.now += 1;
        self.history
            .invoke_with(Time(self.now), process, Function::Txn, name, argument)
            .expect("the process is free");
    }

    fn answer(&mut self, process: u64, outcome: Outcome) {
        self.now += 1;
        self.history.complete_with(Time(self.now), process, outcome).expect("the process is busy");
    }
}

#[test]
#[ignore = "long"]
fn a_correct_broker_is_valid_even_if_nothing_is_allowed() {
    let mut strict = Options::default();
    strict.forbid = kafka::Phenomenon::ALL.iter().copied().collect();
    for seed in skipped::seeds(0..1_000) {
        let judgement = kafka::check(&Run::history(seed, None), &strict, &Limits::default());
        assert!(judgement.findings.is_empty() && judgement.doubt.is_none(), "seed {seed}: {judgement:#?}");
    }
}

#[test]
fn each_bug_of_a_broker_is_found() {
    for (bug, expected) in [
        (Bug::LosesMessage, "lost-write"),
        (Bug::LosesEnd, "unseen"),
        (Bug::ReusesOffset, "inconsistent-offsets"),
        (Bug::AppendsTwice, "duplicate"),
        (Bug::KeepsAbortedSends, "G1a"),
        (Bug::ShowsOwnSends, "precommitted-read"),
        (Bug::SkipsMessage, "poll-skip"),
        (Bug::Rewinds, "nonmonotonic-poll"),
    ] {
        for seed in skipped::seeds(0..30) {
            let judgement =
                kafka::check(&Run::history(seed, Some(bug)), &Options::default(), &Limits::default());
            assert!(names(&judgement).contains(&expected), "{bug:?}, seed {seed}: {:?}", names(&judgement));
        }
    }
}
