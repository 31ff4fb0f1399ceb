//! The answer about a history of transactions: which isolation levels it keeps, and why not the others.
#![expect(clippy::disallowed_methods, reason = "the time is reported, and that takes a clock")]

use std::path::{Path, PathBuf};
use std::time::Instant;

use histories::{ModelName, Verdict};
use isolation::{Explanation, Finding, History, Judgement, Level};
use record::results::Decision;
use record::{files, quoting};
use report::Run;
use serde_json::{Value, json};
use trials::transactions::{certificate, cycles, decided, notable};

use super::answer::{Answer, more};
use super::judged::{Certified, Judged};
use super::{CheckArgs, notes, reading};
use crate::cli::{Refusal, found, memory};

/// So many findings are explained on the screen.
const EXPLAINED_MAX: usize = 3;

/// A history with so many transactions is judged for every level, a longer one for the wanted level only.
const WHOLLY_JUDGED_MAX: usize = 100_000;

pub(super) struct Transactions<'a> {
    args: &'a CheckArgs,
    judged: Judged,
    history: History,
    judgement: Judgement,
    /// The level that the system promises.
    level: Level,
}

/// Whether the file at `path` has transactions of several accesses.
pub(super) fn are_in(path: &Path) -> bool {
    found::head(path).is_some_and(|head| isolation::recognises(&head))
}

/// Judges whether the transactions in the file at `path` keep `level`.
pub(super) fn judge(args: &CheckArgs, path: PathBuf, level: Level) -> Result<Transactions<'_>, Refusal> {
    memory::limit_to_machine();
    let begin = Instant::now();
    let history = found::transactions(&path)?;
    let (read, begin) = (begin.elapsed(), Instant::now());
    // What else a long history keeps would take much longer than the answer to the question.
    let wanted = if history.len() <= WHOLLY_JUDGED_MAX { Level::StrictSerializable } else { level };
    let judgement = isolation::judge_while(&history, wanted, &|| args.may_go_on(begin.elapsed()))
        .map_err(|error| found::refusal(&path, error))?;
    let (verdict, took) = (decided(&history, &judgement, level), begin.elapsed());
    let warnings = Vec::from_iter(notes::unwritten(&history).filter(|_| verdict == Verdict::Valid));
    let (operations, keys) = (history.len() as u64, history.key_count() as u64);
    let judged = Judged { path, verdict, operations, keys, read, took, certificate: None, warnings };
    Ok(Transactions { args, judged, history, judgement, level }.certified())
}

impl Transactions<'_> {
    /// Writes the certificate of a valid history, after it was verified.
    fn certified(mut self) -> Self {
        let (begin, file) = (Instant::now(), self.args.certificate(&self.judged.path));
        match (self.judged.verdict == Verdict::Valid)
            .then(|| certificate(&self.history, &self.judgement, self.level))
        {
            None | Some(Ok(None)) => {}
            Some(Err(reason)) => self.judged.verdict = Verdict::Unknown(reason),
            Some(Ok(Some(certificate))) => {
                let write = |file: &Path| files::write_with(file, |out| certificate.write(out));
                self.judged.certificate = Some(Certified::write(begin.elapsed(), file, write));
            }
        }
        self
    }

    /// The names of the levels that are kept, broken and undecided.
    fn levels(&self) -> [(&'static str, Vec<&'static str>); 3] {
        let names = |levels: &[Level]| levels.iter().map(|level| level.name()).collect();
        [
            ("keeps", names(&self.judgement.strongest_kept())),
            ("breaks", names(&self.judgement.weakest_broken())),
            ("undecided", names(&self.judgement.undecided)),
        ]
    }
}

impl Answer for Transactions<'_> {
    fn decision(&self) -> Decision {
        Decision::from(&self.judged.verdict)
    }

    fn text(&self) -> String {
        let mut text = self.judged.head("transaction", &format!("({})", self.level));
        let levels = self.levels().into_iter().filter(|(_, levels)| !levels.is_empty());
        text.extend(levels.map(|(name, levels)| format!("  {name:<9} {}\n", levels.join(", "))));
        if let Verdict::Unknown(reason) = &self.judged.verdict {
            text += &format!("  {reason}\n");
        }
        let findings = notable(&self.judgement, self.level);
        for finding in findings.iter().take(EXPLAINED_MAX) {
            text += &format!("\n  {}\n", name(finding));
            let explanation = Explanation::of(&self.history, finding).to_string();
            text.extend(explanation.lines().map(|line| format!("    {line}\n")));
        }
        text.extend(more(findings.len(), EXPLAINED_MAX).map(|more| format!("\n{more}")));
        text
    }

    fn json(&self) -> Value {
        let finding = |finding: &Finding| {
            let Explanation { headline, transactions, reasons, .. } = Explanation::of(&self.history, finding);
            let transactions: Value =
                transactions.iter().map(|(name, text)| json!({"name": name, "text": text})).collect();
            json!({"name": name(finding), "meaning": headline, "transactions": transactions, "because": reasons})
        };
        let mut json = self.judged.json(ModelName::MultiRegister, self.level.name());
        self.levels().into_iter().for_each(|(name, levels)| json[name] = levels.into());
        json["findings"] = self.judgement.findings.iter().map(finding).collect();
        json
    }

    fn page(self: Box<Self>) -> Option<String> {
        let Judged { path, verdict, .. } = &self.judged;
        let read = reading::read(path, self.args.options(), &self.args.interrupted);
        // Some formats of transactions have no times, and nothing to draw over time.
        let operations =
            read.map_or_else(|_| histories::History::builder().finish(), |parsed| parsed.history);
        let mut run = Run::of_history(&quoting::path(path), verdict, operations);
        run.results.cycles = cycles(&self.history, &self.judgement, self.level);
        let again = format!("tribunal check {} --consistency {}", quoting::shell(path), self.level);
        Some(report::page(&run, &run.story(), &again))
    }
}

fn name(finding: &Finding) -> String {
    format!("{}{}", finding.phenomenon, finding.reach.suffix())
}
