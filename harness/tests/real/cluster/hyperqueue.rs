//! A real HyperQueue. PyPI has its server, its workers and a Python client, but not its command `hq`, so a script stands in for that.

use crate::suite::runner::Test;
use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use super::{Site, kill};

pub(super) const TEST: Test =
    Test::long("a_campaign_on_hyperqueue_comes_to_the_same_although_a_worker_dies", || {
        if !is_possible() {
            skipped::stop("hyperqueue", "Python has no module hyperqueue");
        }
        campaign();
    });

/// Starts a server with two workers, and stops them when its input ends.
const CLUSTER: &str = r#"
import os, sys
from hyperqueue import LocalCluster
from hyperqueue.cluster import WorkerConfig
with LocalCluster(os.path.abspath("server")) as cluster:
    for _ in range(2):
        cluster.start_worker(WorkerConfig(cores=1))
    print("ready", flush=True)
    sys.stdin.read()
"#;

/// Does what `hq submit` does.
const HQ: &str = r#"#!/usr/bin/env python3
import argparse, os, sys
from hyperqueue import Client, Job
from hyperqueue.ffi.protocol import ResourceRequest

def numbers(array):
    for part in array.split(","):
        first, _, last = part.partition("-")
        yield from range(int(first), int(last or first) + 1)

parser = argparse.ArgumentParser()
parser.add_argument("submit", choices=["submit"])
parser.add_argument("--wait", action="store_true", required=True)
for option in ["name", "cpus", "array", "stdout", "stderr"]:
    parser.add_argument("--" + option, required=True)
parser.add_argument("command", nargs="+")
args = parser.parse_args()
job = Job(name=args.name, max_fails=None)
for number in numbers(args.array):
    logs = {kind: getattr(args, kind).replace("%{TASK_ID}", str(number)) for kind in ["stdout", "stderr"]}
    job.program(args.command, resources=ResourceRequest(cpus=int(args.cpus)), **logs).task_id = number
client = Client(os.path.abspath("server"))
sys.exit(0 if client.wait_for_jobs([client.submit(job)], raise_on_error=False) else 1)
"#;

fn is_possible() -> bool {
    let python = Command::new("python3").args(["-c", "import hyperqueue"]).stderr(Stdio::null()).status();
    python.is_ok_and(|status| status.success())
}

fn campaign() {
    let mut site = Site::new();
    fs::create_dir(site.workdir.path("server")).expect("the directory can be written");
    // The first Python of this path has the module.
    let path = std::env::var("PATH").expect("there is a path");
    site.workdir.variables.push(("PATH", format!("{}:{path}", site.workdir.path("").display())));
    let mut python = site.workdir.command("python3");
    python.args(["-c", CLUSTER]).stdin(Stdio::piped()).stdout(Stdio::piped());
    site.daemons.push(python.spawn().expect("it is installed"));
    let cluster = site.daemons.last_mut().expect("one was just added");
    let message = BufReader::new(cluster.stdout.take().expect("it is piped")).lines();
    assert!(message.map_while(Result::ok).any(|line| line == "ready"), "HyperQueue does not start");

    site.workdir.write("hq", HQ);
    site.workdir.set_mode("hq", 0o755);
    site.submit("hyperqueue", |worker| kill(worker.pid));
}
