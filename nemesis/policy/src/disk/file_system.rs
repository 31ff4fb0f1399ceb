//! The file systems whose power losses a disk imitates.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, VariantNames};

/// Which losses are tested.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum FileSystem {
    /// All that the disk model allows.
    #[default]
    Posix,
    /// All that at least one of ext4, XFS and btrfs can produce.
    Linux,
    Ext4,
    Xfs,
    Btrfs,
}

/// A file system of Linux with its default options.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum LinuxFileSystem {
    Ext4,
    #[strum(to_string = "XFS")]
    Xfs,
    Btrfs,
}

impl FileSystem {
    /// The file systems of which one must be able to produce a loss. `None` if any loss is allowed.
    pub const fn members(self) -> Option<&'static [LinuxFileSystem]> {
        match self {
            Self::Posix => None,
            Self::Linux => Some(&LinuxFileSystem::ALL),
            Self::Ext4 => Some(&[LinuxFileSystem::Ext4]),
            Self::Xfs => Some(&[LinuxFileSystem::Xfs]),
            Self::Btrfs => Some(&[LinuxFileSystem::Btrfs]),
        }
    }

    pub fn parse(name: &str) -> Result<Self, crate::UnknownName> {
        name.parse().map_err(|_| crate::UnknownName::new("file system", name, Self::VARIANTS.iter().copied()))
    }
}

impl LinuxFileSystem {
    pub const ALL: [Self; 3] = [Self::Ext4, Self::Xfs, Self::Btrfs];
}

impl From<LinuxFileSystem> for FileSystem {
    fn from(file_system: LinuxFileSystem) -> Self {
        match file_system {
            LinuxFileSystem::Ext4 => Self::Ext4,
            LinuxFileSystem::Xfs => Self::Xfs,
            LinuxFileSystem::Btrfs => Self::Btrfs,
        }
    }
}
