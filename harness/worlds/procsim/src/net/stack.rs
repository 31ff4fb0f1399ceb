//! The sockets of one host.
//!
//! A program's TCP or UDP socket is one end of a pair of Unix sockets, and the stack holds the other end. So the kernel buffers the bytes of
//! a stream, and `epoll` works on it. Addresses, connections and datagrams exist only here.

mod handshake;
mod ports;
mod redials;
mod routes;
mod udp;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
use std::time::Duration;

use nix::errno::Errno;
use rustix::buffer::spare_capacity;
use rustix::event::Timespec;
use rustix::event::epoll::{self, EventData, EventFlags};

pub(crate) use self::handshake::Connecting;
use self::ports::Ports;
use self::redials::Redials;
use super::end::End;
use super::liveness::{Action, Path};
use super::packet::{Body, Endpoint, Packet, Segment};
use super::socket::{Attachment, Phase, SocketRef, State};
use super::stream::{Extent, SEGMENT_BYTES_MAX};
use crate::descriptor::{Descriptor, Inode};
use crate::snapshot::Translation;
use crate::time::Time;
use crate::{HostId, IdleLoops};

/// How often connections are checked for timeouts.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A client repeats a SYN after this time.
const SYN_TIMEOUT: Duration = Duration::from_secs(1);

/// What the stack wants to know about its end of each socket.
const WATCHED: EventFlags = EventFlags::IN.union(EventFlags::RDHUP).union(EventFlags::ET);

/// The longest queue of connections or datagrams.
const QUEUE_LENGTH_MAX: usize = 4_096;

pub(crate) struct Stack {
    host: HostId,
    /// Of all hosts.
    addresses: Vec<Ipv4Addr>,
    /// Those that hosts have given up.
    former_addresses: BTreeSet<Ipv4Addr>,
    /// Watches our ends of all sockets.
    epoll: OwnedFd,
    /// Whether a program may have written to a socket, read from a full one, or closed one.
    has_activity: bool,
    /// How many writes programs have made since the last [`Self::collect`].
    writes: usize,
    /// How many sockets have a backlog.
    waiting_for_room: usize,
    /// How many connections have ended with an error.
    failures: u64,
    /// How many of them had been established. Calls on the others are never buffered.
    broken_connections: u64,
    now: Time,
    next_check: Time,
    attached: BTreeMap<u64, SocketRef>,
    by_inode: BTreeMap<Inode, SocketRef>,
    streams: BTreeMap<Endpoint, SocketRef>,
    /// The TCP sockets that listen, and the UDP sockets that are bound.
    receivers: Vec<SocketRef>,
    /// The clients that have to repeat their SYN, and when.
    dropped_syns: VecDeque<(Time, Endpoint)>,
    redials: Redials,
    attachments: u64,
    connections: u64,
    ports: Ports,
    buffer: Vec<u8>,
    events: Vec<epoll::Event>,
    pub(crate) outbox: Vec<Packet>,
    /// The ends of connections that have given up, each with the host of its peer.
    pub(crate) abandoned: Vec<(HostId, Endpoint)>,
    /// The same for the ends that programs have closed.
    pub(crate) orphaned: Vec<(HostId, Endpoint)>,
}

impl Stack {
    pub(crate) fn new(host: HostId, addresses: Vec<Ipv4Addr>) -> io::Result<Self> {
        Ok(Self {
            host,
            addresses,
            former_addresses: BTreeSet::new(),
            epoll: epoll::create(epoll::CreateFlags::CLOEXEC)?,
            has_activity: false,
            writes: 0,
            waiting_for_room: 0,
            failures: 0,
            broken_connections: 0,
            now: Time(0),
            next_check: Time(0),
            attached: BTreeMap::new(),
            by_inode: BTreeMap::new(),
            streams: BTreeMap::new(),
            receivers: Vec::new(),
            dropped_syns: VecDeque::new(),
            redials: Redials::new(),
            attachments: 0,
            connections: 0,
            ports: Ports::new(),
            buffer: vec![0; SEGMENT_BYTES_MAX],
            events: Vec::new(),
            outbox: Vec::new(),
            abandoned: Vec::new(),
            orphaned: Vec::new(),
        })
    }

    pub(crate) const fn set_idle_loops(&mut self, idle_loops: IdleLoops) {
        self.redials.idle_loops = idle_loops;
    }

    /// When a SYN has last been held back, because its program dials without a pause.
    pub(crate) const fn last_held_syn(&self) -> Option<Time> {
        self.redials.last_hold
    }

    /// The socket for which the Unix socket with this inode stands.
    pub(crate) fn find(&self, inode: Inode) -> Option<SocketRef> {
        self.by_inode.get(&inode).cloned()
    }

    /// All sockets that programs have, with the inodes of their ends.
    pub(crate) fn sockets(&self) -> impl Iterator<Item = (&SocketRef, Inode)> {
        self.attached.values().filter_map(|socket| Some((socket, socket.get().attachment.as_ref()?.inode)))
    }

    /// All that it has open.
    pub(crate) fn descriptors(&self) -> Vec<RawFd> {
        let our_end =
            |socket: &SocketRef| Some(socket.get().attachment.as_ref()?.our_end.as_fd().as_raw_fd());
        self.attached.values().filter_map(our_end).chain([self.epoll.as_raw_fd()]).collect()
    }

    pub(crate) fn translate(&mut self, translation: &Translation) {
        for (inode, socket) in std::mem::take(&mut self.by_inode) {
            let inode = translation.inode(inode);
            if let Some(attachment) = &mut socket.get_mut().attachment {
                attachment.inode = inode;
            }
            self.by_inode.insert(inode, socket);
        }
    }

    pub(crate) const fn failures(&self) -> u64 {
        self.failures
    }

    pub(crate) const fn broken_connections(&self) -> u64 {
        self.broken_connections
    }

    pub(crate) fn attach(
        &mut self,
        socket: &SocketRef,
        our_end: OwnedFd,
        theirs: &Descriptor,
    ) -> io::Result<()> {
        let our_end = End::new(our_end, &theirs.file)?;
        if socket.is_closed() {
            return Ok(());
        }
        self.attachments += 1;
        let number = self.attachments;
        epoll::add(&self.epoll, &our_end, EventData::new_u64(number), WATCHED)?;
        if let State::Stream(stream) = &mut socket.get_mut().state {
            stream.deliver(&our_end, &mut self.outbox)?;
        }
        socket.get_mut().attachment =
            Some(Attachment { our_end, inode: theirs.inode, number, watches_room: false });
        self.attached.insert(number, socket.clone());
        self.by_inode.insert(theirs.inode, socket.clone());
        self.watch_room(socket)
    }

    pub(crate) const fn note_activity(&mut self) {
        self.has_activity = true;
    }

    pub(crate) const fn note_write(&mut self) {
        self.has_activity = true;
        self.writes += 1;
    }

    pub(crate) const fn note_read(&mut self) {
        self.has_activity |= 0 < self.waiting_for_room;
    }

    /// When [`Self::check_connections`] is due.
    pub(crate) fn next_check(&self) -> Time {
        if self.streams.is_empty() { Time::NEVER } else { self.next_check.min(self.redials.next_due()) }
    }

    /// Ends the connections whose timeouts have passed. `connects` tells whether an endpoint has reached its peer since the last call.
    pub(crate) fn check_connections(&mut self, now: Time, connects: impl Fn(HostId, Endpoint) -> bool) {
        self.next_check = now + CHECK_INTERVAL;
        self.repeat_syns(now);
        let mut timed_out = Vec::new();
        for reference in self.streams.values() {
            let socket = &mut *reference.get_mut();
            let State::Stream(stream) = &mut socket.state else {
                unreachable!("only streams have endpoints")
            };
            stream.report_full_buffer(&mut self.outbox);
            let path = if connects(stream.remote, stream.endpoint) { Path::Open } else { Path::Blocked };
            match stream.check_liveness(now, path, socket.options.timeouts()) {
                Action::None => {}
                Action::SendProbe => {
                    self.outbox.push(Packet {
                        to: stream.remote,
                        body: Body::KeepAlive { to: stream.endpoint.other() },
                    });
                }
                Action::TimeOut => timed_out.push(reference.clone()),
            }
        }
        for socket in timed_out {
            self.abandon(&socket, Errno::ETIMEDOUT);
        }
    }

    /// Ends a connection without telling its peer. Nothing is retransmitted afterwards.
    pub(crate) fn abandon(&mut self, socket: &SocketRef, error: Errno) {
        if let State::Stream(stream) = &socket.get().state {
            self.abandoned.push((stream.remote, stream.endpoint));
        }
        self.failures += 1;
        self.broken_connections += u64::from(socket.phase() != Phase::Connecting);
        socket.get_mut().error = Some(error);
        self.close(socket);
    }

    /// A host without power forgets the ports of its closed connections.
    pub(crate) fn lose_power(&mut self) {
        self.ports = Ports::new();
    }

    /// Whether [`Self::collect`] has anything to look at.
    pub(crate) const fn has_activity(&self) -> bool {
        self.has_activity
    }

    /// Looks at what programs have done to their ends.
    pub(crate) fn collect(&mut self, now: Time) -> io::Result<()> {
        self.now = now;
        if !std::mem::take(&mut self.has_activity) || self.attached.is_empty() {
            return Ok(());
        }
        let mut events = std::mem::take(&mut self.events);
        events.clear();
        events.reserve(self.attached.len());
        epoll::wait(&self.epoll, spare_capacity(&mut events), Some(&Timespec::default()))?;
        // The kernel closes the sockets of a process in an order of its own.
        events.sort_unstable_by_key(|event| event.data.u64());
        for event in &events {
            if let Some(socket) = self.attached.get(&event.data.u64()).cloned() {
                self.serve(&socket, event.flags)?;
            }
        }
        self.events = events;
        self.writes = 0;
        Ok(())
    }

    /// Takes a packet that has arrived.
    pub(crate) fn receive(&mut self, now: Time, from: HostId, body: Body) -> io::Result<()> {
        if !body.payload().is_empty() {
            self.redials.note_progress();
        }
        match body {
            Body::Syn { from: client, source, destination } => {
                self.accept(from, client.other(), source, destination)
            }
            Body::Segment { to, number, segment } => match self.streams.get(&to).cloned() {
                Some(socket) => self.receive_segment(&socket, number, segment)?,
                None if matches!(segment, Segment::Fin | Segment::Window(_)) => {}
                // The client has given up. Linux would never have shown this connection to the server, so it must not see an error.
                None if matches!(segment, Segment::SynAck) => {
                    let body = Body::Segment { to: to.other(), number: 0, segment: Segment::Fin };
                    self.outbox.push(Packet { to: from, body });
                }
                None => self.outbox.push(Packet { to: from, body: Body::Reset { to: to.other() } }),
            },
            Body::Reset { to } | Body::Abort { to } => self.receive_reset(now, to),
            Body::LostAbort { to } => {
                let is_retransmitting = self.streams.get(&to).is_some_and(
                    |socket| matches!(&socket.get().state, State::Stream(stream) if stream.is_retransmitting(now)),
                );
                if is_retransmitting {
                    self.receive_reset(now, to);
                }
            }
            Body::SynDropped { to } => self.dropped_syns.push_back((now + SYN_TIMEOUT, to)),
            Body::KeepAlive { to } => {
                if !self.streams.contains_key(&to) {
                    self.outbox.push(Packet { to: from, body: Body::Abort { to: to.other() } });
                }
            }
            Body::Datagram(datagram) => self.queue_datagram(from, datagram),
            Body::Unreachable { source, destination } => self.report_unreachable(source, destination),
        }
        Ok(())
    }

    /// Whether `body` is data for a connection that this host no longer has.
    pub(crate) fn would_refuse(&self, body: &Body) -> bool {
        matches!(body, Body::Segment { to, segment: Segment::Data(_), .. } if !self.streams.contains_key(to))
    }

    fn receive_reset(&mut self, now: Time, endpoint: Endpoint) {
        let Some(socket) = self.streams.get(&endpoint).cloned() else { return };
        let error = match &socket.get().state {
            State::Stream(stream) => stream.error_of_reset(),
            _ => unreachable!("only streams have endpoints"),
        };
        if error == Errno::ECONNREFUSED
            && let Some(destination) = socket.peer()
        {
            self.redials.note_refusal(destination, now);
        }
        self.abandon(&socket, error);
    }

    fn receive_segment(&mut self, socket: &SocketRef, number: u64, segment: Segment) -> io::Result<()> {
        {
            let socket = &mut *socket.get_mut();
            let State::Stream(stream) = &mut socket.state else {
                unreachable!("only streams have endpoints")
            };
            let our_end = socket.attachment.as_mut().map(|attachment| &mut attachment.our_end);
            // After a FIN, the connection may be over in both directions.
            self.has_activity |= matches!(segment, Segment::Fin);
            stream.receive((number, segment), our_end, &mut self.buffer, &mut self.outbox)?;
        }
        self.watch_room(socket)
    }

    /// The stack wants to know of a program's reads only while it has more for it.
    fn watch_room(&mut self, socket: &SocketRef) -> io::Result<()> {
        let socket = &mut *socket.get_mut();
        if let (State::Stream(stream), Some(attachment)) = (&socket.state, &mut socket.attachment)
            && stream.has_backlog() != attachment.watches_room
        {
            attachment.watches_room = stream.has_backlog();
            let events = if attachment.watches_room { WATCHED | EventFlags::OUT } else { WATCHED };
            epoll::modify(&self.epoll, &attachment.our_end, EventData::new_u64(attachment.number), events)?;
            if attachment.watches_room {
                self.waiting_for_room += 1;
            } else {
                self.waiting_for_room -= 1;
            }
        }
        Ok(())
    }

    fn serve(&mut self, socket: &SocketRef, events: EventFlags) -> io::Result<()> {
        let is_closed = events.intersects(EventFlags::HUP | EventFlags::ERR);
        {
            let socket = &mut *socket.get_mut();
            // After the peer's FIN, a mere `shutdown` looks like a close.
            let is_shutdown = std::mem::take(&mut socket.is_shutting_down);
            let lingers_for_no_time = socket.options.has_zero_linger() && !is_shutdown;
            if let (State::Stream(stream), Some(Attachment { our_end, .. })) =
                (&mut socket.state, &mut socket.attachment)
            {
                // The kernel reports an error if the program has closed its end with data unread. TCP then aborts (RFC 2525, 2.17).
                let has_unread_data = events.contains(EventFlags::ERR) || stream.has_backlog();
                let is_aborted = is_closed && (has_unread_data || lingers_for_no_time);
                let has_ended = is_closed || events.contains(EventFlags::RDHUP);
                if is_closed && stream.is_connecting() {
                    self.abandoned.push((stream.remote, stream.endpoint));
                } else if is_aborted {
                    stream.send_written(our_end, Extent::BeforeReset, &mut self.buffer, &mut self.outbox)?;
                    self.outbox.push(stream.reset());
                    self.abandoned.push((stream.remote, stream.endpoint));
                } else {
                    if has_ended || events.contains(EventFlags::IN) {
                        let extent = if has_ended { Extent::Everything } else { Extent::Window };
                        stream.send_written(our_end, extent, &mut self.buffer, &mut self.outbox)?;
                        our_end.make_room_after(self.writes)?;
                    }
                    stream.deliver(our_end, &mut self.outbox)?;
                }
            }
        }
        if is_closed {
            self.ports.note_close(&socket.get(), self.now);
            self.close(socket);
        }
        self.watch_room(socket)
    }

    /// Closes our end, which the program sees as the end of its input.
    fn close(&mut self, socket: &SocketRef) {
        let attachment = socket.get_mut().attachment.take();
        if let Some(Attachment { our_end, inode, number, watches_room }) = attachment {
            // A child of this process may have a copy for a moment, which would keep it in the set.
            let _ = epoll::delete(&self.epoll, &our_end);
            self.attached.remove(&number);
            self.by_inode.remove(&inode);
            // `accept` still names the peer of a connection that was reset while it waited in the queue.
            socket.get_mut().peer = None;
            self.waiting_for_room -= usize::from(watches_room);
            if socket.get().error.is_none() {
                our_end.close_orderly();
            }
        }
        self.receivers.retain(|other| !other.is(socket));
        let state = std::mem::replace(&mut socket.get_mut().state, State::Closed);
        match state {
            State::Stream(stream) => {
                self.streams.remove(&stream.endpoint);
                self.orphaned.push((stream.remote, stream.endpoint));
            }
            State::Listening(connections) => {
                for connection in connections {
                    if let State::Stream(stream) = &connection.get().state {
                        self.outbox.push(stream.reset());
                        self.abandoned.push((stream.remote, stream.endpoint));
                    }
                    self.close(&connection);
                }
            }
            State::Unconnected | State::Datagrams(_) | State::Closed => {}
        }
    }
}
