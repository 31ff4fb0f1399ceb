//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `disks`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `disks::FileOp`")]
    pub use crate::FileOp as Deed;

    #[doc(hidden)]
    #[deprecated(note = "use `disks::NewFile`")]
    pub use crate::NewFile as New;

    /// The former name of [`crate::FileEvent`].
    #[doc(hidden)]
    #[deprecated(note = "use `disks::FileEvent`")]
    pub type Notice = crate::FileEvent;

    #[doc(hidden)]
    #[deprecated(note = "use `disks::DirEntry`")]
    pub use crate::DirEntry as Place;

    #[doc(hidden)]
    #[deprecated(note = "use `disks::RenameMode`")]
    pub use crate::RenameMode as Taken;
}

impl crate::Disk {
    /// The former name of `file_events`.
    #[doc(hidden)]
    #[deprecated(note = "use `file_events`")]
    pub fn notices(&self) -> Vec<crate::FileEvent> {
        self.file_events()
    }

    /// The former name of `durable_state`.
    #[doc(hidden)]
    #[deprecated(note = "use `durable_state`")]
    pub fn remember(&self) -> crate::Volume {
        self.durable_state()
    }
}

impl crate::Volume {
    /// The former name of `remove_directory`.
    #[doc(hidden)]
    #[deprecated(note = "use `remove_directory`")]
    pub fn remove_folder(&mut self, entry: crate::DirEntry<'_>) -> Result<(), nix::errno::Errno> {
        self.remove_directory(entry)
    }
}

impl crate::Owner {
    /// The former name of `in_directory`.
    #[doc(hidden)]
    #[deprecated(note = "use `in_directory`")]
    pub fn in_folder(self, directory: &crate::Attributes) -> Self {
        self.in_directory(directory)
    }
}

impl crate::NewFile {
    /// The former name of `Directory`.
    #[doc(hidden)]
    #[deprecated(note = "use `Directory`")]
    #[expect(non_upper_case_globals, reason = "it was a variant")]
    pub const Folder: Self = Self::Directory;
}
