//! The disk of a node, which loses power and fails when the nemesis says so.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use clocks::Clock;
use disks::{Disk, Evidence, FileEvent, Filter, PowerCut, Volume};
use nemesis_policy::disk::{Failure, FileOp, FileSystem, Loss};
use nemesis_policy::trigger::{Event, Trigger};
use replication::NodeId;

/// More than the data of a test, and little enough for the memory of a small machine.
const BYTES_MAX: u64 = 4 << 30;

/// A file operation on a node, which is blocked until it is passed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeFileEvent {
    pub node: NodeId,
    /// The sequence number of the event on its node.
    pub number: u64,
    pub event: Event,
    /// The last part of the file's path.
    pub name: String,
}

/// The triggers that wait for something to happen to a file.
#[derive(Debug)]
pub struct FileTriggers(Vec<Trigger>);

impl FileTriggers {
    /// Those among `triggers`. `None` if there are none.
    pub fn of(triggers: &[Trigger]) -> Option<Self> {
        let of_files: Vec<Trigger> =
            triggers.iter().filter(|trigger| trigger.event.is_of_file()).cloned().collect();
        (!of_files.is_empty()).then_some(Self(of_files))
    }

    /// The event of an operation on a file.
    pub fn event(op: FileOp) -> Event {
        op.into()
    }
}

impl Filter for FileTriggers {
    fn selects(&self, op: FileOp, name: &str) -> bool {
        self.0.iter().any(|trigger| trigger.concerns(Self::event(op), name))
    }
}

/// The disk of a node.
#[derive(Debug)]
pub(crate) struct NodeDisk {
    disk: Disk,
    failures: Vec<Failure>,
    /// The snapshot to roll back to.
    earlier: Option<Volume>,
}

impl NodeDisk {
    /// Mounts the disk over these directories: a node's data, and the parent of its private directories.
    pub(crate) fn mount(directories: &[PathBuf]) -> io::Result<Self> {
        let disk = Disk::mount(directories, BYTES_MAX)?;
        disk.show_second_directory_as_root();
        Ok(Self { disk, failures: Vec::new(), earlier: None })
    }

    pub(crate) fn set_file_system(&self, file_system: FileSystem) {
        self.disk.set_file_system(file_system);
    }

    pub(crate) fn delayed_syncs(&self) -> u64 {
        self.disk.delayed_syncs()
    }

    /// One of the directories that it covers.
    pub(crate) fn directory(&self) -> Option<PathBuf> {
        self.disk.directories().next().map(PathBuf::from)
    }

    /// Aborts the pending fsyncs. Their programs could not be killed otherwise.
    pub(crate) fn release(&self) {
        self.disk.release();
    }

    pub(crate) fn sync(&self) {
        self.disk.sync();
    }

    /// The node must be down.
    pub(crate) fn cut_power(&mut self, loss: Loss) -> io::Result<PowerCut> {
        self.disk.cut_power(loss)
    }

    pub(crate) fn volume(&self) -> Volume {
        self.disk.volume()
    }

    /// Stamps files with the time of this clock.
    pub(crate) fn set_clock(&self, clock: &Arc<Clock>) {
        let clock = Arc::clone(clock);
        self.disk.set_clock(Box::new(move || clock.time_of_day()));
    }

    /// Replaces all failures. When a rollback, a truncation or bit rot ends, the node must be down; the evidence is missing if that has
    /// no effect.
    pub(crate) fn set_failures(&mut self, failures: Vec<Failure>) -> io::Result<Evidence> {
        let mut evidence = Vec::new();
        if failures.contains(&Failure::OldState) {
            self.earlier.get_or_insert_with(|| self.disk.durable_state());
        } else if let Some(earlier) = self.earlier.take() {
            evidence.push(self.disk.roll_back(earlier)?);
        }
        for ended in self.failures.iter().filter(|failure| !failures.contains(failure)) {
            if let Failure::Truncation { bytes } = ended {
                evidence.push(self.disk.truncate_last(*bytes)?);
            }
            if let Failure::BitRot { seed } = ended {
                evidence.push(self.disk.flip_stored_bits(*seed)?);
            }
        }
        self.failures.clone_from(&failures);
        self.disk.set_failures(failures);
        Ok((!evidence.contains(&Evidence::Missing)).into())
    }

    /// Reports the file events for which `triggers` wait.
    pub(crate) fn watch(&self, triggers: &[Trigger]) {
        self.disk.watch(FileTriggers::of(triggers).map(|filter| Box::new(filter) as _));
    }

    /// The pending file events. Their programs block until [`NodeDisk::pass`].
    pub(crate) fn file_events(&self, node: NodeId) -> impl Iterator<Item = NodeFileEvent> + use<> {
        let file_events = self.disk.file_events().into_iter();
        file_events.map(move |FileEvent { number, op, name }| NodeFileEvent {
            node,
            number,
            event: FileTriggers::event(op),
            name,
        })
    }

    pub(crate) fn pass(&self, number: u64) {
        self.disk.pass(number);
    }

    pub(crate) fn test(&self, failure: Failure) -> Evidence {
        self.disk.test(failure)
    }
}
