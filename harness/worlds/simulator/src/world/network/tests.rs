use replication::NodeId;

use super::*;

impl Payload for u32 {
    fn bytes(&self) -> u64 {
        1_000
    }
}

fn link() -> Link {
    Link { from: NodeId::replica(1), to: NodeId::replica(2) }
}

fn envelope(kind: &'static str) -> Envelope {
    Envelope { link: link(), connection: Connection::Nodes, kind }
}

fn network(fate: Option<Fate>) -> Network<u32> {
    let conditions = Conditions { jitter_us: 50_000, kept_percent: 100, ..Conditions::default() };
    let mut network = Network::new(conditions, 7);
    if let Some(fate) = fate {
        network.disturb(FaultId(1), Disturbance { links: [link()].into(), kinds: ["x".into()].into(), fate });
    }
    network
}

/// The messages that arrive of messages 0 to 99, sent 1 ms apart, in order of arrival.
fn arrivals(network: &mut Network<u32>, kind: &'static str) -> Vec<u32> {
    payloads(passed(network, kind, (0..100).map(|ms| SimTime(ms * 1_000_000))))
}

/// The numbers of the messages that arrive, and when. Slow links stay slow.
fn passed(
    network: &mut Network<u32>,
    kind: &'static str,
    sent: impl Iterator<Item = SimTime>,
) -> Vec<(SimTime, u32)> {
    let mut arrived = Vec::new();
    let mut through = Vec::new();
    for (now, number) in sent.zip(0..) {
        network.send(now, envelope(kind), number, |delivery| match delivery {
            Delivery::Arrives(at, payload) => arrived.push((at, payload)),
            Delivery::PassesSlowLink(at, _) => through.push(at),
        });
    }
    for now in through {
        network.pass_slow_link(now, link(), |delivery| arrived.extend(arrival(delivery)));
    }
    arrived
}

fn payloads(mut arrived: Vec<(SimTime, u32)>) -> Vec<u32> {
    arrived.sort();
    arrived.into_iter().map(|(_, payload)| payload).collect()
}

fn last_ms(arrived: &[(SimTime, u32)]) -> u64 {
    arrived.iter().map(|(at, _)| at.0 / 1_000_000).max().expect("something arrives")
}

fn arrival(delivery: Delivery<u32>) -> Option<(SimTime, u32)> {
    match delivery {
        Delivery::Arrives(at, payload) => Some((at, payload)),
        Delivery::PassesSlowLink(..) => None,
    }
}

fn all() -> Vec<u32> {
    (0..100).collect()
}

#[test]
fn a_connection_that_stalled_carries_messages_for_a_while() {
    let conditions = Conditions { stalls_ppm: 1_000_000, stall_us_max: 10_000, ..Conditions::default() };
    let mut network = Network::new(conditions, 7);
    assert_eq!(arrivals(&mut network, "x"), all());
    let stalls = network.traffic(SimTime(100_000_000)).stalls;
    assert!((1..=10).contains(&stalls), "{stalls} stalls in 100 ms");
}

#[test]
fn without_faults_everything_arrives_once_and_in_order() {
    assert_eq!(arrivals(&mut network(None), "x"), all());
}

#[test]
fn each_fate_affects_only_its_kind_of_message() {
    let ms_max = 500;
    let check = |fate: Fate, expected: fn(&[u32]) -> bool| {
        let arrived = arrivals(&mut network(Some(fate)), "x");
        assert!(expected(&arrived), "{fate}: {arrived:?}");
        assert_eq!(arrivals(&mut network(Some(fate)), "y"), all(), "{fate}");
    };
    check(Fate::Lost { percent: 50 }, |arrived| (30..70).contains(&arrived.len()));
    check(Fate::Lost { percent: 100 }, <[u32]>::is_empty);
    check(Fate::Corrupted { percent: 50 }, |arrived| (30..70).contains(&arrived.len()));
    check(Fate::Interrupted { ms: 20 }, |arrived| arrived.iter().copied().eq((20..40).chain(60..80)));
    check(Fate::Delayed { ms_max }, |arrived| arrived == all());
    check(Fate::Doubled { percent: 50, ms_max }, |arrived| {
        (130..170).contains(&arrived.len()) && arrived.windows(2).any(|two| two[1] < two[0])
    });
    check(Fate::Overtaken { percent: 50, ms_max }, |arrived| arrived.len() == 100 && arrived != all());
    let release = Release::InOrder;
    check(Fate::Held { release }, <[u32]>::is_empty);
    check(Fate::Slowed { bytes_per_second: 100_000 }, |arrived| arrived == all());
}

#[test]
fn held_messages_arrive_afterwards_in_order_or_in_reverse() {
    for (release, expected) in [(Release::InOrder, all()), (Release::Reversed, (0..100).rev().collect())] {
        let mut network = network(Some(Fate::Held { release }));
        assert!(arrivals(&mut network, "x").is_empty());
        let mut arrived = Vec::new();
        network.end_disturbance(SimTime(1), FaultId(1), |delivery| arrived.extend(arrival(delivery)));
        assert_eq!(payloads(arrived), expected);
    }
}

#[test]
fn a_cut_link_loses_messages_or_delivers_them_after_the_cut() {
    let mut network = network(None);
    network.cut(link());
    assert!(arrivals(&mut network, "x").is_empty());
    let mut count = 0;
    network.reconnect(SimTime(1), link(), |_| count += 1);
    assert_eq!(count, 100);
    assert!(!network.is_cut(link()));
}

#[test]
fn a_slow_link_takes_as_long_as_its_bytes_need_and_loses_what_would_wait_too_long() {
    let slow = || network(Some(Fate::Slowed { bytes_per_second: 10_000 }));
    let took = last_ms(&passed(&mut slow(), "x", [SimTime(0); 10].into_iter()));
    assert!((1_000..1_100).contains(&took), "{took} ms for 10 x 1000 bytes");
    let arrived = passed(&mut slow(), "x", [SimTime(0); 100].into_iter());
    assert_eq!(arrived.len(), 21);
    assert!(last_ms(&arrived) < 2_200);
}

#[test]
fn messages_on_a_slow_link_arrive_as_soon_as_the_fault_ends() {
    let mut network = network(Some(Fate::Slowed { bytes_per_second: 10 }));
    network.send(SimTime(0), envelope("x"), 1, |delivery| {
        assert!(arrival(delivery).is_none(), "it takes 100 s")
    });
    // Another kind of message is not slowed, but still does not overtake earlier messages on the same connection.
    network.send(SimTime(1), envelope("y"), 2, |delivery| assert!(arrival(delivery).is_none()));
    let mut arrived = Vec::new();
    network.end_disturbance(SimTime(2), FaultId(1), |delivery| arrived.extend(arrival(delivery)));
    network.send(SimTime(3), envelope("y"), 3, |delivery| arrived.extend(arrival(delivery)));
    let in_order: Vec<u32> = arrived.iter().map(|(_, payload)| *payload).collect();
    assert_eq!(in_order, [1, 2, 3]);
    assert!(last_ms(&arrived) < 200);
}
