//! Replays a certificate.

use std::collections::BTreeSet;

use super::error::VerifyError;
use super::object::{Applied, Object};
use crate::checker::certificate::Certificate;
use crate::history::{History, Operation, OperationId};
use crate::journal::Index;

pub(super) struct Replayer<'a, O> {
    certificate: &'a Certificate,
    object: O,
    next: usize,
    /// The operations without a key that were placed; other objects have them, too.
    shared: BTreeSet<OperationId>,
    /// The earliest instant at which the next operation can have taken effect.
    point: u32,
}

impl<'a, O: Object> Replayer<'a, O> {
    pub(super) const fn of(certificate: &'a Certificate, object: O) -> Self {
        Self { certificate, object, next: 0, shared: BTreeSet::new(), point: 0 }
    }

    /// Replays the order up to an operation that follows those `near` in the history; `from` is the number of
    /// the first of those.
    pub(super) fn advance(
        &mut self,
        history: &History,
        (from, near): (usize, &[Operation<'_>]),
        is_placed: &mut [bool],
    ) -> Result<(), VerifyError> {
        let until = from + near.len();
        while let Some(id) = self.certificate.order.get(self.next).filter(|id| (id.0 as usize) < until) {
            self.next += 1;
            match (id.0 as usize).checked_sub(from) {
                Some(index) => self.follow(history, &near[index], *id, is_placed)?,
                None => self.follow(history, &history.operation(*id), *id, is_placed)?,
            }
        }
        Ok(())
    }

    /// The first operation of the order that has not been replayed.
    pub(super) fn next_operation(&self) -> Option<OperationId> {
        self.certificate.order.get(self.next).copied()
    }

    fn follow(
        &mut self,
        history: &History,
        operation: &Operation<'_>,
        id: OperationId,
        is_placed: &mut [bool],
    ) -> Result<(), VerifyError> {
        self.place(operation, id, is_placed)?;
        self.point = operation.order.call.max(self.point);
        let doubt: fn(Index) -> VerifyError = match self.object.apply(operation, history.values())? {
            Applied::Yes if self.point < operation.order.ret => return Ok(()),
            Applied::Yes => VerifyError::TooLate,
            Applied::OtherAnswer => VerifyError::OtherAnswer,
            Applied::NoEffect => VerifyError::Misplaced,
        };
        Err(doubt(operation.index))
    }

    /// At the end of the history only operations that were left out may remain.
    pub(super) fn end(&mut self, history: &History, is_placed: &mut [bool]) -> Result<(), VerifyError> {
        let Certificate { order, left_out, .. } = self.certificate;
        for &id in order[self.next..].iter().chain(left_out) {
            let operation =
                history.operations().get(id.0 as usize).ok_or(VerifyError::NoSuchOperation(id.0))?;
            self.place(&operation, id, is_placed)?;
            if !operation.is_indeterminate() {
                return Err(VerifyError::Misplaced(operation.index));
            }
        }
        Ok(())
    }

    /// Whether this operation without a key was placed.
    pub(super) fn has_shared(&self, id: OperationId) -> bool {
        self.shared.contains(&id)
    }

    fn place(
        &mut self,
        operation: &Operation<'_>,
        id: OperationId,
        is_placed: &mut [bool],
    ) -> Result<(), VerifyError> {
        if operation.key.is_none() && self.certificate.key.is_some() {
            return if self.shared.insert(id) { Ok(()) } else { Err(VerifyError::Twice(operation.index)) };
        }
        if std::mem::replace(&mut is_placed[id.0 as usize], true) {
            Err(VerifyError::Twice(operation.index))
        } else if operation.key != self.certificate.key.as_ref() {
            Err(VerifyError::OtherObject(operation.index))
        } else {
            Ok(())
        }
    }
}
