//! Emulates the system calls that read the wall clock, for the few programs that bypass the vDSO.

use std::io::IoSlice;

use calls::Call;
use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_writev};
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;

const SECOND: i64 = 1_000_000_000;

/// Writes the time of a clock with this offset in nanoseconds, and returns the result of the call.
pub(crate) fn read(call: Call, ahead: i64) -> Result<i64, Errno> {
    let [first, second, ..] = call.args;
    let clock = match i64::from(call.number) {
        libc::SYS_clock_gettime => ClockId::from_raw(first as libc::clockid_t),
        libc::SYS_time => ClockId::CLOCK_REALTIME_COARSE,
        _ => ClockId::CLOCK_REALTIME,
    };
    let time = clock_gettime(clock)?;
    let nanos = time.tv_sec() * SECOND + time.tv_nsec() + ahead;
    let seconds = nanos.div_euclid(SECOND);
    let nanos = nanos.rem_euclid(SECOND);
    let write = |address, words: &[i64]| write(call.thread, address, words);
    match i64::from(call.number) {
        libc::SYS_clock_gettime => write(second, &[seconds, nanos])?,
        libc::SYS_time => {
            write(first, &[seconds])?;
            return Ok(seconds);
        }
        _ => {
            write(first, &[seconds, nanos / 1000])?;
            // The time zone, which Linux does not use.
            write(second, &[0])?;
        }
    }
    Ok(0)
}

/// Writes to the memory of a thread, if the address is not 0.
fn write(thread: i32, address: u64, words: &[i64]) -> Result<(), Errno> {
    if address == 0 {
        return Ok(());
    }
    let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
    let place = RemoteIoVec { base: address as usize, len: bytes.len() };
    process_vm_writev(Pid::from_raw(thread), &[IoSlice::new(&bytes)], &[place])?;
    Ok(())
}
