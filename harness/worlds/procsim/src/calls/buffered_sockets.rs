//! The calls on TCP connections that are made without a stop.
//!
//! A short write to a blocking socket cannot block if the socket's buffer was nearly empty at the last stop. The stack empties it after
//! every step, as long as the peer's window is open. So short writes end when the window narrows, and before any other write.

use rustix::fs::OFlags;
use syscalls::Sysno;

use super::socket_addresses::encode_address;
use crate::buffered::extended::NewConnection;
use crate::buffered::{Operation, SHORT_WRITE_BYTES_MAX};
use crate::descriptor::{Descriptor, Kind};
use crate::error::StepError;
use crate::host::Step;
use crate::net::{Phase, SocketOption, SocketRef};
use crate::tracee::Call;

impl Step<'_> {
    /// If this descriptor is a connection, buffers all calls on it that cannot block.
    pub(super) fn buffer_connection(&mut self, number: i32) -> Result<(), StepError> {
        let descriptor = self.descriptor(number)?;
        let is_connected =
            matches!(&descriptor.kind, Kind::Internet(socket) if socket.phase() == Phase::Connected);
        if !is_connected {
            return Ok(());
        }
        self.buffer_from_now(number, Operation::Options);
        if descriptor.flags(self.host.flags_version)?.contains(OFlags::NONBLOCK) {
            self.buffer_from_now(number, Operation::Read);
            self.buffer_from_now(number, Operation::Write);
        }
        Ok(())
    }

    /// After a call that may have shown the thread that `socket`, its descriptor `number`, is connected.
    pub(super) fn buffer_new_connection(&mut self, number: i32, socket: &SocketRef) -> Result<(), StepError> {
        if socket.is_udp() || socket.phase() != Phase::Connected {
            return Ok(());
        }
        self.buffer_connection(number)?;
        let Some(peer) = socket.peer() else { return Ok(()) };
        let [local, peer] = [socket.local(), peer].map(|address| encode_address(socket.family(), address));
        if local.len() == peer.len() {
            self.new_connection = Some(NewConnection { descriptor: number, local, peer });
        }
        Ok(())
    }

    /// `call` is a write that is passed to the kernel, because its descriptor has room.
    pub(super) fn buffer_short_writes(&mut self, call: Call, descriptor: &Descriptor) {
        let is_short = matches!(call.kind(), Some(Sysno::write | Sysno::sendto))
            && call.args[2] <= SHORT_WRITE_BYTES_MAX;
        if let Kind::Internet(socket) = &descriptor.kind
            && is_short
            && socket.has_wide_window()
        {
            socket.note_short_writes();
            self.buffer_from_now(call.int(0), Operation::ShortWrite);
        }
    }

    pub(super) fn end_short_writes(&mut self, descriptor: &Descriptor, socket: &SocketRef) {
        let had_short_writes = socket.take_short_writes();
        if had_short_writes {
            self.host.revoke(descriptor.inode, &[Operation::ShortWrite]);
        }
    }

    pub(crate) fn note_buffered_write(&mut self, number: i32) {
        self.host.network.note_write();
        if let Some(descriptor) = self.process().descriptors.get(&number).cloned()
            && let Kind::Internet(socket) = &descriptor.kind
            && !socket.has_wide_window()
        {
            self.end_short_writes(&descriptor, socket);
        }
    }

    /// `argument` begins with the value of the option.
    pub(crate) fn set_buffered_option(&mut self, call: Call, argument: &[u8]) -> Result<(), StepError> {
        let option = SocketOption { level: call.int(1), name: call.int(2) };
        if let Some(descriptor) = self.process().descriptors.get(&call.int(0))
            && let Kind::Internet(socket) = &descriptor.kind
            && let Some(value) = option.normalize(argument)?
        {
            socket.set_option(option, value.to_ne_bytes().to_vec());
        }
        Ok(())
    }
}
