//! What programs learn about the machine: it has one CPU, 4 GiB of memory, and random bytes that come from the seed.

use std::time::Duration;

use nix::errno::Errno;
use rand::Rng;
use syscalls::Sysno;

use super::streams::Buffer;
use super::time::Unit;
use super::{Handled, SUCCESS};
use crate::buffered::extended::SYSINFO_WORDS;
use crate::clock::ClockKind;
use crate::host::{Outcome, Step};
use crate::namespaces::STORAGE_BYTES;
use crate::procfs::CLOCK_TICK;
use crate::tracee::Call;

pub(super) const MEMORY_BYTES: u64 = 4 << 30;
pub(super) const FREE_MEMORY_BYTES: u64 = 3 << 30;

/// A longer request gets a short read.
const RANDOM_BYTES_MAX: usize = 1 << 20;

const EXT4_MAGIC: u64 = 0xef53;
/// Those of `/proc`, pipes and sockets.
const VIRTUAL_MAGICS: [u64; 3] = [0x9fa0, 0x5049_5045, 0x534f_434b];
const BLOCK_BYTES: u64 = 4096;
const NAME_BYTES_MAX: u64 = 255;

/// The index of the time of day among the words of a `timex`.
const TIMEX_TIME: usize = 9;

impl Step<'_> {
    pub(super) fn getrandom(&mut self, call: Call) -> Handled {
        self.give_random_bytes(Buffer { address: call.args[0], length: call.args[1] as usize })
    }

    pub(super) fn give_random_bytes(&mut self, buffer: Buffer) -> Handled {
        let mut bytes = vec![0; buffer.length.min(RANDOM_BYTES_MAX)];
        self.host.entropy.fill_bytes(&mut bytes);
        self.thread.tracee.write(buffer.address, &bytes)?;
        Ok(Outcome::Return(bytes.len() as i64))
    }

    pub(super) fn describe_machine(&mut self, call: Call) -> Handled {
        let tracee = &self.thread.tracee;
        let uptime = self.clock(ClockKind::Monotonic);
        let cpu_time = self.clock(ClockKind::CpuTime);
        match call.kind() {
            Some(Sysno::sysinfo) => tracee.write_words(call.args[0], &system_information(uptime))?,
            Some(Sysno::getrusage) => {
                let mut usage = [0; size_of::<libc::rusage>() / 8];
                usage[..2].copy_from_slice(&Unit::Microseconds.words(cpu_time));
                tracee.write_words(call.args[1], &usage)?;
            }
            Some(Sysno::times) => {
                let ticks = |time: Duration| (time.as_nanos() / CLOCK_TICK.as_nanos()) as u64;
                if call.args[0] != 0 {
                    tracee.write_words(call.args[0], &[ticks(cpu_time), 0, 0, 0])?;
                }
                return Ok(Outcome::Return(ticks(uptime) as i64));
            }
            Some(Sysno::getcpu) => {
                for address in call.args[..2].iter().filter(|address| **address != 0) {
                    tracee.write(*address, &0_u32.to_ne_bytes())?;
                }
            }
            kind => {
                let address = call.args[usize::from(kind == Some(Sysno::clock_adjtime))];
                if !matches!(tracee.read_u32(address)?, 0 | libc::ADJ_OFFSET_SS_READ) {
                    return Err(Errno::EPERM.into());
                }
                // A synchronised clock without any error.
                let mut timex = [0; size_of::<libc::timex>() / 8];
                timex[TIMEX_TIME..][..2]
                    .copy_from_slice(&Unit::Microseconds.words(self.clock(ClockKind::TimeOfDay)));
                tracee.write_words(address, &timex)?;
            }
        }
        SUCCESS
    }

    /// Every file system that stores files looks like a nearly empty ext4, or like a full one.
    pub(super) fn statfs(&mut self, call: Call) -> Handled {
        self.execute(call)?;
        let [magic] = self.thread.tracee.read_words(call.args[1])?;
        if VIRTUAL_MAGICS.contains(&magic) {
            self.thread.tracee.write_words(call.args[1], &[magic, BLOCK_BYTES, 0, 0, 0, 0, 0, 0])?;
            return SUCCESS;
        }
        let blocks = STORAGE_BYTES / BLOCK_BYTES;
        let free = if self.host.disk.as_ref().is_some_and(crate::disk::Disk::is_full) {
            0
        } else {
            blocks - blocks / 16
        };
        let words =
            [EXT4_MAGIC, BLOCK_BYTES, blocks, free, free, blocks, blocks, 0, NAME_BYTES_MAX, BLOCK_BYTES];
        self.thread.tracee.write_words(call.args[1], &words)?;
        SUCCESS
    }
}

/// A `sysinfo`. After the uptime, it has the load, memory, swap, the number of processes, high memory, and the unit of sizes.
pub(crate) const fn system_information(uptime: Duration) -> [u64; SYSINFO_WORDS] {
    [uptime.as_secs(), 0, 0, 0, MEMORY_BYTES, FREE_MEMORY_BYTES, 0, 0, 0, 0, 1, 0, 0, 1]
}
