//! The journal and the checksums of a simulated run. They are kept in memory too, because a branch begins its own files with them.

use std::cell::{Ref, RefCell};
use std::io::{self, Write};
use std::path::Path;
use std::rc::Rc;

use fs_err::File;
use record::store::RunDirectory;

#[derive(Debug, Clone, Default)]
pub(crate) struct Outputs {
    pub(crate) journal: Output,
    pub(crate) checksums: Output,
}

/// Clones share their contents.
#[derive(Debug, Clone, Default)]
pub(crate) struct Output(Rc<RefCell<Contents>>);

#[derive(Debug, Default)]
struct Contents {
    bytes: Vec<u8>,
    file: Option<File>,
    /// How many of the bytes are in the file.
    flushed: usize,
}

impl Outputs {
    /// Makes `directory` that of the run.
    pub(crate) fn move_to(&self, directory: &RunDirectory) -> io::Result<()> {
        // Both must leave the files of the parent, also after an error.
        let moved = self.journal.move_to(&directory.journal());
        self.checksums.move_to(&directory.call_checksums()).and(moved)?;
        processes::hiding::mark_unfiltered(directory)
    }
}

impl Output {
    /// From now on, all bytes are flushed to a new file at `path`, the earlier ones too.
    fn move_to(&self, path: &Path) -> io::Result<()> {
        let contents = &mut *self.0.borrow_mut();
        // After a fork, the old file is the parent's.
        contents.file = None;
        contents.file = Some(File::create_new(path)?);
        contents.flushed = 0;
        Ok(())
    }

    pub(crate) fn bytes(&self) -> Ref<'_, [u8]> {
        Ref::map(self.0.borrow(), |contents| &contents.bytes[..])
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.borrow_mut().bytes.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        let Contents { bytes, file, flushed } = &mut *self.0.borrow_mut();
        if let Some(file) = file {
            file.write_all(&bytes[*flushed..])?;
            *flushed = bytes.len();
        }
        Ok(())
    }
}
