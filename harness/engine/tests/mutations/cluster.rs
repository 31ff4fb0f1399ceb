//! A world in virtual time whose nodes share one store, and misbehave in one way.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::time::Duration;

use contract::observations::UnexpectedExit;
use contract::{ClientsConfig, Object, World};
use foreign::client::answer;
use foreign::maelstrom::translation;
use histories::{Completion, Invocation, Outcome, Process};
use nemesis_policy::{Action, Cluster, ClusterState, FaultId, Roster, Verification};
use replication::NodeId;
use serde_json::Value;

use super::misbehavior::{self, Misbehavior, Mutation, Scope};
use super::store::{Precondition, Request, Response, Store};
use super::subject::Subject;
use super::wire::{Protocol, Spelling};

/// A stale node keeps the state after this many requests.
const STALE_AFTER: u64 = 30;

/// An operation is applied again after this many further requests.
const REPEAT_AFTER: u64 = 5;

pub(super) struct FaultyCluster<'a> {
    subject: &'a Subject,
    mutation: Option<&'a Mutation>,
    spelling: Spelling,
    config: ClientsConfig,
    roster: Roster,
    store: Store,
    stale: Store,
    /// The operations to apply again, each with the number of the request that it precedes.
    repeats: VecDeque<(u64, Request)>,
    requests: u64,
    now: Duration,
    due: BTreeMap<(Duration, u64), Completion>,
}

impl<'a> FaultyCluster<'a> {
    pub(super) fn new(subject: &'a Subject, mutation: Option<&'a Mutation>, spelling: Spelling) -> Self {
        Self {
            subject,
            mutation,
            spelling,
            config: subject.test.cluster_config().clients,
            roster: subject.test.roster(),
            store: Store::default(),
            stale: Store::default(),
            repeats: VecDeque::new(),
            requests: 0,
            now: Duration::ZERO,
            due: BTreeMap::new(),
        }
    }

    /// Each node has two clients of each workload, so one of them writes.
    fn node_of(&self, process: Process) -> NodeId {
        self.roster.replicas[(process.0 % self.config.concurrency / 2) as usize % self.roster.replicas.len()]
    }

    fn request(&self, invocation: &Invocation) -> Request {
        let Invocation { process, f, key, value } = invocation;
        let (service, operation, key) = match self.config.object_of(invocation) {
            Object::Own => (self.subject.service_of(&key.0), key.to_string(), String::new()),
            object => (object.name().to_owned(), f.name().to_owned(), key.to_string()),
        };
        let value = match (self.subject.protocol, self.config.object) {
            (Protocol::Maelstrom, Object::Database) => {
                translation::request(Object::Database, invocation)["txn"].take()
            }
            _ => value.clone(),
        };
        Request { process: *process, time: self.now, service, operation, key, value }
    }

    fn respond(&mut self, request: &Request, misbehavior: Option<Misbehavior>) -> Response {
        self.requests += 1;
        while let Some((_, repeated)) = self.repeats.pop_front_if(|(number, _)| *number <= self.requests) {
            self.store.apply(&repeated, Precondition::Checked);
        }
        if self.requests <= STALE_AFTER {
            self.stale = self.store.clone();
        }
        let response = match misbehavior {
            Some(Misbehavior::Refuses) => Response::Refused,
            Some(Misbehavior::IgnoresPrecondition) => self.store.apply(request, Precondition::Ignored),
            Some(Misbehavior::Drops) => self.store.clone().apply(request, Precondition::Checked),
            Some(Misbehavior::Stale) => {
                let response = self.stale.clone().apply(request, Precondition::Checked);
                if matches!(response, Response::Done(_)) {
                    self.store.apply(request, Precondition::Ignored);
                }
                response
            }
            _ => self.store.apply(request, Precondition::Checked),
        };
        let Response::Done(result) = response else { return response };
        Response::Done(match misbehavior {
            Some(Misbehavior::AppliesTwice) => {
                self.repeats.push_back((self.requests + REPEAT_AFTER, request.clone()));
                result
            }
            Some(Misbehavior::Invents) => misbehavior::invented(&request.operation, result),
            Some(Misbehavior::Null) => Value::Null,
            Some(Misbehavior::WrongType) => misbehavior::of_wrong_type(&result),
            _ => result,
        })
    }

    /// What the real clients make of `reply`. `Err` if they cannot tell which node answered.
    fn parse(&self, invocation: &Invocation, reply: &str) -> Result<Outcome, String> {
        if self.subject.protocol == Protocol::Client {
            return Ok(answer::read(reply.as_bytes(), 1, invocation, self.config.object_of(invocation))
                .map_err(|error| error.to_string())?
                .outcome);
        }
        let body = contract::json::parse(reply.as_bytes()).expect("the store writes JSON");
        Ok(translation::outcome(self.config, invocation, body.as_object().expect("it is a body")))
    }
}

impl World for FaultyCluster<'_> {
    fn now(&self) -> Duration {
        self.now
    }

    fn invoke(&mut self, invocation: &Invocation) {
        let process = invocation.process;
        let node = self.node_of(process);
        let request = self.request(invocation);
        let is_affected = |mutation: &&Mutation| {
            mutation.operation == request.operation
                && self.subject.faulty_service.as_ref().is_none_or(|service| *service == request.service)
                && (mutation.scope == Scope::AllNodes || node == self.subject.faulty_node())
        };
        let misbehavior = self.mutation.filter(is_affected).map(|mutation| mutation.lie);
        let response = self.respond(&request, misbehavior);
        let reply = self.subject.protocol.reply(&request, &response, misbehavior, self.spelling);
        let completion = match self.parse(invocation, &reply) {
            Ok(outcome) => Completion { process, outcome, node: Some(node.as_str().into()) },
            Err(error) => Completion { process, outcome: Outcome::Info { error }, node: None },
        };
        let latency = Duration::from_millis(2 + self.requests % 5);
        self.due.insert((self.now + latency, self.requests), completion);
    }

    fn wait(&mut self, until: Duration) -> Vec<Completion> {
        let first = self.due.keys().next().map_or(until, |(time, _)| *time);
        self.now = self.now.max(first.min(until));
        let later = self.due.split_off(&(self.now, u64::MAX));
        std::mem::replace(&mut self.due, later).into_values().collect()
    }

    fn retire(&mut self, _: Process) {}

    fn cluster(&mut self) -> &mut dyn Cluster {
        self
    }

    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit> {
        Vec::new()
    }

    fn interrupted(&self) -> bool {
        false
    }

    fn excuse(&mut self) -> Option<String> {
        None
    }
}

impl Cluster for FaultyCluster<'_> {
    fn roster(&self) -> &Roster {
        &self.roster
    }

    fn cluster_state(&mut self) -> ClusterState {
        let primaries = self.roster.replicas.iter().map(|node| (*node, String::new())).collect();
        ClusterState { primaries, ..ClusterState::default() }
    }

    fn inject(&mut self, _: FaultId, _: &Action) -> io::Result<()> {
        unreachable!("the schedule is empty")
    }

    fn verify(&mut self, _: FaultId, _: &Action) -> Verification {
        unreachable!("the schedule is empty")
    }

    fn heal(&mut self, _: FaultId, _: &Action) -> io::Result<()> {
        unreachable!("the schedule is empty")
    }
}
