//! Resource limits of a node.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A limit on one resource of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Limit {
    /// Its processes run for this share of the time, and are stopped in between, many times in a second.
    Processor { percent: u64 },
    /// Each of its processes may have this much more memory than it has when the fault begins.
    Memory { more_bytes: u64 },
    /// Each of its processes may open this many more files and connections than it has open when the fault begins.
    Descriptors { more: u64 },
}

/// All resource limits of a node. `None` means no limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Limits {
    pub processor_percent: Option<u64>,
    pub memory_more_bytes: Option<u64>,
    pub descriptors_more: Option<u64>,
}

impl Limit {
    /// Whether programs must be restarted afterwards: one that has run out of memory may hang forever while it exits.
    pub fn needs_new_start(self) -> bool {
        self.fault().effects().restarts_node()
    }
}

impl Limits {
    /// Whether programs may end because of them.
    pub fn end_programs(self) -> bool {
        self.memory_more_bytes.is_some() || self.descriptors_more.is_some()
    }

    fn and(self, limit: Limit) -> Self {
        let least = |now: Option<u64>, other: u64| Some(now.map_or(other, |now| now.min(other)));
        match limit {
            Limit::Processor { percent } => {
                Self { processor_percent: least(self.processor_percent, percent), ..self }
            }
            Limit::Memory { more_bytes } => {
                Self { memory_more_bytes: least(self.memory_more_bytes, more_bytes), ..self }
            }
            Limit::Descriptors { more } => {
                Self { descriptors_more: least(self.descriptors_more, more), ..self }
            }
        }
    }
}

impl FromIterator<Limit> for Limits {
    /// The lowest limit of each kind counts.
    fn from_iter<T: IntoIterator<Item = Limit>>(limits: T) -> Self {
        limits.into_iter().fold(Self::default(), Self::and)
    }
}

impl fmt::Display for Limit {
    /// `it runs for 5 % of the time`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Processor { percent } => write!(f, "its processes run for {percent} % of the time"),
            Self::Memory { more_bytes } => {
                write!(f, "each process gets at most {} KiB more memory", more_bytes >> 10)
            }
            Self::Descriptors { more } => write!(f, "each process can open at most {more} more files"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Limit, Limits};

    #[test]
    fn the_lowest_limit_of_each_kind_counts() {
        let percent = |percent| Limit::Processor { percent };
        let limits: Limits = [percent(25), Limit::Descriptors { more: 3 }, percent(5)].into_iter().collect();
        let expected = Limits { processor_percent: Some(5), descriptors_more: Some(3), ..Limits::default() };
        assert_eq!(limits, expected);
        assert!(limits.end_programs() && !Limits::from_iter([percent(5)]).end_programs());
    }
}
