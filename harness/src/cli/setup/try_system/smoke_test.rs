//! Does each operation on one kind of object once, and says how it went.
//!
//! Before that, every node is asked until one answers, so that start-up times and elections are not measured. A node that ends in the
//! meantime is reported at once.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use contract::client::{NOT_OFFERED, ObjectSet, is_node_failure, node_of};
use contract::{BrokenProgram, ClientsConfig, Locks, Object, ProcessSystem, World};
use engine::config::test::SystemUnderTest;
use engine::generator::{Generator, Next, Op};
use engine::workload::custom::{CustomGenerator, CustomWorkload};
use foreign::client::{is_client_bug, reason};
use histories::transactions::Level;
use histories::{Completion, Function, Invocation, Key, Outcome, Process, plain};
use real_world::world::clients::ClientThread;
use real_world::world::{RealWorld, machine_time};
use replication::NodeId;
use report::terminal::print;
use serde_json::{Value, json};

use super::servers::{Answer, Servers};

/// The key on which the operations are tried.
pub(super) const KEY: &str = "try";

/// Time limit for one operation. Clients have shorter timeouts of their own.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(120);

/// Time between two checks of nodes and answers.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// Time before an operation that was not answered is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// A wait for the system is announced after this time.
const SILENT_WAIT_MAX: Duration = Duration::from_secs(2);

/// The most operations that the program of a workload draws, and the longest time for which it may let clients rest meanwhile.
const DRAWN_MAX: usize = 50;
const REST_MAX: Duration = Duration::from_secs(5);

/// The operations on each kind of object.
const OBJECTS: [(Object, &[Function]); 8] = [
    (Object::Register, &[Function::Write, Function::Read, Function::Cas]),
    (Object::List, &[Function::Append, Function::Read]),
    (Object::Set, &[Function::Add, Function::Read]),
    (Object::Queue, &[Function::Enqueue, Function::Dequeue]),
    (Object::Counter, &[Function::Inc, Function::Read]),
    (Object::Lock, &[Function::Acquire, Function::Release]),
    (Object::Text, &[Function::Put, Function::Get, Function::Append]),
    (Object::Database, &[Function::Txn]),
];

/// How the operations on a kind of object went.
pub(super) struct SmokeTest {
    pub(super) object: Object,
    /// The operations that the client knows.
    pub(super) known: BTreeSet<Function>,
    /// Their outcomes with their times.
    pub(super) outcomes: Vec<String>,
    pub(super) servers: Servers,
}

/// The kinds of objects that a system with these operations has, each with its operations.
pub(super) fn objects(offers: impl Fn(Function) -> bool) -> Vec<(Object, Vec<Function>)> {
    let any = |functions: &[Function]| functions.iter().any(|f| offers(*f));
    let has = |object: Object| match object {
        Object::Register => any(&[Function::Write, Function::Cas]),
        // Texts are appended to as well.
        Object::List => {
            offers(Function::Append) && (offers(Function::Read) || !any(&[Function::Get, Function::Put]))
        }
        Object::Set => offers(Function::Add),
        Object::Queue => any(&[Function::Enqueue, Function::Dequeue]),
        Object::Counter => offers(Function::Inc),
        Object::Lock => any(&[Function::Acquire, Function::Release]),
        Object::Text => any(&[Function::Get, Function::Put]),
        Object::Database => offers(Function::Txn),
        // Only the file of a workload knows them.
        Object::Own => false,
    };
    let is_known = OBJECTS.iter().any(|(object, _)| has(*object));
    let offered = |functions: &[Function]| functions.iter().copied().filter(|f| offers(*f)).collect();
    OBJECTS
        .into_iter()
        // Registers, lists, sets and counters can all be read. A register is the simplest of them.
        .filter(|(object, _)| has(*object) || !is_known && *object == Object::Register)
        .map(|(object, functions)| (object, offered(functions)))
        .collect()
}

/// One client of `object` for each of the `nodes`.
pub(super) const fn clients(object: Object, nodes: usize) -> ClientsConfig {
    ClientsConfig {
        concurrency: nodes as u64,
        object,
        flaw: None,
        isolation: None,
        locks: Locks::Returned,
        maelstrom_schema: None,
        hung_after: None,
        mixed_objects: ObjectSet::EMPTY,
    }
}

/// Does each operation of a custom workload once. Returns a line for each.
pub(super) fn of_workload(
    custom: &CustomWorkload,
    system: &dyn ProcessSystem,
    world: &mut RealWorld,
) -> io::Result<String> {
    let mut context = SmokeTestContext::open(Object::Own, system, world)?;
    let (mut text, of_file) = if custom.file().has_generator() {
        let drawn = context.drawn(custom, system.forms_within())?;
        (drawn.iter().map(|(op, outcome)| line(op, outcome)).collect(), CustomGenerator::last_samples(custom))
    } else {
        (String::new(), CustomGenerator::samples(custom))
    };
    for op in of_file {
        text += &line(&op, &context.answer(&op, Process(0), system.forms_within())?);
    }
    Ok(text)
}

/// A row for each shipped workload file that the clients of `system` are known to offer.
pub(super) fn of_offered_files(
    system: &SystemUnderTest,
    processes: &dyn ProcessSystem,
    world: &mut RealWorld,
) -> io::Result<String> {
    let mut text = String::new();
    for name in system.offered_workload_files() {
        let custom = CustomWorkload::shipped(name).expect("a system names only shipped workloads");
        let mut context = SmokeTestContext::open(Object::Own, processes, world)?;
        let drawn = context.drawn(&custom, processes.forms_within())?;
        let outcomes = drawn.iter().map(|(op, outcome)| match outcome {
            Outcome::Ok(_) => op.key.to_string(),
            Outcome::Fail { error, .. } | Outcome::Info { error } => format!("{} failed ({error})", op.key),
        });
        text += &super::row(name, &Vec::from_iter(outcomes).join(", "));
    }
    Ok(text)
}

fn line(op: &Op, outcome: &Outcome) -> String {
    let message = match outcome {
        Outcome::Ok(answer) => format!("= {answer}"),
        Outcome::Fail { error, .. } | Outcome::Info { error } => format!("failed ({error})"),
    };
    format!("  {:<9} {} {message}\n", &*op.key.0, op.value)
}

/// Tries all `objects` that the client knows, again and again while no node serves, as during an election.
pub(super) fn of_objects(
    objects: &[(Object, Vec<Function>)],
    system: &dyn ProcessSystem,
    world: &mut RealWorld,
) -> io::Result<Vec<SmokeTest>> {
    let mut wait = Wait::begin(system.forms_within().min(system.claims().recovers_within));
    loop {
        let mut smoke_tests = Vec::new();
        for (object, functions) in objects {
            smoke_tests.push(SmokeTest::of(*object, functions, system, world)?);
        }
        smoke_tests.retain(|smoke_test| !smoke_test.known.is_empty());
        let refusal = smoke_tests.iter().find_map(|smoke_test| smoke_test.servers.first_error());
        match refusal {
            Some(error) if !smoke_tests.iter().any(SmokeTest::was_served) && !wait.is_over() => {
                wait.pause(error, world)?
            }
            Some(_) | None => return Ok(smoke_tests),
        }
    }
}

/// A wait for a node that serves.
struct Wait {
    began: Duration,
    limit: Duration,
    is_announced: bool,
}

impl Wait {
    fn begin(limit: Duration) -> Self {
        Self { began: machine_time(), limit, is_announced: false }
    }

    fn is_over(&self) -> bool {
        machine_time() > self.began + self.limit
    }

    /// Lets some time pass after an `error`.
    fn pause(&mut self, error: &str, world: &mut RealWorld) -> io::Result<()> {
        if !self.is_announced && machine_time() > self.began + SILENT_WAIT_MAX {
            self.is_announced = true;
            print(&format!(
                "waiting up to {:?} for a node that serves; so far: {}\n",
                self.limit,
                plain(error)
            ))?;
        }
        let until = world.now() + RETRY_INTERVAL;
        while world.now() < until && !world.interrupted() {
            world.wait(until);
        }
        world.check_running()
    }
}

impl SmokeTest {
    /// Does each of `functions` once. Fails when a node ends, a client has a bug, or no node answers in time.
    fn of(
        object: Object,
        functions: &[Function],
        system: &dyn ProcessSystem,
        world: &mut RealWorld,
    ) -> io::Result<Self> {
        let mut context = SmokeTestContext::open(object, system, world)?;
        let servers = match functions.first() {
            Some(&first) => context.find_servers(first, system.forms_within())?,
            None => Servers::default(),
        };
        let process = servers.served_process().unwrap_or_else(|| context.process_at(0));
        let mut smoke_test = Self { object, known: BTreeSet::new(), outcomes: Vec::new(), servers };
        for &f in functions {
            let begin = machine_time();
            context.invoke(process, f, KEY);
            let outcome = context.outcome()?;
            let ms = machine_time().saturating_sub(begin).as_secs_f64() * 1_000.0;
            smoke_test.note(f, outcome, ms);
        }
        Ok(smoke_test)
    }

    /// Whether any node has performed the first operation, which is a write unless the client only reads.
    pub(super) fn was_served(&self) -> bool {
        self.servers.served_process().is_some()
    }

    fn returns_items(&self, f: Function) -> bool {
        f == Function::Read && matches!(self.object, Object::List | Object::Set)
    }

    fn note(&mut self, f: Function, outcome: Option<Outcome>, ms: f64) {
        let message = match outcome {
            Some(Outcome::Fail { error, .. }) if error == NOT_OFFERED => return,
            Some(Outcome::Ok(answer)) if self.returns_items(f) && !answer.is_array() => {
                format!("{f} returned {} instead of a JSON array", plain(&answer.to_string()))
            }
            Some(Outcome::Ok(_)) => format!("{f} {ms:.1} ms"),
            Some(Outcome::Fail { error, .. }) => format!("{f} failed ({error})"),
            Some(Outcome::Info { error }) => format!("{f} has no known outcome ({error})"),
            None => format!("{f} was not answered"),
        };
        self.known.insert(f);
        self.outcomes.push(message);
    }
}

/// The clients of one kind of object, and the nodes they talk to.
struct SmokeTestContext<'a> {
    clients: ClientThread,
    object: Object,
    world: &'a mut RealWorld,
    /// What the last operation returned.
    last: Value,
    /// The nodes that clients talk to, each with the process that asks it.
    entries: Vec<(NodeId, Process)>,
    concurrency: u64,
}

impl<'a> SmokeTestContext<'a> {
    fn open(object: Object, system: &dyn ProcessSystem, world: &'a mut RealWorld) -> io::Result<Self> {
        let roster = world.cluster().roster().clone();
        let nodes = system.entry_nodes(&roster);
        let mut config = clients(object, roster.replicas.len().max(nodes.len()));
        if object == Object::Database {
            let promised = system.consistencies().iter().find_map(|consistency| consistency.level());
            config.isolation = Some(promised.unwrap_or(Level::StrictSerializable).name());
        }
        let concurrency = config.concurrency;
        let clients = ClientThread::start(system.clients(&roster, world.addresses(), config))?;
        let mut entries = Vec::new();
        for (first, node) in (0..).map(Process).zip(&nodes) {
            let mut lives = (0..nodes.len() as u64).map(|life| Process(first.0 + life * concurrency));
            let process = lives.find(|process| node_of(&nodes, concurrency, *process) == *node);
            entries.push((*node, process.expect("the successors of a process take the nodes in turn")));
        }
        Ok(Self { clients, object, world, last: Value::Null, entries, concurrency })
    }

    /// Does the operations in `before`, and the first that the program of `custom` draws. Returns the first of each name.
    fn drawn(&mut self, custom: &CustomWorkload, limit: Duration) -> io::Result<Vec<(Op, Outcome)>> {
        let mut load = CustomGenerator::for_smoke_test(custom);
        let clients = self.world.cluster().roster().replicas.len() as u64;
        let mut firsts = Vec::new();
        let mut names = BTreeSet::new();
        let mut done = 0;
        // The time that answers take does not count, so that a slow system gets as many operations.
        let begin = machine_time();
        let mut rested = Duration::ZERO;
        for process in (0..clients).map(Process).cycle() {
            match load.next(machine_time().saturating_sub(begin), process) {
                Next::Op(op) => {
                    let outcome = self.answer(&op, process, limit)?;
                    firsts.extend(names.insert(op.key.clone()).then(|| (op.clone(), outcome.clone())));
                    load.learn(&op.by(process), &Completion { process, outcome, node: None });
                    done += 1;
                }
                Next::Pending(_) | Next::Rest(_) => {
                    self.clients.wait(CHECK_INTERVAL);
                    rested += CHECK_INTERVAL;
                }
                Next::Done => break,
            }
            if done == DRAWN_MAX || REST_MAX <= rested {
                break;
            }
        }
        match load.failure() {
            Some(failure) => Err(BrokenProgram::error(failure)),
            None if done == 0 => Err(BrokenProgram::error("the program of the workload drew no operation")),
            None => Ok(firsts),
        }
    }

    /// The answer to `op`, which is repeated while the node does not serve yet.
    fn answer(&mut self, op: &Op, process: Process, limit: Duration) -> io::Result<Outcome> {
        let give_up = machine_time() + limit;
        loop {
            self.clients.invoke(op.clone().by(process));
            let error = match self.outcome()? {
                Some(Outcome::Info { error }) => error,
                Some(Outcome::Fail { error, .. }) if is_node_failure(&error) => error,
                Some(answered) => return Ok(answered),
                None => "no answer".to_owned(),
            };
            if is_client_bug(&error) || give_up < machine_time() {
                return Err(BrokenProgram::error(format!("{} failed: {}", op.key, reason(&error))));
            }
            self.clients.wait(RETRY_INTERVAL);
        }
    }

    /// Asks every node for `f` until one answers.
    fn find_servers(&mut self, f: Function, limit: Duration) -> io::Result<Servers> {
        let mut wait = Wait::begin(limit);
        let mut servers = Servers::default();
        self.ask_others(f, &mut servers)?;
        while servers.has_no_answer() {
            let error = servers.first_error().unwrap_or("no answer");
            if wait.is_over() {
                return Err(BrokenProgram::error(format!("{f} failed: {error}")));
            }
            wait.pause(error, self.world)?;
            self.ask_others(f, &mut servers)?;
        }
        if servers.served_process().is_some() {
            // The others may have been asked just before the end of an election.
            self.ask_others(f, &mut servers)?;
        }
        Ok(servers)
    }

    /// Asks the nodes that have not served yet for `f`, all at once.
    fn ask_others(&mut self, f: Function, servers: &mut Servers) -> io::Result<()> {
        let mut waiting = BTreeMap::new();
        for (index, &(node, process)) in self.entries.iter().enumerate() {
            if !servers.has_served(node) {
                self.invoke(process, f, &format!("warm-up-{node}"));
                waiting.insert(process, index);
            }
        }
        while !waiting.is_empty() {
            self.world.check_running()?;
            for Completion { process, outcome, .. } in self.clients.wait(CHECK_INTERVAL) {
                let Some(index) = waiting.remove(&process) else { continue };
                let answer = Answer::of(f, process, outcome);
                if let Answer::Missing(error) = &answer {
                    self.world.check_running()?;
                    if is_client_bug(error) {
                        return Err(BrokenProgram::error(format!("{f} failed: {}", reason(error))));
                    }
                    self.replace_process(index);
                }
                servers.note(self.entries[index].0, answer);
            }
        }
        Ok(())
    }

    fn process_at(&self, index: usize) -> Process {
        self.entries[index].1
    }

    /// A client may have left its node after a failure. Its successor with the same node takes over.
    fn replace_process(&mut self, index: usize) {
        let process = self.process_at(index);
        self.clients.retire(process);
        self.entries[index].1 = Process(process.0 + self.concurrency * self.entries.len() as u64);
    }

    /// The outcome of the last operation. `None` if there is none in time.
    fn outcome(&mut self) -> io::Result<Option<Outcome>> {
        let begin = machine_time();
        while machine_time().saturating_sub(begin) < ANSWER_TIME_MAX {
            self.world.check_running()?;
            if let Some(completion) = self.clients.wait(CHECK_INTERVAL).pop() {
                if let Outcome::Ok(answer) = &completion.outcome {
                    self.last = answer.clone();
                }
                return Ok(Some(completion.outcome));
            }
        }
        Ok(None)
    }

    fn invoke(&self, process: Process, f: Function, key: &str) {
        let value = match f {
            Function::Write | Function::Add | Function::Enqueue | Function::Inc => json!(1),
            Function::Append | Function::Put => json!("t1"),
            Function::Cas => json!([1, 2]),
            Function::Acquire => json!("p0"),
            Function::Release => json!({"client": "p0", "fence": self.last}),
            Function::Txn => json!([["append", key, 1], ["r", key, null]]),
            _ => Value::Null,
        };
        let key = Key::from(format!("{key}-{}", self.object.name()).as_str());
        self.clients.invoke(Invocation { process, f, key, value });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(offers: &[Function], expected: &[(Object, &[Function])]) {
        let found = objects(|f| offers.contains(&f));
        let expected: Vec<_> =
            expected.iter().map(|(object, functions)| (*object, functions.to_vec())).collect();
        assert_eq!(found, expected, "{offers:?}");
    }

    #[test]
    fn every_set_of_operations_can_be_tried() {
        use Function::{Acquire, Append, Cas, Dequeue, Get, Put, Read, Release, Write};
        check(&[Read], &[(Object::Register, &[Read])]);
        check(&[Read, Cas], &[(Object::Register, &[Read, Cas])]);
        check(&[Write], &[(Object::Register, &[Write])]);
        check(&[Append], &[(Object::List, &[Append])]);
        check(&[Dequeue], &[(Object::Queue, &[Dequeue])]);
        check(&[Release, Acquire], &[(Object::Lock, &[Acquire, Release])]);
        check(&[Get, Put, Append], &[(Object::Text, &[Put, Get, Append])]);
        assert_eq!(objects(|_| true).len(), OBJECTS.len());
    }
}
