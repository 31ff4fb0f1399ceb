//! What hosts send to each other.

use std::net::SocketAddr;

use crate::HostId;

#[derive(Debug, Clone)]
pub(crate) struct Packet {
    pub(crate) to: HostId,
    pub(crate) body: Body,
}

#[derive(Debug, Clone)]
pub(crate) enum Body {
    /// Asks for a TCP connection.
    Syn {
        from: Endpoint,
        source: SocketAddr,
        destination: SocketAddr,
    },
    /// The listener's queue is full. On Linux, the client would learn that by a timeout.
    SynDropped {
        to: Endpoint,
    },
    /// Links never lose these, but they may reorder them. `number` counts those of one direction.
    Segment {
        to: Endpoint,
        number: u64,
        segment: Segment,
    },
    /// The other end of the connection does not exist. If this is lost, the retransmission of what it answers causes another.
    Reset {
        to: Endpoint,
    },
    /// The other end was closed with unread data or with `SO_LINGER` of zero, or a keep-alive probe has not found it.
    /// Nothing repeats this reset.
    Abort {
        to: Endpoint,
    },
    /// An abort that a cut link has dropped. Its receiver learns of it only by retransmitting something.
    LostAbort {
        to: Endpoint,
    },
    /// A keep-alive probe. It is answered only if the other end does not exist.
    KeepAlive {
        to: Endpoint,
    },
    Datagram(Datagram),
    /// Nobody has received the datagram that went from `source` to `destination`.
    Unreachable {
        source: SocketAddr,
        destination: SocketAddr,
    },
}

#[derive(Debug, Clone)]
pub(crate) enum Segment {
    /// The connection is established.
    SynAck,
    Data(Vec<u8>),
    /// The number of bytes for which the receiver has made room. Zero says that its buffer is full.
    Window(usize),
    Fin,
}

#[derive(Debug, Clone)]
pub(crate) struct Datagram {
    pub(crate) source: SocketAddr,
    pub(crate) destination: SocketAddr,
    pub(crate) header: Header,
    pub(crate) bytes: Vec<u8>,
}

/// The fields of an IP header that programs can set and read.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Header {
    pub(crate) hop_limit: u8,
    pub(crate) traffic_class: u8,
}

/// One end of a TCP connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Endpoint {
    /// The host that has opened the connection, and how many it had opened before.
    pub(crate) client: HostId,
    pub(crate) connection: u64,
    pub(crate) side: Side,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    Client,
    Server,
}

impl Endpoint {
    pub(crate) const fn other(self) -> Self {
        let side = match self.side {
            Side::Client => Side::Server,
            Side::Server => Side::Client,
        };
        Self { side, ..self }
    }
}

impl Body {
    /// The bytes that a program has sent in it.
    pub(crate) fn payload(&self) -> &[u8] {
        match self {
            Self::Segment { segment: Segment::Data(bytes), .. } | Self::Datagram(Datagram { bytes, .. }) => {
                bytes
            }
            Self::Syn { .. }
            | Self::Segment { .. }
            | Self::SynDropped { .. }
            | Self::Reset { .. }
            | Self::Abort { .. }
            | Self::LostAbort { .. }
            | Self::KeepAlive { .. }
            | Self::Unreachable { .. } => &[],
        }
    }

    /// Whether it has data for the end that has opened its connection.
    pub(crate) const fn is_reply(&self) -> bool {
        matches!(
            self,
            Self::Segment { to: Endpoint { side: Side::Client, .. }, segment: Segment::Data(_), .. }
        )
    }

    /// Whether it is sent again until it arrives.
    pub(crate) const fn is_retransmitted(&self) -> bool {
        self.is_tcp() && !matches!(self, Self::Abort { .. })
    }

    /// Whether it carries or changes the state of a TCP connection.
    pub(crate) const fn is_tcp(&self) -> bool {
        !matches!(self, Self::KeepAlive { .. } | Self::Datagram(_) | Self::Unreachable { .. })
    }

    /// Whether this end of a connection has sent it, and would send it again.
    pub(crate) fn is_retransmitted_by(&self, sender: Endpoint) -> bool {
        match self {
            Self::Syn { from, .. } => *from == sender,
            Self::Segment { to, .. } => to.other() == sender,
            Self::SynDropped { .. }
            | Self::Reset { .. }
            | Self::Abort { .. }
            | Self::LostAbort { .. }
            | Self::KeepAlive { .. }
            | Self::Datagram(_)
            | Self::Unreachable { .. } => false,
        }
    }
}
