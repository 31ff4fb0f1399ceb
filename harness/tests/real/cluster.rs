//! A campaign on several machines comes to the same as on one: over a real Slurm, a real HyperQueue, and an S3-compatible store. All of
//! their machines are this one.

mod hyperqueue;
mod s3;
mod slurm;

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Map, Value};

use super::marks::{Process, processes};
use super::program::Workdir;
use super::runner::Test;
use super::wait::await_some;

pub(crate) const TESTS: &[Test] = &[slurm::TEST, hyperqueue::TEST, s3::TEST];

/// How long a daemon may take to start.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// A bug that about one run in two shows.
const FLAWED: &str = r#"
shrink = "2s"
[[cells]]
system = "pb"
workload = "append"
nemesis = "kill-service,pause,partition"
swarm = "on"
flaw = "vs-volatile"
time-limit = "3s"
runs = 48
"#;

/// A working directory with a campaign that was run on one machine, and daemons that end with this.
struct Site {
    workdir: Workdir,
    daemons: Vec<Child>,
}

impl Site {
    fn new() -> Self {
        let mut workdir = Workdir::new();
        // HyperQueue leaves sockets in the directory for temporary files.
        workdir.variables.push(("TMPDIR", workdir.path("").display().to_string()));
        workdir.write("ci.toml", FLAWED);
        workdir.call("campaign ci.toml --seed 3").exits(1);
        Self { workdir, daemons: Vec::new() }
    }

    /// Starts a daemon and returns its id.
    fn daemon(&mut self, program: &str, args: &str) -> i32 {
        let mut command = self.workdir.command(program);
        command.args(args.split(' ')).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let daemon = command.spawn().expect("it is installed");
        let id = daemon.id().cast_signed();
        self.daemons.push(daemon);
        id
    }

    /// Submits the campaign to `scheduler`. It must come to the same although `harm` is done to the first process that works on it.
    fn submit(&self, scheduler: &str, harm: impl FnOnce(Process)) {
        self.workdir.call("campaign plan ci.toml --seed 3 --shards 4 --directory shared").exits(0);
        let submitted = self.workdir.begin(&format!("campaign submit {scheduler} shared --jobs 1"));
        let words = ["work".to_owned(), self.workdir.path("shared").display().to_string()];
        let works = |process: &Process| words.iter().all(|word| process.arguments.contains(word));
        harm(await_some(START_TIMEOUT, || processes().find(works)).expect("somebody works on the campaign"));
        // The campaign has failures.
        submitted.end().exits(1);
        self.expect_the_same("shared");
    }

    /// Expects the campaign in `directory` to have the same runs and the same failing seeds as on one machine.
    fn expect_the_same(&self, directory: &str) {
        assert_eq!(self.result(directory), self.result("store/campaigns/latest"));
    }

    /// The number of runs with each failure of the campaign in `directory`, and the number of all its runs.
    fn result(&self, directory: &str) -> (Map<String, Value>, Value) {
        let summary = self.workdir.json(&format!("{directory}/summary.json"));
        let failures = summary["failures"].as_array().expect("a list");
        assert!(!failures.is_empty(), "{summary}");
        let runs = |failure: &Value| (failure["signature"].to_string(), failure["runs"].clone());
        (failures.iter().map(runs).collect(), summary["total"]["cells"][0]["runs"].clone())
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for daemon in self.daemons.iter_mut().rev() {
            // It has ended already then.
            drop(daemon.kill().and_then(|()| daemon.wait()));
        }
    }
}

/// Kills a process, as a machine does that loses its power.
fn kill(id: i32) {
    // It has ended already then.
    let _ = kill_process(Pid::from_raw(id).expect("it is a process"), Signal::KILL);
}

/// Whether this user can start a program. It may lie in a directory that only another user may read.
fn has(program: &str) -> bool {
    let mut command = Command::new(program);
    command.arg("--help").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok()
}
