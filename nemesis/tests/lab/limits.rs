//! Nodes with too little of a CPU, of memory or of descriptors.

use std::fs;
use std::net::TcpStream;
use std::time::{Duration, Instant};

use nemesis::lab::Lab;
use nemesis_policy::NodeState;
use nemesis_policy::limit::{Limit, Limits};
use replication::NodeId;

use super::engine::{connect, lab_of, ping, server};
use super::marks::{LIMIT, await_that};
use super::servers::PORT;

fn n1() -> NodeId {
    NodeId::replica(1)
}

fn set(lab: &mut Lab, limit: Limit) {
    lab.set_limits(n1(), [limit].into_iter().collect()).unwrap();
    lab.check_limit(n1(), limit).unwrap();
}

/// How long the process `spin` has run.
fn ran() -> Duration {
    let entries = fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    let mut all = entries.filter(|process| {
        let arguments = fs::read_to_string(process.join("cmdline")).unwrap_or_default();
        arguments == "/proc/self/exe\0test-server\0spin\0"
    });
    let schedule = all.next().and_then(|process| fs::read_to_string(process.join("schedstat")).ok());
    let ran = schedule.and_then(|text| text.split(' ').next()?.parse().ok());
    Duration::from_nanos(ran.unwrap_or(0))
}

pub(crate) fn processor() {
    const WORK: Duration = Duration::from_millis(60);
    let mut lab = lab_of(1);
    set(&mut lab, Limit::Processor { percent: 10 });
    // A node that is started again has the same share.
    lab.start(n1(), &server("spin")).unwrap();
    lab.check_limit(n1(), Limit::Processor { percent: 10 }).unwrap();
    assert_eq!(lab.state(n1()).unwrap(), NodeState::Running);
    let begin = Instant::now();
    let before = ran();
    assert!(await_that(LIMIT, || before + WORK < ran()), "it does not run");
    // A busy machine may end one turn late, which evens out.
    let share = || (ran() - before).as_secs_f64() / begin.elapsed().as_secs_f64();
    assert!(await_that(LIMIT, || share() < 0.15), "it ran for {} of the time", share());
    lab.pause(n1()).unwrap();
    let paused = ran();
    assert_eq!(lab.settled(n1(), NodeState::Paused).unwrap(), NodeState::Paused);
    std::thread::sleep(Duration::from_millis(100));
    assert_eq!(ran(), paused, "a paused node takes no turns");
    lab.resume(n1()).unwrap();
    lab.set_limits(n1(), Limits::default()).unwrap();
    assert!(await_that(LIMIT, || paused + WORK < ran()), "it does not run");
    lab.kill(n1()).unwrap();
}

pub(crate) fn memory() {
    ends_the_next_connection(Limit::Memory { more_bytes: 0 });
}

pub(crate) fn descriptors() {
    ends_the_next_connection(Limit::Descriptors { more: 0 });
}

/// `echo` needs a descriptor and a thread with its stack for each connection.
fn ends_the_next_connection(limit: Limit) {
    let mut lab = lab_of(1);
    let mut echo = server("echo");
    // Telling where it failed needs memory, too.
    echo.env.0.insert("RUST_BACKTRACE".into(), "0".into());
    lab.start(n1(), &echo).unwrap();
    let mut first = connect(&lab, n1());
    ping(&mut first).unwrap();
    set(&mut lab, limit);
    ping(&mut first).expect("what it has it keeps");
    lab.set_limits(n1(), Limits::default()).unwrap();
    let mut second = connect(&lab, n1());
    ping(&mut second).expect("the limit is lifted");
    set(&mut lab, limit);
    // It has a descriptor already for the connection for which it waits.
    let address = (lab.address(n1()).unwrap(), PORT);
    let _more = [(); 2].map(|()| TcpStream::connect(address));
    let exit = lab.exits().recv_timeout(LIMIT).expect("it cannot serve another connection");
    assert!(exit.node == n1() && exit.status.is_some_and(|status| !status.success()), "{exit:?}");
    lab.check_limit(n1(), limit).expect("a node that has ended has every limit");
    lab.start(n1(), &echo).unwrap();
    ping(&mut connect(&lab, n1())).expect("a new start has no limit");
    lab.check_limit(n1(), limit).expect("a new start ends it");
}
