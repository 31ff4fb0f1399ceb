//! The inputs of a node or client.

/// `P` is a packet, or its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Stimulus<P> {
    Packet(P),
    /// The timer that is due first runs out.
    Timeout,
    /// The clock of a node advances almost to the next timer.
    Wait,
    /// A node dies and is started again.
    Restart,
    /// A client calls its operation.
    Call,
}

impl<P> Stimulus<P> {
    /// The same stimulus, with its packet in another form.
    pub(crate) fn map<Q>(self, form: impl FnOnce(P) -> Q) -> Stimulus<Q> {
        match self {
            Self::Packet(packet) => Stimulus::Packet(form(packet)),
            Self::Timeout => Stimulus::Timeout,
            Self::Wait => Stimulus::Wait,
            Self::Restart => Stimulus::Restart,
            Self::Call => Stimulus::Call,
        }
    }
}
