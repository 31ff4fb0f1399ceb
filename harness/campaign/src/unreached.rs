//! The functions of the servers that no run has entered: in a few lines, as a list, as LCOV and as JSON.

use std::io;
use std::path::Path;

use binaries::coverage::{self, Part, SourceFunction, Unreached};
use record::counted;
use record::store::files;
use record::store::layout::{COVERAGE, UNREACHED};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The summary names so many parts of a server, and so many functions of each.
const SHOWN_PARTS: usize = 5;
const SHOWN_FUNCTIONS: usize = 2;

#[derive(Debug)]
pub(crate) struct UnreachedCode(Vec<Unreached>);

impl UnreachedCode {
    /// A directory in which runs can note what they enter.
    pub(crate) fn directory() -> io::Result<TempDir> {
        TempDir::with_prefix("tribunal-coverage-")
    }

    /// From the `directory` in which the runs have noted what they entered.
    pub(crate) fn read(directory: &Path) -> io::Result<Self> {
        coverage::unreached(directory).map(Self)
    }

    /// Adds the list and the LCOV file to `directory`, as far as anything is known.
    pub(crate) fn write(&self, directory: &Path) -> io::Result<()> {
        let lcov: String = self.0.iter().map(Unreached::lcov).collect();
        for (name, text) in [(UNREACHED, self.list()), (COVERAGE, lcov)] {
            if !text.is_empty() {
                files::write(&directory.join(name), text)?;
            }
        }
        Ok(())
    }

    /// The largest parts of each server.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for server in self.servers() {
            lines.push(heading(server));
            for part in parts(server).take(SHOWN_PARTS) {
                let shown = part.unreached.iter().take(SHOWN_FUNCTIONS).map(short_name);
                let more = match part.unreached.len().saturating_sub(SHOWN_FUNCTIONS) {
                    0 => String::new(),
                    more => format!(" and {more} more"),
                };
                lines.push(format!(
                    "  {}: {}{more}",
                    short_path(&part.name),
                    Vec::from_iter(shown).join(", ")
                ));
            }
        }
        lines
    }

    pub(crate) fn json(&self) -> Value {
        let function = |it: &SourceFunction| json!({"name": it.name, "line": it.lines.first(), "code_bytes": it.code_bytes});
        let part = |it: &Part| json!({"name": it.name, "functions": Value::from_iter(it.unreached.iter().map(function))});
        let server = |it: &Unreached| json!({"program": it.program, "entered": it.entered_count(), "parts": Value::from_iter(parts(it).map(part))});
        self.0.iter().map(server).collect()
    }

    fn list(&self) -> String {
        let mut text = String::new();
        for server in self.servers() {
            text += &format!("Never entered: {}. The largest come first.\n", heading(server));
            for part in parts(server) {
                let entered = part.entered.len();
                text += &format!(
                    "\n{}: {} bytes of code; {entered} others were entered\n",
                    part.name,
                    part.unreached_bytes()
                );
                for function in &part.unreached {
                    let line =
                        function.lines.first().map_or_else(String::new, |line| format!(", line {line}"));
                    text += &format!("  {}{line}\n", function.name);
                }
            }
            text.push('\n');
        }
        text
    }

    fn servers(&self) -> impl Iterator<Item = &Unreached> {
        self.0.iter().filter(|server| 0 < server.count())
    }
}

fn parts(server: &Unreached) -> impl Iterator<Item = &Part> {
    server.parts.iter().filter(|part| !part.unreached.is_empty())
}

fn heading(server: &Unreached) -> String {
    let Unreached { program, .. } = server;
    let functions = counted(server.count() as u64, "function");
    let limit = if server.has_lines() { "" } else { "; without line tables, only large ones can be listed" };
    format!("{functions} of {program}, while {} were entered{limit}", server.entered_count())
}

/// A file with its directory.
fn short_path(path: &str) -> &str {
    &path[path.rmatch_indices('/').nth(1).map_or(0, |(index, _)| index + 1)..]
}

/// Without the import path of a Go function.
fn short_name(function: &SourceFunction) -> &str {
    let end_of_path = function.name.find(['[', '(']).unwrap_or(function.name.len());
    &function.name[function.name[..end_of_path].rfind('/').map_or(0, |index| index + 1)..]
}
