//! Runs test commands on a node, as the interpreter orders, and logs how they end.
//!
//! They are children of the supervisor, so they share the node's network, disk and clock, and are paused and killed with it.

mod catalogue;
mod failed_tests;
mod running;
mod sdk_files;

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use contract::event_log::EventLog as Tail;
use contract::test_commands::{CommandEnd, CommandId, ORDERS, Order, TestCommand};
use nemesis_policy::safe_open;
use rustix::event::PollFd;

pub(super) use self::catalogue::Catalogue;
use self::running::{KeptLogs, Running};
pub(super) use self::sdk_files::SdkFiles;
use super::assertions::{DIRECTORY, Filter};
use super::wakeup::{Watcher, Woken};
use crate::event::{Event, EventLog};

/// The directory in a node's home with the output of its test commands.
const LOGS: &str = "tests";

/// The longest order, in bytes.
const ORDER_BYTES_MAX: usize = 64 << 10;

/// The test commands of one incarnation of a node.
pub(super) struct TestCommands<'a> {
    catalogue: Catalogue<'a>,
    sdk: SdkFiles,
    orders: Tail,
    /// The node's home, writable.
    records: PathBuf,
    running: BTreeMap<CommandId, Running>,
    kept_logs: KeptLogs,
    /// Thousands of commands evaluate the same assertions, so they share this.
    filter: Filter,
    has_logged_finish: bool,
    expects_assertions: bool,
}

impl<'a> TestCommands<'a> {
    /// Ignores the orders that earlier incarnations got.
    pub(super) fn open(
        catalogue: Catalogue<'a>,
        sdk: SdkFiles,
        home: &Path,
        records: &Path,
        watcher: Option<&Watcher>,
    ) -> io::Result<Self> {
        fs::create_dir_all(records.join(LOGS))?;
        safe_open::open_with(&records.join(ORDERS), OpenOptions::new().create(true).append(true))?;
        let expects_assertions = !catalogue.service.tests.is_empty() || catalogue.found_templates().is_some();
        if let Some(watcher) = watcher {
            watcher.watch_orders(&home.join(ORDERS), &home.join(DIRECTORY))?;
            if expects_assertions {
                watcher.watch_writers(&home.join(DIRECTORY))?;
            }
        }
        Ok(Self {
            catalogue,
            sdk,
            orders: Tail::at_end(home.join(ORDERS), ORDER_BYTES_MAX),
            records: records.to_owned(),
            running: BTreeMap::new(),
            kept_logs: KeptLogs::default(),
            filter: Filter::default(),
            has_logged_finish: false,
            expects_assertions,
        })
    }

    /// Whether the node has test commands, or was prepared for Antithesis.
    pub(super) const fn expects_assertions(&self) -> bool {
        self.expects_assertions
    }

    /// Gives the server its variables, and logs whether the node was prepared for Antithesis.
    pub(super) fn prepare_server(
        &mut self,
        server: &mut Command,
        seed: u64,
        log: &mut EventLog,
    ) -> io::Result<()> {
        self.sdk.prepare_server(server, seed)?;
        log.write_changes(self.catalogue.found_templates().map(Event::FoundTemplates))
    }

    /// Executes new orders, and logs what the commands have done.
    pub(super) fn poll(&mut self, woken: &Woken, log: &mut EventLog) -> io::Result<()> {
        let mut events = Vec::new();
        if woken.is_ready(self.sdk.fifo()) {
            self.sdk.read_fifo(&mut self.filter, &mut events);
        }
        if woken.written.assertions {
            for Running { assertions, .. } in self.running.values_mut() {
                events.extend(assertions.note_writers(woken));
                events.extend(assertions.read(&mut self.filter));
            }
            // Without a free file descriptor, the orders are read later.
            for line in self.orders.fresh_lines().unwrap_or_default() {
                self.execute(serde_json::from_str(&line)?, &mut events);
            }
            self.sdk.read_files(&mut self.filter, &mut events);
            events.extend(self.sdk.take_quiet_request());
            // Before the node has heard from the interpreter, there are no faults to wait for.
            if self.orders.position() == 0 {
                self.sdk.confirm_quiet_request();
            }
        }
        let ended = self.running.extract_if(.., |_, running| running.has_ended(woken));
        for (id, running) in Vec::from_iter(ended) {
            self.finish(id, running, &mut events);
        }
        log.write_changes(events)
    }

    /// Logs once that the program of the node has succeeded.
    pub(super) fn note_finish(&mut self, log: &mut EventLog) -> io::Result<()> {
        let is_logged = std::mem::replace(&mut self.has_logged_finish, true);
        if is_logged { Ok(()) } else { log.write(Event::Finished) }
    }

    /// Logs the last assertions of a node that ends.
    pub(super) fn drain(&mut self, log: &mut EventLog) -> io::Result<()> {
        let mut events = Vec::new();
        self.sdk.read_fifo(&mut self.filter, &mut events);
        self.sdk.read_files(&mut self.filter, &mut events);
        self.sdk.end_line(&mut self.filter, &mut events);
        log.write_changes(events)
    }

    /// Ends the commands that still run, because the node starts again.
    pub(super) fn kill_all(&mut self) {
        self.running.values_mut().for_each(Running::kill);
    }

    /// When it must be polled again, unless something happens before.
    pub(super) fn due(&self) -> Option<Instant> {
        self.running.values().map(Running::due).min()
    }

    pub(super) fn socket(&self) -> PollFd<'_> {
        PollFd::new(self.sdk.fifo(), rustix::event::PollFlags::IN)
    }

    fn execute(&mut self, order: Order, events: &mut Vec<Event>) {
        match order {
            Order::List => {
                let (commands, warnings) = self.catalogue.list();
                events.extend(warnings.into_iter().map(Event::Warning));
                events.push(Event::ListedTests(commands));
            }
            Order::Start { id, command, seed } => {
                let name = command.to_string();
                match self.start(id, command, seed) {
                    Ok(running) => {
                        self.running.insert(id, running);
                        events.push(Event::TestStarted { id, name });
                    }
                    Err(error) => {
                        let outcome = CommandEnd::NotStarted(error.to_string());
                        events.push(Event::TestEnded { id, name, outcome });
                    }
                }
            }
            Order::Kill(id) => self.running.get_mut(&id).into_iter().for_each(Running::kill),
            Order::ConfirmQuietPeriod => self.sdk.confirm_quiet_request(),
        }
    }

    fn start(&mut self, id: CommandId, command: TestCommand, seed: u64) -> io::Result<Running> {
        let mut process = self.catalogue.process(&command)?;
        let assertions = self.sdk.prepare_command(&mut process, id, seed)?;
        let inconclusive = self.catalogue.inconclusive(&command).to_vec();
        let log = Path::new(LOGS).join(format!("{}.{}.log", running::file_name(&command), id.0));
        Running::start(process, command, inconclusive, assertions, &self.records, log)
    }

    /// The assertions of a command come before its end, after which the run may be over.
    fn finish(&mut self, id: CommandId, mut running: Running, events: &mut Vec<Event>) {
        events.extend(running.assertions.drain(&mut self.filter));
        self.sdk.read_fifo(&mut self.filter, events);
        self.sdk.read_files(&mut self.filter, events);
        self.sdk.remove_command(id);
        let name = running.command.to_string();
        let outcome = running.finish(&self.records, &mut self.kept_logs);
        events.push(Event::TestEnded { id, name, outcome });
    }
}
