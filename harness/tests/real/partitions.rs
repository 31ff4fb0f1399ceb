//! An old primary that has not noticed that it was replaced (MIT 6.824 lab 2B, `TestPartition1` and `TestPartition2`).

use std::thread::JoinHandle;
use std::time::Duration;

use nemesis::lab::Impairment;
use nemesis_policy::Release;
use replication::NodeId;
use replication::service::kv::Answer;

use super::clients::{Client, DirectSession, Reply};
use super::trial::{ClusterConfig, Pair, Trial};
use super::wait::{LIMIT, await_some, await_that};

/// How long a client waits for an answer that must not come.
const SILENCE: Duration = Duration::from_secs(4);

/// Starts a pair and puts 1 at `a`. Also returns a client that has read this value from the primary, and is still connected to it.
fn pair_that_serves(servers: usize, flaw: Option<&'static str>) -> (Trial, Pair, Client<DirectSession>) {
    let mut trial = Trial::open(&ClusterConfig { servers, started: servers, flaw });
    trial.await_pair();
    trial.client().put("a", "1");
    let serving = await_some(LIMIT, || {
        let pair = trial.await_pair();
        let mut direct = trial.direct(pair.primary, LIMIT);
        match direct.ask("a") {
            // The view may have changed meanwhile.
            Reply::Refusal(_) | Reply::Nothing => None,
            reply @ Reply::Answer(_) => {
                assert_eq!(reply, answer("1"));
                (trial.await_pair() == pair).then_some((pair, direct))
            }
        }
    });
    let (pair, direct) = serving.expect("the primary serves");
    (trial, pair, direct)
}

/// The reply to a get that is under way, if it comes within [`SILENCE`].
fn reply_to(pending: JoinHandle<Reply>) -> Reply {
    if await_that(SILENCE, || pending.is_finished()) {
        pending.join().expect("a session concludes")
    } else {
        Reply::Nothing
    }
}

fn answer(value: &str) -> Reply {
    Reply::Answer(Answer::Value(Some(value.to_owned())))
}

#[track_caller]
fn expect_no_answer(message: &Reply) {
    assert!(!matches!(message, Reply::Answer(_)), "a server that is not primary any more said {message:?}");
}

/// The primary `old` is cut off from the view service and paused. Then a get reaches it.
fn pause_before_get(trial: &mut Trial, old: NodeId, direct: Client<DirectSession>) -> JoinHandle<Reply> {
    trial.cut(old);
    trial.lab.pause(old).expect("it runs");
    let before = trial.requests_arrived(old);
    let pending = direct.ask_meanwhile("a");
    assert!(await_that(LIMIT, || before < trial.requests_arrived(old)), "the get did not reach {old}");
    pending
}

/// A paused primary receives a get, and is replaced before it continues.
fn ask_paused_primary(flaw: Option<&'static str>) -> (JoinHandle<Reply>, Trial, NodeId) {
    let (mut trial, Pair { primary: old, backup: new }, direct) = pair_that_serves(2, flaw);
    let pending = pause_before_get(&mut trial, old, direct);
    trial.await_primary(new);
    trial.client().put("a", "111");
    assert!(!pending.is_finished(), "a paused node has answered");
    trial.lab.resume(old).expect("it is paused");
    (pending, trial, old)
}

pub(crate) fn get_at_paused_primary() {
    let (pending, mut trial, old) = ask_paused_primary(None);
    expect_no_answer(&reply_to(pending));
    trial.client().expect("a", "111");
    // It also gives no answer to a second request, nor after it is connected to the view service again.
    expect_no_answer(&trial.direct(old, SILENCE).ask("a"));
    trial.reconnect(old);
    trial.await_pair_that("the old primary is backup", |pair| pair.backup == old);
    assert!(matches!(trial.direct(old, LIMIT).ask("a"), Reply::Refusal(_)), "a backup refuses");
    trial.client().expect("a", "111");
}

/// Proves that the scenario detects the bug: a primary with the flaw answers.
pub(crate) fn get_answered_by_flawed_primary() {
    let (pending, _trial, _) = ask_paused_primary(Some("pb-get-local-read"));
    assert_eq!(pending.join().expect("a session concludes"), answer("1"), "this primary reads locally");
}

pub(crate) fn get_long_under_way() {
    let (mut trial, Pair { primary: old, backup: new }, direct) = pair_that_serves(2, None);
    trial.shape_requests(old, &Impairment { hold: Some(Release::InOrder), ..Impairment::NONE });
    let before = trial.requests_arrived(old);
    let pending = direct.ask_meanwhile("a");
    trial.cut(old);
    trial.await_primary(new);
    trial.client().put("a", "111");
    assert_eq!(trial.requests_arrived(old), before, "the get came too early: the scenario shows nothing");
    trial.shape_requests(old, &Impairment::NONE);
    assert!(await_that(LIMIT, || before < trial.requests_arrived(old)), "the get never arrived");
    expect_no_answer(&reply_to(pending));
    trial.client().expect("a", "111");
}

pub(crate) fn successor_dies() {
    let (mut trial, Pair { primary: old, backup: second }, direct) = pair_that_serves(3, None);
    let pending = pause_before_get(&mut trial, old, direct);
    let is_without_old = |pair: Pair| pair.primary == second && pair.backup != old;
    let third = trial.await_pair_that("the old backup and the idle one", is_without_old).backup;
    trial.client().put("a", "2");
    trial.kill(second);
    trial.lab.resume(old).expect("it is paused");
    // It has no backup to confirm an answer.
    expect_no_answer(&reply_to(pending));
    trial.await_primary(third);
    trial.client().expect("a", "2");
    trial.reconnect(old);
    trial.await_pair_that("the old primary is backup", |pair| pair == Pair { primary: third, backup: old });
    assert!(matches!(trial.direct(old, LIMIT).ask("a"), Reply::Refusal(_)), "a backup refuses");
    trial.client().expect("a", "2");
}
