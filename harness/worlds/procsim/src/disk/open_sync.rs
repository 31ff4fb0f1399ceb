//! An fsync that is under way. Linux writes only the pages that were dirty when the call began, so what a program writes meanwhile must
//! stay unsynced.
//!
//! The volume can only sync a file as it is now. So the later writes are undone for the moment of the sync, and then repeated.

use std::cell::RefCell;
use std::io;
use std::ops::Range;
use std::rc::{Rc, Weak};

use disks::{FileId, Volume};
use nix::errno::Errno;

/// Held by the thread that waits in the call.
#[derive(Debug, Clone)]
pub(crate) struct OpenSync(Rc<RefCell<Start>>);

/// The open syncs of a disk, the oldest first.
#[derive(Debug, Default)]
pub(super) struct OpenSyncs(Vec<Weak<RefCell<Start>>>);

/// What it takes to get a file back to how it was when a sync began.
#[derive(Debug)]
struct Start {
    file: FileId,
    length: u64,
    /// In their order.
    later_writes: Vec<LaterWrite>,
    /// Whether one of these writes has been synced by another call, and must not be undone.
    is_overtaken: bool,
}

#[derive(Debug)]
struct LaterWrite {
    range: Range<u64>,
    /// What the range held before, as far as it lay within the file when the sync began.
    replaced: Vec<u8>,
}

impl OpenSyncs {
    /// `None` if `file` is not a regular file.
    pub(super) fn begin(&mut self, volume: &Volume, file: FileId) -> Option<OpenSync> {
        let length = volume.length(file).ok()?;
        let start =
            Rc::new(RefCell::new(Start { file, length, later_writes: Vec::new(), is_overtaken: false }));
        self.0.retain(|other| 0 < other.strong_count());
        self.0.push(Rc::downgrade(&start));
        Some(OpenSync(start))
    }

    /// Called before `range` of `file` is written to `volume`.
    pub(super) fn note_write(&self, volume: &Volume, file: FileId, range: &Range<u64>) -> io::Result<()> {
        for start in self.of_file(file) {
            let mut start = start.borrow_mut();
            let replaced_bytes = range.end.min(start.length).saturating_sub(range.start);
            let replaced = volume.read(file, range.start, replaced_bytes as usize)?;
            start.later_writes.push(LaterWrite { range: range.clone(), replaced });
        }
        Ok(())
    }

    /// Some of `file` has become durable as it is now. Without a `file`, that holds for the whole disk.
    pub(super) fn overtake(&self, file: Option<FileId>) {
        for start in self.0.iter().filter_map(Weak::upgrade) {
            let mut start = start.borrow_mut();
            start.is_overtaken |= file.is_none_or(|file| file == start.file);
        }
    }

    /// Calls `sync` while the file is as it was when `open` began.
    pub(super) fn finish(
        &self,
        OpenSync(open): &OpenSync,
        volume: &mut Volume,
        sync: impl FnOnce(&mut Volume) -> Result<(), Errno>,
    ) -> Result<(), Errno> {
        let start = open.borrow();
        let file = start.file;
        let length = volume.length(file)?;
        if start.is_overtaken || length < start.length {
            drop(start);
            self.overtake(Some(file));
            return sync(volume);
        }
        for older in self.of_file(file).take_while(|other| !Rc::ptr_eq(other, open)) {
            older.borrow_mut().is_overtaken = true;
        }
        if start.later_writes.is_empty() { sync(volume) } else { start.without_later_writes(volume, sync) }
    }

    fn of_file(&self, file: FileId) -> impl Iterator<Item = Rc<RefCell<Start>>> {
        self.0.iter().filter_map(Weak::upgrade).filter(move |start| start.borrow().file == file)
    }
}

impl Start {
    fn without_later_writes(
        &self,
        volume: &mut Volume,
        sync: impl FnOnce(&mut Volume) -> Result<(), Errno>,
    ) -> Result<(), Errno> {
        let length = volume.length(self.file)?;
        let written = volume.attributes(self.file)?.times.written;
        let mut current = Vec::new();
        for LaterWrite { range, .. } in &self.later_writes {
            current.push(volume.read(self.file, range.start, (range.end - range.start) as usize)?);
        }

        for LaterWrite { range, replaced } in self.later_writes.iter().rev() {
            if !replaced.is_empty() {
                volume.write(self.file, range.start, replaced, written)?;
            }
        }
        if self.length < length {
            volume.set_length(self.file, self.length, written)?;
        }
        let result = sync(volume);

        for (LaterWrite { range, .. }, bytes) in self.later_writes.iter().zip(current) {
            if !bytes.is_empty() {
                volume.write(self.file, range.start, &bytes, written)?;
            }
        }
        if volume.length(self.file)? < length {
            volume.set_length(self.file, length, written)?;
        }
        result
    }
}
