//! How a disk fails, and what it has lost. The crate `disks` makes that happen to real files.

mod failure;
mod file_op;
mod file_system;
mod loss;
mod power_loss;

pub use failure::Failure;
pub use file_op::{FileOp, NameChange};
pub use file_system::{FileSystem, LinuxFileSystem};
pub use loss::Loss;
pub use power_loss::{ByteRanges, Call, Ext4, FileLoss, NameLoss, PowerLoss, Truncation};

/// The unit in which the kernel writes to a disk.
pub const PAGE_BYTES: usize = 4096;

/// The unit that a disk writes atomically, even when it loses power.
pub const SECTOR_BYTES: usize = 512;
