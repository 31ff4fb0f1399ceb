//! Two hosts, at 10.0.0.1 and 10.0.0.2, whose programs print to a file.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use procsim::{Config, Error, HostConfig, HostId, Preemption, Program, Role, STORAGE, Simulation};

pub(crate) const A: HostId = HostId(0);
pub(crate) const B: HostId = HostId(1);

static PROBE: LazyLock<PathBuf> = LazyLock::new(|| compile("probe"));
pub(crate) static BUFFERED: LazyLock<PathBuf> = LazyLock::new(|| compile("buffered"));
pub(crate) static COMPARED: LazyLock<PathBuf> = LazyLock::new(|| compile("compared"));
pub(crate) static DEADLINES: LazyLock<PathBuf> = LazyLock::new(|| compile("deadlines"));
pub(crate) static SOCKETS: LazyLock<PathBuf> = LazyLock::new(|| compile("sockets"));
pub(crate) static GENERATED: LazyLock<PathBuf> = LazyLock::new(|| compile("generated"));
pub(crate) static IDLE_LOOPS: LazyLock<PathBuf> = LazyLock::new(|| compile("idle_loops"));
pub(crate) static INHERITED: LazyLock<PathBuf> = LazyLock::new(|| compile("inherited"));
pub(crate) static ECHO: LazyLock<PathBuf> = LazyLock::new(|| compile("echo"));

pub(crate) struct Cluster {
    pub(crate) simulation: Simulation,
    _alone: Option<MutexGuard<'static, ()>>,
}

/// No other thread may start a process during a simulation.
pub(crate) fn alone() -> MutexGuard<'static, ()> {
    static PROCESSES: Mutex<()> = Mutex::new(());
    PROCESSES.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn config(seed: u64, preemption: Preemption) -> Config {
    let host = |name: &str, last| HostConfig {
        name: name.to_owned(),
        hostname: name.to_owned(),
        address: Ipv4Addr::new(10, 0, 0, last),
        preemption,
        software: procsim::Software::Machine,
    };
    Config {
        seed,
        hosts: vec![host("a", 1), host("b", 2)],
        spin_limit: Duration::from_secs(60),
        interrupted: Arc::default(),
    }
}

pub(crate) fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs").join(name)
}

pub(crate) fn built(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("procsim-{name}"))
}

fn compile(name: &str) -> PathBuf {
    let program = built(name);
    let modified = |path: &Path| fs::metadata(path).and_then(|status| status.modified()).ok();
    let mut sources = fs::read_dir(source("")).expect("it is part of the crate").flatten();
    if sources.all(|source| modified(&source.path()) < modified(&program)) {
        return program;
    }
    // Another test process may be running the program of an earlier build.
    let fresh = program.with_extension(std::process::id().to_string());
    let mut compiler = Command::new("cc");
    compiler
        .args(["-O1", "-w", "-pthread", "-fexceptions", "-o"])
        .arg(&fresh)
        .arg(source(&format!("{name}.c")));
    assert!(compiler.status().expect("there is a C compiler").success());
    fs::rename(fresh, &program).expect("both are in one directory");
    program
}

/// What a probe prints on a host of its own, within a minute.
pub(crate) fn probe(name: &str, seed: u64) -> Option<String> {
    let mut cluster = Cluster::new(&config(seed, Preemption::Seeded))?;
    cluster.probe(A, name);
    cluster.run_until(60.0);
    Some(cluster.output(A))
}

impl Cluster {
    /// `None` if this machine cannot run simulations.
    pub(crate) fn new(config: &Config) -> Option<Self> {
        let alone = alone();
        LazyLock::force(&PROBE);
        LazyLock::force(&ECHO);
        LazyLock::force(&GENERATED);
        if let Err(error) = procsim::check() {
            skipped::because("process-simulation", error);
            return None;
        }
        Some(Self { simulation: Simulation::new(config).expect("the check has passed"), _alone: Some(alone) })
    }

    /// For a process that has one thread, and whose parent has made one with [`Self::new`].
    pub(crate) fn in_own_process(config: &Config) -> Self {
        Self { simulation: Simulation::new(config).expect("the check has passed"), _alone: None }
    }

    pub(crate) fn start(&mut self, host: HostId, program: &Path, args: &[&str]) {
        let path = self.simulation.storage(host).join("output");
        let output =
            || File::options().create(true).append(true).open(&path).expect("the storage is writable");
        let mut command = Command::new(program);
        command.args(args).env_clear().env("PATH", "/usr/bin:/bin").env("PYTHONDONTWRITEBYTECODE", "1");
        command.current_dir(STORAGE).stdin(Stdio::null()).stdout(output()).stderr(output());
        self.simulation
            .start(host, Program { command, role: Role::Ordinary, prepare: &|_| Ok(()) })
            .expect("the program exists");
    }

    pub(crate) fn probe(&mut self, host: HostId, name: &str) {
        self.start(host, &PROBE, &[name]);
    }

    pub(crate) fn try_run_until(&mut self, seconds: f64) -> Result<(), Error> {
        let until = Duration::from_secs_f64(seconds);
        while self.simulation.now() < until {
            self.simulation.run_until(until)?;
        }
        Ok(())
    }

    pub(crate) fn run_until(&mut self, seconds: f64) {
        self.try_run_until(seconds).expect("the programs can be simulated");
    }

    pub(crate) fn output(&self, host: HostId) -> String {
        fs::read_to_string(self.simulation.storage(host).join("output")).expect("a program was started")
    }
}
