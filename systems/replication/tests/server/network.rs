//! Tests that nodes reconnect after all kinds of network failures.

use std::os::fd::{AsRawFd, OwnedFd};
use std::{fs, io};

use rustix::process::{PidfdFlags, PidfdGetfdFlags, getpid, pidfd_getfd, pidfd_open};
use socket2::SockRef;
use tokio::net::TcpListener;
use tokio::time::Instant;

use crate::node::{TestCluster, ask, eventually, node, with_running, with_stopped};
use crate::toy::{Answer, Ask};

#[test]
fn a_restarted_node_gets_messages_again_at_once() {
    with_running(2, async |mut cluster| {
        eventually(|| 0 < cluster.last_ping(node(1), node(2))).await;
        cluster.kill(node(2)).await;
        let ticks = cluster.ticks(node(1));
        eventually(|| ticks + 150 < cluster.ticks(node(1))).await;
        cluster.start(node(2)).await;
        let started = Instant::now();
        let ping = cluster.ticks(node(1)) as u64;
        eventually(|| ping < cluster.last_ping(node(1), node(2))).await;
        println!("spoken to {:?} after the start", started.elapsed());
        assert!(started.elapsed().as_millis() < 1000, "{:?}", started.elapsed());
    });
}

#[test]
fn messages_flow_within_a_second_after_a_cut_too_short_to_notice() {
    cut_and_heal(10);
    cut_and_heal(40);
}

#[test]
fn messages_flow_within_a_second_after_a_cut_that_ended_connections() {
    cut_and_heal(60);
    cut_and_heal(100);
}

#[test]
#[ignore = "long"]
fn messages_flow_within_a_second_after_a_cut_with_long_tcp_retransmission_times() {
    cut_and_heal(450);
}

#[test]
fn a_client_is_answered_within_a_second_after_a_cut() {
    for ticks in [20, 100, 170] {
        with_running(1, async |cluster| {
            let mut client = cluster.client(1);
            ask(&mut client, node(1), Ask::Seed).await;
            set_cut(&cluster, Cut::Begin);
            let before = cluster.ticks(node(1));
            let asked = tokio::task::spawn_local(async move { ask(&mut client, node(1), Ask::Seed).await });
            eventually(|| before + ticks < cluster.ticks(node(1))).await;
            assert!(!asked.is_finished(), "the cut leaks");
            set_cut(&cluster, Cut::End);
            let healed = Instant::now();
            asked.await.unwrap();
            println!("answered {:?} after the heal", healed.elapsed());
            assert!(healed.elapsed().as_millis() < 1500, "{:?} after {ticks} ticks", healed.elapsed());
        });
    }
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
        let begun = Instant::now();
        let before = heard();
        eventually(|| before.0 + ticks < ticked().0 && before.1 + ticks < ticked().1).await;
        let after = heard();
        let cut = begun.elapsed();
        let now = ticked();
        // Data that had arrived before the cut but was not read yet still counts.
        assert!(after.0 <= before.0 + 5 && after.1 <= before.1 + 5, "the cut leaks");
        set_cut(&cluster, Cut::End);
        let healed = Instant::now();
        eventually(|| now.0 < heard().0 && now.1 < heard().1).await;
        println!("cut for {cut:?}, both directions flow {:?} after the heal", healed.elapsed());
        assert!(healed.elapsed().as_millis() < 1500, "{:?} after a cut of {cut:?}", healed.elapsed());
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
        let ping = cluster.ticks(node(1)) as u64;
        let asked = Instant::now();
        eventually(|| ping < cluster.last_ping(node(1), node(2))).await;
        println!("a ping arrives {:?} after 128 MB of messages", asked.elapsed());
        assert!(asked.elapsed().as_millis() < 1000, "{:?}", asked.elapsed());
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
    let this = pidfd_open(getpid(), PidfdFlags::empty()).unwrap();
    for entry in fs::read_dir("/proc/self/fd").unwrap() {
        let Ok(number) = entry.unwrap().file_name().to_string_lossy().parse() else {
            continue;
        };
        let Ok(copy) = pidfd_getfd(&this, number, PidfdGetfdFlags::empty()) else {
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
