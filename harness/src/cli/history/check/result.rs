//! The result of checking a file, as text, as JSON and as a page.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use histories::judge::{Cycles, Evidence};
use histories::promise::Consistency;
use histories::report::Scene;
use histories::transactions::{Explanation, Finding, Level, Status};
use histories::{Anomaly, History, Judged, Verdict, plain};
use record::counted;
use record::results::{NamedAnomaly, VerdictKind};
use record::text::duration::milliseconds;
use record::text::quoting;
use report::Run;
use report::terminal::{REPORT_LINES_MAX, banner, evidence};
use serde_json::{Value, json};

/// The most anomalies that are drawn or listed, and the most cycles that are explained.
const SHOWN_MAX: usize = 5;
const EXPLAINED_MAX: usize = 3;

const WARNING_LINES_MAX: usize = 14;

/// A history that has been judged.
pub(super) struct CheckResult {
    pub(super) path: PathBuf,
    /// The result of the first checker, with the verdict of all.
    pub(super) judged: Judged,
    /// The anomalies of the further checkers of a run.
    pub(super) further: Vec<Anomaly>,
    /// The anomalies of logs under Jepsen's names.
    pub(super) named_anomalies: Vec<NamedAnomaly>,
    /// The operations, if the file has any.
    pub(super) history: Option<History>,
    /// The name of the custom workload whose rules have judged it.
    pub(super) workload: Option<String>,
    /// What was taken from the files of its run or from its operations.
    pub(super) notes: Vec<String>,
    pub(super) read: Duration,
    pub(super) took: Duration,
    /// `None` unless the history is valid.
    pub(super) certificate: Option<Certified>,
    pub(super) warnings: Vec<String>,
    /// The command that gives the same answer.
    pub(super) command: String,
}

/// The verified certificate of a valid history.
pub(super) struct Certified {
    pub(super) took: Duration,
    /// Its file, if one was wanted, and whether it could be written.
    pub(super) file: Option<(PathBuf, io::Result<()>)>,
}

impl CheckResult {
    pub(super) fn decision(&self) -> VerdictKind {
        VerdictKind::from(&self.judged.verdict)
    }

    fn anomalies(&self) -> &[Anomaly] {
        match &self.judged.verdict {
            Verdict::Invalid(anomalies) => anomalies,
            Verdict::Valid | Verdict::Unknown(_) => &[],
        }
    }

    fn reason(&self) -> Option<&str> {
        match &self.judged.verdict {
            Verdict::Unknown(reason) => Some(reason),
            Verdict::Valid | Verdict::Invalid(_) => None,
        }
    }

    pub(super) fn text(&self) -> String {
        let mut text =
            format!("{}  {}: {}\n", banner(self.decision()), quoting::path(&self.path), self.summary());
        text.extend(self.notes.iter().map(|note| format!("  note: {}\n", plain(note))));
        let warnings = self.warnings.iter().map(|warning| format!("  warning: {}\n", plain(warning)));
        text += &first_that_fit(warnings, self.warnings.len(), WARNING_LINES_MAX);
        if let Evidence::Transactions(cycles) = &self.judged.evidence {
            let levels = levels(cycles).into_iter().filter(|(_, levels)| !levels.is_empty());
            text.extend(levels.map(|(name, levels)| format!("  {name:<9} {}\n", levels.join(", "))));
        }
        text.extend(NamedAnomaly::list(&self.named_anomalies).map(|list| format!("  found {list}\n")));
        text.extend(self.reason().map(|reason| format!("  {}\n", plain(reason))));
        let room = REPORT_LINES_MAX.saturating_sub(text.lines().count());
        text + &match &self.judged.evidence {
            Evidence::Operations(history) => {
                first_that_fit(scenes(Some(history), self.anomalies()), self.anomalies().len(), room)
            }
            Evidence::Transactions(cycles) => {
                let findings = cycles.notable();
                let explained =
                    findings.iter().take(EXPLAINED_MAX).map(|finding| explanation(cycles, finding));
                let parts = explained.chain(scenes(self.history.as_ref(), &self.further));
                first_that_fit(parts, findings.len() + self.further.len(), room)
            }
            Evidence::Answers { wrong, .. } => {
                let line = |(event, sentence): &(u32, String)| format!("  {event}: {}\n", plain(sentence));
                first_that_fit(wrong.iter().take(SHOWN_MAX).map(line), wrong.len(), room)
            }
        }
    }

    /// What was judged, for what, and how long that took.
    fn summary(&self) -> String {
        let Judged { subject, consistency, operations, keys, evidence, .. } = &self.judged;
        let (noun, promise) = match (evidence, consistency.unwrap_or(Consistency::Linearizable)) {
            (Evidence::Answers { about, .. }, _) => return about.clone(),
            (Evidence::Transactions(_), consistency) => ("transaction", format!("({consistency})")),
            (Evidence::Operations(_), Consistency::Linearizable) => ("operation", format!("as {subject}")),
            (Evidence::Operations(_), consistency) => ("operation", format!("as {subject} ({consistency})")),
        };
        let operations = counted(*operations, noun);
        let subject = match &self.workload {
            Some(workload) => format!("of the workload {}", plain(workload)),
            None => format!("on {} {promise}", counted(*keys, "key")),
        };
        let [read, took] = [self.read, self.took].map(milliseconds);
        let certificate = self.certificate.as_ref().map_or_else(String::new, Certified::text);
        format!("{operations} {subject}, read in {read:.1} ms, checked in {took:.1} ms{certificate}")
    }

    pub(super) fn json(&self) -> Value {
        let Judged { verdict, subject, consistency, operations, keys, evidence, .. } = &self.judged;
        let mut json = json!({
            "path": self.path.to_string_lossy(), "model": subject.name(), "consistency": consistency.map(Consistency::name),
            "verdict": verdict.name(), "reason": self.reason(), "operations": operations, "checked_keys": keys,
            "read_ms": milliseconds(self.read), "ms": milliseconds(self.took),
            "certificate": self.certificate.as_ref().map(Certified::json),
            "anomalies": self.anomalies(), "warnings": self.warnings,
            "workload": self.workload, "notes": self.notes,
        });
        if !self.named_anomalies.is_empty() {
            json["named_anomalies"] = json!(self.named_anomalies);
        }
        match evidence {
            Evidence::Operations(_) => {}
            Evidence::Transactions(cycles) => {
                levels(cycles).into_iter().for_each(|(name, levels)| json[name] = levels.into());
                json["findings"] =
                    cycles.judgement.findings.iter().map(|found| finding(cycles, found)).collect();
            }
            Evidence::Answers { about, wrong } => {
                json["about"] = json!(about);
                json["anomalies"] = wrong
                    .iter()
                    .map(|(event, sentence)| json!({"event": event, "sentence": sentence}))
                    .collect();
            }
        }
        json
    }

    /// A web page with the evidence. It omits what needs a further search once `interrupted` is set.
    pub(super) fn page(self, interrupted: Arc<AtomicBool>) -> String {
        let Self { path, judged: Judged { verdict, evidence, .. }, history, command, .. } = self;
        // Some formats have no times, and nothing to draw over time.
        let recorded = || history.unwrap_or_else(|| History::builder().finish());
        let (history, cycles) = match evidence {
            Evidence::Operations(history) => (history, Vec::new()),
            Evidence::Transactions(Cycles { history, judgement, level, .. }) => {
                (recorded(), engine::judge::transactions::cycles(&history, &judgement, level))
            }
            Evidence::Answers { .. } => (recorded(), Vec::new()),
        };
        let mut run = Run::of_history(&quoting::path(&path), &verdict, history).interrupted_by(interrupted);
        run.results.cycles = cycles;
        report::page(&run, &run.story(), &command)
    }
}

/// The first anomalies, each with the operations that prove it.
fn scenes(history: Option<&History>, anomalies: &[Anomaly]) -> impl Iterator<Item = String> {
    anomalies.iter().take(SHOWN_MAX).map(move |anomaly| {
        let scene = history.and_then(|history| Scene::of(history, anomaly, &[]));
        evidence(&Anomaly { sentence: plain(&anomaly.sentence), ..anomaly.clone() }, scene.as_ref())
    })
}

fn explanation(cycles: &Cycles, finding: &Finding) -> String {
    let mut text = format!("\n  {}\n", name(finding));
    let explanation = Explanation::of(&cycles.history, finding).to_string();
    text.extend(explanation.lines().map(|line| format!("    {line}\n")));
    text
}

/// The names of the levels that are kept, broken and undecided.
fn levels(Cycles { judgement, history, .. }: &Cycles) -> [(&'static str, Vec<&'static str>); 3] {
    let names = |levels: &[Level]| levels.iter().map(|level| level.name()).collect();
    let has_commit = history.ids().any(|txn| history.status(txn) == Status::Committed);
    [
        ("keeps", if has_commit { names(&judgement.strongest_kept()) } else { Vec::new() }),
        ("breaks", names(&judgement.weakest_broken())),
        ("undecided", names(&judgement.undecided)),
    ]
}

fn finding(cycles: &Cycles, finding: &Finding) -> Value {
    let Explanation { headline, transactions, reasons } = Explanation::of(&cycles.history, finding);
    let transactions: Value =
        transactions.iter().map(|(name, text)| json!({"name": name, "text": text})).collect();
    json!({"name": name(finding), "meaning": headline, "transactions": transactions, "because": reasons})
}

fn name(finding: &Finding) -> String {
    format!("{}{}", finding.phenomenon, finding.reach.suffix())
}

/// As many `parts` as fit into `lines_max` lines, with a line that counts the rest of `all`. The first is shown in any case, if need be in
/// part.
fn first_that_fit(parts: impl Iterator<Item = String>, all: usize, lines_max: usize) -> String {
    // Up to two lines say what is left out.
    let mut room = lines_max.saturating_sub(2);
    let mut text = String::new();
    let mut shown = 0;
    for part in parts {
        let lines = part.lines().count();
        if lines <= room {
            text += &part;
        } else if shown == 0 {
            text.extend(part.lines().take(room).map(|line| format!("{line}\n")));
            text += &format!("    ({} more lines; --json and --report have all)\n", lines - room);
        } else {
            break;
        }
        room = room.saturating_sub(lines);
        shown += 1;
    }
    if shown < all {
        text += &format!("  and {} more; --json has all\n", all - shown);
    }
    text
}

impl Certified {
    fn text(&self) -> String {
        let file = match &self.file {
            None => String::new(),
            Some((path, Ok(()))) => format!("\n  certificate  {}", quoting::path(path)),
            Some((path, Err(error))) => {
                format!(
                    "\n  certificate  not written to {}: {}",
                    quoting::path(path),
                    plain(&error.to_string())
                )
            }
        };
        format!(", certificate verified in {:.1} ms{file}", milliseconds(self.took))
    }

    fn json(&self) -> Value {
        let written = self.file.as_ref().filter(|(_, written)| written.is_ok());
        json!({"verified": true, "ms": milliseconds(self.took), "path": written.map(|(path, _)| path.to_string_lossy())})
    }
}

#[cfg(test)]
mod tests {
    use super::first_that_fit;

    #[test]
    fn evidence_ends_where_the_room_does_and_says_what_is_missing() {
        let check = |sizes: &[usize], expected: &str| {
            let parts = sizes.iter().map(|size| format!("{size}\n").repeat(*size));
            assert_eq!(first_that_fit(parts, sizes.len(), 5), expected);
        };
        check(&[1, 2], "1\n2\n2\n");
        check(&[2, 2, 1], "2\n2\n  and 2 more; --json has all\n");
        check(
            &[9, 1],
            "9\n9\n9\n    (6 more lines; --json and --report have all)\n  and 1 more; --json has all\n",
        );
    }
}
