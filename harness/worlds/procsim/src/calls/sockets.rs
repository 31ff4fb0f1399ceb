//! The calls that set up TCP and UDP sockets. Each is a Unix socket whose other end the simulation holds; see `net::stack`.

use std::rc::Rc;

use nix::errno::Errno;
use rustix::event::PollFlags;
use rustix::net::sockopt::{Timeout, set_socket_timeout, socket_timeout};
use syscalls::Sysno;

use super::socket_addresses::Use;
use super::{Handled, SUCCESS};
use crate::descriptor::{Descriptor, Kind};
use crate::error::StepError;
use crate::host::{Outcome, Step, Wait};
use crate::net::{Connecting, Family, Phase, Protocol, SocketRef};
use crate::procfs;
use crate::tracee::Call;

/// The type of a socket, without its flags.
const TYPE_MASK: i32 = 0xf;

/// The requests of `ioctl` about network interfaces.
const INTERFACE_REQUESTS: std::ops::RangeInclusive<u32> = 0x8910..=0x8946;

/// `SIOCGSTAMP` and `SIOCGSTAMPNS`.
const TIMESTAMP_REQUESTS: [u32; 2] = [0x8906, 0x8907];

impl Step<'_> {
    pub(super) fn create_socket(&mut self, call: Call) -> Handled {
        let family = match call.int(0) {
            // The kernel knows none of the simulated sockets. Without this protocol, `ss` reads `/proc/net/tcp`.
            libc::AF_NETLINK if call.int(2) == libc::NETLINK_SOCK_DIAG => {
                return Err(Errno::EPROTONOSUPPORT.into());
            }
            libc::AF_UNIX | libc::AF_NETLINK => return Ok(Outcome::Pass),
            libc::AF_INET => Family::V4,
            libc::AF_INET6 => Family::V6,
            _ => return Err(Errno::EAFNOSUPPORT.into()),
        };
        let protocol = match (call.int(1) & TYPE_MASK, call.int(2)) {
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
            (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp,
            _ => return Err(Errno::EPROTONOSUPPORT.into()),
        };
        let number = self.give_socket(&SocketRef::new(family, protocol), call.int(1))?;
        Ok(Outcome::Return(number.into()))
    }

    pub(super) fn accept(&mut self, call: Call) -> Handled {
        let descriptor = self.descriptor(call.int(0))?;
        let may_block = self.may_block(call, &descriptor)?;
        let Kind::Internet(listener) = &descriptor.kind else {
            let must_wait = may_block && !descriptor.is_ready(PollFlags::IN)?;
            return if must_wait {
                self.wait_for_descriptor(descriptor, PollFlags::IN)
            } else {
                Ok(Outcome::Pass)
            };
        };
        let Some(socket) = listener.next_connection()? else {
            return self.wait_for_input(call, &descriptor);
        };
        let flags = if call.kind() == Some(Sysno::accept4) { call.int(3) } else { 0 };
        let number = self.give_socket(&socket, flags)?;
        listener.remove_next(&descriptor.file);
        self.buffer_connection(number)?;
        self.buffer_new_connection(number, &socket)?;
        if let Some(peer) = socket.peer() {
            self.write_address(call.args[1], call.args[2], socket.family(), peer)?;
        }
        Ok(Outcome::Return(number.into()))
    }

    /// Waits for a connection or a datagram, which the kernel knows nothing of.
    pub(super) fn wait_for_input(&mut self, call: Call, descriptor: &Rc<Descriptor>) -> Handled {
        let deadline = self.socket_deadline(descriptor, PollFlags::IN)?;
        if !self.may_block(call, descriptor)? || deadline <= self.host.now {
            return Err(Errno::EAGAIN.into());
        }
        self.wait_for_socket(Wait { deadline, descriptors: vec![(Rc::clone(descriptor), PollFlags::IN)] })
    }

    pub(super) fn use_socket(&mut self, call: Call) -> Handled {
        let descriptor = self.descriptor(call.int(0))?;
        let Kind::Internet(socket) = &descriptor.kind else {
            return self.use_other_socket(call, &descriptor);
        };
        match call.kind() {
            Some(Sysno::bind | Sysno::listen | Sysno::connect) if socket.is_reusable() => {
                self.renew_socket(call, &descriptor, socket)?;
                return self.use_socket(call);
            }
            Some(Sysno::bind) => {
                let address = self
                    .read_address(socket, Use::Local, call.args[1], call.args[2])?
                    .ok_or(Errno::EAFNOSUPPORT)?;
                self.host.network.bind(socket, address)?;
            }
            Some(Sysno::listen) => self.host.network.listen(socket, call.args[1] as u32, &descriptor.file)?,
            Some(Sysno::connect) => return self.connect(call, &descriptor, socket),
            Some(Sysno::getsockname) => {
                self.buffer_new_connection(call.int(0), socket)?;
                self.write_address(call.args[1], call.args[2], socket.family(), socket.local())?
            }
            Some(Sysno::getpeername) if matches!(socket.phase(), Phase::Connecting | Phase::Closed(_)) => {
                return Err(Errno::ENOTCONN.into());
            }
            Some(Sysno::getpeername) => {
                let peer = socket.peer().filter(|peer| peer.port() != 0).ok_or(Errno::ENOTCONN)?;
                self.write_address(call.args[1], call.args[2], socket.family(), peer)?;
            }
            Some(Sysno::setsockopt) => return self.set_option(call, socket),
            _ => {
                // A program asks for `SO_ERROR` to learn whether its connection has been made.
                self.buffer_new_connection(call.int(0), socket)?;
                return self.get_option(call, &descriptor, socket);
            }
        }
        SUCCESS
    }

    pub(super) fn shutdown(&mut self, call: Call) -> Handled {
        if let Kind::Internet(socket) = &self.descriptor(call.int(0))?.kind {
            match socket.phase() {
                _ if !(libc::SHUT_RD..=libc::SHUT_RDWR).contains(&call.int(1)) => {
                    return Err(Errno::EINVAL.into());
                }
                Phase::Unconnected if socket.peer().is_none() => {
                    // It still takes effect, which is how programs wake a thread that waits for a datagram.
                    if socket.is_udp() {
                        self.host.network.note_activity();
                        self.execute(call)?;
                    }
                    return Err(Errno::ENOTCONN.into());
                }
                Phase::Connecting => {
                    self.host.network.abandon(socket, Errno::ECONNRESET);
                    return SUCCESS;
                }
                Phase::Closed(_) => return Err(Errno::ENOTCONN.into()),
                Phase::Listening if call.int(1) == libc::SHUT_WR => return SUCCESS,
                // That ends a listener as well.
                Phase::Listening if call.int(1) == libc::SHUT_RD => {
                    self.host.network.note_activity();
                    return self.execute(call.with(1, libc::SHUT_RDWR as u64)).map(Outcome::Return);
                }
                Phase::Unconnected | Phase::Listening | Phase::Connected => socket.note_shutdown(),
            }
        }
        self.host.network.note_activity();
        Ok(Outcome::Pass)
    }

    pub(super) fn ioctl(&mut self, call: Call) -> Handled {
        let request = call.args[1] as u32;
        if u64::from(request) == libc::FIONBIO {
            self.note_new_flags(call.int(0))?;
        } else if u64::from(request) == libc::FIOASYNC {
            if self.thread.tracee.read_u32(call.args[2])? != 0 {
                self.ask_for_sigio(call.int(0))?;
            }
            return SUCCESS;
        } else if u64::from(request) == libc::FIONREAD {
            if let Kind::Internet(socket) = &self.descriptor(call.int(0))?.kind
                && let Some(bytes) = socket.next_datagram_bytes()
            {
                self.thread.tracee.write(call.args[2], &(bytes as u32).to_ne_bytes())?;
                return SUCCESS;
            }
        } else if u64::from(request) == libc::TIOCOUTQ {
            if let Kind::Internet(socket) = &self.descriptor(call.int(0))?.kind {
                self.thread
                    .tracee
                    .write(call.args[2], &(socket.unacknowledged_bytes() as u32).to_ne_bytes())?;
                return SUCCESS;
            }
        } else if TIMESTAMP_REQUESTS.contains(&request) {
            return Err(StepError::unsupported("ioctl with SIOCGSTAMP"));
        } else if INTERFACE_REQUESTS.contains(&request) {
            let ask = |step: &mut Self, real| step.execute(call.with(0, real)).map(Outcome::Return);
            return self.with_real_socket(Family::V4, Protocol::Udp, ask);
        }
        Ok(Outcome::Pass)
    }

    fn connect(&mut self, call: Call, descriptor: &Rc<Descriptor>, socket: &SocketRef) -> Handled {
        let address = self.read_address(socket, Use::Peer, call.args[1], call.args[2])?;
        let has_waited = self.thread.progress.has_waited;
        let errno = match self.host.network.connect(socket, address, &descriptor.file)? {
            Connecting::Done => {
                self.buffer_new_connection(call.int(0), socket)?;
                return SUCCESS;
            }
            Connecting::Underway if !has_waited => Errno::EALREADY,
            Connecting::Begun | Connecting::Underway => Errno::EINPROGRESS,
        };
        let deadline = self.socket_deadline(descriptor, PollFlags::OUT)?;
        if !self.may_block(call, descriptor)? || deadline <= self.host.now {
            return Err(errno.into());
        }
        self.wait_for_restart(Wait { deadline, descriptors: vec![(Rc::clone(descriptor), PollFlags::OUT)] })
    }

    /// A Unix socket cannot be connected twice, so a new pair takes the number of the `old` one.
    fn renew_socket(&mut self, call: Call, old: &Descriptor, socket: &SocketRef) -> Result<(), StepError> {
        let descriptors = self.host.processes.values().flat_map(|process| process.descriptors.values());
        let has_duplicate = 1 < descriptors.filter(|other| other.inode == old.inode).count();
        if has_duplicate || procfs::is_watched_by_epoll(self.thread.tracee.tid(), call.int(0))? {
            return Err(StepError::unsupported(format!(
                "{} on a socket that has failed, and is duplicated or watched by epoll",
                call.name()
            )));
        }
        let closes_on_exec =
            self.execute(Call::new(Sysno::fcntl, &[call.args[0], libc::F_GETFD as u64]))? != 0;
        let requested = socket.reopen();
        let number = self.give_socket(socket, old.flags(self.host.flags_version)?.bits() as i32)?;
        let new = self.descriptor(number)?;
        for direction in [Timeout::Recv, Timeout::Send] {
            set_socket_timeout(&new.file, direction, socket_timeout(&old.file, direction)?)?;
        }
        let flags = if closes_on_exec { libc::O_CLOEXEC } else { 0 };
        self.duplicate(Call::new(Sysno::dup3, &[number as u64, call.args[0], flags as u64]))?;
        self.forget_descriptors(number..=number);
        self.execute(Call::new(Sysno::close, &[number as u64]))?;
        if let Some(address) = requested {
            self.host.network.bind(socket, address)?;
        }
        Ok(())
    }

    /// Gives the thread a descriptor for `socket`, and returns its number.
    fn give_socket(&mut self, socket: &SocketRef, flags: i32) -> Result<i32, StepError> {
        let (number, our_end) = self.create_socket_pair(flags)?;
        let descriptor = Descriptor::new(self.copy_descriptor(number)?, |_| Some(socket.clone()))?;
        self.host.network.attach(socket, our_end, &descriptor)?;
        self.process().descriptors.insert(number, Rc::new(descriptor));
        Ok(number)
    }
}
