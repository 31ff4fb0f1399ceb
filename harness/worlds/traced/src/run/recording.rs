//! `simulation.json`: what a simulated run of an external system did and read, so that a replay can be compared with it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::time::Duration;

use contract::ManifestCommand;
use contract::observations::Observations;
use engine::config::case::Case;
use processes::hiding;
use procsim::{FullSpeed, Input};
use record::results::Repetition;
use record::store::{RunDirectory, files};
use record::text::duration::nanos;
use serde::{Deserialize, Serialize};

use super::platform::Platform;
use crate::world::{Environment, Trace};

/// The contents of the file.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Recorded {
    /// The number of trapped system calls.
    calls: u64,
    /// Of all calls and packets, in hexadecimal.
    hash: String,
    /// Identifies the files of the system.
    system: Option<String>,
    /// If the faults were drawn during the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    schedules: Option<Schedules>,
    /// If the run has confirmed a failure of timing, or refuted it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    full_speed: Option<StoredFullSpeed>,
    /// The checksum of each log of each node. Earlier versions recorded neither these nor the next two.
    #[serde(default)]
    logs: BTreeMap<String, String>,
    #[serde(default)]
    environment: Option<Environment>,
    /// The words in the commands of the system for which its `PATH` had a program.
    #[serde(default)]
    programs: BTreeSet<String>,
    #[serde(default)]
    platform: Option<Platform>,
    /// The size and time of each file of the machine that a program has opened or tried to open.
    inputs: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Schedules {
    /// With which the run began. Only this one repeats it exactly.
    initial: String,
    /// The faults that were drawn, as they were written to `schedule.toml`.
    drawn: String,
}

/// A [`FullSpeed`].
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct StoredFullSpeed {
    from_ns: u64,
    allowance_ns: u64,
}

impl Recorded {
    pub(crate) fn new(case: &Case, observations: &Observations, trace: &Trace) -> io::Result<Self> {
        let schedules = |drawn: &nemesis_policy::Schedule| Schedules {
            initial: case.schedule.to_string(),
            drawn: drawn.to_string(),
        };
        // Programs may try any bytes as a path.
        let input = |input: &Input| Some((input.path.to_str()?.to_owned(), input.version.clone()));
        let environment = Environment::current();
        let words = case.test.system.processes()?.commands().into_iter().flat_map(ManifestCommand::words);
        let programs = words.chain(["sh"]).filter(|word| !word.contains('/') && environment.finds(word));
        let is_self_contained = case.test.system.processes()?.is_self_contained();
        Ok(Self {
            logs: trace.logs.clone(),
            programs: if is_self_contained { BTreeSet::new() } else { programs.map(str::to_owned).collect() },
            environment: (!is_self_contained).then_some(environment),
            platform: Some(Platform::seen_by(case.test.system.processes()?)),
            calls: trace.summary.calls,
            hash: hash(trace),
            system: case.test.system.build(),
            schedules: observations.drawn.as_ref().map(schedules),
            full_speed: trace.full_speed.map(|FullSpeed { from, allowance }| StoredFullSpeed {
                from_ns: nanos(from),
                allowance_ns: nanos(allowance),
            }),
            inputs: trace.inputs.iter().filter_map(input).collect(),
        })
    }

    /// Reads that of the run in `directory`. `None` if it has none, because it was interrupted or is only a case.
    pub fn read(directory: &RunDirectory) -> io::Result<Option<Self>> {
        files::optional(files::read_json(&directory.simulation()))
    }

    pub(crate) fn write(&self, directory: &RunDirectory) -> io::Result<()> {
        files::write(&directory.simulation(), files::json(self)?)
    }

    pub(crate) fn full_speed(&self) -> Option<FullSpeed> {
        let StoredFullSpeed { from_ns, allowance_ns } = self.full_speed?;
        Some(FullSpeed { from: Duration::from_nanos(from_ns), allowance: Duration::from_nanos(allowance_ns) })
    }

    /// The variables that its programs inherited, if they were recorded.
    pub const fn environment(&self) -> Option<&Environment> {
        self.environment.as_ref()
    }

    /// The programs of the system that its `PATH` no longer finds.
    pub fn lost_programs(&self) -> Vec<&str> {
        let is_lost =
            |program: &&str| self.environment().is_some_and(|environment| !environment.finds(program));
        self.programs.iter().map(String::as_str).filter(is_lost).collect()
    }

    /// Gives `case` the schedule with which the run began, unless the drawn faults have been edited since.
    pub fn restore_schedule(&self, case: &mut Case) -> io::Result<()> {
        if let Some(Schedules { initial, drawn }) = &self.schedules
            && *drawn == case.schedule.to_string()
        {
            case.schedule = case.test.parse_schedule("simulation.json", initial).map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// The inputs of the run that are no longer what they were: the files of the system in `case`, the CPU, the kernel, variables, and paths of the machine.
    pub fn changed_inputs(&self, case: &Case) -> Vec<String> {
        let system =
            (self.system != case.test.system.build()).then(|| format!("the files of {}", case.test.system));
        let changed =
            self.inputs.iter().filter(|(path, version)| Input::at(Path::new(path)).version != **version);
        let variables =
            self.environment.iter().flat_map(|recorded| recorded.differences(&Environment::current()));
        let platforms = self.platform.iter().zip(case.test.system.processes().map(Platform::seen_by));
        let platform = platforms.flat_map(|(recorded, current)| recorded.differences(&current));
        let secrets =
            case.test.system.as_processes().into_iter().flat_map(|it| it.contents().made_up_secrets);
        system
            .into_iter()
            .chain(secrets)
            .chain(platform)
            .chain(variables)
            .chain(changed.map(|(path, _)| path.clone()))
            .collect()
    }
}

/// How a run with this `trace` and `journal` compares with the one in `earlier`.
pub(crate) fn compare(earlier: &RunDirectory, trace: &Trace, journal: &[u8]) -> io::Result<Repetition> {
    let recorded: Recorded = files::read_json(&earlier.simulation())?;
    let first_difference = if let Some(divergence) = &trace.summary.divergence {
        divergence.to_string()
    } else if let Some(log) =
        trace.logs.keys().find(|log| recorded.logs.get(*log).is_some_and(|sum| *sum != trace.logs[*log]))
    {
        format!("the log {log}")
    } else if recorded.hash != hash(trace) {
        "its last packets".to_owned()
    } else if files::optional(fs_err::read(earlier.journal()))?
        .is_some_and(|recorded| hiding::in_history(&recorded) != hiding::in_history(journal))
    {
        "its journal, although its system calls were the same".to_owned()
    } else {
        return Ok(Repetition::Exact { calls: recorded.calls });
    };
    Ok(Repetition::Differs { first_difference })
}

fn hash(trace: &Trace) -> String {
    format!("{:016x}", trace.summary.hash)
}
