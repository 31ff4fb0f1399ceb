//! Defects of certificates.

use crate::journal::Index;
use crate::model::Mismatch;

/// Why a certificate is not a proof.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    /// The history has no such operation.
    #[error("there is no operation {0}")]
    NoSuchOperation(u32),
    /// The operation belongs to another object.
    #[error("operation {} belongs to another object", .0.0)]
    OtherObject(Index),
    /// The operation appears twice.
    #[error("operation {} appears twice", .0.0)]
    Twice(Index),
    /// The operation had no effect, or it had one and is left out.
    #[error("operation {} must not appear there", .0.0)]
    Misplaced(Index),
    /// The operation returned before an earlier one in the order was called.
    #[error("operation {} returned before an earlier one in the order was called", .0.0)]
    TooLate(Index),
    /// The object would give another answer.
    #[error("operation {} cannot have this answer at its position", .0.0)]
    OtherAnswer(Index),
    /// The operation took effect but does not appear.
    #[error("operation {} is missing", .0.0)]
    Missing(Index),
    /// An object has two certificates.
    #[error("an object has two certificates")]
    TwoOrders,
    /// The model does not support an operation.
    #[error(transparent)]
    Mismatch(#[from] Mismatch),
}
