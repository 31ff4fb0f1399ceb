//! The same work in three simulators, and how much CPU time it takes.
//!
//! Ten clients send 500 requests a second to the first of five nodes, for ten simulated seconds. It tells the others, and answers when two
//! of them know the request: 5,000 operations and 50,000 messages. tribunal also records the history and judges it.
//!
//!     cargo run --release [SIMULATOR]...

mod madsim_run;
mod ours;
mod own_service;
mod turmoil_run;

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

const NODES: usize = 5;
const CLIENTS: u64 = 10;
/// Requests of one client, and the time between two of them.
const REQUESTS: u64 = 500;
const EVERY: Duration = Duration::from_millis(20);
/// So many others have to know a request.
const COPIES: usize = 2;
/// Each simulator runs so often, in turn.
const ROUNDS: usize = 41;

fn main() {
    let simulators = [
        ("tribunal", ours::run_builtin as fn(u64) -> u64),
        ("tribunal-own", ours::run_own),
        ("madsim", madsim_run::run),
        ("turmoil", turmoil_run::run),
    ];
    let wanted: Vec<String> = std::env::args().skip(1).collect();
    let is_wanted = |name: &str| wanted.is_empty() || wanted.iter().any(|wanted| wanted == name);
    let simulators: Vec<_> = simulators.into_iter().filter(|(name, _)| is_wanted(name)).collect();
    let mut times = vec![Vec::new(); simulators.len()];
    for round in 0..ROUNDS {
        for ((name, run), times) in simulators.iter().zip(&mut times) {
            let begin = processor_time();
            let answered = run(round as u64);
            times.push(processor_time() - begin);
            assert!(CLIENTS * REQUESTS * 9 / 10 < answered, "{name} answered only {answered} operations");
        }
    }
    for ((name, _), times) in simulators.iter().zip(&mut times) {
        times.sort();
        println!("{name:12} {:7.1} ms", times[ROUNDS / 2].as_secs_f64() * 1e3);
    }
}

fn processor_time() -> Duration {
    let now = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(now.tv_sec as u64, now.tv_nsec as u32)
}

/// What nodes and clients of the peers tell each other.
#[derive(Clone, Copy)]
struct Message {
    kind: u8,
    client: u64,
    number: u64,
}

const REQUEST: u8 = 0;
const COPY: u8 = 1;
const KNOWN: u8 = 2;
const ANSWER: u8 = 3;

impl Message {
    fn bytes(self) -> [u8; 17] {
        let mut bytes = [self.kind; 17];
        bytes[1..9].copy_from_slice(&self.client.to_le_bytes());
        bytes[9..].copy_from_slice(&self.number.to_le_bytes());
        bytes
    }

    fn parse(bytes: &[u8; 17]) -> Self {
        let number = |from: usize| u64::from_le_bytes(bytes[from..from + 8].try_into().expect("eight bytes"));
        Self { kind: bytes[0], client: number(1), number: number(9) }
    }
}

/// The nodes and clients of a peer whose sockets are `$socket` and whose time is `$sleep`. Its module has a function `send`.
macro_rules! programs {
    ($socket:ty, $timeout:path, $sleep:path) => {
        use std::collections::BTreeMap;
        use std::net::SocketAddr;

        use crate::{ANSWER, COPIES, COPY, EVERY, KNOWN, Message, REQUEST, REQUESTS};

        const PORT: u16 = 7000;

        async fn node(others: Vec<SocketAddr>) -> std::io::Result<()> {
            let socket = <$socket>::bind(("0.0.0.0", PORT)).await?;
            let mut waiting: BTreeMap<(u64, u64), (SocketAddr, usize)> = BTreeMap::new();
            let mut bytes = [0; 17];
            loop {
                let (_, from) = socket.recv_from(&mut bytes).await?;
                let message = Message::parse(&bytes);
                let id = (message.client, message.number);
                match message.kind {
                    REQUEST => {
                        waiting.insert(id, (from, 0));
                        for other in &others {
                            send(&socket, Message { kind: COPY, ..message }, *other).await?;
                        }
                    }
                    COPY => drop(send(&socket, Message { kind: KNOWN, ..message }, from).await?),
                    _ => {
                        let Some((client, known)) = waiting.get_mut(&id) else { continue };
                        *known += 1;
                        if *known == COPIES {
                            let client = *client;
                            waiting.remove(&id);
                            send(&socket, Message { kind: ANSWER, ..message }, client).await?;
                        }
                    }
                }
            }
        }

        /// Returns how many requests were answered.
        async fn client(client: u64, leader: SocketAddr) -> std::io::Result<u64> {
            let socket = <$socket>::bind(("0.0.0.0", PORT + 1 + client as u16)).await?;
            let mut bytes = [0; 17];
            let mut answered = 0;
            for number in 0..REQUESTS {
                send(&socket, Message { kind: REQUEST, client, number }, leader).await?;
                // In madsim the first node falls behind by more than 200 ms.
                if $timeout(EVERY * 100, socket.recv_from(&mut bytes)).await.is_ok() {
                    answered += 1;
                }
                $sleep(EVERY).await;
            }
            Ok(answered)
        }
    };
}
pub(crate) use programs;
