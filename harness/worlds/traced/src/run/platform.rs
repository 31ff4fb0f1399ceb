//! The CPU and the kernel of a simulated run. Programs can ask for both, and the simulation hides only a part of the CPU.

use std::collections::BTreeSet;
use std::fs;

use contract::ProcessSystem;
use procfs_core::{CpuInfo, FromRead};
use procsim::MaskedCpu;
use serde::{Deserialize, Serialize};

/// At most so many features are named in each direction.
const FEATURES_SHOWN_MAX: usize = 6;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Platform {
    cpu: String,
    /// The flags in `/proc/cpuinfo`, separated by spaces.
    features: String,
    kernel: String,
}

impl Platform {
    /// What the programs of `system` see on this machine.
    pub(crate) fn seen_by(system: &dyn ProcessSystem) -> Self {
        let real = Self::real();
        match MaskedCpu::of_machine() {
            Some(masked) if system.is_self_contained() => Self {
                cpu: format!("a masked CPU with {} bytes of registers", masked.register_bytes()),
                features: Vec::from_iter(masked.features()).join(" "),
                ..real
            },
            Some(_) | None => real,
        }
    }

    fn real() -> Self {
        let cpus = CpuInfo::from_file("/proc/cpuinfo").ok();
        let field =
            |name| cpus.as_ref().and_then(|cpus| cpus.get_field(0, name)).unwrap_or_default().to_owned();
        let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default().trim().to_owned();
        Self { cpu: field("model name"), features: field("flags"), kernel }
    }

    /// What is different in `now`.
    pub(crate) fn differences(&self, now: &Self) -> Vec<String> {
        let details = [
            (self.cpu != now.cpu).then(|| format!("the run had {}", self.cpu)),
            self.features_not_in(now).map(|features| format!("this one lacks {features}")),
            now.features_not_in(self).map(|features| format!("this one adds {features}")),
        ];
        let details = Vec::from_iter(details.into_iter().flatten());
        let cpu = (!details.is_empty()).then(|| format!("the CPU ({})", details.join("; ")));
        let kernel = (self.kernel != now.kernel).then(|| format!("the kernel (the run had {})", self.kernel));
        cpu.into_iter().chain(kernel).collect()
    }

    fn features_not_in(&self, other: &Self) -> Option<String> {
        let of_other = BTreeSet::from_iter(other.features.split_whitespace());
        let all =
            Vec::from_iter(self.features.split_whitespace().filter(|feature| !of_other.contains(feature)));
        match all.split_at(all.len().min(FEATURES_SHOWN_MAX)) {
            ([], _) => None,
            (shown, []) => Some(shown.join(" ")),
            (shown, others) => Some(format!("{} and {} more", shown.join(" "), others.len())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_features_that_differ_are_named() {
        let platform = |features: &str, kernel: &str| Platform {
            cpu: "X".into(),
            features: features.into(),
            kernel: kernel.into(),
        };
        let recorded = platform("sse avx2 avx512f", "6.8");
        assert_eq!(recorded.differences(&platform("avx512f sse avx2", "6.8")), [""; 0]);
        assert_eq!(
            recorded.differences(&platform("sse sha_ni", "6.9")),
            ["the CPU (this one lacks avx2 avx512f; this one adds sha_ni)", "the kernel (the run had 6.8)"]
        );
    }
}
