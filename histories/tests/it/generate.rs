//! Random small histories: of a correct object, or of one that sometimes answers from an earlier state, forgets, or acts too late. Some
//! operations never complete, and some histories get an additional wrong answer.

use fastrand::Rng;
use histories::ModelName;
use histories::history::{Defect, History, Time};
use histories::op::{Function, Outcome};
use serde_json::{Value, json};

use crate::oracle::{self, Observed, Step};

/// The kind of object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sort {
    Register,
    UniqueRegister,
    CasRegister,
    /// Unique values; a compare-and-set that does not match reports the value that it saw.
    UniqueCas,
    /// Unique values; it reports that only sometimes.
    SilentCas,
    Append,
    RepeatedAppend,
    Kv,
    /// Strings that are put once each, and read; nothing is appended.
    UniqueKv,
    /// Unique texts are put, appended and read.
    UniqueTexts,
    /// `add`, `remove` and `contains`.
    Set,
    /// `add` of unique values, and reads of all elements.
    GrowingSet,
    /// All of these.
    MixedSet,
    /// Holders take turns, each with its own name.
    Lock,
    /// Any process releases what any process acquired.
    Mutex,
    /// Additions of 1.
    UnitCounter,
    Counter,
    UniqueQueue,
    Queue,
    /// A queue that does not keep its order, with unique values.
    UniqueBag,
    Bag,
    Stack,
    ReentrantLock,
    FencedLock,
    /// With two permits.
    Semaphore,
    MultiRegister,
}

impl Sort {
    /// All kinds.
    pub(crate) const ALL: [Self; 26] = [
        Self::Register,
        Self::UniqueRegister,
        Self::CasRegister,
        Self::UniqueCas,
        Self::SilentCas,
        Self::Append,
        Self::RepeatedAppend,
        Self::Kv,
        Self::UniqueKv,
        Self::UniqueTexts,
        Self::Set,
        Self::GrowingSet,
        Self::MixedSet,
        Self::Lock,
        Self::Mutex,
        Self::UnitCounter,
        Self::Counter,
        Self::UniqueQueue,
        Self::Queue,
        Self::UniqueBag,
        Self::Bag,
        Self::Stack,
        Self::ReentrantLock,
        Self::FencedLock,
        Self::Semaphore,
        Self::MultiRegister,
    ];

    /// The model for such objects.
    pub(crate) fn model(self) -> ModelName {
        match self {
            Self::Register | Self::UniqueRegister => ModelName::Register,
            Self::CasRegister | Self::UniqueCas | Self::SilentCas => ModelName::CasRegister,
            Self::Append | Self::RepeatedAppend => ModelName::Append,
            Self::Kv | Self::UniqueKv | Self::UniqueTexts => ModelName::Kv,
            Self::Set | Self::GrowingSet | Self::MixedSet => ModelName::Set,
            Self::Lock | Self::Mutex => ModelName::Lock,
            Self::UnitCounter | Self::Counter => ModelName::Counter,
            Self::UniqueQueue | Self::Queue => ModelName::FifoQueue,
            Self::UniqueBag | Self::Bag => ModelName::Queue,
            Self::Stack => ModelName::Stack,
            Self::ReentrantLock => ModelName::ReentrantLock,
            Self::FencedLock => ModelName::FencedLock,
            Self::Semaphore => ModelName::Semaphore,
            Self::MultiRegister => ModelName::MultiRegister,
        }
    }

    /// Whether processes acquire and release something.
    fn is_lock(self) -> bool {
        matches!(self, Self::Lock | Self::Mutex | Self::ReentrantLock | Self::FencedLock | Self::Semaphore)
    }

    /// Whether it is a queue that does not keep its order.
    fn is_bag(self) -> bool {
        matches!(self, Self::UniqueBag | Self::Bag)
    }

    fn is_unique(self) -> bool {
        matches!(
            self,
            Self::UniqueRegister
                | Self::UniqueCas
                | Self::SilentCas
                | Self::Append
                | Self::UniqueKv
                | Self::UniqueTexts
                | Self::GrowingSet
                | Self::UniqueQueue
                | Self::UniqueBag
        )
    }
}

/// The parameters of the histories.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) sort: Sort,
    pub(crate) operations: usize,
    pub(crate) clients: u64,
    /// Number of different values, if values are repeated: 1 to 3.
    pub(crate) values: usize,
    /// Percentage of operations with an unknown outcome.
    pub(crate) unknown_percent: u32,
    /// Percentage of operations that the object executes wrongly.
    pub(crate) wrong_percent: u32,
    /// Percentage of histories with an additional wrong answer.
    pub(crate) lies_percent: u32,
    /// Whether the history may end while operations are open.
    pub(crate) end: End,
}

/// How a history ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    /// After all operations have completed.
    Complete,
    /// At any time.
    Early,
}

/// An operation during the simulation of the object.
#[derive(Debug, Clone)]
struct Live {
    process: u64,
    f: Function,
    argument: Value,
    /// The answer, after it took effect.
    answer: Option<Outcome>,
    /// What a drain has dequeued so far.
    drained: Vec<Value>,
}

/// One event of a history.
#[derive(Debug, Clone)]
enum Edge {
    Ask(u64, Function, Value),
    Answer(u64, Outcome),
}

/// A random small history.
pub(crate) fn random(rng: &mut Rng, sort: Sort) -> History {
    let shape = shape(rng, sort);
    history(rng, shape)
}

/// The shape of a small history.
fn shape(rng: &mut Rng, sort: Sort) -> Shape {
    Shape {
        sort,
        operations: if rng.u32(0..8) == 0 { rng.usize(9..13) } else { rng.usize(1..6) + rng.usize(2..6) },
        clients: rng.u64(1..6),
        values: rng.usize(1..4),
        unknown_percent: [0, 0, 0, 30, 60][rng.usize(0..5)],
        wrong_percent: [0, 30, 60][rng.usize(0..3)],
        lies_percent: 85,
        end: if rng.u32(0..3) == 0 { End::Early } else { End::Complete },
    }
}

/// A random history.
pub(crate) fn history(rng: &mut Rng, shape: Shape) -> History {
    let mut edges = simulate(rng, shape);
    if shape.sort.is_bag() {
        forget_values(rng, &mut edges);
    }
    if rng.u32(0..100) < shape.lies_percent {
        let is_queue =
            shape.sort.is_bag() || matches!(shape.sort, Sort::Queue | Sort::UniqueQueue | Sort::Stack);
        let most = if shape.sort.is_lock() || is_queue { 9 } else { 5 };
        for _ in 0..rng.usize(1..=most) {
            lie(rng, shape, &mut edges);
        }
    }
    let history = build(rng, &edges).expect("the simulation makes well-formed histories");
    if shape.sort == Sort::Semaphore { history.starting_as(json!(oracle::PERMITS)) } else { history }
}

fn build(rng: &mut Rng, edges: &[Edge]) -> Result<History, Defect> {
    let mut builder = History::builder();
    let mut now = 0;
    for edge in edges {
        // Some events get the same time.
        now += u64::from(rng.u32(0..4) > 0);
        match edge.clone() {
            Edge::Ask(process, f, argument) => builder.invoke_with(Time(now), process, f, "k", argument)?,
            Edge::Answer(process, outcome) => builder.complete_with(Time(now), process, outcome)?,
        }
    }
    Ok(builder.finish())
}

fn simulate(rng: &mut Rng, shape: Shape) -> Vec<Edge> {
    let mut state = match shape.sort {
        Sort::Append | Sort::RepeatedAppend | Sort::Set | Sort::GrowingSet | Sort::MixedSet => json!([]),
        Sort::UniqueQueue | Sort::Queue | Sort::UniqueBag | Sort::Bag | Sort::Stack => json!([]),
        Sort::ReentrantLock | Sort::FencedLock | Sort::Semaphore | Sort::MultiRegister => {
            oracle::start(shape.sort.model())
        }
        Sort::Kv | Sort::UniqueKv | Sort::UniqueTexts => json!(""),
        Sort::UnitCounter | Sort::Counter => json!(0),
        _ => Value::Null,
    };
    let mut past = vec![state.clone()];
    let mut edges = Vec::new();
    let mut open: Vec<Live> = Vec::new();
    let mut lost: Vec<Live> = Vec::new();
    let mut asked = 0;
    let mut next_process = shape.clients;
    let mut idle: Vec<u64> = (0..shape.clients).collect();
    let is_early = |rng: &mut Rng| shape.end == End::Early && rng.u32(0..8) == 0;
    while asked < shape.operations || (!open.is_empty() && !is_early(rng)) {
        match rng.u32(0..5) {
            0 | 1 if asked < shape.operations && !idle.is_empty() => {
                let process = idle.swap_remove(rng.usize(0..idle.len()));
                let (f, argument) = question(rng, shape, (asked, process), &state);
                asked += 1;
                edges.push(Edge::Ask(process, f, argument.clone()));
                open.push(Live { process, f, argument, answer: None, drained: Vec::new() });
            }
            2 if !lost.is_empty() && rng.u32(0..4) == 0 => {
                let live = lost.swap_remove(rng.usize(0..lost.len()));
                let _ = take_effect(rng, shape.sort, &live, &mut state);
            }
            2 | 3 if !open.is_empty() => {
                let at = rng.usize(0..open.len());
                if open[at].f == Function::Drain && drains_on(rng, &mut open[at], &mut state) {
                    past.push(state.clone());
                } else if open[at].answer.is_none() {
                    let live = open[at].clone();
                    open[at].answer = Some(if rng.u32(0..100) < shape.wrong_percent {
                        if rng.bool() {
                            lost.push(live.clone());
                        }
                        // The object uses an earlier state or a copy of the current one; the change is lost, or made again later.
                        let mut other = rng.choice(&past).expect("it began somehow").clone();
                        take_effect(rng, shape.sort, &live, &mut other)
                    } else {
                        take_effect(rng, shape.sort, &live, &mut state)
                    });
                    past.push(state.clone());
                }
            }
            4 if !open.is_empty() => {
                let at = rng.usize(0..open.len());
                if open[at].answer.is_none() && rng.u32(0..6) > 0 {
                    continue;
                }
                let live = open.swap_remove(at);
                let (process, outcome) = complete(rng, shape, live, &mut lost);
                if matches!(outcome, Outcome::Info { .. }) {
                    idle.push(next_process);
                    next_process += 1;
                } else {
                    idle.push(process);
                }
                edges.push(Edge::Answer(process, outcome));
            }
            _ => {}
        }
    }
    edges
}

fn complete(rng: &mut Rng, shape: Shape, live: Live, lost: &mut Vec<Live>) -> (u64, Outcome) {
    let process = live.process;
    let is_unknown = rng.u32(0..100) < shape.unknown_percent;
    match live.answer.clone() {
        Some(answer) if !is_unknown => (process, answer),
        None if !is_unknown && live.drained.is_empty() && (shape.unknown_percent == 0 || rng.bool()) => {
            (process, Outcome::Fail { error: "refused".to_owned(), saw: None })
        }
        answer => {
            if answer.is_none() {
                lost.push(live);
            }
            (process, Outcome::Info { error: "timeout".to_owned() })
        }
    }
}

fn question(
    rng: &mut Rng,
    Shape { sort, values, .. }: Shape,
    (number, process): (usize, u64),
    state: &Value,
) -> (Function, Value) {
    let value = if sort.is_unique() { json!(number + 10) } else { json!(rng.usize(0..values)) };
    let text = json!(["a", "b", "ab"][rng.usize(0..values)]);
    // Usually the current state of the object, so that it often matches.
    let old = if rng.u32(0..3) > 0 { state.clone() } else { some_value(rng, sort, number) };
    let read = (Function::Read, Value::Null);
    let write = (Function::Write, value.clone());
    // Usually in turn: after an odd number of operations, the next one releases.
    let gives_back = if rng.u32(0..4) == 0 { rng.bool() } else { !state.is_null() };
    match (sort, rng.u32(0..4)) {
        (Sort::ReentrantLock | Sort::FencedLock | Sort::Semaphore, gives_back) => {
            let holder = json!(format!("c{}", process % 3));
            (if gives_back < 2 { Function::Release } else { Function::Acquire }, holder)
        }
        (Sort::MultiRegister, _) => {
            let access = |rng: &mut Rng| match rng.usize(0..4) {
                0 | 1 => json!(["r", (["x", "y"][rng.usize(0..2)]), null]),
                _ => json!(["w", (["x", "y"][rng.usize(0..2)]), rng.usize(0..values)]),
            };
            let accesses: Vec<Value> = (0..rng.usize(1..4)).map(|_| access(rng)).collect();
            (Function::Txn, Value::Array(accesses))
        }
        (Sort::Stack, 0 | 1) => (Function::Push, json!(format!("t{value}"))),
        (Sort::Stack, _) => (Function::Pop, Value::Null),
        (Sort::Lock | Sort::Mutex, _) => {
            let holder = if sort == Sort::Mutex { Value::Null } else { json!(format!("c{}", process % 4)) };
            (if gives_back { Function::Release } else { Function::Acquire }, holder)
        }
        (Sort::UnitCounter | Sort::Counter, 0 | 1) => read,
        (Sort::UnitCounter, 2) => (Function::Inc, Value::Null),
        (Sort::UnitCounter, _) => (Function::Inc, json!(1)),
        (Sort::Counter, _) => (Function::Inc, json!(rng.i32(-1..3))),
        (Sort::UniqueQueue | Sort::Queue | Sort::UniqueBag | Sort::Bag, 0 | 1) => {
            (Function::Enqueue, json!(format!("t{value}")))
        }
        (Sort::UniqueBag | Sort::Bag, 2) => (Function::Drain, Value::Null),
        (Sort::UniqueQueue | Sort::Queue | Sort::UniqueBag | Sort::Bag, _) => {
            (Function::Dequeue, Value::Null)
        }
        (Sort::GrowingSet, 0 | 1) => (Function::Add, value),
        (Sort::Set | Sort::MixedSet, 0) => (Function::Add, value),
        (Sort::Set | Sort::MixedSet, 1) => (Function::Remove, value),
        (Sort::Set, _) | (Sort::MixedSet, 2) => (Function::Contains, value),
        (Sort::GrowingSet | Sort::MixedSet, _) => read,
        (Sort::UniqueKv, 0 | 1) => (Function::Get, Value::Null),
        (Sort::UniqueKv, _) => (Function::Put, json!(format!("t{value}"))),
        (Sort::UniqueTexts, 0 | 1) => (Function::Get, Value::Null),
        (Sort::UniqueTexts, 2) => (Function::Put, json!(format!("t{value}"))),
        (Sort::UniqueTexts, _) => (Function::Append, json!(format!("t{value}"))),
        (Sort::Kv, 0 | 1) => (Function::Get, Value::Null),
        (Sort::Kv, 2) => (Function::Put, text),
        (Sort::Kv, _) => (Function::Append, text),
        (Sort::Append | Sort::RepeatedAppend, 0 | 1) => (Function::Append, json!(format!("t{value}"))),
        (_, 0) => read,
        (_, 1) => write,
        (Sort::CasRegister | Sort::UniqueCas | Sort::SilentCas, _) => (Function::Cas, json!([old, value])),
        _ => read,
    }
}

fn some_value(rng: &mut Rng, sort: Sort, number: usize) -> Value {
    match sort {
        Sort::Append | Sort::RepeatedAppend => json!(format!("t{}", rng.usize(0..number + 1))),
        Sort::Kv => json!("ab"),
        Sort::UniqueKv | Sort::UniqueTexts | Sort::UniqueQueue | Sort::UniqueBag => {
            json!(format!("t{}", rng.usize(9..number + 11)))
        }
        Sort::Queue | Sort::Bag | Sort::Stack => json!(format!("t{}", rng.usize(0..4))),
        _ if sort.is_unique() => json!(rng.usize(9..number + 11)),
        _ => json!(rng.u32(0..3)),
    }
}

fn take_effect(rng: &mut Rng, sort: Sort, live: &Live, state: &mut Value) -> Outcome {
    if matches!(sort, Sort::ReentrantLock | Sort::FencedLock | Sort::Semaphore | Sort::MultiRegister) {
        return take_effect_as_the_oracle(rng, sort, live, state);
    }
    match live.f {
        Function::Dequeue if sort.is_bag() => {
            let count = list(state).len();
            return match count {
                0 if rng.bool() => refused(rng),
                0 => Outcome::Ok(Value::Null),
                _ => Outcome::Ok(list(state).remove(rng.usize(0..count))),
            };
        }
        Function::Drain => {
            let rest = std::mem::take(list(state));
            return Outcome::Ok(live.drained.iter().cloned().chain(rest).collect());
        }
        Function::Push => list(state).push(live.argument.clone()),
        Function::Pop if list(state).is_empty() && rng.bool() => return refused(rng),
        Function::Pop => return Outcome::Ok(list(state).pop().unwrap_or_default()),
        Function::Add | Function::Remove if sort != Sort::GrowingSet && rng.u32(0..3) == 0 => {
            let was_member = list(state).contains(&live.argument);
            list(state).retain(|member| *member != live.argument);
            if live.f == Function::Add {
                list(state).push(live.argument.clone());
            }
            return Outcome::Ok(json!(was_member != (live.f == Function::Add)));
        }
        Function::Read if state.is_array() && sort != Sort::Append && sort != Sort::RepeatedAppend => {
            let mut members = state.as_array().cloned().unwrap_or_default();
            rng.shuffle(&mut members);
            return Outcome::Ok(Value::Array(members));
        }
        Function::Read | Function::Get => return Outcome::Ok(state.clone()),
        Function::Write | Function::Put => *state = live.argument.clone(),
        Function::Acquire if state.is_null() => *state = json!([live.argument]),
        Function::Release if *state == json!([live.argument]) => *state = Value::Null,
        Function::Acquire | Function::Release => return refused(rng),
        Function::Inc => *state = json!(number(state) + live.argument.as_i64().unwrap_or(1)),
        Function::Contains => return Outcome::Ok(json!(list(state).contains(&live.argument))),
        Function::Add if list(state).contains(&live.argument) => {}
        Function::Add | Function::Enqueue => list(state).push(live.argument.clone()),
        Function::Remove => list(state).retain(|member| *member != live.argument),
        Function::Dequeue if list(state).is_empty() && rng.bool() => return refused(rng),
        Function::Dequeue if list(state).is_empty() => return Outcome::Ok(Value::Null),
        Function::Dequeue => return Outcome::Ok(list(state).remove(0)),
        Function::Append => match state {
            Value::Array(tokens) => tokens.push(live.argument.clone()),
            Value::String(text) => {
                text.push_str(live.argument.as_str().expect("strings are appended to strings"))
            }
            _ => unreachable!("only lists and strings are appended to"),
        },
        _ if *state == live.argument[0] => *state = live.argument[1].clone(),
        _ => {
            let tells = sort == Sort::UniqueCas || rng.bool();
            let saw = tells.then(|| state.clone());
            return Outcome::Fail { error: "precondition-failed".to_owned(), saw };
        }
    }
    Outcome::Ok(live.argument.clone())
}

/// A drain may dequeue a single value, and go on later.
fn drains_on(rng: &mut Rng, live: &mut Live, state: &mut Value) -> bool {
    let count = list(state).len();
    let goes_on = live.answer.is_none() && count > 0 && rng.u32(0..3) > 0;
    if goes_on {
        live.drained.push(list(state).remove(rng.usize(0..count)));
    }
    goes_on
}

/// Some clients choose the value themselves, so nobody knows it if the outcome is unknown.
fn forget_values(rng: &mut Rng, edges: &mut [Edge]) {
    for at in 0..edges.len() {
        let Edge::Ask(process, Function::Enqueue, _) = edges[at] else { continue };
        let end = edges[at..].iter().find_map(|edge| match edge {
            Edge::Answer(other, outcome) if *other == process => Some(outcome),
            _ => None,
        });
        if matches!(end, None | Some(Outcome::Info { .. })) && rng.u32(0..4) == 0 {
            edges[at] = Edge::Ask(process, Function::Enqueue, Value::Null);
        }
    }
}

/// The oracle decides what is possible; the answer is the first one that it allows.
fn take_effect_as_the_oracle(rng: &mut Rng, sort: Sort, live: &Live, state: &mut Value) -> Outcome {
    let argument = &live.argument;
    let answer = match live.f {
        Function::Acquire if sort == Sort::FencedLock && rng.u32(0..4) > 0 => {
            json!(oracle::next_fence(state))
        }
        Function::Txn => oracle::run(argument, state).0,
        _ => argument.clone(),
    };
    let step = Step::of(sort.model(), live.f, argument.clone(), Some(Observed::Answer(answer.clone())));
    match oracle::apply(&step, state) {
        Some(next) => {
            *state = next;
            Outcome::Ok(answer)
        }
        None => refused(rng),
    }
}

fn list(state: &mut Value) -> &mut Vec<Value> {
    state.as_array_mut().expect("it holds a list")
}

fn number(state: &Value) -> i64 {
    state.as_i64().expect("it holds a number")
}

/// The operation was refused, or its outcome is unknown.
fn refused(rng: &mut Rng) -> Outcome {
    let error = if rng.bool() { "precondition-failed" } else { "refused" };
    Outcome::Fail { error: error.to_owned(), saw: None }
}

/// Replaces one answer by a wrong one.
fn lie(rng: &mut Rng, shape: Shape, edges: &mut [Edge]) {
    let answers: Vec<usize> = (0..edges.len()).filter(|&at| matches!(edges[at], Edge::Answer(..))).collect();
    let reads: Vec<Value> = edges
        .iter()
        .filter_map(|edge| match edge {
            Edge::Answer(_, Outcome::Ok(answer)) => Some(answer.clone()),
            _ => None,
        })
        .collect();
    let Some(&at) = rng.choice(&answers) else { return };
    let Edge::Answer(process, outcome) = edges[at].clone() else {
        return;
    };
    let asked = edges[..at].iter().rev().find_map(|edge| match edge {
        Edge::Ask(asker, f, argument) if *asker == process => Some((*f, argument.clone())),
        _ => None,
    });
    let Some((f, argument)) = asked else { return };
    let changed = match (f, outcome) {
        (f, Outcome::Ok(answer))
            if f.has_answer() || answer.is_boolean() || answer.is_i64() && shape.sort.is_lock() =>
        {
            Outcome::Ok(twist(rng, shape.sort, answer, &reads))
        }
        (_, Outcome::Ok(_)) => Outcome::Fail { error: "refused".to_owned(), saw: None },
        (f, other) if f.has_answer() => other,
        (Function::Cas, Outcome::Fail { error, .. }) if error == "precondition-failed" => {
            if rng.bool() {
                Outcome::Ok(argument)
            } else {
                Outcome::Fail { error, saw: Some(some_value(rng, shape.sort, shape.operations)) }
            }
        }
        (_, Outcome::Fail { .. } | Outcome::Info { .. }) => Outcome::Ok(argument),
    };
    if !matches!((&edges[at], &changed), (Edge::Answer(_, Outcome::Info { .. }), _)) {
        edges[at] = Edge::Answer(process, changed);
    }
}

fn twist(rng: &mut Rng, sort: Sort, answer: Value, others: &[Value]) -> Value {
    match answer {
        Value::Array(mut accesses) if sort == Sort::MultiRegister => {
            let index = rng.usize(0..accesses.len());
            if accesses[index][0] == "r" {
                accesses[index][2] = some_value(rng, sort, 0);
            }
            Value::Array(accesses)
        }
        Value::Number(fence) if sort.is_lock() => json!(fence.as_i64().unwrap_or(0) + rng.i64(-2..2)),
        Value::Array(mut tokens) => {
            match rng.u32(0..4) {
                0 if !tokens.is_empty() => drop(tokens.remove(rng.usize(0..tokens.len()))),
                1 if tokens.len() > 1 => {
                    let at = rng.usize(1..tokens.len());
                    tokens.swap(at - 1, at);
                }
                2 => tokens.insert(rng.usize(0..tokens.len() + 1), some_value(rng, sort, 7)),
                _ => drop(tokens.pop()),
            }
            Value::Array(tokens)
        }
        Value::Number(value) if matches!(sort, Sort::UnitCounter | Sort::Counter) => {
            json!(value.as_i64().unwrap_or(0) + [-2, -1, 1, 2][rng.usize(0..4)])
        }
        Value::Bool(answer) => json!(!answer),
        Value::String(text) if sort == Sort::Kv => json!(match rng.u32(0..3) {
            0 => format!("{text}a"),
            1 => text.chars().skip(1).collect(),
            _ => text.chars().rev().collect::<String>(),
        }),
        _ => {
            let scalars: Vec<&Value> = others.iter().filter(|value| !value.is_array()).collect();
            match rng.choice(&scalars) {
                Some(&value) if rng.u32(0..4) > 0 => value.clone(),
                _ => some_value(rng, sort, 7),
            }
        }
    }
}
