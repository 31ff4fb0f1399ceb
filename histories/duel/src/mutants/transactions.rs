//! Compiles the checker of transactions once with all mutations, switches on one at a time, and runs its tests.

use std::fmt;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::bounded::{self, End};
use crate::mutations::Mutation;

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

/// Applies all `mutants` to `copy`, and returns how many the tests found.
pub fn count_caught(copy: &Path, mutants: &[Mutation]) -> usize {
    add_switches(copy, mutants);
    let built = cargo_test(copy).arg("--no-run").output().expect("cargo starts");
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    let unmutated = tested(copy, "none", HISTORIES[0]);
    assert!(matches!(unmutated, Finding::Unnoticed), "the checker as it is must pass the tests");
    println!("| file | mutation | found by |\n|---|---|---|");
    let mut caught = 0;
    for (number, mutant) in mutants.iter().enumerate() {
        let mut findings = HISTORIES.iter().map(|histories| tested(copy, &number.to_string(), histories));
        let finding =
            findings.find(|finding| !matches!(finding, Finding::Unnoticed)).unwrap_or(Finding::Unnoticed);
        caught += usize::from(!matches!(finding, Finding::Unnoticed));
        let file = mutant.file.strip_prefix("src").unwrap_or(&mutant.file).display();
        println!("| `{file}` | {} | {finding} |", mutant.description);
    }
    caught
}

/// Puts each mutation behind a test of its number, and leaves only the tests of transactions.
fn add_switches(copy: &Path, mutants: &[Mutation]) {
    for (number, mutant) in mutants.iter().enumerate() {
        let Mutation { file, original, mutated, .. } = mutant;
        let source = fs::read_to_string(copy.join(file)).expect("the file is there");
        let switched = format!("(if crate::is_mutated({number}) {{ {mutated} }} else {{ {original} }})");
        fs::write(copy.join(file), mutant.replace(&source, &switched)).expect("the copy is ours");
    }
    let library = copy.join("src/lib.rs");
    let source = fs::read_to_string(&library).expect("the file is there");
    fs::write(library, source + &SWITCHED.replace("SWITCH", SWITCH)).expect("the copy is ours");
    fs::write(copy.join("tests/it/main.rs"), "mod transactions;\n").expect("the copy is ours");
}

fn cargo_test(copy: &Path) -> Command {
    let mut cargo = Command::new("cargo");
    cargo.current_dir(copy).args(["test", "--test", "it", "--config", "profile.dev.opt-level=1"]);
    cargo
}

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
    let mut tests = cargo_test(copy);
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
