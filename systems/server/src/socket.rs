//! Connections that notice within about a second that the peer is gone.
//!
//! A cut network reports no error. By default, TCP retransmits after 0.2, 0.6, 1.4, 3 .. seconds, and after the cut has ended it still
//! waits for the next of these times: after a cut of nine seconds, for four more. So a connection whose data stays unacknowledged for
//! [`UNACKNOWLEDGED_MAX`] is closed (`TCP_USER_TIMEOUT`) and opened again, and an idle one is probed. An attempt to connect takes at most
//! [`CONNECT_WITHIN`], because TCP repeats a lost first packet only after one second. So after the end of a cut, the next message arrives
//! within the longer of the two times plus a round trip.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;

/// How long one attempt to connect may take.
pub(super) const CONNECT_WITHIN: Duration = Duration::from_millis(500);

/// How long data on a connection between nodes may stay unacknowledged.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(1);

/// The same limit for a connection to a client. It is longer because a late answer is still useful to the client.
const UNACKNOWLEDGED_CLIENT_MAX: Duration = Duration::from_secs(10);

/// An idle connection is probed after this time, and again each time it passes without an answer.
const PROBE_EVERY: Duration = Duration::from_secs(1);

/// Number of unanswered probes after which a connection is closed.
const PROBES_MAX: u32 = 5;

/// Connects this node to another one.
pub(super) async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let attempt = tokio::time::timeout(CONNECT_WITHIN, TcpStream::connect(address));
    let stream = attempt.await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    // On loopback a connection to a free port can end up connected to itself.
    if stream.local_addr()? == stream.peer_addr()? {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Sets up a connection to a node so that it notices when the node is gone.
pub(super) fn watch_node(stream: &TcpStream) -> io::Result<()> {
    watch(stream, UNACKNOWLEDGED_MAX)
}

/// Sets up an accepted connection so that it notices when the peer is gone.
pub(super) fn watch_accepted(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    watch(stream, UNACKNOWLEDGED_CLIENT_MAX)
}

fn watch(stream: &TcpStream, unacknowledged_max: Duration) -> io::Result<()> {
    let socket = SockRef::from(stream);
    socket.set_tcp_keepalive(
        &TcpKeepalive::new().with_time(PROBE_EVERY).with_interval(PROBE_EVERY).with_retries(PROBES_MAX),
    )?;
    // Only Linux has this option; on other systems only the probes help.
    #[cfg(target_os = "linux")]
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(unacknowledged_max))?;
    #[cfg(not(target_os = "linux"))]
    let _ = unacknowledged_max;
    Ok(())
}
