//! The view service of primary/backup restarts with a view that it has not logged. Node 4 stands for the view service.

use histories::AnomalyKind::{BrokenSuccession, Chatter, ViewRegressed};
use oracles::pb::PbOracle;
use replication::Incarnation;
use systems::pb::event::Acknowledgement::Pending;
use systems::pb::{Config, Event, Member, Node, Role, View, ViewNumber};

use super::{digest, n, nodes};

type Script = super::Script<Node>;

const SERVICE: usize = 4;

fn view(number: u64, primary: usize, backup: Option<usize>) -> View {
    let member = |node: usize| Member { node: n(node), incarnation: Incarnation(100 * node as u64) };
    View { number: ViewNumber(number), primary: member(primary), backup: backup.map(member) }
}

fn announced(view: View) -> Event {
    Event::ViewAnnounced { view }
}

fn entered(view: View) -> Event {
    Event::ViewInstalled { view, role: Role::Primary }
}

fn recovered(script: Script, view: View) -> Script {
    script.restart(SERVICE, Event::ViewRecovered { view, acknowledgement: Pending })
}

/// n1 has entered view 1. The log has no acknowledgement.
fn first() -> Script {
    Script::new(PbOracle::new(&Config::new(n(SERVICE), nodes(&[1, 2, 3]))))
        .log(SERVICE, announced(view(1, 1, None)))
        .log(1, entered(view(1, 1, None)))
}

/// View 2 with the backup n2 is announced.
fn second() -> Script {
    first()
        .log(SERVICE, Event::ViewAcknowledged { view: ViewNumber(1) })
        .log(SERVICE, announced(view(2, 1, Some(2))))
}

#[test]
fn the_acknowledgement_before_a_stored_view_may_be_missing_in_the_log() {
    recovered(first(), view(2, 1, Some(2))).holds();
    first().log(SERVICE, announced(view(2, 1, Some(2)))).breaks(BrokenSuccession, "never acknowledged");
}

#[test]
fn an_unlogged_acknowledgement_still_needs_a_backup_with_the_state() {
    let both = || second().log(1, entered(view(2, 1, Some(2))));
    let synchronised =
        Event::Synchronised { view: ViewNumber(2), from: n(1), snapshot: digest(""), digest: digest("") };
    recovered(both().log(2, synchronised), view(3, 2, None)).holds();
    recovered(both(), view(3, 2, None)).breaks(BrokenSuccession, "before the backup n2 had received");
}

#[test]
fn a_logged_view_that_nobody_was_told_of_may_have_been_replaced() {
    recovered(second(), view(2, 1, Some(3))).holds();
    let text = second().log(1, entered(view(2, 1, Some(2))));
    let kinds: Vec<_> = recovered(text, view(2, 1, Some(3))).conclude().iter().map(|it| it.kind).collect();
    assert!(kinds.contains(&ViewRegressed), "{kinds:?}");
}

#[test]
fn all_different_findings_of_a_kind_are_counted() {
    let back = |script: Script, number: u64| script.log(1, entered(view(number, 1, None)));
    assert_eq!((2..=14).rev().fold(first(), back).conclude().len(), 12);
}

#[test]
fn every_server_may_ping_after_a_restart_of_the_view_service() {
    let restarted = || (0..20).fold(first(), |script, _| recovered(script, view(1, 1, None)));
    restarted().traffic("Ping", 500).holds();
    restarted().traffic("Ping", 1_000).breaks(Chatter, "the servers sent 1000 pings");
}
