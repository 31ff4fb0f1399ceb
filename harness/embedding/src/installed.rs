//! Real processes, from a test.

use std::env;
use std::process::Command;

use record::results::Results;

/// The path of the program, if it is not in `PATH`.
const PROGRAM: &str = "TRIBUNAL";

/// Runs the system of a manifest as real processes, and returns the results. `options` are those of `tribunal run`:
///
/// ```no_run
/// let results = tribunal_test::real(&["--system", "kv.toml", "--workload", "register", "--nemesis", "partition"]);
/// assert_eq!(results.verdict.name(), "valid", "{:?}", results.anomalies);
/// ```
///
/// The program `tribunal` has to be installed, because the lab needs a process that has only one thread.
///
/// # Panics
/// When it is not installed, or refuses the options.
#[must_use]
pub fn real(options: &[&str]) -> Results {
    let program = env::var_os(PROGRAM).unwrap_or_else(|| "tribunal".into());
    let output = Command::new(program).arg("run").args(options).arg("--json").output();
    let output = output.unwrap_or_else(|error| panic!("tribunal cannot be started: {error}"));
    serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)))
}
