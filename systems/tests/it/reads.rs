//! The names of the ways to answer reads.

use systems::{paxos, vr};

#[test]
fn each_way_is_parsed_from_its_name_and_the_error_for_others_lists_them() {
    assert_eq!(paxos::Reads::ALL.map(|reads| reads.path().name.parse()), paxos::Reads::ALL.map(Ok));
    assert_eq!(vr::Reads::ALL.map(|reads| reads.path().name.parse()), vr::Reads::ALL.map(Ok));
    let refusal = "quorum".parse::<vr::Reads>().unwrap_err().to_string();
    assert_eq!(refusal, "does not answer reads by \"quorum\", but by log or lease");
}
