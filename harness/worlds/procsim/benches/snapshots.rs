//! Measures how long it takes to restore a cluster of three etcd nodes from a snapshot.
//!
//!     cargo bench -p procsim --bench snapshots
//!
//! It needs Debian's `etcd-server`.
#![expect(clippy::disallowed_methods, reason = "it reads the clock")]

use std::error::Error;
use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::process::{Command, Stdio, exit};
use std::sync::Arc;
use std::time::{Duration, Instant};

use procsim::{
    Config, Forked, HostConfig, HostId, Preemption, Program, Role, STORAGE, Simulation, Software,
    Surroundings,
};
use rustix::process::{WaitOptions, waitpid};

const HOSTS: [HostId; 3] = [HostId(0), HostId(1), HostId(2)];
const ROUNDS: usize = 21;

/// The time that the cluster gets to elect a leader.
const START: Duration = Duration::from_secs(5);

fn main() -> Result<(), Box<dyn Error>> {
    let mut simulation = start()?;
    let mut of_new_moment = Vec::new();
    let mut of_same_moment = Vec::new();
    for _ in 0..ROUNDS {
        run_for(&mut simulation, Duration::from_millis(200))?;
        of_new_moment.push(time_copy(&mut simulation)?);
        of_same_moment.push(time_copy(&mut simulation)?);
    }
    println!("snapshot and first restore  {:.1?}", median(of_new_moment));
    println!("each further restore        {:.1?}", median(of_same_moment));
    Ok(())
}

fn start() -> Result<Simulation, Box<dyn Error>> {
    let address = |host: HostId| Ipv4Addr::new(10, 0, 0, host.0 as u8 + 1);
    let name = |host: HostId| format!("n{}", host.0 + 1);
    let url = |host| format!("http://{}:2380", address(host));
    let config = |host| HostConfig {
        name: name(host),
        hostname: name(host),
        address: address(host),
        preemption: Preemption::Never,
        software: Software::Machine,
    };
    let mut simulation = Simulation::new(&Config {
        seed: 1,
        hosts: HOSTS.map(config).into(),
        spin_limit: Duration::from_secs(10),
        interrupted: Arc::default(),
    })?;
    let cluster = HOSTS.map(|host| format!("{}={}", name(host), url(host))).join(",");
    for host in HOSTS {
        let log = File::create(simulation.storage(host).join("log"))?;
        let mut command = Command::new("etcd");
        command.args(["--name", &name(host), "--initial-cluster", &cluster]);
        command.args(["--listen-peer-urls", &url(host), "--initial-advertise-peer-urls", &url(host)]);
        command.current_dir(STORAGE).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        simulation.start(host, Program { command, role: Role::Ordinary, prepare: &|_| Ok(()) })?;
    }
    run_for(&mut simulation, START)?;
    let log = fs::read_to_string(simulation.storage(HOSTS[0]).join("log"))?;
    if log.contains("elected leader") {
        Ok(simulation)
    } else {
        Err(format!("etcd has no leader:\n{log}").into())
    }
}

fn run_for(simulation: &mut Simulation, time: Duration) -> Result<(), procsim::Error> {
    let until = simulation.now() + time;
    while simulation.now() < until {
        simulation.run_until(until)?;
    }
    Ok(())
}

/// The time until a copy is ready to run.
fn time_copy(simulation: &mut Simulation) -> Result<Duration, Box<dyn Error>> {
    let began = Instant::now();
    match simulation.fork(Surroundings { prepare: &|_, _| Ok(()), pipes: &[] })? {
        Forked::Parent(child) => {
            let took = began.elapsed();
            waitpid(Some(child), WaitOptions::empty())?;
            Ok(took)
        }
        Forked::Child => {
            HOSTS.into_iter().try_for_each(|host| simulation.kill(host))?;
            exit(0)
        }
        Forked::Refused(reason) => Err(reason.into()),
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}
