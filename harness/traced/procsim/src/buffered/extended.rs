//! The second and third shared page, which only [`Buffering::Extended`](super::Buffering) uses.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use super::{CALLS_MAX, Record};
use crate::vdso::{PAGE_BYTES, SHARED_BYTES};

pub(crate) const MACHINE_DEVICES_MAX: usize = 4;
pub(crate) const SYSINFO_WORDS: usize = size_of::<libc::sysinfo>() / 8;

// The words of these pages.
pub(crate) const IS_EXTENDED: usize = PAGE_BYTES / 8;
pub(crate) const CHANGES_PROTECTION: usize = IS_EXTENDED + 1;
pub(crate) const MACHINE_DEVICES: usize = CHANGES_PROTECTION + 1;
pub(crate) const SYSTEM_INFORMATION: usize = MACHINE_DEVICES + MACHINE_DEVICES_MAX;
/// Three registers that a trampoline needs for itself.
pub(crate) const SAVED_ARGUMENTS: usize = SYSTEM_INFORMATION + SYSINFO_WORDS;
/// The `stat` of the file that a thread is about to open.
pub(crate) const STATUS: usize = SAVED_ARGUMENTS + 3;
/// For each record, a copy of its path or its value.
pub(crate) const ARGUMENTS: usize = STATUS + size_of::<libc::stat>() / 8;

/// A longer path needs a stop.
pub(crate) const ARGUMENT_WORDS: usize = (SHARED_BYTES / 8 - ARGUMENTS) / CALLS_MAX;

/// The kernel's value. That of libc is 0 on a 64-bit machine.
const O_LARGEFILE: i32 = 0o100_000;

/// An `openat` with any other flag stops.
pub(crate) const OPEN_FLAGS: i32 =
    libc::O_RDONLY | libc::O_CLOEXEC | libc::O_NONBLOCK | libc::O_DIRECTORY | libc::O_NOCTTY | O_LARGEFILE;

/// Every buffered option accepts the values from 1 to this.
pub(crate) const OPTION_VALUE_MAX: i32 = 32_767;

/// The value of a buffered option is at most so many bytes above the stack pointer.
pub(crate) const STACK_DISTANCE_MAX: usize = 1024;

/// What a thread may do without a stop, beyond the operations on its descriptors.
#[derive(Debug)]
pub(crate) struct Allowed {
    /// Whether it may make memory writable.
    pub(crate) changes_protection: bool,
    pub(crate) machine_devices: MachineDevices,
    pub(crate) system_information: [u64; SYSINFO_WORDS],
}

/// The first devices on which the handler of `open` has found files of the machine.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MachineDevices([Option<u64>; MACHINE_DEVICES_MAX]);

impl Allowed {
    pub(crate) fn publish(&self, page: &[AtomicU64]) {
        let devices = self.machine_devices.0.map(|device| device.unwrap_or(u64::MAX));
        page[IS_EXTENDED].store(1, Relaxed);
        page[CHANGES_PROTECTION].store(self.changes_protection.into(), Relaxed);
        for (start, values) in
            [(MACHINE_DEVICES, &devices[..]), (SYSTEM_INFORMATION, &self.system_information)]
        {
            page[start..].iter().zip(values).for_each(|(word, value)| word.store(*value, Relaxed));
        }
    }
}

impl MachineDevices {
    pub(crate) fn add(&mut self, device: u64) {
        if let Some(place) = self.0.iter_mut().find(|place| place.is_none_or(|known| known == device)) {
            *place = Some(device);
        }
    }
}

/// The slot into which the trampoline has copied the path or the value of `record`.
pub(crate) fn argument_of(record: Record, page: &[AtomicU64]) -> Vec<u8> {
    let words = &page[ARGUMENTS + record.index * ARGUMENT_WORDS..][..ARGUMENT_WORDS];
    words.iter().flat_map(|word| word.load(Relaxed).to_ne_bytes()).collect()
}
