//! Asks the kernel which descriptors are ready, and remembers its answers for as long as they hold.
//!
//! A host looks for threads to wake after nearly every step, and polling all their descriptors would cost a third of that step. But few
//! steps can make a descriptor ready:
//!
//! * A TCP or UDP socket becomes ready through the network stack, which counts its changes of each socket.
//! * An epoll instance can become ready whenever a program runs, because `epoll_ctl` is not trapped.
//! * Pipes and the other descriptors need a [`Change::Local`].
//!
//! An answer that is forgotten too early costs only a poll. So whatever is not known to be harmless counts as a local change.

use std::io;

use rustix::event::{PollFd, PollFlags};

use crate::descriptor::{Descriptor, Kind, poll_now};

/// Something that has happened on a host, and may have made a descriptor ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Change {
    /// It concerns only TCP and UDP sockets, and epoll instances.
    SocketsAndEpoll,
    /// It may concern any descriptor.
    Local,
}

/// Counts the changes of a host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    all: u64,
    local: u64,
}

/// What the kernel last said about a descriptor.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Answer {
    asked: PollFlags,
    ready: PollFlags,
    changes: Changes,
    socket_changes: u64,
}

impl Changes {
    pub(crate) fn note(&mut self, change: Change) {
        self.all += 1;
        self.local += u64::from(change == Change::Local);
    }

    /// The events that are ready on each descriptor, of those that are asked for it.
    pub(crate) fn ready_events<'a>(
        self,
        descriptors: impl Iterator<Item = (&'a Descriptor, PollFlags)>,
    ) -> io::Result<Vec<PollFlags>> {
        let mut events = Vec::with_capacity(descriptors.size_hint().0);
        let mut unknown = Vec::new();
        for (descriptor, asked) in descriptors {
            let known = self.known_events(descriptor, asked);
            if known.is_none() {
                unknown.push((events.len(), descriptor, asked));
            }
            events.push(known.unwrap_or(PollFlags::empty()));
        }
        if unknown.is_empty() {
            return Ok(events);
        }
        let mut polled = Vec::from_iter(
            unknown.iter().map(|(_, descriptor, asked)| PollFd::new(&descriptor.file, *asked)),
        );
        poll_now(&mut polled)?;
        for (&(index, descriptor, asked), polled) in unknown.iter().zip(&polled) {
            events[index] = polled.revents();
            self.remember(descriptor, asked, polled.revents());
        }
        Ok(events)
    }

    pub(crate) fn is_ready(self, descriptor: &Descriptor, asked: PollFlags) -> io::Result<bool> {
        if let Some(ready) = self.known_events(descriptor, asked) {
            return Ok(!ready.is_empty());
        }
        let mut polled = [PollFd::new(&descriptor.file, asked)];
        poll_now(&mut polled)?;
        self.remember(descriptor, asked, polled[0].revents());
        Ok(!polled[0].revents().is_empty())
    }

    /// `None` if only the kernel can tell.
    pub(crate) fn known_events(self, descriptor: &Descriptor, asked: PollFlags) -> Option<PollFlags> {
        let answer = descriptor.last_answer.get().filter(|answer| answer.asked == asked)?;
        // Any step may have taken what was ready.
        let follows_all_changes = descriptor.may_be_epoll || !answer.ready.is_empty();
        let is_host_unchanged =
            if follows_all_changes { answer.changes == self } else { answer.changes.local == self.local };
        (is_host_unchanged && answer.socket_changes == socket_changes(descriptor)).then_some(answer.ready)
    }

    pub(crate) fn remember(self, descriptor: &Descriptor, asked: PollFlags, ready: PollFlags) {
        let socket_changes = socket_changes(descriptor);
        descriptor.last_answer.set(Some(Answer { asked, ready, changes: self, socket_changes }));
    }
}

fn socket_changes(descriptor: &Descriptor) -> u64 {
    match &descriptor.kind {
        Kind::Internet(socket) => socket.changes(),
        Kind::File
        | Kind::Random
        | Kind::Pipe
        | Kind::Socket
        | Kind::Timer { .. }
        | Kind::Signals { .. }
        | Kind::Anonymous => 0,
    }
}

#[cfg(test)]
mod tests {
    use rustix::event::epoll;

    use super::*;

    #[test]
    fn a_pipe_is_polled_again_only_after_a_local_change() -> io::Result<()> {
        let (reader, writer) = io::pipe()?;
        let pipe = Descriptor::new(reader.into(), |_| None)?;
        let mut changes = Changes::default();
        assert!(!changes.is_ready(&pipe, PollFlags::IN)?);
        changes.note(Change::SocketsAndEpoll);
        assert_eq!(changes.known_events(&pipe, PollFlags::IN), Some(PollFlags::empty()));
        assert_eq!(changes.known_events(&pipe, PollFlags::OUT), None);

        rustix::io::write(&writer, &[0])?;
        changes.note(Change::Local);
        assert!(changes.is_ready(&pipe, PollFlags::IN)?);
        changes.note(Change::SocketsAndEpoll);
        assert_eq!(changes.known_events(&pipe, PollFlags::IN), None);
        Ok(())
    }

    #[test]
    fn an_epoll_instance_is_polled_again_after_any_change() -> io::Result<()> {
        let epoll = Descriptor::new(epoll::create(epoll::CreateFlags::CLOEXEC)?, |_| None)?;
        let mut changes = Changes::default();
        assert!(!changes.is_ready(&epoll, PollFlags::IN)?);
        assert_eq!(changes.known_events(&epoll, PollFlags::IN), Some(PollFlags::empty()));
        changes.note(Change::SocketsAndEpoll);
        assert_eq!(changes.known_events(&epoll, PollFlags::IN), None);
        Ok(())
    }
}
