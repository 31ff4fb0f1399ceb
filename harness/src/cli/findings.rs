//! The commands that take a finding to its fix: `findings`, `keep` and `retest`.

pub(super) mod keep;
pub(super) mod list;
pub(super) mod retest;

use std::io;
use std::path::Path;
use std::time::Duration;

use campaign::pool::processors;
use engine::Test;
use jiff::Timestamp;
use processes::interrupt;
use record::finding::{Catalog, Entry, Observation};
use record::store::Store;
use trials::finding::Resources;

/// All CPUs for this `time`.
pub(super) fn resources(store: &Path, time: Duration) -> io::Result<Resources> {
    Ok(Resources {
        store: Store::at(store),
        cpus: processors(),
        time,
        interrupted: interrupt::shared_flag()?,
    })
}

/// The finding with this `name`, or whose run has this name.
pub(super) fn entry_of<'a>(name: &str, catalog: &'a Catalog, store: &Path) -> Option<&'a Entry> {
    catalog.get(name).or_else(|| {
        let run = Store::at(store).find(name)?.path().canonicalize().ok()?;
        catalog.entries().find(|entry| {
            entry.run.as_ref().is_some_and(|own| own.canonicalize().is_ok_and(|own| own == run))
        })
    })
}

/// The observation of a command that runs `test` now. A built-in system has the commit of this program.
fn observation(test: &Test) -> Observation {
    let commit =
        if test.system.is_external() { test.system_commit.clone() } else { Some(test.commit.clone()) };
    Observation { began: Timestamp::now(), commit }
}
