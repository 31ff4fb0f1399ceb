//! The histories that are measured: of correct objects, some with a contradiction near the end, some with operations that never completed.

use std::path::{Path, PathBuf};

use fastrand::Rng;
use histories::format::{Format, read_file};
use histories::history::{Builder, Time};
use histories::{Function, History, ModelName, Outcome};
use serde_json::{Value, json};

/// Histories of one kind.
pub struct Family {
    pub name: String,
    pub model: ModelName,
    make: Make,
}

enum Make {
    Drawn(Shape),
    /// Files of Porcupine's tests.
    Files(Vec<PathBuf>),
}

/// The parameters of random histories.
#[derive(Clone, Copy)]
pub struct Shape {
    ask: Ask,
    clients: usize,
    operations: u64,
    keys: u64,
    /// Number of operations that never complete.
    pending: u64,
    lie: Lie,
}

/// A contradiction near the end, if there is one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lie {
    None,
    Late,
}

/// The operations.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ask {
    FewValues,
    UniqueValues,
    /// Unique values, and compare-and-sets that fail without reporting what they saw.
    SilentCas,
    UniqueKv,
    /// One operation in this many reads the list.
    Tokens(u64),
    Lock,
    /// The same without names of holders.
    NamelessLock,
    Count,
    Queue,
    /// A queue that does not keep its order, and is never empty.
    Bag,
    Members,
    /// Unique elements, and one operation in this many reads the whole set.
    Growth(u64),
}

impl Family {
    /// The histories; most families have one.
    pub fn histories(&self) -> Vec<History> {
        match &self.make {
            Make::Drawn(shape) => vec![draw(*shape)],
            Make::Files(files) => files.iter().map(|file| read(file)).collect(),
        }
    }
}

fn read(file: &Path) -> History {
    read_file(file, Format::Auto).expect("files of Porcupine's tests are well formed").history
}

/// All families.
pub fn all() -> Vec<Family> {
    let mut families = files();
    let mut add = |name: &str, model, ask, [clients, operations, keys, pending]: [u64; 4], lies: &[Lie]| {
        for &lie in lies {
            let ending = match (lie, lies.len()) {
                (_, 1) => "",
                (Lie::None, _) => " ok",
                (Lie::Late, _) => " bad",
            };
            let clients = clients as usize;
            let make = Make::Drawn(Shape { ask, clients, operations, keys, pending, lie });
            families.push(Family { name: format!("{name}{ending}"), model, make });
        }
    };
    use ModelName as M;
    let both = [Lie::None, Lie::Late];
    let good = [Lie::None];
    add("cas-5-values c5 100k", M::CasRegister, Ask::FewValues, [5, 100_000, 1, 0], &both);
    add("cas-5-values c10 10k", M::CasRegister, Ask::FewValues, [10, 10_000, 1, 0], &both);
    add("cas-5-values c20 10k", M::CasRegister, Ask::FewValues, [20, 10_000, 1, 0], &both);
    add("cas-5-values c50 10k", M::CasRegister, Ask::FewValues, [50, 10_000, 1, 0], &both);
    add("register-unique c10 10k", M::Register, Ask::UniqueValues, [10, 10_000, 1, 0], &both);
    add("register-unique c50 10k", M::Register, Ask::UniqueValues, [50, 10_000, 1, 0], &both);
    add("cas-unique-silent c50 10k", M::CasRegister, Ask::SilentCas, [50, 10_000, 1, 0], &both);
    add("kv-unique 1M 1000 keys", M::Kv, Ask::UniqueKv, [10, 1_000_000, 1000, 0], &good);
    add("kv-unique 1M 100 keys", M::Kv, Ask::UniqueKv, [10, 1_000_000, 100, 0], &good);
    add("kv-unique 1M 10 keys", M::Kv, Ask::UniqueKv, [10, 1_000_000, 10, 0], &good);
    add("append c10 200", M::Append, Ask::Tokens(10), [10, 200, 1, 0], &both);
    add("append c10 1k", M::Append, Ask::Tokens(10), [10, 1_000, 1, 0], &good);
    add("append c10 10k", M::Append, Ask::Tokens(100), [10, 10_000, 1, 0], &good);
    add("append c10 100k", M::Append, Ask::Tokens(1000), [10, 100_000, 1, 0], &good);
    add("append c5 200 5-pending", M::Append, Ask::Tokens(10), [5, 200, 1, 5], &good);
    add("append c10 100k 1%-reads 100-pending", M::Append, Ask::Tokens(100), [10, 100_000, 1, 100], &both);
    add("cas-5-values c10 2k 200-pending", M::CasRegister, Ask::FewValues, [10, 2_000, 1, 200], &both);
    add("cas-5-values c10 2k 1000-pending", M::CasRegister, Ask::FewValues, [10, 2_000, 1, 1000], &both);
    add("lock c20 10k", M::Lock, Ask::Lock, [20, 10_000, 1, 0], &both);
    add("lock c20 10k 20-pending", M::Lock, Ask::Lock, [20, 10_000, 1, 20], &both);
    add("lock c20 10k 100-pending", M::Lock, Ask::Lock, [20, 10_000, 1, 100], &both);
    add("counter c20 10k", M::Counter, Ask::Count, [20, 10_000, 1, 0], &both);
    add("counter c20 10k 100-pending", M::Counter, Ask::Count, [20, 10_000, 1, 100], &both);
    add("queue c10 1k", M::FifoQueue, Ask::Queue, [10, 1_000, 1, 0], &both);
    add("queue c50 10k", M::FifoQueue, Ask::Queue, [50, 10_000, 1, 0], &both);
    add("lock-without-holders c20 10k", M::Lock, Ask::NamelessLock, [20, 10_000, 1, 0], &both);
    add("lock-without-holders c20 10k 20-pending", M::Lock, Ask::NamelessLock, [20, 10_000, 1, 20], &both);
    add("queue-in-no-order c10 1k", M::Queue, Ask::Bag, [10, 1_000, 1, 0], &good);
    add("growing-set c10 10k", M::Set, Ask::Growth(100), [10, 10_000, 1, 0], &both);
    add("growing-set c10 10k 100-pending", M::Set, Ask::Growth(100), [10, 10_000, 1, 100], &good);
    add("set 100-elements c10 100k", M::Set, Ask::Members, [10, 100_000, 1, 0], &both);
    families
}

/// Histories with this many `operations` on a single object, for each kind with an exact algorithm, and one that needs the search.
pub fn of_one_object(operations: u64) -> Vec<Family> {
    let sorts = [
        ("register", ModelName::Register, Ask::UniqueValues),
        ("cas-register", ModelName::CasRegister, Ask::FewValues),
        ("append", ModelName::Append, Ask::Tokens(operations / 100)),
        ("kv", ModelName::Kv, Ask::UniqueKv),
        ("lock", ModelName::Lock, Ask::Lock),
        ("counter", ModelName::Counter, Ask::Count),
        ("queue", ModelName::FifoQueue, Ask::Queue),
        ("set", ModelName::Set, Ask::Members),
    ];
    let family = |(name, model, ask): (&str, _, _)| Family {
        name: format!("one {name}"),
        model,
        make: Make::Drawn(Shape { ask, clients: 10, operations, keys: 1, pending: 0, lie: Lie::None }),
    };
    sorts.into_iter().map(family).collect()
}

/// Porcupine's own test data, if available.
fn files() -> Vec<Family> {
    let directory = std::env::var_os("PORCUPINE_DATA").map_or_else(
        || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data/porcupine"),
        PathBuf::from,
    );
    let list = |sub: &str, wanted: &str| {
        let entries = std::fs::read_dir(directory.join(sub)).into_iter().flatten().flatten();
        let mut files: Vec<PathBuf> = entries
            .map(|entry| entry.path())
            .filter(|path| path.extension().is_some_and(|ending| ending != "certificate"))
            .filter(|path| path.file_name().is_some_and(|name| name.to_string_lossy().contains(wanted)))
            .collect();
        files.sort();
        files
    };
    let mut families = Vec::new();
    let mut add = |name: &str, model, files: Vec<PathBuf>| {
        if !files.is_empty() {
            families.push(Family { name: name.to_owned(), model, make: Make::Files(files) });
        }
    };
    add("etcd files", ModelName::CasRegister, list("jepsen", "etcd"));
    for name in ["c01-ok", "c01-bad", "c10-ok", "c10-bad", "c50-ok", "c50-bad"] {
        add(&format!("kv {name}"), ModelName::Kv, list("kv", name));
    }
    families
}

/// An open operation.
#[derive(Clone)]
struct Open {
    process: u64,
    key: u64,
    f: Function,
    argument: Value,
    /// Set after it took effect.
    outcome: Option<Outcome>,
    number: u64,
}

struct World {
    shape: Shape,
    rng: Rng,
    states: Vec<Value>,
    /// Whether each client holds a lock.
    holds: Vec<bool>,
    /// Whether the history has its contradiction already.
    has_lied: bool,
}

fn draw(shape: Shape) -> History {
    let mut world = World {
        shape,
        rng: Rng::with_seed(42),
        states: vec![start(shape.ask); shape.keys as usize],
        holds: vec![false; shape.clients],
        has_lied: false,
    };
    let mut builder = History::builder();
    let mut open: Vec<Option<Open>> = vec![None; shape.clients];
    let mut processes: Vec<u64> = (0..shape.clients as u64).collect();
    let mut asked = 0;
    let mut time = 0;
    while asked < shape.operations || open.iter().any(Option::is_some) || world.holds.contains(&true) {
        time += 1;
        let client = world.rng.usize(0..shape.clients);
        match open[client].take() {
            None if asked < shape.operations || world.holds[client] => {
                if let Some(next) = world.ask(client, processes[client], asked) {
                    asked += 1;
                    ask(&mut builder, time, &next);
                    open[client] = Some(next);
                }
            }
            None => {}
            Some(mut live) if live.outcome.is_none() => {
                live.outcome = Some(world.take_effect(&live));
                // Another client may take the lock only after the release has returned.
                open[client] =
                    world.is_done(&live).then_some(live.clone()).or(Some(Open { outcome: None, ..live }));
            }
            Some(live) => {
                if world.ends_unknown(&live) {
                    processes[client] += shape.clients as u64;
                    world.holds[client] = false;
                    answer(&mut builder, time, live.process, Outcome::Info { error: "timeout".to_owned() });
                } else {
                    let outcome = world.answer_for(&live);
                    answer(&mut builder, time, live.process, outcome);
                }
            }
        }
    }
    builder.finish()
}

fn ask(builder: &mut Builder, time: u64, live: &Open) {
    let key = format!("k{}", live.key);
    builder
        .invoke_with(Time(time), live.process, live.f, &key, live.argument.clone())
        .expect("clients take turns");
}

fn answer(builder: &mut Builder, time: u64, process: u64, outcome: Outcome) {
    builder.complete_with(Time(time), process, outcome).expect("clients take turns");
}

fn start(ask: Ask) -> Value {
    match ask {
        Ask::FewValues | Ask::UniqueValues | Ask::SilentCas | Ask::Lock | Ask::NamelessLock => Value::Null,
        Ask::UniqueKv => json!(""),
        Ask::Tokens(_) | Ask::Queue | Ask::Bag | Ask::Members | Ask::Growth(_) => json!([]),
        Ask::Count => json!(0),
    }
}

/// A value that is written once, early, and may be read late.
const OLD: u64 = 7;

impl World {
    fn ask(&mut self, client: usize, process: u64, number: u64) -> Option<Open> {
        let (f, argument) = self.question(client, process, number);
        let key = self.rng.u64(0..self.shape.keys);
        Some(Open { process, key, f, argument, outcome: None, number })
    }

    fn question(&mut self, client: usize, process: u64, number: u64) -> (Function, Value) {
        let rng = &mut self.rng;
        let read = (Function::Read, Value::Null);
        match self.shape.ask {
            Ask::FewValues if number == 10 => (Function::Write, json!(OLD)),
            Ask::FewValues => match rng.u32(0..3) {
                0 => read,
                1 => (Function::Write, json!(rng.u32(0..5))),
                _ => (Function::Cas, json!([rng.u32(0..5), rng.u32(0..5)])),
            },
            Ask::UniqueValues if rng.bool() => read,
            Ask::UniqueValues => (Function::Write, json!(number + 10)),
            Ask::SilentCas => match rng.u32(0..3) {
                0 => read,
                1 => (Function::Write, json!(number + 10)),
                _ => (Function::Cas, json!([number.saturating_sub(rng.u64(0..20)) + 10, number + 10])),
            },
            Ask::UniqueKv if rng.bool() => (Function::Get, Value::Null),
            Ask::UniqueKv => (Function::Put, json!(format!("v{number}"))),
            Ask::Tokens(between) if number % between == between - 1 => read,
            Ask::Tokens(_) => (Function::Append, json!(number)),
            Ask::Lock | Ask::NamelessLock => {
                self.holds[client] = !self.holds[client];
                let f = if self.holds[client] { Function::Acquire } else { Function::Release };
                let is_named = self.shape.ask == Ask::Lock;
                (f, if is_named { json!(format!("c{process}")) } else { Value::Null })
            }
            Ask::Count if rng.u32(0..3) == 0 => read,
            Ask::Count => (Function::Inc, json!(1)),
            Ask::Queue if rng.bool() => (Function::Dequeue, Value::Null),
            Ask::Queue => (Function::Enqueue, json!(number)),
            Ask::Bag if number.is_multiple_of(2) && 50 < number => (Function::Dequeue, Value::Null),
            Ask::Bag => (Function::Enqueue, json!(number)),
            Ask::Growth(between) if number % between == between - 1 => read,
            Ask::Growth(_) => (Function::Add, json!(number)),
            Ask::Members => {
                let element = json!(rng.u32(0..100));
                let f = [Function::Add, Function::Remove, Function::Contains][rng.usize(0..3)];
                (f, element)
            }
        }
    }

    /// Whether it took effect; an acquire of a held lock has to wait.
    fn is_done(&self, live: &Open) -> bool {
        !matches!(&live.outcome, Some(Outcome::Fail { error, .. }) if error == "wait")
    }

    fn take_effect(&mut self, live: &Open) -> Outcome {
        let state = &mut self.states[live.key as usize];
        let argument = &live.argument;
        let fail = |error: &str| Outcome::Fail { error: error.to_owned(), saw: None };
        match live.f {
            Function::Read | Function::Get => return Outcome::Ok(state.clone()),
            Function::Write | Function::Put => *state = argument.clone(),
            Function::Cas if *state != argument[0] => return fail("precondition-failed"),
            Function::Cas => *state = argument[1].clone(),
            Function::Append | Function::Enqueue => list(state).push(argument.clone()),
            Function::Dequeue if list(state).is_empty() => return Outcome::Ok(Value::Null),
            Function::Dequeue if self.shape.lie == Lie::Late && !self.has_lied && list(state).len() > 20 => {
                // Late in the history, not at the first opportunity.
                self.has_lied = live.number > self.shape.operations * 3 / 4;
                let state = list(state);
                let at = if self.has_lied { state.len() - 1 } else { 0 };
                return Outcome::Ok(state.remove(at));
            }
            Function::Dequeue => return Outcome::Ok(list(state).remove(0)),
            Function::Acquire if !state.is_null() => return fail("wait"),
            Function::Acquire => *state = json!(true),
            Function::Release => *state = Value::Null,
            Function::Inc => *state = json!(state.as_u64().unwrap_or(0) + 1),
            Function::Contains => return Outcome::Ok(json!(list(state).contains(argument))),
            Function::Add if list(state).contains(argument) => {}
            Function::Add => list(state).push(argument.clone()),
            Function::Remove => list(state).retain(|member| member != argument),
            f => unreachable!("no family has `{f}`"),
        }
        Outcome::Ok(argument.clone())
    }

    /// Whether its outcome stays unknown. These operations are spread evenly; only those that change something, and for a lock only
    /// acquires.
    fn ends_unknown(&mut self, live: &Open) -> bool {
        let changes = !matches!(
            live.f,
            Function::Read | Function::Get | Function::Contains | Function::Dequeue | Function::Release
        );
        if self.shape.pending == 0 || !changes || live.number == 10 {
            return false;
        }
        let is_one = self.rng.u64(0..self.shape.operations) < self.shape.pending * 2;
        if is_one && live.f == Function::Acquire {
            // The holder will never release the lock, so the acquire did not take effect.
            self.states[live.key as usize] = Value::Null;
        }
        is_one
    }

    /// The answer to the client; near the end, one of them is wrong.
    fn answer_for(&mut self, live: &Open) -> Outcome {
        let outcome = live.outcome.clone().expect("it took effect");
        let is_late = live.number > self.shape.operations * 95 / 100;
        if self.shape.lie == Lie::None || self.has_lied || !is_late {
            return outcome;
        }
        let state = &mut self.states[live.key as usize];
        let lie = match (self.shape.ask, live.f) {
            (Ask::FewValues, Function::Read) => json!(OLD),
            (Ask::UniqueValues | Ask::SilentCas, Function::Read) => match &outcome {
                Outcome::Ok(Value::Number(_)) => json!(self.shape.operations / 2 + 10),
                _ => return outcome,
            },
            // The addition is acknowledged, but missing.
            (Ask::Tokens(_) | Ask::Growth(_), Function::Append | Function::Add)
                if list(state).contains(&live.argument) =>
            {
                list(state).retain(|token| *token != live.argument);
                live.argument.clone()
            }
            (Ask::Lock | Ask::NamelessLock, Function::Acquire) => {
                *state = Value::Null;
                live.argument.clone()
            }
            (Ask::Count, Function::Read) => json!(state.as_u64().unwrap_or(0) - 100),
            (Ask::Members, Function::Contains) => match &outcome {
                Outcome::Ok(Value::Bool(answer)) => json!(!answer),
                _ => return outcome,
            },
            _ => return outcome,
        };
        self.has_lied = self.shape.ask != Ask::Members && self.shape.ask != Ask::UniqueValues;
        Outcome::Ok(lie)
    }
}

fn list(state: &mut Value) -> &mut Vec<Value> {
    state.as_array_mut().expect("it holds a list")
}
