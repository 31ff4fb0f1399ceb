//! The result of a search.

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Found<S> {
    /// An order of the operations, by their indexes.
    Order(Vec<usize>),
    /// There is no order.
    Refuted(Stuck<S>),
    GaveUp(GaveUp, Option<Stuck<S>>),
}

/// The furthest event that the search reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Stuck<S> {
    /// The operation that returns there and cannot have taken effect.
    pub(crate) span: usize,
    /// Some of the possible states at that event.
    pub(crate) states: Vec<S>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GaveUp {
    Time,
    Memory,
    Steps,
    /// This many operations are open at the same time.
    Open(usize),
}
