//! turmoil.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::{CLIENTS, NODES, programs};

programs!(turmoil::net::UdpSocket, tokio::time::timeout, tokio::time::sleep);

async fn send(socket: &turmoil::net::UdpSocket, message: Message, to: SocketAddr) -> std::io::Result<()> {
    socket.send_to(&message.bytes(), to).await.map(drop)
}

/// Returns how many operations were answered.
pub(crate) fn run(seed: u64) -> u64 {
    let mut sim = turmoil::Builder::new()
        .rng_seed(seed)
        .simulation_duration(Duration::from_secs(60))
        // By default messages take up to 100 ms, and clients would give up.
        .max_message_latency(Duration::from_millis(1))
        .udp_capacity(100_000)
        .build();
    let name = |index: usize| format!("n{index}");
    for index in 0..NODES {
        sim.host(name(index), move || async move {
            let others = (0..NODES).filter(|other| *other != index);
            let others = others.map(|other| (turmoil::lookup(name(other)), PORT).into()).collect();
            Ok(node(others).await?)
        });
    }
    let answered = Arc::new(AtomicU64::new(0));
    for number in 0..CLIENTS {
        let answered = Arc::clone(&answered);
        sim.client(format!("c{number}"), async move {
            let leader = (turmoil::lookup(name(0)), PORT).into();
            answered.fetch_add(client(number, leader).await?, Ordering::Relaxed);
            Ok(())
        });
    }
    sim.run().expect("no host fails");
    answered.load(Ordering::Relaxed)
}
