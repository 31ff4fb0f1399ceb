//! Emulates the system calls that read a clock, for the few programs that bypass the vDSO.

use std::mem::offset_of;

use calls::Call;
use libc::timex;
use nix::errno::Errno;

use crate::clock::Snapshot;
use crate::setting::{NodeClockId, SECOND};
use crate::x86_64::memory;

const TIMEX_WORDS: usize = size_of::<timex>() / 8;

/// Writes the time that the call asks for, and returns its result. `None` for a call that the kernel must answer.
pub(crate) fn read(call: Call, clocks: &Snapshot) -> Option<Result<i64, Errno>> {
    let [first, second, ..] = call.args;
    let write = |address, words: &[i64]| memory::write(call.thread, address, words);
    let wall = clocks.read(NodeClockId::REALTIME);
    Some(match i64::from(call.number) {
        libc::SYS_clock_gettime => {
            let time = clocks.read(NodeClockId::of(first as i32)?);
            write(second, &[time.div_euclid(SECOND), time.rem_euclid(SECOND)]).map(|()| 0)
        }
        libc::SYS_time => write(first, &[wall.div_euclid(SECOND)]).map(|()| wall.div_euclid(SECOND)),
        libc::SYS_adjtimex => read_ntp_state(call.thread, first, wall)?,
        libc::SYS_clock_adjtime => read_ntp_state(call.thread, second, wall)?,
        _ => write(first, &[wall.div_euclid(SECOND), wall.rem_euclid(SECOND) / 1000])
            // The time zone, which Linux does not use.
            .and_then(|()| write(second, &[0]))
            .map(|()| 0),
    })
}

/// Answers adjtimex(2) with the machine's state and the node's time. `None` if the call would adjust the clock.
fn read_ntp_state(thread: i32, address: u64, wall: i64) -> Option<Result<i64, Errno>> {
    let modes = memory::read(thread, address, 1).ok()?[0] as u32;
    if modes != 0 && modes != libc::ADJ_OFFSET_SS_READ {
        return None;
    }
    let mut words = [0_i64; TIMEX_WORDS];
    words[0] = modes.into();
    // SAFETY: the words have the size and alignment of a `timex`, and these modes change nothing.
    let state = Errno::result(unsafe { libc::adjtimex(words.as_mut_ptr().cast()) }).ok()?;
    let has_nanos = words[offset_of!(timex, status) / 8] as i32 & libc::STA_NANO != 0;
    let time = offset_of!(timex, time) / 8;
    words[time] = wall.div_euclid(SECOND);
    words[time + 1] = wall.rem_euclid(SECOND) / if has_nanos { 1 } else { 1000 };
    Some(memory::write(thread, address, &words).map(|()| state.into()))
}
