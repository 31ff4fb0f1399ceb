//! Takes the place of `processes.rs` without the feature `processes`.

use std::io;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use record::aggregate::failure::Failure;
use record::results::Results;

use super::Attempts;
use crate::Case;

/// The time since the first call. No other process has to agree with it.
#[expect(clippy::disallowed_methods, reason = "shrinking has a limit in real time")]
pub(super) fn machine_time() -> Duration {
    static FIRST_CALL: LazyLock<Instant> = LazyLock::new(Instant::now);
    FIRST_CALL.elapsed()
}

impl Attempts {
    pub(super) fn real(
        &mut self,
        cases: &mut dyn Iterator<Item = Case>,
        _: &Failure,
    ) -> io::Result<Option<(Case, Results)>> {
        match cases.next() {
            Some(_) => Err(io::Error::other("real runs need the feature `processes` of the crate trials")),
            None => Ok(None),
        }
    }
}
