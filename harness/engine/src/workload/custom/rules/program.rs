//! The rule `program`: a user's program judges the history.

use std::collections::BTreeSet;
use std::path::Path;

use contract::line_protocol::stdout_of;
use histories::journal::Index;
use histories::{Anomaly, AnomalyKind, History, Limits, Verdict, plain};
use record::OperationNaming;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::judge::operation_json::operation_json;
use crate::workload::custom::answered::shown;

/// The last line that the program prints.
#[derive(Debug, Deserialize)]
struct ProgramVerdict {
    valid: Validity,
    #[serde(default)]
    because: String,
    /// Numbers of the operations that show it.
    #[serde(default)]
    operations: Vec<u64>,
}

/// `true`, `false` or `"unknown"`, as in Jepsen.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Validity {
    Unknown,
    #[serde(untagged)]
    Decided(bool),
}

/// The verdict of `command`. It is unknown if the program gives none.
pub(super) fn check(command: &str, directory: &Path, history: &History, limits: &Limits<'_>) -> Verdict {
    let ProgramVerdict { valid, because, operations } = match run(command, directory, history, limits) {
        Ok(parsed) => parsed,
        Err(reason) => return Verdict::Unknown(reason),
    };
    let sentence =
        if because.is_empty() { format!("`{command}` says so") } else { plain(&because).to_string() };
    match valid {
        Validity::Decided(true) => Verdict::Valid,
        Validity::Unknown => Verdict::Unknown(sentence),
        Validity::Decided(false) => {
            let known: BTreeSet<u64> = history.operations().iter().map(|it| it.index.0).collect();
            if let Some(unknown) = operations.iter().find(|number| !known.contains(number)) {
                return Verdict::Unknown(format!(
                    "`{command}` names operation {unknown}, which does not exist"
                ));
            }
            let ops = operations.into_iter().map(Index).collect();
            Verdict::Invalid(vec![Anomaly {
                kind: AnomalyKind::BrokenRule,
                key: None,
                ops,
                sentence,
                at_ns: None,
            }])
        }
    }
}

fn run(
    command: &str,
    directory: &Path,
    history: &History,
    limits: &Limits<'_>,
) -> Result<ProgramVerdict, String> {
    let operations = history.operations().iter();
    let lines: String =
        operations.map(|it| operation_json(history, &it, OperationNaming::Key).to_string() + "\n").collect();
    let printed = stdout_of(command, directory, lines.as_bytes(), limits.may_go_on)
        .map_err(|error| error.to_string())?;
    let last = printed.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
    // Without the map, a list such as `[true]` would pass for a judgement.
    let parsed = serde_json::from_str::<Map<String, Value>>(last).and_then(ProgramVerdict::deserialize);
    parsed.map_err(|_| {
        format!(
            "`{command}` printed {} instead of a verdict such as {{\"valid\": true}}",
            shown(&json!(last))
        )
    })
}
