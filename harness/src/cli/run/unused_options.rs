//! Warns of the options of `run` that have no effect on its workload, its faults or its world.
//!
//! A limit that a run does not reach, such as `--jobs` for a single run, is met and gets no warning.

use contract::Object;
use engine::Test;
use engine::config::template::CaseTemplate;
use engine::config::test::WorldKind;
use engine::generator::Load;
use engine::workload::custom::WorkloadChoice;
use engine::workload::mix::Part;
use nemesis_policy::{FaultFamily, Selection};
use trials::config::settings::{Settings, Swarm};

use crate::cli::warning::{no_effect, no_effect_of};

/// When `--file-system` has no effect.
pub(in crate::cli) const WITHOUT_POWER_LOSSES: &str =
    "without power or disk faults, or on the simulated disks of a built-in system";

/// Warns of the `given` settings that the cases of `template` do not use.
pub(super) fn warn(given: &Settings, template: &CaseTemplate) {
    warn_of_load(given, &template.test);
    warn_of_faults(given, template);
    if given.swarm == Swarm::On && given.world == WorldKind::Real {
        no_effect("swarm", "without --world sim");
    }
    if given.rate.is_some() && template.test.load == Load::Idle && template.test.has_clients() {
        no_effect("rate", "with --load idle");
    }
    if given.file_system.is_some() && !has_power_losses(template) {
        no_effect("file-system", WITHOUT_POWER_LOSSES);
    }
}

/// Whether the file system matters to the cases of `template`.
pub(in crate::cli) fn has_power_losses(template: &CaseTemplate) -> bool {
    let families = match &template.schedule {
        Some(schedule) => schedule.families(),
        None => template.nemeses.nemeses().iter().map(|nemesis| nemesis.family).collect(),
    };
    let has_faults = families.contains(&FaultFamily::Power) || families.contains(&FaultFamily::Disk);
    has_faults && template.test.execution().has_processes()
}

fn warn_of_load(given: &Settings, test: &Test) {
    let workloads = workloads(test);
    let has = |object| workloads.iter().any(|workload| workload.kind().definition().object == object);
    let custom = || workloads.iter().filter_map(WorkloadChoice::own);
    let has_built_in = workloads.iter().any(|workload| workload.own().is_none());
    let has_logs = custom().any(|workload| workload.file().generates_logs());
    let has_keys = has_built_in || custom().any(|workload| workload.file().generates_keys());
    let options = [
        ("delivery", given.delivery.is_some() && !has(Object::Queue)),
        ("lease", given.lease.is_some() && !has(Object::Lock)),
        ("hold", given.hold.is_some() && !has(Object::Lock)),
        ("max-txn-length", given.max_txn_length.is_some() && !has(Object::Database) && !has_logs),
        ("keys", given.keys.is_some() && !has_keys),
        ("ops-per-key", given.ops_per_key.is_some() && !has_built_in && !has_logs),
        ("concurrency", given.concurrency.is_some() && !test.has_clients()),
        ("rate", given.rate.is_some() && !test.has_clients()),
        ("load", given.load.is_some() && !test.has_clients()),
    ];
    no_effect_of(&options, &format!("on the workload {}", test.workload_name()));
}

/// The workload of `test`, or the parts of its mix.
fn workloads(test: &Test) -> Vec<WorkloadChoice> {
    match test.mix() {
        Some(mix) => mix.parts().iter().map(Part::workload).collect(),
        None => vec![test.own.clone().map_or(WorkloadChoice::Known(test.workload), WorkloadChoice::Own)],
    }
}

fn warn_of_faults(given: &Settings, template: &CaseTemplate) {
    let has_interval = given.nemesis_interval.is_some();
    if let Some(schedule) = &template.schedule {
        let options = [
            ("nemesis", given.nemesis != Selection::NONE),
            ("without", given.without.is_some() && schedule.reactive_nemeses().is_none()),
            ("nemesis-interval", has_interval && schedule.reactive_nemeses().is_none()),
        ];
        no_effect_of(&options, "on the faults of a --schedule");
    } else if template.nemeses.is_empty() {
        no_effect_of(
            &[("nemesis-interval", has_interval), ("without", given.without.is_some())],
            "without --nemesis",
        );
    }
}
