//! Where the programs of a host come from, and so how much of the machine they may notice.

use crate::MaskedCpu;

/// The programs that a host runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Software {
    /// Any that are installed on the machine.
    Machine,
    /// Only the program that runs the simulation. It sees neither who has started it nor where it is installed, and a [`MaskedCpu`].
    OwnProgram,
    /// The same for the first program, which starts all others in a root directory.
    Image(RootConfig),
}

/// The root directory of a host with an image: an overlay, whose upper directory is in [`LAYER`](crate::LAYER).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RootConfig {
    /// Where [`Program::prepare`](crate::Program::prepare) mounts it. The first program may pass this path to `chroot`.
    pub path: &'static str,
    /// The device of the machine with the directories that several hosts have mounted, if there are any.
    pub shared_device: Option<u64>,
}

impl Software {
    /// The programs of the machine repeat only there, so they need not pay for the traps.
    pub(crate) fn masked_cpu(self) -> Option<&'static MaskedCpu> {
        match self {
            Self::Machine => None,
            Self::OwnProgram | Self::Image(_) => MaskedCpu::of_machine(),
        }
    }

    pub(crate) const fn root(self) -> Option<RootConfig> {
        match self {
            Self::Machine | Self::OwnProgram => None,
            Self::Image(root) => Some(root),
        }
    }
}

impl RootConfig {
    /// What programs in the root call this path of the host. `None` if it lies outside.
    pub(crate) fn inside(self, path: &[u8]) -> Option<&[u8]> {
        match path.strip_prefix(self.path.as_bytes())? {
            [] => Some(b"/"),
            rest @ [b'/', ..] => Some(rest),
            _ => None,
        }
    }
}
