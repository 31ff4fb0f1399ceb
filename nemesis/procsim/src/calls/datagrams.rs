//! Sends and receives UDP datagrams, by copying them out of and into the program's memory.

use std::rc::Rc;

use nix::errno::Errno;
use syscalls::Sysno;

use super::Handled;
use super::streams::{message_flags, total_length};
use crate::descriptor::Descriptor;
use crate::host::{Outcome, Step};
use crate::net::SocketRef;
use crate::tracee::Call;

const DATAGRAM_BYTES_MAX: usize = 65_507;

// Offsets in a `msghdr`, and of the length that follows it in an `mmsghdr`.
const NAME_LENGTH: u64 = 8;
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
        self.host.network.send_datagram(socket, destination, bytes)?;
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
                // No control messages, and then the flags.
                let truncated = if rest.is_empty() { 0 } else { libc::MSG_TRUNC };
                self.thread
                    .tracee
                    .write(header + CONTROL_LENGTH, &[&[0; 8][..], &truncated.to_ne_bytes()].concat())?;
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
