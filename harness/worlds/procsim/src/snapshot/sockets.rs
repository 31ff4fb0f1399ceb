//! Unix sockets with their bytes. Those that stand for TCP and UDP sockets are among them.
//!
//! How much a socket can send depends on the memory that its unread messages take. So the copy gets the same messages, not only the same
//! bytes.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::fs::FileType;
use rustix::io::ioctl_fionread;
use rustix::net::{
    AddressFamily, RecvAncillaryBuffer, RecvFlags, ReturnFlags, SendFlags, Shutdown, SocketAddrUnix,
    SocketFlags, SocketType, bind, getsockname, listen, recv, recvmsg, send, shutdown, socketpair,
};
use syscalls::Sysno;

use super::descriptions::{Description, events_of};
use super::family::Stub;
use super::mounts::View;
use super::{Failure, refuse};
use crate::namespaces::Namespaces;
use crate::sys::snapshot as sys;

const OPTIONS: [i32; 6] = [
    libc::SO_SNDBUF,
    libc::SO_RCVBUF,
    libc::SO_SNDTIMEO,
    libc::SO_RCVTIMEO,
    libc::SO_RCVLOWAT,
    libc::SO_PASSCRED,
];

/// Linux splits what is longer.
const MESSAGE_BYTES_MAX: usize = 36_544;

// From `linux/unix_diag.h` and `net/sock.h`.
const SOCK_DIAG_BY_FAMILY: u32 = 20;
const SHOW_NAME_PEER_AND_QUEUES: u32 = 0x15;
const ATTRIBUTE_NAME: u32 = 0;
const ATTRIBUTE_PEER: u32 = 2;
const ATTRIBUTE_QUEUES: u32 = 4;
const ATTRIBUTE_SHUTDOWN: u32 = 6;
const ESTABLISHED: u8 = 1;
const LISTENING: u8 = 10;
const HEADER_BYTES: usize = 16;
const SHUTDOWNS: [(u8, Shutdown); 2] = [(1, Shutdown::Read), (2, Shutdown::Write)];

/// What the kernel reports about a Unix socket.
#[derive(Debug, Clone, Copy, Default)]
struct Diagnosis {
    kind: i32,
    state: u8,
    has_name: bool,
    /// The inode of its peer, or 0 if that is closed.
    peer: u64,
    shutdown: u8,
    /// Of a listener.
    backlog: i32,
}

/// The values of [`OPTIONS`] in a new socket.
#[derive(Debug)]
struct Defaults(Vec<[u8; 16]>);

/// Measures the memory that a message takes.
#[derive(Debug)]
struct Sizes {
    pair: (OwnedFd, OwnedFd),
    known: BTreeMap<usize, usize>,
}

/// Copies the sockets in `list`, and returns the peer of each.
pub(super) fn copy(
    list: &mut [Description],
    namespaces: &Namespaces,
    view: &mut View,
    stub: Option<&Stub>,
) -> Result<BTreeMap<usize, usize>, Failure> {
    let is_socket = |index: &usize| list[*index].kind() == FileType::Socket;
    let by_inode: BTreeMap<u64, usize> =
        (0..list.len()).filter(is_socket).map(|index| (list[index].stat.st_ino, index)).collect();
    let mut peers = BTreeMap::new();
    if by_inode.is_empty() {
        return Ok(peers);
    }
    let Some(stub) = stub else { return refuse("a socket of a host that does not run") };
    let diagnoses = diagnose(namespaces.socket_diagnostics()?)?;
    let mut single = Vec::new();
    let mut pairs = Vec::new();
    for (inode, index) in &by_inode {
        let Some(diagnosis) = diagnoses.get(inode) else {
            return refuse("a netlink socket, or a socket of the machine");
        };
        if diagnosis.state != ESTABLISHED {
            single.push((*index, diagnosis));
            continue;
        }
        let peer = by_inode.get(&diagnosis.peer).copied();
        let is_mutual = diagnosis.peer == 0
            || peer.is_some() && diagnoses.get(&diagnosis.peer).is_some_and(|peer| peer.peer == *inode);
        if diagnosis.has_name || !is_mutual {
            return refuse("a connection to a Unix socket that has a name");
        }
        peers.extend(peer.map(|peer| (*index, peer)));
        if diagnosis.peer < *inode {
            pairs.push((*index, peer, diagnosis));
        }
    }
    let mut sizes = Sizes::new()?;
    let defaults = Defaults::of(&sizes.pair.0)?;
    let kinds = Vec::from_iter(single.iter().map(|(_, diagnosis)| diagnosis.kind));
    for ((index, diagnosis), [unnamed]) in single.into_iter().zip(stub.sockets(Sysno::socket, &kinds)?) {
        let copy = if diagnosis.has_name { with_name_of(&list[index], unnamed, view)? } else { unnamed };
        copy_single(&list[index].original, diagnosis, &copy, &defaults)?;
        list[index].copy = Some(copy);
    }
    let kinds = Vec::from_iter(pairs.iter().map(|(.., diagnosis)| diagnosis.kind));
    let created = stub.sockets(Sysno::socketpair, &kinds)?;
    for ((index, peer, diagnosis), [one, other]) in pairs.into_iter().zip(created) {
        let original_peer = peer.map(|peer| (&list[peer].original, &diagnoses[&diagnosis.peer]));
        copy_pair((&list[index].original, diagnosis), original_peer, [&one, &other], &defaults, &mut sizes)?;
        list[index].copy = Some(one);
        if let Some(peer) = peer {
            list[peer].copy = Some(other);
        }
    }
    Ok(peers)
}

/// A new socket that is bound like that of `description`. For an abstract name, that is `unnamed`.
fn with_name_of(description: &Description, unnamed: OwnedFd, view: &mut View) -> Result<OwnedFd, Failure> {
    let name = SocketAddrUnix::try_from(getsockname(&description.original)?)?;
    if name.abstract_name().is_some() {
        bind(&unnamed, &name)?;
        return Ok(unnamed);
    }
    match description.bound_file().and_then(|file| view.take_socket(file)) {
        Some(bound) => Ok(bound),
        None => refuse(format!("the Unix socket {name:?}, whose file was removed or is in an image")),
    }
}

/// For a socket that listens, or is not connected.
fn copy_single(
    original: &OwnedFd,
    diagnosis: &Diagnosis,
    copy: &OwnedFd,
    defaults: &Defaults,
) -> Result<(), Failure> {
    if events_of(original)?.contains(PollFlags::IN) || diagnosis.shutdown != 0 {
        return refuse("a Unix socket with unread datagrams, or with connections that wait");
    }
    copy_options(original, copy, defaults)?;
    if diagnosis.state == LISTENING {
        listen(copy, diagnosis.backlog)?;
    }
    Ok(())
}

/// The `peer` may be closed. Then the caller closes its copy.
fn copy_pair(
    (original, diagnosis): (&OwnedFd, &Diagnosis),
    peer: Option<(&OwnedFd, &Diagnosis)>,
    [one, other]: [&OwnedFd; 2],
    defaults: &Defaults,
    sizes: &mut Sizes,
) -> Result<(), Failure> {
    copy_options(original, one, defaults)?;
    if let Some((peer, _)) = peer {
        copy_options(peer, other, defaults)?;
        copy_messages([peer, other], (Some(original), one), diagnosis.kind, sizes)?;
    } else if events_of(original)?.contains(PollFlags::ERR) {
        // Its peer was closed with unread bytes.
        send(one, &[0], SendFlags::DONTWAIT)?;
    }
    copy_messages([original, one], (peer.map(|(peer, _)| peer), other), diagnosis.kind, sizes)?;
    for (socket, bits) in [(one, diagnosis.shutdown), (other, peer.map_or(0, |(_, peer)| peer.shutdown))] {
        for (_, how) in SHUTDOWNS.iter().filter(|(bit, _)| bits & bit != 0) {
            shutdown(socket, *how)?;
        }
    }
    Ok(())
}

fn copy_options(original: &OwnedFd, copy: &OwnedFd, defaults: &Defaults) -> Result<(), Failure> {
    for (name, default) in OPTIONS.into_iter().zip(&defaults.0) {
        let mut value = sys::socket_option(original, name)?;
        if value != *default {
            if matches!(name, libc::SO_SNDBUF | libc::SO_RCVBUF) {
                // The kernel doubles it.
                value = (u128::from_ne_bytes(value) / 2).to_ne_bytes();
            }
            sys::set_socket_option(copy, name, &value)?;
        }
    }
    Ok(())
}

/// Gives `copy` the messages that `original` has not read. The other two are their peers, of which the first may be closed.
fn copy_messages(
    [original, copy]: [&OwnedFd; 2],
    (original_sender, sender): (Option<&OwnedFd>, &OwnedFd),
    kind: i32,
    sizes: &mut Sizes,
) -> Result<(), Failure> {
    let peek_offset = sys::socket_option(original, libc::SO_PEEK_OFF)?;
    let length = ioctl_fionread(original)? as usize;
    let used = original_sender.map(sys::send_buffer_use).transpose()?;
    if kind != libc::SOCK_STREAM && (length != 0 || used.unwrap_or(0) != 0) {
        return refuse("a Unix socket with unread datagrams");
    }
    if length != 0 {
        let from_start = (-1_i32).to_ne_bytes();
        sys::set_socket_option(original, libc::SO_PEEK_OFF, &from_start).map_err(Failure::Broken)?;
        let messages = peek_messages(original, length);
        sys::set_socket_option(original, libc::SO_PEEK_OFF, &peek_offset).map_err(Failure::Broken)?;
        let mut messages = messages?;
        // The first message may have been read in part, and takes its whole memory nevertheless.
        let others: usize =
            messages[1..].iter().map(|message| sizes.of(message.len())).sum::<io::Result<_>>()?;
        let first = used.map_or(Ok(0), |used| sizes.shortest(used.saturating_sub(others)))?;
        let mut read = vec![0; first.saturating_sub(messages[0].len())];
        messages[0] = [&read[..], &messages[0]].concat();
        for message in messages {
            send(sender, &message, SendFlags::DONTWAIT)?;
        }
        if !read.is_empty() {
            recv(copy, &mut read, RecvFlags::DONTWAIT)?;
        }
        if ioctl_fionread(copy)? as usize != length
            || used.is_some_and(|used| sys::send_buffer_use(sender).ok() != Some(used))
        {
            return refuse("the unread messages of a socket");
        }
    }
    Ok(sys::set_socket_option(copy, libc::SO_PEEK_OFF, &peek_offset)?)
}

/// The unread messages of a stream socket, which have `length` bytes together.
fn peek_messages(socket: &OwnedFd, length: usize) -> Result<Vec<Vec<u8>>, Failure> {
    let mut bytes = vec![0; length];
    let flags = RecvFlags::PEEK | RecvFlags::DONTWAIT;
    let peeked =
        recvmsg(socket, &mut [io::IoSliceMut::new(&mut bytes)], &mut RecvAncillaryBuffer::default(), flags)?;
    if peeked.bytes != length || peeked.flags.contains(ReturnFlags::CTRUNC) {
        return refuse("descriptors or credentials on their way through a socket");
    }
    let mut messages = Vec::new();
    while let [before_last @ .., _] = &mut bytes[..] {
        let start = sys::peek_whole_messages(socket, before_last)?;
        messages.push(bytes.split_off(start));
    }
    messages.reverse();
    Ok(messages)
}

/// All Unix sockets of a network namespace, by their inodes.
fn diagnose(netlink: &OwnedFd) -> io::Result<BTreeMap<u64, Diagnosis>> {
    let kind = SOCK_DIAG_BY_FAMILY | ((libc::NLM_F_REQUEST | libc::NLM_F_DUMP) as u32) << 16;
    let request = [40, kind, 0, 0, libc::AF_UNIX as u32, u32::MAX, 0, SHOW_NAME_PEER_AND_QUEUES, 0, 0];
    send(netlink, request.map(u32::to_ne_bytes).as_flattened(), SendFlags::empty())?;
    let word =
        |bytes: &[u8], at: usize| bytes[at..].first_chunk().map_or(0, |word| u32::from_ne_bytes(*word));
    let mut diagnoses = BTreeMap::new();
    let mut buffer = vec![0; 32 << 10];
    loop {
        let (length, _) = recv(netlink, &mut buffer, RecvFlags::empty())?;
        let mut rest = &buffer[..length];
        while !rest.is_empty() {
            let (message, next) = rest.split_at(word(rest, 0).next_multiple_of(4) as usize);
            rest = next;
            match word(message, 4) & 0xffff {
                SOCK_DIAG_BY_FAMILY => {}
                _ if word(message, HEADER_BYTES) == 0 => return Ok(diagnoses),
                _ => return Err(io::Error::other("the kernel does not list its Unix sockets")),
            }
            let (socket, mut attributes) = message[HEADER_BYTES..].split_at(HEADER_BYTES);
            let mut diagnosis =
                Diagnosis { kind: socket[1].into(), state: socket[2], ..Diagnosis::default() };
            while !attributes.is_empty() {
                match word(attributes, 0) >> 16 {
                    ATTRIBUTE_NAME => diagnosis.has_name = true,
                    ATTRIBUTE_PEER => diagnosis.peer = word(attributes, 4).into(),
                    ATTRIBUTE_QUEUES => diagnosis.backlog = word(attributes, 8) as i32,
                    ATTRIBUTE_SHUTDOWN => diagnosis.shutdown = attributes[4],
                    _ => {}
                }
                attributes = &attributes[(word(attributes, 0) & 0xffff).next_multiple_of(4) as usize..];
            }
            diagnoses.insert(word(socket, 4).into(), diagnosis);
        }
    }
}

impl Defaults {
    fn of(new: &OwnedFd) -> io::Result<Self> {
        OPTIONS.into_iter().map(|name| sys::socket_option(new, name)).collect::<Result<_, _>>().map(Self)
    }
}

impl Sizes {
    fn new() -> io::Result<Self> {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        Ok(Self {
            pair: socketpair(AddressFamily::UNIX, SocketType::STREAM, flags, None)?,
            known: BTreeMap::new(),
        })
    }

    fn of(&mut self, length: usize) -> io::Result<usize> {
        if let Some(size) = self.known.get(&length) {
            return Ok(*size);
        }
        let mut message = vec![0; length];
        send(&self.pair.0, &message, SendFlags::empty())?;
        let size = sys::send_buffer_use(&self.pair.0)?;
        recv(&self.pair.1, &mut message, RecvFlags::empty())?;
        self.known.insert(length, size);
        Ok(size)
    }

    /// The length of the shortest message that takes at least `size`.
    fn shortest(&mut self, size: usize) -> io::Result<usize> {
        let mut lengths = 1..if size <= self.of(1)? { 1 } else { MESSAGE_BYTES_MAX };
        while !lengths.is_empty() {
            let middle = lengths.start.midpoint(lengths.end);
            lengths = if self.of(middle)? < size { middle + 1..lengths.end } else { lengths.start..middle };
        }
        Ok(lengths.start)
    }
}
