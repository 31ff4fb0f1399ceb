//! How the attempts are shared among the ways to remove faults from a simulated run of processes.
//!
//! A long run consists of bursts, each a scenario of the nemesis, and most failures need only the one in which they show. So that burst
//! comes first, with many seeds. Once a case is small, single faults are removed from it, or replace it.

/// The weight falls by this factor each time that the number of bursts doubles.
pub(super) const EARLIER_BURSTS_DIVISOR: f64 = 3.0;

/// The weight of windows falls by this factor if the report does not suspect the crash.
pub(super) const UNSUSPECTED_CRASH_DIVISOR: f64 = 6.0;

/// A case is small if it has at most so many faults, or only one burst.
const SMALL_FAULTS_MAX: usize = 8;

/// The weight of the first step of each kind.
#[derive(Debug, Clone, Copy)]
pub(super) struct Weights {
    pub(super) last_burst: f64,
    pub(super) guess: f64,
    pub(super) kind: f64,
    pub(super) part: f64,
    pub(super) window: f64,
    pub(super) stall: f64,
    pub(super) replacement: f64,
    pub(super) prefix: f64,
    /// Whether the further steps of a kind have less. Otherwise the many steps of a large case would leave the best ones no time.
    falls: bool,
}

impl Weights {
    const OF_LARGE_CASE: Self = Self {
        last_burst: 48.0,
        guess: 6.0,
        kind: 8.0,
        part: 3.0,
        window: 48.0,
        stall: 32.0,
        replacement: 3.0,
        prefix: 1.5,
        falls: true,
    };

    const OF_SMALL_CASE: Self = Self {
        last_burst: 12.0,
        guess: 5.0,
        kind: 4.0,
        part: 4.0,
        window: 24.0,
        stall: 8.0,
        replacement: 6.0,
        prefix: 1.0,
        falls: false,
    };

    pub(super) const fn of(faults: usize, bursts: usize) -> Self {
        if faults <= SMALL_FAULTS_MAX || bursts == 1 { Self::OF_SMALL_CASE } else { Self::OF_LARGE_CASE }
    }

    /// The `steps` of one kind, the most promising `first`, with their weights.
    pub(super) fn in_order<T>(self, first: f64, steps: Vec<T>) -> impl Iterator<Item = (T, f64)> {
        falling(first, steps).map(move |(step, weight)| (step, if self.falls { weight } else { first }))
    }
}

/// The `steps` with weights that fall from that of the `first` one.
pub(super) fn falling<T>(first: f64, steps: Vec<T>) -> impl Iterator<Item = (T, f64)> {
    steps.into_iter().zip((1_u32..).map(move |place| first / f64::from(place)))
}
