//! Network faults: they take effect, they are as strong as ordered, and they end.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use nemesis::lab::{Counters, Impairment, Lab, ProbeResult};
use nemesis_policy::{Breakage, ConnectionFault, Release};
use replication::NodeId;

use super::engine::{clients, connect, lab_of, link, ping, server};
use super::marks::{LIMIT, await_that};
use super::servers::PORT;

const N1: fn() -> NodeId = || NodeId::replica(1);
const N2: fn() -> NodeId = || NodeId::replica(2);

/// Much longer than a byte takes on a link that works.
const STALL: Duration = Duration::from_millis(100);

fn echo_lab() -> (Lab, TcpStream) {
    let mut lab = lab_of(2);
    lab.start(N1(), &server("echo")).unwrap();
    let mut stream = connect(&lab, N1());
    ping(&mut stream).unwrap();
    (lab, stream)
}

pub(crate) fn cut_and_mend() {
    let (lab, mut stream) = echo_lab();
    for link in [link(clients(), N1()), link(N1(), clients())] {
        lab.cut(link).unwrap();
        stream.set_read_timeout(Some(STALL)).unwrap();
        let stalled = ping(&mut stream).expect_err("nothing can come back");
        assert_eq!(stalled.kind(), io::ErrorKind::WouldBlock, "{stalled}");
        lab.reconnect(link).unwrap();
        stream.set_read_timeout(Some(LIMIT)).unwrap();
        stream.read_exact(&mut [0]).expect("the same connection goes on");
    }
    let counted = lab.counters(link(N1(), clients())).unwrap();
    assert!(counted.dropped > 0 && counted.forwarded > 0, "{counted:?}");
}

pub(crate) fn broken_connections() {
    use io::ErrorKind::{ConnectionReset, WouldBlock};

    let (lab, mut bystander) = echo_lab();
    let replies = link(N1(), clients());
    for (how, timeout, arrives, error) in [
        (ConnectionFault::Reset, LIMIT, "", ConnectionReset),
        (ConnectionFault::PartialReply, LIMIT, "ab", ConnectionReset),
        (ConnectionFault::Silence, STALL, "", WouldBlock),
    ] {
        let mut stream = connect(&lab, N1());
        let breakage = Some(Breakage { how, every: 1, count: 1 });
        lab.set_impairment(replies, &Impairment { breakage, ..Impairment::NONE }).unwrap();
        stream.write_all(b"abcd").unwrap();
        stream.set_read_timeout(Some(timeout)).unwrap();
        let mut reply = Vec::new();
        assert_eq!(stream.read_to_end(&mut reply).unwrap_err().kind(), error, "{how:?}");
        assert_eq!(reply, arrives.as_bytes(), "{how:?}");
        // After a timeout, the reply may be yet to come, and the fault would hit a ping instead.
        if error == ConnectionReset {
            ping(&mut bystander).unwrap();
            ping(&mut connect(&lab, N1())).unwrap();
        }
    }
}

pub(crate) fn held_connection() {
    let (lab, mut bystander) = echo_lab();
    let replies = link(N1(), clients());
    let mut stream = connect(&lab, N1());
    let breakage = Some(Breakage { how: ConnectionFault::Hold, every: 1, count: 1 });
    lab.set_impairment(replies, &Impairment { breakage, ..Impairment::NONE }).unwrap();
    stream.write_all(b"abcd").unwrap();
    stream.set_read_timeout(Some(STALL)).unwrap();
    let mut reply = [0; 4];
    assert_eq!(stream.read_exact(&mut reply).unwrap_err().kind(), io::ErrorKind::WouldBlock);
    lab.set_impairment(replies, &Impairment::NONE).unwrap();
    stream.set_read_timeout(Some(LIMIT)).unwrap();
    stream.read_exact(&mut reply).unwrap();
    assert_eq!(&reply, b"abcd");
    ping(&mut bystander).unwrap();
}

pub(crate) fn new_connections() {
    let (lab, _) = echo_lab();
    lab.cut(link(N1(), clients())).unwrap();
    let address = SocketAddr::from((lab.address(N1()).unwrap(), PORT));
    let early = TcpStream::connect_timeout(&address, STALL).expect_err("the answer is lost");
    assert_eq!(early.kind(), io::ErrorKind::TimedOut, "{early}");
    let late = std::thread::spawn(move || TcpStream::connect_timeout(&address, LIMIT));
    std::thread::sleep(STALL);
    assert!(!late.is_finished());
    lab.reconnect(link(N1(), clients())).unwrap();
    ping(&mut late.join().unwrap().expect("the kernel tries it again")).unwrap();
}

pub(crate) fn same_port() {
    let mut lab = lab_of(2);
    for node in [N1(), N2()] {
        let address = SocketAddr::from((lab.address(node).unwrap(), PORT));
        let refused = TcpStream::connect_timeout(&address, LIMIT).expect_err("nobody listens");
        assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused, "{refused}");
        lab.start(node, &server("echo")).unwrap();
        ping(&mut connect(&lab, node)).unwrap();
    }
}

pub(crate) fn probes_and_counters() {
    let mut lab = lab_of(2);
    let there = link(N1(), N2());
    let back = link(N2(), N1());
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Arrived);
    let before = (lab.counters(there).unwrap(), lab.counters(back).unwrap());
    lab.cut(there).unwrap();
    assert!(lab.is_cut(there).unwrap() && !lab.is_cut(back).unwrap());
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Dropped);
    assert_eq!(lab.probe(back).unwrap(), ProbeResult::Arrived);
    let after = (lab.counters(there).unwrap(), lab.counters(back).unwrap());
    let dropped = before.0.dropped + 1;
    let forwarded = before.1.forwarded + 1;
    assert_eq!(after.0, Counters { dropped, ..before.0 });
    assert_eq!(after.1, Counters { forwarded, ..before.1 });
    lab.reconnect(there).unwrap();
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Arrived);
    lab.set_impairment(there, &Impairment { loss_ppm: 1_000_000, ..Impairment::NONE }).unwrap();
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Lost);
}

pub(crate) fn probe_of_a_node_that_is_down() {
    let mut lab = lab_of(1);
    let there = link(clients(), N1());
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Arrived);
    lab.start(N1(), &server("echo")).unwrap();
    lab.pause(N1()).unwrap();
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Arrived);
    lab.kill(N1()).unwrap();
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Arrived);
}

pub(crate) fn capture() {
    let mut lab = lab_of(2);
    let there = link(N1(), N2());
    let back = link(N2(), N1());
    assert_eq!(lab.probe(there).unwrap(), ProbeResult::Arrived);
    lab.cut(back).unwrap();
    assert_eq!(lab.probe(back).unwrap(), ProbeResult::Dropped);
    let capture = lab.close();
    for (link, arrives) in [(there, true), (back, false)] {
        let packets: Vec<_> = capture.packets().filter(|packet| packet.link == link).collect();
        assert!(packets.iter().any(|packet| packet.arrived.is_some() == arrives), "{packets:?}");
        // The headers of IP and UDP, and the eight bytes of a probe.
        assert!(packets.iter().all(|packet| packet.length == 36 && packet.bytes.len() == 36), "{packets:?}");
    }
}

pub(crate) fn delays() {
    let (lab, mut stream) = echo_lab();
    let delay = Duration::from_millis(20);
    let jitter = Duration::from_millis(20);
    // A busy machine may delay any packet. So the test waits for one round trip that is no longer than it has to be.
    let mut times_with = |shape: Impairment| {
        lab.set_impairment(link(clients(), N1()), &shape).unwrap();
        let mut times: Vec<Duration> = (0..30).map(|_| round_trip(&mut stream)).collect();
        times.sort_unstable();
        assert!(shape.delay <= times[0], "{shape:?}: {times:?}");
        let is_prompt = || round_trip(&mut stream) < shape.delay + jitter / 2;
        assert!(await_that(LIMIT, is_prompt), "{shape:?}: {times:?}");
        times
    };
    times_with(Impairment { delay, ..Impairment::NONE });
    let has_jitter = || {
        let times = times_with(Impairment { delay, jitter, ..Impairment::NONE });
        jitter / 4 < times[25] - times[5]
    };
    assert!(await_that(LIMIT, has_jitter), "there is no jitter");
    times_with(Impairment::NONE);
}

fn round_trip(stream: &mut TcpStream) -> Duration {
    let begin = Instant::now();
    ping(stream).unwrap();
    begin.elapsed()
}

pub(crate) fn cut_of_what_is_on_its_way() {
    let lab = lab_of(1);
    let there = link(clients(), N1());
    let delay = Duration::from_secs(3);
    lab.set_impairment(there, &Impairment { delay, ..Impairment::NONE }).unwrap();
    let socket = UdpSocket::bind((lab.address(clients()).unwrap(), 0)).unwrap();
    socket.send_to(&[0], (lab.address(N1()).unwrap(), PORT)).unwrap();
    assert!(await_that(LIMIT, || lab.sent(there).unwrap().datagrams == 1));
    assert_eq!(lab.counters(there).unwrap(), Counters { forwarded: 0, dropped: 0 });
    lab.cut(there).unwrap();
    assert!(await_that(LIMIT, || lab.counters(there).unwrap().dropped == 1));
    assert_eq!(lab.counters(there).unwrap().forwarded, 0);
}

pub(crate) fn holding() {
    let lab = lab_of(1);
    let there = link(clients(), N1());
    lab.set_impairment(there, &Impairment { hold: Some(Release::InOrder), ..Impairment::NONE }).unwrap();
    let socket = UdpSocket::bind((lab.address(clients()).unwrap(), 0)).unwrap();
    for _ in 0..3 {
        socket.send_to(&[0], (lab.address(N1()).unwrap(), PORT)).unwrap();
    }
    assert!(await_that(LIMIT, || lab.sent(there).unwrap().datagrams == 3));
    assert_eq!(lab.counters(there).unwrap(), Counters { forwarded: 0, dropped: 0 });
    lab.set_impairment(there, &Impairment::NONE).unwrap();
    assert!(await_that(LIMIT, || lab.counters(there).unwrap().forwarded == 3));
}

/// The sender has given up, so only the switch can deliver its segment.
pub(crate) fn last_segment_after_a_cut() {
    let lab = lab_of(1);
    let there = link(clients(), N1());
    lab.cut(there).unwrap();
    let address = SocketAddr::from((lab.address(N1()).unwrap(), PORT));
    TcpStream::connect_timeout(&address, STALL).expect_err("the link is cut");
    assert!(await_that(LIMIT, || 0 < lab.counters(there).unwrap().dropped));
    lab.reconnect(there).unwrap();
    assert!(await_that(LIMIT, || lab.counters(there).unwrap().forwarded == 1));
}

pub(crate) fn bandwidth() {
    const PACKETS: u64 = 600;
    const PACKET_BYTES: u64 = 1400;
    const BYTES_PER_SECOND: u64 = 4_000_000;
    let lab = lab_of(1);
    let shape = Impairment { bytes_per_second: BYTES_PER_SECOND, ..Impairment::NONE };
    lab.set_impairment(link(clients(), N1()), &shape).unwrap();
    let begin = Instant::now();
    // The link's queue has room for a quarter of a second. All packets just fit, so a slower link would drop some.
    let (dropped, forwarded) = send_datagrams(&lab, PACKETS, PACKET_BYTES);
    let took = begin.elapsed();
    assert_eq!((dropped, forwarded), (0, PACKETS));
    let expected = Duration::from_micros(PACKETS * (PACKET_BYTES + 28) * 1_000_000 / BYTES_PER_SECOND);
    assert!(expected <= took, "it took {took:?} and not {expected:?}");
}

pub(crate) fn loss() {
    let lab = lab_of(1);
    lab.set_impairment(link(clients(), N1()), &Impairment { loss_ppm: 100_000, ..Impairment::NONE }).unwrap();
    let (dropped, _) = send_datagrams(&lab, 2000, 100);
    assert!((140..260).contains(&dropped), "{dropped} of 2000 were lost");
}

pub(crate) fn duplicates() {
    const PACKETS: u64 = 2000;
    let lab = lab_of(1);
    let there = link(clients(), N1());
    let spread = Duration::from_millis(5);
    lab.set_impairment(there, &Impairment { duplicate_ppm: 100_000, spread, ..Impairment::NONE }).unwrap();
    let before = lab.counters(there).unwrap();
    let socket = UdpSocket::bind((lab.address(clients()).unwrap(), 0)).unwrap();
    for _ in 0..PACKETS {
        socket.send_to(&[0; 100], (lab.address(N1()).unwrap(), 9)).unwrap();
    }
    let more = || lab.counters(there).unwrap().forwarded - before.forwarded;
    assert!(await_that(LIMIT, || PACKETS + 140 < more()), "{} of {PACKETS}", more());
    std::thread::sleep(spread * 4);
    assert!(more() < PACKETS + 260, "{} of {PACKETS}", more());
}

pub(crate) fn corruption() {
    let (lab, mut stream) = echo_lab();
    let back = link(N1(), clients());
    lab.set_impairment(back, &Impairment { corrupt_ppm: 100_000, ..Impairment::NONE }).unwrap();
    stream.set_read_timeout(Some(LIMIT)).unwrap();
    let sent: Vec<u8> = (0..300_000_u32).map(|number| (number % 251) as u8).collect();
    let mut received = vec![0; sent.len()];
    for (sent, received) in sent.chunks(4096).zip(received.chunks_mut(4096)) {
        stream.write_all(sent).unwrap();
        stream.read_exact(received).unwrap();
    }
    assert!(sent == received, "a wrong bit reached the application");
    assert!(0 < checksum_errors(), "the receiver's kernel found no wrong checksum");
    let capture = lab.close();
    let fates: Vec<bool> =
        capture.packets().filter(|it| it.link == back).map(|it| it.arrived.is_some()).collect();
    let spoilt = fates.iter().filter(|arrived| !**arrived).count();
    assert!((fates.len() / 20..fates.len() / 5).contains(&spoilt), "{spoilt} of {}", fates.len());
}

/// The number of TCP segments with a wrong checksum that the clients' host has received.
fn checksum_errors() -> u64 {
    let counters = std::fs::read_to_string("/proc/thread-self/net/snmp").unwrap();
    let mut lines = counters.lines().filter(|line| line.starts_with("Tcp:"));
    let names = lines.next().unwrap();
    let values = lines.next().unwrap();
    let mut counters = names.split(' ').zip(values.split(' '));
    counters.find(|(name, _)| *name == "InCsumErrors").unwrap().1.parse().unwrap()
}

pub(crate) fn flapping() {
    let lab = lab_of(1);
    let there = link(clients(), N1());
    let flap = Duration::from_millis(20);
    lab.set_impairment(there, &Impairment { flap, ..Impairment::NONE }).unwrap();
    let socket = UdpSocket::bind((lab.address(clients()).unwrap(), 0)).unwrap();
    let dropped = || {
        let before = lab.counters(there).unwrap();
        socket.send_to(&[0], (lab.address(N1()).unwrap(), 9)).unwrap();
        assert!(await_that(LIMIT, || lab.counters(there).unwrap() != before));
        before.dropped < lab.counters(there).unwrap().dropped
    };
    for _ in 0..3 {
        assert!(await_that(LIMIT, dropped), "it does not go down");
        assert!(await_that(LIMIT, || !dropped()), "it does not go up");
    }
}

pub(crate) fn overtaking() {
    const PACKETS: u64 = 200;
    let lab = lab_of(1);
    let there = link(clients(), N1());
    // Packets that become due while the switch waits for a CPU arrive at the same time.
    let spread = Duration::from_secs(1);
    lab.set_impairment(there, &Impairment { reorder_ppm: 1_000_000, spread, ..Impairment::NONE }).unwrap();
    assert_eq!(send_datagrams(&lab, PACKETS, 100), (0, PACKETS));
    let capture = lab.close();
    let arrivals: Vec<_> =
        capture.packets().filter(|it| it.link == there).filter_map(|it| it.arrived).collect();
    let overtaken = arrivals.windows(2).filter(|pair| pair[1] < pair[0]).count();
    assert!(10 < overtaken, "{overtaken} of {} were overtaken by the next one", arrivals.len());
}

/// With segmentation offload, a loss would drop 64 KiB at once.
pub(crate) fn segmentation() {
    const BYTES: u64 = 4 << 20;
    const WIRE_PACKETS: u64 = BYTES / 1448;
    let mut lab = lab_of(1);
    lab.start(N1(), &server("sink")).unwrap();
    let there = link(clients(), N1());
    let rare_loss = Impairment { loss_ppm: 1, ..Impairment::NONE };
    // How many segments the kernel joins, and how many it sends again, depends on the round-trip time.
    for (shape, has_offload) in [(Impairment::NONE, true), (rare_loss, false), (Impairment::NONE, true)] {
        lab.set_impairment(there, &shape).unwrap();
        let before = lab.counters(there).unwrap();
        let mut stream = connect(&lab, N1());
        stream.write_all(&vec![0; BYTES as usize]).unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        stream.read_exact(&mut [0; 8]).unwrap();
        let packets = lab.counters(there).unwrap().forwarded - before.forwarded;
        assert_eq!(packets < WIRE_PACKETS, has_offload, "{packets} packets with {shape:?}");
    }
}

/// Sends datagrams from the clients to a node, and returns how many were dropped and forwarded.
fn send_datagrams(lab: &Lab, packets: u64, bytes: u64) -> (u64, u64) {
    let there = link(clients(), N1());
    let before = lab.counters(there).unwrap();
    let socket = UdpSocket::bind((lab.address(clients()).unwrap(), 0)).unwrap();
    for _ in 0..packets {
        // The lab's own socket receives them, so that nothing is sent back.
        socket.send_to(&vec![0; bytes as usize], (lab.address(N1()).unwrap(), 9)).unwrap();
    }
    let seen = || {
        let now = lab.counters(there).unwrap();
        (now.dropped - before.dropped, now.forwarded - before.forwarded)
    };
    assert!(await_that(LIMIT, || seen().0 + seen().1 == packets), "{:?} of {packets}", seen());
    seen()
}
