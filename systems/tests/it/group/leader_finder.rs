//! How a client finds the leader.

use replication::group::{Refusal, Response};
use replication::node_id::NodeId;
use replication::service::client_table::RequestNumber;
use replication::service::kv::{Answer, Op};
use replication::session::{Conclusion, RetryPolicy, RetryTimer, SessionInput};
use systems::paxos::Node;

use super::fixture::{Action, Fixture, configuration};

/// The answer to the first request.
const DONE: Response<Answer> = Response::Answered { number: RequestNumber(1), answer: Answer::Done };

fn get(key: &str) -> Op {
    Op::Get { key: key.into() }
}

/// A client that has sent its first request, to n1.
fn asking(persistence: RetryPolicy) -> Fixture<Node> {
    let mut fixture = Fixture::new(persistence);
    assert_eq!(fixture.invoke(get("k")), [Action::Ask(1)]);
    fixture
}

#[test]
fn a_leader_named_by_a_refusal_is_asked_at_once_and_first_from_then_on() {
    let mut fixture = asking(RetryPolicy::Retry);
    assert_eq!(fixture.redirect(1, Some(3)), [Action::Ask(3)]);
    let answered = Action::Conclude(Conclusion::Answered(Answer::Done));
    assert_eq!(fixture.hear(3, DONE), [answered]);
    assert_eq!(fixture.invoke(get("k")), [Action::Ask(3)]);
}

#[test]
fn replicas_that_name_each_other_are_asked_again_only_after_the_pause() {
    let mut fixture = asking(RetryPolicy::Retry);
    assert_eq!(fixture.redirect(1, Some(2)), [Action::Ask(2)]);
    assert_eq!(fixture.redirect(2, Some(1)), [Action::Pause]);
    assert_eq!(fixture.timeout(RetryTimer::Pause), [Action::Ask(1)]);
}

#[test]
fn if_no_leader_is_named_all_replicas_are_asked_in_turn_before_the_pause() {
    let mut fixture = asking(RetryPolicy::Retry);
    assert_eq!(fixture.redirect(1, None), [Action::Ask(2)]);
    let unreachable = SessionInput::Unreachable(NodeId::replica(2));
    assert_eq!(fixture.step(unreachable), [Action::Ask(3)]);
    assert_eq!(fixture.redirect(3, None), [Action::Pause]);
    assert_eq!(fixture.timeout(RetryTimer::Pause), [Action::Ask(1)]);
}

#[test]
fn after_a_timeout_all_replicas_are_asked_and_other_refusals_are_ignored() {
    let mut fixture = asking(RetryPolicy::Retry);
    let silence = fixture.timeout(RetryTimer::Resend);
    assert_eq!(silence, [Action::Ask(2), Action::Ask(3), Action::Ask(1)]);
    assert_eq!(fixture.redirect(2, Some(3)), []);
    assert_eq!(fixture.redirect(3, None), []);
}

#[test]
fn a_late_answer_to_an_earlier_operation_is_ignored() {
    let mut fixture = asking(RetryPolicy::GiveUp);
    let unknown = Action::Conclude(Conclusion::Unknown);
    assert_eq!(fixture.timeout(RetryTimer::Resend), [unknown]);
    assert_eq!(fixture.hear(1, DONE), []);
    fixture.invoke(get("k"));
    assert_eq!(fixture.hear(1, DONE), []);
}

#[test]
fn a_busy_leader_is_asked_again_after_a_pause() {
    let mut fixture = asking(RetryPolicy::Retry);
    fixture.redirect(1, Some(2));
    assert_eq!(fixture.refuse(2, Refusal::Busy), [Action::Pause]);
    assert_eq!(fixture.timeout(RetryTimer::Pause), [Action::Ask(2)]);
}

#[test]
fn the_members_of_a_newer_epoch_are_asked_from_then_on() {
    let mut fixture = asking(RetryPolicy::Retry);
    let moved = |epoch, members: &[usize]| Refusal::NewEpoch(configuration(epoch, members));
    assert_eq!(fixture.refuse(1, moved(2, &[3, 2])), [Action::Ask(3)]);
    assert_eq!(fixture.refuse(3, moved(1, &[1])), [Action::Ask(2)], "an older epoch is ignored");
    assert_eq!(fixture.refuse(2, moved(3, &[])), [Action::Pause], "there are no members to ask");
    assert_eq!(fixture.timeout(RetryTimer::Pause), [Action::Ask(3)]);
}

#[test]
fn a_request_that_was_sent_and_refused_ends_unknown() {
    let mut fixture = asking(RetryPolicy::Retry);
    fixture.redirect(1, None);
    let unknown = Action::Conclude(Conclusion::Unknown);
    assert_eq!(fixture.timeout(RetryTimer::GiveUp), [unknown]);
}

#[test]
fn an_operation_that_every_replica_would_refuse_is_not_sent() {
    let mut fixture = Fixture::<Node>::new(RetryPolicy::Retry);
    let did = fixture.invoke(get(""));
    assert!(matches!(did[..], [Action::Conclude(Conclusion::Answered(Answer::Refused(_)))]));
}
