//! The calls that set up TCP and UDP sockets. Each is a Unix socket whose other end the simulation holds; see `net::stack`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::rc::Rc;

use nix::errno::Errno;
use rustix::event::PollFlags;
use syscalls::Sysno;

use super::{Handled, SUCCESS};
use crate::descriptor::{Descriptor, Kind};
use crate::error::StepError;
use crate::host::{Outcome, Step, Wait};
use crate::net::{Connecting, Family, Phase, Protocol, SocketOption, SocketRef};
use crate::tracee::Call;

/// The type of a socket, without its flags.
const TYPE_MASK: i32 = 0xf;

/// The requests of `ioctl` about network interfaces.
const INTERFACE_REQUESTS: std::ops::RangeInclusive<u32> = 0x8910..=0x8946;

/// The longest value of an option that is kept or returned.
const OPTION_BYTES_MAX: usize = 256;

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
            Some(Sysno::bind) => {
                let address = self.read_address(call.args[1], call.args[2])?.ok_or(Errno::EAFNOSUPPORT)?;
                self.host.network.bind(socket, address)?;
            }
            Some(Sysno::listen) => self.host.network.listen(socket, &descriptor.file)?,
            Some(Sysno::connect) => return self.connect(call, &descriptor, socket),
            Some(Sysno::getsockname) => {
                self.write_address(call.args[1], call.args[2], socket.family(), socket.name())?
            }
            Some(Sysno::getpeername) if socket.phase() == Phase::Connecting => {
                return Err(Errno::ENOTCONN.into());
            }
            Some(Sysno::getpeername) => {
                let peer = socket.peer().ok_or(Errno::ENOTCONN)?;
                self.write_address(call.args[1], call.args[2], socket.family(), peer)?;
            }
            _ => return self.socket_option(call, &descriptor, socket),
        }
        SUCCESS
    }

    pub(super) fn shutdown(&mut self, call: Call) -> Handled {
        if let Kind::Internet(socket) = &self.descriptor(call.int(0))?.kind {
            match socket.phase() {
                Phase::Unconnected if socket.peer().is_none() => return Err(Errno::ENOTCONN.into()),
                Phase::Closed(_) => return Err(Errno::ENOTCONN.into()),
                Phase::Listening if call.int(1) == libc::SHUT_WR => return SUCCESS,
                // That ends a listener as well.
                Phase::Listening if call.int(1) == libc::SHUT_RD => {
                    self.host.network.note_activity();
                    return self.execute(call.with(1, libc::SHUT_RDWR as u64)).map(Outcome::Return);
                }
                Phase::Unconnected | Phase::Listening | Phase::Connecting | Phase::Connected => {
                    socket.note_shutdown()
                }
            }
        }
        self.host.network.note_activity();
        Ok(Outcome::Pass)
    }

    pub(super) fn ioctl(&mut self, call: Call) -> Handled {
        let request = call.args[1] as u32;
        if u64::from(request) == libc::FIONBIO {
            self.host.flags_version.advance();
        } else if u64::from(request) == libc::FIOASYNC {
            // The kernel would send signals that the simulation does not know of.
            return SUCCESS;
        } else if u64::from(request) == libc::FIONREAD {
            if let Kind::Internet(socket) = &self.descriptor(call.int(0))?.kind
                && let Some(bytes) = socket.next_datagram_bytes()
            {
                self.thread.tracee.write(call.args[2], &(bytes as u32).to_ne_bytes())?;
                return SUCCESS;
            }
        } else if u64::from(request) == libc::TIOCOUTQ {
            // Bytes count as acknowledged once the stack has them.
            if matches!(self.descriptor(call.int(0))?.kind, Kind::Internet(_)) {
                self.thread.tracee.write(call.args[2], &0_u32.to_ne_bytes())?;
                return SUCCESS;
            }
        } else if INTERFACE_REQUESTS.contains(&request) {
            // Only a real Internet socket answers them. It exists for this call alone.
            let socket = self
                .execute(Call::new(Sysno::socket, &[libc::AF_INET as u64, libc::SOCK_DGRAM as u64]))?
                as u64;
            let result = self.execute(call.with(0, socket));
            self.execute(Call::new(Sysno::close, &[socket]))?;
            return result.map(Outcome::Return);
        }
        Ok(Outcome::Pass)
    }

    fn connect(&mut self, call: Call, descriptor: &Rc<Descriptor>, socket: &SocketRef) -> Handled {
        let address = self.read_address(call.args[1], call.args[2])?;
        let has_waited = self.thread.progress.has_waited;
        let errno = match self.host.network.connect(socket, address, &descriptor.file)? {
            Connecting::Done => return SUCCESS,
            Connecting::Established if has_waited => return SUCCESS,
            Connecting::Established => return Err(Errno::EISCONN.into()),
            Connecting::Underway if !has_waited => Errno::EALREADY,
            Connecting::Begun | Connecting::Underway => Errno::EINPROGRESS,
        };
        let deadline = self.socket_deadline(descriptor, PollFlags::OUT)?;
        if !self.may_block(call, descriptor)? || deadline <= self.host.now {
            return Err(errno.into());
        }
        self.wait_for_restart(Wait { deadline, descriptors: vec![(Rc::clone(descriptor), PollFlags::OUT)] })
    }

    fn socket_option(&mut self, call: Call, descriptor: &Descriptor, socket: &SocketRef) -> Handled {
        let option = SocketOption { level: call.int(1), name: call.int(2) };
        if option.level == libc::SOL_SOCKET && matches!(option.name, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) {
            return Ok(Outcome::Pass);
        }
        let tracee = &self.thread.tracee;
        if call.kind() == Some(Sysno::setsockopt) {
            socket.set_option(
                option,
                tracee.read(call.args[3], (call.args[4] as u32 as usize).min(OPTION_BYTES_MAX))?,
            )?;
        } else {
            let length = (tracee.read_u32(call.args[4])? as usize).min(OPTION_BYTES_MAX);
            let mut value = if option == (SocketOption { level: libc::SOL_SOCKET, name: libc::SO_ERROR }) {
                socket.take_error(&descriptor.file).map_or(0, |errno| errno as i32).to_ne_bytes().to_vec()
            } else {
                socket.option(option).unwrap_or_else(|| vec![0; length])
            };
            value.truncate(length);
            tracee.write(call.args[3], &value)?;
            tracee.write(call.args[4], &(value.len() as u32).to_ne_bytes())?;
        }
        SUCCESS
    }

    /// Gives the thread a descriptor for `socket`, and returns its number.
    fn give_socket(&mut self, socket: &SocketRef, flags: i32) -> Result<i32, StepError> {
        let (number, our_end) = self.create_socket_pair(flags)?;
        let descriptor = Descriptor::new(self.copy_descriptor(number)?, |_| Some(socket.clone()))?;
        self.host.network.attach(socket, our_end, &descriptor)?;
        self.process().descriptors.insert(number, Rc::new(descriptor));
        Ok(number)
    }

    /// `None` for `AF_UNSPEC`. An IPv4 address that is mapped to IPv6 is returned as IPv4.
    pub(super) fn read_address(&self, address: u64, length: u64) -> Result<Option<SocketAddr>, StepError> {
        let bytes = self
            .thread
            .tracee
            .read(address, (length as u32 as usize).min(size_of::<libc::sockaddr_in6>()))?;
        let ([family_low, family_high, port_high, port_low], rest) =
            bytes.split_first_chunk().ok_or(Errno::EINVAL)?;
        let ip = match i32::from(u16::from_le_bytes([*family_low, *family_high])) {
            libc::AF_UNSPEC => return Ok(None),
            libc::AF_INET => IpAddr::from(*rest.first_chunk::<4>().ok_or(Errno::EINVAL)?),
            // The flow label comes first.
            libc::AF_INET6 => {
                Ipv6Addr::from(*rest.get(4..).and_then(<[u8]>::first_chunk::<16>).ok_or(Errno::EINVAL)?)
                    .to_canonical()
            }
            _ => return Err(Errno::EAFNOSUPPORT.into()),
        };
        Ok(Some(SocketAddr::new(ip, u16::from_be_bytes([*port_high, *port_low]))))
    }

    /// Writes `value` to `address`, unless that is null. The size of the buffer is at `length_address`, which gets the size of the value.
    pub(super) fn write_address(
        &self,
        address: u64,
        length_address: u64,
        family: Family,
        value: SocketAddr,
    ) -> Result<(), Errno> {
        if address == 0 {
            return Ok(());
        }
        let header = |family: i32| [(family as u16).to_ne_bytes(), value.port().to_be_bytes()].concat();
        let v6 = |ip: Ipv6Addr| [&header(libc::AF_INET6)[..], &[0; 4], &ip.octets(), &[0; 4]].concat();
        let v4 = |ip: Ipv4Addr| [&header(libc::AF_INET)[..], &ip.octets(), &[0; 8]].concat();
        let bytes = match (family, value.ip()) {
            (Family::V4, IpAddr::V4(ip)) => v4(ip),
            (Family::V6, IpAddr::V4(ip)) => v6(ip.to_ipv6_mapped()),
            (_, IpAddr::V6(ip)) => v6(ip),
        };
        let room = self.thread.tracee.read_u32(length_address)? as usize;
        self.thread.tracee.write(address, &bytes[..room.min(bytes.len())])?;
        self.thread.tracee.write(length_address, &(bytes.len() as u32).to_ne_bytes())
    }
}
