//! Pipes and FIFOs with their bytes. A pipe is full when all its pages are used, so the copy has the bytes on as many pages.

use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::fs::OFlags;
use rustix::io::{ioctl_fionread, read, write};
use rustix::pipe::{PipeFlags, SpliceFlags, fcntl_getpipe_size, fcntl_setpipe_size, pipe_with, splice, tee};

use super::descriptions::{Description, events_of};
use super::mounts::{View, reopen};
use super::{Failure, refuse};
use crate::vdso::PAGE_BYTES;

/// Copies the descriptions at `indices`, which are those of one pipe. Returns a writer for each reader, if there is one.
pub(super) fn copy(
    list: &mut [Description],
    indices: &[usize],
    view: &mut View,
) -> Result<Vec<(usize, usize)>, Failure> {
    if indices.iter().any(|index| list[*index].flags.intersects(OFlags::DIRECT | OFlags::PATH)) {
        return refuse("a pipe that was opened with O_DIRECT or O_PATH");
    }
    let all_but = |access| {
        Vec::from_iter(indices.iter().copied().filter(|index| list[*index].flags & OFlags::ACCMODE != access))
    };
    let readers = all_but(OFlags::WRONLY);
    let writers = all_but(OFlags::RDONLY);
    let first = &list[indices[0]];
    let is_named = first.path.starts_with(b"/");
    let is_alone = events_of(&first.original)?.intersects(PollFlags::HUP | PollFlags::ERR);
    if !is_named && !is_alone && (readers.is_empty() || writers.is_empty()) {
        return refuse("a pipe to a process outside the simulation");
    }
    let (reader, writer) = if is_named {
        let both = view.open(&first.location()?, OFlags::RDWR)?;
        (both.try_clone()?, both)
    } else {
        new_pipe(PAGE_BYTES)?
    };
    fcntl_setpipe_size(&writer, fcntl_getpipe_size(&first.original)?)?;
    if let Some(index) = readers.first() {
        copy_bytes(&list[*index].original, &writer)?;
    }
    for index in indices {
        let description = &list[*index];
        // Only `open` sets this flag.
        let is_from_pipe_call = description.flags.bits() & LARGE_FILE == 0;
        list[*index].copy = Some(match (is_named, is_from_pipe_call) {
            (true, _) => view.open(&description.location()?, description.flags)?,
            (false, true) => if readers.contains(index) { &reader } else { &writer }.try_clone()?,
            (false, false) => reopen(&reader, description.flags)?,
        });
    }
    Ok(readers.into_iter().filter_map(|reader| Some((reader, *writers.first()?))).collect())
}

/// `O_LARGEFILE`, as the kernel defines it.
const LARGE_FILE: u32 = 0o100_000;

fn copy_bytes(original: &OwnedFd, copy: &OwnedFd) -> Result<(), Failure> {
    let mut left = ioctl_fionread(original)? as usize;
    if left == 0 {
        return Ok(());
    }
    let (all, all_writer) = new_pipe(fcntl_getpipe_size(original)?)?;
    let (one, one_writer) = new_pipe(PAGE_BYTES)?;
    tee(original, &all_writer, left, SpliceFlags::NONBLOCK)?;
    loop {
        let length = splice(&all, None, &one_writer, None, left, SpliceFlags::NONBLOCK)?;
        left -= length;
        if left == 0 {
            // Later writes are appended only to a page that was written.
            let mut last = vec![0; length];
            read(&one, &mut last)?;
            return if write(copy, &last)? == length { Ok(()) } else { refuse("the last page of a pipe") };
        }
        tee(&one, copy, length, SpliceFlags::NONBLOCK)?;
        read(&one, &mut vec![0; length])?;
    }
}

fn new_pipe(bytes: usize) -> Result<(OwnedFd, OwnedFd), Failure> {
    let (reader, writer) = pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK)?;
    fcntl_setpipe_size(&writer, bytes)?;
    Ok((reader, writer))
}
