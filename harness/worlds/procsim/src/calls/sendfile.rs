//! `sendfile`. The kernel copies the bytes, and the simulation treats that as a write.

use std::rc::Rc;

use nix::errno::Errno;
use rustix::event::PollFlags;
use rustix::fs::{fstat, tell};
use rustix::net::sockopt::set_socket_send_buffer_size;

use super::Handled;
use crate::descriptor::{Descriptor, Kind};
use crate::disk::Change;
use crate::error::StepError;
use crate::host::{Event, Outcome, Step};
use crate::tracee::Call;

/// The kernel doubles it. A message of `sendfile` can be so large that by itself it would keep a smaller buffer from being writable.
const SEND_BUFFER_BYTES: usize = 212_992;

impl Step<'_> {
    pub(super) fn send_file(&mut self, call: Call) -> Handled {
        let output = self.descriptor(call.int(0))?;
        let input = self.descriptor(call.int(1))?;
        let is_udp = matches!(&output.kind, Kind::Internet(socket) if socket.is_udp());
        if !matches!(input.kind, Kind::File) || is_udp {
            // Programs then copy the bytes themselves.
            return Err(Errno::EINVAL.into());
        }
        if self.disk_with(input.inode).is_some_and(|disk| disk.corrupts_reads()) {
            return Err(Errno::EINVAL.into());
        }
        let offset = if call.args[2] == 0 {
            tell(&input.file)?
        } else {
            self.thread.tracee.read_words::<1>(call.args[2])?[0]
        };
        let is_empty = call.args[3] == 0 || fstat(&input.file)?.st_size as u64 <= offset;
        if is_empty && !self.thread.progress.has_waited {
            return Ok(Outcome::Pass);
        }
        if self.host.watched.contains(&output.inode) {
            self.shared.events.push(Event::Wrote { host: self.host.id });
        }
        match &output.kind {
            Kind::File | Kind::Random => return self.send_to_file(call, &output),
            Kind::Internet(socket) => {
                set_socket_send_buffer_size(&output.file, SEND_BUFFER_BYTES)?;
                if let Some(outcome) = self.prepare_to_send(call, &output, socket)? {
                    return Ok(outcome);
                }
            }
            Kind::Pipe | Kind::Socket | Kind::Timer { .. } | Kind::Signals { .. } | Kind::Anonymous => {}
        }
        if self.may_block(call, &output)? { self.send_in_parts(call, output) } else { Ok(Outcome::Pass) }
    }

    fn send_to_file(&mut self, call: Call, output: &Descriptor) -> Handled {
        if let Some(disk) = self.disk_with(output.inode) {
            disk.allow(Change::Growing)?;
        }
        let length = self.execute(call)?;
        self.note_modification(output.inode);
        let is_synchronous = output.flags(self.host.flags_version)?.bits() as i32 & libc::O_DSYNC != 0;
        let now = self.host.now;
        if let Some(disk) = self.disk_with(output.inode) {
            let end = tell(&output.file)?;
            let range = end - length.max(0) as u64..end;
            disk.note_write(output.inode, range.clone(), now)?;
            if is_synchronous {
                disk.sync_range(output.inode, range)?;
            }
        }
        Ok(Outcome::Return(length))
    }

    /// The kernel advances the offset in the input by itself.
    fn send_in_parts(&mut self, call: Call, output: Rc<Descriptor>) -> Handled {
        loop {
            let sent = self.thread.progress.bytes_transferred;
            let rest = call.with(3, call.args[3] - sent as u64);
            self.host.network.note_write();
            match output.without_blocking(|| self.execute(rest))? {
                Ok(0) => return Ok(Outcome::Return(sent as i64)),
                Ok(count) if count < 0 => return Ok(Outcome::Return(count)),
                Ok(count) => self.thread.progress.bytes_transferred += count as usize,
                Err(StepError::Errno(Errno::EAGAIN)) => {
                    return self.wait_for_next_part(output, PollFlags::OUT);
                }
                Err(StepError::Errno(_)) if 0 < sent => return Ok(Outcome::Return(sent as i64)),
                Err(error) => return Err(error),
            }
        }
    }
}
