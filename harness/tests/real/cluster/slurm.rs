//! A real Slurm with four nodes. One of them dies in the middle.

use std::fs;
use std::path::Path;

use super::{START_TIMEOUT, Site, kill};
use crate::suite::runner::Test;
use crate::suite::runner::is_root;
use crate::suite::wait::await_that;

pub(super) const TEST: Test =
    Test::long("a_campaign_on_slurm_comes_to_the_same_although_a_node_dies", || {
        if !is_possible() {
            skipped::stop("slurm", "it needs root, Slurm and MUNGE");
        }
        campaign();
    });

const NODES: [&str; 4] = ["n1", "n2", "n3", "n4"];

/// Whether Slurm is installed, and the tests may start it.
fn is_possible() -> bool {
    let has = |program: &str| Path::new("/usr/sbin").join(program).exists();
    is_root() && ["munged", "slurmctld", "slurmd"].into_iter().all(has)
}

/// Starts the cluster. Returns the process of each node.
fn start(site: &mut Site) -> [i32; 4] {
    let path = site.workdir.path("").display().to_string();
    let host = fs::read_to_string("/proc/sys/kernel/hostname").expect("a machine has a name");
    let host = host.trim().split('.').next().unwrap_or_default().to_owned();
    site.workdir.write("key", [7; 1_024]);
    site.workdir.set_mode("key", 0o400);
    fs::create_dir(site.workdir.path("state")).expect("the directory can be written");
    // Slurm repeats a job only once the credentials of its first try have expired, which takes two minutes by default.
    let settings = format!(
        "ClusterName=t\nSlurmctldHost={host}(127.0.0.1)\nAuthInfo=socket={path}m.sock,cred_expire=5\nSlurmUser=root\n\
         StateSaveLocation={path}state\nSlurmdSpoolDir={path}%n\nSlurmctldPidFile={path}ctld.pid\n\
         SlurmdPidFile={path}%n.pid\nSlurmctldLogFile={path}ctld.log\nSlurmdLogFile={path}%n.log\n\
         ProctrackType=proctrack/linuxproc\nSelectType=select/cons_tres\nSelectTypeParameters=CR_CPU\n\
         SlurmdParameters=config_overrides\nSlurmctldPort=17000\nSlurmdTimeout=10\n\
         NodeName=n[1-4] NodeHostname={host} NodeAddr=127.0.0.1 Port=[17001-17004] CPUs=1\n\
         PartitionName=main Nodes=ALL Default=YES State=UP\n"
    );
    site.workdir.write("slurm.conf", settings);
    site.workdir.variables.push(("SLURM_CONF", format!("{path}slurm.conf")));
    let munge = format!(
        "--foreground --key-file={path}key --socket={path}m.sock --pid-file={path}munged.pid \
         --log-file={path}munged.log --seed-file={path}seed"
    );
    site.daemon("/usr/sbin/munged", &munge);
    let socket = site.workdir.path("m.sock");
    assert!(await_that(START_TIMEOUT, || socket.exists()), "munge does not start");
    site.daemon("/usr/sbin/slurmctld", "-D");
    let nodes = NODES.map(|node| site.daemon("/usr/sbin/slurmd", &format!("-D -N {node}")));
    let is_up = || {
        let idle = site.workdir.command("sinfo").args(["-h", "-t", "idle", "-o", "%D"]).output();
        idle.is_ok_and(|output| output.stdout.starts_with(b"4"))
    };
    assert!(await_that(START_TIMEOUT, is_up), "Slurm does not start");
    nodes
}

fn campaign() {
    let mut site = Site::new();
    let nodes = start(&mut site);
    site.submit("slurm", |worker| {
        let node = worker.variable("SLURMD_NODENAME").expect("Slurm names the node");
        kill(nodes[NODES.iter().position(|name| *name == node).expect("it is one of the nodes")]);
        kill(worker.pid);
        // Slurm would find out by itself, after a while.
        let down = ["update", &format!("NodeName={node}"), "State=DOWN", "Reason=dead"];
        let text = site.workdir.command("scontrol").args(down).status();
        assert!(text.is_ok_and(|status| status.success()), "Slurm does not take the node down");
    });
}
