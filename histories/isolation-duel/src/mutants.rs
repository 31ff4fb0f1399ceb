//! Applies all mutations to a copy of the checker, switches on one at a time, and checks that the tests find each.
//!
//! The copy is compiled once. A bug whose text is not in the file exactly once is an error: an outdated list proves nothing.

use std::error::Error;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::bounded::{self, End};
use crate::mutations::{self, Mutation};

/// The number of random histories of each test. Most bugs are found with the first one; the others are searched with the second.
const HISTORIES: [&str; 2] = ["1500", "20000"];

/// A bug that keeps the tests busy for longer counts as endless.
const TESTS_MAX: Duration = Duration::from_secs(600);

/// The variable that has the number of the bug.
const SWITCH: &str = "MUTATION";

/// What a bug did to the tests.
enum Finding {
    /// The first test that failed.
    Caught(String),
    Endless,
    Unnoticed,
}

/// Switches on the bugs whose description contains one of `wanted`, or all.
pub fn run(wanted: &[&str]) -> Result<(), Box<dyn Error>> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let copy = copied(&directory)?;
    let all = mutations::all(&directory);
    for (number, mutation) in all.iter().enumerate() {
        let path = copy.join("isolation").join(&mutation.file);
        let source = std::fs::read_to_string(&path)?;
        let Mutation { original, mutated, .. } = mutation;
let switched = format!("(if crate::is_mutated({number}) {{ {mutated} }} else {{ {original} }})");
std::fs::write(&path, mutation.replace(&source, &switched))?;
    }
    let built = Command::new("cargo").current_dir(&copy).args(["test", "-p", "isolation", "--quiet", "--no-run"]).output()?;
    if !built.status.success() {
        return Err(String::from_utf8_lossy(&built.stderr).into());
    }
    if !matches!(tested(&copy, "none", HISTORIES[0]), Finding::Unnoticed) {
        return Err("the judge as it is must pass the tests".into());
    }
    println!("| file | mutation | found by |\n|---|---|---|");
    let mut tried = 0;
    let mut missed = 0;
    for (number, mutation) in all.iter().enumerate() {
        if !wanted.is_empty() && !wanted.iter().any(|word| mutation.description.contains(word)) {
            continue;
        }
        tried += 1;
        let mut findings = HISTORIES.iter().map(|histories| tested(&copy, &number.to_string(), histories));
        let finding =
            findings.find(|finding| !matches!(finding, Finding::Unnoticed)).unwrap_or(Finding::Unnoticed);
        missed += usize::from(matches!(finding, Finding::Unnoticed));
        println!("| `{}` | {} | {finding} |", mutation.file.display(), mutation.description);
    }
    std::fs::remove_dir_all(&copy)?;
    if tried == 0 {
        return Err(format!("no mutation matches {wanted:?}").into());
    }
    if missed == 0 { Ok(()) } else { Err(format!("{missed} mutations were not found").into()) }
}

/// A copy of `histories` and of the crate in `directory`, as a workspace of their own.
fn copied(directory: &Path) -> Result<PathBuf, Box<dyn Error>> {
    let copy = std::env::temp_dir().join(format!("isolation-mutants-{}", std::process::id()));
    std::fs::create_dir_all(copy.join("isolation"))?;
    for part in ["src", "benches", "README.md", "isolation/src", "isolation/tests", "isolation/Cargo.toml"] {
        let from = directory.join("..").join(part);
        if !Command::new("cp").arg("-r").arg(from).arg(copy.join(part)).status()?.success() {
            return Err(format!("failed to copy {part}").into());
        }
    }
    let manifest = std::fs::read_to_string(directory.join("../Cargo.toml"))?;
    std::fs::write(copy.join("Cargo.toml"), manifest + WORKSPACE)?;
    let library = copy.join("src/lib.rs");
    let source = std::fs::read_to_string(&library)?;
    std::fs::write(library, source + &SWITCHED.replace("SWITCH", SWITCH))?;
    Ok(copy)
}

/// What the manifests of the copy inherit.
const WORKSPACE: &str = r#"
[workspace]
members = ["isolation"]
package = { version = "0.1.0", edition = "2024", rust-version = "1.95", license = "MIT", publish = false }
dependencies = { histories = { path = "." } }
lints = {}

[profile.dev]
debug = false
opt-level = 1
"#;

/// What the copy has in addition.
const SWITCHED: &str = r#"
pub(crate) fn is_mutated(number: u32) -> bool {
    static NUMBER: std::sync::LazyLock<Option<u32>> =
        std::sync::LazyLock::new(|| std::env::var("SWITCH").ok()?.parse().ok());
    *NUMBER == Some(number)
}
"#;

/// Runs the tests with the bug of this number.
fn tested(copy: &Path, number: &str, histories: &str) -> Finding {
    let mut tests = Command::new("cargo");
    tests.current_dir(copy).args(["test", "-p", "isolation"]);
    tests.env(SWITCH, number).env("HISTORIES", histories);
    let (end, out) = bounded::run(tests, TESTS_MAX);
    let failed = out.lines().find_map(|line| line.strip_prefix("test ")?.strip_suffix(" ... FAILED"));
    match end {
        End::OutOfTime => Finding::Endless,
        End::Ended(status) if status.success() => Finding::Unnoticed,
        End::Ended(status) => Finding::Caught(failed.map_or_else(|| status.to_string(), str::to_owned)),
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Caught(test) => write!(f, "`{test}`"),
            Self::Endless => write!(f, "tests that do not end"),
            Self::Unnoticed => write!(f, "NOT FOUND"),
        }
    }
}
