//! Tests of the durable data and the event log of nodes.

use std::fs;
use std::path::PathBuf;

use crate::node::{TestCluster, ask, eventually, node, with_running, with_stopped};
use crate::toy::{Answer, Ask, Event};

/// Lets n1 keep `texts`, and kills it. Returns the path of its log.
async fn kill_with(cluster: &mut TestCluster, texts: &[&str]) -> PathBuf {
    let mut client = cluster.client(1);
    for &text in texts {
        ask(&mut client, node(1), Ask::Keep(text.to_owned())).await;
    }
    cluster.kill(node(1)).await;
    cluster.data(node(1)).join("log")
}

#[test]
fn acknowledged_data_is_durable_first_and_survives_every_restart() {
    with_running(1, async |mut cluster| {
        let mut client = cluster.client(1);
        let mut expected = Vec::new();
        for life in 0..3 {
            for number in 0..10 {
                let text = format!("life {life} number {number}");
                ask(&mut client, node(1), Ask::Keep(text.clone())).await;
                let bytes = fs::read(cluster.data(node(1)).join("log")).unwrap();
                assert!(bytes.ends_with(text.as_bytes()), "{text} was acknowledged first");
                expected.push(text);
            }
            cluster.kill(node(1)).await;
            cluster.start(node(1)).await;
            assert_eq!(ask(&mut client, node(1), Ask::Kept).await, Answer::Kept(expected.clone()));
        }
    });
}

#[test]
fn a_node_with_a_torn_log_starts_with_the_complete_records() {
    with_running(1, async |mut cluster| {
        let path = kill_with(&mut cluster, &["first", "second"]).await;
        let mut client = cluster.client(1);
        let bytes = fs::read(&path).unwrap();
        fs::write(&path, &bytes[..bytes.len() - 3]).unwrap();
        cluster.start(node(1)).await;
        ask(&mut client, node(1), Ask::Keep("third".to_owned())).await;
        let kept = ["first", "third"].map(str::to_owned).to_vec();
        assert_eq!(ask(&mut client, node(1), Ask::Kept).await, Answer::Kept(kept));
    });
}

#[test]
fn a_node_with_a_damaged_log_does_not_start() {
    with_running(1, async |mut cluster| {
        let path = kill_with(&mut cluster, &["first", "second"]).await;
        let whole = fs::read(&path).unwrap();
        // The last commit was durable, too.
        for text in ["first", "second"] {
            let mut bytes = whole.clone();
            let at = bytes.windows(text.len()).position(|window| window == text.as_bytes()).unwrap();
            bytes[at] ^= 1;
            fs::write(&path, bytes).unwrap();
            let error = cluster.open_released(node(1)).await.unwrap_err().to_string();
            let begin = format!("read {}: it is damaged at byte ", path.display());
            assert!(error.starts_with(&begin), "{text}: {error}");
        }
    });
}

#[test]
fn a_record_of_another_system_is_refused_with_its_position() {
    with_running(1, async |mut cluster| {
        let path = kill_with(&mut cluster, &["text"]).await;
        // The same log with a record that is not a string: a length of four and three bytes.
        let header = fs::read(&path).unwrap().windows(4).position(|window| window == b"text").unwrap() - 17;
        let frame =
            replication::codec::frame(&[4, 0, 0, 0, 4, 1, 2, 3], replication::codec::Position(header as u64));
        let mut bytes = fs::read(&path).unwrap();
        bytes.truncate(header);
        bytes.extend(frame.unwrap());
        fs::write(&path, bytes).unwrap();
        let error = cluster.open_released(node(1)).await.unwrap_err().to_string();
        let begin = format!("read {}: the record at byte {header} is not of this system", path.display());
        assert!(error.starts_with(&begin), "{error}");
    });
}

#[test]
fn an_address_or_directory_in_use_is_reported_in_a_sentence() {
    with_running(1, async |cluster| {
        let error = cluster.open(node(1)).await.unwrap_err().to_string();
        let address = cluster.peers[&node(1)];
        assert_eq!(error, format!("listen on {address}: Address already in use (os error 98)"));
        let elsewhere = TestCluster::new(1);
        std::os::unix::fs::symlink(cluster.data(node(1)), elsewhere.data(node(1))).unwrap();
        let error = elsewhere.open(node(1)).await.unwrap_err().to_string();
        let path = elsewhere.data(node(1));
        assert_eq!(error, format!("use {}: another process has its log open", path.display()));
    });
}

#[test]
fn the_event_log_has_the_events_of_every_incarnation_in_order() {
    with_running(1, async |mut cluster| {
        ask(&mut cluster.client(1), node(1), Ask::Keep("text".to_owned())).await;
        eventually(|| 3 <= cluster.ticks(node(1))).await;
        cluster.kill(node(1)).await;
        cluster.start(node(1)).await;
        let ticks = cluster.ticks(node(1));
        eventually(|| ticks < cluster.ticks(node(1))).await;
        let lines = cluster.events(node(1));
        let starts: Vec<_> =
            lines.iter().filter(|line| matches!(line.event, Event::Started { .. })).collect();
        assert_eq!(starts[0].event, Event::Started { kept: 0 });
        assert_eq!(starts[1].event, Event::Started { kept: 1 });
        assert_eq!(starts.len(), 2);
        assert_ne!(starts[0].incarnation, starts[1].incarnation);
        assert!(lines.iter().all(|line| line.node == node(1)));
        assert!(lines.is_sorted_by_key(|line| line.t));
        assert!(lines.iter().all(|line| 1_700_000_000_000_000_000 < line.wall));
    });
}

#[test]
fn every_incarnation_has_its_own_seed() {
    with_running(1, async |mut cluster| {
        let mut client = cluster.client(1);
        let first = ask(&mut client, node(1), Ask::Seed).await;
        cluster.kill(node(1)).await;
        cluster.start(node(1)).await;
        assert_ne!(ask(&mut client, node(1), Ask::Seed).await, first);
    });
}

#[test]
fn a_node_that_cannot_write_ends_with_an_error() {
    with_stopped(1, async |mut cluster| {
        // Replaces the event log by a device that is always full.
        std::os::unix::fs::symlink("/dev/full", cluster.events_path(node(1))).unwrap();
        cluster.start(node(1)).await;
        let error = cluster.ended(node(1)).await.unwrap_err().to_string();
        let path = cluster.events_path(node(1));
        assert_eq!(error, format!("append to {}: No space left on device (os error 28)", path.display()));
    });
}
