//! Runs each test in an outer process of its own; as root, the full suite runs all of them a second time without privileges.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};

use libtest_mimic::{Arguments, Failed, Trial};
use nix::sys::prctl::set_child_subreaper;
use nix::unistd::geteuid;

use super::{DOCTOR, OUTER, chain, engine};

/// The tests wait for processes and packets most of the time.
const AT_A_TIME: usize = 6;

/// The id of `nobody`.
const UNPRIVILEGED: u32 = 65_534;

/// The environment variable with the directory where a scenario may write.
pub(crate) const SCRATCH: &str = "LAB_TEST_SCRATCH";

/// The user as whom a test runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum User {
    Caller,
    Unprivileged,
}

impl User {
    fn prefix(self) -> &'static str {
        match self {
            Self::Caller => "",
            Self::Unprivileged => "unprivileged::",
        }
    }
}

pub(crate) fn run() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(AT_A_TIME);
    set_child_subreaper(true).expect("any process may adopt orphans");
    let mut trials = trials(User::Caller);
    if skipped::is_full_suite() {
        if geteuid().is_root() {
            trials.extend(self::trials(User::Unprivileged));
        } else {
            skipped::because("root", "the lab's tests run only as this user");
        }
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn trials(user: User) -> Vec<Trial> {
    let missing = missing(user);
    let trial = |name: &str, test: Box<dyn FnOnce() -> Result<(), Failed> + Send>| {
        let missing = missing.clone();
        skipped::trial(format!("{}{name}", user.prefix()), move || {
            if let Some(missing) = missing {
                skipped::stop(if user == User::Caller { "lab" } else { "unprivileged-lab" }, missing);
            }
            test().unwrap_or_else(|failed| panic!("{}", failed.message().unwrap_or_default()));
        })
    };
    let scenarios =
        engine::SCENARIOS.iter().map(|(name, _)| trial(name, Box::new(move || confined(user, name))));
    let chains = chain::TESTS.iter().map(|(name, test)| trial(name, Box::new(move || test(user))));
    scenarios.chain(chains).collect()
}

/// Whether this scenario needs /dev/fuse, and only root may open it.
fn lacks_fuse(user: User, scenario: &str) -> bool {
    let is_open = fs::metadata("/dev/fuse").is_ok_and(|device| device.permissions().mode() & 0o006 == 0o006);
    let with_disks = [
        "a_node_loses_with_its_power_what_it_had_not_synced",
        "syncfs_reaches_the_disk_and_a_node_sees_no_error_when_it_loses_power",
    ];
    let needs_fuse = user == User::Unprivileged && with_disks.contains(&scenario);
    needs_fuse && !is_open
}

/// What this user lacks for a lab, according to the doctor; `None` when nothing is missing.
fn missing(user: User) -> Option<String> {
    let output = this_binary(user).arg(DOCTOR).output().expect("this binary can start itself");
    let missing = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    assert!(output.status.success(), "the doctor failed: {missing}");
    (!missing.is_empty()).then_some(missing)
}

/// Starts this executable as that user, even if the user may not read its directory.
pub(crate) fn this_binary(user: User) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("lab-test");
    if user == User::Unprivileged {
        command.uid(UNPRIVILEGED).gid(UNPRIVILEGED);
    }
    command
}

/// A directory that every user may write to; removed when this is dropped.
#[derive(Debug)]
pub(crate) struct Scratch(pub(crate) PathBuf);

impl Scratch {
    pub(crate) fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("lab-test-{}-{name}", std::process::id()));
        fs::create_dir_all(&path).expect("the temporary directory can be written to");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o777)).expect("the directory is ours");
        Self(path)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn confined(user: User, scenario: &str) -> Result<(), Failed> {
    if lacks_fuse(user, scenario) {
        skipped::stop("unprivileged-lab", "only root may open /dev/fuse");
    }
    if let Some((need, file)) = engine::needs(scenario)
        && !file.exists()
    {
        skipped::stop(need, format!("there is no {}", file.display()));
    }
    let scratch = Scratch::new(&format!("{user:?}-{scenario}"));
    let mut command = this_binary(user);
    command.args([OUTER, scenario]).env(SCRATCH, &scratch.0).stdin(Stdio::null());
    let output = command.output()?;
    if output.status.success() {
        skipped::stop_like_child(&String::from_utf8_lossy(&output.stderr));
        Ok(())
    } else {
        Err(format!("{}\n{}", output.status, String::from_utf8_lossy(&output.stderr)).into())
    }
}
