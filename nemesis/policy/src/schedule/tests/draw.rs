//! Properties of random schedules, over many seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::NodeId;
use strum::VariantArray;

use super::{draw, profile, roster};
use crate::episode::Episode;
use crate::fault::{Fault, FaultFamily, PacketFault, Reconfiguration, Shape};
use crate::profile::{Profile, ProfileError, catalogue};
use crate::roster::Roster;
use crate::schedule::Schedule;
use crate::target::Target;
use crate::trigger::{Event, Spot, Visibility};

const SEEDS: u64 = 500;
const DETECTOR: Duration = Duration::from_millis(500);

fn length(episode: &Episode) -> Duration {
    episode.triggers.lasts.unwrap_or(episode.until - episode.from)
}

fn count_by_family(schedule: &Schedule) -> BTreeMap<FaultFamily, usize> {
    let mut counts = BTreeMap::new();
    for episode in schedule.episodes() {
        *counts.entry(episode.fault.family()).or_default() += 1;
    }
    counts
}

#[test]
#[ignore = "long"]
fn the_same_seed_draws_the_same_schedule_byte_for_byte_and_another_seed_another() {
    let files: BTreeSet<String> = (0..SEEDS).map(|seed| draw("all", 30, seed).to_string()).collect();
    assert_eq!(files.len(), usize::try_from(SEEDS).unwrap());
    for seed in 0..SEEDS {
        assert!(files.contains(&draw("all", 30, seed).to_string()));
    }
}

/// If a change of the code changes the schedule of a seed, this test fails.
#[test]
fn the_schedule_of_a_seed_has_not_changed() {
    let expected = "\
1.568s 5s kill that-node 4 before-send
4.839s 4.943s kill-all all";
    let schedule = draw("kill", 6, 7);
    let line = |episode: &Episode| {
        let from = crate::span::Span(episode.from);
        let until = crate::span::Span(episode.until);
        let on = episode.triggers.on.as_ref().map(|on| format!(" {on}")).unwrap_or_default();
        format!("{from} {until} {} {}{on}", episode.fault, episode.target)
    };
    let lines: Vec<String> = schedule.episodes().iter().map(line).collect();
    assert_eq!(lines.join("\n"), expected);
}

/// The families that `all` means.
fn usual_families() -> Vec<FaultFamily> {
    FaultFamily::ALL.iter().copied().filter(|family| !family.needs_manifest()).collect()
}

#[test]
fn power_also_fails_everywhere_while_a_primary_is_replaced() {
    for seed in 0..SEEDS {
        let schedule = draw("power", 30, seed);
        let waits = |it: &&Episode| {
            let event = it.triggers.on.as_ref().map(|on| on.event);
            it.target == Target::All && matches!(event, Some(Event::ViewChange | Event::NewPrimary))
        };
        assert!(schedule.episodes().iter().any(|it| waits(&it)), "{schedule}");
        assert!(schedule.needs_disks() && !draw("partition,kill", 30, seed).needs_disks());
    }
}

#[test]
#[ignore = "long"]
fn in_thirty_seconds_every_family_begins_at_least_twice_whatever_the_interval() {
    for interval_s in [1, 5, 10, 30, 120] {
        let profile = profile("all", interval_s, 30);
        for seed in 0..SEEDS {
            let counts = count_by_family(&Schedule::draw(&profile, seed, &roster()).unwrap());
            for family in &usual_families() {
                assert!(2 <= counts[family], "interval {interval_s} s, seed {seed}: {counts:?}");
            }
        }
    }
}

#[test]
#[ignore = "long"]
fn in_five_seconds_every_family_begins_at_least_once() {
    for (time_limit_s, seed) in
        [1, 2, 3, 5, 8].into_iter().flat_map(|limit| (0..SEEDS).map(move |seed| (limit, seed)))
    {
        let counts = count_by_family(&draw("all", time_limit_s, seed));
        assert_eq!(counts.len(), usual_families().len(), "{time_limit_s} s, seed {seed}: {counts:?}");
    }
}

#[test]
fn each_nemesis_alone_also_begins_twice() {
    for nemesis in catalogue().iter().filter(|nemesis| nemesis.can_strike(&roster())) {
        for seed in 0..20 {
            let schedule = draw(nemesis.name, 30, seed);
            assert!(2 <= schedule.episodes().len(), "{} seed {seed}", nemesis.name);
        }
    }
}

#[test]
#[ignore = "long"]
fn the_run_is_quiet_for_a_second_before_and_after() {
    for (time_limit_s, seed) in
        [5, 30, 300].into_iter().flat_map(|limit| (0..SEEDS / 5).map(move |seed| (limit, seed)))
    {
        let schedule = draw("all,kill-all", time_limit_s, seed);
        assert!(Duration::from_secs(1) <= schedule.episodes()[0].from);
        assert!(schedule.ends() <= Duration::from_secs(time_limit_s - 1));
    }
}

#[test]
fn the_mean_time_between_beginnings_is_the_interval() {
    for name in ["partition", "pause", "kill"] {
        let begins: usize = (0..20).map(|seed| draw(name, 3_600, seed).episodes().len()).sum();
        let mean_s = 20.0 * 3_600.0 / f64::from(u32::try_from(begins).unwrap());
        assert!((4.3..5.7).contains(&mean_s), "{name}: {mean_s} s");
    }
}

#[test]
fn half_of_all_pauses_are_longer_than_the_detectors_timeout() {
    for name in ["pause", "kill"] {
        let lengths: Vec<Duration> = (0..SEEDS)
            .flat_map(|seed| draw(name, 30, seed).episodes().iter().map(length).collect::<Vec<_>>())
            .collect();
        let below = lengths.iter().filter(|length| **length <= DETECTOR * 8 / 10).count();
        let above =
            lengths.iter().filter(|length| (DETECTOR * 15 / 10..=DETECTOR * 6).contains(length)).count();
        assert_eq!(below + above, lengths.len());
        let share = below * 100 / lengths.len();
        assert!((45..=58).contains(&share), "{name}: {share} % are below");
    }
}

#[test]
fn every_run_of_thirty_seconds_has_faults_on_both_sides_of_the_timeout() {
    for (name, seed) in
        ["pause", "kill"].into_iter().flat_map(|name| (0..SEEDS).map(move |seed| (name, seed)))
    {
        let schedule = draw(name, 30, seed);
        let sides: BTreeSet<bool> =
            schedule.episodes().iter().map(|episode| length(episode) < DETECTOR).collect();
        assert_eq!(sides.len(), 2, "{name}, seed {seed}");
    }
}

#[test]
fn partitions_last_between_a_third_of_the_interval_and_the_whole() {
    for seed in 0..SEEDS {
        for episode in draw("partition", 30, seed).episodes() {
            let bounds = Duration::from_millis(1_500)..=Duration::from_secs(5);
            assert!(bounds.contains(&length(episode)), "{episode:?}");
        }
    }
}

#[test]
fn faults_in_turns_overlap() {
    for seed in 0..SEEDS {
        let schedule = draw("turns", 30, seed);
        let episodes = schedule.episodes();
        assert!(5 < episodes.len(), "{schedule}");
        let unbroken = |two: &[Episode]| two[0].from < two[1].from && two[1].from < two[0].until;
        assert!(episodes.windows(2).all(unbroken), "{schedule}");
    }
}

#[test]
fn another_nemesis_does_not_change_the_faults_of_the_first() {
    let key = |episode: &Episode| (episode.from, episode.until, episode.fault, episode.seed);
    for seed in 0..SEEDS / 5 {
        let alone: BTreeSet<_> = draw("pause", 30, seed).episodes().iter().map(key).collect();
        for nemeses in ["pause,partition", "all", "kill-all,pause"] {
            let beside: BTreeSet<_> = draw(nemeses, 30, seed).episodes().iter().map(key).collect();
            assert!(beside.is_superset(&alone), "{nemeses}, seed {seed}");
        }
    }
}

#[test]
fn two_nemeses_do_not_begin_faults_at_the_same_times() {
    let begins = |nemesis: &str, seed: u64| -> BTreeSet<Duration> {
        draw(nemesis, 30, seed).episodes().iter().map(|episode| episode.from).collect()
    };
    let in_step =
        (0..SEEDS).filter(|seed| !begins("pause", *seed).is_disjoint(&begins("kill", *seed))).count();
    assert!(in_step < 20, "{in_step} of {SEEDS}");
}

/// Counts the pairs of faults of different families for which `lie` holds.
fn count_pairs(schedule: &Schedule, lie: impl Fn(&Episode, &Episode) -> bool) -> usize {
    let at_fixed_times = |episode: &&Episode| episode.triggers.on.is_none();
    let episodes: Vec<&Episode> = schedule.episodes().iter().filter(at_fixed_times).collect();
    let pairs = episodes.iter().flat_map(|first| episodes.iter().map(move |second| (first, second)));
    pairs
        .filter(|(first, second)| first.fault.family() != second.fault.family() && lie(first, second))
        .count()
}

fn is_within(first: &Episode, second: &Episode) -> bool {
    first.from <= second.from && second.from < first.until
}

fn is_behind(first: &Episode, second: &Episode) -> bool {
    first.until <= second.from && second.from <= first.until + 2 * DETECTOR
}

#[test]
fn faults_of_different_families_overlap_in_every_run() {
    for seed in 0..SEEDS {
        let schedule = draw("partition,pause,kill", 30, seed);
        assert!(0 < count_pairs(&schedule, is_within), "seed {seed}");
    }
}

/// Faults of a few seconds, minutes apart, rarely meet by chance. So the 30 compositions an hour must be visible, a third of each kind.
#[test]
fn compositions_lie_within_and_right_behind_each_other() {
    for seed in 0..20 {
        let schedule = Schedule::draw(&profile("pause,kill", 60, 3_600), seed, &roster()).unwrap();
        let within = count_pairs(&schedule, is_within);
        let behind = count_pairs(&schedule, is_behind);
        assert!((3..30).contains(&within) && (3..30).contains(&behind), "{within} within, {behind} behind");
    }
}

#[test]
fn a_few_runs_draw_every_shape_and_every_target() {
    let episodes: Vec<Episode> = (0..10).flat_map(|seed| draw("all", 30, seed).episodes().to_vec()).collect();
    for shape in Shape::VARIANTS.iter().copied() {
        let fault = Fault::Partition(shape);
        assert!(episodes.iter().any(|episode| episode.fault == fault), "{fault} never came up");
    }
    for (fault, target) in [
        (Fault::Pause, Target::Primaries),
        (Fault::Pause, Target::Services),
        (Fault::Kill, Target::Primaries),
        (Fault::Kill, Target::Services),
        (Fault::Partition(Shape::OneWayIn), Target::Primaries),
        (Fault::Membership(Reconfiguration::Grow), Target::All),
        (Fault::Membership(Reconfiguration::Replace), Target::Primaries),
    ] {
        let met = |episode: &Episode| episode.fault == fault && episode.target == target;
        assert!(episodes.iter().any(met), "{fault} of {target} never came up");
    }
}

#[test]
fn some_runs_with_kills_risk_the_last_copy_of_the_data_at_the_end() {
    let is_last = |seed: &u64| {
        let schedule = draw("partition,kill", 30, *seed);
        let all: Vec<_> =
            schedule.episodes().iter().filter(|episode| episode.fault == Fault::KillAll).collect();
        assert!(all.iter().all(|episode| Duration::from_secs(19) < episode.from), "{schedule}");
        !all.is_empty()
    };
    let share = (0..SEEDS).filter(is_last).count() * 100 / usize::try_from(SEEDS).unwrap();
    assert!((25..40).contains(&share), "{share} %");
    let risks_last_copy = |seed: &u64| {
        let schedule = draw("partition,kill", 30, *seed);
        let mut kills = schedule.episodes().iter().filter(|episode| episode.fault == Fault::KillLastCopy);
        kills.any(|episode| Duration::from_secs(19) < episode.from && episode.target == Target::Primaries)
    };
    let share = (0..SEEDS).filter(risks_last_copy).count() * 100 / usize::try_from(SEEDS).unwrap();
    assert!((25..40).contains(&share), "{share} %");
    assert!(draw("kill-all", 30, 1).episodes().iter().all(|episode| episode.fault == Fault::KillAll));
}

#[test]
fn some_faults_wait_for_an_event_that_their_world_can_see() {
    for (visibility, seed) in [Visibility::WhiteBox, Visibility::BlackBox]
        .into_iter()
        .flat_map(|visibility| (0..SEEDS / 5).map(move |seed| (visibility, seed)))
    {
        let interval = Duration::from_secs(2);
        let limit = Duration::from_secs(60);
        let profile =
            Profile::new("pause,kill".parse().unwrap(), interval, limit, DETECTOR, visibility).unwrap();
        let schedule = Schedule::draw(&profile, seed, &roster()).unwrap();
        let waiting: Vec<Event> = schedule
            .episodes()
            .iter()
            .filter_map(|episode| Some(episode.triggers.on.as_ref()?.event))
            .collect();
        let share = waiting.len() * 100 / schedule.episodes().len();
        assert!((5..60).contains(&share), "seed {seed}: {share} %");
        assert!(
            visibility == Visibility::WhiteBox
                || waiting.iter().all(|event| event.visibility() == Visibility::BlackBox),
            "seed {seed}"
        );
    }
}

#[test]
fn some_runs_hold_messages_or_a_node_back_while_primaries_are_deposed() {
    let staged = |seed: u64| {
        draw("partition,pause,kill,packet", 30, seed)
            .episodes()
            .iter()
            .find(|it| it.triggers.off.is_some())
            .cloned()
    };
    let staged: Vec<Episode> = (0..SEEDS).filter_map(staged).collect();
    let share = staged.len() * 100 / usize::try_from(SEEDS).unwrap();
    assert!((25..42).contains(&share), "{share} %");
    for fault in [Fault::Packet(PacketFault::Hold), Fault::Pause, Fault::Kill, Fault::Partition(Shape::One)] {
        assert!(staged.iter().any(|episode| episode.fault == fault), "{fault} never kept anything back");
    }
}

/// Chance combines these faults in thousands of simulated runs, but not in a few real ones.
#[test]
#[ignore = "long"]
fn every_real_run_with_kills_restarts_the_backups_and_then_the_primary_fails() {
    let ms = Duration::from_millis;
    let restarts = |nemeses: &str, limit_s: u64, visibility: Visibility, seed: u64| {
        let limit = Duration::from_secs(limit_s);
        let nemeses = nemeses.parse().expect("these nemeses exist");
        let profile = Profile::new(nemeses, Duration::from_secs(5), limit, DETECTOR, visibility);
        let schedule = Schedule::draw(&profile.expect("the times are within their bounds"), seed, &roster());
        let episodes = schedule.expect("the roster has replicas").episodes().to_vec();
        let backups = episodes.iter().filter(|it| it.target == Target::Backups);
        let is_followed = |restart: &&Episode| {
            let later = restart.until + DETECTOR..=restart.until + 2 * DETECTOR;
            let is_then = |at: Duration| (restart.from..restart.until).contains(&at) || later.contains(&at);
            let fails = |it: &&Episode| it.target == Target::Primaries && is_then(it.from);
            episodes.iter().filter(fails).any(|it| length(it) == 3 * DETECTOR)
        };
        assert!(backups.clone().all(|it| it.fault == Fault::Kill && ms(50) <= length(it)), "seed {seed}");
        backups.filter(is_followed).count()
    };
    for seed in 0..SEEDS {
        assert_eq!(restarts("partition,pause,kill", 30, Visibility::BlackBox, seed), 2, "seed {seed}");
        assert_eq!(restarts("kill", 10, Visibility::BlackBox, seed), 1, "seed {seed}");
        assert_eq!(restarts("kill-service,partition", 30, Visibility::BlackBox, seed), 0, "seed {seed}");
        assert_eq!(restarts("partition,pause,kill", 30, Visibility::WhiteBox, seed), 0, "seed {seed}");
    }
}

#[test]
fn messages_of_a_node_are_held_until_the_primarys_role_has_gone_round() {
    for (seed, name) in (0..SEEDS).zip(["round", "late-votes"].into_iter().cycle()) {
        let schedule = draw(name, 30, seed);
        let (holds, deposing): (Vec<&Episode>, Vec<&Episode>) =
            schedule.episodes().iter().partition(|it| it.fault == Fault::Packet(PacketFault::HoldKind));
        assert!(3 < holds.len(), "{schedule}");
        let mut ends = holds.iter().filter_map(|hold| hold.triggers.off.as_ref());
        assert!(ends.all(|off| off.spot == Spot::Target), "{schedule}");
        assert!(name == "round" || holds.iter().all(|hold| hold.triggers.off.is_some()), "{schedule}");
        assert!(5 < deposing.len() && deposing.iter().all(|it| it.target == Target::Primaries), "{schedule}");
    }
}

#[test]
fn the_node_that_two_majorities_have_in_common_is_killed_at_one_of_its_steps() {
    for seed in 0..SEEDS {
        let schedule = draw("common-node", 30, seed);
        let kills = schedule.episodes().iter().filter(|it| it.fault == Fault::Kill);
        for kill in kills.clone() {
            let Target::Named(nodes) = &kill.target else { panic!("{schedule}") };
            assert_eq!(kill.triggers.on.as_ref().map(|on| on.spot), Some(Spot::At(nodes[0])));
            let joins =
                |it: &&Episode| it.fault == Fault::Partition(Shape::Bridge) && it.target == kill.target;
            let mut cuts = schedule.episodes().iter().filter(joins);
            assert!(cuts.any(|cut| cut.from < kill.from && kill.until == cut.until), "{schedule}");
        }
        assert!(3 <= kills.count(), "{schedule}");
    }
}

#[test]
fn an_unreliable_network_has_all_its_faults_without_a_break() {
    for seed in 0..SEEDS {
        let schedule = draw("unreliable-network", 30, seed);
        for fault in [PacketFault::RareLoss, PacketFault::ShortDuplicate, PacketFault::ShortReorder] {
            let mut covered = Duration::from_secs(1);
            for episode in schedule.episodes().iter().filter(|it| it.fault == Fault::Packet(fault)) {
                assert_eq!((episode.from, &episode.target), (covered, &Target::All), "{schedule}");
                covered = episode.until;
            }
            assert_eq!(covered, Duration::from_secs(29), "{schedule}");
        }
    }
}

#[test]
fn quick_restarts_come_in_series_that_wait_for_the_same_event() {
    for seed in 0..SEEDS {
        let schedule = draw("quick-restarts", 30, seed);
        let awaited = |kill: &Episode| {
            let on = kill.triggers.on.clone().expect("it waits").decided(&["A", "B", "C"], kill.seed);
            (on.event, on.detail)
        };
        let series = &schedule.episodes()[..16];
        assert!(series.iter().all(|kill| awaited(kill) == awaited(&series[0])), "{schedule}");
        assert!(schedule.episodes().iter().all(|kill| length(kill) <= DETECTOR / 25), "{schedule}");
    }
}

#[test]
fn no_nemesis_draws_no_fault() {
    assert_eq!(draw("none", 30, 1), Schedule::default());
}

#[test]
fn faults_that_need_more_nodes_are_not_drawn_and_refused_when_named() {
    let two = Roster {
        replicas: vec![NodeId::replica(1), NodeId::replica(2)],
        reserve: vec![NodeId::replica(3)],
        services: Vec::new(),
        clients: "clients".parse().unwrap(),
        spares: 1,
        layout: Default::default(),
        runbook: Default::default(),
    };
    for seed in 0..SEEDS / 5 {
        for episode in Schedule::draw(&profile("all", 5, 30), seed, &two).unwrap().episodes() {
            assert_eq!(episode.fault.fits(&episode.target, &two), Ok(()));
        }
    }
    let refused = |name: &str| Schedule::draw(&profile(name, 5, 30), 1, &two).unwrap_err().to_string();
    assert_eq!(
        refused("primary-from-service"),
        "nemesis \"primary-from-service\" cannot affect this system: partition.primary-from-service needs 1 service; this system \
         has 0"
    );
    assert_eq!(
        refused("kill,bridge"),
        "nemesis \"bridge\" cannot affect this system: partition.bridge needs 3 nodes; this system has 2"
    );
    assert_eq!(
        refused("shrink"),
        "nemesis \"shrink\" cannot affect this system: membership.shrink needs 4 replicas; this system has 2"
    );
    let outside = |name: &str| {
        let interval = Duration::from_secs(5);
        let limit = Duration::from_secs(30);
        let profile =
            Profile::new(name.parse().unwrap(), interval, limit, DETECTOR, Visibility::BlackBox).unwrap();
        Schedule::draw(&profile, 1, &roster())
    };
    assert!(
        outside("packet")
            .unwrap()
            .episodes()
            .iter()
            .all(|episode| episode.visibility() == Visibility::BlackBox)
    );
    assert!(outside("hold").is_ok());
    assert!(outside("round").unwrap_err().to_string().ends_with("exists only in the simulated world"));
    let fixed = Roster { reserve: Vec::new(), ..two };
    assert_eq!(
        Schedule::draw(&profile("membership", 5, 30), 1, &fixed).unwrap_err().to_string(),
        "nemesis \"membership\" cannot affect this system: membership.replace needs 1 node in reserve; this system has 0"
    );
}

#[test]
fn a_profile_out_of_bounds_is_refused() {
    let refused = |interval_ms: u64, time_limit_ms: u64, detector_ms: u64| -> ProfileError {
        let ms = Duration::from_millis;
        Profile::new(
            "all".parse().unwrap(),
            ms(interval_ms),
            ms(time_limit_ms),
            ms(detector_ms),
            Visibility::WhiteBox,
        )
        .unwrap_err()
    };
    assert_eq!(
        refused(0, 30_000, 500).to_string(),
        "the nemesis interval is 0ns; it must be from 100ms to 604800s"
    );
    assert_eq!(
        refused(5_000, 200, 500).to_string(),
        "the time limit of a run with faults is 200ms; it must be from 1s to 604800s"
    );
    assert_eq!(
        refused(100, 86_400_000, 500).to_string(),
        "a nemesis interval of 100ms in a run of 86400s could mean more than 10000 faults"
    );
    assert!(matches!(refused(5_000, 30_000, 0), ProfileError::OutOfBounds { .. }));
    let none = Profile::new(
        "none".parse().unwrap(),
        Duration::ZERO,
        Duration::ZERO,
        Duration::ZERO,
        Visibility::BlackBox,
    );
    assert!(none.is_ok());
}

#[test]
#[ignore = "long"]
fn extreme_profiles_give_schedules_within_the_limits() {
    let ms = Duration::from_millis;
    let extremes =
        [(100, 25_000, 5), (100, 1_000, 60_000), (604_800_000, 604_800_000, 604_800_000), (5_000, 1_000, 5)];
    for (interval_ms, time_limit_ms, detector_ms) in extremes {
        let profile = Profile::new(
            "all,kill-all".parse().unwrap(),
            ms(interval_ms),
            ms(time_limit_ms),
            ms(detector_ms),
            Visibility::WhiteBox,
        )
        .unwrap();
        for seed in 0..20 {
            let schedule = Schedule::draw(&profile, seed, &roster()).unwrap();
            assert!(schedule.ends() < ms(time_limit_ms));
            assert_eq!(count_by_family(&schedule).len(), usual_families().len());
        }
    }
}

#[test]
fn a_nemesis_for_services_never_hits_a_replica() {
    for seed in 0..SEEDS {
        let schedule = draw("kill-service,partition", 30, seed);
        let mut kills =
            schedule.episodes().iter().filter(|episode| episode.fault.family() == FaultFamily::Kill);
        assert!(kills.all(|kill| kill.target == Target::Services), "seed {seed}: {schedule}");
    }
}

#[test]
fn packet_faults_that_came_later_are_drawn_in_real_runs_only_but_can_be_named_in_all() {
    let later = |episode: &Episode| {
        let faults = [PacketFault::Corrupt, PacketFault::Jitter, PacketFault::Flapping];
        faults.into_iter().any(|fault| episode.fault == Fault::Packet(fault))
    };
    let interval = Duration::from_secs(1);
    let limit = Duration::from_secs(30);
    let drawn = |name: &str, visibility: Visibility, seed: u64| {
        let profile = Profile::new(name.parse().unwrap(), interval, limit, DETECTOR, visibility).unwrap();
        Schedule::draw(&profile, seed, &roster()).unwrap().episodes().iter().any(later)
    };
    assert!((0..20).all(|seed| !drawn("packet", Visibility::WhiteBox, seed)));
    assert!((0..20).all(|seed| drawn("packet", Visibility::BlackBox, seed)));
    assert!(drawn("flapping", Visibility::WhiteBox, 1) && drawn("flapping", Visibility::BlackBox, 1));
}
