//! Programs print the same in the simulation as on the kernel of this machine.

use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use procsim::Preemption;

use crate::cluster::{A, COMPARED, Cluster, alone, config};

fn check(probe: &str) {
    compare(&COMPARED, probe);
}

pub(crate) fn compare(program: &LazyLock<PathBuf>, probe: &str) {
    let native = {
        let _alone = alone();
        let directory = tempfile::tempdir().expect("there is a temporary directory");
        Command::new(&**program).arg(probe).current_dir(&directory).output().expect("it was compiled")
    };
    let native = String::from_utf8_lossy(&native.stdout);
    assert!(native.ends_with("done\n"), "{probe}: {native}");
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Seeded)) else { return };
    cluster.start(A, program, &[probe]);
    cluster.run_until(60.0);
    assert_eq!(cluster.output(A), native, "{probe}");
}

#[test]
#[ignore = "long"]
fn an_aborted_connection_is_not_an_end_of_file() {
    for probe in
        ["orderly_close", "close_with_unread_data", "zero_linger", "write_after_reset", "write_after_close"]
    {
        check(probe);
    }
}

#[test]
#[ignore = "long"]
fn msg_waitall_returns_when_all_has_arrived_or_nothing_more_can() {
    check("wait_for_all");
}

#[test]
#[ignore = "long"]
fn execve_ends_the_other_threads_only_if_it_succeeds() {
    check("exec_beside_threads");
}

#[test]
#[ignore = "long"]
fn fionread_gives_the_size_of_the_next_datagram() {
    check("datagram_size");
}

#[test]
#[ignore = "long"]
fn pipes_and_memfds_have_inode_numbers_of_their_own() {
    check("inode_numbers");
}

#[test]
fn a_process_can_have_several_signalfds() {
    check("two_signalfds");
}

#[test]
#[ignore = "long"]
fn a_wakeup_that_linux_would_miss_is_missed() {
    check("missed_wakeups");
}

#[test]
#[ignore = "long"]
fn the_exit_of_a_thread_releases_its_robust_mutex() {
    check("robust_mutex");
}

#[test]
fn a_program_may_ask_for_the_default_scheduler() {
    check("default_scheduler");
}

#[test]
#[ignore = "long"]
fn a_floating_point_loop_is_not_a_spin_loop() {
    check("floating_point_loop");
}

#[test]
#[ignore = "long"]
fn a_signal_for_a_process_goes_to_its_main_thread() {
    check("main_thread");
}

#[test]
#[ignore = "long"]
fn signals_restart_or_interrupt_calls() {
    check("interrupted_calls");
}

#[test]
fn a_timerfd_outlives_its_first_descriptor() {
    check("duplicated_timer");
}

#[test]
fn a_process_waits_for_a_lock_unless_that_is_a_deadlock() {
    check("deadlock");
}

#[test]
#[ignore = "long"]
fn sendfile_sends_the_whole_file() {
    check("large_sendfile");
}

#[test]
#[ignore = "long"]
fn files_have_the_times_of_their_changes() {
    check("file_times");
}

#[test]
fn a_fifo_opens_when_both_ends_do() {
    check("fifo");
}

#[test]
#[ignore = "long"]
fn an_address_is_in_use_after_its_server_has_closed_a_connection() {
    check("time_wait");
}

#[test]
#[ignore = "long"]
fn proc_lists_a_listener_under_the_inode_of_its_descriptor() {
    check("listed_socket");
}

#[test]
#[ignore = "long"]
fn threads_that_wait_at_a_rewritten_call_site_go_on() {
    check("rewritten_site");
}

#[test]
#[ignore = "long"]
fn a_datagram_has_the_control_messages_that_its_receiver_has_asked_for() {
    check("packet_info");
}

#[test]
fn a_process_that_polls_its_status_and_its_children_sees_every_change() {
    check("polled_process");
}

#[test]
#[ignore = "long"]
fn a_wakeup_without_a_stop_counts_the_threads_that_it_wakes() {
    check("frequent_wakeups");
}
