//! What the lab needs of the machine, and how it reacts when something is missing.

use std::fs;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

use nemesis::lab::{self, Feature, Lab, LabConfig, LabError, MissingFeature, Outcome};
use nix::mount::{MsFlags, mount};

use super::engine::clients;
use super::faults;
use super::servers::{STANDARD_DESCRIPTORS, descriptors};

/// Takes features away from the namespaces in which the scenario runs, not from the machine.
pub(crate) fn missing_parts() {
    lab::check().expect("a lab can be opened inside of a lab");
    let is_well = |part: Feature| outcome(part) == Outcome::Works;
    assert!([Feature::Users, Feature::Namespaces, Feature::Mounts, Feature::Calls].into_iter().all(is_well));

    let nothing = None::<&str>;
    mount(Some("nothing"), "/dev/net", Some("tmpfs"), MsFlags::empty(), nothing).unwrap();
    lab::check().expect("pairs of cards take the place of TUN devices");
    let tun = outcome(Feature::Tun);
    let Outcome::Missing(MissingFeature { remedy, .. }) = tun else {
        panic!("it should be missing: {tun:?}")
    };
    assert!(remedy.contains("modprobe tun") || remedy.contains("--device /dev/net/tun"), "{remedy}");

    fs::write("/proc/sys/user/max_net_namespaces", "0").unwrap();
    let remedy = remedy_of_missing(Feature::Namespaces);
    assert!(remedy.contains("user.max_net_namespaces=15000"), "{remedy}");

    fs::write("/proc/sys/user/max_user_namespaces", "0").unwrap();
    let remedy = remedy_of_missing(Feature::Users);
    assert_eq!(remedy, "type: sudo sysctl -w user.max_user_namespaces=15000");
    assert_eq!(outcome(Feature::Mounts), Outcome::Untried(Feature::Users));
    assert!(matches!(outcome(Feature::Tun), Outcome::Missing(_)), "both remedies are shown at once");
}

fn outcome(part: Feature) -> Outcome {
    lab::probe_all().unwrap().into_iter().find(|probe| probe.part == part).unwrap().outcome
}

/// Takes the TUN devices away. Everything about the network is as before.
pub(crate) fn pairs_of_cards() {
    mount(Some("nothing"), "/dev/net", Some("tmpfs"), MsFlags::empty(), None::<&str>).unwrap();
    assert!(super::engine::lab_of(1).replaced().is_some(), "it has TUN devices");
    for test in [
        faults::cut_and_mend,
        faults::probes_and_counters,
        faults::capture,
        faults::delays,
        faults::loss,
        faults::corruption,
        faults::segmentation,
    ] {
        test();
    }
}

/// What works without namespaces, too.
const SHARED: [&str; 12] = [
    "one_connection_breaks_while_the_others_work",
    "a_cut_stalls_one_direction_until_it_is_mended",
    "probes_and_counters_show_what_a_link_does",
    "delays_are_as_long_as_requested",
    "a_probe_reaches_a_node_that_is_down",
    "a_pause_stops_daemons_too",
    "a_kill_ends_daemons_too_even_paused",
    "a_node_is_started_again_with_its_data",
    "a_node_runs_for_its_share_of_the_time",
    "a_node_gets_no_more_memory_than_allowed",
    "a_node_that_waits_for_a_processor_is_noticed",
    "a_closed_lab_leaves_no_node_and_is_opened_again",
];

/// Takes the user namespaces away. Now the nodes share the network of this one.
pub(crate) fn shared_network() {
    fs::write("/proc/sys/user/max_user_namespaces", "0").unwrap();
    lab::check().expect("a lab can be opened without namespaces");
    let outer = |scenario: &str| {
        let mut outer = Command::new("/proc/self/exe");
        outer.arg0("lab-test").args([super::OUTER, scenario]).output().expect("this binary can start itself")
    };
    let new = ["a_connection_begins_when_its_link_is_mended", "two_nodes_use_the_same_port"];
    for scenario in SHARED.into_iter().chain(new) {
        let output = outer(scenario);
        assert!(output.status.success(), "{scenario}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

/// A process that inherited the lifeline could keep a lab from ending.
pub(crate) fn inheritance() {
    assert_eq!(descriptors(), STANDARD_DESCRIPTORS);
}

fn remedy_of_missing(part: Feature) -> String {
    match lab::check_namespaces() {
        Err(LabError::Missing(missing)) if missing.part == part => missing.remedy,
        other => panic!("{part:?} should be missing: {other:?}"),
    }
}

/// The kernel setting for the longest retransmission timeout, since Linux 6.15.
pub(crate) const TCP_RTO_MAX: &str = "/proc/sys/net/ipv4/tcp_rto_max_ms";

pub(crate) fn retransmission_timeout() {
    let of_lab = |tcp_rto_max| {
        let config = LabConfig {
            nodes: Vec::new(),
            clients: clients(),
            seed: 1,
            tcp_rto_max,
            layout: Default::default(),
        };
        let _lab = Lab::open(&config).unwrap();
        fs::read_to_string(TCP_RTO_MAX).unwrap()
    };
    assert_eq!(of_lab(None), "120000\n");
    assert_eq!(of_lab(Some(Duration::from_millis(1500))), "1500\n");
}
