//! Describes the conditions of a run that are not the usual ones.

use contract::Conditions;
use engine::Test;
use replication::group::Routing;

/// Describes the settings and conditions of `test` that differ from the defaults.
pub(super) fn unusual(test: &Test) -> Vec<String> {
    let reads = test.reads.iter().map(|reads| format!("the system answers reads by {reads}"));
    let load = (!test.load.is_steady()).then(|| "the rate changes, with pauses and bursts".to_owned());
    let lease = test.lease.map(|lease| format!("clients take over a lock after {} s", lease.as_secs_f64()));
    reads.chain(load).chain(lease).chain(test.conditions.iter().flat_map(environment)).collect()
}

/// Describes what differs from the default environment of a simulation.
fn environment(conditions: &Conditions) -> Vec<String> {
    let now = conditions;
    let usual = Conditions::default();
    let [stall, latency, jitter, sync] =
        [now.stall_us_max, now.latency_us, now.jitter_us, now.sync_us_max].map(|us| us as f64 / 1_000.0);
    let [stalls, drift] = [now.stalls_ppm, now.drift_ppm_max].map(|ppm| f64::from(ppm) / 10_000.0);
    let mut all = Vec::new();
    let mut say = |is_unusual: bool, words: String| all.extend(is_unusual.then_some(words));
    say(now.stalls_ppm != usual.stalls_ppm, format!("{stalls} % of the messages stall for up to {stall} ms"));
    let is_slow = (now.latency_us, now.jitter_us) != (usual.latency_us, usual.jitter_us);
    say(is_slow, format!("a message takes {latency} ms, and up to {jitter} ms longer"));
    say(now.drift_ppm_max != usual.drift_ppm_max, format!("clocks drift by up to {drift} %"));
    say(now.sync_us_max != usual.sync_us_max, format!("a disk write takes up to {sync} ms"));
    let bytes = now.transfer_bytes_max;
    let nodes = now.timeouts_percent;
    let clients = now.patience_percent;
    say(bytes != usual.transfer_bytes_max, format!("nodes transfer their state in chunks of {bytes} bytes"));
    say(nodes != usual.timeouts_percent, format!("timeouts of the nodes are {nodes} % of the default"));
    say(clients != usual.patience_percent, format!("timeouts of the clients are {clients} % of the default"));
    let kept = now.kept_percent;
    let kills = now.mid_step_percent;
    say(
        kept != usual.kept_percent,
        format!("{kept} % of the cut links deliver later what was sent meanwhile"),
    );
    say(
        kills != usual.mid_step_percent,
        format!("{kills} % of the kills happen between two effects of a step"),
    );
    say(
        now.unlogged_percent != usual.unlogged_percent,
        format!(
            "{} % of the kills happen after a write to the disk, before it is logged",
            now.unlogged_percent
        ),
    );
    say(!now.pre_vote, "nodes of paxos with a flaw begin rounds without a quorum".to_owned());
    say(now.routing == Routing::RoundRobin, "clients send each request to another node".to_owned());
    say(now.routing == Routing::Broadcast, "clients send each request to all nodes".to_owned());
    all
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use engine::config::test::WorldKind;
    use engine::generator::Load;
    use engine::workload::Workload;

    use super::*;

    #[test]
    fn only_unusual_conditions_are_described() {
        assert_eq!(environment(&Conditions::default()), Vec::<String>::new());
        let conditions = Conditions { stalls_ppm: 2_000, stall_us_max: 1_500_000, ..Conditions::default() };
        assert_eq!(environment(&conditions), ["0.2 % of the messages stall for up to 1500 ms"]);
    }

    #[test]
    fn kills_before_logging_are_described() {
        let conditions = Conditions { unlogged_percent: 50, ..Conditions::default() };
        let [kills] = &environment(&conditions)[..] else { panic!("{conditions:?}") };
        assert!(kills.starts_with("50 % of the kills") && kills.ends_with("before it is logged"), "{kills}");
    }

    #[test]
    fn every_condition_that_differs_is_described() {
        let usual = serde_json::to_value(Conditions::default()).expect("numbers have a form in JSON");
        for (name, value) in usual.as_object().expect("it has fields") {
            let mut changed = usual.clone();
            changed[name] =
                value.as_u64().map_or_else(|| (*value == false).into(), |number| (number + 1).into());
            let changed = serde_json::from_value(changed).expect("it is well formed");
            // Without stalls their length has no effect.
            let expected = usize::from(name != "stall-us-max");
            assert_eq!(environment(&changed).len(), expected, "{name}");
        }
    }

    #[test]
    fn the_settings_that_a_case_needs_are_described() {
        let usual = Test::new(
            trials::Registry::builtin().look_up(&"vr".into()).expect("vr is a system"),
            Workload::Lock,
            WorldKind::Sim,
        );
        assert_eq!(unusual(&usual), Vec::<String>::new());
        let lease = Some(Duration::from_millis(500));
        let test = Test { reads: Some("lease".to_owned()), load: Load::Varied, lease, ..usual };
        let [reads, load, lease] = &unusual(&test)[..] else { panic!("{:?}", unusual(&test)) };
        assert!(reads.contains("reads by lease") && load.contains("bursts") && lease.contains("0.5 s"));
    }
}
