//! What the agent asks the simulation. A request is the system call `tuxcall`, which Linux has reserved and never implemented. Its first
//! argument is one of these numbers.

/// Arguments: the signature of a class, the name of its source file or null, an array of its methods, and their number. Returns how
/// many methods wait for breakpoints.
pub(crate) const ADD_CLASS: u64 = 1;

/// Returns a method that is to get breakpoints, or 0.
pub(crate) const NEXT_METHOD: u64 = 2;

/// The same, but it waits for one.
pub(crate) const AWAIT_METHOD: u64 = 3;

/// Arguments: a [`Method`], and room for [`LOCATIONS_MAX`] offsets in its bytecode. Returns how many it has written there.
pub(crate) const CHOOSE_LOCATIONS: u64 = 4;

/// Arguments: a [`Method`], and the offset of the breakpoint that the thread has met. A stall delays its return.
pub(crate) const REACH_LOCATION: u64 = 5;

pub(crate) const LOCATIONS_MAX: usize = 8;

/// The id of a method, and the addresses and lengths that JVMTI gives for its parts.
#[repr(C)]
pub(crate) struct Method {
    pub(crate) id: u64,
    pub(crate) name: u64,
    pub(crate) descriptor: u64,
    pub(crate) bytecode: u64,
    pub(crate) bytecode_length: u64,
    /// An array of `jvmtiLineNumberEntry`.
    pub(crate) lines: u64,
    pub(crate) line_count: u64,
}
