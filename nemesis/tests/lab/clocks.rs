//! Nodes with separate clocks.

use std::os::unix::process::ExitStatusExt;
use std::time::Duration;

use nemesis::lab::{Ahead, Drift, Lab, LabError, Shift};
use nemesis_policy::NodeState;
use replication::NodeId;

use super::engine::{lab_of, server};
use super::marks::LIMIT;
use super::nodes::pause_while_starting;

fn n1() -> NodeId {
    NodeId::replica(1)
}

fn lab_with_clocks() -> Lab {
    let mut lab = lab_of(2);
    lab.separate_clocks().unwrap();
    lab
}

pub(crate) fn set_while_running() {
    let mut lab = lab_of(2);
    let hour = Ahead::by(Duration::from_secs(3600));
    let refused = lab.set_clock(n1(), Shift::Ahead(hour));
    assert!(matches!(refused, Err(LabError::WrongClock(..))), "it has the machine's clock");
    lab.separate_clocks().unwrap();
    lab.start(n1(), &server("daemon")).unwrap();
    let strobe = Shift::Strobe { swing: hour, half_period: Duration::from_millis(300) };
    let drift = Shift::Drift(Drift::millionths(-100_000));
    for shift in [Shift::None, Shift::Ahead(hour), strobe, drift, Shift::None] {
        lab.set_clock(n1(), shift).unwrap();
        lab.check_clock(n1()).unwrap();
    }
}

pub(crate) fn pause_and_kill() {
    pause_while_starting(&mut lab_with_clocks());
}

pub(crate) fn leaving() {
    let mut lab = lab_with_clocks();
    for (program, args, expected) in [
        ("true", "", (Some(0), None)),
        ("sh", "exit 3", (Some(3), None)),
        ("sh", "kill -9 $$", (None, Some(9))),
    ] {
        let mut command = server("");
        (command.program, command.args) = (program.into(), vec!["-c".into(), args.into()]);
        lab.start(n1(), &command).unwrap();
        let exit = lab.exits().recv_timeout(LIMIT).expect("it exits at once");
        let status = exit.status.expect("the supervisor reports it");
        assert_eq!((status.code(), status.signal()), expected);
        assert_eq!(lab.state(n1()).unwrap(), NodeState::Down);
    }
    let mut nothing = server("");
    nothing.program = "/no/such/program".into();
    let refused = lab.start(n1(), &nothing).unwrap_err().to_string();
    assert_eq!(refused, "n1 could not be started: /no/such/program: No such file or directory (os error 2)");
}
