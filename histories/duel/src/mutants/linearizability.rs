//! Compiles the checker of linearizability with one mutation at a time, and fuzzes it.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::bounded::{self, End};
use crate::mutations::Mutation;

/// A mutant that survives this many histories counts as not found.
const HISTORIES: u64 = 200_000;

/// Number of histories that the unchanged checker must survive, to show that the fuzz finds the mutants and nothing else.
const HISTORIES_FIRST: u64 = 20_000;

/// A mutant that takes longer counts as endless.
const FUZZ_MAX: Duration = Duration::from_secs(600);

/// The result of fuzzing a mutant.
enum Finding {
    /// The fuzz found a disagreement on this history, counted from 1.
    Caught(u64),
    /// It did not finish.
    Endless,
    Unnoticed,
}

/// Applies each of `mutants` to `copy` in turn, and returns how many the fuzz found.
pub fn count_caught(copy: &Path, mutants: &[Mutation]) -> usize {
    assert!(matches!(fuzzed(copy, HISTORIES_FIRST), Finding::Unnoticed), "the checker as it is must survive");
    println!("| file | mutation | found at history |\n|---|---|---|");
    let mut caught = 0;
    for mutant in mutants {
        let path = copy.join(&mutant.file);
        let source = std::fs::read_to_string(&path).expect("the file is there");
        std::fs::write(&path, mutant.replace(&source, &mutant.mutated)).expect("the copy is ours");
        let finding = fuzzed(copy, HISTORIES);
        std::fs::write(&path, source).expect("the copy is ours");
        caught += usize::from(!matches!(finding, Finding::Unnoticed));
        let file = mutant.file.strip_prefix("src").unwrap_or(&mutant.file).display();
        println!("| `{file}` | {} | {finding} |", mutant.description);
    }
    caught
}

/// Fuzzes the copy in its current state. If it does not compile, everything stops.
fn fuzzed(copy: &Path, histories: u64) -> Finding {
    let mut build = Command::new("cargo");
    build.current_dir(copy).args(["build", "--quiet", "--example", "agree"]);
    let built = build.output().expect("cargo starts");
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| copy.join("target"), PathBuf::from);
    let mut fuzz = Command::new(target.join("debug/examples/agree"));
    fuzz.arg(histories.to_string());
    let (end, out) = bounded::run(fuzz, FUZZ_MAX);
    match end {
        End::OutOfTime => Finding::Endless,
        End::Ended(status) if status.success() => Finding::Unnoticed,
        End::Ended(status) => {
            let number =
                out.lines().find_map(|line| line.strip_prefix("history ")?.split(':').next()?.parse().ok());
            Finding::Caught(number.unwrap_or_else(|| panic!("the fuzz ended with {status}: {out}")))
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Caught(number) => write!(f, "{number}"),
            Self::Endless => write!(f, "does not end"),
            Self::Unnoticed => write!(f, "NOT CAUGHT in {HISTORIES}"),
        }
    }
}
