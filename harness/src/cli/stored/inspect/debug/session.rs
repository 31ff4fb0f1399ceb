//! What the user has asked for at the moment at which a replay has stopped.

use std::io::{self, BufRead, BufReader, IsTerminal, Write};
use std::path::PathBuf;
use std::process::Command;

use histories::plain;
use record::Moment;
use record::store::RunDirectory;
use record::text::quoting::{path, shell};
use replication::NodeId;
use report::terminal;
use serde_json::Value;
use traced::debug::{Origin, interrupted};
use traced::world::debug::{CoreFile, ProcessInfo, Stopped, block_interrupts};

use super::console::Streams;
use super::runtimes::{JS_STACK_ALIAS, Runtime};
use super::{error_of, missing_node, stacks};
use crate::cli::CliError;
use crate::cli::stored::inspect::InsideArgs;
use crate::cli::stored::inspect::moment::At;

/// So many names are tried for a new directory.
const NAMES_MAX: u32 = 1_000;

const MICROSECOND_NS: i64 = 1_000;

pub(super) struct Session {
    pub(super) args: InsideArgs,
    /// The one that was asked for.
    pub(super) node: Option<NodeId>,
    pub(super) nodes: Vec<NodeId>,
    pub(super) at: At,
    pub(super) origin: Origin,
    pub(super) began_ns: u64,
    pub(super) directory: RunDirectory,
    /// A row with the inputs that have changed since the run was recorded, or nothing.
    pub(super) changes: String,
}

impl Session {
    /// Returns the exit code.
    pub(super) fn run(&self, stopped: &mut Stopped<'_>) -> Result<u8, CliError> {
        if let Some(divergence) = stopped.divergence() {
            let warning = format!("this is not the recorded run: the replay differs since {divergence}");
            write!(io::stderr(), "  diverged    {}\n{}", plain(&warning), self.changes)?;
        }
        if self.args.stacks {
            let mut nodes = self.node.map_or_else(|| self.nodes.clone(), |node| vec![node]);
            nodes.sort_by_key(|node| stopped.ending().is_none_or(|(ending, _)| ending != *node));
            for node in nodes {
                self.print_stacks(stopped, node)?;
            }
        }
        if !self.args.needs_node() {
            return Ok(0);
        }
        let node = self.node.or_else(|| stopped.ending().map(|(node, _)| node));
        let node = node.ok_or_else(|| missing_node(&self.args, &self.nodes))?;
        let heading = self.heading(stopped, node);
        let needs_process = self.args.core || self.args.gdb || self.args.shell || self.args.exec.is_some();
        if self.args.files || self.args.core && stopped.is_running(node) {
            self.write_files(stopped, node)?;
        }
        if needs_process && !stopped.is_running(node) {
            return Err(CliError::arguments(heading));
        }
        let arguments = match &self.args.exec {
            Some(command) => vec!["-c", command],
            // Without job control, because the node has no terminal.
            None if self.args.shell && io::stdin().is_terminal() => vec!["-i", "+m"],
            None if self.args.shell => Vec::new(),
            None if self.args.gdb => return self.attach_gdb(stopped, node),
            None => return Ok(0),
        };
        writeln!(io::stderr(), "{heading}")?;
        stopped.run_shell(node, &arguments, &mut Streams { has_input: self.args.shell }).map_err(error_of)
    }

    fn print_stacks(&self, stopped: &mut Stopped<'_>, node: NodeId) -> Result<(), CliError> {
        if self.node.is_some() && !self.args.files && !stopped.is_running(node) {
            return Err(CliError::arguments(self.heading(stopped, node)));
        }
        terminal::print(&format!("{}\n", self.heading(stopped, node)))?;
        let ending = stopped.ending().filter(|(ending, _)| *ending == node).map(|(_, ending)| ending);
        for process in self.choose(stopped, node, stopped.processes(node))? {
            let threads = stopped.stacks(node, &process)?;
            terminal::print(&stacks::text(&process, &threads, ending))?;
            terminal::print(&stacks::goroutines(&stopped.goroutines(node, &process)?))?;
            if let Some(runtime) = Runtime::of(&process) {
                let (run, at, pid) = (shell(self.directory.path()), self.at, process.id);
                let inspect = format!("tribunal inspect {run} --node {node} --at={at} --pid {pid}");
                terminal::print(&format!("\n    {}\n", plain(&runtime.advice(&inspect))))?;
            }
        }
        Ok(terminal::print("\n")?)
    }

    fn write_files(&self, stopped: &Stopped<'_>, node: NodeId) -> Result<(), CliError> {
        let dumped =
            if self.args.core { self.choose(stopped, node, stopped.servers(node))? } else { Vec::new() };
        let directory = self.create_directory(stopped, node)?;
        if !self.args.stacks {
            terminal::print(&format!("{}\n", self.heading(stopped, node)))?;
        }
        if self.args.files {
            stopped.copy_files(node, &directory, &*interrupted()?).map_err(error_of)?;
            terminal::print(&format!("  files     {}\n", path(&directory)))?;
        }
        for process in dumped {
            let CoreFile { path: core, program, libraries, .. } =
                stopped.write_core(node, &process, &directory)?;
            let search = libraries.map(|copies| format!("set solib-search-path {}", copies.display()));
            let search = search.map(|command| format!(" -iex {}", shell(command))).unwrap_or_default();
            let command = format!("gdb{search} {} {}", shell(&program), shell(&core));
            terminal::print(&format!("  core      {}\n", plain(&command)))?;
            if let Some(command) = Runtime::of(&process).and_then(|it| it.core_command(&program, &core)) {
                terminal::print(&format!("  frames    {}\n", plain(&command)))?;
            }
        }
        Ok(())
    }

    fn attach_gdb(&self, stopped: &mut Stopped<'_>, node: NodeId) -> Result<u8, CliError> {
        let servers = self.choose(stopped, node, stopped.servers(node))?;
        let process = servers
            .first()
            .ok_or_else(|| CliError::arguments(format!("{node} has no server at that moment")))?;
        let pid = stopped.detach(node, process)?;
        terminal::print(&format!(
            "{}\nProcess {} ({}) has left the simulation: it can compute, but its system calls fail.\n",
            self.heading(stopped, node),
            process.id,
            process.name
        ))?;
        let mut gdb = Command::new("gdb");
        gdb.args(["-q", "-iex", &format!("set sysroot /proc/{pid}/root")]);
        // The signals that have stopped its threads may still be pending.
        gdb.args(["-ex", "handle SIGSTOP nostop noprint nopass", "-ex", "set scheduler-locking on"]);
        if Runtime::of(process) == Some(Runtime::Node) {
            gdb.args(["-ex", JS_STACK_ALIAS]);
        }
        if let Some(thread) = stopped.ending_thread(node, process) {
            gdb.args(["-ex", &format!("thread {thread}")]);
        }
        gdb.arg(process.directory.join("exe")).args(["-p", &pid.to_string()]);
        // Ctrl-C is for gdb.
        block_interrupts()?;
        Ok(gdb.status()?.code().and_then(|code| code.try_into().ok()).unwrap_or(u8::MAX))
    }

    /// The process that `--pid` names, or else the `usual` ones.
    fn choose(
        &self,
        stopped: &Stopped<'_>,
        node: NodeId,
        usual: Vec<ProcessInfo>,
    ) -> Result<Vec<ProcessInfo>, CliError> {
        let Some(id) = self.args.pid.filter(|_| stopped.is_running(node)) else { return Ok(usual) };
        let all = stopped.processes(node);
        let found = all.iter().find(|process| process.id == id).ok_or_else(|| {
            let known: Vec<String> =
                all.iter().map(|process| format!("{} ({})", process.id, process.name)).collect();
            CliError::arguments(format!(
                "{node} has no process {id} at that moment; it has {}",
                known.join(", ")
            ))
        })?;
        Ok(vec![found.clone()])
    }

    /// One line about the state of `node`.
    fn heading(&self, stopped: &Stopped<'_>, node: NodeId) -> String {
        let now = self.origin.moment(stopped.time());
        let at = At::Time(now);
        if stopped.is_paused(node) {
            return format!("{node} at {at}, paused");
        }
        if !stopped.is_running(node) {
            let before =
                stopped.last_running(node).map(|time| At::Time(round_down(self.origin.moment(time))));
            let before =
                before.map_or_else(|| "has not run yet".to_owned(), |time| format!("ran until {time}"));
            let after =
                self.next_start(node, now).map(|start| At::Time(round_down(start.plus(MICROSECOND_NS))));
            let after =
                after.map_or_else(|| "does not start later".to_owned(), |time| format!("starts at {time}"));
            return format!("{node} is down at {at}: it {before}, and {after}");
        }
        match stopped.ending() {
            Some((ending_node, ending)) if ending_node == node => {
                format!("{node} at {at}, when its process {} {}", ending.process, ending.cause)
            }
            _ => format!("{node} at {at}"),
        }
    }

    /// By the node's event log in the recorded run.
    fn next_start(&self, node: NodeId, after: Moment) -> Option<Moment> {
        let log = BufReader::new(std::fs::File::open(self.directory.events(node)).ok()?);
        let events = log
            .split(b'\n')
            .map_while(Result::ok)
            .filter_map(|line| serde_json::from_slice::<Value>(&line).ok());
        let starts =
            events.filter(|event| event["event"] == "started").filter_map(|event| event["t"].as_u64());
        starts
            .map(|time| Moment::after_begin(time).minus(Moment::after_begin(self.began_ns).0))
            .find(|start| after <= *start)
    }

    /// A new one, so that nothing is overwritten.
    fn create_directory(&self, stopped: &Stopped<'_>, node: NodeId) -> Result<PathBuf, CliError> {
        let name = format!("{node}-at-{}", At::Time(self.origin.moment(stopped.time())));
        let parent = self.args.out.clone().unwrap_or_default();
        fs_err::create_dir_all(&parent)?;
        for number in 1..=NAMES_MAX {
            let directory = parent.join(if number == 1 { name.clone() } else { format!("{name}-{number}") });
            match fs_err::create_dir(&directory) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                created => return Ok(created.map(|()| directory)?),
            }
        }
        Err(CliError::harness(format!("there are {NAMES_MAX} directories called {name} already")))
    }
}

/// To a time that `--at` can name.
const fn round_down(moment: Moment) -> Moment {
    moment.minus(moment.0.rem_euclid(MICROSECOND_NS))
}
