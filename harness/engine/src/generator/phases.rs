//! A load that changes during the run: silence, the usual rate, and bursts.
//!
//! Some bugs show only if little else happens when an old message arrives, others only when many operations are in progress.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use serde::{Deserialize, Serialize};

/// How the load develops.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum Load {
    /// The same rate for the whole run.
    #[default]
    Steady,
    /// Phases of silence, of the usual rate, and of bursts.
    Varied,
    /// No operations at all: the nodes only run, under the faults.
    Idle,
}

impl Load {
    pub fn is_steady(&self) -> bool {
        *self == Self::Steady
    }

    /// The highest rate, in multiples of the usual one.
    pub fn factor_max(self) -> f64 {
        match self {
            Self::Idle => 0.0,
            Self::Steady => 1.0,
            Self::Varied => FACTORS.into_iter().fold(1.0, f64::max),
        }
    }
}

/// The shortest and the longest phase, in milliseconds.
const PHASE_MS: std::ops::RangeInclusive<u64> = 300..=3_000;

/// The rate of a phase, in multiples of the usual one; one is drawn.
const FACTORS: [f64; 7] = [0.0, 0.2, 0.5, 1.0, 1.0, 2.0, 3.0];

/// The phases of one run.
#[derive(Debug)]
pub(super) struct Phases {
    factor: f64,
    until: Duration,
    rng: ChaCha12Rng,
}

impl Phases {
    /// The first phase has the usual rate.
    pub(super) fn new(mut rng: ChaCha12Rng) -> Self {
        let until = Duration::from_millis(rng.random_range(PHASE_MS));
        Self { factor: 1.0, until, rng }
    }

    /// The rate at `now` in multiples of the usual one, and when it changes. Times must not go backwards.
    pub(super) fn at(&mut self, now: Duration) -> (f64, Duration) {
        while self.until <= now {
            self.factor = *FACTORS.choose(&mut self.rng).expect("there are factors");
            self.until += Duration::from_millis(self.rng.random_range(PHASE_MS));
        }
        (self.factor, self.until)
    }
}
