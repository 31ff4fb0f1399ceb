//! `getsockopt` and `setsockopt` on TCP and UDP sockets.
//!
//! The simulation keeps the values. For all but the frequent options, a real socket that is never connected checks them and gives the
//! defaults.

use libc::{IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use nix::errno::Errno;
use syscalls::Sysno;

use super::{Handled, SUCCESS};
use crate::descriptor::Descriptor;
use crate::error::StepError;
use crate::host::{Outcome, Step};
use crate::net::{Family, Protocol, SocketOption, SocketRef};
use crate::tracee::Call;
use crate::vdso::SCRATCH_ADDRESS;

/// The longest value that is kept.
const VALUE_BYTES_MAX: usize = 256;

/// In the scratch memory, the length of a value comes first.
const VALUE_ADDRESS: u64 = SCRATCH_ADDRESS + 8;

impl Step<'_> {
    pub(super) fn get_option(&mut self, call: Call, descriptor: &Descriptor, socket: &SocketRef) -> Handled {
        let option = SocketOption { level: call.int(1), name: call.int(2) };
        let known = match (option.level, option.name) {
            (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => return Ok(Outcome::Pass),
            // As before Linux 4.12. They count the sockets and namespaces of the machine.
            (SOL_SOCKET, libc::SO_COOKIE | libc::SO_NETNS_COOKIE) => return Err(Errno::ENOPROTOOPT.into()),
            (SOL_SOCKET, libc::SO_ERROR) => {
                let error = socket.take_error(&descriptor.file).map_or(0, |errno| errno as i32);
                Some(error.to_ne_bytes().to_vec())
            }
            _ if !has_level(socket, option.level) => None,
            _ => socket.option(option),
        };
        let Some(mut value) = known else {
            let ask = |step: &mut Self, real| step.execute(call.with(0, real)).map(Outcome::Return);
            return self.with_real_socket(socket.family(), socket.protocol(), ask);
        };
        let tracee = &self.thread.tracee;
        value.truncate(length_of(tracee.read_u32(call.args[4])? as i32)?);
        tracee.write(call.args[3], &value)?;
        tracee.write(call.args[4], &(value.len() as u32).to_ne_bytes())?;
        SUCCESS
    }

    pub(super) fn set_option(&mut self, call: Call, socket: &SocketRef) -> Handled {
        let option = SocketOption { level: call.int(1), name: call.int(2) };
        if !has_level(socket, option.level) {
            return Err(Errno::ENOPROTOOPT.into());
        }
        let value = self.thread.tracee.read(call.args[3], length_of(call.int(4))?.min(VALUE_BYTES_MAX))?;
        if matches!((option.level, option.name), (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) {
            // The program's end keeps them, but would report this one as no timeout.
            if value.first_chunk().is_some_and(|seconds| i64::from_ne_bytes(*seconds) < 0) {
                return Err(StepError::unsupported("setsockopt with a negative timeout"));
            }
            return Ok(Outcome::Pass);
        }
        let value = match option.normalize(&value)? {
            Some(number) => Some(number.to_ne_bytes().to_vec()),
            None => self.with_real_socket(socket.family(), socket.protocol(), |step, real| {
                step.set_and_read_back(call.with(0, real))
            })?,
        };
        if let Some(value) = value {
            socket.set_option(option, value);
        }
        SUCCESS
    }

    /// Runs `work` with the number of a real socket, which the thread has only for that time.
    pub(super) fn with_real_socket<T>(
        &mut self,
        family: Family,
        protocol: Protocol,
        work: impl FnOnce(&mut Self, u64) -> Result<T, StepError>,
    ) -> Result<T, StepError> {
        let real = self
            .execute(Call::new(Sysno::socket, &[family.number() as u64, protocol.socket_type() as u64]))?
            as u64;
        let result = work(self, real);
        self.execute(Call::new(Sysno::close, &[real]))?;
        result
    }

    /// `None` if the option can only be set.
    fn set_and_read_back(&mut self, setsockopt: Call) -> Result<Option<Vec<u8>>, StepError> {
        self.execute(setsockopt)?;
        self.thread.tracee.write_words(SCRATCH_ADDRESS, &[VALUE_BYTES_MAX as u64])?;
        let [socket, level, name, ..] = setsockopt.args;
        match self
            .execute(Call::new(Sysno::getsockopt, &[socket, level, name, VALUE_ADDRESS, SCRATCH_ADDRESS]))
        {
            Err(StepError::Errno(_)) => return Ok(None),
            result => result?,
        };
        let length = VALUE_BYTES_MAX.min(self.host.vdso.scratch() as usize);
        Ok(Some(self.thread.tracee.read(VALUE_ADDRESS, length)?))
    }
}

fn has_level(socket: &SocketRef, level: i32) -> bool {
    match level {
        IPPROTO_TCP => socket.protocol() == Protocol::Tcp,
        IPPROTO_IPV6 => socket.family() == Family::V6,
        _ => true,
    }
}

fn length_of(argument: i32) -> Result<usize, Errno> {
    argument.try_into().map_err(|_| Errno::EINVAL)
}
