//! The connection on which this node sends messages to another one.

use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use crate::queue::Queue;
use crate::{clock, socket};
use replication::codec::{Hello, Initiator};
use replication::node_id::NodeId;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tracing::debug;

/// Minimum time between two attempts to connect.
const PAUSE_MIN: Duration = Duration::from_millis(10);

/// Maximum time between two attempts to connect.
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// Sends everything in `queue` to `peer`, forever, and reconnects when the connection ends.
pub(super) async fn keep_sending(me: NodeId, peer: NodeId, address: SocketAddr, queue: Rc<Queue>) {
    let mut pause = PAUSE_MIN;
    loop {
        let begun = clock::now();
        let error = match socket::connect(address).await {
            Ok(stream) => use_connection(stream, me, &queue).await,
            Err(error) => {
                // After the partition, an unreachable node would first receive old messages. Drop them.
                let lost = queue.clear();
                debug!(%peer, lost, "dropped the messages for a node that cannot be reached");
                error
            }
        };
        debug!(%peer, %address, %error, "connection ended, reconnecting");
        // Reconnect at once after a connection that lasted, and more and more slowly while attempts fail.
        let lasted = clock::now().since(begun);
        pause = if PAUSE_MAX <= lasted { PAUSE_MIN } else { (2 * pause).min(PAUSE_MAX) };
        clock::until(Some(begun + pause)).await;
    }
}

/// Uses a connection until it ends. Returns why it ended.
async fn use_connection(mut stream: TcpStream, me: NodeId, queue: &Queue) -> io::Error {
    if let Err(error) = socket::watch_node(&stream) {
        return error;
    }
    let (reader, writer) = stream.split();
    let hello = Hello { from: Initiator::Node(me) }.encode();
    tokio::select! {
        error = wait_for_close(reader) => error,
        error = pump(queue, writer, hello) => error,
    }
}

/// Waits until the peer closes the connection. It never sends anything on it.
async fn wait_for_close(mut reader: impl AsyncRead + Unpin) -> io::Error {
    let mut ignored = [0; 64];
    loop {
        match reader.read(&mut ignored).await {
            Ok(0) => return io::ErrorKind::UnexpectedEof.into(),
            Ok(_) => {}
            Err(error) => return error,
        }
    }
}

/// Writes `buffer` and then everything from `queue`, until the connection ends or the queue is closed.
pub(super) async fn pump(
    queue: &Queue,
    mut writer: impl AsyncWrite + Unpin,
    mut buffer: Vec<u8>,
) -> io::Error {
    loop {
        if let Err(error) = writer.write_all(&buffer).await {
            return error;
        }
        buffer.clear();
        if queue.take(&mut buffer).await.is_none() {
            return io::ErrorKind::ConnectionAborted.into();
        }
    }
}
