//! Applies mutations to a copy of the checkers, and confirms that their tests find each.
//!
//! A mutant that does not compile, or whose text is not in the file exactly once, is an error: an outdated list proves nothing.

mod linearizability;
mod transactions;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::mutations::{self, Mutation};

/// The manifest of the copy, with only the dependencies that the fuzz and the tests of transactions need.
const MANIFEST: &str = r#"[package]
name = "histories"
version = "0.1.0"
edition = "2024"

[workspace]

[dependencies]
hashbrown = { version = "0.17", default-features = false }
rustc-hash = "2"
serde = { version = "1", features = ["derive", "rc"] }
serde_json = { version = "1", features = ["preserve_order", "float_roundtrip", "raw_value"] }
thiserror = "2"

[dev-dependencies]
fastrand = "2"
skipped = { path = "SKIPPED" }

[profile.dev]
debug = false

# Most mutants are found soon: it takes longer to compile than to run.
[profile.dev.package."*"]
opt-level = 2
"#;

/// Runs the mutants whose description contains one of `wanted`, or all. True if every one was found.
pub fn run(wanted: &[&str]) -> bool {
    let of_linearizability = selected("linearizability", wanted);
    let of_transactions = selected("transactions", wanted);
    let copy = copy_crate();
    let mut caught = 0;
    if !of_linearizability.is_empty() {
        caught += linearizability::count_caught(&copy, &of_linearizability);
    }
    // These come last, because they stay in the copy.
    if !of_transactions.is_empty() {
        caught += transactions::count_caught(&copy, &of_transactions);
    }
    fs::remove_dir_all(&copy).expect("the copy is ours");
    let total = of_linearizability.len() + of_transactions.len();
    println!("\n{caught} of {total} mutations caught");
    0 < total && caught == total
}

fn selected(checker: &str, wanted: &[&str]) -> Vec<Mutation> {
    let mut mutations = mutations::all(&crate_root(), checker);
    if !wanted.is_empty() {
        mutations.retain(|mutation| wanted.iter().any(|word| mutation.description.contains(word)));
    }
    mutations
}

/// Copies `histories` to a temporary directory, and returns that.
fn copy_crate() -> PathBuf {
    let copy = std::env::temp_dir().join(format!("histories-mutants-{}", std::process::id()));
    fs::create_dir_all(&copy).expect("the directory for temporary files is writable");
    for part in ["src", "tests", "examples", "README.md"] {
        let done = Command::new("cp").arg("-r").arg(crate_root().join(part)).arg(&copy).status();
        assert!(done.is_ok_and(|status| status.success()), "failed to copy {part}");
    }
    let skipped = crate_root().join("../harness/support/skipped");
    let manifest = MANIFEST.replace("SKIPPED", &skipped.to_string_lossy());
    fs::write(copy.join("Cargo.toml"), manifest).expect("the copy is ours");
    copy
}

fn crate_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}
