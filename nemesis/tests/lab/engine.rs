//! The tests that run inside a lab: each scenario is one engine process, which exits with code 0 when the test passes.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use nemesis::lab::{Lab, LabConfig, NodeCommand};
use nemesis_policy::link::Link;
use nemesis_policy::node_files::Files;
use nix::sys::signal::{SigHandler, SigSet, Signal, signal};
use nix::unistd::pause;
use replication::NodeId;

use super::marks::{LIMIT, await_some};
use super::runner::SCRATCH;
use super::servers::PORT;
use super::{SERVER, clocks, faults, limits, machine, nodes};

/// The exit code of an engine that handled SIGTERM or SIGINT.
pub(crate) const ENDED_IN_ORDER: u8 = 42;

/// The scenarios that are tests of their own.
#[rustfmt::skip]
pub(crate) const SCENARIOS: &[(&str, fn())] = &[
    // These two take longest, so they begin first.
    ("pairs_of_cards_take_the_place_of_tun_devices", machine::pairs_of_cards),
    ("nodes_share_the_network_of_a_machine_without_namespaces", machine::shared_network),
    ("a_cut_stalls_one_direction_until_it_is_mended", faults::cut_and_mend),
    ("one_connection_breaks_while_the_others_work", faults::broken_connections),
    ("a_held_connection_delivers_its_data_after_the_fault", faults::held_connection),
    ("a_connection_begins_when_its_link_is_mended", faults::new_connections),
    ("two_nodes_use_the_same_port", faults::same_port),
    ("a_cut_drops_packets_on_their_way", faults::cut_of_what_is_on_its_way),
    ("held_packets_arrive_when_the_hold_ends", faults::holding),
    ("tcp_resumes_without_a_retransmission_when_a_cut_ends", faults::last_segment_after_a_cut),
    ("probes_and_counters_show_what_a_link_does", faults::probes_and_counters),
    ("each_packet_is_recorded_with_its_fate", faults::capture),
    ("delays_are_as_long_as_requested", faults::delays),
    ("bandwidth_is_as_requested", faults::bandwidth),
    ("as_many_packets_are_lost_as_requested", faults::loss),
    ("as_many_packets_are_duplicated_as_requested", faults::duplicates),
    ("a_corrupt_packet_is_dropped_by_its_receiver_and_sent_again", faults::corruption),
    ("a_flapping_link_goes_down_and_up_again", faults::flapping),
    ("packets_with_varying_delays_overtake_each_other", faults::overtaking),
    ("impairments_turn_segmentation_offload_off", faults::segmentation),
    ("a_probe_reaches_a_node_that_is_down", faults::probe_of_a_node_that_is_down),
    ("a_pause_stops_daemons_too", nodes::pause_stops_daemons),
    ("a_pause_holds_at_any_moment_of_a_start", nodes::pause_at_any_moment),
    ("a_kill_ends_daemons_too_even_paused", nodes::kill_takes_daemons),
    ("a_node_is_started_again_with_its_data", nodes::restart),
    ("a_node_can_be_started_as_soon_as_it_is_seen_down", nodes::start_while_ending),
    ("a_node_that_exits_by_itself_is_reported", nodes::leaving),
    ("a_node_loses_with_its_power_what_it_had_not_synced", nodes::power_loss),
    ("syncfs_reaches_the_disk_and_a_node_sees_no_error_when_it_loses_power", nodes::power_loss_during_a_sync),
    ("a_node_has_its_own_name_processes_and_environment", nodes::own_environment),
    ("a_clock_of_its_own_is_set_while_a_node_runs", clocks::set_while_running),
    ("a_node_with_its_own_clock_is_paused_and_killed_as_ever", clocks::pause_and_kill),
    ("a_node_with_its_own_clock_exits_as_ever", clocks::leaving),
    ("a_node_runs_for_its_share_of_the_time", limits::processor),
    ("a_node_gets_no_more_memory_than_allowed", limits::memory),
    ("a_node_opens_no_more_descriptors_than_allowed", limits::descriptors),
    ("impossible_requests_are_refused_with_the_nodes_name", nodes::refusals),
    ("an_engine_inherits_no_descriptors_of_the_chain", machine::inheritance),
    ("a_missing_part_is_reported_with_what_to_type", machine::missing_parts),
    ("the_retransmission_timeout_is_as_requested", machine::retransmission_timeout),
    ("a_node_that_waits_for_a_processor_is_noticed", nodes::busy_processors),
    ("a_closed_lab_leaves_no_node_and_is_opened_again", nodes::reopen),
];

/// The file that this scenario needs, if the machine may lack it.
pub(crate) fn needs(scenario: &str) -> Option<(&'static str, &'static Path)> {
    (scenario == "the_retransmission_timeout_is_as_requested")
        .then(|| ("tcp-rto-max", Path::new(machine::TCP_RTO_MAX)))
}

/// Runs an engine process.
pub(crate) fn run(scenario: &str) -> ExitCode {
    match scenario {
        "linger" => linger(),
        "end-in-order" => return end_in_order(),
        "deaf" => deaf(),
        "seven" => return ExitCode::from(7),
        "abort" => std::process::abort(),
        _ => {
            let (_, test) = SCENARIOS.iter().find(|(name, _)| *name == scenario).expect("a known scenario");
            test();
        }
    }
    ExitCode::SUCCESS
}

/// A lab with this many nodes.
pub(crate) fn lab_of(nodes: usize) -> Lab {
    let nodes = (1..=nodes).map(NodeId::replica).collect();
    Lab::open(&LabConfig {
        nodes,
        clients: clients(),
        seed: 7,
        tcp_rto_max: None,
        layout: Default::default(),
    })
    .expect("a lab can be opened")
}

/// The clients' host.
pub(crate) fn clients() -> NodeId {
    "clients".parse().unwrap()
}

/// The link between two hosts, in this direction.
pub(crate) fn link(from: NodeId, to: NodeId) -> Link {
    Link { from, to }
}

/// The directory where this scenario may write.
pub(crate) fn scratch() -> PathBuf {
    std::env::var_os(SCRATCH).expect("the runner sets it").into()
}

/// The command for one of the servers of this binary.
pub(crate) fn server(name: &str) -> NodeCommand {
    NodeCommand {
        program: "/proc/self/exe".into(),
        args: vec![SERVER.into(), name.into()],
        env: nemesis::programs::Variables([("GREETING".into(), "hello".into())].into()),
        files: Files::Shared,
        directory: scratch(),
        stdout: scratch().join("stdout"),
        stderr: scratch().join("stderr"),
    }
}

/// Connects from the clients' host to a server that may just be starting.
pub(crate) fn connect(lab: &Lab, node: NodeId) -> TcpStream {
    let address = SocketAddr::from((lab.address(node).unwrap(), PORT));
    let connect = || TcpStream::connect_timeout(&address, LIMIT).ok();
    let stream = await_some(LIMIT, connect).expect("the server listens");
    stream.set_nodelay(true).unwrap();
    stream
}

/// Sends a byte and waits for it to come back.
pub(crate) fn ping(stream: &mut TcpStream) -> io::Result<()> {
    stream.write_all(&[1])?;
    stream.read_exact(&mut [0])
}

/// Opens a lab with daemons on its nodes, and waits until it is killed.
fn linger() {
    let mut lab = lab_of(2);
    for node in [1, 2].map(NodeId::replica) {
        lab.start(node, &server("daemon")).expect("a daemon can be started");
    }
    println!("ready");
    loop {
        pause();
    }
}

/// Exits when SIGTERM or SIGINT asks for it.
fn end_in_order() -> ExitCode {
    let endings: SigSet = [Signal::SIGTERM, Signal::SIGINT].into_iter().collect();
    endings.thread_block().unwrap();
    let _lab = lab_of(1);
    println!("ready");
    endings.wait().unwrap();
    ExitCode::from(ENDED_IN_ORDER)
}

/// Ignores SIGTERM and SIGINT.
fn deaf() {
    for ending in [Signal::SIGTERM, Signal::SIGINT] {
        // SAFETY: ignoring is no handler.
        unsafe { signal(ending, SigHandler::SigIgn) }.unwrap();
    }
    println!("ready");
    loop {
        pause();
    }
}
