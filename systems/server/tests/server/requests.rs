//! Requests of clients and answers of nodes.

use replication::codec::{self, Hello, Initiator, Position};
use replication::{ClientId, Conclusion, NodeId};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::Instant;

use crate::node::{TestCluster, ask, eventually, node, with_running, with_stopped};
use crate::toy::{Answer, Ask};

#[test]
fn every_node_answers_every_client() {
    with_running(3, async |cluster| {
        for id in 0..5 {
            let mut client = cluster.client(id);
            for number in 1..=3 {
                let bytes = vec![number as u8; 10];
                let answer = ask(&mut client, node(number), Ask::Echo(bytes.clone())).await;
                assert_eq!(answer, Answer::Echo(bytes));
            }
        }
    });
}

#[test]
#[ignore = "long"]
fn requests_and_answers_can_have_many_megabytes() {
    with_running(1, async |cluster| {
        let bytes = vec![3; 12 * 1024 * 1024];
        let answer = ask(&mut cluster.client(1), node(1), Ask::Echo(bytes.clone())).await;
        assert!(answer == Answer::Echo(bytes));
    });
}

#[test]
fn a_message_reaches_only_its_receiver() {
    with_running(3, async |cluster| {
        let mut client = cluster.client(1);
        ask(&mut client, node(1), Ask::Tell(node(2), 5)).await;
        ask(&mut client, node(3), Ask::Tell(node(2), 300_000)).await;
        let mut told = Vec::new();
        while told.len() < 2 {
            let Answer::Told(now) = ask(&mut client, node(2), Ask::Told).await else { panic!() };
            told = now;
        }
        told.sort();
        assert_eq!(told, [(node(1), 5), (node(3), 300_000)]);
        assert_eq!(ask(&mut client, node(3), Ask::Told).await, Answer::Told(Vec::new()));
    });
}

#[test]
fn a_node_is_unreachable_until_it_runs() {
    with_stopped(2, async |mut cluster| {
        // A client may give up before it learns that its first attempt has failed.
        let mut client = loop {
            let mut client = cluster.hasty_client(50);
            let begun = Instant::now();
            assert_eq!(client.invoke((node(2), Ask::Seed)).await, Conclusion::Unknown);
            let attempts = client.session().unreachable.len() as u128;
            let attempts_max = 1 + begun.elapsed().as_millis() / 5;
            assert!(attempts <= attempts_max, "{attempts} attempts, which must be 5 ms apart");
            if 0 < attempts {
                break client;
            }
        };
        cluster.start(node(2)).await;
        assert!(matches!(ask(&mut client, node(2), Ask::Seed).await, Answer::Seed(_)));
    });
}

#[test]
fn an_unknown_node_is_unreachable() {
    with_running(1, async |cluster| {
        let mut client = cluster.hasty_client(20);
        let nobody: NodeId = "nobody".parse().unwrap();
        assert_eq!(client.invoke((nobody, Ask::Seed)).await, Conclusion::Unknown);
        assert!(client.session().unreachable.contains(&nobody));
    });
}

#[test]
fn a_client_outlives_the_node_it_is_connected_to() {
    with_running(1, async |mut cluster| {
        let mut client = cluster.client(1);
        for _ in 0..3 {
            ask(&mut client, node(1), Ask::Seed).await;
            cluster.kill(node(1)).await;
            cluster.start(node(1)).await;
            ask(&mut client, node(1), Ask::Seed).await;
        }
    });
}

#[test]
fn an_operation_that_was_dropped_is_concluded_before_the_next() {
    with_running(1, async |cluster| {
        let mut client = cluster.hasty_client(200);
        tokio::select! {
            biased;
            conclusion = client.invoke((node(1), Ask::Silence)) => panic!("{conclusion:?}"),
            () = std::future::ready(()) => {}
        }
        assert_eq!(ask(&mut client, node(1), Ask::Echo(vec![1])).await, Answer::Echo(vec![1]));
    });
}

#[test]
fn a_late_answer_is_passed_to_the_session() {
    with_stopped(1, async |cluster| {
        let listener = TcpListener::bind(cluster.peers[&node(1)]).await.unwrap();
        let mut client = cluster.hasty_client(10);
        // A node that answers the first request only after the second has arrived.
        let slow = tokio::task::spawn_local(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut heard = Vec::new();
            let one_answer = frame(&(1_u64, Answer::Seed(1)));
            let two_requests = frame_hello().len() + 2 * frame(&(1_u64, Ask::Seed)).len();
            while heard.len() < two_requests {
                stream.read_buf(&mut heard).await.unwrap();
            }
            let answers = [one_answer, frame(&(2_u64, Answer::Seed(2)))].concat();
            stream.write_all(&answers).await.unwrap();
            stream
        });
        assert_eq!(client.invoke((node(1), Ask::Seed)).await, Conclusion::Unknown);
        let second = ask(&mut client, node(1), Ask::Seed).await;
        assert_eq!((second, client.session().late), (Answer::Seed(2), 1));
        drop(slow.await.unwrap());
    });
}

#[test]
fn a_connection_without_an_answer_for_a_second_is_replaced() {
    with_stopped(1, async |cluster| {
        let listener = TcpListener::bind(cluster.peers[&node(1)]).await.unwrap();
        let mut client = cluster.repeating_client();
        let asked = tokio::task::spawn_local(async move { ask(&mut client, node(1), Ask::Seed).await });
        let (silent, _) = listener.accept().await.unwrap();
        let (mut second, _) = listener.accept().await.unwrap();
        second.write_all(&frame(&(1_u64, Answer::Seed(9)))).await.unwrap();
        assert_eq!(asked.await.unwrap(), Answer::Seed(9));
        drop(silent);
    });
}

#[test]
fn dropping_a_client_closes_its_connections() {
    with_stopped(1, async |cluster| {
        let listener = TcpListener::bind(cluster.peers[&node(1)]).await.unwrap();
        let mut client = cluster.hasty_client(10);
        assert_eq!(client.invoke((node(1), Ask::Seed)).await, Conclusion::Unknown);
        drop(client);
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.read_to_end(&mut Vec::new()).await.unwrap();
    });
}

#[test]
fn a_client_may_run_in_any_thread() {
    fn may_be_sent<T: Send>(_: &T) {}
    let mut client = TestCluster::new(1).client(1);
    may_be_sent(&client);
    may_be_sent(&client.invoke((node(1), Ask::Seed)));
}

#[test]
fn invalid_input_closes_only_its_own_connection() {
    with_running(2, async |cluster| {
        let mut client = cluster.client(1);
        ask(&mut client, node(1), Ask::Seed).await;
        let hello = frame_hello();
        let mut damaged = [hello.clone(), frame(&(1_u64, Ask::Seed))].concat();
        *damaged.last_mut().unwrap() ^= 1;
        let stranger = Hello { from: Initiator::Node("n77".parse().unwrap()) };
        let garbage = [
            b"GET / HTTP/1.1\r\n\r\n".to_vec(),
            vec![0; 100],
            vec![0xff; 100_000],
            codec::frame(b"trib\x09\0whatever", Position::WIRE).unwrap(),
            [hello.clone(), vec![0xff; 30]].concat(),
            [hello.clone(), frame(&"not a request")].concat(),
            // A second hello is not a request.
            [hello.clone(), hello].concat(),
            [stranger.encode(), frame(&1_u8)].concat(),
            damaged,
        ];
        for bytes in garbage {
            let mut stream = TcpStream::connect(cluster.peers[&node(1)]).await.unwrap();
            // Both may fail if the node has already closed the connection, which is the expected result.
            _ = stream.write_all(&bytes).await;
            let ended = stream.read(&mut [0]).await;
            assert!(matches!(ended, Ok(0) | Err(_)), "the node answered invalid input");
        }
        assert!(matches!(ask(&mut client, node(1), Ask::Seed).await, Answer::Seed(_)));
        assert_eq!(client.session().unreachable, []);
        let ping = cluster.last_ping(node(2), node(1));
        eventually(|| ping < cluster.last_ping(node(2), node(1))).await;
    });
}

#[test]
fn an_answer_goes_to_the_latest_connection_of_the_client() {
    with_running(1, async |cluster| {
        let address = cluster.peers[&node(1)];
        let mut old = TcpStream::connect(address).await.unwrap();
        old.write_all(&[frame_hello(), frame(&(1_u64, Ask::Echo(vec![1])))].concat()).await.unwrap();
        assert_ne!(old.read(&mut [0; 64]).await.unwrap(), 0);
        let mut new = TcpStream::connect(address).await.unwrap();
        new.write_all(&[frame_hello(), frame(&(2_u64, Ask::Echo(vec![2])))].concat()).await.unwrap();
        let mut answer = vec![0; frame(&(2_u64, Answer::Echo(vec![2]))).len()];
        new.read_exact(&mut answer).await.unwrap();
        assert_eq!(answer, frame(&(2_u64, Answer::Echo(vec![2]))));
    });
}

fn frame(value: &impl serde::Serialize) -> Vec<u8> {
    codec::encode(value, Position::WIRE).unwrap()
}

fn frame_hello() -> Vec<u8> {
    Hello { from: Initiator::Client(ClientId(77)) }.encode()
}
