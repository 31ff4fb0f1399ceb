//! How TCP connections begin.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;

use nix::errno::Errno;

use super::{QUEUE_LENGTH_MAX, Stack};
use crate::HostId;
use crate::error::StepError;
use crate::net::end::fill;
use crate::net::packet::{Body, Endpoint, Packet, Side};
use crate::net::socket::{Attempt, Phase, Protocol, SocketRef, State};
use crate::net::stream::Stream;
use crate::time::Time;

/// How far a call of `connect` has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Connecting {
    Done,
    Begun,
    /// An earlier call has begun it.
    Underway,
}

impl Stack {
    /// `their_end` is the program's.
    pub(crate) fn listen(
        &mut self,
        socket: &SocketRef,
        backlog: u32,
        their_end: &OwnedFd,
    ) -> Result<(), Errno> {
        socket.get_mut().backlog = QUEUE_LENGTH_MAX.min(backlog as usize);
        match socket.get().state {
            State::Unconnected => {}
            State::Listening(_) => return Ok(()),
            State::Datagrams(_) => return Err(Errno::EOPNOTSUPP),
            State::Stream(_) | State::Closed => return Err(Errno::EINVAL),
        }
        self.bind_if_needed(socket)?;
        if self.has_conflict(socket) {
            return Err(Errno::EADDRINUSE);
        }
        fill(their_end).map_err(|_| Errno::EINVAL)?;
        socket.get_mut().state = State::Listening(VecDeque::new());
        self.receivers.push(socket.clone());
        Ok(())
    }

    /// `destination` is `None` for `AF_UNSPEC`. `their_end` is the program's.
    pub(crate) fn connect(
        &mut self,
        socket: &SocketRef,
        destination: Option<SocketAddr>,
        their_end: &OwnedFd,
    ) -> Result<Connecting, StepError> {
        if socket.is_udp() {
            self.set_peer(socket, destination)?;
            return Ok(Connecting::Done);
        }
        let attempt = socket.get().attempt;
        match (socket.phase(), destination) {
            (Phase::Unconnected, Some(destination)) => self.send_syn(socket, destination, their_end),
            (Phase::Unconnected, None) => Ok(Connecting::Done),
            (_, None) => Err(StepError::unsupported("connect with AF_UNSPEC on a TCP socket")),
            (Phase::Connecting, _) => Ok(Connecting::Underway),
            (Phase::Connected, _) if attempt == Attempt::Begun => {
                socket.get_mut().attempt = Attempt::Succeeded;
                Ok(Connecting::Done)
            }
            (Phase::Closed(_), _) if attempt == Attempt::Begun => {
                socket.get_mut().attempt = Attempt::None;
                Err(socket.take_error(their_end).unwrap_or(Errno::ECONNABORTED).into())
            }
            (Phase::Listening | Phase::Connected | Phase::Closed(_), _) => Err(Errno::EISCONN.into()),
        }
    }

    pub(super) fn repeat_syns(&mut self, now: Time) {
        while let Some(&(due, from)) = self.dropped_syns.front()
            && due <= now
        {
            self.dropped_syns.pop_front();
            self.send_late_syn(from);
        }
        while let Some(from) = self.redials.take_due(now) {
            self.send_late_syn(from);
        }
    }

    fn send_late_syn(&mut self, from: Endpoint) {
        // The client may have given up.
        let Some(socket) = self.streams.get(&from) else { return };
        if let (State::Stream(stream), Some(destination)) = (&socket.get().state, socket.peer()) {
            let body = Body::Syn { from, source: socket.local(), destination };
            self.outbox.push(Packet { to: stream.remote, body });
        }
    }

    fn send_syn(
        &mut self,
        socket: &SocketRef,
        destination: SocketAddr,
        their_end: &OwnedFd,
    ) -> Result<Connecting, StepError> {
        let (remote, destination) = self.route(destination)?;
        let source = self.source(socket, destination)?;
        if source == destination && socket.get().requested.is_some() {
            return Err(StepError::unsupported("connect to the socket's own address"));
        }
        let filler_bytes = fill(their_end).map_err(|_| Errno::EINVAL)?;
        self.connections += 1;
        let endpoint = Endpoint { client: self.host, connection: self.connections, side: Side::Client };
        self.streams.insert(endpoint, socket.clone());
        let is_held = self.redials.holds_syn(endpoint, destination, self.now);
        if !is_held {
            self.outbox.push(Packet { to: remote, body: Body::Syn { from: endpoint, source, destination } });
        }
        let socket = &mut *socket.get_mut();
        socket.local = Some(source);
        socket.peer = Some(destination);
        socket.attempt = Attempt::Begun;
        socket.state = State::Stream(Stream::connecting(endpoint, remote, filler_bytes));
        Ok(Connecting::Begun)
    }

    pub(super) fn accept(
        &mut self,
        remote: HostId,
        endpoint: Endpoint,
        source: SocketAddr,
        destination: SocketAddr,
    ) {
        if let Some(listener) = self.receiver(Protocol::Tcp, source, destination) {
            let listener = &mut *listener.get_mut();
            if let State::Listening(connections) = &mut listener.state {
                // Linux queues one more than the backlog.
                if listener.backlog < connections.len() {
                    return self
                        .outbox
                        .push(Packet { to: remote, body: Body::SynDropped { to: endpoint.other() } });
                }
                let socket = SocketRef::new(listener.family, Protocol::Tcp);
                socket.get_mut().local = Some(destination);
                socket.get_mut().peer = Some(source);
                socket.get_mut().attempt = Attempt::Succeeded;
                socket.get_mut().options = listener.options.clone();
                socket.get_mut().state = State::Stream(Stream::accepted(endpoint, remote, &mut self.outbox));
                self.streams.insert(endpoint, socket.clone());
                connections.push_back(socket);
                return listener.signal_readiness();
            }
        }
        self.outbox.push(Packet { to: remote, body: Body::Reset { to: endpoint.other() } });
    }
}
