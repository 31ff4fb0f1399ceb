//! Serves the kernel's FUSE requests from the state of the disk.
#![expect(
    clippy::disallowed_methods,
    reason = "a slow sync is answered by a thread of its own, while the disk serves others"
)]

use std::ffi::OsStr;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use std::{io, thread};

use fuser::{
    BsdFileFlags, Errno as Refusal, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation,
    INodeNo, InitFlags, IoctlFlags, KernelConfig, LockOwner, OpenFlags, RenameFlags, ReplyAttr, ReplyCreate,
    ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyIoctl, ReplyOpen, ReplyStatfs, ReplyWrite,
    ReplyXattr, Request, TimeOrNow, WriteFlags,
};
use nemesis_policy::disk::{FileOp, PAGE_BYTES, SECTOR_BYTES};
use nix::errno::Errno;

use crate::attributes::{Attributes, Owner};
use crate::forwarder::{COLLAPSE_RANGE, SYNC_DISK};
use crate::fsync_cause::FsyncCause;
use crate::recording::{CallKind, Subject};
use crate::state::{CallId, Privileges, Shared, State, permissions};
use crate::volume::{Body, DirEntry, FileId, NewFile, RenameMode, Sync, SyncScope, Volume};

/// How long the kernel may cache replies: indefinitely, because all changes go through it.
const KEPT: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// Inode numbers are never reused.
const GENERATION: Generation = Generation(0);

/// Tells the kernel to keep its page cache when a file is opened again.
const OPENED: FopenFlags = FopenFlags::FOPEN_KEEP_CACHE;

/// The disk as one mount sees it, until the next power loss.
#[derive(Debug, Clone)]
pub(crate) struct FuseAdapter {
    shared: Arc<Shared>,
    boot: u64,
}

/// A write, without its bytes.
#[derive(Debug, Clone, Copy)]
struct Write {
    file: FileId,
    offset: u64,
    privileges: Privileges,
    is_synced: bool,
    /// Whether the kernel writes back a shared mapping.
    is_mapped: bool,
}

/// A call that waits until the owner has handled its event.
#[derive(Debug, Clone, Copy)]
struct Held {
    event: u64,
    call: CallId,
}

impl FuseAdapter {
    pub(crate) fn new(shared: &Arc<Shared>) -> Self {
        Self { shared: Arc::clone(shared), boot: shared.lock().boot }
    }

    /// Lets `act` use the disk, unless it has lost power since it was mounted.
    fn on<T>(&self, act: impl FnOnce(&mut State) -> Result<T, Errno>) -> Result<T, Refusal> {
        let mut state = self.shared.lock();
        if state.boot != self.boot {
            return Err(Refusal::EIO);
        }
        act(&mut state).map_err(|errno| Refusal::from_i32(errno as i32))
    }

    /// The attributes of the file that `act` finds.
    fn found(&self, act: impl FnOnce(&mut State) -> Result<FileId, Errno>) -> Result<FileAttr, Refusal> {
        self.on(|state| {
            let file = act(state)?;
            attributes(&state.volume, file)
        })
    }

    fn enter(&self, reply: ReplyEntry, act: impl FnOnce(&mut State) -> Result<FileId, Errno>) {
        match self.found(act) {
            Ok(found) => reply.entry(&KEPT, &found, GENERATION),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn create_with(&self, reply: ReplyCreate, act: impl FnOnce(&mut State) -> Result<FileId, Errno>) {
        match self.found(act) {
            Ok(found) => reply.created(&KEPT, &found, GENERATION, FileHandle(0), OPENED),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn finish(&self, reply: ReplyEmpty, act: impl FnOnce(&mut State) -> Result<(), Errno>) {
        answer(reply, self.on(act));
    }

    /// Reports an operation on a file, if the owner watches for it.
    fn hold(&self, op: FileOp, file: FileId, range: Option<Range<u64>>) -> Option<Held> {
        let mut state = self.shared.lock();
        let event = state.report_event(op, file)?;
        let path = state.volume.path(file);
        Some(Held { event, call: state.begin_call(op, path, range) })
    }

    fn hold_rename(&self, to: DirEntry<'_>) -> Option<Held> {
        let mut state = self.shared.lock();
        let event = state.file_events.add(FileOp::Rename, &to.name.to_string_lossy())?;
        let path = state.volume.entry_path(to);
        Some(Held { event, call: state.begin_call(FileOp::Rename, path, None) })
    }

    /// Runs an operation now, or once the owner has handled its event.
    fn after(&self, held: Option<Held>, act: impl FnOnce(&Self) + Send + 'static) {
        let Some(Held { event, call }) = held else { return act(self) };
        self.in_thread(move |disk| {
            if disk.shared.await_pass(event).is_err() {
                // After a power loss, every request fails.
                return act(&Self { boot: u64::MAX, ..disk.clone() });
            }
            disk.shared.lock().end_call(call);
            act(disk);
        });
    }

    /// Runs something that may block, while the disk serves other requests.
    fn in_thread(&self, act: impl FnOnce(&Self) + Send + 'static) {
        let disk = self.clone();
        thread::spawn(move || act(&disk));
    }

    fn write_and_answer(&self, write: Write, data: &[u8], reply: ReplyWrite) {
        let Write { file, offset, privileges, is_synced, is_mapped } = write;
        let written = self.on(|state| {
            let length = state.room_for(file, offset, data.len() as u64)? as usize;
            // The kernel does not expect a short write when it writes pages back.
            if length < data.len() && (length == 0 || is_mapped) {
                return Err(Errno::ENOSPC);
            }
            state.write(file, offset, &data[..length], privileges)?;
            if is_mapped {
                state.mapped_files.insert(file);
            }
            if is_synced {
                state.dsync_files.insert(file);
            }
            Ok(u32::try_from(length).expect("a request is short"))
        });
        match written {
            Ok(length) if is_synced => {
                self.sync(
                    SyncScope::Range(file, offset..offset + u64::from(length)),
                    move |done| match done {
                        Ok(()) => reply.written(length),
                        Err(refusal) => reply.error(refusal),
                    },
                );
            }
            Ok(length) => reply.written(length),
            Err(refusal) => reply.error(refusal),
        }
    }

    /// Answers an fsync request of `thread`, which may stand for a part of the file only.
    fn sync_file(&self, thread: u32, file: FileId, sync: Sync, reply: ReplyEmpty) {
        let whole = SyncScope::File(file, sync);
        if !self.shared.lock().may_sync_a_range(file) {
            return self.sync(whole, |done| answer(reply, done));
        }
        self.in_thread(move |disk| match FsyncCause::of(thread, file) {
            FsyncCause::WholeFile => disk.sync(whole, |done| answer(reply, done)),
            FsyncCause::Msync(range) => disk.sync(SyncScope::Range(file, range), |done| answer(reply, done)),
            FsyncCause::Write => disk.finish(reply, |_| Ok(())),
        });
    }

    /// Syncs, and replies when that is done.
    fn sync(&self, scope: SyncScope, answer: impl FnOnce(Result<(), Refusal>) + Send + 'static) {
        let mut state = self.shared.lock();
        let delay = state.sync_delay();
        if delay.is_zero() && !state.is_stalled() {
            drop(state);
            return answer(self.on(|state| state.sync(&scope)));
        }
        state.delayed_syncs += u64::from(!state.is_hidden(&scope));
        let path = match &scope {
            SyncScope::File(file, _) | SyncScope::Range(file, _) => state.volume.path(*file),
            SyncScope::Disk => Some(".".to_owned()),
        };
        let call = state.begin_call(FileOp::Sync, path, None);
        drop(state);
        self.in_thread(move |disk| {
            let waited = disk.shared.wait(delay).and_then(|()| disk.shared.await_stall_end(&scope));
            if waited.is_err() {
                return answer(Err(Refusal::EIO));
            }
            answer(disk.on(|state| {
                state.end_call(call);
                state.sync(&scope)
            }));
        });
    }

    /// Makes the kernel write back and drop its pages of these files. Must not run in the thread that serves the disk.
    fn invalidate(&self, files: Vec<FileId>) {
        let cache = self.shared.lock().cache.clone();
        if let Some(cache) = cache {
            cache.invalidate(files);
        }
    }

    fn collapse(&self, file: FileId, argument: &[u8]) -> Result<(), Refusal> {
        let ([offset, length], []) = argument.as_chunks() else { return Err(Refusal::EINVAL) };
        self.invalidate(vec![file]);
        let collapsed = self.on(|state| {
            state.sync(&SyncScope::File(file, Sync::Data))?;
            let now = state.now();
            let offset = u64::from_ne_bytes(*offset);
            let length = u64::from_ne_bytes(*length);
            state.record(
                Subject::File(file),
                CallKind::Allocate { range: offset..offset.saturating_add(length) },
            );
            state.writable()?.collapse(file, offset, length, now)
        });
        self.invalidate(vec![file]);
        collapsed
    }
}

impl Filesystem for FuseAdapter {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        // Without the first, the kernel would ask for the capabilities of a file before each write. An older kernel does just that.
        for wish in [
            InitFlags::FUSE_HANDLE_KILLPRIV_V2,
            InitFlags::FUSE_PARALLEL_DIROPS,
            InitFlags::FUSE_ASYNC_DIO,
            InitFlags::FUSE_HAS_IOCTL_DIR,
        ] {
            let _ = config.add_capabilities(wish);
        }
        Ok(())
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        self.enter(reply, |state| state.find(entry(parent, name)));
    }

    fn forget(&self, _: &Request, ino: INodeNo, count: u64) {
        let _ = self.on(|state| {
            state.volume.release_many(FileId(ino.0), count);
            Ok(())
        });
    }

    fn getattr(&self, _: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        match self.found(|_| Ok(FileId(ino.0))) {
            Ok(found) => reply.attr(&KEPT, &found),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn setattr(
        &self,
        _: &Request,
        ino: INodeNo,
        mode: Option<u32>,
        uid: Option<u32>,
        gid: Option<u32>,
        size: Option<u64>,
        atime: Option<TimeOrNow>,
        mtime: Option<TimeOrNow>,
        _: Option<SystemTime>,
        _: Option<FileHandle>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<BsdFileFlags>,
        kill_suid_gid: bool,
        reply: ReplyAttr,
    ) {
        let file = FileId(ino.0);
        let privileges = if kill_suid_gid { Privileges::Cleared } else { Privileges::Kept };
        let found = self.found(|state| {
            if let Some(size) = size {
                state.record(Subject::File(file), CallKind::Truncate { length: size });
                state.set_length(file, size, privileges)?;
            }
            let is_chown = uid.is_some() || gid.is_some();
            if is_chown {
                state.clear_privileges(file, privileges)?;
            }
            state.writable()?;
            if mode.is_some() || is_chown {
                state.record(Subject::File(file), CallKind::SetAttributes);
                let attributes = state.volume.attributes_to_change(file)?;
                attributes.permissions = mode.map_or(attributes.permissions, permissions);
                attributes.owner.user = uid.unwrap_or(attributes.owner.user);
                attributes.owner.group = gid.unwrap_or(attributes.owner.group);
            }
            let now = state.now();
            let times = state.volume.times(file)?;
            times.changed = now;
            times.read = atime.map_or(times.read, |atime| time(atime, now));
            times.written = mtime.map_or(times.written, |mtime| time(mtime, now));
            Ok(file)
        });
        match found {
            Ok(found) => reply.attr(&KEPT, &found),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn readlink(&self, _: &Request, ino: INodeNo, reply: ReplyData) {
        match self.on(|state| state.volume.target(FileId(ino.0)).map(OsStr::to_owned)) {
            Ok(target) => reply.data(target.as_encoded_bytes()),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn mknod(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        rdev: u32,
        owner: fuser::Owner,
        reply: ReplyEntry,
    ) {
        let new = match mode & libc::S_IFMT {
            libc::S_IFREG => NewFile::File,
            kind => NewFile::Special { kind, device: rdev },
        };
        self.enter(reply, |state| state.make(entry(parent, name), new, mode & !umask, owner.into()));
    }

    fn mkdir(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        owner: fuser::Owner,
        reply: ReplyEntry,
    ) {
        self.enter(reply, |state| {
            state.make(entry(parent, name), NewFile::Directory, mode & !umask, owner.into())
        });
    }

    fn symlink(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: fuser::Owner,
        reply: ReplyEntry,
    ) {
        let new = NewFile::Link(target.as_os_str().to_owned());
        self.enter(reply, |state| state.make(entry(parent, name), new, 0o777, owner.into()));
    }

    fn create(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        _: i32,
        _: bool,
        owner: fuser::Owner,
        reply: ReplyCreate,
    ) {
        self.create_with(reply, |state| {
            state.make(entry(parent, name), NewFile::File, mode & !umask, owner.into())
        });
    }

    fn tmpfile(
        &self,
        _: &Request,
        _: INodeNo,
        mode: u32,
        umask: u32,
        _: i32,
        _: bool,
        owner: fuser::Owner,
        reply: ReplyCreate,
    ) {
        self.create_with(reply, |state| {
            state.check_room()?;
            let attributes = Attributes::new(permissions(mode & !umask), owner.into(), state.now());
            Ok(state.volume.make_nameless(attributes))
        });
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let entry = entry(parent, name);
        self.finish(reply, |state| {
            state.record(Subject::Entry(entry), CallKind::Unlink);
            state.change_entries(&[entry], |volume| volume.unlink(entry))
        });
    }

    fn rmdir(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let entry = entry(parent, name);
        self.finish(reply, |state| {
            state.record(Subject::Entry(entry), CallKind::Unlink);
            state.change_entries(&[entry], |volume| volume.remove_directory(entry))
        });
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        newparent: INodeNo,
        newname: &OsStr,
        flags: RenameFlags,
        _: Option<fuser::Owner>,
        reply: ReplyEmpty,
    ) {
        let taken = match flags {
            RenameFlags::RENAME_NOREPLACE => RenameMode::Refuse,
            RenameFlags::RENAME_EXCHANGE => RenameMode::Exchange,
            flags if flags.is_empty() => RenameMode::Replace,
            _ => return reply.error(Refusal::EINVAL),
        };
        let held = self.hold_rename(entry(newparent, newname));
        let name = name.to_owned();
        let newname = newname.to_owned();
        self.after(held, move |disk| {
            let from = entry(parent, &name);
            let to = entry(newparent, &newname);
            disk.finish(reply, |state| {
                state.record_rename(from, to);
                state.change_entries(&[from, to], |volume| volume.rename(from, to, taken))
            });
        });
    }

    fn link(&self, _: &Request, ino: INodeNo, newparent: INodeNo, newname: &OsStr, reply: ReplyEntry) {
        self.enter(reply, |state| {
            let file = FileId(ino.0);
            let entry = entry(newparent, newname);
            state.record(Subject::Entry(entry), CallKind::Create);
            state.writable()?.link(file, entry)?;
            state.note_change(&[entry.directory], &[file])?;
            state.volume.hold(file);
            Ok(file)
        });
    }

    fn open(&self, _: &Request, _: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        reply.opened(FileHandle(0), OPENED);
    }

    fn read(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        match self.on(|state| state.read(FileId(ino.0), offset, size as usize)) {
            Ok(bytes) => reply.data(&bytes),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn write(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        data: &[u8],
        write_flags: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let file = FileId(ino.0);
        let clears_privileges = write_flags.contains(WriteFlags::FUSE_WRITE_KILL_SUIDGID);
        let privileges = if clears_privileges { Privileges::Cleared } else { Privileges::Kept };
        let is_mapped = write_flags.contains(WriteFlags::FUSE_WRITE_CACHE);
        let length = data.len() as u64;
        if flags.0 & libc::O_DIRECT != 0
            && !is_mapped
            && !(offset | length).is_multiple_of(SECTOR_BYTES as u64)
        {
            return reply.error(Refusal::EINVAL);
        }
        let write = Write { file, offset, privileges, is_synced: flags.0 & libc::O_DSYNC != 0, is_mapped };
        let held = self.hold(FileOp::Write, file, Some(offset..offset + length));
        if held.is_none() {
            return self.write_and_answer(write, data, reply);
        }
        let data = data.to_vec();
        self.after(held, move |disk| disk.write_and_answer(write, &data, reply));
    }

    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        // Closing a file guarantees no durability.
        reply.ok();
    }

    fn fsync(&self, request: &Request, ino: INodeNo, _: FileHandle, datasync: bool, reply: ReplyEmpty) {
        let file = FileId(ino.0);
        let sync = if datasync { Sync::Data } else { Sync::Everything };
        let thread = request.pid();
        let held = self.hold(FileOp::Sync, file, None);
        self.after(held, move |disk| disk.sync_file(thread, file, sync, reply));
    }

    fn fsyncdir(&self, request: &Request, ino: INodeNo, fh: FileHandle, datasync: bool, reply: ReplyEmpty) {
        self.fsync(request, ino, fh, datasync, reply);
    }

    fn syncfs(&self, _: &Request, _: INodeNo, reply: ReplyEmpty) {
        self.sync(SyncScope::Disk, |done| answer(reply, done));
    }

    /// The requests of a [`CallForwarder`](crate::CallForwarder).
    fn ioctl(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        _: IoctlFlags,
        command: u32,
        argument: &[u8],
        _: u32,
        reply: ReplyIoctl,
    ) {
        let answer = |done| match done {
            Ok(()) => reply.ioctl(0, &[]),
            Err(refusal) => reply.error(refusal),
        };
        let argument = argument.to_vec();
        match command {
            SYNC_DISK => self.in_thread(move |disk| {
                // Some kernels start the writeback of mappings, but do not wait for it.
                let mapped = disk.shared.lock().mapped_files.iter().copied().collect();
                disk.invalidate(mapped);
                disk.sync(SyncScope::Disk, answer);
            }),
            COLLAPSE_RANGE => self.in_thread(move |disk| answer(disk.collapse(FileId(ino.0), &argument))),
            _ => answer(Err(Refusal::ENOTTY)),
        }
    }

    fn opendir(&self, _: &Request, ino: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        match self.on(|state| state.list(FileId(ino.0))) {
            Ok(number) => reply.opened(FileHandle(number), FopenFlags::empty()),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn readdir(&self, _: &Request, _: INodeNo, fh: FileHandle, offset: u64, mut reply: ReplyDirectory) {
        let filled = self.on(|state| {
            for (number, (name, file)) in
                (0..).zip(state.listing(fh.0)).skip(usize::try_from(offset).unwrap_or(0))
            {
                // A file may have been removed since.
                let kind = state.volume.file(*file).map_or(FileType::RegularFile, |file| kind(&file.body));
                if reply.add(INodeNo(file.0), number + 1, kind, name) {
                    break;
                }
            }
            Ok(())
        });
        match filled {
            Ok(()) => reply.ok(),
            Err(refusal) => reply.error(refusal),
        }
    }

    fn releasedir(&self, _: &Request, _: INodeNo, fh: FileHandle, _: OpenFlags, reply: ReplyEmpty) {
        self.finish(reply, |state| {
            state.end_listing(fh.0);
            Ok(())
        });
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let (free, total) = self.shared.lock().room();
        let page = PAGE_BYTES as u32;
        reply.statfs(total, free, free, total, free, page, 255, page);
    }

    fn setxattr(
        &self,
        _: &Request,
        ino: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: i32,
        _: u32,
        reply: ReplyEmpty,
    ) {
        self.finish(reply, |state| {
            state.check_room()?;
            let has = state.volume.attributes(FileId(ino.0))?.extended.contains_key(name);
            match flags {
                libc::XATTR_CREATE if has => return Err(Errno::EEXIST),
                libc::XATTR_REPLACE if !has => return Err(Errno::ENODATA),
                _ => {}
            }
            state.record(Subject::File(FileId(ino.0)), CallKind::SetAttributes);
            let attributes = state.volume.attributes_to_change(FileId(ino.0))?;
            attributes.extended.insert(name.to_owned(), value.to_owned());
            Ok(())
        });
    }

    fn getxattr(&self, _: &Request, ino: INodeNo, name: &OsStr, size: u32, reply: ReplyXattr) {
        let value = self.on(|state| {
            let attributes = state.volume.attributes(FileId(ino.0))?;
            attributes.extended.get(name).cloned().ok_or(Errno::ENODATA)
        });
        give(reply, size, value);
    }

    fn listxattr(&self, _: &Request, ino: INodeNo, size: u32, reply: ReplyXattr) {
        let names = self.on(|state| {
            let names = state.volume.attributes(FileId(ino.0))?.extended.keys();
            Ok(names.flat_map(|name| [name.as_encoded_bytes(), b"\0"].concat()).collect())
        });
        give(reply, size, names);
    }

    fn removexattr(&self, _: &Request, ino: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.finish(reply, |state| {
            state.record(Subject::File(FileId(ino.0)), CallKind::SetAttributes);
            let attributes = state.writable()?.attributes_to_change(FileId(ino.0))?;
            attributes.extended.remove(name).map(drop).ok_or(Errno::ENODATA)
        });
    }

    fn fallocate(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        length: u64,
        mode: i32,
        reply: ReplyEmpty,
    ) {
        self.finish(reply, |state| state.allocate(FileId(ino.0), offset, length, mode));
    }
}

impl From<fuser::Owner> for Owner {
    fn from(owner: fuser::Owner) -> Self {
        Self { user: owner.uid, group: owner.gid }
    }
}

fn entry(directory: INodeNo, name: &OsStr) -> DirEntry<'_> {
    DirEntry { directory: FileId(directory.0), name }
}

fn time(time: TimeOrNow, now: SystemTime) -> SystemTime {
    match time {
        TimeOrNow::SpecificTime(time) => time,
        TimeOrNow::Now => now,
    }
}

fn answer(reply: ReplyEmpty, done: Result<(), Refusal>) {
    match done {
        Ok(()) => reply.ok(),
        Err(refusal) => reply.error(refusal),
    }
}

/// Replies with a value, or with its length if the caller has only asked for the size.
fn give(reply: ReplyXattr, room: u32, value: Result<Vec<u8>, Refusal>) {
    match value {
        Ok(value) if room == 0 => {
            reply.size(u32::try_from(value.len()).expect("the kernel limits attributes"))
        }
        Ok(value) if value.len() <= room as usize => reply.data(&value),
        Ok(_) => reply.error(Refusal::ERANGE),
        Err(refusal) => reply.error(refusal),
    }
}

fn kind(body: &Body) -> FileType {
    match body {
        Body::File(_) => FileType::RegularFile,
        Body::Directory(_) => FileType::Directory,
        Body::Link(_) => FileType::Symlink,
        Body::Special { kind: libc::S_IFIFO, .. } => FileType::NamedPipe,
        Body::Special { kind: libc::S_IFCHR, .. } => FileType::CharDevice,
        Body::Special { kind: libc::S_IFBLK, .. } => FileType::BlockDevice,
        Body::Special { .. } => FileType::Socket,
    }
}

fn attributes(volume: &Volume, id: FileId) -> Result<FileAttr, Errno> {
    let file = volume.file(id)?;
    let Attributes { permissions, owner, times, .. } = &file.attributes;
    let (size, pages, rdev) = match &file.body {
        Body::File(contents) => (contents.length(), contents.page_count(), 0),
        Body::Link(target) => (target.len() as u64, 0, 0),
        Body::Directory(_) => (PAGE_BYTES as u64, 1, 0),
        Body::Special { device, .. } => (0, 0, *device),
    };
    let names = match &file.body {
        // A directory is also linked by its own `.` and by the `..` of each subdirectory.
        Body::Directory(_) if 0 < file.names => 2 + volume.subdirectory_count(id)?,
        _ => file.names,
    };
    Ok(FileAttr {
        ino: INodeNo(id.0),
        size,
        blocks: pages * (PAGE_BYTES / SECTOR_BYTES) as u64,
        atime: times.read,
        mtime: times.written,
        ctime: times.changed,
        crtime: SystemTime::UNIX_EPOCH,
        kind: kind(&file.body),
        perm: *permissions,
        nlink: names,
        uid: owner.user,
        gid: owner.group,
        rdev,
        blksize: PAGE_BYTES as u32,
        flags: 0,
    })
}
