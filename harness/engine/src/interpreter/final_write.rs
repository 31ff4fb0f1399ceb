//! The write after the last fault. A system can answer reads and never accept a write again.

use std::io;
use std::time::Duration;

use contract::observations::FinalWrite;
use histories::{Outcome, Process};

use super::{Interpreter, LAST_KEY};
use crate::generator::Op;
use crate::workload::Attempt;

/// If the first client has had no success after this time, further clients ask all nodes at once.
const ALONE_MAX: Duration = Duration::from_secs(1);

/// Each node is then asked by 2 clients, which pause for half a second after a failure.
const CLIENTS_PER_NODE: u64 = 2;
const PAUSE: Duration = Duration::from_millis(500);

/// A write that is repeated, each time with another value.
struct Repetition<'a> {
    key: &'a str,
    attempt: Attempt,
    tries: u64,
    is_accepted: bool,
    /// The index of the client that makes all attempts, once there is one. It moves on after each failure.
    client: Option<u64>,
}

impl Interpreter<'_> {
    /// Returns the first write that the system has not accepted, or else the last one.
    pub(super) fn write_in_each_workload(&mut self) -> io::Result<Option<FinalWrite>> {
        let mut last = None;
        for (workload, _) in self.test.workloads() {
            let definition = workload.kind().definition();
            let Some(attempt) = definition.last_write else { continue };
            let prefix =
                if self.test.mix().is_some() { definition.object.mixed_key_prefix() } else { String::new() };
            let write = self.write_once(&(prefix + LAST_KEY), attempt)?;
            last = Some(write);
            if !write.accepted {
                break;
            }
        }
        Ok(last)
    }

    /// Repeats a write of `key` until it succeeds. When the time to recover is over, every node is asked once more.
    fn write_once(&mut self, key: &str, attempt: Attempt) -> io::Result<FinalWrite> {
        let begin = self.now();
        let write = &mut Repetition { key, attempt, tries: 0, is_accepted: false, client: None };
        let asks_all_at_once = self.leaders.is_some();
        let alone = if asks_all_at_once { ALONE_MAX.min(self.test.recovery) } else { self.test.recovery };
        while !write.is_accepted && self.since(begin) < alone && self.should_retry(begin) {
            self.begin_write(write)?;
            self.await_write(write, begin + alone)?;
            if !write.is_accepted && self.processes.busy() == 0 {
                self.idle(Duration::MAX);
            }
        }
        if asks_all_at_once && !write.is_accepted {
            self.write_at_all_nodes(write, begin)?;
        }
        self.finish_write(write)?;
        let mut failed = Vec::new();
        for _ in 0..self.nodes_to_ask() {
            if write.is_accepted || !self.must_ask_every_node() {
                break;
            }
            self.processes.end_rests();
            self.prefer_unasked_nodes(&failed);
            failed.extend(self.begin_write(write)?);
            self.finish_write(write)?;
        }
        Ok(FinalWrite { begin, took: self.since(begin), accepted: write.is_accepted })
    }

    /// One client could spend all the time waiting at followers, and the run would not show whether the leader was back in time.
    fn write_at_all_nodes(&mut self, write: &mut Repetition<'_>, begin: Duration) -> io::Result<()> {
        let writers = CLIENTS_PER_NODE * self.nodes_to_ask() as u64;
        self.replace_clients();
        while !write.is_accepted && self.should_retry(begin) {
            for process in self.processes.all_free(self.now()) {
                if self.processes.client_index(process) < writers {
                    self.invoke_write(write, process)?;
                }
            }
            let mut ended = Vec::new();
            self.wait(begin + self.test.recovery, |_, end| {
                write.is_accepted |= matches!(end.outcome, Outcome::Ok(_));
                ended.push(end.process);
            })?;
            let until = self.now() + PAUSE;
            ended.into_iter().for_each(|process| self.processes.rest_client_of(process, until));
        }
        self.processes.end_rests();
        Ok(())
    }

    /// Returns the process that writes. `None` while an attempt is in progress.
    fn begin_write(&mut self, write: &mut Repetition<'_>) -> io::Result<Option<Process>> {
        let Some(process) = self.writer(write.client) else { return Ok(None) };
        if self.clients_move_on() {
            write.client = Some(self.processes.client_index(process));
        }
        self.invoke_write(write, process)?;
        Ok(Some(process))
    }

    fn invoke_write(&mut self, write: &mut Repetition<'_>, process: Process) -> io::Result<()> {
        write.tries += 1;
        let Attempt { f, value } = write.attempt;
        self.invoke(Op { f, key: write.key.into(), value: value(write.key, write.tries) }.by(process))
    }

    /// The process of `client`, or any one. `None` while an attempt is in progress.
    fn writer(&mut self, client: Option<u64>) -> Option<Process> {
        let mut free = self.processes.all_free(self.now());
        free.retain(|process| client.is_none_or(|client| self.processes.client_index(*process) == client));
        if self.processes.busy() == 0 { free.first().copied() } else { None }
    }

    fn await_write(&mut self, write: &mut Repetition<'_>, until: Duration) -> io::Result<()> {
        self.wait(until, |_, end| write.is_accepted |= matches!(end.outcome, Outcome::Ok(_)))
    }

    fn finish_write(&mut self, write: &mut Repetition<'_>) -> io::Result<()> {
        while self.awaits_clients() {
            self.await_write(write, Duration::MAX)?;
        }
        Ok(())
    }
}
