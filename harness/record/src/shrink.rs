//! What the shrinker tells reports.

/// Why shrinking ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// No smaller case that was proposed fails.
    LocalMinimum,
    /// The limit on attempts was reached.
    OutOfTries,
    /// The time limit was reached.
    OutOfTime,
    Interrupted,
}
