//! Looks inside the nodes of a run of simulated processes, by replaying it up to a moment.

mod console;
mod runtimes;
mod session;
mod stacks;

use std::io::{self, Write};
use std::process::{Command, Stdio};
use std::slice;

use engine::Case;
use record::Moment;
use record::results::{Cause, NodeExit, Results};
use record::store::RunDirectory;
use record::story::EvidenceSource;
use replication::NodeId;
use report::Run;
use traced::Recorded;
use traced::debug::{Replayer, Target};
use trials::{Registry, RunOptions};

use self::session::Session;
use super::InspectArgs;
use super::moment::At;
use crate::cli::CliError;
use crate::cli::stored::{environment, needs_processes, replay};

/// An exit belongs to a failure that a node's log shows if it follows within this time, like that after a panic's message.
const EXIT_AFTER_ALARM_NS: i64 = 100_000_000;

/// Times are printed in these units, so a time that is typed in may be that of an exit, rounded.
const UNITS_NS: [i64; 3] = [1, 1_000, 1_000_000];

impl InspectArgs {
    /// Returns the exit code of the command or of gdb, and otherwise 0.
    pub(super) fn look_inside(self, directory: &RunDirectory) -> Result<u8, CliError> {
        let results = Results::read(&directory.results()).map_err(CliError::arguments)?;
        let Some(recorded) = Recorded::read(directory)? else {
            return Err(self.inside.refusal(&why_not(directory, &results)));
        };
        environment::restore_with(directory, |line| io::stderr().write_all(line.as_bytes()))?;
        let directory = RunDirectory::open(fs_err::canonicalize(directory.path())?);
        let mut case = Case::load(&directory, &Registry::standard()).map_err(CliError::arguments)?;
        recorded.restore_schedule(&mut case)?;
        let nodes = case.test.roster().all_nodes();
        let node = self.node.as_deref().map(|name| find_node(&nodes, name)).transpose()?;
        let at = self.around.unwrap_or(At::Failure);
        let target = target(at, node, &directory, &results)?;
        let node = match (node, target, &nodes[..]) {
            (Some(node), ..) | (None, _, &[node]) => Some(node),
            (None, Target::Exit { node, .. }, _) if self.inside.needs_node() => Some(node),
            (None, Target::Abort, _) => None,
            (None, ..) if self.inside.needs_node() => return Err(missing_node(&self.inside, &nodes)),
            (None, ..) => None,
        };
        if self.inside.gdb && Command::new("gdb").arg("--version").stdout(Stdio::null()).status().is_err() {
            return Err(CliError::arguments(
                "--gdb needs gdb in the PATH; --core writes a core file without it",
            ));
        }
        case.test.system.check_installed().map_err(CliError::arguments)?;
        trials::check(slice::from_ref(&case), RunOptions::SILENT)?;

        let replayer = Replayer::new(&case, &directory, results.began_ns);
        let session = Session {
            args: self.inside,
            node,
            nodes,
            at,
            origin: replayer.origin(),
            began_ns: results.began_ns.unwrap_or_default(),
            directory: directory.clone(),
            changes: replay::traced::changes(&recorded, &case),
        };
        replayer.look(target, move |stopped| session.run(stopped)).map_err(error_of)?
    }
}

/// Why a run without `simulation.json` cannot be looked into.
fn why_not(directory: &RunDirectory, results: &Results) -> String {
    if directory.call_checksums().exists() {
        "this run was interrupted, so it cannot be replayed exactly".to_owned()
    } else {
        needs_processes(directory, &results.system)
    }
}

fn find_node(nodes: &[NodeId], name: &str) -> Result<NodeId, CliError> {
    let found = nodes.iter().copied().find(|node| node.as_str() == name);
    found.ok_or_else(|| CliError::arguments(format!("the run has no node {name:?}; it has {}", list(nodes))))
}

fn missing_node(args: &super::InsideArgs, nodes: &[NodeId]) -> CliError {
    let option = args.options().last().unwrap_or_default();
    CliError::arguments(format!("{option} needs --node with one of {}", list(nodes)))
}

fn list(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}

fn target(
    at: At,
    node: Option<NodeId>,
    directory: &RunDirectory,
    results: &Results,
) -> Result<Target, CliError> {
    let time_of = |exit: &NodeExit| Moment::after_begin(exit.at_ns);
    let exits = || results.exits.iter();
    let (at, exit) = match at {
        At::Time(at) => {
            let end = Moment(((results.durations_ms.load + results.durations_ms.recover) * 1e6) as i64);
            let is_then = |exit: &&NodeExit| {
                let rounded = |unit: &i64| time_of(exit).plus(unit / 2).0 / unit * unit;
                node.is_none_or(|node| node == exit.node) && UNITS_NS.iter().map(rounded).any(|ns| ns == at.0)
            };
            let exit = exits().find(is_then);
            if exit.is_none() && Moment(0) < end && end < at {
                return Err(CliError::arguments(format!("--at {}: the run ended at {end}", At::Time(at))));
            }
            (at, exit)
        }
        At::Failure if results.began_ns.is_none() || results.cause == Some(Cause::Unsupported) => {
            return Ok(Target::Abort);
        }
        At::Failure => {
            let story = Run::read(directory.path()).map_err(CliError::arguments)?.story();
            let without_time =
                || CliError::arguments("the run has no failure with a time; choose one, as in --at 4.25s");
            let at = story.at.ok_or_else(without_time)?;
            let is_in_log =
                story.findings.first().is_some_and(|finding| finding.seen == EvidenceSource::Inside);
            let latest = at.plus(if is_in_log { EXIT_AFTER_ALARM_NS } else { 0 });
            let belonging = exits().filter(|exit| (at..=latest).contains(&time_of(exit)));
            (at, belonging.min_by_key(|exit| (node != Some(exit.node), exit.at_ns)))
        }
    };
    Ok(exit.map_or(Target::Time { at, node }, |exit| Target::Exit { at: time_of(exit), node: exit.node }))
}

fn error_of(error: io::Error) -> CliError {
    match error.kind() {
        io::ErrorKind::Interrupted => CliError::interrupted("interrupted"),
        io::ErrorKind::UnexpectedEof => CliError::arguments(error),
        _ => error.into(),
    }
}
