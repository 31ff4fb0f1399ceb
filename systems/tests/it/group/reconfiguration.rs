//! The client that changes the members of `vr`.

use replication::group::{Members, Refusal, Response};
use replication::node_id::NodeId;
use replication::service::kv::KeyValue;
use replication::session::{Conclusion, RetryPolicy, RetryTimer, SessionInput};
use systems::vr::Reconfiguration;
use systems::vr::request::Operation;

use super::fixture::{Action, Fixture, configuration};

fn group(members: &[usize]) -> Members {
    Members::new(members.iter().copied().map(NodeId::replica))
}

/// An administrator that has asked n1 for these members.
fn wanting(members: &[usize]) -> Fixture<Reconfiguration<KeyValue>> {
    let mut fixture = Fixture::new(RetryPolicy::Retry);
    assert_eq!(fixture.invoke(group(members)), [Action::Ask(1)]);
    fixture
}

/// The epoch of each request so far. All of them must ask for other members.
fn epochs(fixture: &Fixture<Reconfiguration<KeyValue>>) -> Vec<u64> {
    assert!(fixture.sent.iter().all(|sent| matches!(sent.request.op, Operation::Members(_))));
    fixture.sent.iter().map(|sent| sent.epoch.0).collect()
}

#[test]
fn a_change_is_sent_to_the_named_leader_and_concludes_with_the_resulting_members() {
    let mut fixture = wanting(&[1, 3]);
    assert_eq!(fixture.redirect(1, Some(3)), [Action::Ask(3)]);
    let now = configuration(1, &[1, 3]);
    let done = Response::Reconfigured { number: fixture.number, configuration: now.clone() };
    assert_eq!(fixture.hear(3, done), [Action::Conclude(Conclusion::Answered(now))]);
    assert_eq!(fixture.invoke(group(&[1, 2])), [Action::Ask(3)]);
    assert_eq!(epochs(&fixture), [0, 0, 1], "the last request is for the next epoch");
}

#[test]
fn a_replica_in_a_later_epoch_answers_that_the_change_has_ended() {
    let mut fixture = wanting(&[1, 3]);
    let now = configuration(4, &[2]);
    let told = fixture.refuse(1, Refusal::NewEpoch(now.clone()));
    assert_eq!(told, [Action::Conclude(Conclusion::Answered(now))]);
    fixture.invoke(group(&[1, 3]));
    let old = fixture.refuse(1, Refusal::NewEpoch(configuration(4, &[2])));
    assert_eq!(old, [Action::Ask(2)], "a replica outside the group knows nothing newer");
    assert_eq!(epochs(&fixture), [0, 4, 4]);
}

#[test]
fn without_an_answer_all_replicas_are_asked_until_the_time_limit() {
    let mut fixture = wanting(&[1, 3]);
    assert_eq!(fixture.timeout(RetryTimer::Resend), [2, 3, 1].map(Action::Ask));
    assert_eq!(fixture.step(SessionInput::Unreachable(NodeId::replica(1))), [Action::Pause]);
    assert_eq!(fixture.timeout(RetryTimer::GiveUp), [Action::Conclude(Conclusion::Unknown)]);
    assert_eq!(fixture.refuse(1, Refusal::Busy), [], "no request is in progress");
    assert_eq!(epochs(&fixture), [0; 4]);
}

#[test]
fn a_request_for_an_impossible_group_is_not_repeated() {
    let never = Action::Conclude(Conclusion::NeverSent);
    assert_eq!(wanting(&[9]).refuse(1, Refusal::NoSuchGroup), [never]);
}
