//! Sends and receives UDP datagrams, by copying them out of and into the program's memory.

use std::rc::Rc;

use nix::errno::Errno;
use syscalls::Sysno;

use super::Handled;
use super::ancillary::{self, Received};
use super::streams::{message_flags, total_length};
use crate::descriptor::Descriptor;
use crate::host::{Outcome, Step};
use crate::net::SocketRef;
use crate::tracee::Call;

const DATAGRAM_BYTES_MAX: usize = 65_507;
const CONTROL_BYTES_MAX: u64 = 20 << 10;

// Offsets in a `msghdr`, and of the length that follows it in an `mmsghdr`.
const NAME_LENGTH: u64 = 8;
const CONTROL: u64 = 32;
const CONTROL_LENGTH: u64 = 40;
const TRANSFERRED: u64 = 56;

impl Step<'_> {
    pub(super) fn send_datagram(
        &mut self,
        call: Call,
        descriptor: &Descriptor,
        socket: &SocketRef,
    ) -> Handled {
        if let Some(error) = socket.take_error(&descriptor.file) {
            return Err(error.into());
        }
        let [name, name_length] = match call.kind() {
            Some(Sysno::sendto) => [call.args[4], call.args[5]],
            Some(Sysno::sendmsg | Sysno::sendmmsg) => self.thread.tracee.read_words(call.args[1])?,
            _ => [0, 0],
        };
        let destination = if name == 0 { None } else { self.read_address(name, name_length)? };
        let buffers = self.buffers(call)?;
        let length = total_length(&buffers);
        if DATAGRAM_BYTES_MAX < length {
            return Err(Errno::EMSGSIZE.into());
        }
        let mut bytes = Vec::with_capacity(length);
        for buffer in buffers {
            bytes.extend(self.thread.tracee.read(buffer.address, buffer.length)?);
        }
        let mut header = socket.header();
        if matches!(call.kind(), Some(Sysno::sendmsg | Sysno::sendmmsg)) {
            let [control, length] = self.thread.tracee.read_words(call.args[1] + CONTROL)?;
            if CONTROL_BYTES_MAX < length {
                return Err(Errno::ENOBUFS.into());
            }
            ancillary::apply(&self.thread.tracee.read(control, length as usize)?, &mut header)?;
        }
        self.host.network.send_datagram(socket, destination, header, bytes)?;
        self.transferred(call, length)
    }

    pub(super) fn receive_datagram(
        &mut self,
        call: Call,
        descriptor: &Rc<Descriptor>,
        socket: &SocketRef,
    ) -> Handled {
        let datagram = match socket.next_datagram(&descriptor.file)? {
            Some(datagram) => datagram,
            None if socket.is_closed() => return super::SUCCESS,
            None => return self.wait_for_input(call, descriptor),
        };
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
        self.transferred(call, datagram.bytes.len() - unreported)
    }

    /// The result of a call that has transferred one datagram.
    fn transferred(&self, call: Call, length: usize) -> Handled {
        if matches!(call.kind(), Some(Sysno::sendmmsg | Sysno::recvmmsg)) {
            self.thread.tracee.write(call.args[1] + TRANSFERRED, &(length as u32).to_ne_bytes())?;
            return Ok(Outcome::Return(1));
        }
        Ok(Outcome::Return(length as i64))
    }
}
