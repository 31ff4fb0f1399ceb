//! A set of values. It starts empty. `add` and `remove` may return whether they changed it.

use hashbrown::HashTable;
use rustc_hash::FxHasher;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use super::member::{Member, MemberOp};
use super::searchable::{Effect, Reading, ReadsHistory, Searchable};
use super::{Mismatch, ModelName, change};
use crate::history::Operation;
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

/// Each set is stored once, in the order of its symbols.
#[derive(Debug, Clone)]
pub(crate) struct Set {
    sets: Vec<Box<[Symbol]>>,
    by_content: HashTable<Members>,
    bytes: usize,
}

/// The number of a set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Members(u32);

const EMPTY: Members = Members(0);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum SetOp {
    /// An operation on one value.
    One(Symbol, MemberOp),
    Read(Members),
    /// A read contained a value twice: no state explains it.
    Contradiction,
}

/// The information in an operation, with the whole answer of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordedOp<'a> {
    One(Symbol, MemberOp),
    /// In any order.
    Read(&'a [Symbol]),
}

/// Maximum number of states from which a proof starts.
const ANY_STATES_MAX: usize = 1024;

/// Maximum number of values that a sentence shows.
const SHOWN_MAX: usize = 6;

impl Default for Set {
    fn default() -> Self {
        let mut set = Self { sets: Vec::new(), by_content: HashTable::new(), bytes: 0 };
        let empty = set.intern(Vec::new());
        assert_eq!(empty, EMPTY, "the empty set is the first");
        set
    }
}

impl Set {
    /// A set that does not exist yet may be read as null.
    pub(crate) fn interpret<'a>(
        operation: &Operation<'a>,
        values: &Values,
    ) -> Result<Reading<RecordedOp<'a>>, Mismatch> {
        let needs = |what: &str| ModelName::Set.mismatch(operation, format!("needs {what}"));
        match (operation.f, operation.value, operation.answer().copied()) {
            (Function::Read, _, None) => Ok(Reading::Nothing),
            (Function::Read, _, Some(Datum::Many(members))) => Ok(Reading::Must(RecordedOp::Read(members))),
            (Function::Read, _, Some(Datum::NULL)) => Ok(Reading::Must(RecordedOp::Read(&[]))),
            (Function::Read, _, Some(Datum::One(_))) => Err(needs("an array of values from a `read`")),
            (f @ (Function::Add | Function::Remove | Function::Contains), Datum::One(value), answer) => {
                // The value may come before the answer, as in `[7, true]`.
                let said = match answer {
                    Some(Datum::One(said) | Datum::Many(&[_, said])) => values.bool(said),
                    _ => None,
                };
                // `add` and `remove` may also return their argument.
                let said =
                    if f == Function::Contains || answer != Some(Datum::One(value)) { said } else { None };
                let op = match (f, said) {
                    (Function::Add, None) => MemberOp::Add,
                    (Function::Add, Some(true)) => MemberOp::AddNew,
                    (Function::Remove, None) => MemberOp::Remove,
                    (Function::Remove, Some(true)) => MemberOp::RemoveOld,
                    (Function::Add, Some(false)) | (_, Some(true)) => MemberOp::Has,
                    (_, Some(false)) => MemberOp::Lacks,
                    (_, None) if answer.is_none() => return Ok(Reading::Nothing),
                    (_, None) => return Err(needs("true or false from a `contains`")),
                };
                Ok(change(operation, RecordedOp::One(value, op)))
            }
            (Function::Add | Function::Remove | Function::Contains, Datum::Many(_), _) => {
                Err(needs("one value, not an array"))
            }
            _ => Err(ModelName::Set.does_not_support(operation)),
        }
    }

    fn intern(&mut self, members: Vec<Symbol>) -> Members {
        let hash = hash_of(&members);
        let is_same = |set: &Members| *self.sets[set.0 as usize] == *members;
        if let Some(&known) = self.by_content.find(hash, is_same) {
            return known;
        }
        let set =
            Members(u32::try_from(self.sets.len()).expect("fewer than four billion sets fit in memory"));
        self.bytes += members.len() * size_of::<Symbol>();
        self.sets.push(members.into_boxed_slice());
        let sets = &self.sets;
        self.by_content.insert_unique(hash, set, |set| hash_of(&sets[set.0 as usize]));
        set
    }

    fn members(&self, set: Members) -> &[Symbol] {
        &self.sets[set.0 as usize]
    }

    fn read_whole(&mut self, members: &[Symbol]) -> SetOp {
        let mut sorted = members.to_vec();
        sorted.sort_unstable();
        if sorted.windows(2).any(|pair| pair[0] == pair[1]) {
            return SetOp::Contradiction;
        }
        SetOp::Read(self.intern(sorted))
    }
}

impl ReadsHistory for Set {
    fn read(&mut self, operation: &Operation, values: &Values) -> Result<Reading<SetOp>, Mismatch> {
        Ok(Self::interpret(operation, values)?.map(|recorded| match recorded {
            RecordedOp::One(value, op) => SetOp::One(value, op),
            RecordedOp::Read(members) => self.read_whole(members),
        }))
    }
}

impl Searchable for Set {
    type State = Members;
    type Op = SetOp;

    fn init(&self) -> Members {
        EMPTY
    }

    fn step(&mut self, state: Members, op: SetOp) -> Option<Members> {
        match op {
            SetOp::One(value, op) => {
                let index = self.members(state).binary_search(&value);
                let is_member = Member { value }.step(index.is_ok(), op)?;
                if is_member == index.is_ok() {
                    return Some(state);
                }
                let mut members = self.members(state).to_vec();
                match index {
                    Ok(index) => drop(members.remove(index)),
                    Err(index) => members.insert(index, value),
                }
                Some(self.intern(members))
            }
            SetOp::Read(members) => (members == state).then_some(state),
            SetOp::Contradiction => None,
        }
    }

    fn effect(&self, op: SetOp) -> Effect {
        match op {
            SetOp::One(_, MemberOp::Add | MemberOp::Remove) => Effect::Always,
            SetOp::One(_, MemberOp::AddNew | MemberOp::RemoveOld) => Effect::Conditional,
            SetOp::One(_, MemberOp::Has | MemberOp::Lacks) | SetOp::Read(_) | SetOp::Contradiction => {
                Effect::ReadOnly
            }
        }
    }

    /// All sets that were read, and the empty one, with or without each value that other operations mention.
    fn any_state(&mut self, ops: &[SetOp]) -> Option<Vec<Members>> {
        let mut open = BTreeSet::new();
        let mut read = BTreeSet::from([EMPTY]);
        for op in ops {
            match *op {
                SetOp::One(value, _) => drop(open.insert(value)),
                SetOp::Read(members) => drop(read.insert(members)),
                SetOp::Contradiction => {}
            }
        }
        let fixed = |&set: &Members| {
            let members = self.members(set).iter().copied();
            members.filter(|value| !open.contains(value)).collect::<BTreeSet<Symbol>>()
        };
        let mut sets: BTreeSet<BTreeSet<Symbol>> = read.iter().map(fixed).collect();
        for value in open {
            if sets.len() > ANY_STATES_MAX {
                return None;
            }
            let with = |set: &BTreeSet<Symbol>| set.iter().copied().chain([value]).collect();
            let more: Vec<BTreeSet<Symbol>> = sets.iter().map(with).collect();
            sets.extend(more);
        }
        Some(sets.into_iter().map(|set| self.intern(set.into_iter().collect())).collect())
    }

    fn show(&self, state: Members, values: &Values) -> String {
        let members = self.members(state);
        let shown: Vec<String> =
            members.iter().take(SHOWN_MAX).map(|&value| values.show(value).to_string()).collect();
        let more = if members.len() > SHOWN_MAX { " .." } else { "" };
        format!("{{{}{more}}}", shown.join(" "))
    }

    fn memory_bytes(&self) -> u64 {
        let tables = self.by_content.allocation_size() + self.sets.capacity() * size_of::<Box<[Symbol]>>();
        (self.bytes + tables) as u64
    }
}

fn hash_of(members: &[Symbol]) -> u64 {
    let mut hasher = FxHasher::default();
    members.hash(&mut hasher);
    hasher.finish()
}
