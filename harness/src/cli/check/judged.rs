//! What the answers about objects and about transactions have in common: the verdict, its certificate, and how long it took.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use histories::{ModelName, Verdict};
use record::duration::milliseconds;
use record::{counted, quoting};
use report::terminal::banner;
use serde_json::{Value, json};

pub(super) struct Judged {
    pub(super) path: PathBuf,
    pub(super) verdict: Verdict,
    pub(super) operations: u64,
    pub(super) keys: u64,
    pub(super) read: Duration,
    pub(super) took: Duration,
    /// `None` unless the history is valid.
    pub(super) certificate: Option<Certified>,
    pub(super) warnings: Vec<String>,
}

/// The verified certificate of a valid history.
pub(super) struct Certified {
    took: Duration,
    /// Its file, if one was wanted, and whether it could be written.
    file: Option<(PathBuf, io::Result<()>)>,
}

impl Judged {
    /// The first lines of the answer. `noun` is what the operations are called, and `promise` what they were judged for.
    pub(super) fn head(&self, noun: &str, promise: &str) -> String {
        let (banner, path) = (banner((&self.verdict).into()), quoting::path(&self.path));
        let (operations, keys) = (counted(self.operations, noun), counted(self.keys, "key"));
        let [read, took] = [self.read, self.took].map(milliseconds);
        let certificate = self.certificate.as_ref().map_or_else(String::new, Certified::text);
        let warnings: String =
            self.warnings.iter().map(|warning| format!("  warning: {warning}\n")).collect();
        format!(
            "{banner}  {path}: {operations} on {keys} {promise}, read in {read:.1} ms, checked in {took:.1} ms{certificate}\n{warnings}"
        )
    }

    pub(super) fn json(&self, model: ModelName, consistency: &str) -> Value {
        let (reason, anomalies) = match &self.verdict {
            Verdict::Valid => (None, &[][..]),
            Verdict::Unknown(reason) => (Some(reason), &[][..]),
            Verdict::Invalid(anomalies) => (None, &anomalies[..]),
        };
        json!({
            "path": self.path, "model": model.name(), "consistency": consistency, "verdict": self.verdict.name(), "reason": reason,
            "operations": self.operations, "checked_keys": self.keys, "read_ms": milliseconds(self.read), "ms": milliseconds(self.took),
            "certificate": self.certificate.as_ref().map(Certified::json),
            "anomalies": anomalies, "warnings": self.warnings,
        })
    }
}

impl Certified {
    /// Writes a certificate to `file`. It `took` this time to verify it.
    pub(super) fn write(
        took: Duration,
        file: Option<PathBuf>,
        write: impl FnOnce(&Path) -> io::Result<()>,
    ) -> Self {
        let written = file.as_deref().map(write);
        Self { took, file: file.zip(written) }
    }

    fn text(&self) -> String {
        let file = match &self.file {
            None => String::new(),
            Some((path, Ok(()))) => format!("\n  certificate  {}", quoting::path(path)),
            Some((path, Err(error))) => {
                format!("\n  certificate  not written to {}: {error}", quoting::path(path))
            }
        };
        format!(", certificate verified in {:.1} ms{file}", milliseconds(self.took))
    }

    fn json(&self) -> Value {
        let path = self.file.as_ref().filter(|(_, written)| written.is_ok()).map(|(path, _)| path);
        json!({"verified": true, "ms": milliseconds(self.took), "path": path})
    }
}
