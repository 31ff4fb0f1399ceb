//! The clock of the switch.

/// Nanoseconds since the switch was started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct SwitchTime(pub(crate) u64);
