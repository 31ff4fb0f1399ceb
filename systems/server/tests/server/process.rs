//! A node in its own process: this test binary, started again.

use std::env;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, ExitStatus, Stdio};

use replica_server::{BootArgs, Listen, serve};
use rustix::process::{Pid, Signal, kill_process};

use crate::node::{TestCluster, ask, node, with_stopped};
use crate::toy::{Answer, Ask, Toy};

/// This variable makes the process a node. It contains the node's address and the directory of its files.
const BE_A_NODE: &str = "TOY_NODE";

/// A node in its own process, which ends with the test.
struct Process(Child);

impl Process {
    /// Starts `test` as a node. The test must begin with [`be_a_node_if_asked`].
    fn start(cluster: &TestCluster, test: &str) -> Self {
        let arguments = format!("{} {}", cluster.peers[&node(1)], cluster.data(node(1)).display());
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["--exact", test]).env(BE_A_NODE, arguments).stdout(Stdio::null()).stderr(Stdio::null());
        Self(command.spawn().unwrap())
    }

    fn end(&mut self, signal: Signal) -> ExitStatus {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
        self.0.wait().unwrap()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // This fails if it has already ended.
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// Returns true after this process has run as a node.
fn be_a_node_if_asked() -> bool {
    let Ok(arguments) = env::var(BE_A_NODE) else {
        return false;
    };
    let (address, data) = arguments.split_once(' ').unwrap();
    let listen = Listen { address: address.parse().unwrap(), peers: Default::default() };
    let boot = BootArgs { node: node(1), seed: 1 };
    let events = format!("{data}.events");
    let served = serve::<Toy>(&Vec::new(), boot, listen, data.as_ref(), events.as_ref());
    served.unwrap_or_else(|error| panic!("failed to {error}"));
    true
}

#[test]
fn a_process_ends_cleanly_on_sigterm() {
    if be_a_node_if_asked() {
        return;
    }
    with_stopped(1, async |cluster| {
        let mut process = Process::start(&cluster, "process::a_process_ends_cleanly_on_sigterm");
        ask(&mut cluster.client(1), node(1), Ask::Keep("text".to_owned())).await;
        assert!(process.end(Signal::TERM).success());
    });
}

#[test]
fn a_killed_process_keeps_its_acknowledged_data() {
    if be_a_node_if_asked() {
        return;
    }
    with_stopped(1, async |cluster| {
        let mut client = cluster.client(1);
        let mut expected = Vec::new();
        for life in 0..3 {
            let name = "process::a_killed_process_keeps_its_acknowledged_data";
            let mut process = Process::start(&cluster, name);
            for number in 0..10 {
                expected.push(format!("life {life} number {number}"));
                ask(&mut client, node(1), Ask::Keep(expected[expected.len() - 1].clone())).await;
            }
            assert_eq!(ask(&mut client, node(1), Ask::Kept).await, Answer::Kept(expected.clone()));
            assert_eq!(process.end(Signal::KILL).signal(), Some(9));
        }
    });
}
