//! Searches every interleaving of a small cluster, and prints the shortest way to a wrong state as a protocol script.
//!
//!     cargo run --release -p explorer --example explore -- vr --operations 2 --timeouts 2

use std::error::Error;
use std::time::Instant;

use clap::{Parser, ValueEnum};
use explorer::{Bounds, End, Explored, Found, Plan, SearchGoal, StartingPoint, detect};
use replication::service::kv::KeyValue;
use systems::{paxos, pb, rsm, vr};

/// Searches every interleaving of a small cluster.
#[derive(Debug, Parser)]
struct Options {
    system: System,
    /// Number of replicas
    #[arg(long, default_value_t = 3)]
    nodes: usize,
    /// Number of operations, each by its own client
    #[arg(long, default_value_t = 1)]
    operations: u64,
    /// How many timers of nodes may run out
    #[arg(long, default_value_t = 1)]
    timeouts: u32,
    /// How often nodes may die, also between two effects, and start again
    #[arg(long, default_value_t = 0)]
    crashes: u32,
    /// How many timers of clients may run out
    #[arg(long, default_value_t = 0)]
    resends: u32,
    /// How many messages may arrive once more
    #[arg(long, default_value_t = 0)]
    copies: u32,
    /// How many states to examine
    #[arg(long, default_value_t = 20_000_000)]
    states: usize,
    /// Begin after a second primary has succeeded the first
    #[arg(long)]
    succeeded: bool,
    /// With `--succeeded`: a kind of message, such as `start-view`, of which one arrives once more
    #[arg(long, requires = "succeeded")]
    late: Option<String>,
    /// Can the last node end the work of a healthy primary if that node hears nothing for a while?
    #[arg(long)]
    deaf: bool,
    /// A flaw to inject
    #[arg(long)]
    flaw: Option<String>,
    /// Search for each flaw of the system, and print a table
    #[arg(long)]
    flaws: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum System {
    Pb,
    Vr,
    Paxos,
    Rsm,
}

fn main() -> Result<(), Box<dyn Error>> {
    let options = Options::parse();
    match options.system {
        System::Pb => options.run::<pb::Node>(),
        System::Vr => options.run::<vr::Node<KeyValue>>(),
        System::Paxos => options.run::<paxos::Node>(),
        System::Rsm => options.run::<rsm::Node<KeyValue>>(),
    }
}

impl Options {
    fn run<S: Explored>(&self) -> Result<(), Box<dyn Error>> {
        if self.flaws {
            return self.search_for_flaws::<S>();
        }
        let began = now();
        let found = self.plan().search::<S>()?;
        let speed = found.states as f64 / began.elapsed().as_secs_f64();
        eprintln!("{}, {speed:.0} states/s", summary(&found));
        match found.end {
            End::Exhausted => Ok(()),
            End::Stopped => Err("there are more states within the bounds".into()),
            End::Violation { script, wrong } => {
                wrong.iter().for_each(|sentence| println!("# {sentence}"));
                println!("{}", script.join("\n"));
                Err("a state is wrong".into())
            }
        }
    }

    fn plan(&self) -> Plan<'_> {
        let &Self { timeouts, crashes, resends, copies, states, .. } = self;
        Plan {
            nodes: self.nodes,
            operations: self.operations,
            flaw: self.flaw.as_deref(),
            past: if self.succeeded { StartingPoint::Succeeded } else { StartingPoint::Started },
            late: self.late.as_deref(),
            question: if self.deaf { SearchGoal::DeafNode } else { SearchGoal::Safety },
            bounds: Bounds { timeouts, crashes, resends, copies, states },
        }
    }

    fn search_for_flaws<S: Explored>(&self) -> Result<(), Box<dyn Error>> {
        println!("| bug | steps | states | seconds |\n|---|---|---|---|");
        for flaw in S::FLAWS {
            let began = now();
            let found = detect::<S>(&flaw.to_string(), self.states)?;
            let size =
                found.map_or("- | -".to_owned(), |found| format!("{} | {}", found.steps, found.states));
            println!("| `{flaw}` | {size} | {:.1} |", began.elapsed().as_secs_f64());
        }
        Ok(())
    }
}

fn summary(found: &Found) -> String {
    let Found { states, steps, answered, actors, oracles, .. } = found;
    format!(
        "{states} states ({actors} of single nodes and clients, {oracles} of the oracle), {steps} steps, {answered} operations answered"
    )
}

#[expect(clippy::disallowed_methods, reason = "it measures the search, which has no clock")]
fn now() -> Instant {
    Instant::now()
}
