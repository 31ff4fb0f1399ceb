//! `tribunal inspect`: what happened in a recorded run, in the terminal.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod debug;
mod json;
mod moment;

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use histories::plain;
use nemesis_policy::UnknownName;
use record::counted;
use record::results::{OpCounts, VerdictKind};
use record::store::{RunDirectory, SHRUNK, Store};
use record::text::quoting::shell;
use report::clues::{self, Detail};
use report::{Run, Selection, Timeline, terminal};

use self::moment::At;
use super::replay;
use crate::cli::CliError;
use crate::cli::output::next_steps;

/// The overview of a valid run lists so many faults.
const FAULTS_MAX: usize = 20;

/// Which run, and what of it.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  tribunal inspect latest\n  tribunal inspect latest --key k1\n  \
    tribunal inspect latest --node n2 --at 9.4s\n  tribunal inspect latest --node n2 --at 9.4s --stacks\n  \
    tribunal inspect latest --node n2 --at failure --exec 'ls -l'")]
pub struct InspectArgs {
    /// A run or a finding: its directory, or its name in the store
    #[arg(default_value = "latest")]
    run: String,
    /// Show the operations on this key
    #[arg(long, help_heading = "Selection")]
    key: Option<String>,
    /// Show the operations of this client process
    #[arg(long, help_heading = "Selection")]
    process: Option<u64>,
    /// Show everything this node logged, and the operations it answered
    #[arg(long, help_heading = "Selection")]
    node: Option<String>,
    /// The moment to show: a time of the report, such as 4.25s, or failure [default: failure]
    #[arg(long, visible_alias = "at", value_name = "TIME", value_parser = At::parse, allow_hyphen_values = true)]
    #[arg(help_heading = "Selection")]
    around: Option<At>,
    /// Print the whole story as one JSON document, with the operations that prove it and the next commands
    #[arg(long, conflicts_with_all = ["key", "process", "node", "around"], help_heading = "Output")]
    json: bool,
    /// Where runs are kept
    #[arg(long, default_value = "store", help_heading = "Output")]
    store: PathBuf,
    #[command(flatten)]
    inside: InsideArgs,
}

/// What to look at in a replay that is stopped at the moment.
#[derive(Debug, Args)]
#[command(next_help_heading = "Inside a node, for a simulated run of a system with a manifest")]
#[group(id = "inside", conflicts_with_all = ["key", "process", "json"])]
struct InsideArgs {
    /// Print the stacks of all threads [default: of all nodes]
    #[arg(long)]
    stacks: bool,
    /// Copy the node's data and logs as they were
    #[arg(long)]
    files: bool,
    /// Write core files of the node's servers, and print the gdb commands that open them
    #[arg(long)]
    core: bool,
    /// Attach gdb to the node's server
    #[arg(long, conflicts_with_all = ["exec", "shell"])]
    gdb: bool,
    /// Run this shell command in the node, inside the simulation, and exit with its code
    #[arg(long, value_name = "COMMAND", conflicts_with = "shell")]
    exec: Option<String>,
    /// Run commands from standard input in the same way; simulated time stands still between them
    #[arg(long)]
    shell: bool,
    /// The process for --stacks, --core and --gdb, by the id that --stacks shows
    #[arg(long, requires = "node")]
    pid: Option<i32>,
    /// Where --files and --core create their directory [default: the current directory]
    #[arg(long, value_name = "DIRECTORY")]
    out: Option<PathBuf>,
}

impl InspectArgs {
    /// Prints the story of the run, or the part of its timeline that was asked for.
    pub fn execute(self) -> Result<u8, CliError> {
        self.inside.check()?;
        if self.inside.options().next().is_some() {
            let directory = replay::find(&self.store, &self.run)?;
            #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
            return self.look_inside(&directory);
            #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
            return Err(self
                .inside
                .refusal(&format!("only Linux on x86-64 can replay {}", shell(directory.path()))));
        }
        let is_whole =
            self.key.is_none() && self.process.is_none() && self.node.is_none() && self.around.is_none();
        if is_whole && let Some((directory, results)) = Store::at(&self.store).find_crash_test(&self.run) {
            if self.json {
                terminal::print_exactly(&results.json()?)?;
            } else {
                terminal::print(&report::crash_test::summary(&results, directory.path()))?;
            }
            return Ok(0);
        }
        let directory = replay::find(&self.store, &self.run)?;
        let run = Run::read(directory.path()).map_err(CliError::arguments)?;
        if self.json {
            terminal::print_json(&json::of(directory.path(), &run, &run.story()))?;
            return Ok(0);
        }
        if is_whole {
            terminal::print(&terminal::story(run.results.verdict, &run.story()))?;
            let sections = clues::sections(run.clues(), Detail::Full);
            terminal::print(&terminal::with_bold_headings(&clues::text(&sections)))?;
            if run.results.verdict == VerdictKind::Valid {
                terminal::print(&overview(&run))?;
            }
            terminal::print(&format!("\n  replay    {}\n", next_steps::replay(directory.path())))?;
            let smallest = directory.path().join(SHRUNK);
            if smallest.exists() {
                terminal::print(&format!("  smallest  tribunal inspect {}\n", shell(smallest)))?;
            }
        } else {
            self.node.iter().try_for_each(|node| check_node(node, &run))?;
            let around = self.around.and_then(At::time);
            let commands = self.commands_for_moment(&directory);
            let selection = Selection { key: self.key, process: self.process, node: self.node, around };
            terminal::print(&format!("{}{commands}", Timeline::of(&run, &selection)))?;
        }
        Ok(0)
    }

    /// The commands that look inside a node at the moment that was asked for. Empty if the run has none.
    fn commands_for_moment(&self, directory: &RunDirectory) -> String {
        let Some(at) = self.around else { return String::new() };
        if !directory.simulation().exists() {
            return String::new();
        }
        let run = format!("tribunal inspect {} --at {at}", shell(directory.path()));
        let of_node = format!("{run} --node {}", shell(self.node.as_deref().unwrap_or("n1")));
        let stacks = if self.node.is_some() { &of_node } else { &run };
        format!(
            "\n  stacks    {stacks} --stacks\n  files     {of_node} --files\n  core      {of_node} --core\n  \
             gdb       {of_node} --gdb\n  shell     {of_node} --shell\n"
        )
    }
}

fn check_node(wanted: &str, run: &Run) -> Result<(), CliError> {
    let answering = run.history.operations().iter().filter_map(|operation| operation.node);
    let nodes = BTreeSet::from_iter(run.logs.iter().map(|log| log.name.as_str()).chain(answering));
    if nodes.contains(wanted) {
        return Ok(());
    }
    Err(CliError::arguments(UnknownName::new("node", wanted, nodes).to_string()))
}

/// What a valid run has done.
fn overview(run: &Run) -> String {
    let OpCounts { invoked, ok, fail, info } = run.results.ops;
    let mut text = format!("\n  run       {}\n", plain(&run.title));
    text += &format!("  done      {}: {ok} ok, {fail} fail, {info} info\n", counted(invoked, "operation"));
    let labels = ["faults"].into_iter().chain(std::iter::repeat(""));
    let faults = Vec::from_iter(run.results.applied_faults().map(|fault| plain(&fault.sentence())));
    text.extend(
        labels.zip(faults.iter().take(FAULTS_MAX)).map(|(label, fault)| format!("  {label:<9} {fault}\n")),
    );
    if FAULTS_MAX < faults.len() {
        text += &format!("            and {} more; see the report\n", faults.len() - FAULTS_MAX);
    }
    text
}

impl InsideArgs {
    /// Those that were given, and ask for a replay.
    fn options(&self) -> impl Iterator<Item = &'static str> {
        let all = [
            ("--stacks", self.stacks),
            ("--files", self.files),
            ("--core", self.core),
            ("--gdb", self.gdb),
            ("--exec", self.exec.is_some()),
            ("--shell", self.shell),
        ];
        all.into_iter().filter(|(_, is_given)| *is_given).map(|(option, _)| option)
    }

    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    fn needs_node(&self) -> bool {
        self.options().any(|option| option != "--stacks")
    }

    fn check(&self) -> Result<(), CliError> {
        if self.pid.is_some() && !(self.stacks || self.core || self.gdb) {
            Err(CliError::arguments("--pid needs --stacks, --core or --gdb"))
        } else if self.out.is_some() && !(self.files || self.core) {
            Err(CliError::arguments("--out needs --files or --core"))
        } else {
            Ok(())
        }
    }

    fn refusal(&self, reason: &str) -> CliError {
        let option = self.options().next().unwrap_or_default();
        CliError::arguments(format!("{option} needs a run of simulated processes: {reason}"))
    }
}
