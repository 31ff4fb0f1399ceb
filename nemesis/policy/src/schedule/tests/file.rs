//! Schedule files: a written schedule is read back, and errors name file, line and fault.

use std::time::Duration;

use proptest::prelude::{Just, Strategy, any, prop, prop_assert_eq, prop_oneof, proptest};
use proptest::sample::select;

use super::{draw, roster};
use crate::episode::{Episode, FaultId, Triggers};
use crate::fault::{Fault, Shape};
use crate::schedule::ScheduleFile;
use crate::schedule::{Branch, Interruption, Schedule};
use crate::target::Target;
use crate::trigger::Trigger;
use crate::{Branching, FileSystem, Pacing, StatedChoices};

/// The guide shows a schedule file. It must be correct.
const GUIDE: &str = include_str!("../../../../../docs/reference/nemesis.md");

fn parse(text: &str) -> Result<Schedule, String> {
    ScheduleFile::parse("faults.toml", text, &roster())
        .map(|file| file.schedule)
        .map_err(|error| error.to_string())
}

/// A correct file with one fault, in which `line` replaces the line of the same field, or is added.
fn with(line: &str) -> String {
    let field = line.split(' ').next().unwrap();
    let right = ["id = 1", "from = \"1s\"", "until = \"2s\"", "fault = \"pause\"", "target = \"one\""];
    let kept = right.into_iter().filter(|right| right.split(' ').next() != Some(field));
    let lines: Vec<&str> = ["[[fault]]"].into_iter().chain(kept).chain([line]).collect();
    lines.join("\n")
}

fn check_refused(text: &str, expected: &str) {
    assert_eq!(parse(text).unwrap_err(), expected, "of {text}");
}

fn any_target() -> impl Strategy<Value = Target> {
    let named = prop::sample::subsequence(roster().members(), 1..=3).prop_shuffle().prop_map(Target::Named);
    let word = select(vec![
        Target::One,
        Target::Minority,
        Target::Majority,
        Target::MinorityThird,
        Target::Primaries,
        Target::Backups,
        Target::All,
        Target::Services,
    ]);
    prop_oneof![named, word]
}

fn any_triggers() -> impl Strategy<Value = Triggers> {
    let texts =
        vec!["new-primary", "3 acknowledgement", "before-send Forward", "after-write at n2", "log a: b"];
    let trigger = || prop::option::of(select(texts.clone()).prop_map(|text| text.parse().unwrap()));
    (trigger(), trigger(), prop::option::of(1..60_000_u64)).prop_map(
        |(on, off, lasts_ms): (Option<Trigger>, _, _)| {
            let lasts = if on.is_some() { lasts_ms.map(Duration::from_millis) } else { None };
            Triggers { on, lasts, off }
        },
    )
}

fn any_episode() -> impl Strategy<Value = Episode> {
    let from_ns = 0..600_000_000_000_u64;
    let length_ns = 1..60_000_000_000_u64;
    let seed = any::<u64>().prop_map(|seed| seed >> 1);
    let fits = |fault: &Fault| fault.fits(&fault.target_default(), &roster()).is_ok();
    let faults: Vec<Fault> = Fault::all().into_iter().filter(fits).collect();
    (select(faults), any_target(), from_ns, length_ns, seed, any_triggers()).prop_map(
        |(fault, target, from_ns, length_ns, seed, triggers)| {
            let from = Duration::from_nanos(from_ns);
            let until = from + Duration::from_nanos(length_ns);
            let episode = Episode { id: FaultId(1), from, until, fault, target, seed, triggers };
            match Schedule::new(vec![episode.clone()], &roster()) {
                Ok(_) => episode,
                Err(_) => Episode { target: fault.target_default(), ..episode },
            }
        },
    )
}

fn any_schedule() -> impl Strategy<Value = Schedule> {
    let numbered = |mut episodes: Vec<Episode>| {
        for (number, episode) in (1..).zip(&mut episodes) {
            episode.id = FaultId(number);
        }
        Schedule::new(episodes, &roster()).unwrap()
    };
    prop_oneof![Just(Vec::new()), prop::collection::vec(any_episode(), 0..20)].prop_map(numbered)
}

proptest! {
    #[test]
    #[ignore = "long"]
    fn a_schedule_is_read_back_as_it_was_written(schedule in any_schedule()) {
        prop_assert_eq!(parse(&schedule.to_string()), Ok(schedule));
    }

    #[test]
    fn no_text_makes_the_reader_panic(text in any::<String>()) {
        let _ = parse(&text);
    }

    #[test]
    #[ignore = "long"]
    fn no_damage_to_a_file_makes_the_reader_panic(seed in 0_u64..1_000, at in any::<prop::sample::Index>(), with in any::<char>()) {
        let mut text: Vec<char> = draw("all", 10, seed).to_string().chars().collect();
        let at = at.index(text.len());
        text[at] = with;
        let _ = parse(&text.into_iter().collect::<String>());
    }
}

#[test]
#[ignore = "long"]
fn random_schedules_are_read_back() {
    for seed in 0..100 {
        let schedule = draw("all,kill-all", 30, seed);
        assert_eq!(parse(&schedule.to_string()), Ok(schedule));
    }
}

#[test]
fn a_file_looks_like_this() {
    let episode = |id, from_ms, until_ms, fault, target| Episode {
        id: FaultId(id),
        from: Duration::from_millis(from_ms),
        until: Duration::from_millis(until_ms),
        fault,
        target,
        seed: 11,
        triggers: Triggers::default(),
    };
    let named = Target::Named(vec!["n1".parse().unwrap(), "vs".parse().unwrap()]);
    let episodes = vec![
        episode(2, 5_000, 5_350, Fault::Kill, Target::Services),
        episode(1, 1_250, 4_750, Fault::Partition(Shape::Majority), named),
    ];
    let expected = r#"# The faults of one run. Times are counted from the start of the load.
# `target` is resolved when the fault begins; `seed` decides random choices, such as which node `one` is.
# Run exactly this with: tribunal run --schedule FILE

format = 4

[[fault]]
id = 1
from = "1.25s"
until = "4.75s"
fault = "partition.majority"
target = ["n1", "vs"]
seed = 11

[[fault]]
id = 2
from = "5s"
until = "5.35s"
fault = "kill"
target = "services"
seed = 11
"#;
    assert_eq!(Schedule::new(episodes, &roster()).unwrap().to_string(), expected);
}

#[test]
fn fields_that_are_left_out_have_defaults() {
    let schedule = parse("[[fault]]\nfrom = \"1s\"\nuntil = \"2s\"\nfault = \"bridge\"\n").unwrap();
    let [episode] = schedule.episodes() else { panic!("one fault") };
    assert_eq!((episode.id, episode.seed, &episode.target), (FaultId(1), 1, &Target::One));
    assert_eq!(parse(""), Ok(Schedule::default()));
}

#[test]
fn a_file_may_state_the_choices_of_its_run() {
    let keys = "file-system = 'xfs'\nbranching = 'any-moment'\nstart = 7\noutage = 2\nload = 'sparse'\n";
    let file =
        ScheduleFile::parse("faults.toml", &format!("reactive = 'outage'\n{keys}"), &roster()).unwrap();
    let expected = StatedChoices {
        file_system: Some(FileSystem::Xfs),
        start: Some(7),
        load: Some(Pacing::Sparse),
        outage: Some(2),
        branching: Some(Branching::AnyMoment),
        without: None,
    };
    assert_eq!(file.choices, expected);
    let error = ScheduleFile::parse("faults.toml", keys, &roster()).unwrap_err();
    assert_eq!(error.to_string(), "faults.toml, line 2: `branching` needs `reactive`");
}

#[test]
fn kill_means_what_it_meant_when_the_file_was_written() {
    let check = |begin: &str, expected: Fault| {
        let schedule = parse(&format!("{begin}\n{}", with("fault = \"kill\""))).unwrap();
        assert_eq!(schedule.episodes()[0].fault, expected, "{begin}");
    };
    check("format = 1", Fault::KillExpendable);
    check("format = 2", Fault::Kill);
    check("", Fault::Kill);
    let youngest = "# The faults of one run. Times are counted from the start of the load.\n\nformat = 1";
    check(youngest, Fault::Kill);
    let event = parse(&format!("format = 1\n{}\non = \"new-primary\"", with("fault = \"kill\""))).unwrap();
    assert_eq!(event.episodes()[0].fault, Fault::Kill, "events are younger");
}

#[test]
fn a_target_may_be_a_single_node() {
    let schedule = parse(&with("target = \"n2\"")).unwrap();
    assert_eq!(schedule.episodes()[0].target, Target::Named(vec!["n2".parse().unwrap()]));
}

#[test]
fn errors_name_file_line_and_fault() {
    check_refused(
        &with("from = \"soon\""),
        "faults.toml, line 1, fault 1: `from`: \"soon\" is not a time; a time is a number and its unit, such as \"4.25s\" or \
         \"250ms\"",
    );
    check_refused(
        &with("until = \"0.5s\""),
        "faults.toml, line 1, fault 1: it ends at 500ms, which is not after its beginning at 1s",
    );
    check_refused(
        &with("until = \"1s\""),
        "faults.toml, line 1, fault 1: it ends at 1s, which is not after its beginning at 1s",
    );
    check_refused(
        &with("until = \"200h\""),
        "faults.toml, line 1, fault 1: it ends at 720000s; the latest possible end is 604800s",
    );
    check_refused(
        &with("target = \"primarys\""),
        "faults.toml, line 1, fault 1: unknown target \"primarys\", did you mean \"primaries\"? (known: one, minority, \
         majority, minority-third, primaries, backups, all, services, clients, that-node, n1, n2, n3, n4, n5, vs)",
    );
    check_refused(
        &with("target = [\"n1\", \"n6\"]"),
        "faults.toml, line 1, fault 1: unknown node \"n6\", did you mean \"n5\"? (known: n1, n2, n3, n4, n5, vs)",
    );
    check_refused(
        &with("target = [\"n1\", \"n1\"]"),
        "faults.toml, line 1, fault 1: its target names a node twice",
    );
    check_refused(&with("target = []"), "faults.toml, line 1, fault 1: no node was named");
    check_refused(
        &with("fault = \"pase\""),
        "faults.toml, line 1, fault 1: unknown fault \"pase\", did you mean \"pause\"? (known: partition.one, \
         partition.majority, partition.minority-third, partition.majorities-ring, partition.bridge, partition.one-way-in, \
         partition.one-way-out, partition.single-link, partition.client-to-node, partition.primary-from-service, \
         partition.primaries, pause, pause.one, freeze, kill, kill.one, kill-expendable, kill-last-copy, kill-all, stop, packet.loss, packet.delay, packet.duplicate, \
         packet.reorder, packet.hold, packet.hold-kind, packet.reply-loss, packet.slow, packet.corrupt, packet.jitter, packet.flapping, packet.latency, packet.hold-in, packet.hold-link, packet.rare-loss, packet.short-duplicate, packet.short-reorder, packet.long-tail, membership.grow, \
         membership.shrink, membership.replace, membership.wipe, membership.move, power, disk.slow-sync, disk.stalled-sync, disk.failed-sync, disk.disk-full, disk.read-only, disk.lying-sync, disk.flipped-bits, disk.old-state, disk.truncation, disk.bit-rot, \
         clock.skew, clock.jump, clock.strobe, clock.drift, resource.cpu, resource.memory, resource.descriptors, action, upgrade.rolling, upgrade.all-at-once, upgrade.downgrade, stall, \
         connection.reset, connection.partial-reply, connection.silence, connection.hold-connection, new-address)",
    );
    check_refused(
        &with("fault = \"kill-all\""),
        "faults.toml, line 1, fault 1: kill-all takes the target all, not one",
    );
    check_refused(
        &with("fault = \"bridge\"").replace("\"one\"", "[\"n1\", \"n2\"]"),
        "faults.toml, line 1, fault 1: partition.bridge takes a list of nodes no longer than 1; this one has 2",
    );
    check_refused(
        &with("fault = \"one-way-in\"").replace("\"one\"", "[\"n1\", \"n2\", \"n3\", \"vs\"]"),
        "faults.toml, line 1, fault 1: n1, n2, n3, vs were named: this cuts no link",
    );
}

#[test]
fn a_fault_may_wait_for_an_event() {
    let schedule =
        parse(&with("on = \"new-primary\"\nlasts = \"300ms\"").replace("\"one\"", "\"that-node\"")).unwrap();
    let episode = &schedule.episodes()[0];
    assert_eq!(
        (&episode.target, episode.triggers.lasts),
        (&Target::ThatNode, Some(Duration::from_millis(300)))
    );
    check_refused(
        &with("target = \"that-node\""),
        "faults.toml, line 1, fault 1: the target that-node needs an event: `on`",
    );
    check_refused(
        &with("on = \"new-primary at n9\""),
        "faults.toml, line 1, fault 1: n9 is not one of n1, n2, n3, n4, n5, vs",
    );
    check_refused(
        &with("on = \"new-primary at target\""),
        "faults.toml, line 1, fault 1: before it begins, a fault has no target: `on` needs the name of a node",
    );
    check_refused(
        &with("on = \"log\""),
        "faults.toml, line 1, fault 1: `on`: the event log needs a string, as in \"log became leader\"",
    );
}

/// When the faults of `text` begin and end, in milliseconds, with their ids and seeds.
fn times_ms(text: &str) -> Vec<(u128, u128, u64, u64)> {
    let schedule = parse(text).unwrap();
    let times = |it: &Episode| (it.from.as_millis(), it.until.as_millis(), it.id.0, it.seed);
    schedule.episodes().iter().map(times).collect()
}

#[test]
fn a_repeated_fault_begins_again_until_its_time_is_over() {
    let half = with("every = \"400ms\"");
    assert_eq!(times_ms(&half), [(1_000, 1_200, 1, 1), (1_400, 1_600, 2, 1_001), (1_800, 2_000, 3, 2_001)]);
    let longer = with("every = \"400ms\"\nlasts = \"0.3s\"");
    assert_eq!(times_ms(&longer)[2], (1_800, 2_000, 3, 2_001));
}

#[test]
fn repetitions_get_the_ids_that_the_file_leaves_free() {
    let text = format!("{}\n{}", with("every = \"0.5s\""), with("id = 2"));
    let ids: Vec<u64> = times_ms(&text).iter().map(|(_, _, id, _)| *id).collect();
    assert_eq!(ids, [1, 2, 3]);
}

#[test]
fn a_repeated_fault_can_wait_for_an_event_each_time() {
    let schedule = parse(&with("every = \"0.5s\"\non = \"new-primary\"\nlasts = \"100ms\"")).unwrap();
    let [first, second] = schedule.episodes() else { panic!("two faults: {schedule}") };
    assert_eq!((first.from, first.until), (Duration::from_secs(1), second.from));
    assert_eq!(second.triggers.lasts, Some(Duration::from_millis(100)));
}

#[test]
fn a_schedule_with_repeated_faults_is_read_back_without_them() {
    let schedule = parse(&with("every = \"0.3s\"").replace("\"pause\"", "\"kill.one\"")).unwrap();
    assert!(!schedule.to_string().contains("every"));
    assert_eq!(parse(&schedule.to_string()), Ok(schedule));
}

#[test]
fn a_repetition_without_sense_is_refused() {
    let check = |lines: &str, problem: &str| {
        check_refused(&with(lines), &format!("faults.toml, line 1, fault 1: {problem}"));
    };
    check("every = \"0s\"", "a repeated fault must last longer than 0s");
    check("every = \"0.2s\"\nlasts = \"0.3s\"", "it lasts 300ms, but is repeated every 200ms");
    check("every = \"1s\"", "it has 1s, too little to be repeated every 1s");
    check("every = \"10us\"", "a schedule has at most 10000 faults");
    check("lasts = \"0.2s\"", "`lasts` needs `on` or `every`");
    check(
        "every = \"often\"",
        "`every`: \"often\" is not a time; a time is a number and its unit, such as \"4.25s\" or \"250ms\"",
    );
    let backwards = with("every = \"0.1s\"").replace("\"2s\"", "\"0.5s\"");
    check_refused(
        &backwards,
        "faults.toml, line 1, fault 1: it ends at 500ms, which is not after its beginning at 1s",
    );
}

#[test]
fn the_second_of_two_equal_ids_is_refused() {
    let text = format!("# two\n{}\n\n{}", with("id = 7"), with("id = 7"));
    check_refused(&text, "faults.toml, line 9, fault 7: another fault has the same id");
}

#[test]
fn syntax_errors_name_the_line() {
    check_refused(
        "format = 5",
        "faults.toml, line 1: it has format 5, written by a newer tribunal; this one reads formats up to 4",
    );
    check_refused(
        &with("from = 5"),
        "faults.toml, line 6: a time is a string with a unit, such as \"4.25s\"",
    );
    check_refused(
        &with("target = 5"),
        "faults.toml, line 6: a target is a word such as \"primaries\" or a list of nodes such as [\"n1\", \"n2\"]",
    );
    check_refused(
        &with("wen = 5"),
        "faults.toml, line 7: unknown field `wen`, expected one of `id`, `from`, `until`, `fault`, `target`, `primary`, `seed`, `every`, `on`, `lasts`, `off`",
    );
    check_refused("[[fault]]\nid = 1", "faults.toml, line 1: missing field `from`");
    check_refused("[[fault]\n", "faults.toml, line 1: unclosed array table, expected `]`");
}

#[test]
fn the_guide_names_every_nemesis() {
    for nemesis in crate::profile::catalogue() {
        assert!(GUIDE.contains(&format!("`{}`", nemesis.name)), "the guide does not name {}", nemesis.name);
    }
}

#[test]
fn reactive_nemeses_and_roles_are_read_back_and_their_mistakes_are_named() {
    let parse = |text: &str| {
        ScheduleFile::parse("f", text, &roster()).map(|file| file.schedule).map_err(|error| error.to_string())
    };
    let kill = "[[fault]]\nfrom = '1s'\nuntil = '2s'\nfault = 'kill'\n";
    for text in ["reactive = 'kill,power'".to_owned(), format!("{kill}target = ['n1', 'n2']\nprimary = 'n2'")]
    {
        let schedule = parse(&text).unwrap();
        assert_eq!(parse(&schedule.to_string()), Ok(schedule));
    }
    assert!(parse("reactive = 'power'").unwrap().needs_disks());
    for (text, problem) in [
        (format!("reactive = 'kill'\n{kill}"), "a file has either this or faults"),
        ("reactive = 'turns'".to_owned(), "not all of turns can draw"),
        (format!("{kill}target = 'one'\nprimary = 'n2'"), "`primary` needs a list of nodes"),
        (format!("{kill}target = ['n1']\nprimary = 'n9'"), "unknown node \"n9\""),
    ] {
        assert!(parse(&text).unwrap_err().contains(problem), "{text}");
    }
}

#[test]
fn branches_are_read_back_and_replace_the_later_ones() {
    let at = Duration::from_nanos;
    let ends = [(FaultId(1), at(7_000_000_001))].into();
    let future = Branch::without_new_faults(at(2_000_000_003), 9, ends, at(8_000_000_000));
    for trunk in [parse(&with("id = 1")).unwrap(), parse("reactive = 'kill'").unwrap()] {
        let interrupted =
            trunk.clone().with_branch(Branch::interrupting(at(1_000_000_007), Interruption::Power));
        let both = interrupted.with_branch(future.clone());
        assert_eq!(both.branches().len(), 2);
        assert_eq!(parse(&both.to_string()), Ok(both.clone()));
        let earlier = Branch::interrupting(at(5), Interruption::Stall);
        let retimed = both.clone().with_branch(Branch::with_new_timing(at(5), 7, at(9_000_000_000)));
        assert_eq!(retimed.branches()[1..], *both.branches());
        let [from, to] = ["n1", "n2"].map(|name| name.parse().expect("it is the name of a node"));
        let link = crate::Link { from, to };
        let delayed =
            retimed.clone().with_branch(Branch::delaying(link, at(1_000_000_001)..at(3_000_000_000)));
        assert_eq!(delayed.branches()[1..], *retimed.branches());
        assert_eq!(parse(&delayed.to_string()), Ok(delayed));
        assert_eq!(parse(&retimed.to_string()), Ok(retimed));
        assert_eq!(both.with_branch(earlier.clone()).branches(), [earlier]);
    }
}

#[test]
fn a_wrong_branch_is_refused_with_its_line() {
    let check = |fields: &str, problem: &str| {
        let text = format!("[[branch]]\nat = '1s'\ninterrupt = 'kill'\n[[branch]]\n{fields}");
        check_refused(&text, &format!("faults.toml, line 4: `branch`: {problem}"));
    };
    check("at = '2s'\ninterrupt = 'reboot'", "\"reboot\" is not kill, power, stall or stall-thread");
    check("at = '2s'\nseed = 1", "it needs either `interrupt`, or `seed` and `until`");
    check("at = '2s'\nseed = 1\nuntil = '3s'\nends.first = '3s'", "\"first\" is not the id of a fault");
    let delay = "delay = { sender = 'n1', receiver = 'n9', from = '2s', until = '3s' }";
    check(&format!("at = '2s'\n{delay}"), "n9 is not a node of the cluster");
    check(&format!("at = '2s'\nseed = 1\n{delay}"), "with `delay`, its only other key is `at`");
    check("at = '1s'\ninterrupt = 'kill'", "it must be later than the one before it");
}
