//! Runs test suites that others wrote, natively and inside a simulated host, and lists the tests that pass only natively.
//!
//!     cargo bench -p procsim --bench suites [-- FILTER..]
//!
//! It needs Debian's `libpython3.11-testsuite` and `golang-go`. It fails if a test that is not in `suites.tsv` differs, or if
//! there is nothing to compare.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::sync::Arc;
use std::time::Duration;

use procsim::{Config, Event, HostConfig, HostId, Preemption, Program, Role, STORAGE, Simulation};

/// The tests that are known to differ, each with the reason.
const KNOWN: &str = include_str!("suites.tsv");

const PYTHON_MODULES: [&str; 19] = [
    "epoll",
    "fcntl",
    "fileio",
    "httpservers",
    "mmap",
    "os",
    "poll",
    "posix",
    "queue",
    "select",
    "selectors",
    "shutil",
    "signal",
    "socket",
    "tempfile",
    "thread",
    "threading",
    "time",
    "wait4",
];
const GO_PACKAGES: [&str; 4] = ["net", "os", "sync", "time"];

const TIME_MAX: Duration = Duration::from_hours(1);
const HOST: HostId = HostId(0);

/// A program that prints `START name` before each test, and `PASS name` after one that passes.
struct Suite {
    name: String,
    command: Vec<String>,
    directory: Option<PathBuf>,
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let filters: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    let is_wanted = |name: &str| filters.is_empty() || filters.iter().any(|filter| name.contains(filter));
    let known: BTreeMap<&str, &str> = KNOWN.lines().filter_map(|line| line.split_once('\t')).collect();
    let mut suites =
        Vec::from_iter(PYTHON_MODULES.map(python_suite).into_iter().filter(|suite| is_wanted(&suite.name)));
    for package in GO_PACKAGES.into_iter().filter(|package| is_wanted(&format!("go.{package}"))) {
        suites.push(go_suite(package)?);
    }
    if suites.is_empty() {
        return Err(format!("no suite matches {filters:?}").into());
    }
    let mut is_as_known = true;
    for suite in suites {
        let native = suite.run_natively()?;
        let simulated = suite.simulate(&native)?;
        println!("{}: {} of {} pass", suite.name, native.intersection(&simulated).count(), native.len());
        for test in native.difference(&simulated) {
            let name = format!("{}.{test}", suite.name);
            println!("  {name}\t{}", known.get(&*name).unwrap_or(&"NOT KNOWN"));
            is_as_known &= known.contains_key(&*name);
        }
    }
    Ok(if is_as_known { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn python_suite(module: &str) -> Suite {
    let script = format!("{}/benches/suites.py", env!("CARGO_MANIFEST_DIR"));
    let command = vec!["/usr/bin/python3".to_owned(), script, "python".to_owned(), format!("test_{module}")];
    Suite { name: format!("python.{module}"), command, directory: None }
}

fn go_suite(package: &str) -> Result<Suite, Box<dyn Error>> {
    let program = format!("{}/go-{package}.test", env!("CARGO_TARGET_TMPDIR"));
    if !Command::new("go")
        .args(["test", "-c", "-vet=off", "-tags=timetzdata", "-o", &program, package])
        .env("CGO_ENABLED", "0")
        .status()?
        .success()
    {
        return Err(format!("the tests of Go's {package} do not compile").into());
    }
    let listed = Command::new("go").args(["list", "-f", "{{.Dir}}", package]).output()?;
    if !listed.status.success() {
        return Err(format!("the sources of Go's {package} were not found").into());
    }
    let script = format!("{}/benches/suites.py", env!("CARGO_MANIFEST_DIR"));
    Ok(Suite {
        name: format!("go.{package}"),
        command: vec!["/usr/bin/python3".to_owned(), script, "go".to_owned(), program],
        directory: Some(String::from_utf8(listed.stdout)?.trim().into()),
    })
}

impl Suite {
    /// In namespaces like those of a host: as a user without privileges, and with only a loopback interface.
    fn run_natively(&self) -> Result<BTreeSet<String>, Box<dyn Error>> {
        let scratch = tempfile::tempdir_in(STORAGE)?;
        let isolate = "ip link set lo up && exec unshare --user --map-user=65534 --map-group=65534 \"$@\"";
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-root-user", "--net", "sh", "-c", isolate, "sh"]).args(&self.command);
        let status = self.set_up(&mut command, scratch.path(), scratch.path())?.status()?;
        let output = fs::read(scratch.path().join("output"))?;
        let passed: BTreeSet<String> = tests_with("PASS ", &output).collect();
        // A suite exits with 1 if one of its tests fails on Linux. That test is not compared.
        let has_ended = matches!(status.code(), Some(0 | 1));
        if !has_ended || passed.is_empty() {
            eprintln!("{}", String::from_utf8_lossy(&output));
            return Err(format!("{} passed {} tests on Linux ({status})", self.name, passed.len()).into());
        }
        Ok(passed)
    }

    /// A test that ends the simulation fails. The tests after it run in a new one.
    fn simulate(&self, tests: &BTreeSet<String>) -> Result<BTreeSet<String>, Box<dyn Error>> {
        let mut left = tests.clone();
        let mut passed = BTreeSet::new();
        while !left.is_empty() {
            let output = self.simulate_once(&left)?;
            fs::write(format!("{}/{}.{}.log", env!("CARGO_TARGET_TMPDIR"), self.name, left.len()), &output)?;
            passed.extend(tests_with("PASS ", &output));
            if tests_with("START ", &output).filter(|test| left.remove(test)).count() == 0 {
                break;
            }
        }
        Ok(passed)
    }

    fn simulate_once(&self, tests: &BTreeSet<String>) -> Result<Vec<u8>, Box<dyn Error>> {
        let host = HostConfig {
            name: "localhost".to_owned(),
            hostname: "localhost".to_owned(),
            address: Ipv4Addr::new(10, 0, 0, 1),
            preemption: Preemption::Never,
            software: procsim::Software::Machine,
        };
        let config = Config {
            seed: 1,
            hosts: vec![host],
            spin_limit: Duration::from_secs(10),
            interrupted: Arc::default(),
        };
        let mut simulation = Simulation::new(&config)?;
        let storage = simulation.storage(HOST);
        let mut command = Command::new(&self.command[0]);
        self.set_up(command.args(&self.command[1..]).args(tests), Path::new(STORAGE), &storage)?;
        simulation.start(HOST, Program { command, role: Role::Ordinary, prepare: &|_| Ok(()) })?;
        loop {
            match simulation.run_until(TIME_MAX) {
                Ok(events)
                    if simulation.now() < TIME_MAX
                        && !events.iter().any(|event| matches!(event, Event::Exited { .. })) => {}
                Ok(_) => break,
                Err(error) => {
                    println!("  {error}");
                    break;
                }
            }
        }
        Ok(fs::read(storage.join("output"))?)
    }

    /// `scratch` is a directory as the program sees it, and `outside` the same one for this process.
    fn set_up<'a>(
        &self,
        command: &'a mut Command,
        scratch: &Path,
        outside: &Path,
    ) -> std::io::Result<&'a mut Command> {
        let output = File::options().create(true).append(true).open(outside.join("output"))?;
        command
            .env_clear()
            .env("PATH", "/usr/bin:/bin:/usr/sbin")
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .env("TMPDIR", scratch);
        command.current_dir(self.directory.as_deref().unwrap_or(scratch));
        Ok(command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output))
    }
}

fn tests_with(prefix: &str, output: &[u8]) -> impl Iterator<Item = String> {
    let output = String::from_utf8_lossy(output);
    Vec::from_iter(output.lines().filter_map(|line| line.strip_prefix(prefix)).map(str::to_owned)).into_iter()
}
