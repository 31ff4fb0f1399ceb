//! Models like those of a caller ([`Model`]) that also understand the operations of a history.

use super::Mismatch;
use super::searchable::Reading;
use crate::check::Model;
use crate::history::Operation;
use crate::values::Values;

/// The input of an operation, and its output if known.
pub(crate) type CallData<M> = (<M as Model>::Input, Option<<M as Model>::Output>);

pub(crate) trait FromHistory: Model {
    /// The information in `operation` about its object, or why the model does not support it.
    fn read(&self, operation: &Operation<'_>, values: &Values) -> Result<Reading<CallData<Self>>, Mismatch>
    where
        Self: Sized;
}
