//! The Paxos log with three nodes. n2 owns ballot 1, n3 ballot 2 and n1 ballot 3.
//!
//! Values are letters. The state after a slot is the text of all values up to it.

use histories::AnomalyKind::{
    AnswersDiffer, AppliedTwice, BrokenSuccession, Chatter, DivergentState, Forgotten, Hole, Invented,
    NotReplicated, OutOfTurn, StaleAnswer, TwoPrimaries, TwoValues, ViewChurn, ViewRegressed,
};
use oracles::paxos::PaxosOracle;
use replication::service::kv::Answer;
use replication::service::{Outcome, RequestNumber};
use replication::{ClientId, Incarnation};
use systems::Slot;
use systems::paxos::{Ballot, Cause, CommandId, Config, Event, Node, Role, Round};

use super::{CLIENT, digest, n, nodes};

type Script = super::Script<Node>;

fn ballot(round: u64) -> Ballot {
    Ballot { round: Round(round), node: n((round % 3) as usize + 1) }
}

fn started(promised: Option<u64>, committed: u64, state: &str) -> Event {
    let promised = promised.map(ballot);
    let committed = Slot(committed);
    Event::Started { node: n(1), incarnation: Incarnation(0), promised, committed, digest: digest(state) }
}

fn rotated(round: u64, cause: Cause) -> Event {
    Event::Rotated { round: Round(round), leader: ballot(round).node, cause }
}

fn suspected(round: u64) -> Event {
    Event::Suspected { round: Round(round) }
}

fn promised(round: u64) -> Event {
    Event::Promised { ballot: ballot(round), committed: Slot(0) }
}

fn preparing(round: u64) -> Event {
    Event::Preparing { ballot: ballot(round) }
}

fn took_over(round: u64, quorum: &[usize]) -> Event {
    Event::TookOver { ballot: ballot(round), quorum: nodes(quorum), committed: Slot(0), imposed: Slot(0) }
}

fn proposed(round: u64, slot: u64, value: &str) -> Event {
    Event::Proposed { ballot: ballot(round), first: Slot(slot), values: vec![digest(value)] }
}

fn accepted(round: u64, slot: u64, value: &str) -> Event {
    Event::Accepted { ballot: ballot(round), first: Slot(slot), values: vec![digest(value)] }
}

fn applied(slot: u64, value: &str, state: &str) -> Event {
    command_applied(slot, value, state, slot, Outcome::Now)
}

fn command_applied(slot: u64, value: &str, state: &str, number: u64, outcome: Outcome) -> Event {
    Event::Applied {
        slot: Slot(slot),
        value: digest(value),
        ballot: ballot(1),
        role: Role::Follower,
        command: Some(CommandId { client: ClientId(CLIENT), number: RequestNumber(number) }),
        outcome: Some(outcome),
        digest: digest(state),
    }
}

/// Three nodes have started.
fn cluster() -> Script {
    Script::new(PaxosOracle::new(&Config::new(nodes(&[1, 2, 3])))).each(&[1, 2, 3], started(None, 0, ""))
}

/// n2 has promised ballot 1, and asks the others for promises.
fn alone() -> Script {
    cluster().log(2, promised(1)).log(2, preparing(1))
}

/// n2 leads ballot 1 with the promises of n1 and n2.
fn led() -> Script {
    alone().log(1, promised(1))
}

/// n1 and n2 have accepted and applied `a` in slot 1.
fn one_chosen() -> Script {
    led().choose(1, "a", "a")
}

/// Only n2 has accepted `a` in slot 1 when a `quorum` promises ballot 2.
fn overtaken(quorum: &[usize]) -> Script {
    led().propose(1, "a", &[2]).each(quorum, promised(2))
}

impl Script {
    /// n2 proposes `value` for `slot` in ballot 1, and `acceptors` accept it.
    fn propose(self, slot: u64, value: &str, acceptors: &[usize]) -> Self {
        self.log(2, proposed(1, slot, value)).each(acceptors, accepted(1, slot, value))
    }

    /// n3 learns and applies `a` in slot 1.
    fn catch_up(self) -> Self {
        let learned = Event::Learned { from: n(1), first: Slot(1), values: vec![digest("a")] };
        self.log(3, learned).log(3, applied(1, "a", "a"))
    }

    /// n1 and n2 accept and apply `value` in `slot`.
    fn choose(self, slot: u64, value: &str, state: &str) -> Self {
        self.propose(slot, value, &[2, 1]).each(&[2, 1], applied(slot, value, state))
    }
}

#[test]
fn a_restarted_leader_needs_a_new_ballot() {
    led().restart(2, started(Some(1), 0, "")).log(2, preparing(1)).breaks(
        TwoPrimaries,
        "n2 acted as leader of ballot 1.n2 although an earlier incarnation of n2 had done so before",
    );
    led().restart(2, started(Some(1), 0, "")).log(2, promised(4)).log(2, preparing(4)).holds();
}

#[test]
fn a_node_leads_only_its_own_ballots() {
    let prepares = |round| cluster().log(3, preparing(round));
    prepares(1).breaks(TwoPrimaries, "n3 acted as leader of ballot 1.n2, which belongs to n2");
    prepares(2).holds();
}

#[test]
fn a_promise_holds_after_a_restart() {
    let promised_to_n3 = || led().log(1, promised(2)).restart(1, started(Some(2), 0, ""));
    promised_to_n3().propose(1, "a", &[1]).breaks(
        ViewRegressed,
        "n1 accepted a value in ballot 1.n2 although it had promised ballot 2.n3 before",
    );
    promised_to_n3().propose(1, "a", &[2]).holds();
}

#[test]
fn a_promise_is_on_disk_after_a_restart() {
    let forgetful = |promised| led().restart(1, started(promised, 0, ""));
    forgetful(None)
        .breaks(ViewRegressed, "n1 restarted without any ballot although it had promised ballot 1.n2 before");
    forgetful(Some(1)).holds();
}

#[test]
fn rounds_only_rise_until_a_restart() {
    let counted = || cluster().log(1, rotated(5, Cause::NoQuorum));
    counted()
        .log(1, rotated(4, Cause::Larger))
        .breaks(ViewRegressed, "n1 went to round 4 although it had reached round 5 before");
    counted().restart(1, started(None, 0, "")).log(1, rotated(4, Cause::Larger)).holds();
}

#[test]
fn all_nodes_apply_the_same_value_in_a_slot_and_have_equal_states_after_it() {
    let third = |value, state| one_chosen().log(3, applied(1, value, state));
    third("a", "b").breaks(DivergentState, "n3 had a different state after slot 1 than n2");
    third("b", "a").breaks(DivergentState, "n3 applied a different command in slot 1 than n2");
    third("a", "a").holds();
}

#[test]
fn the_first_node_applies_the_chosen_value() {
    let applies = |value| led().propose(1, "a", &[2, 1]).log(3, applied(1, value, value));
    applies("b").breaks(
        DivergentState,
        "n3 applied slot 1 with a different value than was chosen there in ballot 1.n2",
    );
    applies("a").holds();
}

#[test]
fn a_ballot_has_one_value_for_a_slot() {
    let again = |value| led().log(2, proposed(1, 1, "a")).log(2, proposed(1, 1, value));
    again("b").breaks(TwoValues, "ballot 1.n2 has two values for slot 1");
    again("a").holds();
}

#[test]
fn later_ballots_keep_a_chosen_value() {
    let led_again = || one_chosen().log(3, promised(2)).log(3, preparing(2)).log(1, promised(2));
    let imposes = |value| led_again().log(3, proposed(2, 1, value));
    imposes("b").breaks(
        TwoValues,
        "n3 used a different value for slot 1 in ballot 2.n3 than was chosen in ballot 1.n2",
    );
    imposes("a").log(3, accepted(2, 1, "a")).holds();
}

#[test]
fn a_value_chosen_late_is_the_one_of_later_ballots() {
    // n1 has not promised ballot 2 and still accepts values in ballot 1.
    let late = |value| overtaken(&[3, 2]).log(3, proposed(2, 1, value)).log(1, accepted(1, 1, "a"));
    late("b").breaks(
        TwoValues,
        "n2, n1 accepted a value for slot 1 in ballot 1.n2 although ballot 2.n3 has another one",
    );
    late("a").holds();
}

#[test]
fn a_leader_needs_the_promises_of_a_quorum() {
    alone().log(2, proposed(1, 1, "a")).breaks(
        BrokenSuccession,
        "n2 led ballot 1.n2 before a quorum had promised it: only n2 of 3 nodes had",
    );
    alone().log(1, promised(1)).log(2, proposed(1, 1, "a")).holds();
}

#[test]
fn a_leader_counts_only_promises_that_were_made() {
    led().log(2, took_over(1, &[2, 3])).breaks(
        BrokenSuccession,
        "n2 took over ballot 1.n2 with the votes of n2, n3, but n3 had not promised it",
    );
    led().log(2, took_over(1, &[1, 2])).holds();
}

/// The first read of client 1.
const READ: CommandId = CommandId { client: ClientId(1), number: RequestNumber(1) };

fn asked(script: Script) -> Script {
    script.log(3, Event::ReadAsked { command: READ })
}

/// Answered from the empty state.
fn answered(script: Script) -> Script {
    script.log(3, Event::ReadAnswered { command: READ, after: Slot(0) })
}

/// The leader applies slot 1.
fn led_on(script: Script) -> Script {
    let led_on = Event::Applied {
        slot: Slot(1),
        value: digest("a"),
        ballot: ballot(1),
        role: Role::Leader,
        command: None,
        outcome: None,
        digest: digest("a"),
    };
    script.propose(1, "a", &[2, 1]).log(2, led_on)
}

const STALE: &str = "n3 answered a read (request 1 of client 1) from its state after slot 0 although a leader had applied slot 1 before";

#[test]
fn a_read_without_a_slot_is_not_stale() {
    answered(asked(led_on(led()))).breaks(StaleAnswer, STALE);
    answered(asked(led())).holds();
}

/// A client repeated its read while the node was paused. Found by the campaign of 10,000 runs for each pair.
#[test]
fn each_copy_of_a_read_is_compared_with_the_state_when_it_arrived() {
    let two = || answered(asked(answered(led_on(asked(asked(led()))))));
    two().holds();
    answered(two()).breaks(StaleAnswer, STALE);
}

#[test]
fn a_durable_promise_counts_even_if_the_node_died_before_it_logged_it() {
    alone().restart(1, started(Some(1), 0, "")).log(2, proposed(1, 1, "a")).holds();
}

#[test]
fn a_slot_is_applied_after_a_quorum_has_accepted_it() {
    let accepted_by = |nodes| led().propose(1, "a", nodes).log(2, applied(1, "a", "a"));
    accepted_by(&[2]).breaks(
        NotReplicated,
        "n2 applied slot 1 although no quorum had accepted it in one ballot: in ballot 1.n2, it was accepted by n2",
    );
    accepted_by(&[2, 2]).breaks(NotReplicated, "in ballot 1.n2, it was accepted by n2");
    accepted_by(&[2, 3]).holds();
}

#[test]
fn acceptances_in_two_ballots_are_no_quorum() {
    let script = overtaken(&[3, 1]).log(3, proposed(2, 1, "a")).log(3, accepted(2, 1, "a"));
    script.log(3, applied(1, "a", "a")).breaks(NotReplicated, "n3 applied slot 1");
}

#[test]
fn an_answered_request_had_been_applied() {
    led().call().done().choose(1, "a", "a").breaks(
        NotReplicated,
        "the append of x on key k by process 7 was answered at 0.008 s before any node had executed it: n2 was the first, at 0.012 s",
    );
    led().call().choose(1, "a", "a").done().holds();
}

#[test]
fn a_write_takes_effect_in_one_slot() {
    let repeated = || led().call().choose(1, "a", "a").done().propose(2, "a", &[2, 1]);
    let again = |outcome| repeated().log(1, command_applied(2, "a", "aa", 1, outcome));
    again(Outcome::Now)
        .breaks(AppliedTwice, "the append of x on key k by process 7 took effect twice, as slot 1 (by n2 at 0.011 s) and as slot 2 (by n1 at 0.017 s)");
    again(Outcome::Before).holds();
}

#[test]
fn a_running_node_catches_up_without_a_fault() {
    let lagging = || one_chosen().wait(200).quiet(4_000).wait(3_500);
    lagging().log(3, rotated(1, Cause::Larger)).breaks(
        DivergentState,
        "n3 had applied the log only through slot 0, but slot 1 had been applied elsewhere before",
    );
    lagging().catch_up().holds();
}

#[test]
fn no_slot_is_skipped() {
    let two = || one_chosen().choose(2, "b", "ab");
    two().log(3, applied(2, "b", "ab")).breaks(Hole, "n3 applied slot 2 directly after slot 0");
    two().log(3, applied(1, "a", "a")).log(3, applied(2, "b", "ab")).holds();
}

#[test]
fn a_slot_is_applied_again_only_after_a_restart() {
    one_chosen()
        .log(1, applied(1, "a", "a"))
        .breaks(Forgotten, "n1 applied slot 1 again although it had applied slot 1 already");
    one_chosen().restart(1, started(Some(1), 0, "")).log(1, applied(1, "a", "a")).holds();
}

#[test]
fn a_node_accepts_only_proposed_values() {
    led()
        .log(1, accepted(1, 1, "a"))
        .breaks(Invented, "n1 accepted a value for slot 1 in ballot 1.n2 that n2 had not proposed");
    led().propose(1, "a", &[1]).holds();
}

#[test]
fn the_leader_does_not_change_again_and_again_without_a_fault() {
    let rounds = |count: u64| {
        (1..=count).fold(cluster().quiet(1_000), |script, round| {
            script.each(&[1, 2], suspected(round)).log(1, rotated(round, Cause::Timeout))
        })
    };
    rounds(20).breaks(
        ViewChurn,
        "20 rounds started between 0.003 s and 1.003 s although there was no fault; at most 6 are normal",
    );
    rounds(3).holds();
}

#[test]
fn a_follower_begins_a_round_only_if_a_quorum_misses_the_leader() {
    let alone = || cluster().log(3, suspected(2));
    alone()
        .log(3, rotated(2, Cause::Timeout))
        .breaks(OutOfTurn, "n3 entered round 2 before a quorum had voted for it: only n3 of 3 nodes had");
    alone().log(1, suspected(2)).log(3, rotated(2, Cause::Timeout)).holds();
    led().log(2, rotated(2, Cause::NoQuorum)).holds();
}

#[test]
fn durable_slots_survive_a_restart() {
    let restarted = |committed, state| one_chosen().catch_up().restart(3, started(None, committed, state));
    restarted(0, "").breaks(
        Forgotten,
        "n3 restarted with its state after slot 0 although everything through slot 1 had been durable",
    );
    restarted(1, "a").holds();
    restarted(1, "b").breaks(DivergentState, "n3 had a different state after slot 1 than n2");
}

#[test]
fn a_node_restarts_only_with_chosen_slots() {
    let restart = |script: Script| script.restart(1, started(Some(1), 2, "ab"));
    let proposed = |acceptors| one_chosen().propose(2, "b", acceptors);
    for acceptors in [&[][..], &[1]] {
        restart(proposed(acceptors)).breaks(
            NotReplicated,
            "n1 restarted with slot 2 although no quorum had accepted it in one ballot",
        );
    }
    // n1 had applied the slot but died before it logged that, or even that it had accepted it.
    restart(proposed(&[2, 1])).holds();
    restart(proposed(&[2])).holds();
}

#[test]
fn a_request_may_be_answered_from_a_state_whose_slots_were_never_logged() {
    let restarted = |script: Script| script.restart(1, started(Some(1), 1, "a"));
    restarted(led().call().propose(1, "a", &[2])).done().holds();
    let later = restarted(led().propose(1, "a", &[2])).call().done().conclude();
    assert!(matches!(&later[..], [anomaly] if anomaly.kind == NotReplicated), "{later:?}");
}

#[test]
fn a_snapshot_has_the_state_of_the_others_and_does_not_go_back() {
    let installs = |through, state| {
        let event = Event::Installed { from: n(1), through: Slot(through), digest: digest(state) };
        one_chosen().choose(2, "b", "ab").log(3, applied(1, "a", "a")).log(3, event)
    };
    installs(2, "ab").holds();
    installs(2, "ba").breaks(DivergentState, "n3 had a different state after slot 2 than n2");
    installs(0, "")
        .breaks(Forgotten, "n3 installed a snapshot through slot 0 although it had applied slot 1 already");
}

#[test]
fn the_number_of_messages_is_limited() {
    let sent = |count| one_chosen().traffic("Accept", count);
    sent(1_000).breaks(Chatter, "the nodes sent 1000 messages to fill the log through slot 1");
    sent(100).holds();
}

#[test]
fn all_answers_to_a_write_are_equal() {
    let other = |answer| one_chosen().answer(2, Answer::Done).answer(1, answer);
    other(Answer::Mismatch { saw: None }).breaks(
        AnswersDiffer,
        "n1 answered request 1 of client 7 with \"not done, the value was missing\", but n2 had answered with \"done\"",
    );
    other(Answer::Done).holds();
}

#[test]
fn removing_old_slots_from_memory_causes_no_false_alarm() {
    let mut script = led();
    let mut state = String::new();
    for slot in 1..=4_000 {
        state = format!("{}{slot}", &state[state.len().saturating_sub(20)..]);
        script = script.choose(slot, "a", &state).log(3, applied(slot, "a", &state));
    }
    script.holds();
}
