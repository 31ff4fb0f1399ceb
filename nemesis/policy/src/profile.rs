//! A profile: which nemeses a run has, and how often they begin a fault. Random schedules are drawn from it.

use std::fmt;
use std::time::Duration;

use crate::episode::Episode;
use crate::fault::FaultFamily;
use crate::span::Span;
use crate::trigger::Visibility;

mod catalogue;
mod selection;

pub(crate) use catalogue::RESTARTS_PER_INTERVAL;
pub use catalogue::{
    Attack, CHURN, COMMON_NODE, Cadence, KILL_CALLERS, KILL_ONE, LAG, LATE_VOTES, NEW_ADDRESS, Nemesis,
    OUTAGE, PAUSE_CLIENTS, PAUSE_ONE, QUICK_RESTARTS, ROUND, SPLITS, STOP, TURNS, UNRELIABLE_NETWORK,
    catalogue,
};
pub use selection::{Selection, SelectionError};

/// The settings from which random schedules are drawn. All times are within their bounds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Profile {
    nemeses: Selection,
    interval: Duration,
    time_limit: Duration,
    detector: Duration,
    visibility: Visibility,
}

/// Why the settings of a profile are refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProfileError {
    /// A time is outside its bounds.
    OutOfBounds { what: &'static str, is: Duration, min: Duration, max: Duration },
    /// Such a schedule could have more faults than are allowed.
    TooMany { interval: Duration, time_limit: Duration },
}

impl Profile {
    /// The default interval.
    pub const INTERVAL_DEFAULT: Duration = Duration::from_secs(5);
    /// The shortest interval.
    pub const INTERVAL_MIN: Duration = Duration::from_millis(100);
    /// The shortest run with faults.
    pub const TIME_LIMIT_MIN: Duration = Duration::from_secs(1);
    /// The shortest timeout of a failure detector.
    pub const DETECTOR_MIN: Duration = Duration::from_millis(5);

    /// Each of `nemeses` begins a fault every `interval` on average, for `time_limit`. The system considers a node dead after a silence of
    /// `detector`.
    pub fn new(
        nemeses: Selection,
        interval: Duration,
        time_limit: Duration,
        detector: Duration,
        visibility: Visibility,
    ) -> Result<Self, ProfileError> {
        if !nemeses.nemeses().is_empty() {
            within("the nemesis interval", interval, Self::INTERVAL_MIN)?;
            within("the time limit of a run with faults", time_limit, Self::TIME_LIMIT_MIN)?;
            within("the failure detector's limit", detector, Self::DETECTOR_MIN)?;
            check_count(&nemeses, interval, time_limit)?;
        }
        Ok(Self { nemeses, interval, time_limit, detector, visibility })
    }

    pub fn nemeses(&self) -> &Selection {
        &self.nemeses
    }

    /// The mean time between the beginnings of two faults of one nemesis; shorter in runs that are too short for two.
    pub fn interval(&self) -> Duration {
        self.interval
    }

    /// The length of the load.
    pub fn time_limit(&self) -> Duration {
        self.time_limit
    }

    /// How much of the system the world can see.
    pub fn visibility(&self) -> Visibility {
        self.visibility
    }

    /// How long a node must be silent before the system considers it dead.
    pub fn detector(&self) -> Duration {
        self.detector
    }
}

/// The time without faults at the beginning and the end of a run: a second, or a fifth of the run if that is less.
pub(crate) fn quiet_period(time_limit: Duration) -> Duration {
    Duration::from_secs(1).min(time_limit / 5)
}

fn within(what: &'static str, is: Duration, min: Duration) -> Result<(), ProfileError> {
    let max = Episode::UNTIL_MAX;
    if (min..=max).contains(&is) { Ok(()) } else { Err(ProfileError::OutOfBounds { what, is, min, max }) }
}

/// Refuses profiles with too many faults. To those of the nemeses, compositions add at most 2 an interval, restarts 1, and
/// power losses during a change of the primary 1.
fn check_count(nemeses: &Selection, interval: Duration, time_limit: Duration) -> Result<(), ProfileError> {
    let intervals = usize::try_from(time_limit.as_nanos() / interval.as_nanos()).unwrap_or(usize::MAX);
    let loses_power = nemeses.nemeses().iter().any(|nemesis| nemesis.family == FaultFamily::Power);
    let of_nemeses: usize = nemeses.nemeses().iter().map(|nemesis| nemesis.faults_per_interval_max()).sum();
    let strands = of_nemeses + 3 + usize::from(loses_power);
    if intervals.saturating_add(1).saturating_mul(strands) <= Episode::COUNT_MAX {
        Ok(())
    } else {
        Err(ProfileError::TooMany { interval, time_limit })
    }
}

impl fmt::Display for ProfileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfBounds { what, is, min, max } => {
                write!(f, "{what} is {}; it must be from {} to {}", Span(*is), Span(*min), Span(*max))
            }
            Self::TooMany { interval, time_limit } => write!(
                f,
                "a nemesis interval of {} in a run of {} could mean more than {} faults",
                Span(*interval),
                Span(*time_limit),
                Episode::COUNT_MAX
            ),
        }
    }
}

impl std::error::Error for ProfileError {}
