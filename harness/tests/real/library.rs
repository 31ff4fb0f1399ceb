//! A program that is not `tribunal` makes runs in both worlds through the library. This binary is such a program.

use std::process::ExitCode;
use std::time::Duration;

use engine::config::test::WorldKind;
use engine::workload::Workload;
use engine::{Case, Test};
use nemesis_policy::Schedule;
use record::results::{Cause, VerdictKind};
use record::store::Store;
use trials::RunOptions;

use super::runner::{self, this_binary};

/// The first argument that selects [`main`].
pub(crate) const ROLE: &str = "library";

pub(crate) const TESTS: &[runner::Test] =
    &[runner::Test::short("a_program_makes_runs_in_both_worlds_through_the_library", || {
        assert!(this_binary().arg(ROLE).status().is_ok_and(|status| status.success()));
    })];

pub(crate) fn main() -> ExitCode {
    let store = tempfile::tempdir().expect("there is room for temporary files");
    for world in [WorldKind::Sim, WorldKind::Real] {
        let test = Test::new(
            trials::Registry::builtin().look_up(&"pb".into()).expect("it is one of ours"),
            Workload::Append,
            world,
        );
        let test = Test { time_limit: Duration::from_secs(1), ..test };
        let case = Case { test, schedule: Schedule::default() };
        let run = trials::run(&case, &Store::at(store.path()), RunOptions::SILENT).expect("it is kept");
        let was_slow = world == WorldKind::Real
            && matches!(run.results.cause, Some(Cause::Vacuous | Cause::BusyMachine));
        assert!(run.results.verdict == VerdictKind::Valid || was_slow, "{:?}", run.results.reason);
        assert!(run.results.world == world.name() && run.folder.report().is_file());
    }
    ExitCode::SUCCESS
}
