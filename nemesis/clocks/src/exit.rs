//! How the keeper's process ends: as the program did.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::{SigHandler, SigSet, Signal, raise, signal};

/// Ends the calling process as a program ended that a signal killed, or returns the program's exit code.
#[must_use]
pub fn exit_like(program: ExitStatus) -> u8 {
    if let Some(number) = program.signal() {
        // The program has written its core dump already.
        let _ = setrlimit(Resource::RLIMIT_CORE, 0, 0);
        if let Ok(killer) = Signal::try_from(number) {
            // SAFETY: the default action is no handler of ours. SIGKILL has no other.
            let _ = unsafe { signal(killer, SigHandler::SigDfl) };
            let _ = SigSet::from(killer).thread_unblock();
            let _ = raise(killer);
        }
        return u8::try_from(128 + number).unwrap_or(u8::MAX);
    }
    program.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)
}
