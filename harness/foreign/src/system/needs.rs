//! Checks the manifest's `needs`. Its commands run in the sandbox, because the manifest may be from a stranger's pack.

use std::collections::BTreeSet;
use std::env;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Mutex;

use contract::shell::{Reach, sandboxed_shell};
use histories::plain;
use nemesis::programs::is_installed;
use secrets::Scope;

use crate::{Package, lock};

/// The commands that have succeeded in this process. Every run asks, and each takes a sandbox.
static SUCCEEDED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// A sentence for each program that is not installed, and for each command with arguments that fails.
pub(super) fn unmet(package: &Package) -> Vec<String> {
    let mut problems = Vec::new();
    for (needed, install) in &package.manifest.needs {
        let problem = if needed.contains(' ') {
            run(needed, package).err().map(|details| format!("`{needed}` fails{details}"))
        } else {
            (!is_installed(needed)).then(|| format!("{needed} is not installed"))
        };
        problems.extend(problem.map(|problem| format!("{problem}; {install}")));
    }
    problems
}

/// The error has what the sandbox has to do with the failure, if anything.
fn run(command: &str, package: &Package) -> Result<(), String> {
    if lock(&SUCCEEDED).contains(command) {
        return Ok(());
    }
    let readable = package.manifest.readable().chain(&package.directory);
    let readable = Vec::from_iter(readable.filter(|path| path.exists()).cloned());
    let reach = Reach { readable: &readable, variables: &package.manifest.pass_env };
    let directory = env::current_dir().unwrap_or_else(|_| PathBuf::from("/"));
    let ended =
        sandboxed_shell(command, &directory, reach).stdin(Stdio::null()).stdout(Stdio::null()).output();
    let ended = ended.map_err(|error| format!(": {error}"))?;
    if ended.status.success() {
        lock(&SUCCEEDED).insert(command.to_owned());
        return Ok(());
    }
    let printed = String::from_utf8_lossy(&ended.stderr);
    let refusals = printed.lines().filter_map(|line| line.strip_prefix("tribunal: ")).map(plain);
    #[cfg(target_os = "linux")]
    let refusals =
        refusals.chain(super::obstacles::find(package, [command].into_iter(), &printed, &directory));
    Err(refusals.map(|refusal| format!("; {}", secrets::hide(&refusal, Scope::Text))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_need_is_a_program_or_a_command_that_succeeds() {
        let mut package = Package::shipped(&crate::shipped::ALL[0]);
        let needs = ["sh", "no-such-program", "test -d /", "test -f /"];
        package.manifest.needs = needs.map(|needed| (needed.to_owned(), "get it".to_owned())).into();
        assert_eq!(
            unmet(&package),
            ["no-such-program is not installed; get it", "`test -f /` fails; get it"]
        );
    }
}
