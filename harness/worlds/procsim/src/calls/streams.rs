//! Reads and writes. The kernel gets such a call only when it will not block.

use std::rc::Rc;

use nix::errno::Errno;
use rustix::event::PollFlags;
use rustix::fs::OFlags;
use rustix::io::ioctl_fionread;
use rustix::net::sockopt::{Timeout, socket_timeout, socket_type};
use rustix::net::{RecvFlags, SocketType, recv};
use syscalls::Sysno;

use super::Handled;
use super::files::explicit_offset;
use crate::buffered::Operation;
use crate::descriptor::{Descriptor, Kind};
use crate::error::StepError;
use crate::host::{AfterStop, Event, Outcome, Step, Wait};
use crate::net::{Phase, SocketRef};
use crate::sys;
use crate::time::Time;
use crate::tracee::Call;
use crate::vdso::SCRATCH_ADDRESS;

/// A pipe or a socket that is ready for writing takes this much without blocking.
const WRITE_BYTES_SAFE: usize = libc::PIPE_BUF;

/// The offsets of the buffers and of their number in a `msghdr`.
const MESSAGE_BUFFERS: u64 = 16;

/// A range of a program's memory.
#[derive(Debug, Clone, Copy)]
pub(super) struct Buffer {
    pub(super) address: u64,
    pub(super) length: usize,
}

impl Step<'_> {
    pub(super) fn read(&mut self, call: Call) -> Handled {
        let descriptor = self.descriptor(call.int(0))?;
        match &descriptor.kind {
            Kind::File => return self.read_file(call, &descriptor),
            Kind::Random => {
                let first = self.buffers(call)?.first().copied();
                return first.map_or(super::SUCCESS, |buffer| self.give_random_bytes(buffer));
            }
            _ if explicit_offset(call).is_some() => return Ok(Outcome::Pass),
            Kind::Internet(socket) if socket.is_udp() => {
                return self.receive_datagrams(call, &descriptor, socket);
            }
            Kind::Internet(socket) => {
                refuse_urgent_data(call)?;
                self.host.network.note_read();
                match socket.phase() {
                    _ if message_flags(call) & libc::MSG_ERRQUEUE != 0 => return Err(Errno::EAGAIN.into()),
                    Phase::Unconnected | Phase::Listening => return Err(Errno::ENOTCONN.into()),
                    // What arrived before the error is read first.
                    Phase::Closed(Some(error)) if ioctl_fionread(&descriptor.file)? == 0 => {
                        let read = self.thread.progress.bytes_transferred;
                        if error == Errno::EPIPE || 0 < read {
                            return Ok(Outcome::Return(read as i64));
                        }
                        socket.take_error(&descriptor.file);
                        return Err(error.into());
                    }
                    Phase::Connecting | Phase::Connected | Phase::Closed(_) => {}
                }
                if message_flags(call) & libc::MSG_TRUNC != 0 {
                    return self.discard_input(call, &descriptor);
                }
            }
            Kind::Signals { signals, .. } => return self.read_signalfd(call, &descriptor, signals.get()),
            Kind::Timer { .. } if total_length(&self.buffers(call)?) < size_of::<u64>() => {
                return Err(Errno::EINVAL.into());
            }
            Kind::Timer { id, .. } => self.report_cancellation(*id, &descriptor)?,
            Kind::Pipe | Kind::Socket | Kind::Anonymous => {}
        }
        self.buffer_connection(call.int(0))?;
        if !self.may_block(call, &descriptor)? {
            self.buffer_if_nonblocking(call, &descriptor, Operation::Read)?;
            return Ok(Outcome::Pass);
        }
        if call.kind() == Some(Sysno::recvmmsg) {
            return Err(StepError::unsupported("a blocking recvmmsg on a stream"));
        }
        let flags = message_flags(call);
        let waits_for_all = flags & libc::MSG_WAITALL != 0 && is_stream(&descriptor)?;
        if waits_for_all && flags & libc::MSG_PEEK == 0 {
            return self.read_in_parts(call, descriptor);
        }
        // A read of no bytes returns at once, and so does one from the wrong end of a pipe.
        let is_empty = call.kind() == Some(Sysno::read) && call.args[2] == 0;
        let is_write_only = descriptor.flags(self.host.flags_version)? & OFlags::ACCMODE == OFlags::WRONLY;
        if !is_empty && !is_write_only && !self.is_ready(&descriptor, PollFlags::IN)? {
            return self.wait_for_descriptor(descriptor, PollFlags::IN);
        }
        if waits_for_all
            && !descriptor.is_ready(PollFlags::RDHUP)?
            && (ioctl_fionread(&descriptor.file)? as usize) < total_length(&self.buffers(call)?)
        {
            return Err(StepError::unsupported("a read that has to wait with both MSG_WAITALL and MSG_PEEK"));
        }
        Ok(Outcome::Pass)
    }

    /// With `MSG_TRUNC`, TCP does not touch the buffer (tcp(7)).
    fn discard_input(&mut self, call: Call, descriptor: &Rc<Descriptor>) -> Handled {
        let flags = RecvFlags::from_bits_retain(message_flags(call) as u32);
        if call.kind() != Some(Sysno::recvfrom) || flags.contains(RecvFlags::WAITALL) {
            return Err(StepError::unsupported(format!("{} with MSG_TRUNC on a stream", call.name())));
        }
        if !descriptor.is_ready(PollFlags::IN)? {
            return self.wait_for_input(call, descriptor);
        }
        let length = call.args[2].min(ioctl_fionread(&descriptor.file)?);
        if 0 < length {
            recv(&descriptor.file, &mut vec![0; length as usize][..], flags)?;
        }
        Ok(Outcome::Return(length as i64))
    }

    /// A read with `MSG_WAITALL` may ask for more than the socket can hold. So it is made without blocking, and continued when there is more.
    fn read_in_parts(&mut self, call: Call, descriptor: Rc<Descriptor>) -> Handled {
        let buffers = self.buffers(call)?;
        loop {
            let read = self.thread.progress.bytes_transferred;
            let Some(rest) = rest_of(&buffers, read) else { return Ok(Outcome::Return(read as i64)) };
            let next = Call::new(Sysno::recvfrom, &[call.args[0], rest.address, rest.length as u64, 0, 0, 0]);
            match descriptor.without_blocking(|| self.execute(if read == 0 { call } else { next }))? {
                Ok(0) => return Ok(Outcome::Return(read as i64)),
                Ok(count) if count < 0 => return Ok(Outcome::Return(count)),
                Ok(count) => self.thread.progress.bytes_transferred += count as usize,
                Err(StepError::Errno(Errno::EAGAIN)) => break,
                Err(StepError::Errno(_)) if 0 < read => return Ok(Outcome::Return(read as i64)),
                Err(error) => return Err(error),
            }
        }
        self.wait_for_next_part(descriptor, PollFlags::IN)
    }

    pub(super) fn write(&mut self, mut call: Call) -> Handled {
        let mut is_changed = false;
        let descriptor = self.descriptor(call.int(0))?;
        if self.host.watched.contains(&descriptor.inode) {
            self.shared.events.push(Event::Wrote { host: self.host.id });
        }
        match &descriptor.kind {
            Kind::File | Kind::Random => return self.write_file(call, &descriptor),
            _ if explicit_offset(call).is_some() => return Ok(Outcome::Pass),
            // It returns before the protocol sees it.
            Kind::Internet(_)
                if call.kind() == Some(Sysno::writev) && total_length(&self.buffers(call)?) == 0 =>
            {
                return super::SUCCESS;
            }
            Kind::Internet(socket) if socket.is_udp() => {
                return self.send_datagrams(call, &descriptor, socket);
            }
            Kind::Internet(socket) => {
                refuse_urgent_data(call)?;
                if let Some(outcome) = self.prepare_to_send(call, &descriptor, socket)? {
                    return Ok(outcome);
                }
                // TCP ignores an address, and a Unix socket refuses it.
                if let Some(other) = self.without_address(call)? {
                    call = other;
                    is_changed = true;
                }
            }
            Kind::Timer { .. } | Kind::Signals { .. } => return Err(Errno::EINVAL.into()),
            Kind::Anonymous => {
                // An event loop that wakes itself.
                if self.host.threads.is_empty() {
                    self.buffer_if_nonblocking(call, &descriptor, Operation::Write)?;
                }
                return Ok(Outcome::Pass);
            }
            Kind::Socket => self.check_destination(call)?,
            Kind::Pipe => {}
        }
        self.buffer_connection(call.int(0))?;
        if !self.may_block(call, &descriptor)? {
            // A write to a pipe may wake a thread at once, which must get its chance to run.
            if matches!(descriptor.kind, Kind::Internet(_)) {
                self.buffer_if_nonblocking(call, &descriptor, Operation::Write)?;
            }
            return if is_changed { self.execute(call).map(Outcome::Return) } else { Ok(Outcome::Pass) };
        }
        if call.kind() == Some(Sysno::sendmmsg) {
            return Err(StepError::unsupported("a blocking sendmmsg on a stream"));
        }
        let buffers = self.buffers(call)?;
        if is_changed || WRITE_BYTES_SAFE < total_length(&buffers) {
            self.write_in_parts(call, descriptor, &buffers)
        } else if self.is_ready(&descriptor, PollFlags::OUT)?
            || descriptor.flags(self.host.flags_version)? & OFlags::ACCMODE == OFlags::RDONLY
        {
            self.buffer_short_writes(call, &descriptor);
            Ok(Outcome::Pass)
        } else if total_length(&buffers) == 0 {
            self.wait_for_descriptor(descriptor, PollFlags::OUT)
        } else {
            // It may have room although `poll` says otherwise.
            self.write_in_parts(call, descriptor, &buffers)
        }
    }

    /// The same send without its address. `None` if it has none.
    fn without_address(&self, call: Call) -> Result<Option<Call>, StepError> {
        match call.kind() {
            Some(Sysno::sendto) if call.args[4] != 0 => Ok(Some(call.with(4, 0).with(5, 0))),
            Some(Sysno::sendmsg) => {
                // A `msghdr` begins with the address and its length.
                let mut header: [u64; size_of::<libc::msghdr>() / 8] =
                    self.thread.tracee.read_words(call.args[1])?;
                if header[0] == 0 {
                    return Ok(None);
                }
                header[..2].fill(0);
                self.thread.tracee.write_words(SCRATCH_ADDRESS, &header)?;
                Ok(Some(call.with(1, SCRATCH_ADDRESS)))
            }
            _ => Ok(None),
        }
    }

    /// What becomes of a write to a TCP socket, unless the kernel can make it.
    pub(super) fn prepare_to_send(
        &mut self,
        call: Call,
        descriptor: &Rc<Descriptor>,
        socket: &SocketRef,
    ) -> Result<Option<Outcome>, StepError> {
        self.end_short_writes(descriptor, socket);
        let written = self.thread.progress.bytes_transferred;
        match socket.phase() {
            // As if `tcp_fastopen` were off.
            _ if message_flags(call) & libc::MSG_FASTOPEN != 0 => Err(Errno::EOPNOTSUPP.into()),
            Phase::Unconnected | Phase::Listening => {
                if message_flags(call) & libc::MSG_NOSIGNAL == 0 {
                    sys::signal_thread(self.process().pid, self.thread.tracee.tid(), libc::SIGPIPE)?;
                }
                Err(Errno::EPIPE.into())
            }
            Phase::Connecting => {
                if !self.may_block(call, descriptor)? {
                    return Err(Errno::EAGAIN.into());
                }
                self.wait_for_next_part(Rc::clone(descriptor), PollFlags::OUT).map(Some)
            }
            Phase::Closed(Some(_)) if 0 < written => Ok(Some(Outcome::Return(written as i64))),
            Phase::Closed(Some(error)) => {
                socket.take_error(&descriptor.file);
                // With that error the kernel also raises the signal.
                if error == Errno::EPIPE { Ok(None) } else { Err(error.into()) }
            }
            Phase::Connected | Phase::Closed(None) => {
                self.host.network.note_write();
                Ok(None)
            }
        }
    }

    fn buffer_if_nonblocking(
        &mut self,
        call: Call,
        descriptor: &Descriptor,
        operation: Operation,
    ) -> Result<(), StepError> {
        let is_settled = match &descriptor.kind {
            Kind::Internet(socket) => socket.phase() == Phase::Connected,
            _ => true,
        };
        if is_settled && descriptor.flags(self.host.flags_version)?.contains(OFlags::NONBLOCK) {
            self.buffer_from_now(call.int(0), operation);
        }
        Ok(())
    }

    /// A blocking write returns only when all is written. So it is made without blocking, and continued when there is room.
    fn write_in_parts(&mut self, call: Call, descriptor: Rc<Descriptor>, buffers: &[Buffer]) -> Handled {
        loop {
            let written = self.thread.progress.bytes_transferred;
            let Some(rest) = rest_of(buffers, written) else { return Ok(Outcome::Return(written as i64)) };
            self.host.network.note_write();
            let flags = message_flags(call) as u64;
            let part = match descriptor.kind {
                _ if written == 0 => call,
                Kind::Pipe => Call::new(Sysno::write, &[call.args[0], rest.address, rest.length as u64]),
                _ => Call::new(Sysno::sendto, &[call.args[0], rest.address, rest.length as u64, flags]),
            };
            match descriptor.without_blocking(|| self.execute(part))? {
                Ok(count) if count < 0 => return Ok(Outcome::Return(count)),
                Ok(count) => self.thread.progress.bytes_transferred += count as usize,
                Err(StepError::Errno(Errno::EAGAIN)) => break,
                Err(StepError::Errno(_)) if 0 < written => return Ok(Outcome::Return(written as i64)),
                Err(error) => return Err(error),
            }
        }
        self.wait_for_next_part(descriptor, PollFlags::OUT)
    }

    /// A timeout, a signal or a stop of the process ends the call with the bytes that it has transferred so far.
    pub(super) fn wait_for_next_part(&mut self, descriptor: Rc<Descriptor>, events: PollFlags) -> Handled {
        let deadline = self.socket_deadline(&descriptor, events)?;
        let is_over = deadline <= self.host.now;
        let wait = Wait { deadline, descriptors: vec![(descriptor, events)] };
        let transferred = self.thread.progress.bytes_transferred;
        match transferred {
            0 if is_over => Err(Errno::EAGAIN.into()),
            0 => self.wait_for_socket(wait),
            _ if is_over || self.is_interrupted(None)? => Ok(Outcome::Return(transferred as i64)),
            _ => {
                self.thread.progress.after_stop = AfterStop::Ends;
                Ok(Outcome::Wait(wait))
            }
        }
    }

    pub(super) fn may_block(&self, call: Call, descriptor: &Descriptor) -> Result<bool, StepError> {
        let is_nonblocking = descriptor.flags(self.host.flags_version)?.contains(OFlags::NONBLOCK);
        Ok(!is_nonblocking && message_flags(call) & libc::MSG_DONTWAIT == 0)
    }

    /// Waits until a descriptor is ready, or its timeout has passed.
    pub(super) fn wait_for_descriptor(&mut self, descriptor: Rc<Descriptor>, events: PollFlags) -> Handled {
        let deadline = self.socket_deadline(&descriptor, events)?;
        if deadline <= self.host.now {
            return Err(Errno::EAGAIN.into());
        }
        self.wait_for_socket(Wait { deadline, descriptors: vec![(descriptor, events)] })
    }

    /// A call with a timeout is never restarted after a signal (signal(7)).
    pub(super) fn wait_for_socket(&mut self, wait: Wait) -> Handled {
        if wait.deadline != Time::NEVER && self.is_interrupted(None)? {
            return Err(Errno::EINTR.into());
        }
        let progress = &mut self.thread.progress;
        let has_begun = progress.bytes_transferred > 0 || progress.datagrams_received > 0;
        progress.after_stop =
            if wait.deadline == Time::NEVER || has_begun { AfterStop::Continues } else { AfterStop::Ends };
        self.wait_for_restart(wait)
    }

    pub(super) fn socket_deadline(
        &mut self,
        descriptor: &Descriptor,
        events: PollFlags,
    ) -> Result<Time, StepError> {
        if !matches!(descriptor.kind, Kind::Socket | Kind::Internet(_)) {
            return Ok(Time::NEVER);
        }
        let direction = if events == PollFlags::IN { Timeout::Recv } else { Timeout::Send };
        self.deadline(|step| Ok(step.after(socket_timeout(&descriptor.file, direction)?)))
    }

    /// The memory that a read or a write transfers. Of several messages, that of the first.
    pub(super) fn buffers(&self, call: Call) -> Result<Vec<Buffer>, StepError> {
        use Sysno::{
            preadv, preadv2, pwritev, pwritev2, readv, recvmmsg, recvmsg, sendmmsg, sendmsg, writev,
        };
        let [list, count] = match call.kind() {
            Some(readv | writev | preadv | pwritev | preadv2 | pwritev2) => {
                [call.args[1], call.args[2] as u32 as u64]
            }
            Some(recvmsg | sendmsg | recvmmsg | sendmmsg) => {
                self.thread.tracee.read_words(call.args[1].wrapping_add(MESSAGE_BUFFERS))?
            }
            _ => return Ok(vec![Buffer { address: call.args[1], length: call.args[2] as usize }]),
        };
        if (libc::UIO_MAXIOV as u64) < count {
            return Err(Errno::EINVAL.into());
        }
        let bytes = self.thread.tracee.read(list, size_of::<libc::iovec>() * count as usize)?;
        let buffer = |[address, length]: &[[u8; 8]; 2]| Buffer {
            address: u64::from_ne_bytes(*address),
            length: usize::from_ne_bytes(*length),
        };
        Ok(bytes.as_chunks().0.as_chunks().0.iter().map(buffer).collect())
    }
}

fn refuse_urgent_data(call: Call) -> Result<(), StepError> {
    if message_flags(call) & libc::MSG_OOB != 0 {
        return Err(StepError::unsupported(format!("{} with MSG_OOB", call.name())));
    }
    Ok(())
}

fn is_stream(descriptor: &Descriptor) -> Result<bool, StepError> {
    let is_socket = matches!(descriptor.kind, Kind::Internet(_) | Kind::Socket);
    Ok(is_socket && socket_type(&descriptor.file)? == SocketType::STREAM)
}

pub(super) fn message_flags(call: Call) -> i32 {
    match call.kind() {
        Some(Sysno::recvfrom | Sysno::sendto | Sysno::recvmmsg | Sysno::sendmmsg) => call.int(3),
        Some(Sysno::recvmsg | Sysno::sendmsg) => call.int(2),
        _ => 0,
    }
}

pub(super) fn total_length(buffers: &[Buffer]) -> usize {
    buffers.iter().fold(0, |total, buffer| total.saturating_add(buffer.length))
}

/// The first bytes of `buffers` after the first `done`, up to the end of a buffer.
fn rest_of(buffers: &[Buffer], mut done: usize) -> Option<Buffer> {
    for buffer in buffers {
        if done < buffer.length {
            return Some(Buffer {
                address: buffer.address.wrapping_add(done as u64),
                length: buffer.length - done,
            });
        }
        done -= buffer.length;
    }
    None
}
