//! Runs the shards of a campaign on a cluster. Slurm, HyperQueue or Kubernetes schedules and repeats them; only unfinished shards are
//! submitted.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use campaign::{CampaignDirectory, Summary};
use clap::{Args, ValueEnum};
use nemesis::programs::is_installed;
use record::exit_code::VALID;
use record::finding::Ledger;
use record::text::quantity::Count;
use record::text::quoting::shell;
use report::terminal;
use serde_json::json;
use trials::Registry;

use super::results::ResultArgs;
use crate::cli::CliError;
use crate::cli::run::JOBS_MAX;
use crate::cli::warning::{no_effect, no_effect_of, warn};

/// How often the scheduler gets shards that it did not finish.
const ROUNDS_MAX: u32 = 5;

/// The longest part of a directory's name in the name of a job, which has at most 63 characters.
const JOB_NAME_CHARS_MAX: usize = 30;

/// The default name of the image, and of the volume claim.
const NAME_DEFAULT: &str = "tribunal";

/// A cluster scheduler.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Scheduler {
    /// An array of jobs
    Slurm,
    /// An array of tasks
    Hyperqueue,
    /// An indexed job, as JSON for kubectl
    Kubernetes,
}

/// Which campaign a scheduler is to run, and with which resources.
#[derive(Debug, Args)]
pub(super) struct SchedulerArgs {
    /// The job scheduler
    #[arg(value_enum)]
    engine: Scheduler,
    /// Directory of the campaign, which all machines can reach
    directory: PathBuf,
    /// Number of simulated runs at a time in each shard, which gets as many CPUs
    #[arg(long, default_value = "2", short, value_name = "N", help_heading = "Scheduler")]
    jobs: Count<JOBS_MAX>,
    /// Further options for the scheduler, such as "--partition=test" [Slurm and HyperQueue]
    #[arg(long, default_value = "", allow_hyphen_values = true, help_heading = "Scheduler")]
    options: String,
    /// Image that has this program [default: tribunal]
    #[arg(long, help_heading = "Kubernetes")]
    image: Option<String>,
    /// Volume claim with the directory [default: tribunal]
    #[arg(long, help_heading = "Kubernetes")]
    claim: Option<String>,
    /// Where the directory is in that volume, such as nights/nightly [default: it is the whole volume]
    #[arg(long, help_heading = "Kubernetes")]
    sub_path: Option<PathBuf>,
    #[command(flatten)]
    results: ResultArgs,
}

impl SchedulerArgs {
    /// Prints what would be handed to the scheduler.
    pub(super) fn emit(&self) -> Result<u8, CliError> {
        let (path, shards) = self.campaign()?;
        self.warn_of_other_schedulers();
        if self.results.has_junit_or_base() {
            warn("--junit and --base have no effect on emit; give them to `campaign merge`");
        }
        if self.results.json.is_given() {
            no_effect("json", "on emit; give it to `campaign merge`");
        }
        let unfinished = Summary::of(&CampaignDirectory::at(&path))?.unfinished;
        let text = match self.round(&path, &unfinished) {
            Some(round) => format!("#!/bin/bash\n{round}\n{}\n", merge(&path)),
            None => self.kubernetes(&path, shards)?,
        };
        terminal::print_exactly(&text)?;
        Ok(VALID)
    }

    /// Hands the unfinished shards to the scheduler until all are finished, and returns the exit code of the campaign. The scheduler may
    /// give up on shards whose machine died, so it gets them several times.
    pub(super) fn submit(&self, registry: &Registry) -> Result<u8, CliError> {
        let (path, shards) = self.campaign()?;
        self.warn_of_other_schedulers();
        self.check(shards)?;
        let directory = CampaignDirectory::at(&path).with_ledger(Ledger::of("store".as_ref()));
        let output = self.results.check_planned(&directory, registry)?;
        for _ in 0..ROUNDS_MAX {
            let unfinished = Summary::of(&directory)?.unfinished;
            if unfinished.is_empty() {
                break;
            }
            let round = self.round(&path, &unfinished).ok_or_else(|| {
                CliError::arguments(
                    "submit knows Slurm and HyperQueue; for Kubernetes: tribunal campaign emit kubernetes DIRECTORY | kubectl apply -f -",
                )
            })?;
            // It also fails if only one task did. What counts is which shards are finished.
            Command::new("bash").args(["-c", &round]).status()?;
        }
        Ok(output.conclude(&directory)?.exit_code)
    }

    /// Warns of the options that only other schedulers have.
    fn warn_of_other_schedulers(&self) {
        match self.engine {
            Scheduler::Slurm | Scheduler::Hyperqueue => {
                let options = [
                    ("image", self.image.is_some()),
                    ("claim", self.claim.is_some()),
                    ("sub-path", self.sub_path.is_some()),
                ];
                no_effect_of(&options, "on Slurm and HyperQueue");
            }
            Scheduler::Kubernetes => no_effect_of(&[("options", !self.options.is_empty())], "on Kubernetes"),
        }
    }

    /// Refuses at once what the scheduler would refuse each time.
    fn check(&self, shards: u64) -> Result<(), CliError> {
        let program = match self.engine {
            Scheduler::Slurm => "sbatch",
            Scheduler::Hyperqueue => "hq",
            Scheduler::Kubernetes => return Ok(()),
        };
        if !is_installed(program) {
            return Err(CliError::arguments(format!(
                "{program} is not in PATH: submit the campaign on a machine from which the cluster takes jobs"
            )));
        }
        match array_size_max().filter(|most| self.engine == Scheduler::Slurm && *most < shards) {
            Some(most) => Err(CliError::arguments(format!(
                "the campaign has {shards} shards, and this Slurm takes at most {most} (MaxArraySize): plan it with fewer --shards"
            ))),
            None => Ok(()),
        }
    }

    /// The directory of the campaign, and the number of its shards.
    fn campaign(&self) -> Result<(PathBuf, u64), CliError> {
        let path = fs_err::canonicalize(&self.directory).map_err(CliError::arguments)?;
        let shards = CampaignDirectory::at(&path).plan().map_err(CliError::arguments)?.shards;
        Ok((path, shards))
    }

    /// The command that has these shards worked on, and waits until they are finished or given up. `None` if the scheduler has no command.
    fn round(&self, directory: &Path, shards: &[u64]) -> Option<String> {
        let processors = self.jobs;
        let options = &self.options;
        let shards = ranges(shards);
        let work = |number| shell(self.work(directory, number));
        let log = |name| shell(directory.join(name));
        match self.engine {
            Scheduler::Slurm | Scheduler::Hyperqueue if shards.is_empty() => Some(String::new()),
            Scheduler::Slurm => Some(format!(
                "sbatch --wait --requeue --job-name=tribunal --cpus-per-task={processors} --array={shards} --output={} {options} --wrap={}",
                log("slurm-%a.log"),
                work("$SLURM_ARRAY_TASK_ID")
            )),
            Scheduler::Hyperqueue => Some(format!(
                "hq submit --wait --name tribunal --cpus {processors} --array {shards} --stdout {} --stderr {} {options} -- bash -c {}",
                log("hq-%{TASK_ID}.out"),
                log("hq-%{TASK_ID}.err"),
                work("$HQ_TASK_ID")
            )),
            Scheduler::Kubernetes => None,
        }
    }

    fn kubernetes(&self, directory: &Path, shards: u64) -> io::Result<String> {
        let processors = self.jobs.get();
        let command = [
            "tribunal",
            "campaign",
            "work",
            &directory.display().to_string(),
            "--shard",
            "$(JOB_COMPLETION_INDEX)",
            "--jobs",
            &processors.to_string(),
            "--progress",
            "plain",
        ];
        let mut mount = json!({"name": "campaign", "mountPath": directory});
        if let Some(sub_path) = &self.sub_path {
            mount["subPath"] = json!(sub_path);
        }
        let job = json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": job_name(directory)?},
            "spec": {
                "completionMode": "Indexed",
                "completions": shards,
                "parallelism": shards,
                "backoffLimitPerIndex": 3,
                "template": {"spec": {
                    "restartPolicy": "Never",
                    "containers": [{
                        "name": "work",
                        "image": self.image.as_deref().unwrap_or(NAME_DEFAULT),
                        "command": command,
                        "resources": {"requests": {"cpu": processors}},
                        "volumeMounts": [mount],
                    }],
                    "volumes": [{"name": "campaign", "persistentVolumeClaim": {"claimName": self.claim.as_deref().unwrap_or(NAME_DEFAULT)}}],
                }},
            },
        });
        Ok(format!("{job:#}\n"))
    }

    /// The command that works on a shard. `number` is the scheduler's variable.
    fn work(&self, directory: &Path, number: &str) -> String {
        let program = program();
        let directory = shell(directory);
        let processors = self.jobs;
        format!(
            "exec {program} campaign work {directory} --shard {number} --jobs {processors} --progress plain"
        )
    }
}

fn merge(directory: &Path) -> String {
    format!("exec {} campaign merge {}", program(), shell(directory))
}

/// This program, which all machines must be able to reach.
fn program() -> String {
    std::env::current_exe().map_or_else(|_| "tribunal".to_owned(), |path| shell(&path))
}

/// A name for the job of the campaign in `directory`, and of no other: Kubernetes refuses a second job of the same name.
fn job_name(directory: &Path) -> io::Result<String> {
    let planned = fs_err::metadata(directory.join("plan.json"))?.modified()?;
    let planned = planned.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
    let name = directory.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let name: String = name.chars().filter(char::is_ascii_alphanumeric).take(JOB_NAME_CHARS_MAX).collect();
    Ok(format!("tribunal-{name}-{planned:x}"))
}

/// The most tasks of an array that Slurm takes here, if it says so.
fn array_size_max() -> Option<u64> {
    let config = Command::new("scontrol").args(["show", "config"]).output().ok()?;
    let config = String::from_utf8_lossy(&config.stdout).into_owned();
    let line = config.lines().find_map(|line| line.trim().strip_prefix("MaxArraySize"))?;
    line.trim_start_matches([' ', '=']).trim().parse().ok()
}

/// `0-2,5`, as schedulers name the tasks of an array.
fn ranges(numbers: &[u64]) -> String {
    let follows = |one: &u64, other: &u64| one + 1 == *other;
    let range = |run: &[u64]| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    };
    numbers.chunk_by(follows).map(range).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::ranges;

    #[test]
    fn shards_that_follow_each_other_are_a_range() {
        assert_eq!(ranges(&[0, 1, 2, 5, 7, 8]), "0-2,5,7-8");
        assert_eq!(ranges(&[]), "");
    }
}
