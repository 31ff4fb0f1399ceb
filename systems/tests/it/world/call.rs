//! The operations of clients, and how they ended.

use replication::{ClientId, Conclusion, Session, Time};

/// An operation as its client sees it.
#[derive(Debug, Clone)]
pub(crate) struct Call<S: Session> {
    pub(crate) client: ClientId,
    pub(crate) op: S::Op,
    pub(crate) called: Time,
    pub(crate) ended: Option<(Time, Conclusion<S::Answer>)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CallId(pub(crate) usize);
