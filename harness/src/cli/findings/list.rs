//! `tribunal findings`: lists the findings of a store and the committed ones, shows one, or closes one.

use std::io::{self, Write};
use std::path::PathBuf;

use campaign::regressions;
use clap::Args;
use histories::plain;
use jiff::Timestamp;
use record::exit_code::VALID;
use record::finding::{Catalog, Entry, Ledger, Observation, State};
use record::text::quoting::{code, code_block, markdown, path, shell};
use report::terminal::{print, print_exactly, print_json};

use crate::cli::{CliError, project};

#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal findings lost-append-3f2a --markdown")]
pub(in crate::cli) struct FindingsArgs {
    /// Name of the finding to show [default: list all]
    name: Option<String>,
    /// Print a bug report in Markdown
    #[arg(long, requires = "name", conflicts_with = "json")]
    markdown: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// Mark the finding as fixed without a retest, for example because its code was removed
    #[arg(long, requires = "name")]
    close: bool,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
}

impl FindingsArgs {
    pub(in crate::cli) fn execute(self) -> Result<u8, CliError> {
        let ledger = Ledger::of(&self.store);
        let Some(name) = &self.name else {
            let all = listed_entries(&ledger)?;
            let mut entries = Vec::from_iter(&all);
            entries.sort_by_key(|entry| (!entry.is_open(), entry.finding.system()));
            match (self.json, entries.is_empty()) {
                (true, _) => print_json(&entries)?,
                (false, true) => print(&format!(
                    "{} has no findings; `tribunal search` looks for some\n",
                    path(&self.store)
                ))?,
                (false, false) => print(&table(&entries))?,
            }
            return Ok(VALID);
        };
        if self.close {
            close(&self.entry(name, &ledger)?, &ledger)?;
        }
        let entry = self.entry(name, &ledger)?;
        match (self.json, self.markdown) {
            (true, _) => print_json(&entry)?,
            (false, true) => print_exactly(&bug_report(&entry)?)?,
            (false, false) => print(&details(&entry, &ledger))?,
        }
        Ok(VALID)
    }

    fn entry(&self, name: &str, ledger: &Ledger) -> Result<Entry, CliError> {
        let stored = ledger.read().map_err(CliError::arguments)?.get(name).cloned();
        let entry = match stored {
            Some(entry) => Some(entry),
            None => only_committed(&Catalog::default())?.into_iter().find(|entry| entry.finding.name == name),
        };
        entry.ok_or_else(|| {
            CliError::arguments(format!("there is no finding {name:?} in {}", path(&self.store)))
        })
    }
}

/// The findings of the store, or in a fresh checkout the committed ones. Scripts count the rows of a store that are not
/// fixed, so further committed findings are only named on standard error.
fn listed_entries(ledger: &Ledger) -> Result<Vec<Entry>, CliError> {
    let catalog = ledger.read().map_err(CliError::arguments)?;
    let committed = only_committed(&catalog)?;
    if catalog.entries().next().is_none() {
        return Ok(committed);
    }
    if !committed.is_empty() {
        let names = Vec::from_iter(committed.iter().map(|entry| plain(&entry.finding.name))).join(", ");
        // If standard error is closed, the list is still printed.
        drop(writeln!(io::stderr(), "also kept among the regressions: {names}"));
    }
    Ok(catalog.entries().cloned().collect())
}

/// The committed findings that `catalog` does not have.
fn only_committed(catalog: &Catalog) -> Result<Vec<Entry>, CliError> {
    let committed = regressions::findings_in(&project::regressions()?).into_values();
    Ok(committed.filter(|finding| catalog.entry_for(finding).is_none()).map(Entry::of_kept).collect())
}

fn close(entry: &Entry, ledger: &Ledger) -> Result<(), CliError> {
    let name = &entry.finding.name;
    if entry.state == State::Kept {
        return Err(CliError::arguments(format!(
            "{name} is only among the regressions; to stop testing it, delete its file there"
        )));
    }
    Ok(ledger
        .update(|catalog| catalog.note_fix(name, &Observation { began: Timestamp::now(), commit: None }))?)
}

fn table(entries: &[&Entry]) -> String {
    let row = |entry: &&Entry| {
        let finding = &entry.finding;
        [&finding.name, finding.system(), &entry.state_in_words(), &finding.needs_in_words()].map(plain)
    };
    let rows = Vec::from_iter(
        [["name", "system", "state", "needs"].map(plain)].into_iter().chain(entries.iter().map(row)),
    );
    let [names, systems, states] =
        [0, 1, 2].map(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0));
    rows.iter()
        .map(|[name, system, state, needs]| {
            format!("{name:names$}  {system:systems$}  {state:states$}  {needs}\n")
        })
        .collect()
}

fn facts(Entry { finding, evidence, .. }: &Entry) -> Vec<(&'static str, String)> {
    let mut facts = vec![("symptom", finding.symptom.to_string()), ("needs", finding.needs_in_words())];
    facts.extend(evidence.scope());
    facts.extend(evidence.version.clone().map(|version| ("version", version)));
    facts.extend(finding.setting("system-commit").map(|commit| ("commit", commit.to_owned())));
    facts.extend(finding.setting("flaw").map(|flaw| ("flaw", flaw.to_owned())));
    facts.extend((0 < finding.rate.attempts).then(|| ("fails in", finding.rate.to_string())));
    facts
}

fn details(entry @ Entry { finding, evidence, run, .. }: &Entry, ledger: &Ledger) -> String {
    let mut text = format!(
        "{} ({})\n  {}\n",
        plain(&finding.name),
        plain(&entry.state_in_words()),
        plain(&evidence.reason)
    );
    text.extend(evidence.proof.iter().map(|line| format!("    {}\n", plain(line))));
    let mut facts = facts(entry);
    facts.extend(evidence.faults.iter().map(|fault| ("fault", fault.clone())));
    facts.extend(evidence.errors.iter().map(|error| ("printed", error.clone())));
    let command = |name: &'static str| {
        (name, format!("tribunal {name} {}{}", shell(&finding.name), ledger.store_option()))
    };
    if let Some(run) = run.as_ref().filter(|run| run.is_dir()) {
        facts.extend([("report", path(&run.join("report.html"))), command("replay")]);
    }
    facts.push(command("retest"));
    facts.extend((entry.state != State::Kept).then(|| command("keep")));
    text.extend(facts.iter().map(|(name, fact)| format!("  {name:<10}{}\n", plain(fact))));
    text
}

/// It has no path of the store, and contains the finding's file, so its reader needs only the system and its manifest.
fn bug_report(entry @ Entry { finding, evidence, .. }: &Entry) -> io::Result<String> {
    let mut text = format!(
        "## {}: {}\n\n{}\n\n",
        markdown(finding.system()),
        markdown(&finding.headline),
        markdown(&evidence.reason)
    );
    text.extend(facts(entry).iter().map(|(name, fact)| format!("* {name}: {}\n", code(fact))));
    text.push('\n');
    let sections = [
        ("Faults", &evidence.faults),
        ("The operations that prove it", &evidence.proof),
        ("What the servers printed", &evidence.errors),
    ];
    for (heading, lines) in sections.into_iter().filter(|(_, lines)| !lines.is_empty()) {
        text += &format!("### {heading}\n\n{}", code_block(lines));
    }
    let file = format!("{}.toml", finding.name);
    let lines = Vec::from_iter(trials::finding::to_toml(finding)?.lines().map(str::to_owned));
    Ok(format!(
        "{text}### To reproduce\n\nSave this file in the checkout, and run {}.\n\n<details><summary>{}</summary>\n\n{}</details>\n",
        code(&format!("tribunal retest {}", shell(&file))),
        record::text::quoting::html(&file),
        code_block(&lines)
    ))
}
