//! Measures how long a series of simulated runs needs for a bug, on all CPUs. A case names no fault, only families.
//! Without hints, `tribunal search` gets nothing but the system.

use std::collections::BTreeSet;
use std::error::Error;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{fs, thread};

use buggy_raft::Bug;
use campaign::CampaignDirectory;
use campaign::plan::Cell;
use record::aggregate::shard::{Group, Symptoms};
use record::exit_code::BAD_ARGUMENTS;
use record::store::files::optional;
use rustix::process::{Pid, Signal, kill_process};

use crate::real_bugs::{self, RealBug, Version};
use crate::subject::Subject;
use crate::table::{Search, Section, Table};
use crate::{Options, shrinking};

const RAFT_OPTIONS: &str =
    "--workload append --nemesis all --without disk,clock,resource,connection --rate 50 --time-limit 30s";

/// The bugs that need late messages or two candidates in one term, and their hints.
const BUGS_OF_CHURN: [Bug; 6] = [
    Bug::AlwaysTruncate,
    Bug::DuplicateVote,
    Bug::StaleAck,
    Bug::StaleVote,
    Bug::VoteNotPersisted,
    Bug::VoteResetInTerm,
];
const CHURN_OPTIONS: &str =
    "--workload append --nemesis churn,kill,power --rate 20 --concurrency 9 --time-limit 30s";

/// The field that an old version drops is a number, and only registers have those.
const OPERATED_RAFT_OPTIONS: &str =
    "--workload register --nemesis membership,upgrade,partition --rate 20 --time-limit 20s";

/// A system that does not start must not count as one in which nothing was found.
const BROKEN_PROGRAM: &str = "UNKNOWN (broken-program)";

/// What a series prints before the directory of a failing run.
const REPLAY_COMMAND: &str = "tribunal replay ";

/// Between the first seeds of two searches, so that they share no run.
const SEED_DISTANCE: u64 = 10_000;

/// That of `tribunal search`.
const DEFAULT_BUDGET_S: u32 = 600;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A system with a bug, or its control.
struct Case {
    name: String,
    section: Section,
    /// `None` if the manifest is not there.
    system: Option<PathBuf>,
    options: &'static str,
    /// See [`RealBug::symptoms`].
    symptoms: &'static [&'static str],
    version: Version,
}

impl Case {
    fn is_shown_by(&self, report: &str) -> bool {
        self.symptoms.is_empty() || self.symptoms.iter().any(|words| report.contains(words))
    }

    /// Without hints, such cases have the same command, so one search serves all of them.
    fn has_system_of(&self, other: &Self) -> bool {
        self.system == other.system && self.version == other.version
    }

    /// The value of `option` in its hints.
    fn hint(&self, option: &str) -> Option<&str> {
        self.options.split(' ').skip_while(|word| *word != option).nth(1)
    }

    /// False if the search has chosen another number of nodes for `cell` than the hints name.
    fn allows_nodes_of(&self, cell: &Cell) -> bool {
        let both = self.hint("--nodes").zip(cell.settings.nodes);
        both.is_none_or(|(hint, nodes)| hint.parse() == Ok(nodes.size()))
    }

    /// Whether a failure with these `nemeses` can be this bug. They must include the first one of its hints, and a power loss only if
    /// those do: most of these systems lose data in one for other reasons.
    fn can_be_caused_by(&self, nemeses: &BTreeSet<String>) -> bool {
        let hints = self.hint("--nemesis");
        let Some(hints) = hints.map(|hints| Vec::from_iter(hints.split(','))) else { return true };
        let is_of_churn = nemeses.contains("churn") && ["partition", "packet", "pause"].contains(&hints[0]);
        let has_first = hints[0] == "all" || nemeses.contains(hints[0]) || is_of_churn;
        // Any failure of a case without symptoms is its bug.
        self.symptoms.is_empty() || has_first && (hints.contains(&"power") || !nemeses.contains("power"))
    }
}

fn raft_options(subject: Subject) -> &'static str {
    match subject {
        Subject::OperatedRaft => OPERATED_RAFT_OPTIONS,
        Subject::Raft(Some(bug)) if bug.needs_operator() => OPERATED_RAFT_OPTIONS,
        Subject::Raft(Some(bug)) if BUGS_OF_CHURN.contains(&bug) => CHURN_OPTIONS,
        Subject::Raft(_) | Subject::BuiltIn(_) => RAFT_OPTIONS,
    }
}

pub(crate) fn measure(options: &Options, store: &Path) -> Result<(), Box<dyn Error>> {
    let mut cases: Vec<Case> = real_bugs::ALL.iter().flat_map(|bug| cases_of(bug, options)).collect();
    fs::create_dir_all(store)?;
    for subject in Subject::all()
        .into_iter()
        .filter(|subject| matches!(subject, Subject::Raft(_) | Subject::OperatedRaft))
    {
        let manifest = store.join(format!("{}.toml", subject.name()));
        fs::write(&manifest, subject.manifest(&std::env::current_exe()?, &options.program))?;
        cases.push(Case {
            name: subject.name(),
            section: if matches!(subject, Subject::Raft(Some(_))) {
                Section::Planted
            } else {
                Section::Controls
            },
            system: Some(manifest),
            options: raft_options(subject),
            symptoms: &[],
            version: Version::Machine,
        });
    }
    cases.retain(|case| {
        options.selects(&case.name) && (options.controls || case.section != Section::Controls)
    });
    let mut table = Table::open(store, options)?;
    let mut failing_runs = Vec::new();
    for case in &cases {
        for seed in (0..options.runs).map(|index| options.seed + index * SEED_DISTANCE) {
            let length = Duration::from_secs(options.seconds.into());
            let mut is_open =
                |case: &Case| table.search_of(case.section, &case.name, seed).is_open_for(length);
            if is_open(case) {
                let results = if options.without_hints {
                    let open = cases.iter().filter(|other| other.has_system_of(case) && is_open(other));
                    search(open.collect(), seed, options, store)?
                } else {
                    vec![(case, series(case, seed, options, store)?)]
                };
                for (case, result) in results {
                    *table.search_of(case.section, &case.name, seed) = result;
                }
            }
            if let Search::Found { run: Some(run), .. } = table.search_of(case.section, &case.name, seed) {
                failing_runs.push((case, run.clone()));
            }
            table.save(store, options)?;
        }
    }
    print!("{}", table.markdown());
    if options.shrink { shrink(&failing_runs, options, store) } else { Ok(()) }
}

/// A run has recorded the search paths of its version.
fn shrink(runs: &[(&Case, PathBuf)], options: &Options, store: &Path) -> Result<(), Box<dyn Error>> {
    println!("\n| bug | faults before | after | within |\n|---|---|---|---|");
    for (case, run) in runs {
        let mut command = Command::new(&options.program);
        command.args(["shrink", "--budget", shrinking::BUDGET, "--store"]).arg(store.join("shrunk")).arg(run);
        println!("| `{}` | {} |", case.name, shrinking::measure(command)?);
    }
    Ok(())
}

/// The affected version, and then the control.
fn cases_of(bug: &RealBug, options: &Options) -> Vec<Case> {
    let &RealBug { name, symptoms, affected, fixed, .. } = bug;
    let system = bug.system.argument(options.systems.as_deref());
    let case = |name, section, version| Case {
        name,
        section,
        system: system.clone(),
        options: bug.options,
        symptoms,
        version,
    };
    let control = fixed.map(|version| case(format!("fixed-{name}"), Section::Controls, version));
    [case(name.to_owned(), bug.section(), affected)].into_iter().chain(control).collect()
}

/// The series of `case`. `None` if its manifest or its version is not there.
fn command(case: &Case, seed: u64, options: &Options, store: &Path) -> Option<Command> {
    let mut command = Command::new(&options.program);
    if options.without_hints {
        // A short budget would not show the first minutes of a usual search, because diagnoses come first in its second half.
        command.args(["search", "--budget", &format!("{}s", options.seconds.max(DEFAULT_BUDGET_S))]);
        command.env("TRIBUNAL_SEARCH_POLICY", options.policy.clone().unwrap_or_default());
    } else {
        command.args(["run", "--world", "sim", "--runs", "1000000"]).args(case.options.split(' '));
    }
    command.args(["--progress", "none", "--seed", &seed.to_string()]);
    command.args([Path::new("--system"), case.system.as_ref()?, Path::new("--store"), store]);
    if let Some((variable, directories)) = case.version.search_path() {
        let versions = options.versions.as_ref()?;
        let installed = directories.iter().map(|directory| versions.join(directory).canonicalize().ok());
        let mut path = std::env::join_paths(installed.collect::<Option<Vec<_>>>()?).ok()?;
        if let Some(inherited) = std::env::var_os(variable) {
            path.extend([":".into(), inherited]);
        }
        command.env(variable, path);
    }
    Some(command)
}

/// In the directory of an interrupted attempt, tribunal would resume that attempt.
fn new_store(case: &Case, seed: u64, parent: &Path) -> std::io::Result<PathBuf> {
    Ok(tempfile::TempDir::with_prefix_in(format!("{}-{seed}-", case.name), parent)?.keep())
}

fn series(case: &Case, seed: u64, options: &Options, store: &Path) -> Result<Search, Box<dyn Error>> {
    let store = &new_store(case, seed, store)?;
    let Some(mut command) = command(case, seed, options, store) else { return Ok(Search::NotInstalled) };
    let budget = Duration::from_secs(options.seconds.into());
    let began = Instant::now();
    let mut series = command.stdout(Stdio::piped()).spawn()?;
    let mut lines = BufReader::new(series.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    let counts = |line: &String| {
        line.starts_with(BROKEN_PROGRAM) || line.starts_with("INVALID (") && case.is_shown_by(line)
    };
    let (sender, reports) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(move || {
            while let Some(report) = lines.find(counts) {
                let after = began.elapsed();
                let run = lines.find_map(|line| Some(PathBuf::from(line.split_once(REPLAY_COMMAND)?.1)));
                // Only the first one is awaited.
                drop(sender.send((report, Search::Found { after, run })));
            }
        });
        let found = reports.recv_timeout(budget);
        kill_process(Pid::from_child(&series), Signal::TERM)?;
        let status = series.wait()?;
        match found {
            Ok((report, _)) if report.starts_with(BROKEN_PROGRAM) => Err(report.into()),
            Ok((report, found)) => {
                eprintln!("{report:.250}");
                Ok(found)
            }
            Err(RecvTimeoutError::Timeout) => Ok(Search::NotFound { within: budget }),
            // The series has said what is missing.
            Err(RecvTimeoutError::Disconnected) if status.code() == Some(BAD_ARGUMENTS.into()) => {
                Ok(Search::NotInstalled)
            }
            Err(RecvTimeoutError::Disconnected) => {
                Err(format!("the series of {} has ended: {status}", case.name).into())
            }
        }
    })
}

/// Searches the system of the `open` cases, and reads the results until they have all of those bugs. They are written every two seconds.
fn search<'a>(
    mut open: Vec<&'a Case>,
    seed: u64,
    options: &Options,
    store: &Path,
) -> Result<Vec<(&'a Case, Search)>, Box<dyn Error>> {
    let store = &new_store(open[0], seed, store)?;
    let Some(mut command) = command(open[0], seed, options, store) else {
        return Ok(open.into_iter().map(|case| (case, Search::NotInstalled)).collect());
    };
    let budget = Duration::from_secs(options.seconds.into());
    let mut search = command.stdout(Stdio::null()).spawn()?;
    let began = Instant::now();
    let mut results = Vec::new();
    let of_others = loop {
        let status = search.try_wait()?;
        let (groups, cells) = invalid_groups(store)?;
        open.retain(|case| {
            let mut reports = groups.iter().flat_map(|group| reports_of(group, &cells, case));
            let Some((report, run)) = reports.find(|(report, _)| case.is_shown_by(report)) else {
                return true;
            };
            eprintln!("{}: {report:.250}", case.name);
            results.push((*case, Search::Found { after: began.elapsed(), run: Some(run) }));
            false
        });
        match status.map(|status| status.code()) {
            None if !open.is_empty() && began.elapsed() < budget => thread::sleep(POLL_INTERVAL),
            None => {
                stop(search)?;
                break Search::NotFound { within: budget };
            }
            Some(code) if code == Some(BAD_ARGUMENTS.into()) => break Search::NotInstalled,
            // A system that does not start must not count as one in which nothing was found.
            Some(_) if !open.is_empty() && began.elapsed() < budget / 2 => {
                return Err(format!("a search has ended early; see {}", store.display()).into());
            }
            Some(_) => break Search::NotFound { within: budget },
        }
    };
    results.extend(open.into_iter().map(|case| (case, of_others.clone())));
    Ok(results)
}

/// The failures that the search in `store` has written so far, and the cells to which their runs refer.
fn invalid_groups(store: &Path) -> Result<(Vec<Group>, Vec<Cell>), Box<dyn Error>> {
    let Some(directory) = CampaignDirectory::latest_in(store) else { return Ok(Default::default()) };
    let Some(plan) = optional(directory.plan())? else { return Ok(Default::default()) };
    let shard = directory.shard(&plan, 0)?.unwrap_or_default();
    Ok((shard.invalid_groups().cloned().collect(), plan.goals.cells))
}

fn stop(mut search: Child) -> std::io::Result<()> {
    kill_process(Pid::from_child(&search), Signal::TERM)?;
    search.wait().map(drop)
}

/// A line for each kept run of `group` whose faults can have caused the bug of `case`, and its directory. A search keeps no run if fewer
/// faults have caused the same failure, and a user would not learn of it.
fn reports_of(group: &Group, cells: &[Cell], case: &Case) -> Vec<(String, PathBuf)> {
    let report = |run: &Symptoms| {
        let is_like_first = run.own_identity() == group.symptoms[0].own_identity();
        let reason = if is_like_first { group.failure.reason.as_str() } else { "" };
        let sentences =
            Vec::from_iter(run.failures.iter().map(|symptom| symptom.sentence.as_str())).join("; ");
        format!("INVALID ({}) with {:?}: {sentences}; {reason}", group.failure.cause, run.nemeses)
    };
    let runs = group
        .symptoms
        .iter()
        .filter(|run| case.can_be_caused_by(&run.nemeses) && case.allows_nodes_of(&cells[run.run.cell]));
    runs.filter_map(|run| Some((report(run), run.record.clone()?))).collect()
}
