//! The weights, shares and rules of a search, as plain data. A benchmark overrides them with a file, and
//! needs no other build:
//!
//! ```toml
//! rules.five-nodes = false
//! fault-sets.elections = 4
//! ```
//!
//! The plan stores the policy, so all shards follow the same one. How a run chooses its faults is not part
//! of it, and neither is how a failure is diagnosed.
//!
//! The keys are meant for experiments, and are not stable. The file is read once, when the search is planned.
//! Unknown keys are refused, as are weights outside 0.000001 to 1,000,000 and shares outside 0.000001 to 0.99.
//! The summary warns of each key that differs from the default.

use std::num::NonZeroU8;
use std::ops::RangeInclusive;
use std::path::Path;
use std::{env, io};

use nemesis_policy::toml_error::{self, TomlError};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};

/// The environment variable that names the file of a policy.
const VARIABLE: &str = "TRIBUNAL_SEARCH_POLICY";

/// Within these limits, the products and quotients of weights stay positive and finite.
const WEIGHTS: RangeInclusive<f64> = 1e-6..=1e6;
const SHARES: RangeInclusive<f64> = 1e-6..=0.99;

/// How a search combines its cells, and how they share the time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct Policy {
    /// Each worker makes about this many runs in a row with one start, so that most begin at a snapshot.
    pub(crate) runs_per_start: NonZeroU8,
    pub(crate) rules: Rules,
    pub(crate) workloads: WorkloadWeights,
    pub(crate) fault_sets: FaultSetWeights,
    pub(crate) weights: Weights,
    pub(crate) shares: Shares,
}

/// Declares a table of the policy. Its keys have one type and one reader, and stand beside their defaults.
macro_rules! table {
    ($name:ident of $type:ty, read by $read:literal { $($(#[$doc:meta])* $key:ident = $default:expr,)* }) => {
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        #[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
        pub(crate) struct $name {
            $($(#[$doc])* #[serde(deserialize_with = $read)] pub(crate) $key: $type,)*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($key: $default,)* }
            }
        }
    };
}

table!(Rules of bool, read by "bool::deserialize" {
    /// Every fault runs once with a feature before any fault is repeated.
    untried_faults_first = true,
    /// Features other than the first begin with the sets of the highest weight.
    features_begin_with_best_sets = true,
    /// The first run restarts no node. In a slow system, all untried faults without restarts come first.
    cheap_runs_first = true,
    /// The seed of the search lets some sets of low weight run early.
    seed_varies_order = true,
    /// A set with `power` also runs without `power`.
    sets_without_power = true,
    /// A system of one node gets few faults of the network.
    single_node_spares_network = true,
    /// The faults that break leases have [`Weights::faults_of_leases`] in a workload of leases.
    leases_get_delays = true,
    /// The main workloads also get long and fast loads, and the first one bursts.
    long_and_fast_loads = true,
    /// All workloads on plain keys run, and not only the first.
    all_key_workloads = true,
    /// The lesser workloads share their runs.
    mix = true,
    /// A group of three nodes also runs with one node.
    one_node = true,
    /// A group of three nodes also runs with five nodes.
    five_nodes = true,
    /// Runs of simulated processes branch.
    branches = true,
    /// Runs with only kills, or only power losses, always branch.
    lone_crashes_branch = true,
    /// A run prefers moments at which no earlier run has branched.
    new_moments_first = true,
    /// The first run with each kind of violation stops there.
    stop_at_new_violations = true,
    /// Early diagnoses wait for the first run of each fault, and until their share pays for them.
    diagnoses_wait = true,
});

table!(WorkloadWeights of f64, read by "weight" {
    append = 5.0,
    register = 3.0,
    txn = 2.0,
    set = 1.5,
    lock = 1.5,
    lease = 1.5,
    txn_short = 1.0,
    queue = 1.0,
    counter = 0.5,
    kv = 0.5,
    txn_register = 0.5,
    /// Any other workload, such as a user's file.
    other = 1.0,
});

table!(FaultSetWeights of f64, read by "weight" {
    partition = 1.5,
    power = 4.0,
    kill = 4.0,
    /// `partition,pause,kill,packet,power`.
    elections = 3.0,
    upgrade_kill = 4.5,
    action_kill_power = 4.0,
    stall = 2.0,
    membership_kill_power = 1.5,
    clock = 1.0,
    kill_pause_power = 2.5,
    pause_partition_packet = 1.0,
    membership_partition_packet = 3.0,
    upgrade_partition = 1.5,
    stall_kill = 6.0,
    lag_kill_power = 1.0,
    disk = 0.5,
    connection = 1.0,
    /// `reset,partial-reply`, for a system of several services.
    broken_replies = 1.0,
    stalled_sync = 0.5,
    /// Each fault of the operator also runs alone, because a system may fail in every crash or partition.
    action = 0.5,
    membership = 0.5,
    upgrade = 2.0,
    /// Only for a system of several services.
    kill_callers = 6.0,
    /// Only for a system of several services that find each other by name.
    new_address = 1.0,
    /// The faults of elections in a system of one node, where those of the network affect only clients.
    elections_of_one_node = 1.5,
    /// All faults that the user has named, together.
    named = 2.0,
    /// A fault that the user has named, or that no set above has, by itself.
    other = 1.0,
});

table!(Weights of f64, read by "weight" {
    short_load = 3.0,
    long_load = 2.0,
    fast_load = 1.0,
    /// The weight of the fast load if `stall` is the only fault.
    fast_load_with_stalls = 6.0,
    /// The factor for the sets with `action` in a mix.
    actions_in_mix = 10.0,
    /// These two are relative to `churn` without crashes, on the usual number of nodes.
    churn_with_crashes = 0.8,
    churn_of_five_nodes = 0.9,
    /// These two are relative to the usual number of nodes.
    one_node = 0.18,
    five_nodes = 0.1,
    /// The weight of each set of faults that breaks leases, in a workload of leases.
    faults_of_leases = 25.0,
    /// The factor for a workload whose feature an earlier workload uses.
    repeated_feature = 0.3,
    /// The factor for the weight and the rate of each workload in a mix. The workloads share the starts,
    /// the faults and the recoveries, which are about half the cost of a run.
    mix = 0.5,
});

table!(Shares of f64, read by "share" {
    /// The most that one run with a long or fast load may be expected to take of the CPU time.
    heavy_run = 0.1,
    /// The share of the time for outages.
    outages = 0.05,
    /// The same if the system has several services, or if the user names `outage`. An application often
    /// gives up during an outage of another service, and peers rarely do.
    outages_of_application = 0.4,
    bulk_loads = 0.06,
    /// The share of bursts among the short runs of the first workload.
    bursts = 0.6,
    real_threads = 0.1,
    /// The share of `churn` in the first 90 CPU seconds, and afterwards.
    early_churn = 0.7,
    late_churn = 0.15,
    /// A run begins branches for this share of the time that the search has spent, and at most for this share of its budget.
    branches_of_run = 0.25,
});

impl Policy {
    /// The policy in the file that `TRIBUNAL_SEARCH_POLICY` names, or else the default.
    pub fn from_environment() -> io::Result<Self> {
        let Some(path) = env::var_os(VARIABLE).filter(|path| !path.is_empty()) else {
            return Ok(Self::default());
        };
        let path = Path::new(&path);
        let text = toml_error::read(path).map_err(|error| error.to_string());
        text.and_then(|text| Self::parse(&text))
            .map_err(|problem| io::Error::other(format!("{VARIABLE} names {}: {problem}", path.display())))
    }

    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        toml::from_str(text).map_err(|error| match TomlError::of(text, &error) {
            TomlError { line: Some(line), message } => format!("line {line}: {message}"),
            TomlError { line: None, message } => message,
        })
    }

    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// A sentence with the keys that differ from the default, if there are any.
    pub(crate) fn warning(&self) -> Option<String> {
        if self.is_default() {
            return None;
        }
        let changes = changed_keys(&json!(self), &json!(Self::default())).join(", ");
        Some(format!("the search did not follow the default policy: {changes}"))
    }
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            runs_per_start: NonZeroU8::new(3).expect("it is not zero"),
            rules: Rules::default(),
            workloads: WorkloadWeights::default(),
            fault_sets: FaultSetWeights::default(),
            weights: Weights::default(),
            shares: Shares::default(),
        }
    }
}

/// The keys of `table` whose values differ from the `defaults`, such as `rules.mix = false`.
fn changed_keys(table: &Value, defaults: &Value) -> Vec<String> {
    let mut changes = Vec::new();
    for (key, value) in table.as_object().into_iter().flatten() {
        if value.is_object() {
            changes
                .extend(changed_keys(value, &defaults[key]).iter().map(|change| format!("{key}.{change}")));
        } else if *value != defaults[key] {
            changes.push(format!("{key} = {value}"));
        }
    }
    changes
}

fn weight<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
    within(&WEIGHTS, "a weight", f64::deserialize(deserializer)?).map_err(Error::custom)
}

fn share<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
    within(&SHARES, "a share", f64::deserialize(deserializer)?).map_err(Error::custom)
}

fn within(range: &RangeInclusive<f64>, noun: &str, number: f64) -> Result<f64, String> {
    if range.contains(&number) {
        Ok(number)
    } else {
        Err(format!("{noun} must be from {} to {}, not {number}", range.start(), range.end()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_keys_and_numbers_out_of_range_are_refused_with_their_line() {
        let check = |text: &str, expected: &str| {
            let error = Policy::parse(text).unwrap_err();
            assert!(error.starts_with("line 1: ") && error.contains(expected), "{error}");
        };
        check("rule.mix = false", "`rule`");
        check("rules.mixes = false", "`mixes`");
        check("runs-per-start = 0", "nonzero");
        check("shares.outages = 1", "a share must be from 0.000001 to 0.99, not 1");
        for weight in ["0", "-1", "inf", "nan"] {
            check(&format!("workloads.append = {weight}"), "a weight must be from 0.000001 to 1000000");
        }
    }

    #[test]
    fn the_warning_names_only_what_differs_from_the_default() {
        assert_eq!(Policy::parse("rules.mix = true").unwrap().warning(), None);
        let policy = Policy::parse("runs-per-start = 1\nrules.mix = false\nfault-sets.kill = 7").unwrap();
        let warning = policy.warning().unwrap();
        assert!(
            warning.ends_with(": runs-per-start = 1, rules.mix = false, fault-sets.kill = 7.0"),
            "{warning}"
        );
    }
}
