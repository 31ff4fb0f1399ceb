//! The pace of upgrades.

use super::{Model, SECOND};
use crate::runbook::{UpgradeClaims, UpgradeOrder};

/// Five nodes with a new version, in a run of 15 s.
fn upgradable(nemeses: &str, seed: u64) -> Model {
    let mut model = Model::new(nemeses, 5, seed);
    model.config.time_limit = 15 * SECOND;
    model.config.roster.runbook.upgrade =
        Some(UpgradeClaims { order: UpgradeOrder::Any, can_downgrade: false });
    model
}

#[test]
fn most_upgrades_mix_the_versions_for_seconds_and_all_reach_every_node() {
    let mut long_mixes = 0;
    for seed in 1..=20 {
        let mut model = upgradable("upgrade", seed);
        model.run();
        assert_eq!(model.upgraded.len(), 5, "seed {seed}");
        long_mixes += u32::from(3 * SECOND <= model.mixed_time);
    }
    assert!((11..20).contains(&long_mixes), "{long_mixes}");
}

#[test]
fn an_upgrade_does_not_go_on_while_the_mixed_cluster_serves_nobody() {
    let mut stopped = 0;
    for seed in 1..=20 {
        let mut model = Model { hangs_with_upgraded: Some(3), ..upgradable("upgrade", seed) };
        let schedule = model.run();
        assert!(model.upgraded.len() == 3 || model.mixed_time.is_zero(), "seed {seed}: {schedule}");
        stopped += u32::from(model.upgraded.len() == 3);
    }
    assert!(10 <= stopped, "{stopped}");
}
