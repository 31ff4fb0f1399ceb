//! The result for a history that is judged without a search: bank accounts, and requests to etcd.

use std::fs;
use std::path::{Path, PathBuf};

use isolation::{Accounts, Negative, Requests, judge_bank, judge_etcd};
use record::results::Decision;
use record::{counted, quoting};
use report::terminal::banner;
use serde_json::{Value, json};

use super::answer::{Answer, more};
use crate::cli::{Refusal, found};

/// So many mistakes are shown.
const SHOWN_MAX: usize = 5;

/// The file of one client in a report of etcd.
const REQUESTS: &str = "operations.json";

/// A history that has been judged.
#[derive(Debug)]
pub(super) struct Summary {
    path: PathBuf,
    model: &'static str,
    operations: usize,
    /// What the history is about.
    about: String,
    /// The place of each wrong answer, and a sentence.
    wrong: Vec<(u32, String)>,
}

/// Judges the file or the folder at `path`, if it shows bank accounts or requests to etcd.
pub(super) fn judge(path: &Path, negative: Negative) -> Result<Option<Summary>, Refusal> {
    match etcd(path)? {
        None => bank(&found::find(path)?.path, negative),
        judged => Ok(judged),
    }
}

fn bank(path: &Path, negative: Negative) -> Result<Option<Summary>, Refusal> {
    if !found::head(path).is_some_and(|head| isolation::shows_accounts(&head)) {
        return Ok(None);
    }
    let accounts = judge_bank(&found::text(path)?, negative).map_err(|error| found::refusal(path, error))?;
    Ok(accounts.map(|Accounts { reads, accounts, total, wrong }| {
        let (all, accounts) = (counted(reads as u64, "read"), counted(accounts as u64, "bank account"));
        let about = format!("{all} of {accounts}, which have {total} together");
        Summary { path: path.to_owned(), model: "bank", operations: reads, about, wrong }
    }))
}

fn etcd(path: &Path) -> Result<Option<Summary>, Refusal> {
    let texts = client_files(path).iter().map(|file| found::text(file)).collect::<Result<Vec<_>, _>>()?;
    Ok(judge_etcd(&texts.join("\n")).map(|Requests { count, unanswered, revision, wrong }| {
        let all = counted(count as u64, "request");
        let about = format!("{all} to etcd, {unanswered} without an answer, up to revision {revision}");
        Summary { path: path.to_owned(), model: "etcd", operations: count, about, wrong }
    }))
}

/// The files of all clients in a report of etcd's robustness tests, or `path` if it is one of them.
fn client_files(path: &Path) -> Vec<PathBuf> {
    let clients = fs::read_dir(path).into_iter().flatten().flatten();
    let mut files: Vec<_> = clients.map(|client| client.path().join(REQUESTS)).collect();
    files.extend(path.ends_with(REQUESTS).then(|| path.to_owned()));
    files.retain(|file| file.is_file());
    files.sort();
    files
}

impl Answer for Summary {
    fn decision(&self) -> Decision {
        if self.wrong.is_empty() { Decision::Valid } else { Decision::Invalid }
    }

    fn text(&self) -> String {
        let mut text =
            format!("{}  {}: {}\n", banner(self.decision()), quoting::path(&self.path), self.about);
        text.extend(
            self.wrong.iter().take(SHOWN_MAX).map(|(place, sentence)| format!("  {place}: {sentence}\n")),
        );
        text.extend(more(self.wrong.len(), SHOWN_MAX));
        text
    }

    fn json(&self) -> Value {
        let wrong = |(place, sentence): &(u32, String)| json!({"event": place, "sentence": sentence});
        json!({
            "path": self.path, "model": self.model, "verdict": self.decision().name(), "operations": self.operations,
            "about": self.about, "anomalies": self.wrong.iter().map(wrong).collect::<Vec<_>>(),
        })
    }

    fn page(self: Box<Self>) -> Option<String> {
        None
    }
}
