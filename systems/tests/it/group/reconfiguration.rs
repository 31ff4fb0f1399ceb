//! The client that changes the members of `vr`.

use super::scene::{Action, Scene, configuration};
use systems::group::{Members, Refusal, Response};
use systems::node_id::NodeId;
use systems::service::kv::KeyValue;
use systems::session::{Conclusion, Persistence, RetryTimer, SessionInput};
use systems::vr::Reconfiguration;
use systems::vr::request::Operation;

fn group(members: &[usize]) -> Members {
    Members::new(members.iter().copied().map(NodeId::replica))
}

/// An administrator that has asked n1 for these members.
fn wanting(members: &[usize]) -> Scene<Reconfiguration<KeyValue>> {
    let mut scene = Scene::new(Persistence::Retry);
    assert_eq!(scene.invoke(group(members)), [Action::Ask(1)]);
    scene
}

/// The epoch of each request so far. All of them must ask for other members.
fn epochs(scene: &Scene<Reconfiguration<KeyValue>>) -> Vec<u64> {
    assert!(scene.sent.iter().all(|sent| matches!(sent.request.op, Operation::Members(_))));
    scene.sent.iter().map(|sent| sent.epoch.0).collect()
}

#[test]
fn a_change_is_sent_to_the_named_leader_and_concludes_with_the_resulting_members() {
    let mut scene = wanting(&[1, 3]);
    assert_eq!(scene.redirect(1, Some(3)), [Action::Ask(3)]);
    let now = configuration(1, &[1, 3]);
    let done = Response::Reconfigured { number: scene.number, configuration: now.clone() };
    assert_eq!(scene.hear(3, done), [Action::Conclude(Conclusion::Answered(now))]);
    assert_eq!(scene.invoke(group(&[1, 2])), [Action::Ask(3)]);
    assert_eq!(epochs(&scene), [0, 0, 1], "the last request is for the next epoch");
}

#[test]
fn a_replica_in_a_later_epoch_answers_that_the_change_has_ended() {
    let mut scene = wanting(&[1, 3]);
    let now = configuration(4, &[2]);
    let told = scene.refuse(1, Refusal::NewEpoch(now.clone()));
    assert_eq!(told, [Action::Conclude(Conclusion::Answered(now))]);
    scene.invoke(group(&[1, 3]));
    let old = scene.refuse(1, Refusal::NewEpoch(configuration(4, &[2])));
    assert_eq!(old, [Action::Ask(2)], "a replica outside the group knows nothing newer");
    assert_eq!(epochs(&scene), [0, 4, 4]);
}

#[test]
fn without_an_answer_all_replicas_are_asked_until_the_time_limit() {
    let mut scene = wanting(&[1, 3]);
    assert_eq!(scene.timeout(RetryTimer::Resend), [2, 3, 1].map(Action::Ask));
    assert_eq!(scene.step(SessionInput::Unreachable(NodeId::replica(1))), [Action::Pause]);
    assert_eq!(scene.timeout(RetryTimer::GiveUp), [Action::Conclude(Conclusion::Unknown)]);
    assert_eq!(scene.refuse(1, Refusal::Busy), [], "no request is in progress");
    assert_eq!(epochs(&scene), [0; 4]);
}

#[test]
fn a_request_for_an_impossible_group_is_not_repeated() {
    let never = Action::Conclude(Conclusion::NeverSent);
    assert_eq!(wanting(&[9]).refuse(1, Refusal::NoSuchGroup), [never]);
}
