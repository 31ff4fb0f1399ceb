//! Fixtures for the unit tests of several modules.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use contract::System;
use contract::observations::Starvation;
use contract::user_file::ManifestError;
use foreign::{ExternalSystem, Package};
use histories::history::Time;
use histories::{Function, History, Outcome};
use nemesis_policy::UnknownName;
use replication::NodeId;
use serde_json::Value;

use crate::config::test::{SystemError, SystemUnderTest, Test, WorldKind};
use crate::judge::run_log::SystemFacts;
use crate::workload::Workload;
use crate::{SystemLookup, SystemName};

/// A millisecond in the unit of histories.
pub(crate) const MS: u64 = 1_000_000;

/// An operation of a history: its call and its end in milliseconds, process, function, key, argument and outcome.
pub(crate) type Row<'a> = ([u64; 2], u64, Function, &'a str, Value, Outcome);

/// The built-in systems, and manifests.
pub(crate) struct BuiltinSystems;

impl SystemLookup for BuiltinSystems {
    fn look_up(&self, name: &SystemName) -> Result<SystemUnderTest, SystemError> {
        if let Some(path) = name.manifest() {
            return Ok(of_manifest(path)?);
        }
        let system = adapters::builtin_systems().into_iter().find(|system| system.name() == name.as_str());
        let system: Box<dyn System> =
            system.ok_or_else(|| UnknownName::new("system", name.as_str(), [""; 0]))?;
        Ok(Arc::<dyn System>::from(system).into())
    }

    fn commit(&self) -> &str {
        "this"
    }
}

pub(crate) fn of_manifest(path: &Path) -> Result<SystemUnderTest, ManifestError> {
    Ok(SystemUnderTest::of(ExternalSystem::new(Package::load(path)?)))
}

pub(crate) fn builtin(name: &str) -> SystemUnderTest {
    BuiltinSystems.look_up(&name.into()).expect("it is built in")
}

/// A real run of `system` with the workload append.
pub(crate) fn test(system: &str) -> Test {
    Test::new(builtin(system), Workload::Append, WorldKind::Real)
}

/// A real run of an external system of three nodes, with two actions and changing members. It needs no installed program.
pub(crate) fn external() -> Test {
    let manifest = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/src/fixtures/store.toml"));
    Test::new(of_manifest(manifest).expect("it is well-formed"), Workload::Append, WorldKind::Real)
}

/// A real run of `system`, as the judge sees it.
pub(crate) fn judged(system: &str) -> Test<SystemFacts> {
    let test = test(system);
    let facts = SystemFacts::of(&test);
    test.with(facts, None)
}

pub(crate) fn history<'a>(rows: impl IntoIterator<Item = Row<'a>>) -> History {
    let rows: Vec<Row<'_>> = rows.into_iter().collect();
    let mut edges: Vec<_> =
        rows.iter().flat_map(|row| [(row.0[0], true, row), (row.0[1], false, row)]).collect();
    edges.sort_by_key(|(ms, is_call, _)| (*ms, *is_call));
    let mut builder = History::builder();
    for (ms, is_call, (_, process, f, key, argument, outcome)) in edges {
        if is_call {
            builder.invoke_with(Time(ms * MS), *process, *f, key, argument.clone()).expect("it is free");
        } else {
            builder.complete_with(Time(ms * MS), *process, outcome.clone()).expect("it is busy");
        }
    }
    builder.finish()
}

pub(crate) fn timeout() -> Outcome {
    Outcome::Info { error: "timeout".to_owned() }
}

pub(crate) fn failure(error: &str) -> Outcome {
    Outcome::Fail { error: error.to_owned(), saw: None }
}

/// n1 waits for a CPU during this `second`.
pub(crate) fn starvation(second: u64, waited_ms: u64) -> Starvation {
    let [from, to] = [second, second + 1].map(Duration::from_secs);
    Starvation { node: NodeId::replica(1), from, to, waited: Duration::from_millis(waited_ms) }
}
