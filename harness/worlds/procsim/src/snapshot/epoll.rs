//! Instances of epoll, with their ready lists.
//!
//! The ready list decides the order of events, and whether an edge is still to be reported. It also has entries that are no longer ready,
//! which keep their place if they become ready again. Only `epoll_wait` shows the list, and changes it. So every watched file is made to
//! report something, the list is read, and it is then built again, in the original as in the copy.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::{OwnedFd, RawFd};

use libc::{EPOLL_CTL_ADD, EPOLL_CTL_MOD, epoll_event};
use rustix::buffer::spare_capacity;
use rustix::event::epoll::{self, EventData, EventFlags};
use rustix::event::{EventfdFlags, Timespec, eventfd};
use rustix::fs::FileType;
use rustix::net::sockopt::socket_acceptconn;

use super::descriptions::{Description, events_of};
use super::{Failure, bound_sockets, number, refuse};
use crate::sys::snapshot as sys;

/// An entry with only these flags reports nothing. That is how `EPOLLONESHOT` disables it.
const MODES: u32 = (libc::EPOLLET | libc::EPOLLONESHOT | libc::EPOLLWAKEUP) as u32;

const EDGE: u32 = libc::EPOLLET as u32;
const ANY_EVENT: u32 = (libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLRDHUP) as u32;

/// Descriptions are given by their indices.
#[derive(Debug)]
struct Instance {
    description: usize,
    entries: Vec<Entry>,
    /// By their indices in `entries`.
    ready_list: Vec<usize>,
}

#[derive(Debug)]
struct Entry {
    description: usize,
    number: RawFd,
    event: epoll_event,
    /// Whether its file reports no event at all, unless it gets an [`Input`].
    is_silent: bool,
}

#[derive(Debug, Clone, Copy)]
enum Input {
    Byte { writer: usize },
    Connection,
}

/// The originals or their copies.
struct Side<'a> {
    files: Vec<&'a OwnedFd>,
    /// What makes each silent file readable.
    inputs: &'a BTreeMap<usize, Input>,
    /// What the first call for an entry does.
    operation: i32,
}

/// Fills the copies. `writers` has the description whose writes each pipe or socket reads.
pub(super) fn copy(list: &[Description], writers: &BTreeMap<usize, usize>) -> Result<(), Failure> {
    let indices = (0..list.len()).filter(|index| list[*index].is_epoll());
    let mut instances = indices.map(|index| Instance::of(list, index)).collect::<Result<Vec<_>, _>>()?;
    let entries = || instances.iter().flat_map(|instance| &instance.entries);
    let mut of_silent = BTreeMap::new();
    for entry in entries().filter(|entry| entry.is_silent) {
        // A read from a socket would be an edge for its peer.
        let is_noticed = |writer: usize| {
            list[writer].kind() == FileType::Socket
                && entries().any(|other| {
                    other.description == writer && other.event.events & libc::EPOLLOUT as u32 != 0
                })
        };
        let watched = &list[entry.description];
        let input = match writers.get(&entry.description) {
            Some(&writer) if !is_noticed(writer) => Input::Byte { writer },
            None if watched.bound_file().is_some() && socket_acceptconn(&watched.original)? => {
                Input::Connection
            }
            Some(_) | None => {
                return refuse(
                    "an instance of epoll that watches an abstract listener, or a full pipe or socket",
                );
            }
        };
        of_silent.insert(entry.description, input);
    }
    let files = list.iter().map(|description| &description.original).collect();
    let originals = Side { files, inputs: &of_silent, operation: EPOLL_CTL_MOD };
    originals
        .read_ready_lists(&mut instances)
        .and_then(|()| originals.build(&instances))
        .map_err(Failure::Broken)?;
    let files = list.iter().map(Description::copied).collect();
    let copies = Side { files, inputs: &of_silent, operation: EPOLL_CTL_ADD };
    copies.put_inputs()?;
    copies.add_disabled(&instances)?;
    Ok(copies.build(&instances)?)
}

impl Instance {
    fn of(list: &[Description], description: usize) -> Result<Self, Failure> {
        let Description { original: epoll, info, .. } = &list[description];
        let mut entries: Vec<Entry> = Vec::new();
        let mut counts = BTreeMap::new();
        for line in info.lines().filter(|line| line.starts_with("tfd:")) {
            let words: Vec<&str> = line.split_ascii_whitespace().collect();
            let [_, descriptor, _, events, _, data, _, inode, ..] = words[..] else {
                return refuse("an entry of epoll");
            };
            let descriptor = number(descriptor, 10)? as RawFd;
            let inode = number(inode.trim_start_matches("ino:"), 16)?;
            let event = epoll_event { events: number(events, 16)? as u32, u64: number(data, 16)? };
            let earlier: &mut usize = counts.entry(descriptor).or_default();
            let is_watched = |candidate: &Description| {
                candidate.stat.st_ino == inode
                    && sys::is_watched(&candidate.original, epoll, descriptor, *earlier).is_ok_and(|is| is)
            };
            let watched = list
                .iter()
                .position(is_watched)
                .filter(|index| !list[*index].is_epoll() && !list[*index].is_inotify());
            *earlier += 1;
            let (Some(watched), 0) = (watched, event.events & libc::EPOLLEXCLUSIVE as u32) else {
                return refuse(
                    "an instance of epoll that watches another one or inotify, or uses EPOLLEXCLUSIVE",
                );
            };
            // A pidfd stays ready once it is, so it has no place in the list before.
            let is_silent = !list[watched].is_pidfd() && events_of(&list[watched].original)?.is_empty();
            entries.push(Entry { description: watched, number: descriptor, event, is_silent });
        }
        Ok(Self { description, entries, ready_list: Vec::new() })
    }

    fn enabled(&self) -> impl Iterator<Item = (usize, &Entry)> {
        self.entries.iter().enumerate().filter(|(_, entry)| entry.event.events & !MODES != 0)
    }
}

impl Side<'_> {
    /// Leaves an input in each silent file.
    fn read_ready_lists(&self, instances: &mut [Instance]) -> io::Result<()> {
        // What is in a list before this one has been there before.
        let marker = eventfd(1, EventfdFlags::CLOEXEC)?;
        for instance in &*instances {
            epoll::add(
                self.files[instance.description],
                &marker,
                EventData::new_u64(u64::MAX),
                EventFlags::IN,
            )?;
        }
        self.put_inputs()?;
        for instance in instances {
            for (index, entry) in instance.enabled() {
                self.control(instance, EPOLL_CTL_MOD, entry, &[with(ANY_EVENT | EDGE, index as u64)])?;
            }
            let taken = self.take_events(instance)?.into_iter().map(|event| event.data.u64());
            instance.ready_list =
                taken.take_while(|data| *data != u64::MAX).map(|index| index as usize).collect();
            epoll::delete(self.files[instance.description], &marker)?;
        }
        Ok(())
    }

    /// An entry is disabled when it has reported an event.
    fn add_disabled(&self, instances: &[Instance]) -> io::Result<()> {
        for instance in instances {
            for entry in instance.entries.iter().filter(|entry| entry.event.events & !MODES == 0) {
                self.control(
                    instance,
                    EPOLL_CTL_ADD,
                    entry,
                    &[with(entry.event.events | ANY_EVENT, entry.event.u64)],
                )?;
            }
            self.take_events(instance)?;
        }
        Ok(())
    }

    /// Gives each enabled entry its events and its place, and takes the inputs out of the silent files.
    fn build(&self, instances: &[Instance]) -> io::Result<()> {
        let mut still_silent = Vec::new();
        for instance in instances {
            let listed = BTreeSet::from_iter(instance.ready_list.iter().copied());
            for (_, entry) in instance.enabled().filter(|(index, _)| !listed.contains(index)) {
                let event = if entry.is_silent { with(EDGE, 0) } else { entry.event };
                self.control(instance, self.operation, entry, &[event])?;
                still_silent.extend(entry.is_silent.then_some((instance, entry)));
            }
            // These edges have been reported before.
            self.take_events(instance)?;
            for entry in instance.ready_list.iter().map(|index| &instance.entries[*index]) {
                self.control(instance, self.operation, entry, &[with(ANY_EVENT, 0), entry.event])?;
            }
        }
        for (reader, input) in self.inputs {
            match input {
                Input::Byte { .. } => _ = rustix::io::read(self.files[*reader], &mut [0])?,
                Input::Connection => bound_sockets::take_connection(self.files[*reader])?,
            }
        }
        still_silent
            .into_iter()
            .try_for_each(|(instance, entry)| self.control(instance, EPOLL_CTL_MOD, entry, &[entry.event]))
    }

    fn put_inputs(&self) -> io::Result<()> {
        for (reader, input) in self.inputs {
            match input {
                Input::Byte { writer } => _ = rustix::io::write(self.files[*writer], &[0])?,
                Input::Connection => bound_sockets::queue_connection(self.files[*reader])?,
            }
        }
        Ok(())
    }

    fn control(
        &self,
        instance: &Instance,
        operation: i32,
        entry: &Entry,
        events: &[epoll_event],
    ) -> io::Result<()> {
        sys::control_epoll(
            self.files[instance.description],
            operation,
            (self.files[entry.description], entry.number),
            events,
        )
    }

    fn take_events(&self, instance: &Instance) -> io::Result<Vec<epoll::Event>> {
        let mut events = Vec::with_capacity(instance.entries.len() + 1);
        epoll::wait(
            self.files[instance.description],
            spare_capacity(&mut events),
            Some(&Timespec::default()),
        )?;
        Ok(events)
    }
}

const fn with(events: u32, data: u64) -> epoll_event {
    epoll_event { events, u64: data }
}
