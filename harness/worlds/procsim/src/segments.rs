//! The System V shared memory of a host.
//!
//! A program cannot choose the id of a segment, but a new IPC namespace assigns ids in the same order every time. So a snapshot repeats
//! the calls that have created and removed segments.

use std::collections::BTreeMap;
use std::mem::offset_of;

use libc::shmid_ds;
use syscalls::Sysno;

use crate::calls::Handled;
use crate::host::{Outcome, Step};
use crate::tracee::Call;

const SHM_STAT: i32 = 13;
const SHM_STAT_ANY: i32 = 15;

/// After more calls, the host cannot be copied.
const HISTORY_LENGTH_MAX: usize = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SegmentId(pub(crate) u64);

#[derive(Debug, Default)]
pub(crate) struct Segments {
    /// The size in bytes of each segment that has not been removed.
    pub(crate) sizes: BTreeMap<SegmentId, u64>,
    pub(crate) history: Vec<SegmentCall>,
}

/// A call that has created or removed a segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SegmentCall {
    pub(crate) kind: Sysno,
    pub(crate) args: [u64; 6],
    pub(crate) result: u64,
}

impl Step<'_> {
    /// `shmget`.
    pub(crate) fn get_segment(&mut self, call: Call) -> Handled {
        let result = self.execute(call)?;
        let id = SegmentId(result as u64);
        if !self.host.segments.sizes.contains_key(&id) {
            self.add_to_history(SegmentCall { kind: Sysno::shmget, args: call.args, result: id.0 });
            self.host.segments.sizes.insert(id, call.args[1]);
        }
        Ok(Outcome::Return(result))
    }

    /// `shmctl`.
    pub(crate) fn control_segment(&mut self, call: Call) -> Handled {
        let result = self.execute(call)?;
        match call.int(1) {
            libc::IPC_RMID => {
                self.add_to_history(SegmentCall { kind: Sysno::shmctl, args: call.args, result: 0 });
                self.host.segments.sizes.remove(&SegmentId(call.int(0) as u64));
            }
            libc::IPC_STAT | SHM_STAT | SHM_STAT_ANY => {
                let times = [
                    offset_of!(shmid_ds, shm_atime),
                    offset_of!(shmid_ds, shm_dtime),
                    offset_of!(shmid_ds, shm_ctime),
                ];
                self.replace_real_times(call.args[2], &times)?;
            }
            libc::IPC_SET => self.host.uncopied = Some("changed permissions of System V shared memory"),
            _ => {}
        }
        Ok(Outcome::Return(result))
    }

    fn add_to_history(&mut self, call: SegmentCall) {
        if self.host.segments.history.len() < HISTORY_LENGTH_MAX {
            self.host.segments.history.push(call);
        } else {
            self.host.uncopied = Some("so many segments of System V shared memory");
        }
    }
}
