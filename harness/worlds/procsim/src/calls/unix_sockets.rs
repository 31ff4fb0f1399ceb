//! Unix sockets. The kernel provides them. Abstract names stay within the host's network namespace, but a path could lead to a program
//! outside the simulation.

use nix::errno::Errno;
use syscalls::Sysno;

use super::Handled;
use super::directories::{Name, Symlinks};
use crate::descriptor::Descriptor;
use crate::error::StepError;
use crate::host::{Outcome, Step};
use crate::root_inodes::SHARED_DEVICE;
use crate::tracee::Call;
use crate::vdso::SCRATCH_ADDRESS;

/// Where the result of `stat` goes, after a path.
const STAT_ADDRESS: u64 = SCRATCH_ADDRESS + 128;

impl Step<'_> {
    /// For a descriptor that is not a TCP or UDP socket.
    pub(super) fn use_other_socket(&mut self, call: Call, descriptor: &Descriptor) -> Handled {
        match call.kind() {
            Some(Sysno::bind) => {
                // It creates a file.
                self.host.disk.iter_mut().for_each(crate::disk::Disk::note_activity);
                Ok(Outcome::Pass)
            }
            Some(Sysno::connect) => {
                self.check_path(call.args[1], call.args[2])?;
                if !self.may_block(call, descriptor)? {
                    return self.execute(call).map(Outcome::Return);
                }
                // It would block while the listener's queue is full.
                descriptor.without_blocking(|| self.retry(call, crate::time::Time::NEVER))?
            }
            _ => Ok(Outcome::Pass),
        }
    }

    /// Refuses a datagram for a socket of the machine.
    pub(super) fn check_destination(&mut self, call: Call) -> Result<(), StepError> {
        let (message, count) = match call.kind() {
            Some(Sysno::sendto) => return self.check_path(call.args[4], call.args[5]),
            Some(Sysno::sendmsg) => (call.args[1], 1),
            Some(Sysno::sendmmsg) => (call.args[1], call.int(2).clamp(0, libc::UIO_MAXIOV) as usize),
            _ => return Ok(()),
        };
        for header in (message..).step_by(size_of::<libc::mmsghdr>()).take(count) {
            let [name, length] = self.thread.tracee.read_words(header)?;
            self.check_path(name, length)?;
        }
        Ok(())
    }

    /// Fails as if nobody listened, if the socket address is the path of a file that is not the host's own.
    fn check_path(&mut self, address: u64, length: u64) -> Result<(), StepError> {
        if address == 0 {
            return Ok(());
        }
        let bytes =
            self.thread.tracee.read(address, (length as u32 as usize).min(size_of::<libc::sockaddr_un>()))?;
        let Some(path @ [1..=u8::MAX, ..]) = bytes.strip_prefix(&(libc::AF_UNIX as u16).to_ne_bytes()) else {
            return Ok(());
        };
        self.thread.tracee.write(SCRATCH_ADDRESS, &[path, &[0]].concat())?;
        self.execute(Call::new(Sysno::stat, &[SCRATCH_ADDRESS, STAT_ADDRESS]))?;
        let [device] = self.thread.tracee.read_words(STAT_ADDRESS)?;
        let device = if self.is_in_root() {
            let found = self.look_up(Name::in_working_directory(SCRATCH_ADDRESS), Symlinks::Follow)?;
            found.map_or(device, |stat| stat.st_dev)
        } else {
            device
        };
        if device == SHARED_DEVICE {
            return Err(StepError::unsupported("a Unix socket in a shared volume"));
        }
        if self.host.devices.is_storage(device) { Ok(()) } else { Err(Errno::ECONNREFUSED.into()) }
    }
}
