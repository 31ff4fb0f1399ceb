//! When TCP gives up on a peer that does not answer: keep-alive, `TCP_USER_TIMEOUT`, and the limits of retransmission (tcp(7)).
//!
//! Acknowledgements are not simulated. Instead, each connection is told periodically, and before each change of a link, whether packets
//! get to its peer and back.

use std::time::Duration;

use crate::time::Time;

/// The default of `tcp_syn_retries`.
const SYN_RETRIES: u32 = 6;

/// The time between two retransmissions of a SYN doubles from one second up to this.
const BACKOFF_MAX: Duration = Duration::from_mins(2);

/// With the default of `tcp_retries2`.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_secs(924);

/// A retransmission after a partition is answered within this time.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(200);

/// What a program has asked for.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Timeouts {
    pub(super) keep_alive: Option<KeepAlive>,
    pub(super) user: Option<Duration>,
    pub(super) syn_retries: Option<u32>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct KeepAlive {
    pub(super) idle: Duration,
    pub(super) interval: Duration,
    pub(super) probes: u32,
}

/// The state of a connection at a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Activity {
    pub(super) is_connecting: bool,
    pub(super) is_window_closed: bool,
    pub(super) segments_sent: u64,
    pub(super) segments_received: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Path {
    Open,
    Blocked,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    None,
    /// A peer that has restarted answers it with a reset.
    SendProbe,
    TimeOut,
}

#[derive(Debug, Default)]
pub(super) struct Liveness {
    segments_acknowledged: u64,
    segments_received: u64,
    /// `None` before the first check.
    last_heard: Option<Time>,
    unacknowledged_since: Option<Time>,
    /// When a retransmission has last got through.
    retransmitted: Option<Time>,
    window_closed_since: Option<Time>,
}

impl Liveness {
    /// `path` is how it has been since the last check.
    pub(super) fn check(&mut self, now: Time, path: Path, activity: Activity, timeouts: Timeouts) -> Action {
        self.window_closed_since = activity.is_window_closed.then(|| self.window_closed_since.unwrap_or(now));
        if let (Some(since), Some(timeout)) = (self.window_closed_since, timeouts.user)
            && now.since(since) >= timeout
        {
            return Action::TimeOut;
        }
        let has_sent = self.segments_acknowledged < activity.segments_sent;
        if self.segments_received < activity.segments_received || has_sent && path == Path::Open {
            self.segments_received = activity.segments_received;
            self.last_heard = Some(now);
        }
        let silence = now.since(*self.last_heard.get_or_insert(now));
        if path == Path::Open {
            self.segments_acknowledged = activity.segments_sent;
            self.retransmitted = self.unacknowledged_since.take().map(|_| now).or(self.retransmitted);
            if timeouts.keep_alive.is_some_and(|keep_alive| keep_alive.idle <= silence) {
                self.last_heard = Some(now);
                return Action::SendProbe;
            }
            return Action::None;
        }
        // Linux sends no keep-alive probe while it retransmits.
        let is_over = if has_sent || activity.is_connecting {
            let default = if activity.is_connecting { timeouts.connect() } else { RETRANSMISSION_TIMEOUT };
            timeouts.user.unwrap_or(default) <= now.since(*self.unacknowledged_since.get_or_insert(now))
        } else {
            timeouts.keep_alive.is_some_and(|keep_alive| keep_alive.silence_max(timeouts.user) <= silence)
        };
        if is_over { Action::TimeOut } else { Action::None }
    }

    /// The window may close again before the next check.
    pub(super) const fn note_open_window(&mut self) {
        self.window_closed_since = None;
    }

    pub(super) fn is_retransmitting(&self, now: Time) -> bool {
        self.unacknowledged_since.is_some()
            || self.retransmitted.is_some_and(|time| now.since(time) < ANSWER_TIME_MAX)
    }
}

impl Timeouts {
    fn connect(self) -> Duration {
        let backoff = |retry| Duration::from_secs(2_u64.saturating_pow(retry)).min(BACKOFF_MAX);
        (0..=self.syn_retries.unwrap_or(SYN_RETRIES)).map(backoff).sum()
    }
}

impl KeepAlive {
    /// A user timeout replaces the number of probes, but at least one is sent.
    fn silence_max(self, user_timeout: Option<Duration>) -> Duration {
        let probes = user_timeout.map_or(self.probes, |timeout| {
            timeout.saturating_sub(self.idle).as_nanos().div_ceil(self.interval.as_nanos()).max(1) as u32
        });
        self.idle + self.interval * probes
    }
}
