//! Less common uses of sockets work as on the kernel of this machine, or are refused.

use procsim::Preemption;

use crate::cluster::{A, Cluster, SOCKETS, config};
use crate::native::compare;

#[test]
fn a_socket_that_was_refused_can_connect_again() {
    compare(&SOCKETS, "blocking_retry");
    compare(&SOCKETS, "nonblocking_retry");
}

#[test]
fn options_are_checked_and_have_their_defaults() {
    compare(&SOCKETS, "options");
}

#[test]
fn tcp_info_shows_that_the_peer_has_closed() {
    compare(&SOCKETS, "states");
}

#[test]
fn msg_trunc_discards_input() {
    compare(&SOCKETS, "discarded_input");
}

#[test]
fn a_send_on_a_connection_ignores_its_address() {
    compare(&SOCKETS, "needless_address");
}

#[test]
fn listeners_on_one_port_share_the_connections() {
    compare(&SOCKETS, "shared_port");
}

#[test]
fn a_read_keeps_its_connection_when_its_descriptor_is_reused() {
    compare(&SOCKETS, "close_during_read");
}

#[test]
fn one_call_transfers_several_datagrams() {
    compare(&SOCKETS, "datagram_batches");
}

#[test]
fn shutdown_wakes_a_thread_that_waits_for_a_datagram() {
    compare(&SOCKETS, "datagram_shutdown");
}

#[test]
fn a_write_blocks_only_when_the_buffer_is_full() {
    compare(&SOCKETS, "small_writes");
}

#[test]
fn signal_driven_io_is_refused_when_a_signal_is_due() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Never)) else { return };
    cluster.start(A, &SOCKETS, &["signal_driven"]);
    let error = cluster.try_run_until(1.0).expect_err("it cannot be simulated").to_string();
    assert!(error.contains("O_ASYNC"), "{error}");
    assert_eq!(cluster.output(A), "no signal yet\n");
}

#[test]
fn a_client_waits_while_the_queue_of_the_listener_is_full() {
    compare(&SOCKETS, "full_queue");
}
