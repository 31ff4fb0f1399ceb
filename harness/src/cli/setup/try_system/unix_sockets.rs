//! Warns if the nodes of a tried system seem to talk over Unix sockets, which no fault of the network can reach.

use std::collections::{BTreeMap, BTreeSet};

use contract::World;
use histories::plain;
use procfs_core::FromRead;
use procfs_core::process::Stat;
use real_world::world::RealWorld;

use super::row;

/// The flags of a socket that listens, in `/proc/net/unix`.
const LISTENS: &str = "00010000";

/// A row if the nodes listen on Unix sockets, and have sent each other nothing through the network.
pub(super) fn warning(world: &mut RealWorld) -> String {
    let nodes = world.cluster().roster().members();
    if nodes.len() < 2 || world.traffic().connects_any(&nodes) {
        return String::new();
    }
    let mut paths = BTreeSet::new();
    for process in descendants() {
        let table = fs_err::read(format!("/proc/{process}/net/unix")).unwrap_or_default();
        paths.extend(listening_paths(&String::from_utf8_lossy(&table)).map(plain));
    }
    // Those are the sockets of tribunal itself.
    let own = fs_err::read_to_string("/proc/self/net/unix").unwrap_or_default();
    listening_paths(&own).for_each(|path| _ = paths.remove(path));
    let Some(path) = paths.first() else { return String::new() };
    row(
        "warning",
        &format!("the nodes have sent each other no packet, but listen on Unix sockets such as {path}"),
    ) + &row(
        "",
        "partitions and other faults of the network cannot reach those; let the nodes use TCP or UDP",
    )
}

/// The paths in a `table` of `/proc/net/unix`. Those of abstract sockets begin with `@`.
fn listening_paths(table: &str) -> impl Iterator<Item = &str> {
    table.lines().filter_map(|line| match Vec::from_iter(line.split_whitespace())[..] {
        [_, _, _, LISTENS, _, _, _, path, ..] => Some(path),
        _ => None,
    })
}

/// The ids of the processes that this one has started, directly or not.
fn descendants() -> Vec<u32> {
    let mut children: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    for entry in fs_err::read_dir("/proc").into_iter().flatten().flatten() {
        let Ok(process) = entry.file_name().to_string_lossy().parse() else { continue };
        if let Ok(stat) = Stat::from_file(entry.path().join("stat")) {
            children.entry(stat.ppid.cast_unsigned()).or_default().push(process);
        }
    }
    let own = fs_err::read_link("/proc/self").ok().and_then(|link| link.to_str()?.parse().ok());
    let mut unvisited = Vec::from_iter(own);
    let mut found = Vec::new();
    while let Some(process) = unvisited.pop() {
        let own_children = children.remove(&process).unwrap_or_default();
        found.extend(&own_children);
        unvisited.extend(own_children);
    }
    found
}
