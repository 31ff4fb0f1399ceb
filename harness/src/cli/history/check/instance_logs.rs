//! `tribunal check --model log`: the instance logs of all nodes of a cluster, checked together.

use std::fs;
use std::path::{Path, PathBuf};

use histories::instance_log::{Agreement, InstanceLog};
use record::results::VerdictKind;
use report::terminal;
use serde_json::json;

use crate::cli::CliError;

/// The names of the files in a directory: this prefix, the rank of the node, and [`SUFFIX`].
const PREFIX: &str = "instancelog";
const SUFFIX: &str = ".log";

/// How the result is printed.
#[derive(Debug, Clone, Copy)]
pub(super) enum Output {
    Table,
    Json,
}

/// Checks the logs in `paths`, files or directories, as those of one cluster, and prints the table.
pub(super) fn judge(paths: &[PathBuf], output: Output) -> Result<u8, CliError> {
    let mut files = Vec::new();
    for path in paths {
        files.extend(if path.is_dir() { logs_in(path)? } else { vec![path.clone()] });
    }
    let logs = files.iter().map(|file| read(file)).collect::<Result<Vec<_>, _>>()?;
    let agreement = Agreement::of(&logs);
    let verdict = if agreement.holds() { VerdictKind::Valid } else { VerdictKind::Invalid };
    match output {
        Output::Table => terminal::print(&agreement.to_string())?,
        Output::Json => {
            let paths: Vec<_> = files.iter().map(|file| file.to_string_lossy()).collect();
            let about = agreement.to_string();
            terminal::print_json(
                &json!([{"paths": paths, "model": "log", "verdict": verdict.name(), "about": about}]),
            )?;
        }
    }
    Ok(verdict.exit_code())
}

fn read(path: &Path) -> Result<InstanceLog, CliError> {
    let failed = |error: &dyn std::fmt::Display| CliError::arguments(format!("{}: {error}", path.display()));
    let text = fs::read(path).map_err(|error| failed(&error))?;
    InstanceLog::parse(&text).map_err(|error| failed(&error))
}

/// The logs in `directory`, by rank.
fn logs_in(directory: &Path) -> Result<Vec<PathBuf>, CliError> {
    let failed = |error| CliError::arguments(format!("{}: {error}", directory.display()));
    let mut ranked = Vec::new();
    for entry in fs::read_dir(directory).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        ranked.extend(rank(&path).map(|rank| (rank, path)));
    }
    ranked.sort();
    if ranked.is_empty() {
        return Err(CliError::arguments(format!("{}: there is no {PREFIX}*{SUFFIX}", directory.display())));
    }
    Ok(ranked.into_iter().map(|(_, path)| path).collect())
}

fn rank(path: &Path) -> Option<u64> {
    let name = path.file_name()?.to_str()?;
    name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.parse().ok()
}
