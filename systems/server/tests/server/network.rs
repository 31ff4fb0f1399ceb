//! Tests that nodes reconnect after all kinds of network failures.
//!
//! Time is counted in ticks of the nodes, which share a thread with the test. On a busy machine ticks take longer, so no bound depends on
//! the machine's speed.

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::{fs, io, thread};

use socket2::SockRef;
use tokio::net::TcpListener;

use crate::node::{TestCluster, ask, eventually, node, with_running, with_stopped};
use crate::toy::{Answer, Ask};

/// How long it may take until messages flow again: 1.5 s on an idle machine.
const RECOVERY_TICKS: usize = 75;

/// The same if no connection has to time out first: one second.
const PROMPT_TICKS: usize = 50;

#[test]
#[ignore = "long"]
fn a_restarted_node_gets_messages_again_at_once() {
    with_running(2, async |mut cluster| {
        eventually(|| 0 < cluster.last_ping(node(1), node(2))).await;
        cluster.kill(node(2)).await;
        let ticks = cluster.ticks(node(1));
        eventually(|| ticks + 150 < cluster.ticks(node(1))).await;
        cluster.start(node(2)).await;
        await_ping(&cluster, PROMPT_TICKS).await;
    });
}

#[test]
fn messages_flow_within_a_second_after_a_short_cut() {
    cut_and_heal(10);
}

#[test]
#[ignore = "long"]
fn messages_flow_within_a_second_after_a_cut_whether_or_not_it_ended_connections() {
    in_parallel(&[10, 40, 60, 100], cut_and_heal);
}

#[test]
#[ignore = "long"]
fn messages_flow_within_a_second_after_a_cut_with_long_tcp_retransmission_times() {
    cut_and_heal(450);
}

#[test]
#[ignore = "long"]
fn a_client_is_answered_within_a_second_after_a_cut() {
    in_parallel(&[20, 100, 170], |ticks| {
        with_running(1, async |cluster| {
            let mut client = cluster.repeating_client();
            ask(&mut client, node(1), Ask::Seed).await;
            set_cut(&cluster, Cut::Begin);
            let before = cluster.ticks(node(1));
            let asked = tokio::task::spawn_local(async move { ask(&mut client, node(1), Ask::Seed).await });
            eventually(|| before + ticks < cluster.ticks(node(1))).await;
            assert!(!asked.is_finished(), "the cut leaks");
            set_cut(&cluster, Cut::End);
            let healed = cluster.ticks(node(1));
            asked.await.unwrap();
            let took = cluster.ticks(node(1)) - healed;
            assert!(took < RECOVERY_TICKS, "{took} ticks after a cut of {ticks}");
        });
    });
}

/// Runs `test` for all `cases` at the same time, because each of them only waits.
#[expect(clippy::disallowed_methods, reason = "each case has real sockets and its own thread")]
fn in_parallel<T: Copy + Send>(cases: &[T], test: fn(T)) {
    thread::scope(|scope| {
        for &case in cases {
            scope.spawn(move || test(case));
        }
    });
}

/// Waits until n2 hears a ping that n1 has not sent yet. That must take fewer than `ticks_max` ticks.
async fn await_ping(cluster: &TestCluster, ticks_max: usize) {
    let begun = cluster.ticks(node(1));
    eventually(|| (begun as u64) < cluster.last_ping(node(1), node(2))).await;
    let took = cluster.ticks(node(1)) - begun;
    assert!(took < ticks_max, "a ping arrived after {took} ticks");
}

/// Cuts two nodes off from each other for this many ticks.
fn cut_and_heal(ticks: u64) {
    with_running(2, async |cluster| {
        let one = node(1);
        let two = node(2);
        let heard = || (cluster.last_ping(one, two), cluster.last_ping(two, one));
        let ticked = || (cluster.ticks(one) as u64, cluster.ticks(two) as u64);
        eventually(|| 0 < heard().0 && 0 < heard().1).await;
        set_cut(&cluster, Cut::Begin);
        let before = heard();
        eventually(|| before.0 + ticks < ticked().0 && before.1 + ticks < ticked().1).await;
        let after = heard();
        let now = ticked();
        // Data that had arrived before the cut but was not read yet still counts.
        assert!(after.0 <= before.0 + 5 && after.1 <= before.1 + 5, "the cut leaks");
        set_cut(&cluster, Cut::End);
        eventually(|| now.0 < heard().0 && now.1 < heard().1).await;
        let took = ticked().0 - now.0;
        assert!(took < RECOVERY_TICKS as u64, "{took} ticks after a cut of {ticks}");
    });
}

#[test]
#[ignore = "long"]
fn a_node_that_reads_nothing_does_not_delay_the_others() {
    with_stopped(2, async |mut cluster| {
        // It accepts connections, but reads nothing.
        let deaf = TcpListener::bind(cluster.peers[&node(2)]).await.unwrap();
        cluster.start(node(1)).await;
        let (_connection, _) = deaf.accept().await.unwrap();
        let mut client = cluster.client(1);
        let before = resident_bytes();
        for _ in 0..5000 {
            ask(&mut client, node(1), Ask::Tell(node(2), 64 * 1024)).await;
        }
        assert_eq!(ask(&mut client, node(1), Ask::Echo(vec![1])).await, Answer::Echo(vec![1]));
        // 320 MB were sent to it.
        let held = resident_bytes().saturating_sub(before);
        println!("{held} bytes are held for a deaf node");
        assert!(held < 150 * 1024 * 1024, "{held} bytes are queued for a node that reads nothing");
    });
}

#[test]
#[ignore = "long"]
fn long_messages_do_not_delay_pings() {
    with_running(2, async |cluster| {
        let mut client = cluster.client(1);
        for _ in 0..500 {
            ask(&mut client, node(1), Ask::Tell(node(2), 256 * 1024)).await;
        }
        await_ping(&cluster, PROMPT_TICKS).await;
    });
}

#[derive(Clone, Copy)]
enum Cut {
    Begin,
    End,
}

/// Makes all sockets of the nodes drop their input before TCP sees it, including listeners, as if a cable was cut.
/// These listeners cannot be reached by sockets that are created in the meantime.
fn set_cut(cluster: &TestCluster, cut: Cut) {
    let hops = match cut {
        Cut::Begin => libc::c_int::from(u8::MAX),
        Cut::End => 0,
    };
    for entry in fs::read_dir("/proc/self/fd").unwrap() {
        let Ok(number) = entry.unwrap().file_name().to_string_lossy().parse() else {
            continue;
        };
        let Some(copy) = duplicate(number) else {
            continue;
        };
        let socket = SockRef::from(&copy);
        let is_of_cluster = [socket.local_addr(), socket.peer_addr()].into_iter().flatten().any(|address| {
            address.as_socket().is_some_and(|address| cluster.peers.values().any(|&peer| peer == address))
        });
        if is_of_cluster {
            require_hops(&copy, hops).unwrap();
        }
    }
}

/// `None` if another thread has closed the descriptor.
fn duplicate(number: RawFd) -> Option<OwnedFd> {
    // SAFETY: the call accesses no memory, and fails if the descriptor is not open.
    let copy = unsafe { libc::fcntl(number, libc::F_DUPFD_CLOEXEC, 0) };
    // SAFETY: the copy is new, so nothing else owns it.
    (0 <= copy).then(|| unsafe { OwnedFd::from_raw_fd(copy) })
}

/// The socket drops packets that may travel over fewer than this number of hops. Linux sends packets for 64 hops. No privilege is needed,
/// unlike for a packet filter on some machines.
fn require_hops(socket: &OwnedFd, hops: libc::c_int) -> io::Result<()> {
    let value = std::ptr::from_ref(&hops).cast();
    let length = size_of_val(&hops) as libc::socklen_t;
    // SAFETY: the socket is open, and the kernel reads one number of this length.
    let result =
        unsafe { libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_IP, libc::IP_MINTTL, value, length) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

fn resident_bytes() -> usize {
    let statm = fs::read_to_string("/proc/self/statm").unwrap();
    statm.split(' ').nth(1).unwrap().parse::<usize>().unwrap() * 4096
}
