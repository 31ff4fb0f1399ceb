//! Takes the place of `tcp.rs` without the feature `processes`. Only the worlds of that feature ask a system for its clients.
#![expect(clippy::extra_unused_type_parameters, reason = "the signatures are those of tcp.rs")]

use contract::{Addresses, Administration, Clients, ClientsConfig};
use nemesis::Roster;

const NEEDS_FEATURE: &str = "clients of real nodes need the feature `processes` of the crate worlds";

pub(super) fn clients<S>(_: &Roster, _: &Addresses, _: ClientsConfig) -> Box<dyn Clients> {
    panic!("{NEEDS_FEATURE}")
}

pub(super) fn administration<S>(_: &Roster, _: &Addresses) -> Option<Administration> {
    panic!("{NEEDS_FEATURE}")
}
