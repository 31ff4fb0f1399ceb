//! `tribunal crash`: tests a storage engine at every crash point.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use build_info::COMMIT;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use crash_test::{Finished, Settings};
use jiff::Timestamp;
use nemesis_policy::FileSystem;
use record::crash_test::{LineModel, Promise};
use record::exit_code::{VALID, worse};
use record::store::{Store, files};
use record::text::quantity::Count;
use report::progress_bar::ProgressMode;
use report::terminal::{print, print_exactly};
use strum::VariantNames;

use super::CliError;
use super::duration::parse;
use super::output::kind::Kind;
use super::output::next_steps;
use super::warning::no_effect;

/// The most checks at a time.
const JOBS_MAX: u64 = 1_024;

/// Options of `tribunal crash`.
#[derive(Debug, Args)]
#[command(
    after_help = "Commands run with /bin/sh in the current directory. {data} stands for the directory under test.\n\n\
    Example: tribunal crash --workload 'python3 fill.py {data}' --check 'python3 dump.py {data}'\n\n\
    More: tribunal help crash-testing"
)]
pub struct CrashArgs {
    /// The command that works in {data}. It prints a line after each commit, and flushes it
    #[arg(short, long, value_name = "COMMAND", help_heading = "What to test")]
    workload: String,
    /// The command that opens {data} after a power loss, and prints the lines that are there. Or it compares the data with the file
    /// {acknowledged} itself, and fails if they differ
    #[arg(short, long, value_name = "COMMAND", help_heading = "What to test")]
    check: String,
    /// A command that prepares {data}, without power losses
    #[arg(long, value_name = "COMMAND", help_heading = "What to test")]
    setup: Option<String>,
    /// A directory whose contents are copied to {data} first
    #[arg(long, value_name = "DIRECTORY", help_heading = "What to test")]
    initial: Option<PathBuf>,
    /// What must hold. opens: the check succeeds; durable: it also prints all that was acknowledged; exact: and nothing else but what was
    /// in flight [default: exact; durable if only the check prints lines; opens if neither does, or the check reads {acknowledged}]
    #[arg(long, value_parser = one_of::<Promise>(), help_heading = "What must hold")]
    promise: Option<Promise>,
    /// What the lines mean. set: each is an element; map: `KEY VALUE` sets a key and `KEY` deletes it; register: each replaces the last
    #[arg(long, default_value = "set", value_parser = one_of::<LineModel>(), help_heading = "What must hold")]
    lines: LineModel,
    /// Test all losses that POSIX allows, only those of ext4, XFS or btrfs, or with linux those of any of the three
    #[arg(long, default_value = "linux", value_parser = one_of::<FileSystem>(), help_heading = "Faults")]
    file_system: FileSystem,
    /// Also lose power at every crash point of the recovery
    #[arg(long, help_heading = "Faults")]
    crash_recovery: bool,
    /// How long to check states; if that is not enough for all, a sample is checked [default: 1m; up to 5m for a slow check; 10s after
    /// the last new failure]
    #[arg(long, value_parser = parse, help_heading = "Search")]
    budget: Option<Duration>,
    /// Stop at the first failure
    #[arg(long, help_heading = "Search")]
    fail_fast: bool,
    /// The time limit of one check [default: 20 times as long as without a crash, and at least 10s]
    #[arg(long, value_parser = parse, help_heading = "Search")]
    check_timeout: Option<Duration>,
    /// The time limit of the workload, and of the setup
    #[arg(long, default_value = "5m", value_parser = parse, help_heading = "Search")]
    workload_timeout: Duration,
    /// Number of checks at a time [default: the number of CPUs]
    #[arg(short, long, help_heading = "Search")]
    jobs: Option<Count<JOBS_MAX>>,
    /// Random seed of the sample [default: random, and printed]
    #[arg(long, help_heading = "Search")]
    seed: Option<u64>,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store", help_heading = "Output")]
    store: PathBuf,
    /// How progress is shown
    #[arg(long, value_enum, default_value = "auto", help_heading = "Output")]
    progress: ProgressMode,
    /// Print the results as one JSON document
    #[arg(long, help_heading = "Output")]
    json: bool,
    /// Also write a JUnit report to this file
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    junit: Option<PathBuf>,
}

impl CrashArgs {
    /// Runs the crash test, and returns the exit code of its verdict.
    pub fn execute(self) -> Result<u8, CliError> {
        let settings = self.settings();
        settings.validate().map_err(CliError::arguments)?;
        files::check_store(&self.store).map_err(CliError::arguments)?;
        if let Some(junit) = &self.junit {
            Kind::JUnit.check(junit)?;
        }
        if self.promise == Some(Promise::Opens) && self.lines != LineModel::Set {
            no_effect("lines", "with --promise opens");
        }
        let progress = match self.progress {
            ProgressMode::Auto if self.json => ProgressMode::None,
            mode => mode,
        };
        let Finished { directory, results } = crash_test::run(&settings, &Store::at(&self.store), progress)?;
        if self.json {
            print_exactly(&results.json()?)?;
        } else {
            print(&report::crash_test::summary(&results, directory.path()))?;
        }
        let Some(junit) = &self.junit else { return Ok(results.exit_code()) };
        let written = files::write(junit, crash_test::junit(&results));
        let code = written.map_or_else(|error| CliError::from(error).report(), |()| VALID);
        Ok(worse(results.exit_code(), code))
    }

    fn settings(&self) -> Settings {
        let seed =
            self.seed.unwrap_or_else(|| u64::from(Timestamp::now().subsec_nanosecond().unsigned_abs()));
        let cpus = || std::thread::available_parallelism().map_or(1, usize::from);
        Settings {
            initial: self.initial.clone(),
            setup: self.setup.clone(),
            workload: self.workload.clone(),
            check: self.check.clone(),
            promise: self.promise,
            lines: self.lines,
            file_system: self.file_system,
            crash_recovery: self.crash_recovery,
            budget: self.budget,
            fail_fast: self.fail_fast,
            workload_timeout: self.workload_timeout,
            check_timeout: self.check_timeout,
            jobs: self.jobs.map_or_else(cpus, Count::size),
            seed,
            again: next_steps::same_with_seed(seed),
            commit: COMMIT.to_owned(),
        }
    }
}

/// Parses the name of a variant, and lists the names in the help.
fn one_of<T>() -> impl TypedValueParser<Value = T>
where
    T: VariantNames + FromStr<Err = strum::ParseError> + Clone + Send + Sync + 'static,
{
    PossibleValuesParser::new(T::VARIANTS).try_map(|name| name.parse::<T>())
}
