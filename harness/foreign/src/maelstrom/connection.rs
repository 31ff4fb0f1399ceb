//! Connections that carry messages. A message that a cut link blocks for a second is lost, as in Maelstrom's own network.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use rustix::net::sockopt;

/// A message that has not arrived by then is lost.
pub(super) const LOST_AFTER: Duration = Duration::from_secs(1);

/// Time between two attempts to reach a node.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// Opens a connection to `address`.
pub(super) fn open(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, LOST_AFTER)?;
    prepare(&stream)?;
    Ok(stream)
}

/// Makes a connection end soon after its link was cut.
pub(super) fn prepare(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    #[cfg(target_os = "linux")]
    sockopt::set_tcp_user_timeout(stream, u32::try_from(LOST_AFTER.as_millis()).expect("it is a moment"))?;
    // A side that only reads detects the cut through keepalives.
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, LOST_AFTER)?;
    sockopt::set_tcp_keepintvl(stream, LOST_AFTER)?;
    Ok(())
}
