//! Viewstamped Replication with three replicas. n1 is primary of view 0, n2 of view 1 and n3 of view 2.
//!
//! Commands are letters. A log, and the state after it, is the text of its commands.

use histories::AnomalyKind::{
    AnswersDiffer, AppliedTwice, BrokenSuccession, DivergentState, Forgotten, Hole, NotReplicated, OutOfTurn,
    StaleAnswer, TwoPrimaries, TwoValues, ViewChurn, ViewRegressed,
};
use oracles::vr::VrOracle;
use replication::service::kv::{Answer, KeyValue};
use replication::service::{Outcome, RequestNumber};
use replication::{ClientId, Incarnation};
use systems::Slot;
use systems::vr::Role::{self, Backup, Primary};
use systems::vr::event::{Logged, Recovery};
use systems::vr::{Base, Config, Event, Node, Nonce, Report, View};

use super::{CLIENT, digest, n, nodes};

pub(super) type Script = super::Script<Node<KeyValue>>;

pub(super) const V0: View = View::FIRST;
const V1: View = View::in_first_epoch(1);

pub(super) fn started(view: View, log_view: View, log: &str) -> Event {
    started_after(view, log_view, log, "")
}

fn started_after(view: View, log_view: View, log: &str, snapshot: &str) -> Event {
    Event::Started {
        node: n(1),
        incarnation: Incarnation(0),
        view,
        log_view,
        op: op(log),
        prefix: digest(log),
        snapshot: op(snapshot),
        digest: digest(snapshot),
    }
}

pub(super) fn op(log: &str) -> Slot {
    Slot(log.len() as u64)
}

/// The last entry of `log`, proposed in view `stamp`.
fn entry(stamp: View, log: &str) -> Logged {
    Logged { stamp, client: ClientId(CLIENT), number: RequestNumber(log.len() as u64), prefix: digest(log) }
}

/// The last command of `log` was appended in `view`.
pub(super) fn appended(view: View, log: &str) -> Event {
    Event::Appended { view, after: Slot(log.len() as u64 - 1), entries: vec![entry(view, log)] }
}

/// `log` was installed for `view`. Its entries were proposed in view 0.
pub(super) fn installed(view: View, role: Role, log: &str) -> Event {
    let entries = (1..=log.len()).map(|end| entry(V0, &log[..end])).collect();
    Event::Installed { view, role, after: Slot(0), entries }
}

pub(super) fn prepared(view: View, through: u64) -> Event {
    Event::Prepared { view, through: Slot(through) }
}

pub(super) fn committed(view: View, op: u64) -> Event {
    Event::Committed { view, op: Slot(op) }
}

pub(super) fn executed(view: View, role: Role, state: &str) -> Event {
    command_executed(view, role, state, state.len() as u64, Outcome::Now)
}

fn command_executed(view: View, role: Role, state: &str, number: u64, outcome: Outcome) -> Event {
    let client = ClientId(CLIENT);
    let number = RequestNumber(number);
    Event::Executed { view, op: op(state), role, client, number, outcome, digest: digest(state) }
}

fn read(view: View, state: &str) -> Event {
    Event::ReadLocally { view, op: op(state), client: ClientId(CLIENT), number: RequestNumber(9) }
}

pub(super) fn voted(view: View) -> Event {
    Event::Suspected { view }
}

pub(super) fn entered(view: View) -> Event {
    Event::ViewEntered { view }
}

/// A log of view 0 that ends at slot `op`.
fn report(op: u64) -> Report {
    Report { log_view: V0, op: Slot(op), commit: Slot(0) }
}

/// Such a log was reported to the primary of view 1.
fn reported(op: u64) -> Event {
    Event::Reported { view: V1, report: report(op) }
}

fn nonce(incarnation: u64) -> Nonce {
    Nonce { incarnation: Incarnation(incarnation), attempt: 1 }
}

fn recovered(nonce: Nonce) -> Event {
    Event::Recovered { view: V0, by: Recovery::Peers, nonce }
}

/// Three replicas have started, and a quorum votes for all later views.
fn group() -> Script {
    started_group().each(&[2, 3], voted(View::in_first_epoch(99)))
}

/// Three replicas have started.
fn started_group() -> Script {
    Script::new(VrOracle::new(&Config::new(nodes(&[1, 2, 3])))).each(&[1, 2, 3], started(V0, V0, ""))
}

/// n1 and n3 have committed and executed `a`.
fn one_committed() -> Script {
    group().commit("a")
}

/// n2 and n3 have entered view 1 and reported their logs. n3 has the committed entry.
fn left() -> Script {
    one_committed().each(&[2, 3], entered(V1)).log(2, reported(0)).log(3, reported(1))
}

/// n2 is primary of view 1, with the log of n3.
fn second_view() -> Script {
    left().log(2, installed(V1, Primary, "a"))
}

impl Script {
    /// n1 and n3 append, commit and execute the last command of `log` in view 0.
    fn commit(self, log: &str) -> Self {
        let last = log.len() as u64;
        self.each(&[1, 3], appended(V0, log))
            .log(3, prepared(V0, last))
            .log(1, committed(V0, last))
            .log(1, executed(V0, Primary, log))
            .log(3, executed(V0, Backup, log))
    }
}

#[test]
fn only_the_primary_of_a_view_acts_as_primary() {
    let executes = |role| one_committed().log(2, appended(V0, "a")).log(2, executed(V0, role, "a"));
    executes(Primary).breaks(TwoPrimaries, "n2 acted as primary of view 0, whose primary is n1");
    executes(Backup).holds();
}

#[test]
fn a_primary_answers_no_stale_reads() {
    let serving = || second_view().log(2, executed(V1, Primary, "a"));
    serving().log(1, read(V0, "a")).holds();
    let replaced = || {
        serving()
            .log(2, appended(V1, "ab"))
            .log(3, installed(V1, Backup, "a"))
            .log(3, appended(V1, "ab"))
            .log(2, executed(V1, Primary, "ab"))
            .log(1, read(V0, "a"))
    };
    // n1 may have been paused after it had computed the first answer, but not after the second.
    replaced().holds();
    replaced().log(1, read(V0, "a")).breaks(
            StaleAnswer,
            "n1 answered a read (request 9 of client 7) as primary of view 0 from its state after slot 1 although n2 had applied slot 2 as primary of view 1",
        );
}

#[test]
fn a_new_primary_answers_no_reads_before_it_has_applied_what_the_last_one_had() {
    second_view().log(2, read(V1, "")).breaks(
        StaleAnswer,
        "n2 answered a read (request 9 of client 7) as primary of view 1 from its state after slot 0 although n1 had applied slot 1 as primary of view 0",
    );
    second_view().log(2, executed(V1, Primary, "a")).log(2, read(V1, "a")).holds();
}

#[test]
fn a_replica_confirms_no_entries_of_a_view_it_has_left() {
    let confirms = |script: Script| script.log(3, prepared(V0, 1));
    confirms(one_committed().log(3, entered(V1)))
        .breaks(ViewRegressed, "n3 confirmed entries of view 0 although it had entered view 1 before");
    confirms(one_committed()).holds();
}

#[test]
fn a_replica_knows_its_view_after_a_restart() {
    let restarted = |view| one_committed().log(2, entered(V1)).restart(2, started(view, V0, ""));
    restarted(V0).breaks(ViewRegressed, "n2 restarted in view 0 although it had entered view 1 before");
    restarted(V1).holds();
}

#[test]
fn states_are_equal_after_a_slot() {
    let third = |state| one_committed().log(2, appended(V0, "a")).log(2, executed(V0, Backup, state));
    third("b").breaks(DivergentState, "n2 had a different state after slot 1 than n1");
    third("a").holds();
}

#[test]
fn a_view_has_one_log() {
    let takes = |log| group().log(1, appended(V0, "a")).log(2, appended(V0, log));
    takes("b").breaks(TwoValues, "view 0 has two values for slot 1: one was seen first at n1, another at n2");
    takes("a").holds();
}

#[test]
fn a_view_keeps_what_was_committed_before() {
    let begins = |log| left().log(2, installed(V1, Primary, log));
    begins("").breaks(
        Forgotten,
        "n2 installed the log of view 1, which ends at slot 0, although slot 1 had been committed in view 0",
    );
    begins("a").holds();
}

#[test]
fn what_is_committed_late_is_in_all_later_views() {
    let left = || group().log(1, appended(V0, "a")).each(&[2, 3], entered(V1)).each(&[2, 3], reported(0));
    // n3 died before it logged the entry.
    let late = |log| left().log(2, installed(V1, Primary, log)).restart(3, started(V1, V0, "a"));
    late("").breaks(Forgotten, "n2 has the log of view 1 without slot 1, which was committed in view 0");
    late("a").holds();
}

#[test]
fn nothing_is_committed_without_a_quorum() {
    let commits = |holders| group().each(holders, appended(V0, "a")).log(1, committed(V0, 1));
    commits(&[1]).breaks(
        NotReplicated,
        "n1 committed slot 1 although no quorum had accepted it in one view: in view 0, it was accepted by n1",
    );
    commits(&[1, 2]).holds();
}

#[test]
fn only_committed_entries_are_executed() {
    group()
        .log(1, appended(V0, "a"))
        .log(1, executed(V0, Primary, "a"))
        .breaks(NotReplicated, "n1 applied slot 1 although no quorum had accepted it");
}

#[test]
fn an_unreported_entry_counts_if_it_is_there_after_the_restart() {
    let rest = |script: Script| script.log(2, appended(V0, "a")).log(1, committed(V0, 1));
    rest(group().restart(1, started(V0, V0, "a"))).holds();
    // The log has two unreported entries. The first must be the one that n2 has, because a view has one log.
    rest(group().restart(1, started(V0, V0, "ab"))).holds();
    rest(group().restart(1, started(V0, V0, ""))).breaks(NotReplicated, "in view 0, it was accepted by n2");
    // After another entry and another restart, the first two are still unreported.
    let twice = group().restart(1, started(V0, V0, "ab")).log(1, appended(V0, "abc"));
    rest(twice.restart(1, started(V0, V0, "abc"))).holds();
    // No replica has reported the first entry, but a quorum has the second one.
    let all = (1..=3).fold(group(), |script, node| script.restart(node, started(V0, V0, "ab")));
    all.log(1, committed(V0, 1)).holds();
}

#[test]
fn a_quorum_must_vote_for_a_view_before_the_first_replica_enters_it() {
    let enter = |votes| started_group().each(votes, voted(V1)).each(&[3, 1], entered(V1));
    enter(&[3])
        .breaks(OutOfTurn, "n3 entered view 1 before a quorum had voted for it: only n3 of 3 nodes had");
    enter(&[2, 3]).holds();
    enter(&[1, 2]).holds();
}

#[test]
fn a_replica_that_restarts_in_a_view_has_voted_for_it() {
    let dies = |script: Script, view| script.restart(2, started(view, V0, "")).log(3, entered(V1));
    dies(started_group().log(3, voted(V1)), V1).holds();
    dies(started_group().log(3, voted(V1)), V0).breaks(OutOfTurn, "only n3 of 3 nodes had");
}

#[test]
fn a_view_starts_after_a_quorum_has_reported() {
    let begins = |script: Script| script.log(2, installed(V1, Primary, ""));
    let alone = || group().log(2, entered(V1)).log(2, reported(0));
    begins(alone()).breaks(
        BrokenSuccession,
        "n2 led view 1 before a quorum had sent it a DOVIEWCHANGE: only n2 of 3 nodes had",
    );
    begins(alone().log(3, entered(V1)).log(3, reported(0))).holds();
}

#[test]
fn a_view_starts_with_the_newest_reported_log() {
    let chooses = |from: usize, text: Report| {
        let reports = vec![(n(2), report(0)), (n(3), text)];
        left().log(2, Event::LogChosen { view: V1, reports, from: n(from) })
    };
    chooses(2, report(1)).breaks(
        BrokenSuccession,
        "n2 started view 1 with the log of n2, which ends at slot 0 of view 0, although n3 had reported a newer one, which ends at slot 1 of view 0",
    );
    chooses(3, report(5)).breaks(BrokenSuccession, "n2 started view 1 by a report that n3 had not sent");
    chooses(3, report(1)).holds();
}

#[test]
fn a_replica_reports_the_log_that_it_has() {
    let reports = |op| one_committed().log(3, entered(V1)).log(3, reported(op));
    reports(0).breaks(
        Forgotten,
        "n3 reported to view 1 that its log ends at slot 0 of view 0, but it ends at slot 1 of view 0",
    );
    reports(1).holds();
}

#[test]
fn a_report_does_not_contradict_itself() {
    let event = |commit| Event::Reported { view: V1, report: Report { commit: Slot(commit), ..report(1) } };
    let reports = |commit| one_committed().log(3, entered(V1)).log(3, event(commit));
    reports(2)
        .breaks(OutOfTurn, "n3 reported to view 1 that slot 2 is committed although its log ends at slot 1");
    reports(1).holds();
    group()
        .restart(3, started(V0, V1, ""))
        .breaks(OutOfTurn, "n3 restarted in view 0 with the log of view 1");
}

#[test]
fn a_recovering_replica_does_not_take_part() {
    let recovering =
        || one_committed().restart(3, started(V0, V0, "a")).log(3, Event::Recovering { nonce: nonce(301) });
    recovering()
        .log(3, prepared(V0, 1))
        .breaks(OutOfTurn, "n3 confirmed entries before it had finished its recovery");
    recovering().log(3, recovered(nonce(301))).log(3, prepared(V0, 1)).holds();
    recovering()
        .log(3, recovered(nonce(300)))
        .breaks(OutOfTurn, "n3 recovered with answers that belong to an earlier attempt");
}

#[test]
fn a_replica_confirms_only_entries_that_it_has() {
    let confirms = |through| one_committed().log(3, prepared(V0, through));
    confirms(2).breaks(Hole, "n3 confirmed all entries through slot 2 although its log ended at slot 1");
    confirms(1).holds();
}

#[test]
fn entries_are_appended_without_gaps() {
    let takes = |script: Script| script.log(2, appended(V0, "ab"));
    let two = || one_committed().commit("ab");
    takes(two()).breaks(Hole, "n2 appended entries after slot 1 although its log ended at slot 0");
    takes(two().log(2, appended(V0, "a"))).holds();
}

#[test]
fn no_slot_is_skipped() {
    let two = || one_committed().commit("ab").log(2, appended(V0, "a")).log(2, appended(V0, "ab"));
    two().log(2, executed(V0, Backup, "ab")).breaks(Hole, "n2 applied slot 2 directly after slot 0");
    two().log(2, executed(V0, Backup, "a")).log(2, executed(V0, Backup, "ab")).holds();
}

#[test]
fn the_log_survives_a_restart() {
    let restarted = |log| one_committed().restart(3, started(V0, V0, log));
    restarted("").breaks(
        Forgotten,
        "n3 restarted with a log that ends at slot 0 of view 0, but before the restart it ended at slot 1 of view 0",
    );
    restarted("b").breaks(Forgotten, "it had another entry in slot 1");
    restarted("a").holds();
}

#[test]
fn a_snapshot_survives_a_restart() {
    let checkpoint = Event::Checkpointed { op: Slot(1), digest: digest("a"), base: Slot(0) };
    let checkpointed = || one_committed().log(3, checkpoint.clone());
    checkpointed().restart(3, started(V0, V0, "a")).breaks(
        Forgotten,
        "n3 restarted with its state after slot 0 although everything through slot 1 had been durable",
    );
    checkpointed().restart(3, started_after(V0, V0, "a", "a")).holds();
}

#[test]
fn a_received_snapshot_counts_when_the_log_is_installed() {
    let snapshot = |state| Event::SnapshotInstalled {
        base: Base { op: Slot(1), prefix: digest("a") },
        digest: digest(state),
    };
    let installed = Event::Installed { view: V0, role: Backup, after: Slot(1), entries: Vec::new() };
    let installs = |state| one_committed().log(2, snapshot(state)).log(2, installed.clone());
    one_committed().log(2, snapshot("a")).restart(2, started(V0, V0, "")).holds();
    installs("a").holds();
    installs("b").breaks(DivergentState, "n2 had a different state after slot 1 than n1");
}

#[test]
fn an_answered_request_had_been_executed() {
    group()
        .call()
        .done()
        .commit("a")
        .breaks(NotReplicated, "the append of x on key k by process 7 was answered at");
    group().call().commit("a").done().holds();
}

#[test]
fn a_write_takes_effect_in_one_slot() {
    let repeated = || group().call().commit("a").done().each(&[1, 3], appended(V0, "aa"));
    let again = |outcome| repeated().log(3, command_executed(V0, Backup, "aa", 1, outcome));
    again(Outcome::Now)
        .breaks(AppliedTwice, "the append of x on key k by process 7 took effect twice, as slot 1 (by n1 at");
    again(Outcome::Before).holds();
}

#[test]
fn a_running_replica_catches_up_without_a_fault() {
    let lagging = || one_committed().wait(200).quiet(4_000).wait(3_500);
    lagging().log(2, Event::FellSilent { view: V0 }).breaks(
        DivergentState,
        "n2 had applied the log only through slot 0, but slot 1 had been applied elsewhere before",
    );
    lagging().log(2, appended(V0, "a")).log(2, executed(V0, Backup, "a")).holds();
}

#[test]
fn views_do_not_change_again_and_again_without_a_fault() {
    let enter = |script: Script, view| script.log(1, entered(View::in_first_epoch(view)));
    let views = |count: u64| (1..=count).fold(group().quiet(1_000), enter);
    views(20).breaks(ViewChurn, "20 views started between");
    views(3).holds();
    // A stalled message looks like a dead node.
    views(20).stalls(10).holds();
}

#[test]
fn all_answers_to_a_write_are_equal() {
    let other = |answer| one_committed().answer(1, Answer::Done).answer(2, answer);
    other(Answer::Mismatch { saw: None }).breaks(AnswersDiffer, "n2 answered request 1 of client 7 with");
    other(Answer::Done).holds();
}
