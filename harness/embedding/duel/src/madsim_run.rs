//! madsim.

use madsim::runtime::Runtime;

use crate::{CLIENTS, NODES, programs};

programs!(madsim::net::UdpSocket, madsim::time::timeout, madsim::time::sleep);

async fn send(socket: &madsim::net::UdpSocket, message: Message, to: SocketAddr) -> std::io::Result<()> {
    socket.send_to(to, &message.bytes()).await
}

fn address(node: usize) -> SocketAddr {
    ([10, 0, 0, node as u8 + 1], PORT).into()
}

/// Returns how many operations were answered.
pub(crate) fn run(seed: u64) -> u64 {
    let runtime = Runtime::with_seed_and_config(seed, madsim::Config::default());
    for index in 0..NODES {
        let host = runtime.create_node().name(format!("n{index}")).ip(address(index).ip()).build();
        host.spawn(node((0..NODES).filter(|other| *other != index).map(address).collect()));
    }
    let clients = runtime.create_node().name("clients").ip([10, 0, 0, 100].into()).build();
    let clients: Vec<_> = (0..CLIENTS).map(|number| clients.spawn(client(number, address(0)))).collect();
    runtime.block_on(async {
        let mut answered = 0;
        for client in clients {
            answered += client.await.expect("it does not panic").expect("it has a socket");
        }
        answered
    })
}
