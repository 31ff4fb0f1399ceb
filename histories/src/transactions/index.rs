//! Makes the compact history of transactions from a history of operations. A read, a write and an append are transactions of one access.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::history::{Ending, Operation};
use crate::micro_op::{Kind, MicroOp, key_name};
use crate::model::{Mismatch, ModelName};
use crate::op::{Function, Process};
use crate::transactions::history::{Access, History, Key, List, Row, Span, Status, Version, id};
use crate::transactions::version_table::VersionTable;
use crate::values::{Datum, Symbol, Values};

/// How a value that is absent is shown.
pub(crate) const NIL: &str = "nil";

impl History {
    /// The transactions of `history`.
    ///
    /// # Errors
    /// If it has an operation that is not a transaction, read, write or append.
    pub fn of(history: &crate::History) -> Result<Self, Mismatch> {
        let indexer = Indexer::new(history, None).run()?;
        if !(indexer.has_writes && indexer.reads_arrays) {
            return Ok(indexer.index);
        }
        // Some of the arrays are values of registers, and no lists.
        let mut is_list = vec![false; indexer.index.key_count()];
        for access in indexer.index.accesses.iter().filter(|access| matches!(access, Access::Append(..))) {
            is_list[access.key().0 as usize] = true;
        }
        Ok(Indexer::new(history, Some(is_list)).run()?.index)
    }
}

/// A value as explanations show it.
pub(crate) fn value_text(values: &Values, value: Symbol) -> String {
    match (values.int(value), values.text(value)) {
        (Some(number), _) => number.to_string(),
        (_, Some(keyword)) if keyword.starts_with(':') => keyword.to_owned(),
        _ if is_nil(values, value) => NIL.to_owned(),
        _ => values.get(value).to_string(),
    }
}

/// A key that does not exist may be read as null or as an empty list.
fn is_nil(values: &Values, value: Symbol) -> bool {
    value == Symbol::NULL || value == Symbol::UNKNOWN || values.array(value).is_some_and(<[Symbol]>::is_empty)
}

struct Indexer<'a> {
    history: &'a crate::History,
    values: &'a Values,
    index: History,
    keys: HashMap<Symbol, Key, FxBuildHasher>,
    versions: VersionTable,
    /// The values of each key's longest list.
    longest: Vec<Vec<Symbol>>,
    /// Which keys are lists. Without this, every array that was read is a list.
    is_list: Option<Vec<bool>>,
    has_writes: bool,
    reads_arrays: bool,
}

/// The session of a process, and its last transaction.
#[derive(Debug, Clone, Copy)]
struct Session {
    number: u32,
    last: Option<usize>,
}

impl<'a> Indexer<'a> {
    fn new(history: &'a crate::History, is_list: Option<Vec<bool>>) -> Self {
        let accesses = history.operations().iter().map(|operation| access_count(&operation)).sum();
        let index = History {
            rows: Vec::with_capacity(history.operations().len()),
            accesses: Vec::with_capacity(accesses),
            // Memory that is never written costs nothing.
            versions: Vec::with_capacity(accesses),
            ..History::default()
        };
        Self {
            history,
            values: history.values(),
            index,
            keys: HashMap::default(),
            versions: VersionTable::default(),
            longest: Vec::new(),
            is_list,
            has_writes: false,
            reads_arrays: false,
        }
    }

    fn run(mut self) -> Result<Self, Mismatch> {
        let mut sessions: HashMap<Process, Session, FxBuildHasher> = HashMap::default();
        let has_transactions = self.history.has_transactions();
        for operation in self.history.operations() {
            let status = match operation.ending {
                Ending::Ok(_) => Status::Committed,
                Ending::Fail { .. } => Status::Aborted,
                Ending::Info { .. } | Ending::Unfinished => Status::Unknown,
            };
            let from = id(self.index.accesses.len());
            if operation.f == Function::Txn {
                self.add_transaction(&operation, status)?;
            } else if operation.key.is_none() && (has_transactions || self.history.shares_keyless()) {
                return Err(mismatch(&operation, format!("needs a key in a `{}`", operation.f)));
            } else {
                self.add_operation(&operation, status)?;
            }
            let session = sessions
                .entry(operation.process)
                .or_insert_with(|| Session { number: self.new_session(operation.process), last: None });
            // A transaction of unknown outcome may take effect after those that its client goes on with.
            if let Some(last) = session.last.filter(|last| self.index.rows[*last].status == Status::Unknown) {
                self.index.rows[last].session = self.new_session(operation.process);
            }
            session.last = Some(self.index.rows.len());
            self.index.rows.push(Row {
                from,
                to: id(self.index.accesses.len()),
                session: session.number,
                span: Span { call: operation.order.call + 1, end: operation.order.ret.saturating_add(1) },
                status,
                event: u32::try_from(operation.index.0).unwrap_or(u32::MAX),
            });
        }
        Ok(self)
    }

    fn new_session(&mut self, process: Process) -> u32 {
        self.index.clients.push(self.history.client_name(process));
        id(self.index.clients.len() - 1)
    }

    fn add_transaction(&mut self, operation: &Operation<'_>, status: Status) -> Result<(), Mismatch> {
        let refused =
            || mismatch(operation, "needs a list of accesses such as [:r 3 nil] in a `txn`".to_owned());
        let (accesses, has_answers) = match (operation.answer(), operation.value) {
            (Some(Datum::Many(answered)), _) => (*answered, true),
            (_, Datum::Many(called)) => (called, false),
            (_, Datum::One(Symbol::NULL | Symbol::UNKNOWN)) => {
                self.index.has_unknown_writes |= status != Status::Aborted;
                return Ok(());
            }
            (_, Datum::One(_)) => return Err(refused()),
        };
        for access in accesses {
            let MicroOp { kind, key, value } = MicroOp::of(self.values, *access).ok_or_else(refused)?;
            if kind == Kind::Wait {
                continue;
            }
            let key = self.key(key);
            match kind {
                Kind::Read if has_answers => self.read(key, value),
                Kind::Read if status == Status::Committed => {
                    return Err(mismatch(operation, "needs the answers of a `txn` that reads".to_owned()));
                }
                Kind::Read | Kind::Wait => {}
                Kind::Write | Kind::Append => self.change(kind, key, value, status),
            }
        }
        Ok(())
    }

    fn add_operation(&mut self, operation: &Operation<'_>, status: Status) -> Result<(), Mismatch> {
        let key = self.named_key(operation.key.map_or("", |key| &key.0));
        match (operation.f, operation.value, operation.answer()) {
            (Function::Read, _, None) => {}
            (Function::Read, _, Some(Datum::One(value))) => self.read(key, *value),
            (Function::Read, _, Some(Datum::Many(elements))) => self.read_list(key, elements),
            (Function::Write, Datum::One(value), _) => self.change(Kind::Write, key, value, status),
            (Function::Append, Datum::One(value), _) => self.change(Kind::Append, key, value, status),
            _ => return Err(ModelName::MultiRegister.does_not_support(operation)),
        }
        Ok(())
    }

    fn change(&mut self, kind: Kind, key: Key, value: Symbol, status: Status) {
        let is_nil = is_nil(self.values, value);
        self.index.has_unknown_writes |= is_nil && status == Status::Unknown;
        if kind == Kind::Append {
            let version = self.version(key, value);
            self.index.accesses.push(Access::Append(key, version));
            return;
        }
        self.has_writes = true;
        self.index.has_deletions |= is_nil;
        let version = self.version(key, if is_nil { Symbol::NULL } else { value });
        self.index.accesses.push(Access::Write(key, version));
    }

    fn read(&mut self, key: Key, value: Symbol) {
        let is_list = self.is_list.as_ref().is_none_or(|is_list| is_list[key.0 as usize]);
        let version = match self.values.array(value) {
            Some(elements) if is_list => return self.read_list(key, elements),
            _ if is_nil(self.values, value) => Version::INITIAL,
            _ => self.version(key, value),
        };
        self.index.accesses.push(Access::Read(key, version));
    }

    fn read_list(&mut self, key: Key, elements: &[Symbol]) {
        self.reads_arrays = true;
        let longest = &self.longest[key.0 as usize];
        let shared = longest.len().min(elements.len());
        let list = if longest[..shared] == elements[..shared] {
            for element in &elements[shared..] {
                let version = self.version(key, *element);
                self.index.longest[key.0 as usize].push(version);
                self.longest[key.0 as usize].push(*element);
            }
            List(id(elements.len()))
        } else {
            let versions: Vec<Version> = elements.iter().map(|element| self.version(key, *element)).collect();
            self.index.add_list(&versions)
        };
        self.index.accesses.push(Access::List(key, list));
    }

    fn key(&mut self, symbol: Symbol) -> Key {
        if let Some(known) = self.keys.get(&symbol) {
            return *known;
        }
        let key = self.named_key(&key_name(self.values, symbol));
        self.keys.insert(symbol, key);
        key
    }

    fn named_key(&mut self, name: &str) -> Key {
        let key = self.index.keys.number(name);
        if self.longest.len() <= key as usize {
            self.longest.push(Vec::new());
            self.versions.add_key();
            self.index.longest.push(Vec::new());
        }
        Key(key)
    }

    fn version(&mut self, key: Key, value: Symbol) -> Version {
        self.versions.find_or_add(key, value, self.values, &mut self.index)
    }
}

/// The largest number of accesses that `operation` adds to the index.
#[inline]
fn access_count(operation: &Operation<'_>) -> usize {
    match (operation.f, operation.answer(), operation.value) {
        (Function::Txn, Some(&Datum::Many(accesses)), _) | (Function::Txn, _, Datum::Many(accesses)) => {
            accesses.len()
        }
        _ => 1,
    }
}

fn mismatch(operation: &Operation<'_>, reason: String) -> Mismatch {
    ModelName::MultiRegister.mismatch(operation, reason)
}
