//! Simulated processes, which are in the crate `traced`, with the systems of this program.

use std::io;
use std::path::Path;

use engine::config::test_file::TestFile;
use engine::{Case, StoredRun};
use record::store::{RunDirectory, Store};
use traced::world::client_host;
use traced::{Replay, Tracer};

use crate::{Registry, RunOptions};

/// Runs `case`, compares it as `replay` says, and writes the run to a new directory in `store`.
pub fn run(case: &Case, store: &Store, options: RunOptions, replay: &Replay<'_>) -> io::Result<StoredRun> {
    runner(options).replay(case, store, replay)
}

pub(super) fn runner(options: RunOptions) -> Tracer {
    let tracer = Tracer::new(Registry::standard(), options.progress);
    if options.pcap { tracer.with_pcap() } else { tracer }
}

/// `tribunal clients`: runs the clients of the test in `directory`, inside a simulation.
pub(super) fn serve_clients(directory: &Path, registry: &Registry) -> io::Result<()> {
    let test = TestFile::read(&RunDirectory::open(directory))?.load(registry)?;
    let roster = test.roster();
    let addresses = client_host::addresses(&roster);
    test.system.processes()?.prepare_clients(&addresses);
    client_host::serve(test.system.processes()?.clients(&roster, &addresses, test.cluster_config().clients))
}
