//! How long the clients and the administrator of the built-in systems wait for answers.

use std::time::Duration;

use contract::{ClientsConfig, Conditions};
use histories::Process;
use replication::session::{ClientTimeouts, RetryPolicy};

/// A client repeats its request after this time without an answer.
const RESEND_AFTER: Duration = Duration::from_millis(400);

/// A client gives up after this time without an answer.
const GIVE_UP_AFTER: Duration = Duration::from_secs(3);

/// One client in N gives up instead of repeating its request.
const IMPATIENT_DIVISOR: u64 = 4;

/// An administrator asks another node after this time without an answer.
const ADMIN_RESENDS_AFTER: Duration = Duration::from_millis(300);

/// An administrator starts a new request after this time without an answer.
const ADMIN_GIVES_UP_AFTER: Duration = Duration::from_secs(3);

/// The timeouts of the client that is named after `process`.
pub fn of_client(process: Process, clients: ClientsConfig, conditions: &Conditions) -> ClientTimeouts {
    let thread = process.0 % clients.concurrency;
    let is_impatient = thread % IMPATIENT_DIVISOR == IMPATIENT_DIVISOR - 1;
    ClientTimeouts {
        resend_after: conditions.client_timeout(RESEND_AFTER),
        give_up_after: conditions.client_timeout(GIVE_UP_AFTER),
        persistence: if is_impatient { RetryPolicy::GiveUp } else { RetryPolicy::Retry },
    }
}

/// The timeouts of the administrator.
pub fn of_admin(conditions: &Conditions) -> ClientTimeouts {
    ClientTimeouts {
        resend_after: conditions.client_timeout(ADMIN_RESENDS_AFTER),
        give_up_after: conditions.client_timeout(ADMIN_GIVES_UP_AFTER),
        persistence: RetryPolicy::Retry,
    }
}
