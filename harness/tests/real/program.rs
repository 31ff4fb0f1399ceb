//! Calls the program as users do.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;

use super::marks::{MARK, Mark};
use super::needs;
use super::python;
use super::results::results;
use super::wait::{LIMIT, await_that};

/// The directory of the schedules that tests use.
pub(crate) const SCHEDULES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/real");

/// Options for a real run that goes on until it has found an anomaly.
pub(crate) const UNTIL_FOUND: &str = "--time-limit 10m --fail-fast";

/// The same for an anomaly that shows only at the end of a run, or after a fault that comes only once.
pub(crate) const MANY_CHANCES: &str = "--runs 30 --fail-fast";

/// The id of a user without privileges.
const UNPRIVILEGED: u32 = 65_534;

/// The time limit of a command. One that takes longer is ended.
pub(crate) const COMMAND_TIME_MAX: Duration = Duration::from_mins(15);

/// A directory in which the program is called. It is kept if the test fails.
pub(crate) struct Workdir {
    directory: TempDir,
    program: PathBuf,
    /// Who calls the program, if not the user who runs the tests.
    user: Option<u32>,
    /// Variables of the environment for all programs.
    pub(crate) variables: Vec<(&'static str, String)>,
}

/// A program in progress.
pub(crate) struct Running {
    outer: Child,
    /// The mark of all its processes.
    pub(crate) mark: Mark,
    /// The files of its standard output and standard error.
    outputs: [PathBuf; 2],
    directory: PathBuf,
}

/// A program that has ended.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) code: Option<i32>,
    /// Its standard output.
    pub(crate) printed: String,
    /// That, and its standard error.
    pub(crate) said: String,
    /// Its working directory.
    directory: PathBuf,
}

impl Workdir {
    pub(crate) fn new() -> Self {
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let cache = directory.path().join("image-cache").display().to_string();
        let variables = vec![("PATH", python::search_path()), (foreign::image::DIRECTORY_VARIABLE, cache)];
        Self { directory, program: env!("CARGO_BIN_EXE_tribunal").into(), user: None, variables }
    }

    /// A working directory of a user without privileges, with a copy of the program that this user may run. Only root can make it.
    pub(crate) fn unprivileged() -> Self {
        let mut workdir = Self::new();
        let copy = workdir.path("tribunal");
        fs::copy(&workdir.program, &copy).expect("there is room for a copy of the program");
        workdir.set_mode("", 0o755);
        chown(workdir.path(""), Some(UNPRIVILEGED), Some(UNPRIVILEGED)).expect("root may give things away");
        (workdir.program, workdir.user) = (copy, Some(UNPRIVILEGED));
        workdir
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Writes a file, and makes the directories on the way to it. Returns its path. If the file needs Python and there is none, the test is skipped.
    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        if name.ends_with(".py")
            || str::from_utf8(content.as_ref()).is_ok_and(|text| text.contains("python3"))
        {
            needs::python();
        }
        let path = self.path(name);
        let directory = fs::create_dir_all(path.parent().expect("a file has a directory"));
        directory.and_then(|()| fs::write(&path, content)).expect("the directory can be written");
        path
    }

    pub(crate) fn set_mode(&self, name: &str, mode: u32) {
        fs::set_permissions(self.path(name), Permissions::from_mode(mode)).expect("it is ours");
    }

    #[track_caller]
    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    #[track_caller]
    pub(crate) fn json(&self, name: &str) -> Value {
        serde_json::from_str(&self.read(name)).expect("it is JSON")
    }

    /// What the last run has written to its file `name`. Empty if there is no such file yet.
    pub(crate) fn so_far(&self, name: &str) -> String {
        fs::read_to_string(self.path("store/latest").join(name)).unwrap_or_default()
    }

    /// The directory of the last run.
    pub(crate) fn latest(&self) -> PathBuf {
        self.path("store/latest").canonicalize().expect("a run has begun")
    }

    /// The directories of all runs, in order of their names.
    pub(crate) fn runs(&self) -> Vec<PathBuf> {
        let directories = |directory: PathBuf| {
            let found = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
            found.filter(|path| path.is_dir() && !path.is_symlink())
        };
        let mut runs: Vec<PathBuf> = directories(self.path("store")).flat_map(directories).collect();
        runs.sort();
        runs
    }

    /// Executes `tribunal run` with these options, and waits for its end.
    pub(crate) fn run(&self, options: &str) -> Ended {
        self.start("run", options).end()
    }

    /// Executes `tribunal run` until something `has_happened`, and then interrupts it. It must not find an anomaly.
    #[track_caller]
    pub(crate) fn run_until(&self, options: &str, has_happened: impl Fn() -> bool) -> Ended {
        let mut running = self.start("run", &format!("{options} --time-limit 10m"));
        await_that(LIMIT, || has_happened() || running.is_over());
        if !running.is_over() {
            running.signal(Signal::TERM);
        }
        let ended = running.end();
        assert!(has_happened(), "the awaited event did not happen:\n{}", ended.said);
        let ended = ended.exits(2);
        assert_eq!(ended.cause(), "interrupted", "{}", ended.said);
        ended
    }

    /// Starts a command that keeps its runs in the store.
    pub(crate) fn start(&self, command: &str, options: &str) -> Running {
        self.begin(&format!("{command} --progress plain --store {:?} {options}", self.path("store")))
    }

    /// Executes `tribunal` with the words of `line`, and waits for its end.
    pub(crate) fn call(&self, line: &str) -> Ended {
        self.begin(line).end()
    }

    /// Starts `tribunal` with the words of `line`, as a shell would split it.
    pub(crate) fn begin(&self, line: &str) -> Running {
        // The example system is written in Python.
        if line.starts_with("init") || line.contains("--system register") || line.contains("try register") {
            needs::python();
        }
        self.spawn(self.command(&self.program).args(shlex::split(line).expect("all quotes are closed")))
    }

    /// A command that works in this working directory.
    pub(crate) fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        command.envs(self.variables.iter().cloned()).current_dir(self.directory.path());
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }
        command
    }

    pub(crate) fn spawn(&self, command: &mut Command) -> Running {
        let mark = Mark::fresh();
        let outputs = ["stdout", "stderr"].map(|name| self.path(&format!("{name}-{}", mark.0)));
        let [out, err] =
            outputs.each_ref().map(|path| File::create(path).expect("the directory can be written"));
        let outer = command.env(MARK, &mark.0).stdin(Stdio::null()).stdout(out).stderr(err).spawn();
        Running { outer: outer.expect("the program can be started"), mark, outputs, directory: self.path("") }
    }
}

impl Drop for Workdir {
    fn drop(&mut self) {
        if skipped::is_failing() {
            self.directory.disable_cleanup(true);
            eprintln!("The files of the test are kept in {}", self.directory.path().display());
        }
    }
}

impl Running {
    /// Waits for its end.
    pub(crate) fn end(mut self) -> Ended {
        let is_over = await_that(COMMAND_TIME_MAX, || self.is_over());
        if !is_over {
            self.signal(Signal::KILL);
        }
        let code = self.outer.wait().expect("it is our child").code();
        let [printed, errors] =
            self.outputs.each_ref().map(|path| fs::read_to_string(path).unwrap_or_default());
        let message = format!("{printed}{errors}");
        assert!(is_over, "it was not over after {COMMAND_TIME_MAX:?}:\n{message}");
        Ended { code, printed, said: message, directory: self.directory.clone() }
    }

    /// Whether the process that was started has ended.
    pub(crate) fn is_over(&mut self) -> bool {
        self.outer.try_wait().expect("it is our child").is_some()
    }

    /// What it has written to standard output so far.
    pub(crate) fn printed(&self) -> String {
        fs::read_to_string(&self.outputs[0]).unwrap_or_default()
    }

    /// What it has written to standard error so far.
    pub(crate) fn errors(&self) -> String {
        fs::read_to_string(&self.outputs[1]).unwrap_or_default()
    }

    /// Of the process that was started.
    pub(crate) fn id(&self) -> u32 {
        self.outer.id()
    }

    /// Sends a signal to the process that was started.
    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.outer), signal).expect("it has not been waited for");
    }
}

impl Drop for Running {
    /// A test that fails leaves no run behind.
    fn drop(&mut self) {
        // Both have no effect if it has ended.
        _ = self.outer.kill();
        _ = self.outer.wait();
    }
}

impl Ended {
    #[track_caller]
    pub(crate) fn exits(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{}", self.said);
        self
    }

    /// Checks that a single real run was valid, or too slow for a verdict: too few operations were answered, or processes waited for a CPU.
    #[track_caller]
    pub(crate) fn finds_nothing(self) -> Self {
        let was_slow = self.code == Some(2) && (self.cause() == "vacuous" || self.cause() == "busy-machine");
        if was_slow { self } else { self.exits(0) }
    }

    /// Checks that a simulated run was valid, or that a real one [found nothing](Self::finds_nothing).
    #[track_caller]
    pub(crate) fn passes_in(self, world: &str) -> Self {
        if world == "sim" { self.exits(0) } else { self.finds_nothing() }
    }

    /// What it printed with `--json`.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.printed).unwrap_or_else(|error| panic!("{error}:\n{}", self.said))
    }

    pub(crate) fn is_valid(&self) -> bool {
        self.code == Some(0)
    }

    /// The `cause` in the results of the run whose record it has named.
    #[track_caller]
    fn cause(&self) -> Value {
        let record = self.printed.lines().find_map(|line| line.trim_start().strip_prefix("record "));
        let Some(record) = record else { panic!("it named no record:\n{}", self.said) };
        results(&self.directory.join(record.trim()))["cause"].take()
    }

    /// Checks that it said all of `texts`.
    #[track_caller]
    pub(crate) fn says(self, texts: &[&str]) -> Self {
        for text in texts {
            assert!(self.said.contains(text), "{text:?} is missing:\n{}", self.said);
        }
        self
    }

    /// Checks that it said none of `texts`.
    #[track_caller]
    pub(crate) fn omits(self, texts: &[&str]) -> Self {
        assert!(!texts.iter().any(|text| self.said.contains(text)), "one of {texts:?} is in:\n{}", self.said);
        self
    }
}
