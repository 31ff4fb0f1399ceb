//! The additions to one list or set, and the reads of all its elements.

mod defects;
mod earliest;
mod evidence;
pub(super) mod sweep;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::deadline::Deadline;
use super::narrator::Narrator;
use crate::history::{Ending, FOREVER, History, Operation, OperationId};
use crate::model::Mismatch;
use crate::model::append::{Append, RecordedOp};
use crate::model::member::MemberOp;
use crate::model::searchable::Reading;
use crate::model::set::{self, Set};
use crate::op::Function;
use crate::values::{Datum, Symbol};

/// The operations on a list or set that only grows.
#[derive(Debug)]
pub(crate) struct AppendIndex<'a> {
    pub(super) narrator: Narrator<'a>,
    kind: Kind,
    /// In the order of their calls.
    pub(super) reads: Vec<Read<'a>>,
    /// In the order of their calls, without the refused ones.
    pub(super) adds: Vec<Added>,
    /// The index of the longest read.
    pub(super) reference: Option<usize>,
    by_token: HashMap<Symbol, Token, FxBuildHasher>,
    /// Two additions of the same token, neither of which was refused.
    pub(super) reused: Option<(OperationId, OperationId)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    List,
    Set,
}

/// A read and its answer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Read<'a> {
    pub(super) id: OperationId,
    pub(super) call: u32,
    pub(super) ret: u32,
    pub(super) tokens: &'a [Symbol],
}

/// An addition that took effect, or may have.
#[derive(Debug, Clone, Copy)]
pub(super) struct Added {
    pub(super) id: OperationId,
    pub(super) token: Symbol,
    pub(super) call: u32,
    /// [`FOREVER`] if its outcome is unknown.
    pub(super) ret: u32,
}

/// Information about a token.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Token {
    /// The index of the addition that was not refused.
    pub(super) add: Option<usize>,
    pub(super) refused: Option<OperationId>,
    /// Where the longest read has it first.
    pub(super) position: Option<usize>,
}

impl<'a> AppendIndex<'a> {
    /// The operations `ids` of a list.
    pub(super) fn of_list(
        history: &'a History,
        ids: &[OperationId],
        deadline: &Deadline<'_>,
    ) -> Result<Self, Mismatch> {
        let mut appends = Self::new(history, Kind::List);
        for &id in deadline.limit(ids) {
            let operation = history.operation(id);
            appends.enter(id, &operation, Append::interpret(&operation)?);
        }
        appends.choose_reference();
        Ok(appends)
    }

    /// The operations `ids` of a set; none if it does more than grow.
    pub(super) fn of_set(
        history: &'a History,
        ids: &[OperationId],
        deadline: &Deadline<'_>,
    ) -> Result<Option<Self>, Mismatch> {
        let mut appends = Self::new(history, Kind::Set);
        for &id in deadline.limit(ids) {
            let operation = history.operation(id);
            let recorded = Set::interpret(&operation, history.values())?.try_map(|recorded| match recorded {
                // If no other operation adds the value, it must be new.
                set::RecordedOp::One(value, MemberOp::Add | MemberOp::AddNew) => {
                    Some(RecordedOp::Append(value))
                }
                set::RecordedOp::Read(values) => Some(RecordedOp::Read(values)),
                set::RecordedOp::One(..) => None,
            });
            let Some(recorded) = recorded else { return Ok(None) };
            appends.enter(id, &operation, recorded);
        }
        appends.choose_reference();
        Ok(Some(appends))
    }

    fn new(history: &'a History, kind: Kind) -> Self {
        Self {
            narrator: Narrator::new(history),
            kind,
            reads: Vec::new(),
            adds: Vec::new(),
            reference: None,
            by_token: HashMap::default(),
            reused: None,
        }
    }

    /// Information about `token`.
    pub(super) fn token(&self, token: Symbol) -> Token {
        self.by_token.get(&token).copied().unwrap_or_default()
    }

    /// The addition of `token` that was not refused.
    pub(super) fn add(&self, token: Symbol) -> Option<Added> {
        self.token(token).add.map(|index| self.adds[index])
    }

    /// The elements that the longest read returned.
    pub(super) fn order(&self) -> &'a [Symbol] {
        self.reference.map_or(&[], |index| self.reads[index].tokens)
    }

    /// The element at `position` of the longest read, unless it is also at an earlier one.
    pub(super) fn new_token_at(&self, position: usize) -> Option<Symbol> {
        let token = self.order()[position];
        (self.token(token).position == Some(position)).then_some(token)
    }

    /// Acknowledged additions that are not in the longest read, in the order of their calls.
    pub(super) fn unseen(&self) -> impl Iterator<Item = Added> {
        let is_unseen = |add: &Added| add.ret != FOREVER && self.token(add.token).position.is_none();
        self.adds.iter().copied().filter(is_unseen)
    }

    fn enter(&mut self, id: OperationId, operation: &Operation<'a>, recorded: Reading<RecordedOp<'a>>) {
        let call = operation.order.call;
        let ret = operation.order.ret;
        match recorded {
            Reading::Must(RecordedOp::Read(tokens)) => self.reads.push(Read { id, call, ret, tokens }),
            Reading::Must(RecordedOp::Append(token)) => self.enter_add(Added { id, token, call, ret }),
            Reading::May(RecordedOp::Append(token)) => {
                self.enter_add(Added { id, token, call, ret: FOREVER })
            }
            Reading::May(RecordedOp::Read(_)) | Reading::Nothing => {
                if let (Function::Append | Function::Add, Datum::One(token), Ending::Fail { .. }) =
                    (operation.f, operation.value, operation.ending)
                {
                    self.by_token.entry(token).or_default().refused = Some(id);
                }
            }
        }
    }

    fn enter_add(&mut self, add: Added) {
        let known = self.by_token.entry(add.token).or_default();
        match known.add {
            Some(index) => self.reused = Some((self.adds[index].id, add.id)),
            None => known.add = Some(self.adds.len()),
        }
        self.adds.push(add);
    }

    fn choose_reference(&mut self) {
        let longest = self.reads.iter().map(|read| read.tokens.len()).max();
        self.reference = self.reads.iter().position(|read| Some(read.tokens.len()) == longest);
        for (position, &token) in self.order().iter().enumerate() {
            self.by_token.entry(token).or_default().position.get_or_insert(position);
        }
    }
}
