//! Cases are read back as they were written, and errors in them are refused.

use std::fs;
use std::time::Duration;

use engine::config::test::WorldKind;
use engine::workload::Workload;
use engine::{Case, Test};
use jiff::Timestamp;
use nemesis_policy::{Schedule, Selection};
use record::store::{RunDirectory, Store};
use record::text::quantity::{Count, Rate};
use trials::Registry;

fn case() -> Case {
    let system = tribunal::registry().look_up(&"pb".into()).expect("pb is a system");
    let test = Test {
        nemesis: "partition,kill".parse().expect("they are nemeses"),
        flaw: Some("vs-volatile".to_owned()),
        nodes: Count::new(5),
        rate: Rate::new(123.5),
        time_limit: Duration::from_millis(7_250),
        nemesis_interval: Duration::from_millis(500),
        seed: u64::from(u32::MAX) + 7,
        commit: build_info::COMMIT.to_owned(),
        ..Test::new(system, Workload::Append, WorldKind::Real)
    };
    Case { test, schedule: Schedule::default() }
}

fn store() -> (tempfile::TempDir, Store) {
    let directory = tempfile::tempdir().expect("there is room for temporary files");
    let store = Store::at(directory.path().join("store"));
    (directory, store)
}

#[test]
fn a_case_is_read_back_as_it_was_written() {
    let (_directory, store) = store();
    let mut bare = case();
    (bare.test.flaw, bare.test.nemesis, bare.test.seed) = (None, Selection::default(), 1);
    for case in [case(), bare] {
        assert_eq!(
            Case::load(&case.create_in(&store).unwrap(), &Registry::builtin()).expect("it was just written"),
            case
        );
    }
}

/// Replaces a line of test.toml, and returns the error for the case.
fn refused(line: &str, by: &str) -> String {
    let (_directory, store) = store();
    let run = case().create_in(&store).expect("the store can be written");
    let text = fs::read_to_string(run.test()).expect("it was just written");
    assert!(text.contains(line), "{line:?} is not in {text}");
    fs::write(run.test(), text.replace(line, by)).expect("the directory can be written");
    let sentence = Case::load(&run, &Registry::builtin()).expect_err(by).to_string();
    assert_eq!(sentence.lines().count(), 1, "{sentence}");
    assert!(sentence.contains("test.toml"), "{sentence}");
    sentence
}

#[test]
fn a_mistake_in_a_test_is_refused_with_its_file_and_line() {
    for (line, by) in [
        ("nodes = 5", "nodes = 0"),
        ("nodes = 5", "nodes = 51"),
        ("concurrency = 6", "concurrency = 0"),
        ("concurrency = 6", "concurrency = 1000000000"),
        ("rate = 123.5", "rate = 0"),
        ("rate = 123.5", "rate = nan"),
        ("keys = 5", "keys = 0"),
        ("keys = 5", "keys = -3"),
        ("ops-per-key = 200", "ops-per-key = 0"),
        ("time-limit-s = 7.25", "time-limit-s = -1"),
        ("time-limit-s = 7.25", "time-limit-s = 0"),
        ("nemesis-interval-s = 0.5", "nemesis-interval-s = inf"),
        ("recovery-s = 10.0", "recovery-s = 1e99"),
        ("workload = \"append\"", "workload = \"apend\""),
        ("system = \"pb\"", "system = \"pbb\""),
        ("world = \"real\"", "world = \"moon\""),
        ("keys = 5", "keys = 5\nmood = \"bad\""),
    ] {
        let sentence = refused(line, by);
        let error = by.lines().last().expect("there is a line");
        assert!(sentence.contains(&format!(": {error}: ")), "{error:?} is not in {sentence:?}");
    }
    assert!(refused("flaw = \"vs-volatile\"", "flaw = \"vs-volatil\"").contains("did you mean"));
    assert!(refused("flaw = \"vs-volatile\"", "reads = \"lease\"").contains("has no read modes"));
    assert!(refused("nodes = 5", "nodes = 5\nreserve = 1000000000").contains("in reserve"));
}

#[test]
fn latest_points_to_the_last_run_of_its_kind_and_of_all() {
    let (_directory, store) = store();
    let test = case().test;
    let other = Test { workload: Workload::Register, nemesis: Selection::default(), ..test.clone() };
    let begin = Timestamp::now();
    let later = begin + Duration::from_secs(1);
    let first = store.create(&test.name(), test.seed, begin).expect("the store can be written");
    let second = store.create(&test.name(), test.seed, later).expect("the store can be written");
    let third = store.create(&other.name(), other.seed, later).expect("the store can be written");
    let leads_to = |directory: &RunDirectory, up: usize| {
        let home = directory.path().ancestors().nth(up).expect("a run is in the store");
        home.join("latest").canonicalize().expect("the link leads somewhere")
    };
    assert_ne!(first.path(), second.path());
    assert_eq!(leads_to(&first, 1), second.path());
    assert_eq!(leads_to(&third, 1), third.path());
    assert_eq!(leads_to(&first, 2), third.path());
}

#[test]
fn a_store_can_be_moved() {
    let (directory, store) = store();
    let run = case().create_in(&store).expect("the store can be written");
    let moved = directory.path().join("elsewhere");
    fs::rename(directory.path().join("store"), &moved).expect("it can be renamed");
    for latest in [moved.join("latest"), moved.join(case().test.name()).join("latest")] {
        assert!(latest.join("test.toml").is_file(), "{} leads nowhere", latest.display());
    }
    let name = run.name();
    assert!(Store::at(&moved).find(name.to_str().expect("a plain name")).is_some());
}

#[test]
fn a_run_is_found_by_its_directory_its_name_and_as_the_latest() {
    let (_directory, store) = store();
    let run = case().create_in(&store).expect("the store can be written");
    let whole = run.path().to_str().expect("a temporary directory has a plain name").to_owned();
    let last = run.path().file_name().and_then(|name| name.to_str()).expect("a plain name");
    let name = format!("{}/{last}", case().test.name());
    for message in [whole.as_str(), name.as_str(), "latest"] {
        let found = store.find(message).unwrap_or_else(|| panic!("{message} was not found"));
        assert_eq!(found.path().canonicalize().expect("it exists"), run.path(), "{message}");
    }
    assert!(store.find("earliest").is_none());
}
