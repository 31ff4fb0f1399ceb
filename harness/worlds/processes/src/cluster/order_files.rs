//! The files through which a world passes orders to the nodes that run test commands.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use contract::test_commands::{ORDERS, Order, SDK_FIFO};
use nemesis_policy::safe_open;
use replication::NodeId;
use rustix::fs::OFlags;

#[derive(Debug, Default)]
pub struct OrderFiles {
    /// Linux drops the contents of a FIFO when its last descriptor is closed. With these, the assertions that a node has written just
    /// before a kill wait for its next start.
    fifos: BTreeMap<NodeId, File>,
}

/// Removes the FIFOs of nodes when it is dropped. They would block whoever reads all files of the run.
#[derive(Debug)]
pub struct FifoCleanup(Vec<PathBuf>);

impl OrderFiles {
    /// Appends `order` to those of the `node` with this `home`.
    pub fn send(&mut self, node: NodeId, home: &Path, order: &Order) -> io::Result<()> {
        if *order == Order::List {
            self.fifos.extend(open_fifo(&home.join(SDK_FIFO)).map(|fifo| (node, fifo)));
        }
        let line = serde_json::to_string(order)? + "\n";
        safe_open::open_with(&home.join(ORDERS), OpenOptions::new().append(true))?.write_all(line.as_bytes())
    }
}

impl FifoCleanup {
    /// For the nodes with these `homes`.
    pub fn of(homes: impl Iterator<Item = PathBuf>) -> Self {
        Self(homes.map(|home| home.join(SDK_FIFO)).collect())
    }
}

impl Drop for FifoCleanup {
    fn drop(&mut self) {
        let is_fifo =
            |path: &&PathBuf| path.symlink_metadata().is_ok_and(|found| found.file_type().is_fifo());
        // The verdict counts, also if one stays.
        self.0.iter().filter(is_fifo).for_each(|path| drop(fs::remove_file(path)));
    }
}

/// `None` if the node has put something else there.
fn open_fifo(path: &Path) -> Option<File> {
    let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed();
    let file = OpenOptions::new().read(true).custom_flags(flags).open(path).ok()?;
    file.metadata().ok()?.file_type().is_fifo().then_some(file)
}
