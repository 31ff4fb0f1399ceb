//! Sends and receives UDP datagrams, by copying them out of and into the program's memory.

use std::rc::Rc;
use std::time::Duration;

use nix::errno::Errno;
use rustix::event::PollFlags;
use syscalls::Sysno;

use super::ancillary::{self, Received, Sending};
use super::socket_addresses::Use;
use super::streams::{message_flags, total_length};
use super::time::Unit;
use super::{Handled, SUCCESS};
use crate::clock::ClockKind;
use crate::descriptor::Descriptor;
use crate::error::StepError;
use crate::host::{Outcome, Step};
use crate::net::SocketRef;
use crate::tracee::Call;

const V4_BYTES_MAX: usize = 65_507;
const V6_BYTES_MAX: usize = 65_527;
const CONTROL_BYTES_MAX: u64 = 20 << 10;

/// Kernels differ in whether they send more datagrams for one call.
const SEGMENTS_MAX: usize = 64;

// Offsets in a `msghdr`, and of the length that follows it in an `mmsghdr`.
const NAME_LENGTH: u64 = 8;
const CONTROL: u64 = 32;
const CONTROL_LENGTH: u64 = 40;
const TRANSFERRED: u64 = 56;

impl Step<'_> {
    pub(super) fn send_datagrams(
        &mut self,
        call: Call,
        descriptor: &Descriptor,
        socket: &SocketRef,
    ) -> Handled {
        if message_flags(call) & libc::MSG_MORE != 0 {
            return Err(StepError::unsupported(format!("{} with MSG_MORE on a UDP socket", call.name())));
        }
        if call.kind() != Some(Sysno::sendmmsg) {
            return Ok(Outcome::Return(self.send_datagram(call, descriptor, socket)?.into()));
        }
        for index in 0..message_count(call) {
            let message = nth_message(call, index);
            match self.send_datagram(message, descriptor, socket) {
                Err(StepError::Errno(_)) if 0 < index => return Ok(Outcome::Return(index as i64)),
                length => self.thread.tracee.write(message.args[1] + TRANSFERRED, &length?.to_ne_bytes())?,
            }
        }
        Ok(Outcome::Return(message_count(call) as i64))
    }

    pub(super) fn receive_datagrams(
        &mut self,
        call: Call,
        descriptor: &Rc<Descriptor>,
        socket: &SocketRef,
    ) -> Handled {
        if message_flags(call) & libc::MSG_ERRQUEUE != 0 {
            return Err(if socket.has_queued_error() {
                StepError::unsupported(format!("{} with MSG_ERRQUEUE", call.name()))
            } else {
                Errno::EAGAIN.into()
            });
        }
        if call.kind() == Some(Sysno::recvmmsg) {
            return self.receive_several(call, descriptor, socket);
        }
        match self.receive_datagram(call, descriptor, socket)? {
            Some(length) => Ok(Outcome::Return(length.into())),
            None => self.wait_for_datagram(call, descriptor),
        }
    }

    /// `recvmmsg`. Linux looks at its timeout only after each datagram.
    fn receive_several(&mut self, call: Call, descriptor: &Rc<Descriptor>, socket: &SocketRef) -> Handled {
        let timeout = self.read_time(call.args[4], Unit::Nanoseconds)?;
        let expires = self.follow_deadline(|step| {
            Ok(step.readings().after(ClockKind::Monotonic, timeout.unwrap_or(Duration::MAX)))
        })?;
        for index in self.thread.progress.datagrams_received..message_count(call) {
            let so_far = Ok(Outcome::Return(index as i64));
            // The next call reports the error.
            if 0 < index && socket.has_error() {
                return so_far;
            }
            let message = nth_message(call, index);
            let Some(length) = self.receive_datagram(message, descriptor, socket)? else {
                return match self.wait_for_datagram(call, descriptor) {
                    Ok(Outcome::Wait(_)) if 0 < index && call.int(3) & libc::MSG_WAITFORONE != 0 => so_far,
                    Ok(Outcome::Return(_)) | Err(StepError::Errno(_)) if 0 < index => so_far,
                    handled => handled,
                };
            };
            self.thread.tracee.write(message.args[1] + TRANSFERRED, &length.to_ne_bytes())?;
            self.thread.progress.datagrams_received += 1;
            self.write_time(call.args[4], self.time_until(expires), Unit::Nanoseconds)?;
            if expires <= self.host.now {
                break;
            }
        }
        Ok(Outcome::Return(self.thread.progress.datagrams_received as i64))
    }

    fn wait_for_datagram(&mut self, call: Call, descriptor: &Rc<Descriptor>) -> Handled {
        let is_shut_down = self.may_block(call, descriptor)? && descriptor.is_ready(PollFlags::RDHUP)?;
        if is_shut_down { SUCCESS } else { self.wait_for_input(call, descriptor) }
    }

    /// Returns its length.
    fn send_datagram(
        &mut self,
        call: Call,
        descriptor: &Descriptor,
        socket: &SocketRef,
    ) -> Result<u32, StepError> {
        if socket.is_shut_down_for_writing()? {
            return Err(Errno::EPIPE.into());
        }
        if let Some(error) = socket.take_error(&descriptor.file) {
            return Err(error.into());
        }
        let [name, name_length] = match call.kind() {
            Some(Sysno::sendto) => [call.args[4], call.args[5]],
            Some(Sysno::sendmsg | Sysno::sendmmsg) => self.thread.tracee.read_words(call.args[1])?,
            _ => [0, 0],
        };
        let destination =
            if name == 0 { None } else { self.read_address(socket, Use::Peer, name, name_length)? };
        let buffers = self.buffers(call)?;
        let length = total_length(&buffers);
        let is_v6 = destination.or(socket.peer()).is_some_and(|address| address.is_ipv6());
        let length_max = if is_v6 { V6_BYTES_MAX } else { V4_BYTES_MAX };
        if length_max < length {
            return Err(Errno::EMSGSIZE.into());
        }
        let mut bytes = Vec::with_capacity(length);
        for buffer in buffers {
            bytes.extend(self.thread.tracee.read(buffer.address, buffer.length)?);
        }
        let mut sending = Sending { header: socket.header(), segment_bytes: None };
        if matches!(call.kind(), Some(Sysno::sendmsg | Sysno::sendmmsg)) {
            let [control, length] = self.thread.tracee.read_words(call.args[1] + CONTROL)?;
            if CONTROL_BYTES_MAX < length {
                return Err(Errno::ENOBUFS.into());
            }
            ancillary::apply(&self.thread.tracee.read(control, length as usize)?, &mut sending)?;
        }
        let Sending { header, segment_bytes } = sending;
        match segment_bytes.map(|bytes| usize::from(bytes.get())) {
            Some(segment) if SEGMENTS_MAX * segment < length => {
                return Err(StepError::unsupported(format!("UDP_SEGMENT with over {SEGMENTS_MAX} segments")));
            }
            Some(segment) if segment < length => {
                for part in bytes.chunks(segment) {
                    self.host.network.send_datagram(socket, destination, header, part.to_vec())?;
                }
            }
            Some(_) | None => self.host.network.send_datagram(socket, destination, header, bytes)?,
        }
        Ok(length as u32)
    }

    /// Returns its length, if one has arrived.
    fn receive_datagram(
        &self,
        call: Call,
        descriptor: &Descriptor,
        socket: &SocketRef,
    ) -> Result<Option<u32>, StepError> {
        let Some(datagram) = socket.next_datagram(&descriptor.file)? else { return Ok(None) };
        let flags = message_flags(call);
        if flags & libc::MSG_PEEK == 0 {
            socket.remove_next(&descriptor.file);
        }
        let mut rest = &datagram.bytes[..];
        for buffer in self.buffers(call)? {
            let (part, after) = rest.split_at(buffer.length.min(rest.len()));
            self.thread.tracee.write(buffer.address, part)?;
            rest = after;
        }
        match call.kind() {
            Some(Sysno::recvfrom) => {
                self.write_address(call.args[4], call.args[5], socket.family(), datagram.source)?
            }
            Some(Sysno::recvmsg | Sysno::recvmmsg) => {
                let header = call.args[1];
                let [name] = self.thread.tracee.read_words(header)?;
                self.write_address(name, header + NAME_LENGTH, socket.family(), datagram.source)?;
                let [control, room] = self.thread.tracee.read_words(header + CONTROL)?;
                let room = if control == 0 { 0 } else { room as usize };
                let messages = Received::of(socket, datagram.header, datagram.destination.ip(), room);
                self.thread.tracee.write(control, &messages.bytes)?;
                let mut flags = if rest.is_empty() { 0 } else { libc::MSG_TRUNC };
                if messages.is_truncated {
                    flags |= libc::MSG_CTRUNC;
                }
                // The flags follow the length.
                self.thread.tracee.write(
                    header + CONTROL_LENGTH,
                    &[&messages.bytes.len().to_ne_bytes()[..], &flags.to_ne_bytes()].concat(),
                )?;
            }
            _ => {}
        }
        let unreported = if flags & libc::MSG_TRUNC == 0 { rest.len() } else { 0 };
        Ok(Some((datagram.bytes.len() - unreported) as u32))
    }
}

/// That of `sendmmsg` or `recvmmsg`.
fn message_count(call: Call) -> usize {
    (call.args[2] as u32 as usize).min(libc::UIO_MAXIOV as usize)
}

/// The same call from one of its messages on.
const fn nth_message(call: Call, index: usize) -> Call {
    call.with(1, call.args[1].wrapping_add((index * size_of::<libc::mmsghdr>()) as u64))
}
