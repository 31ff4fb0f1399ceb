//! The interpreter's side of the pipes to the host of the clients.

use std::collections::VecDeque;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};

use histories::Completion;
use rustix::io::ioctl_fionbio;

use super::cluster::TracedCluster;
use super::protocol::{self, Reply, Request};

/// Reading at least so much may have made room in a pipe that was full.
const PIPE_PAGE_BYTES: usize = 4096;

#[derive(Debug)]
pub(super) struct ClientChannel {
    requests: PipeWriter,
    replies: PipeReader,
    /// The standard input and output of the host's program, until it is started.
    their_ends: Option<(PipeReader, PipeWriter)>,
    unsent: VecDeque<u8>,
    /// The beginning of a reply.
    partial: Vec<u8>,
    completions: Vec<Completion>,
    reply: Option<Reply>,
}

impl ClientChannel {
    pub(super) fn new() -> io::Result<Self> {
        let (input, requests) = io::pipe()?;
        let (replies, output) = io::pipe()?;
        ioctl_fionbio(&requests, true)?;
        ioctl_fionbio(&replies, true)?;
        Ok(Self {
            requests,
            replies,
            their_ends: Some((input, output)),
            unsent: VecDeque::new(),
            partial: Vec::new(),
            completions: Vec::new(),
            reply: None,
        })
    }

    pub(super) fn start(&mut self, cluster: &mut TracedCluster) -> io::Result<()> {
        let (input, output) = self.their_ends.take().expect("the clients are started once");
        cluster.simulation.watch_writes(cluster.hosts.clients(), &output)?;
        cluster.hosts.start_clients(&mut cluster.simulation, input, output)
    }

    /// Our ends of both pipes.
    pub(super) fn pipes(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        [self.requests.as_fd(), self.replies.as_fd()].into_iter()
    }

    pub(super) fn send(&mut self, request: &Request) {
        self.unsent.extend(protocol::line(request));
    }

    pub(super) fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    /// Writes as much as the pipe takes. Returns whether that was anything.
    pub(super) fn flush(&mut self) -> io::Result<bool> {
        if self.unsent.is_empty() {
            return Ok(false);
        }
        match self.requests.write(self.unsent.make_contiguous()) {
            Ok(written) => {
                self.unsent.drain(..written);
                Ok(true)
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Reads what has been written. Returns whether the writer may be waiting for room.
    pub(super) fn receive(&mut self) -> io::Result<bool> {
        let before = self.partial.len();
        match self.replies.read_to_end(&mut self.partial) {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
            _ => {}
        }
        let was_full = PIPE_PAGE_BYTES <= self.partial.len() - before;
        let Some(last) = self.partial[before..].iter().rposition(|byte| *byte == b'\n') else {
            return Ok(was_full);
        };
        let lines: Vec<u8> = self.partial.drain(..=before + last).collect();
        for line in lines.split_inclusive(|byte| *byte == b'\n') {
            match serde_json::from_slice(line)? {
                Reply::Completed { process, outcome, node } => {
                    self.completions.push(Completion {
                        process,
                        outcome: outcome.into(),
                        node: node.map(Into::into),
                    });
                }
                reply => self.reply = Some(reply),
            }
        }
        Ok(was_full)
    }

    pub(super) const fn has_completions(&self) -> bool {
        !self.completions.is_empty()
    }

    pub(super) fn take_completions(&mut self) -> Vec<Completion> {
        std::mem::take(&mut self.completions)
    }

    /// The reply to a request other than an invocation.
    pub(super) const fn take_reply(&mut self) -> Option<Reply> {
        self.reply.take()
    }
}
