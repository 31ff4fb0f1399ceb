//! Files that commands write.

pub(super) mod console;
pub(super) mod json;
pub(super) mod kind;
pub(super) mod next_steps;

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use histories::format::archive_of;

use super::CliError;

/// Refuses to write to `output` if it is the file `input`, which would be overwritten.
pub(super) fn keep(input: &Path, output: &Path) -> Result<(), CliError> {
    let identity = |path: &Path| fs::metadata(path).map(|file| (file.dev(), file.ino())).ok();
    let input = archive_of(input).unwrap_or(input);
    match (identity(input), identity(output)) {
        (Some(one), Some(other)) if one == other => Err(CliError::arguments(format!(
            "{} is the history itself and would be overwritten; name another file",
            output.display()
        ))),
        _ => Ok(()),
    }
}
