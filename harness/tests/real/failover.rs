//! Servers are killed one after another (MIT 6.824 lab 2B, `TestBasicFail`).

use std::time::{Duration, Instant};

use replication::{Conclusion, NodeId};

use super::clients::get;
use super::trial::{ClusterConfig, Pair, Trial};

/// How long a client must get no answer.
const SILENCE: Duration = Duration::from_secs(2);

/// Starts two of three servers, puts some values, and kills the primary. Its backup has all of them.
fn fail_over() -> (Trial, Pair) {
    let mut trial = Trial::open(&ClusterConfig { servers: 3, started: 2, flaw: None });
    trial.await_pair();
    let mut client = trial.client();
    for (key, value) in [("1", "v1"), ("2", "v2"), ("3", "v3")] {
        client.put(key, value);
    }
    client.append("1", "+");
    client.append("4", "new");
    // The view service may have taken a slow server for dead meanwhile.
    let pair = trial.await_pair();
    trial.kill(pair.primary);
    trial.await_primary(pair.backup);
    let mut client = trial.client();
    for (key, value) in [("1", "v1+"), ("2", "v2"), ("3", "v3"), ("4", "new")] {
        client.expect(key, value);
    }
    assert_eq!(client.get("5"), None);
    (trial, pair)
}

pub(crate) fn primary_dies() {
    let (mut trial, Pair { backup, .. }) = fail_over();
    trial.client().put("2", "later");
    // The third server replaces the first, and then the second.
    let third = NodeId::replica(3);
    trial.start(third);
    trial.await_pair_that("the new one is backup", |pair| pair == Pair { primary: backup, backup: third });
    trial.kill(backup);
    trial.await_primary(third);
    trial.client().expect("2", "later");
    trial.client().expect("1", "v1+");
}

pub(crate) fn last_server_dies() {
    let (mut trial, Pair { primary, backup }) = fail_over();
    trial.kill(backup);
    let third = NodeId::replica(3);
    trial.start(third);
    trial.await_lives(third, 1);
    expect_silence(&mut trial);
    // The killed servers restart without data and must not answer, either.
    trial.start(primary);
    trial.start(backup);
    expect_silence(&mut trial);
    let reason = trial.lost().expect("by its own claim the cluster is lost");
    assert!(reason.contains("died"), "{reason}");
}

pub(crate) fn last_server_returns() {
    let (mut trial, Pair { primary, backup }) = fail_over();
    // No other server can take over or answer.
    trial.kill(backup);
    trial.start(backup);
    trial.await_lives(backup, 2);
    expect_silence(&mut trial);
    trial.start(primary);
    trial.start(NodeId::replica(3));
    expect_silence(&mut trial);
    let reason = trial.lost().expect("by its own claim the cluster is lost");
    assert!(reason.contains("it was alone"), "{reason}");
}

fn expect_silence(trial: &mut Trial) {
    let begin = Instant::now();
    let conclusion = trial.client_for(SILENCE).invoke(get("1"));
    assert!(!matches!(conclusion, Conclusion::Answered(_)), "a server answered: {conclusion:?}");
    assert!(SILENCE <= begin.elapsed(), "the client gave up before its time: {conclusion:?}");
}
