//! TCP and UDP between two hosts.

use std::time::Duration;

use procsim::{LinkConditions, Preemption};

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
    cluster.simulation.lose_power(B, disks::Loss::Whole).expect("it has a disk");
    cluster.run_until(4.0);
    assert_eq!(cluster.output(A), "a from 10.0.0.2\n");
}

#[test]
fn only_the_hosts_of_the_simulation_can_be_reached() {
    let Some(errors) = probe("connections", 1) else { return };
    assert_eq!(errors, "Connection refused\nConnection refused\nNetwork is unreachable\n");
}
