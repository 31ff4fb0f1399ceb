//! Which files of the machine a node may write.

use std::path::PathBuf;

/// Where the first program of a node sees the node's [`Root`].
pub const ROOT: &str = "/run/tribunal-root";

/// The directory in a node's home with its `/tmp` and `/dev/shm`. They are in memory, so a kill leaves them and a power loss empties them.
pub const IN_MEMORY: &str = "tmp";

/// A node's view of the machine's files.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Files {
    /// The engine's view. The node may write wherever its user may.
    #[default]
    Shared,
    /// The engine's view, but read-only except for these directories.
    Isolated(Vec<Directory>),
    /// The same for its first program, which starts the others in the root directory of an image.
    WithRoot(Vec<Directory>, Root),
}

/// The root directory of a node that runs an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Root {
    /// The files of the image, which the node never changes.
    pub image: PathBuf,
    /// A directory on a tmpfs for the node's changes.
    pub layer: PathBuf,
    pub users: Users,
    /// Each comes after those that contain it.
    pub mounts: Vec<RootMount>,
}

impl Root {
    /// The `upperdir` and the `workdir` of overlayfs, which lie in [`Self::layer`].
    pub const LAYER_DIRECTORIES: [&str; 2] = ["upper", "work"];

    /// The directory in a node's home that has its layer.
    pub const LAYER: &str = "layer";
}

/// What happens when a program in a [`Root`] asks for its ids, or changes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Users {
    /// The kernel answers, and knows one user.
    Fixed,
    /// The lab answers.
    Emulated,
    /// The simulation answers.
    Simulated,
}

/// A file or directory that is mounted in a [`Root`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RootMount {
    /// Its path in the root.
    pub target: PathBuf,
    pub source: Source,
}

/// What a [`RootMount`] shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// A path of the machine.
    ReadOnly(PathBuf),
    Writable(PathBuf),
    /// A path in the view of the node's first program, with all that is mounted below it.
    OfNode(PathBuf),
    /// A directory that is empty at each start.
    Tmpfs,
}

/// A directory that an isolated node is given.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Directory {
    /// Where the node sees it. Outside of `/tmp` and the like this must exist on the machine.
    pub path: PathBuf,
    /// Where it is on the machine.
    pub source: PathBuf,
    pub access: Access,
}

/// What a node may do with a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    ReadOnly,
    Writable,
    /// Writable only for the node's first program. A node has at most one such directory.
    SupervisorOnly,
    /// Writable for all users, like `/tmp`. It is created if it is missing, and other directories may be mounted in it. Without
    /// namespaces it cannot be mounted, and `TMPDIR` names the source of `/tmp`.
    Temporary,
    /// It appears empty, if it exists. It may also be a file or a socket.
    Hidden,
}

impl Directory {
    /// The directory of the machine at `path`.
    pub fn at(path: impl Into<PathBuf>, access: Access) -> Self {
        let path = path.into();
        Self { source: path.clone(), path, access }
    }
}

impl Files {
    /// The directories that the node is given. `None` if it has the engine's view.
    pub fn directories(&self) -> Option<&[Directory]> {
        match self {
            Self::Shared => None,
            Self::Isolated(directories) | Self::WithRoot(directories, _) => Some(directories),
        }
    }

    /// Its root directory, if it runs an image.
    pub const fn root(&self) -> Option<&Root> {
        match self {
            Self::Shared | Self::Isolated(_) => None,
            Self::WithRoot(_, root) => Some(root),
        }
    }
}
