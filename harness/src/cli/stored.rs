//! The commands that work on stored runs: `inspect`, `replay`, `shrink`, `explain`, `pack`, `serve` and `tidy`.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod environment;
pub mod explain;
pub mod inspect;
pub mod pack;
pub mod replay;
#[cfg(feature = "serve")]
pub mod serve;
pub mod shrink;
pub mod tidy;

use std::io;

use histories::plain;
use record::store::RunDirectory;
use trials::Registry;
use trials::config::as_processes::SUFFIX;

/// Executes this program again with the variables of the run in `directory`, if that has recorded other ones. Call it before any output.
#[cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    expect(unused_variables, reason = "only simulated processes record them")
)]
pub(super) fn restore_environment(directory: &RunDirectory) -> io::Result<()> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    environment::restore_with(directory, report::terminal::print)?;
    Ok(())
}

/// How to get a run of simulated processes instead of the run of `system` in `directory`.
fn needs_processes(directory: &RunDirectory, system: &str) -> String {
    if directory.system().is_dir() || system.ends_with(SUFFIX) {
        "this run is real; make one with --world sim".to_owned()
    } else if Registry::standard().systems().iter().any(|known| known.name() == system) {
        format!("for this built-in system, make one with --world sim --system {system}{SUFFIX}")
    } else {
        format!("{} is built in, and has no processes in a simulation", plain(system))
    }
}
