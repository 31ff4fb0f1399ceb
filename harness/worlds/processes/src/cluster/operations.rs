//! What both worlds do to the files of nodes for the operator.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use contract::ProcessSystem;
use nemesis_policy::node_files::{Files, Root};
use nemesis_policy::runbook::{ORDERS, Order, Version};
use nemesis_policy::safe_open;
use replication::NodeId;

/// The root directories of a node whose upgrade replaces its image.
#[derive(Debug)]
pub struct Roots {
    pub old: Root,
    pub new: Root,
}

impl Roots {
    /// Those of `node`, which has these `files` at its first start. Call it once, before that start.
    pub fn of(
        system: &dyn ProcessSystem,
        node: NodeId,
        files: &Files,
        home: &Path,
    ) -> io::Result<Option<Self>> {
        let Some(old) = files.root() else { return Ok(None) };
        Ok(system.upgraded_root(node, old, home)?.map(|new| Self { old: old.clone(), new }))
    }

    /// Gives `files` the root of `version`.
    pub fn select(&self, version: Version, files: &mut Files) {
        if let Files::WithRoot(_, root) = files {
            root.clone_from(if version == Version::New { &self.new } else { &self.old });
        }
    }
}

/// Appends `order` to those of the node with this `home`.
pub fn append_order(home: &Path, order: &Order) -> io::Result<()> {
    let line = serde_json::to_string(order)? + "\n";
    safe_open::open_with(&home.join(ORDERS), OpenOptions::new().create(true).append(true))?
        .write_all(line.as_bytes())
}

/// Replaces the text of a hosts file that programs have mounted, and may be reading. So it is never empty.
///
/// It gets longer each time. Go reads it again only if its length or its time has changed, and a simulation does not show this write's time.
pub fn rewrite_hosts(path: &Path, text: &str) -> io::Result<()> {
    let mut file = safe_open::open_with(path, OpenOptions::new().write(true))?;
    let padding = (file.metadata()?.len() as usize + 1).saturating_sub(text.len());
    file.write_all((text.to_owned() + &"\n".repeat(padding)).as_bytes())
}

/// Empties the writable `layer` of a node that is down, as a new container would have it. The old files are only moved aside, because
/// programs may have made them impossible to remove.
pub fn renew_layer(layer: &Path) -> io::Result<()> {
    let aside = layer.join(format!("replaced-{}", fs::read_dir(layer)?.count()));
    fs::create_dir(&aside)?;
    let mut existing = Root::LAYER_DIRECTORIES.into_iter().filter(|name| layer.join(name).exists());
    existing.try_for_each(|name| fs::rename(layer.join(name), aside.join(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_address_changes_the_length_of_a_hosts_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), "10.0.0.2 n2\n").unwrap();
        rewrite_hosts(file.path(), "10.0.0.4 n2\n").unwrap();
        assert_eq!(fs::read_to_string(file.path()).unwrap(), "10.0.0.4 n2\n\n");
    }
}
