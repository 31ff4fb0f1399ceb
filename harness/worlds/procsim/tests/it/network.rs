//! TCP and UDP between two hosts.

use std::net::Ipv4Addr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixListener;
use std::time::Duration;

use procsim::{Event, HostId, LinkConditions, Preemption};

use crate::cluster::{A, B, Cluster, config, probe};

#[test]
fn a_large_write_waits_for_its_reader_and_arrives_in_order_on_a_bad_link() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
    let bad =
        LinkConditions { jitter: Duration::from_millis(20), loss_ppm: 100_000, ..LinkConditions::default() };
    cluster.simulation.set_conditions(B, A, bad);
    cluster.probe(A, "bulk_receiver");
    cluster.probe(B, "bulk_sender");
    cluster.run_until(30.0);
    assert_eq!(cluster.output(A), "6291456 bytes, 0 wrong\n");
    assert_eq!(cluster.output(B), "6291456 bytes, waited 1\n");
}

#[test]
fn datagrams_are_lost_on_a_cut_link_and_can_be_duplicated() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
    cluster.probe(A, "udp_receiver");
    cluster.probe(B, "udp_sender");
    cluster.run_until(1.5);
    cluster.simulation.cut(B, A);
    cluster.run_until(2.5);
    cluster.simulation.heal(B, A);
    cluster.simulation.set_conditions(
        B,
        A,
        LinkConditions { duplicate_ppm: 1_000_000, ..LinkConditions::default() },
    );
    cluster.run_until(4.0);
    assert_eq!(cluster.output(A), "a from 10.0.0.2\nc from 10.0.0.2\nc from 10.0.0.2\n");
}

#[test]
fn a_watched_send_is_reported_and_its_thread_can_be_stalled() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Never)) else { return };
    cluster.probe(A, "udp_receiver");
    cluster.probe(B, "udp_sender");
    let simulation = &mut cluster.simulation;
    simulation.watch_sends([A, B].into());
    let sent = [Event::Sent { host: B }];
    assert_eq!(simulation.run_until(Duration::from_secs(10)).expect("they can be simulated"), sent);
    let first = simulation.now();
    let stall = Duration::from_secs(3);
    assert!(simulation.stall_thread(B, stall).is_some());
    assert_eq!(simulation.run_until(Duration::from_secs(10)).expect("they can be simulated"), sent);
    assert!(first + stall <= simulation.now(), "it sends every second unless it is stalled");
}

#[test]
fn a_packet_that_has_left_survives_the_power_loss_of_its_sender() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
    let data = cluster.simulation.storage(B).join("data");
    std::fs::create_dir(&data).expect("the storage is writable");
    cluster.simulation.add_disk(B, vec![data]).expect("the directory exists");
    let slow = LinkConditions { delay: Duration::from_millis(800), ..LinkConditions::default() };
    cluster.simulation.set_conditions(B, A, slow);
    cluster.probe(A, "udp_receiver");
    cluster.probe(B, "udp_sender");
    cluster.run_until(1.5);
    cluster.simulation.lose_power(B, nemesis_policy::disk::Loss::Whole).expect("it has a disk");
    cluster.run_until(4.0);
    assert_eq!(cluster.output(A), "a from 10.0.0.2\n");
}

#[test]
fn only_the_hosts_of_the_simulation_can_be_reached() {
    let Some(errors) = probe("connections", 1) else { return };
    assert_eq!(errors, "Connection refused\nConnection refused\nNetwork is unreachable\n");
}

/// What the server on `A` and a client on `B` print if one direction of their link is cut from 1 s to 20 s.
fn behind_a_cut(client: &str, cut: [HostId; 2]) -> Option<[String; 2]> {
    let mut cluster = Cluster::new(&config(1, Preemption::Seeded))?;
    cluster.probe(A, "silent_server");
    cluster.probe(B, client);
    cluster.run_until(1.0);
    cluster.simulation.cut(cut[0], cut[1]);
    cluster.run_until(20.0);
    cluster.simulation.heal(cut[0], cut[1]);
    cluster.run_until(21.0);
    Some([A, B].map(|host| cluster.output(host)))
}

#[test]
fn keep_alive_and_user_timeouts_end_a_connection_whose_peer_does_not_answer() {
    let Some([_, idle]) = behind_a_cut("keep_alive", [A, B]) else { return };
    assert_eq!(idle, "6 s: Connection timed out\n");
    let [_, writing] = behind_a_cut("user_timeout", [A, B]).expect("it ran before");
    assert_eq!(writing, "8 s: Connection timed out\n");
}

#[test]
fn keep_alive_notices_a_peer_that_has_restarted() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
    cluster.simulation.add_disk(A, Vec::new()).expect("there is nothing to read");
    cluster.probe(A, "silent_server");
    cluster.probe(B, "keep_alive");
    cluster.run_until(30.5);
    assert_eq!(cluster.output(B), "");
    cluster.simulation.lose_power(A, nemesis_policy::disk::Loss::Whole).expect("it has a disk");
    cluster.probe(A, "silent_server");
    cluster.run_until(40.0);
    assert!(cluster.output(B).ends_with(" s: Connection reset by peer\n"), "{}", cluster.output(B));
}

#[test]
fn packets_to_a_former_address_are_lost() {
    // Whether it connects before the move or after it, the client learns nothing until its own timeout.
    for (moves_at, expected) in [(0.0, "127 s: "), (1.0, "6 s: Connection timed out")] {
        let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
        cluster.simulation.add_disk(A, Vec::new()).expect("there is nothing to read");
        cluster.probe(A, "silent_server");
        cluster.probe(B, "keep_alive");
        cluster.run_until(moves_at);
        cluster.simulation.lose_power(A, nemesis_policy::disk::Loss::Whole).expect("it has a disk");
        cluster.simulation.set_address(A, Ipv4Addr::new(10, 0, 0, 9)).expect("it does not run");
        cluster.probe(A, "silent_server");
        cluster.run_until(130.0);
        assert!(cluster.output(B).starts_with(expected), "{}", cluster.output(B));
    }
}

#[test]
fn a_server_does_not_see_a_client_that_gave_up_during_a_partition() {
    let Some([server, _]) = behind_a_cut("impatient_client", [B, A]) else { return };
    assert_eq!(server, "");
}

#[test]
fn a_unix_socket_of_the_machine_cannot_be_reached() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
    let directory = tempfile::tempdir().expect("there is a temporary directory");
    let path = directory.path().join("socket");
    let _listener = UnixListener::bind(&path).expect("the directory is writable");
    std::fs::write(cluster.simulation.storage(A).join("path"), path.as_os_str().as_bytes())
        .expect("the storage is writable");
    cluster.probe(A, "unix_client");
    cluster.run_until(1.0);
    assert_eq!(cluster.output(A), "Connection refused\n".repeat(2));
}

#[test]
fn probes_show_what_a_link_does() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
    let simulation = &mut cluster.simulation;
    simulation.cut(A, B);
    assert_eq!(simulation.probe_link(A, B).arrived, 0);
    assert!(simulation.probe_link(B, A).is_healthy());
    simulation.set_conditions(
        B,
        A,
        LinkConditions { delay: Duration::from_millis(1), ..LinkConditions::default() },
    );
    let probe = simulation.probe_link(B, A);
    assert_eq!((probe.arrived, probe.late), (probe.sent, probe.sent));
}
