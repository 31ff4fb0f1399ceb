//! The kinds of objects that histories are checked against.

pub(crate) mod append;
pub(crate) mod bag;
pub(crate) mod counter;
pub(crate) mod from_history;
pub(crate) mod kv;
pub(crate) mod lock;
pub(crate) mod member;
pub(crate) mod multi_register;
pub(crate) mod permits;
pub(crate) mod queue;
pub(crate) mod register;
pub(crate) mod searchable;
pub(crate) mod set;
pub(crate) mod stack;
pub(crate) mod unknown_value;

use std::collections::BTreeSet;

use crate::history::{Ending, History, Operation, PRECONDITION_FAILED};
use crate::journal::Index;
use crate::op::Function;
use crate::values::{Datum, one_line};
use searchable::Reading;

/// The models.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ModelName {
    /// `read`, `write`.
    Register,
    /// `read`, `write`, `cas`.
    CasRegister,
    /// `append` of tokens, `read` of all tokens.
    Append,
    /// `get`, `put` and `append` of strings.
    Kv,
    /// `add`, `remove`, `contains`, `read` of all elements.
    Set,
    /// `acquire`, `release`.
    Lock,
    /// `inc`, `read`.
    Counter,
    /// First-in-first-out: `enqueue`, `dequeue`.
    FifoQueue,
    /// An unordered queue: `enqueue`, `dequeue`, `drain`.
    Queue,
    /// `push`, `pop`.
    Stack,
    /// A lock that its holder can acquire again: `acquire`, `release`.
    ReentrantLock,
    /// A lock that returns growing fences: `acquire`, `release`.
    FencedLock,
    /// A lock for several holders: `acquire`, `release`.
    Semaphore,
    /// Transactions on several registers: `txn`.
    MultiRegister,
}

/// An operation that a model does not support.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("operation {}: the model {model} {reason}", index.0)]
pub struct Mismatch {
    /// The number of the event that called it.
    pub index: Index,
    /// The name of the model.
    pub model: &'static str,
    /// What the model does not support.
    pub reason: String,
}

impl Mismatch {
    /// The `reason` continues "the model NAME ..": "does not support `add`", "needs a number in a `write`".
    #[must_use]
    pub fn new(model: &'static str, operation: &Operation<'_>, reason: impl Into<String>) -> Self {
        Self { index: operation.index, model, reason: reason.into() }
    }
}

/// The name of an unknown model.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown model `{}`; known are {known}", one_line(.0), known = ModelName::ALL.map(ModelName::name).join(", "))]
pub struct UnknownModel(pub String);

impl ModelName {
    /// All models.
    pub const ALL: [Self; 14] = [
        Self::Register,
        Self::CasRegister,
        Self::Append,
        Self::Kv,
        Self::Set,
        Self::Lock,
        Self::Counter,
        Self::FifoQueue,
        Self::Queue,
        Self::Stack,
        Self::ReentrantLock,
        Self::FencedLock,
        Self::Semaphore,
        Self::MultiRegister,
    ];

    /// The name in files and on screens.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::CasRegister => "cas-register",
            Self::Append => "append",
            Self::Kv => "kv",
            Self::Set => "set",
            Self::Lock => "lock",
            Self::Counter => "counter",
            Self::FifoQueue => "fifo-queue",
            Self::Queue => "queue",
            Self::Stack => "stack",
            Self::ReentrantLock => "reentrant-lock",
            Self::FencedLock => "fenced-lock",
            Self::Semaphore => "semaphore",
            Self::MultiRegister => "multi-register",
        }
    }

    /// The first model that supports all operations of `history`. If all reads returned numbers, and only additions changed them, the
    /// object is a counter. A queue need not keep its order. A lock has fences if a release names one.
    #[must_use]
    pub fn of(history: &History) -> Option<Self> {
        let asked: BTreeSet<Function> = history.operations().iter().map(|operation| operation.f).collect();
        let supports = |model: &Self| asked.iter().all(|f| model.functions().contains(f));
        let is_counter =
            asked.contains(&Function::Read) && supports(&Self::Counter) && reads_numbers(history);
        let fits = |model: &Self| match model {
            Self::FifoQueue => false,
            Self::Lock | Self::ReentrantLock => supports(model) && !releases_fences(history),
            model => supports(model) && (!is_counter || *model == Self::Counter),
        };
        Self::ALL.into_iter().find(fits)
    }

    /// Whether its objects can start with a value other than the default.
    #[must_use]
    pub const fn has_initial(self) -> bool {
        matches!(self, Self::Register | Self::CasRegister | Self::MultiRegister | Self::Semaphore)
    }

    /// The operations that it supports.
    #[must_use]
    pub const fn functions(self) -> &'static [Function] {
        match self {
            Self::Register => &[Function::Read, Function::Write],
            Self::CasRegister => &[Function::Read, Function::Write, Function::Cas],
            Self::Append => &[Function::Read, Function::Append],
            Self::Kv => &[Function::Get, Function::Put, Function::Append],
            Self::Set => &[Function::Add, Function::Remove, Function::Contains, Function::Read],
            Self::Lock | Self::ReentrantLock | Self::FencedLock | Self::Semaphore => {
                &[Function::Acquire, Function::Release]
            }
            Self::Counter => &[Function::Inc, Function::Add, Function::Read],
            Self::FifoQueue => &[Function::Enqueue, Function::Dequeue],
            Self::Queue => &[Function::Enqueue, Function::Dequeue, Function::Drain],
            Self::Stack => &[Function::Push, Function::Pop],
            Self::MultiRegister => &[Function::Txn],
        }
    }

    pub(crate) fn does_not_support(self, operation: &Operation) -> Mismatch {
        self.mismatch(operation, format!("does not support `{}`", operation.f))
    }

    pub(crate) fn mismatch(self, operation: &Operation, reason: String) -> Mismatch {
        Mismatch::new(self.name(), operation, reason)
    }
}

/// Whether all answered reads returned integers, and there is at least one.
fn reads_numbers(history: &History) -> bool {
    let reads = history.operations().iter().filter(|operation| operation.f == Function::Read);
    let mut answers =
        reads.filter_map(|read| read.answer().copied()).filter(|answer| *answer != Datum::NULL).peekable();
    let is_number = |answer| matches!(answer, Datum::One(symbol) if history.values().int(symbol).is_some());
    answers.peek().is_some() && answers.all(is_number)
}

fn releases_fences(history: &History) -> bool {
    let mut releases = history.operations().iter().filter(|operation| operation.f == Function::Release);
    releases.any(|release| history.values().json(release.value).get("fence").is_some())
}

/// Whether `operation` was evaluated and found impossible, such as taking a lock that is held.
fn is_refusal(operation: &Operation) -> bool {
    matches!(&operation.ending, Ending::Fail { error, .. } if *error == PRECONDITION_FAILED)
}

/// The information in an operation that changes the object, depending on its outcome.
fn change<Op>(operation: &Operation, op: Op) -> Reading<Op> {
    match operation.ending {
        Ending::Ok(_) => Reading::Must(op),
        Ending::Fail { .. } => Reading::Nothing,
        Ending::Info { .. } | Ending::Unfinished => Reading::May(op),
    }
}

impl std::str::FromStr for ModelName {
    type Err = UnknownModel;

    fn from_str(name: &str) -> Result<Self, UnknownModel> {
        Self::ALL.into_iter().find(|model| model.name() == name).ok_or_else(|| UnknownModel(name.to_owned()))
    }
}

impl std::fmt::Display for ModelName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.name())
    }
}
