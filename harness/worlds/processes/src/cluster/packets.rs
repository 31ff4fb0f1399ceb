//! Packet faults of real runs: the combined effect of all active faults on each link.

use std::time::Duration;

use nemesis::lab::Impairment;
use nemesis_policy::machine::ActiveFaults;
use nemesis_policy::{Fate, Link};

/// The combined effect of the active `faults` on `link`.
pub fn impairment(faults: &ActiveFaults, link: Link) -> Impairment {
    faults.fates(link).fold(Impairment::NONE, with)
}

fn with(mut all: Impairment, fate: Fate) -> Impairment {
    let raise = |ppm: &mut u32, percent: u32| *ppm = (*ppm).max(percent * 10_000);
    match fate {
        Fate::Lost { percent } => raise(&mut all.loss_ppm, percent),
        Fate::Corrupted { percent } => raise(&mut all.corrupt_ppm, percent),
        Fate::Delayed { ms_max } => all.jitter += Duration::from_millis(ms_max),
        Fate::Doubled { percent, ms_max } => {
            raise(&mut all.duplicate_ppm, percent);
            all.spread = all.spread.max(Duration::from_millis(ms_max));
        }
        Fate::Overtaken { percent, ms_max } => {
            raise(&mut all.reorder_ppm, percent);
            all.spread = all.spread.max(Duration::from_millis(ms_max));
        }
        Fate::Slowed { bytes_per_second } => {
            all.bytes_per_second = least([all.bytes_per_second, bytes_per_second])
        }
        Fate::Interrupted { ms } => all.flap = least([all.flap, Duration::from_millis(ms)]),
        Fate::Held { release } => all.hold = Some(release),
        Fate::Broken(breakage) => all.breakage = Some(breakage),
        Fate::Late { ms } => all.delay += Duration::from_millis(ms),
    }
    all
}

/// The lower of two limits. Zero stands for no limit.
fn least<T: Ord + Default>(limits: [T; 2]) -> T {
    limits.into_iter().filter(|limit| *limit != T::default()).min().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use nemesis_policy::{Action, Disturbance, FaultId};
    use replication::NodeId;

    use super::*;

    #[test]
    fn faults_on_the_same_link_add_up_until_each_has_ended() {
        let link = Link { from: NodeId::replica(1), to: NodeId::replica(2) };
        let on_link = |fate| Action::Disturb(Disturbance { links: [link].into(), kinds: [].into(), fate });
        let mut faults = ActiveFaults::default();
        faults.add(FaultId(1), &on_link(Fate::Lost { percent: 20 }));
        faults.add(FaultId(2), &on_link(Fate::Slowed { bytes_per_second: 8_000 }));
        faults.add(FaultId(3), &on_link(Fate::Slowed { bytes_per_second: 1_000 }));
        let all = Impairment { loss_ppm: 200_000, bytes_per_second: 1_000, ..Impairment::NONE };
        assert_eq!(impairment(&faults, link), all);
        faults.remove(Duration::ZERO, FaultId(3));
        assert_eq!(impairment(&faults, link), Impairment { bytes_per_second: 8_000, ..all });
        let back = Link { from: link.to, to: link.from };
        assert_eq!(impairment(&faults, back), Impairment::NONE);
    }
}
