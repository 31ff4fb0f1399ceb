//! The command line.

pub mod campaign;
#[cfg(target_os = "linux")]
pub mod crash;
pub mod error;
mod findings;
pub mod history;
#[cfg(feature = "builtin")]
mod instances;
#[cfg(feature = "maelstrom")]
pub mod maelstrom;
pub mod manual;
pub mod memory;
#[cfg(not(target_os = "linux"))]
mod needs_linux;
mod output;
mod project;
pub mod run;
pub mod setup;
mod shared_args;
pub mod stored;
mod upgrade;
mod warning;

use build_info::VERSION_AND_COMMIT;
use clap::{Parser, Subcommand};
use trials::Registry;
use trials::runner::node_command::NodeCommand;

#[cfg(not(target_os = "linux"))]
use self::needs_linux::{CrashArgs, DoctorArgs, TryArgs};
#[cfg(target_os = "linux")]
use self::{crash::CrashArgs, setup::doctor::DoctorArgs, setup::try_system::TryArgs};

pub use error::CliError;
use record::text::duration;

/// Tests replicated systems with real processes and real faults, and gives a verdict with evidence.
#[derive(Debug, Parser)]
#[command(name = "tribunal", version = VERSION_AND_COMMIT, max_term_width = 110, disable_help_subcommand = true)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Tests a system with a workload and faults of your choice
    Run(Box<run::RunArgs>),
    /// Finds the bugs of a system, and chooses workloads and faults itself
    Search(Box<campaign::SearchArgs>),
    /// Runs many systems and workloads within a budget, and gives one verdict
    Campaign(Box<campaign::CampaignArgs>),
    /// Tests a storage engine at every point at which the power can fail, without a server or a manifest
    Crash(Box<CrashArgs>),
    /// Lists the bugs that were found, or shows one of them
    Findings(findings::list::FindingsArgs),
    /// Writes a finding as a small file to commit, which later campaigns retest
    Keep(findings::keep::KeepArgs),
    /// Says whether a bug is fixed, and how sure that is
    Retest(findings::retest::RetestArgs),
    /// Replays a recorded run
    Replay(stored::replay::ReplayArgs),
    /// Finds the smallest case that fails in the same way as a recorded run
    Shrink(stored::shrink::ShrinkArgs),
    /// Finds the moment at which the failure of a simulated run became inevitable
    Explain(stored::explain::ExplainArgs),
    /// Shows what went wrong in a run, and what each node believed
    Inspect(stored::inspect::InspectArgs),
    /// Copies a recorded run and its images to a directory that replays on another machine
    Pack(stored::pack::PackArgs),
    /// Shows all runs of a store in the browser
    #[cfg(feature = "serve")]
    Serve(stored::serve::ServeArgs),
    /// Removes old runs from a store until it has a certain size
    Tidy(stored::tidy::TidyArgs),
    /// Judges recorded histories, from tribunal or from other tools
    Check(history::check::CheckArgs),
    /// Verifies the certificate of a valid history independently of the checker
    Verify(history::verify::VerifyArgs),
    /// Converts a recorded history to another format
    Convert(history::convert::ConvertArgs),
    /// Lists the systems, workloads, nemeses or flaws
    List(setup::list::ListArgs),
    /// Checks whether this machine can run real clusters, and prints how to enable what is missing
    Doctor(DoctorArgs),
    /// Writes a manifest and a client for a system of your own
    Init(setup::init::InitArgs),
    /// Starts a system once and does every operation once
    Try(TryArgs),
    /// Tests a program written for Maelstrom, with the options of Maelstrom's own `test`
    #[cfg(feature = "maelstrom")]
    Maelstrom(maelstrom::MaelstromArgs),
    /// Explains a command, or prints a page of the documentation: try `tribunal help pages`
    Help(manual::help::HelpArgs),
    /// Prints completions of this command line for your shell
    Completions(manual::completions::CompletionsArgs),
    /// Writes manual pages
    Man(manual::man::ManArgs),
    /// Tries a system inside the lab
    #[command(hide = true)]
    #[cfg(target_os = "linux")]
    TryInside(setup::try_system::TryInsideArgs),
    /// Runs a node of one of the built-in systems
    #[command(hide = true, subcommand)]
    Node(Node),
    /// Runs the jobs that a series of runs or a campaign sends it
    #[command(hide = true)]
    Worker,
}

#[derive(Debug, Subcommand)]
enum Node {
    #[command(flatten)]
    OfSystem(NodeCommand),
    /// A node of a Paxos log without clients, which proposes values of its own
    #[cfg(feature = "builtin")]
    Instances(instances::InstanceArgs),
}

impl Cli {
    /// Executes the command with the built-in systems. Returns the exit code.
    pub fn execute(self) -> u8 {
        self.execute_with(&crate::registry())
    }

    /// Executes the command with the systems of `registry`. Returns the exit code.
    pub fn execute_with(self, registry: &Registry) -> u8 {
        let done = match self.command {
            Command::Run(args) => args.execute(registry),
            Command::Campaign(args) => args.execute(registry),
            Command::Search(args) => args.execute(registry),
            Command::Crash(args) => args.execute(),
            Command::Findings(args) => args.execute(),
            Command::Keep(args) => args.execute(registry),
            Command::Retest(args) => args.execute(registry),
            Command::Replay(args) => args.execute(registry),
            Command::Shrink(args) => args.execute(registry),
            Command::Explain(args) => args.execute(registry),
            Command::Pack(args) => args.execute(registry),
            Command::Inspect(args) => args.execute(),
            #[cfg(feature = "serve")]
            Command::Serve(args) => args.execute(),
            Command::Tidy(args) => args.execute(),
            Command::Check(args) => args.execute(),
            Command::Verify(args) => args.execute(),
            Command::Convert(args) => args.execute(),
            Command::List(args) => args.execute(registry),
            Command::Doctor(args) => args.execute(),
            Command::Init(args) => args.execute(),
            Command::Try(args) => args.execute(registry),
            #[cfg(feature = "maelstrom")]
            Command::Maelstrom(args) => args.execute(registry),
            Command::Help(args) => args.execute(),
            Command::Completions(args) => args.execute(),
            Command::Man(args) => args.execute(),
            #[cfg(target_os = "linux")]
            Command::TryInside(args) => args.execute(registry),
            Command::Node(Node::OfSystem(node)) => Ok(trials::runner::entry::node(node, registry)),
            #[cfg(feature = "builtin")]
            Command::Node(Node::Instances(args)) => args.run(),
            Command::Worker => ::campaign::worker_main::serve(registry).map(|()| 0).map_err(CliError::from),
        };
        done.unwrap_or_else(|error| error.report())
    }
}
