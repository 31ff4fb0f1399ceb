//! Changes of members: n1, n2 and n3 are members of the first epoch, n2, n3 and n4 of the second.
//!
//! Commands are letters, and a log is the text of its commands. `!` is the membership change.

use histories::AnomalyKind::{BrokenSuccession, NotReplicated, OutOfTurn, ViewRegressed};
use oracles::vr::VrOracle;
use replication::group::Epoch;
use systems::vr::Role::{Backup, Primary};
use systems::vr::{Config, Event, View};

use super::vr::{
    Script, V0, appended, committed, entered, executed, installed, op, prepared, started, voted,
};
use super::{digest, nodes};

const SECOND: View = View::first_of(Epoch(1));

fn epoch_started(members: &[usize], log: &str) -> Event {
    let members = nodes(members);
    let former = nodes(&[1, 2, 3]);
    Event::EpochBegan { view: SECOND, members, former, op: op(log), prefix: digest(log) }
}

/// Four replicas have started; n4 is not a member yet. n1 and n2 have appended a command and the membership change.
fn change_committed() -> Script {
    Script::new(VrOracle::new(&Config { reserve: nodes(&[4]), ..Config::new(nodes(&[1, 2, 3])) }))
        .each(&[1, 2, 3, 4], started(V0, V0, ""))
        .log(4, Event::Outside { view: V0 })
        .each(&[1, 2], appended(V0, "a"))
        .each(&[1, 2], appended(V0, "a!"))
        .log(1, executed(V0, Primary, "a"))
        .log(1, executed(V0, Primary, "a!"))
}

/// n1 is no longer a member, and n2 is primary of the first view of the second epoch.
fn second_epoch() -> Script {
    start_epoch_at_n2(epoch_started_at_n1().log(1, Event::Outside { view: SECOND }))
}

fn epoch_started_at_n1() -> Script {
    change_committed().log(1, epoch_started(&[2, 3, 4], "a!"))
}

fn start_epoch_at_n2(script: Script) -> Script {
    script
        .log(2, executed(V0, Backup, "a"))
        .log(2, executed(V0, Backup, "a!"))
        .log(2, epoch_started(&[2, 3, 4], "a!"))
        .log(2, appended(SECOND, "a!b"))
}

#[test]
fn an_epoch_starts_after_its_change_of_members_is_committed() {
    second_epoch().holds();
    let alone = |log| change_committed().log(1, appended(V0, "a!?")).log(1, epoch_started(&[2, 3, 4], log));
    alone("a!?").breaks(
        NotReplicated,
        "n1 started an epoch after slot 3 although no quorum had accepted it in one view: in view 0, it was accepted by n1",
    );
}

#[test]
fn all_replicas_enter_an_epoch_with_the_same_members() {
    let joins = |members: &[usize]| {
        second_epoch().log(4, epoch_started(members, "a!")).log(4, installed(SECOND, Backup, "a!"))
    };
    joins(&[2, 3, 4]).holds();
    joins(&[1, 3, 4]).breaks(
        BrokenSuccession,
        "n4 entered epoch 1 with the members n1, n3, n4 after slot 2, but it had started with the members n2, n3, n4 after slot 2",
    );
}

#[test]
fn only_members_of_the_epoch_form_its_quorum() {
    // n1 did not log that it is no longer a member.
    let commits = |node| {
        start_epoch_at_n2(epoch_started_at_n1())
            .log(4, epoch_started(&[2, 3, 4], "a!"))
            .log(4, installed(SECOND, Backup, "a!"))
            .log(node, appended(SECOND, "a!b"))
            .log(2, committed(SECOND, 3))
    };
    commits(4).holds();
    commits(1).breaks(
        NotReplicated,
        "n2 committed slot 3 although no quorum had accepted it in one view: in view 1.0, it was accepted by n1, n2",
    );
}

#[test]
fn a_replica_that_is_not_a_member_does_not_take_part() {
    second_epoch().log(2, prepared(SECOND, 2)).holds();
    second_epoch()
        .log(1, prepared(SECOND, 2))
        .breaks(OutOfTurn, "n1 confirmed entries although it is not a member of its epoch");
}

#[test]
fn a_replica_does_not_return_to_an_earlier_epoch() {
    second_epoch()
        .log(2, entered(View::in_first_epoch(9)))
        .breaks(ViewRegressed, "n2 entered view 9 although it had entered view 1.0 before");
}

#[test]
fn a_replica_may_restart_after_it_left_the_view_of_its_log() {
    let next = SECOND.next();
    let third = ["a", "a!"].into_iter().fold(second_epoch(), |script, log| {
        script.log(3, appended(V0, log)).log(3, executed(V0, Backup, log))
    });
    third
        .log(3, epoch_started(&[2, 3, 4], "a!"))
        .each(&[3, 2], voted(next))
        .log(2, entered(next))
        .log(2, started(next, SECOND, "a!b"))
        .log(2, epoch_started(&[2, 3, 4], "a!"))
        .holds();
}

#[test]
fn a_replica_may_restart_with_entries_of_an_epoch_that_it_has_not_logged() {
    change_committed()
        .restart(2, started(SECOND, SECOND, "a!b"))
        .log(2, epoch_started(&[2, 3, 4], "a!"))
        .log(4, epoch_started(&[2, 3, 4], "a!"))
        .log(4, installed(SECOND, Backup, "a!"))
        .log(4, appended(SECOND, "a!b"))
        .log(2, committed(SECOND, 3))
        .holds();
}
