//! The replicated state machine with agreed views. n1 founds the cluster, and n2 joins in view 2.
//!
//! Requests are letters. A state is named by the text of all requests that led to it.

use histories::AnomalyKind::{
    AppliedTwice, BrokenSuccession, DivergentState, Invented, NotReplicated, TwoPrimaries, ViewRegressed,
};
use oracles::rsm::RsmOracle;
use replication::ClientId;
use replication::service::kv::KeyValue;
use replication::service::{Outcome, RequestNumber};
use systems::Slot;
use systems::paxos::{Ballot, CommandId, Round};
use systems::rsm::Role::{self, Backup, Primary};
use systems::rsm::{Config, Event, Node, StateId, View, ViewNumber, Viewstamp};

use super::{CLIENT, digest, n, nodes};

type Script = super::Script<Node<KeyValue>>;

fn ballot(round: u64) -> Ballot {
    Ballot { round: Round(round), node: n(1) }
}

fn view(number: u64, members: &[usize], primary: usize) -> View {
    View { number: ViewNumber(number), members: nodes(members), primary: n(primary) }
}

fn state(text: &str) -> StateId {
    StateId { executed: Slot(text.len() as u64), digest: digest(text) }
}

fn promised(round: u64) -> Event {
    Event::Promised { view: ViewNumber(2), ballot: ballot(round) }
}

fn proposed(round: u64, next: &View) -> Event {
    Event::Proposed { ballot: ballot(round), next: next.clone() }
}

fn accepted(round: u64, next: &View) -> Event {
    Event::Accepted { ballot: ballot(round), next: next.clone() }
}

fn installed(view: &View) -> Event {
    Event::Installed { view: view.clone() }
}

fn synced(view: u64, text: &str) -> Event {
    Event::Synced { view: ViewNumber(view), state: state(text) }
}

fn serving(view: u64, text: &str) -> Event {
    Event::Serving { view: ViewNumber(view), state: state(text) }
}

/// The request `number` of the client leads to the state `text` in view 2.
fn executed(role: Role, number: u64, text: &str) -> Event {
    Event::Executed {
        stamp: Viewstamp { view: ViewNumber(2), number: Slot(text.len() as u64) },
        role,
        command: CommandId { client: ClientId(CLIENT), number: RequestNumber(number) },
        value: digest("request"),
        outcome: Outcome::Now,
        state: state(text),
    }
}

/// View 2 of n1 and n2 is decided and installed.
fn joined() -> Script {
    let second = view(2, &[1, 2], 1);
    Script::new(RsmOracle::new(&Config::new(nodes(&[1, 2, 3]))))
        .log(1, serving(1, ""))
        .log(1, promised(1))
        .log(1, proposed(1, &second))
        .log(1, accepted(1, &second))
        .each(&[1, 2], installed(&second))
}

/// n1 serves clients in view 2.
fn served() -> Script {
    joined().log(2, synced(2, "")).log(1, serving(2, ""))
}

/// n2 and then n1 execute the request `number`, which leads to the state `text`.
fn replicated(script: Script, number: u64, text: &str) -> Script {
    script.log(2, executed(Backup, number, text)).log(1, executed(Primary, number, text))
}

/// n1 and n2 decide on `next` and install it.
fn decided(script: Script, next: &View) -> Script {
    script.log(1, proposed(2, next)).each(&[1, 2], accepted(2, next)).each(&[1, 2], installed(next))
}

#[test]
fn a_client_is_answered_after_all_members_have_executed_the_same() {
    let answers = |script: Script| script.log(1, executed(Primary, 1, "a"));
    let backup_has = |text| served().log(2, executed(Backup, 1, text));
    answers(backup_has("a")).holds();
    answers(served()).breaks(NotReplicated, "before n2 had executed the same");
    answers(backup_has("b")).breaks(NotReplicated, "before n2 had executed the same");
}

#[test]
fn a_view_change_ends_when_all_members_are_in_sync() {
    joined().log(1, serving(2, "")).breaks(NotReplicated, "before n2 had its state");
}

#[test]
fn a_primary_that_serves_late_does_not_affect_the_next_view() {
    let third = view(3, &[1, 2, 3], 2);
    let fourth = view(4, &[1, 3], 3);
    decided(served(), &third)
        .log(3, installed(&third))
        .each(&[1, 3], synced(3, ""))
        .log(3, proposed(3, &fourth))
        .each(&[1, 3], accepted(3, &fourth))
        .log(1, installed(&fourth))
        .log(1, synced(4, ""))
        .log(2, serving(3, ""))
        .log(3, installed(&fourth))
        .log(3, serving(4, ""))
        .holds();
}

#[test]
fn only_the_primary_of_a_view_serves_clients() {
    joined().log(1, synced(2, "")).log(2, serving(2, "")).breaks(TwoPrimaries, "n2 served clients in view 2");
}

#[test]
fn members_of_the_view_before_decide_on_a_view() {
    let next = view(3, &[1, 2, 3], 1);
    decided(served(), &next).holds();
    let accepted_by = |node| served().log(1, proposed(2, &next)).log(node, accepted(2, &next));
    accepted_by(3).breaks(BrokenSuccession, "n3 voted for view 3");
    accepted_by(1).log(1, installed(&next)).breaks(BrokenSuccession, "no majority");
}

#[test]
fn a_primary_was_in_the_view_before() {
    decided(served(), &view(3, &[1, 2, 3], 3)).breaks(BrokenSuccession, "n3 became primary of view 3");
}

#[test]
fn a_node_accepts_what_was_proposed_and_nothing_below_its_promise() {
    let next = view(3, &[1, 2, 3], 1);
    let accepts = |script: Script| script.log(2, accepted(2, &next));
    accepts(served()).breaks(Invented, "was not proposed");
    accepts(served().log(1, proposed(2, &next)).log(2, promised(3))).breaks(ViewRegressed, "n2");
}

#[test]
fn states_that_clients_have_seen_are_not_lost() {
    let third_view = || decided(replicated(served(), 1, "a"), &view(3, &[1, 2], 1));
    let serves = |text| third_view().log(2, synced(3, text)).log(1, serving(3, text));
    serves("a").holds();
    serves("b").breaks(DivergentState, "a different state after 1 commands");
}

#[test]
fn a_write_takes_effect_once() {
    let twice = |number| replicated(replicated(served().call(), 1, "a"), number, "aa").done();
    twice(2).holds();
    twice(1).breaks(AppliedTwice, "took effect twice");
}

#[test]
fn a_proposer_may_restart_in_a_view_without_having_logged_its_vote() {
    let third = view(3, &[1, 2, 3], 1);
    let node = n(1);
    let incarnation = replication::Incarnation(101);
    let started =
        Event::Started { node, incarnation, view: third.clone(), synced: ViewNumber(2), state: state("") };
    let proposal = || served().log(1, proposed(2, &third));
    let restarts = |script: Script| script.restart(1, started.clone()).log(2, installed(&third));
    restarts(proposal().log(2, accepted(2, &third))).holds();
    restarts(proposal()).breaks(BrokenSuccession, "which no majority of the view before had accepted");
}
