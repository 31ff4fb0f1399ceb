//! The timeouts of the clients in these tests.

use std::time::Duration;

use replication::session::{ClientTimeouts, RetryPolicy};

/// Repeats a request until it is answered.
pub(crate) const STUBBORN: ClientTimeouts = ClientTimeouts {
    resend_after: Duration::from_millis(150),
    give_up_after: Duration::from_secs(600),
    persistence: RetryPolicy::Retry,
};

/// Gives up after the first timeout.
pub(crate) const HASTY: ClientTimeouts = ClientTimeouts {
    resend_after: Duration::from_millis(250),
    give_up_after: Duration::from_secs(5),
    persistence: RetryPolicy::GiveUp,
};

/// Sends a request once and waits for long.
pub(crate) const PATIENT: ClientTimeouts = ClientTimeouts {
    resend_after: Duration::from_secs(60),
    give_up_after: Duration::from_secs(60),
    persistence: RetryPolicy::GiveUp,
};
