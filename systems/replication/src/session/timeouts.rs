//! How long a client waits for an answer, and whether it repeats its request.

use std::time::Duration;

/// The timeouts of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientTimeouts {
    /// After this time without an answer, the client repeats its request or gives up.
    pub resend_after: Duration,
    /// After this time, the client gives up in any case.
    pub give_up_after: Duration,
    pub persistence: RetryPolicy,
}

/// What a client does if no answer comes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetryPolicy {
    /// Repeat the request, with the same number, until the limit.
    Retry,
    /// Give up after the first timeout.
    GiveUp,
}
