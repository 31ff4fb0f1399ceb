//! `tribunal list`: the names that options accept.

use clap::{Args, ValueEnum};
use contract::{FlawNote, System};
use engine::workload::Workload;
use engine::workload::custom::{Shipped, WorkloadChoice};
use nemesis_policy::{Nemesis, catalogue};
use report::terminal::{print, print_json};
use serde_json::{Value, json};
use trials::Registry;

use crate::cli::CliError;

/// What to list.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal list flaws --json")]
pub struct ListArgs {
    /// Kind of names
    what: Topic,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Topic {
    Systems,
    Workloads,
    Nemeses,
    Flaws,
}

/// An entry of a list.
struct Row {
    lines: Vec<String>,
    /// Has the name of the entry.
    json: Value,
}

impl ListArgs {
    /// Prints the list.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        let rows = match self.what {
            Topic::Systems => systems(registry),
            Topic::Workloads => workloads(),
            Topic::Nemeses => nemeses(),
            Topic::Flaws => flaws(registry),
        };
        if self.json {
            print_json(&rows.into_iter().map(|row| row.json).collect::<Value>())?;
        } else {
            print(&table(&rows))?;
        }
        Ok(0)
    }
}

fn table(rows: &[Row]) -> String {
    let name = |row: &Row| row.json["name"].as_str().unwrap_or_default().to_owned();
    let width = rows.iter().map(|row| name(row).len()).max().unwrap_or(0);
    let next_line = format!("\n{:width$}  ", "");
    rows.iter().map(|row| format!("{:width$}  {}\n", name(row), row.lines.join(&next_line))).collect()
}

fn systems(registry: &Registry) -> Vec<Row> {
    // Every third-party system is assumed to claim what a shipped system claims.
    let row = |system: &dyn System, summary: &str, field: &str, more: Value, lines: Vec<String>| Row {
        lines: [vec![summary.to_owned()], lines].concat(),
        json: json!({"name": system.name(), "description": summary, "nodes": system.claims().servers_default, field: more}),
    };
    let ours = registry.systems().into_iter().map(|system| {
        let claims: Vec<String> = system.claims().sentences().collect();
        row(&*system, system.claims().summary, "claims", json!(claims), claims)
    });
    let shipped = Registry::shipped().into_iter().map(|system| {
        let missing = system.missing_program();
        row(&*system, system.summary(), "missing", json!(missing), Vec::from_iter(missing))
    });
    ours.chain(shipped).collect()
}

fn workloads() -> Vec<Row> {
    let row = |name: &str, description: &str| Row {
        lines: vec![description.to_owned()],
        json: json!({"name": name, "description": description}),
    };
    let built_in =
        Workload::ALL.iter().map(|workload| row(workload.name(), workload.definition().description));
    let shipped = Shipped::all().filter_map(|shipped| {
        let choice: WorkloadChoice = shipped.name.parse().ok()?;
        Some(row(shipped.name, &format!("{} (needs a manifest)", choice.own()?.file().summary)))
    });
    built_in.chain(shipped).collect()
}

fn nemeses() -> Vec<Row> {
    let row = |nemesis: &Nemesis| Row {
        lines: vec![format!("({}) {}", nemesis.family.name(), nemesis.about)],
        json: json!({"name": nemesis.name, "family": nemesis.family.name(), "description": nemesis.about}),
    };
    catalogue().iter().map(row).collect()
}

fn flaws(registry: &Registry) -> Vec<Row> {
    let row = |flaw: FlawNote| {
        let system = flaw.system;
        let name = flaw.name;
        let hint = flaw
            .options
            .map(|options| format!("try: tribunal run --system {system} {options} --flaw {name}"));
        let known = format!("expected: {}; source: {}", flaw.anomaly, flaw.source);
        Row {
            lines: [flaw.description.to_owned(), known].into_iter().chain(hint).collect(),
            json: json!(flaw),
        }
    };
    registry.systems().iter().flat_map(|system| system.flaws()).map(row).collect()
}
