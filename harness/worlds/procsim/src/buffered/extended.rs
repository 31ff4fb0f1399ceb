//! The second and third shared page, for the calls with which programs look for their files and set up connections.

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

// The words after the arguments.
/// The descriptor of a [`NewConnection`] plus 1, or 0.
pub(crate) const NEW_CONNECTION: usize = ARGUMENTS + CALLS_MAX * ARGUMENT_WORDS;
pub(crate) const NAME_BYTES: usize = NEW_CONNECTION + 1;
/// Its own address, followed by that of its peer.
pub(crate) const LOCAL_NAME: usize = NAME_BYTES + 1;
pub(crate) const NAME_WORDS: usize = size_of::<libc::sockaddr_in6>().div_ceil(8);

const _: () = assert!(LOCAL_NAME + 2 * NAME_WORDS <= SHARED_BYTES / 8, "the names fit in the last page");

/// The kernel's value. That of libc is 0 on a 64-bit machine.
const O_LARGEFILE: i32 = 0o100_000;

/// An `openat` with any other flag stops.
pub(crate) const OPEN_FLAGS: i32 =
    libc::O_RDONLY | libc::O_CLOEXEC | libc::O_NONBLOCK | libc::O_DIRECTORY | libc::O_NOCTTY | O_LARGEFILE;

/// Every buffered option accepts the values from 1 to this, except `TCP_KEEPCNT`.
pub(crate) const OPTION_VALUE_MAX: i32 = 32_767;
pub(crate) const KEEP_COUNT_MAX: i32 = 127;

/// The value of a buffered option is at most so many bytes above the stack pointer.
pub(crate) const STACK_DISTANCE_MAX: usize = 1024;

/// What a thread may do without a stop, beyond the operations on its descriptors.
#[derive(Debug)]
pub(crate) struct Allowed {
    /// Whether it may make memory writable.
    pub(crate) changes_protection: bool,
    pub(crate) machine_devices: MachineDevices,
    pub(crate) system_information: [u64; SYSINFO_WORDS],
    pub(crate) new_connection: Option<NewConnection>,
}

/// A connection that a thread has just accepted or completed. Until its next stop, the addresses cannot change.
#[derive(Debug)]
pub(crate) struct NewConnection {
    pub(crate) descriptor: i32,
    /// As `getsockname` and `getpeername` return them. They have the same length.
    pub(crate) local: Vec<u8>,
    pub(crate) peer: Vec<u8>,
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
        match &self.new_connection {
            Some(connection) => connection.publish(page),
            None => page[NEW_CONNECTION].store(0, Relaxed),
        }
    }
}

impl NewConnection {
    fn publish(&self, page: &[AtomicU64]) {
        page[NEW_CONNECTION].store(self.descriptor as u64 + 1, Relaxed);
        page[NAME_BYTES].store(self.local.len() as u64, Relaxed);
        for (start, name) in [(LOCAL_NAME, &self.local), (LOCAL_NAME + NAME_WORDS, &self.peer)] {
            let mut padded = [0; 8 * NAME_WORDS];
            padded[..name.len()].copy_from_slice(name);
            for (word, bytes) in page[start..].iter().zip(padded.as_chunks().0) {
                word.store(u64::from_ne_bytes(*bytes), Relaxed);
            }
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
